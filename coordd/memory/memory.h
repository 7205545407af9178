/* memory.h - keeps one cell of the process in its seat, in memory or on disk.
 *
 * It asks the other seats, carries out what rule/seat.h decides, and opens or closes the cell's
 * host accordingly. Between those moments the host is an ordinary one. Work on the directory runs
 * in a thread of its own, because the process may have other cells.
 *
 *   memory_new -> memory_load -> memory_open -> memory_step ... -> memory_stop -> memory_free
 *
 * The last two, and memory_wake_at_ns, accept NULL. */
#ifndef COORD_MEMORY_MEMORY_H
#define COORD_MEMORY_MEMORY_H

#include "coordd/host/host.h"
#include "coordd/memory/directory.h"

struct memory;

/* All are borrowed until memory_free. `name` is for log lines, and may be NULL. */
struct memory *memory_new(struct host *host, const struct serve_config *config,
                          const struct store_options *storage, const char *name);
void memory_free(struct memory *m);

/* In place of host_load. The host stays unloaded if the directory holds no member. */
int memory_load(struct memory *m, bool *ret_empty);
/* In place of host_open. */
int memory_open(struct memory *m, struct port *port, struct port_cell *cell,
                struct reloader *reloader, const char *listen);

int64_t memory_wake_at_ns(const struct memory *m);
/* After each port_poll. A failure is a fault of the host. */
void memory_step(struct memory *m, int64_t now_ns);
/* Before host_disconnect. */
void memory_stop(struct memory *m);

#endif
