/* process.h - what `coordd serve` has once, and its cells. startup.c builds it; serve.c runs it. */
#ifndef COORD_MAIN_PROCESS_H
#define COORD_MAIN_PROCESS_H

#include <stdatomic.h>

#include "coordd/memory/memory.h"

struct process_cell {
    const struct serve_config *config; /* borrowed */
    struct host *host;                 /* owned */
    struct port_cell *place;           /* borrowed from the port */
    bool is_known;                     /* the next two are set */
    uint8_t id[REPLICA_CELL_ID_BYTES];
    char name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    uint32_t self; /* the member's id at the start; 0: not known */
    bool is_loaded;
    struct memory *memory; /* owned; NULL: a cell on disk */
    bool is_empty;         /* a memory cell that counts as loaded, although its host is not */

    /* For process_each. The thread of a cell with a fault may still write them. */
    void (*task)(struct process_cell *cell);
    atomic_bool is_done;
    struct store_identity peeked;
    int status;
};

struct process {
    const struct serve_config *config; /* borrowed; the first cell's */
    struct process_cell *cells;        /* owned */
    uint32_t count;
    atomic_uint running_count; /* cells without a fault */
    const char *listen;        /* borrowed from the settings, or the next field */
    char listed[CELL_ADDRESS_BYTES_MAX + 1];
    struct tls *tls;           /* owned; NULL: off */
    struct reloader *reloader; /* owned; likewise */
    struct port *port;         /* owned */
};

/* Loads the cells, opens the port, and opens the hosts. Returns an exit status, and has logged a
 * failure. The caller takes the process apart in any case. */
int process_start(struct process *p, const struct host_parts *parts);

/* Runs `task` for each cell without a fault, and waits until each is done or has one. Several cells
 * get a thread each, so that a hung disk holds up only its own. */
void process_each(struct process *p, void (*task)(struct process_cell *cell));

#endif
