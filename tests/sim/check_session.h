/* check_session.h - the invariants inside a client's session (session_internal.h), after each of
 * its steps. No other file of the simulator knows the inside of a session. */
#ifndef TESTS_SIM_CHECK_SESSION_H
#define TESTS_SIM_CHECK_SESSION_H

#include "libcoord/base/bytes.h"

struct client;

/* What the check remembers of a session's earlier steps. */
struct session_check {
    bool was_attached;
    uint64_t highest_seq; /* of the writes that it has sent */
    bool had_sent;        /* `sent` was not empty */
    uint32_t emptied;     /* how often it has become so */
};

/* Before the step's effects are executed. */
void check_session(struct client *c);

/* For how long it may use its copies, by its own clock; not positive: it may use none. */
int64_t session_caches_for_ns(const struct client *c);
bool session_has_copy(const struct client *c, struct slice path);
/* A new session numbers its writes from here. */
void session_count_from(struct client *c, uint64_t seq);

#endif
