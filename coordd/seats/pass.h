/* pass.h - asks the seats of a cell, on the network thread: all of them for their reports,
 * or the leader to rejoin. One of the two is under way at a time. */
#ifndef COORD_SEATS_PASS_H
#define COORD_SEATS_PASS_H

#include "coordd/net/resolver.h"
#include "coordd/rpc/unary.h"
#include "coordd/seats/epoch_poll.h"
#include "coordd/seats/newest_backup.h"
#include "coordd/storage/epoch_file.h"

enum { PASS_WHY_BYTES = 160 }; /* a longer reason is cut */

struct pass_seat {
    struct resolver *resolver; /* owned */
    struct unary *call;        /* owned; NULL: none is under way */
    bool founded, served;      /* facts about the seat's epoch */
    uint32_t wait_ms;
    uint32_t level; /* the highest that its program supports; 0: it has not told */
    struct backup_names names;
    char why[PASS_WHY_BYTES]; /* why the seat gave no usable answer */
};

struct pass {
    const struct serve_config *config; /* borrowed */
    struct epoch_poll *epoch_poll;     /* borrowed; it hears the answers too */
    uint64_t settings;                 /* the hash that all seats must share */
    struct pass_seat seats[SEATS_MAX];
    struct seat_report reports[SEATS_MAX];
};

void pass_init(struct pass *p, const struct serve_config *config, struct epoch_poll *epoch_poll);
/* Frees the pass and cancels its calls. Accepts a zeroed struct. */
void pass_release(struct pass *p);
/* Fills in this server's report. *m borrows from `names`. */
void pass_fill_report(const struct pass *p, const struct seat_report *own,
                      const struct backup_names *names, Coord__V1__SeatReport *m);

void pass_begin(struct pass *p);
/* Collects answers, and returns true once `reports` is complete. */
bool pass_poll(struct pass *p);
/* Returns the lowest feature level in the seats' last reports, or 0 if one has told none. */
uint32_t pass_lowest_level(const struct pass *p);
/* Lists the seats in `mask` and what they answered, for the log. */
void pass_describe(const struct pass *p, uint32_t mask, char *text, size_t text_bytes);

struct rejoin_answer {
    enum err status; /* ERR_UNAVAILABLE also for no answer */
    char why[SETTINGS_WHY_BYTES];
    struct cell_config list;
    struct epoch_facts epoch; /* as the leader has reported it */
};
void pass_begin_rejoin(struct pass *p, uint32_t leader, uint64_t incarnation);
bool pass_poll_rejoin(struct pass *p, uint32_t leader, struct rejoin_answer *ret);

#endif
