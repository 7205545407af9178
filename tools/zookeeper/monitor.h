/* monitor.h - the relay's counters, and /metrics, /healthz and /readyz by HTTP. */
#ifndef ZOOKEEPER_MONITOR_H
#define ZOOKEEPER_MONITOR_H

#include <stdbool.h>

#include "libcoord/base/histogram.h"

/* Why a connection ended. */
enum cause {
    CAUSE_CLIENT,    /* it hung up, closed its session, or asked a four-letter word */
    CAUSE_BAD_INPUT, /* no frame, or no handshake in time */
    CAUSE_TLS,
    CAUSE_SASL,
    CAUSE_LIMIT,
    CAUSE_NO_LEADER,
    CAUSE_LEADER, /* the leader closed it */
    CAUSES_COUNT,
};
const char *cause_name(enum cause cause);

struct counters {
    uint64_t connections_count, connections_max, accepted_count, closed_counts[CAUSES_COUNT];
    uint64_t received_count, sent_count; /* frames */
    uint64_t received_bytes, sent_bytes;
    uint64_t unanswered_count;
    uint64_t streams_count, lost_streams_count;
    bool has_leader;
    /* From passing a request on to its answer. One request of a connection is timed at a time. */
    struct histogram latency;
    int64_t latency_min_ns, latency_max_ns;
};

struct monitor;
/* Returns an exit status, and has logged a failure. */
int monitor_start(const char *listen, struct monitor **ret);
/* After each round, and at least once a second. Never waits. Accepts NULL, as does the next. */
void monitor_update(struct monitor *m, const struct counters *now);
void monitor_stop(struct monitor *m);

#endif
