/* sample.h - the counters of a process at one moment. Other threads read copies of it. */
#ifndef COORD_METRICS_SAMPLE_H
#define COORD_METRICS_SAMPLE_H

#include "coordd/host/host.h"
#include "coordd/host/journal.h"
#include "coordd/replica/stats.h"

struct cell_sample {
    char name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    struct host_counters host; /* without its pointers; the next four are zero unless it is open */
    /* Unix times of the first client's certificate that ends soon, or else of the first to end. */
    int64_t client_start_s, client_end_s;
    struct replica_stats stats;
    struct journal_disk disk;
    bool has_expired; /* the server requires TLS, and its certificate has ended */
};

struct sample {
    int64_t start_ms; /* Unix time */
    uint64_t connections, connections_max;
    int64_t certificate_start_s, certificate_end_s; /* Unix time; 0: no TLS */
    struct histogram rounds, cpu_waits;
    uint32_t cells_count; /* 0 while the server starts, or if all cells were removed */
    struct cell_sample cells[];
};

#endif
