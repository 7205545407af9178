/* inside.c - see inside.h. */
#include "tests/sim/inside.h"

#include "coordd/service/inner.h"
#include "libcoord/src/session/session.h"

_Static_assert((int)CLIENT_RATE_PPM == (int)CLIENT_SESSION_RATE_PPM_DEFAULT,
               "the leader knows the clients' bound");

enum inside_timer inside_session_timer(const struct service *sv, uint64_t session,
                                       int64_t *ret_until_ns)
{
    const struct lease *l = leases_find(sv, session);

    if (l == NULL)
        return INSIDE_NO_TIMER;
    *ret_until_ns = leases_stretch_ns(sv, l->deadline_ns) + sv->stalled_ns;
    return l->expiring ? INSIDE_TIMER_IS_OVER : INSIDE_TIMER_RUNS;
}

/* The next leader gives each session of ZooKeeper its whole timeout, so theirs may be renewed. */
uint64_t inside_handed_over_timers(const struct service *sv)
{
    uint64_t hash = 1;

    if (!step_down_gathered(sv))
        return 0;
    for (struct avl_node *at = avl_first(&sv->leases); at != NULL; at = avl_next(at)) {
        const struct lease *l = container_of(at, struct lease, by_session);
        struct state_session session;

        if (state_session_next(sv->state, l->session - 1, &session) && !session.zookeeper)
            hash = hash * 31 + (uint64_t)l->deadline_ns;
    }
    return hash;
}
