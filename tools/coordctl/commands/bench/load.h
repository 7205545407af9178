/* load.h - the load of `coordctl bench`: threads that repeat one operation in one session. */
#ifndef COORDCTL_COMMANDS_BENCH_LOAD_H
#define COORDCTL_COMMANDS_BENCH_LOAD_H

#include <coord/coord.h>

#include "tools/bench/samples.h"
#include "tools/common/problem.h"

enum { LOAD_WORKERS_MAX = 256, LOAD_VALUE_BYTES = 100 };
enum load_kind { LOAD_LOCK, LOAD_WRITE, LOAD_READ, LOAD_KINDS_COUNT };
extern const char *const load_words[LOAD_KINDS_COUNT];

struct load {
    coord_session *session; /* borrowed */
    const char *folder;     /* borrowed; the parent of the transient locks */
    const char *node;       /* borrowed; the node that is written and read */
    uint32_t workers_count;
    uint64_t rate; /* operations a second of all workers together; 0: no limit */
    int64_t duration_ms, deadline_ms;
};

struct load_result {
    int signal_number; /* that ended the load, or 0 */
    coord_error error; /* of the first operation that failed, which ends the load */
    struct problem detail;
    /* The rest is set only without a signal and an error. */
    uint64_t count;
    double per_second;
    struct percentiles latency;
};

/* Runs one kind of operation for the duration, and shows its progress. It needs signals_hold. */
struct load_result load_run(const struct load *load, enum load_kind kind);

#endif
