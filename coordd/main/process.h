/* process.h - the process-wide state of `coordd serve`, and its cells. startup.c builds it; serve.c
 * runs it. */
#ifndef COORD_MAIN_PROCESS_H
#define COORD_MAIN_PROCESS_H

#include <pthread.h>
#include <stdatomic.h>

#include "coordd/admin/cell_files.h"
#include "coordd/host/exposure.h"
#include "coordd/seats/seating.h"
#include "coordd/settings/config_cells.h"

typedef void supervisor_errand(void *context);

/* A thread of supervisor.h. */
struct supervisor {
    pthread_t thread;
    bool is_started;
    atomic_bool has_ended;
    supervisor_errand *_Atomic errand; /* the errand that the thread waits for */
};

/* One directory of the process. It gets a new host and new settings at each start. */
struct process_cell {
    struct process *process;     /* borrowed */
    char *dir;                   /* owned */
    bool is_found;               /* in cells_dir, and not given as --dir */
    _Atomic enum cell_wish wish; /* run, stop or remove: the request that is in force */
    struct serve_config *config; /* owned */
    struct host *host;           /* owned */
    struct port_cell *place;     /* borrowed from the port */
    bool is_known;               /* the next two are set */
    uint8_t id[REPLICA_CELL_ID_BYTES];
    char name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    uint32_t self; /* the member's id at the start; 0: not known */
    bool is_loaded;
    struct seating *seating; /* owned */
    bool is_empty;           /* cell_load loaded no member: the seat is empty, or it failed */

    /* process_each and its tasks use these fields. The thread of a cell with a fault may still
     * write them. */
    void (*task)(struct process_cell *cell);
    atomic_bool is_done;
    struct store_identity peeked;
    /* From cell_check: whether the directory has shown a member, its kind, and this server's seat,
     * which is 0 if it is not known. */
    bool has_member, is_byzantine;
    uint32_t foreseen_seat;
    int status;
    bool is_peeked;
    bool is_closed;                 /* the host is closed or was never loaded, so it can be freed */
    char recorded[CELL_FILE_BYTES]; /* the default cell's name, as read from the directory */

    struct supervisor supervisor;
    enum cell_wish next_wish;
    struct serve_config *next_config; /* owned; for cell_renew */
    bool had_member;                  /* lets the supervisor notice a new member */
};

struct process {
    const struct serve_config *config; /* borrowed; the first cell's */
    struct process_cell *cells;        /* owned */
    atomic_uint count;                 /* only grows, up to PORT_CELLS_MAX */
    pthread_mutex_t hosts_mutex;       /* the listener uses the hosts, and cell_renew frees them */
    const struct host_parts *parts;    /* borrowed */
    char default_name[CELL_FILE_BYTES];
    uint32_t seat;
    bool has_abandoned;        /* a stuck thread may use this struct, so it is not freed */
    atomic_uint running_count; /* cells without a fault */
    const char *listen;        /* borrowed from the settings, or the next field */
    char listed[CELL_ADDRESS_BYTES_MAX + 1];
    struct tls *tls;           /* owned; NULL: off */
    struct reloader *reloader; /* owned; NULL without TLS */
    struct port *port;         /* owned */

    char *cells_dir; /* owned; resolved. NULL: none */
    struct supervisor finder;
    struct cell_path found;
    bool is_full; /* the last directory that was found got no place */
    atomic_bool is_ending;
    int ending_fd; /* becomes readable once is_ending is set; -1 unless process_is_shared */
};

static inline bool process_is_shared(const struct process *p)
{
    return p->config->neighbours_count > 0;
}

static inline bool cell_has_seats(const struct process_cell *c)
{
    return c->config->seating.seats_count > 0;
}

/* Adds `count` cells, whose settings begin at p->config, and those of cells_dir. It then judges the
 * settings against the directories, and changes nothing. `coordd check` and process_start both
 * begin with it. Returns an exit status, and logs any failure. */
int process_check(struct process *p, uint32_t count);
/* Loads `count` cells, whose settings begin at p->config, opens the port, and opens the cells.
 * Returns an exit status, and logs any failure. The caller frees the process's parts in any
 * case. */
int process_start(struct process *p, uint32_t count);

/* Runs `task` for each cell without a fault, and waits until each is done or has got a fault.
 * Several cells get a thread each, so that a hung disk holds up only its own. */
void process_each(struct process *p, void (*task)(struct process_cell *cell));

/* ---- cell.c. An int is an exit status, and failures have been logged. ---- */

bool process_add(struct process *p, const struct serve_config *config);
/* Replaces the host by an unloaded one with next_config. */
bool cell_renew(struct process_cell *c);
/* Frees the cells, which must be closed. */
void process_release_cells(struct process *p);

/* These five wait for the disk. The first three set `status`, and are called in this order. */
void cell_read_settings(struct process_cell *c);
void cell_check(struct process_cell *c);
void cell_load(struct process_cell *c);
bool cell_peek(struct process_cell *c);
void cell_close(struct process_cell *c);

/* Records the cell's name and id. It fails if this cell and another with the same name or id are
 * both to run. */
int cell_identify(struct process_cell *c, const struct store_identity *own);
/* Returns whether the cell is listed. It is not if it was removed, or if another directory has
 * taken it over. */
bool cell_is_shown(const struct process_cell *c);
/* Returns why the cell is down, or NULL if it is not. */
const char *cell_down_reason(const struct process_cell *c);

/* These functions need a loaded cell. */
const struct store_identity *cell_identity(struct process_cell *c);
const char *cell_address(const struct process_cell *c);
bool cell_is_at(const struct process_cell *c, const char *address);
uint32_t cell_own_seat(const struct process_cell *c);
int cell_check_address(const struct process_cell *c);
int cell_check_seat(const struct process_cell *c);

/* With TLS, refuses a cell that gives this server the seat `own`, and not `seat`. */
int cell_compare_seats(const struct process_cell *c, uint32_t own, uint32_t seat);

/* Tells the port that the cell's state has changed. */
void cell_publish(struct process_cell *c);
/* Publishes the cell like cell_publish, and calls seating_open if it is loaded. The host may open
 * only later, for example if the seat is empty. */
int cell_open(struct process_cell *c);

#endif
