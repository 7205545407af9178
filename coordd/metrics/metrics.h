/* metrics.h - /metrics, /healthz and /readyz on a port of their own (docs/operate/metrics.md).
 *
 *   a connection's thread               the network thread
 *   asks for a sample, and waits  -->   at its next look, copies the counters
 *   formats it and sends it       <--
 *
 * A look never waits for a connection's thread, and takes at most one sample however many ask.
 * All functions are for the network thread. */
#ifndef COORD_METRICS_METRICS_H
#define COORD_METRICS_METRICS_H

#include "coordd/host/host.h"

struct metrics;

/* The objects from which a sample is taken. They are borrowed during metrics_look. */
struct metrics_source {
    const struct port *port;
    struct tls *tls; /* NULL: off */
    const struct histogram *cpu_waits;
    uint32_t cells_count;
    struct {
        const struct host *host;
        const char *name; /* "" if the name is not known */
    } cells[PORT_CELLS_MAX];
};

/* Opens the metrics port. Returns an exit status, and logs any failure. *ret is NULL if the
 * settings have no address. Until the first metrics_look, the server counts as starting. */
int metrics_start(const struct serve_config *config, struct metrics **ret);
/* Closes the port and its connections. Accepts NULL. */
void metrics_stop(struct metrics *m);

void metrics_count_round(struct metrics *m, int64_t took_ns);
/* Takes a sample if one is wanted. Call it several times a second. */
void metrics_look(struct metrics *m, const struct metrics_source *source);

#endif
