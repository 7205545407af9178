/* seating_tasks.h - the state of a seating, and the tasks that work on its directory. Only
 * seating.c and seating_tasks.c include it. */
#ifndef COORD_SEATS_SEATING_TASKS_H
#define COORD_SEATS_SEATING_TASKS_H

#include <pthread.h>
#include <stdatomic.h>

#include "coordd/os/scope.h"
#include "coordd/seats/epoch_claim.h"
#include "coordd/seats/order.h"
#include "coordd/seats/originals.h"
#include "coordd/seats/pass.h"
#include "coordd/seats/review.h"
#include "coordd/seats/seating.h"

enum activity { PAUSING, ASKING, REJOINING, WORKING, ENDED };

struct seating {
    /* All borrowed. */
    struct host *host;
    const struct serve_config *given;
    const struct store_options *storage;
    struct port *port;
    struct port_cell *cell;
    struct reloader *reloader;
    const char *listen;

    struct serve_config config; /* `given`, with the seats as last read */
    struct scope scope;
    struct seat seat;
    struct pass pass;
    struct order order;
    struct epoch_claim claim;
    struct originals *originals;  /* owned; NULL unless a Byzantine copy waits */
    struct backup_names names;    /* this seat's, while it is empty */
    uint32_t differed, differing; /* seats with other settings: in the last pass; in the last two */
    /* A server that may be empty has asked since the last pass began. Only for a seat on disk. */
    bool is_called;
    bool has_asked_as_leader; /* in its present term */
    uint64_t seen_ballot;     /* at the last look */
    enum activity activity;
    uint32_t leader, pause_ms;
    int64_t due_ns, led_ns, tell_ns, review_ns, reread_ns, asked_ns;
    bool is_open; /* the host is open */
    /* The task that closes the host, if it must wait for a review to end; or NULL. */
    int (*next_task)(struct seating *m);

    /* During WORKING, the task's thread owns the fields from `status` on. Unless the task is a
     * review, it also owns the host, which is not open then. */
    int (*task)(struct seating *m);
    pthread_t thread;
    atomic_bool task_done;
    int status;
    bool is_loaded;
    struct rejoin_answer answer;
    struct founding founding;
    struct review review;
    struct cell_member self; /* this member, as it was loaded */
    uint64_t later_epoch;
    bool has_new_settings, is_misplaced;
    /* The results of a review. is_wanted: `coordd recover` wants the directory. is_filled: the
     * directory holds a member that can be loaded now. */
    bool is_wanted, is_filled;
    bool is_lent;
    uint32_t refusals_count;
};

static inline bool seating_has_seats(const struct seating *m)
{
    return m->config.seating.seats_count > 0;
}

/* Gives the host the list of seats. `reports` are those of a whole pass, or NULL. Returns false if
 * this kind of cell has no seats. */
bool seating_list_seats(struct seating *m, const struct seat_report *reports);

/* ---- tasks: they block on the disk, and return an exit status ---- */

/* Loads the member in the directory. Unless it is a memory or Byzantine cell, it also looks for
 * backups of a later epoch. */
int seating_task_load(struct seating *m);
/* Closes the host and loads it anew, because a replica that has run cannot be opened again. */
int seating_task_reload(struct seating *m);
/* Rereads the settings and looks at the directory, because an operator may restore or recover
 * beside the running server. It leaves the host alone. */
int seating_task_review(struct seating *m);
/* Closes the host, so that `coordd recover` can use the directory. */
int seating_task_lend(struct seating *m);
/* Closes the host and empties the directory. The data of a member on disk is set aside. */
int seating_task_clear(struct seating *m);
/* Writes and loads the member that the leader has admitted in `answer`, unless a restore comes
 * first. */
int seating_task_rejoin(struct seating *m);
/* Does what `founding` asks, and loads the member if that has founded the cell. */
int seating_task_found(struct seating *m);

#endif
