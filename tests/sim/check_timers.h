/* check_timers.h - a leader that leaves a KeepAlive waiting does not expire that session: not
 * before its majority has answered, and not within a lease of the KeepAlive's arrival.
 *
 * The leader's decision is judged, by its own clock, whether or not the expiry is ever chosen. */
#ifndef TESTS_SIM_CHECK_TIMERS_H
#define TESTS_SIM_CHECK_TIMERS_H

#include <stdbool.h>
#include <stdint.h>

struct journal;
struct replica;
struct replica_event;

enum { WAITING_BEATS_MAX = 16 }; /* more sessions at a time are not followed */

/* The last KeepAlive of a session that the leader left waiting in its present term. */
struct waiting_beat {
    uint64_t session, ballot;
    uint64_t round; /* the first that could confirm it */
    int64_t arrived_ns;
    bool majority_answered;
};

/* Of one server. */
struct timers_check {
    struct waiting_beat beats[WAITING_BEATS_MAX];
    uint32_t beats_count;
    uint64_t applied, round; /* before the step under way */
    uint32_t deferred_count; /* likewise, of the event's stream */
    bool may_be_report;      /* the event is a request without a session, as a witness sends */
};

/* Before and after each step. */
void check_timers_before(struct timers_check *t, const struct replica *r,
                         const struct replica_event *e);
void check_timers(struct timers_check *t, const struct replica *r, const struct replica_event *e,
                  struct journal *j);

#endif
