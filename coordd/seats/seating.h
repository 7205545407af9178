/* seating.h - keeps one cell of the process in its epoch and, if it has one, in its seat.
 *
 * It asks the other servers, carries out what rule/epoch.h and rule/seat.h decide, and opens or
 * closes the cell's host accordingly. Between those moments the host is an ordinary one. Work on
 * the directory runs in a thread of its own, because the process may have other cells.
 *
 *   seating_new -> seating_load -> seating_open -> seating_step ... -> seating_stop -> seating_free
 *
 * A Byzantine cell is only opened. seating_free accepts NULL. */
#ifndef COORD_SEATS_SEATING_H
#define COORD_SEATS_SEATING_H

#include "coordd/host/host.h"
#include "coordd/seats/directory.h"

struct seating;

/* Creates a seating. All arguments are borrowed until seating_free. `name` is for log lines, and
 * may be NULL. */
struct seating *seating_new(struct host *host, const struct serve_config *config,
                            const struct store_options *storage, const char *name);
void seating_free(struct seating *m);

/* Replaces host_load. The host stays unloaded if the directory holds no member. */
int seating_load(struct seating *m, bool *ret_empty);
/* Replaces host_open. */
int seating_open(struct seating *m, struct port *port, struct port_cell *cell,
                 struct reloader *reloader, const char *listen);
/* For a stopped cell, these replace seating_load and seating_open. The first reads the cell's
 * epoch, and the second tells it to servers that ask. */
void seating_peek(struct seating *m);
void seating_answer(struct seating *m, struct port_cell *cell);

int64_t seating_wake_at_ns(const struct seating *m);
/* Call this after port_poll. A failure becomes a fault of the host. */
void seating_step(struct seating *m, int64_t now_ns);
/* Call this before host_disconnect. */
void seating_stop(struct seating *m);

#endif
