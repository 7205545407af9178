/* revoked.c - the timers of revoked locks whose clients count them as lost.
 *
 * Such a lock no longer stops its session's renewals, so the session's timer does not end it. But
 * its holder may be in a step that was called safe under an earlier renewal.
 *
 * Invariant RV2: an acknowledged lock expires no earlier than any lease that was promised before
 * the acknowledgement. The session's timer covers all those promises, also those of earlier
 * leaders. So the lock takes that timer's end when this leader first sees it acknowledged.
 *
 * A timer is not removed when its lock is released. It finds that out when it fires. */
#include <stdlib.h>

#include "coordd/service/inner.h"
#include "libcoord/base/check.h"

struct revoked_timer {
    struct avl_node by_deadline;
    int64_t deadline_ns; /* on the leases' clock */
    uint64_t number;     /* orders equal deadlines */
    uint64_t session, handle, generation;
};

static int by_deadline(const void *key, const struct avl_node *node)
{
    const struct revoked_timer *a = key, *b = container_of(node, struct revoked_timer, by_deadline);

    if (a->deadline_ns != b->deadline_ns)
        return a->deadline_ns < b->deadline_ns ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

static struct revoked_timer *first(const struct service *sv)
{
    return container_of_or_null(avl_first(&sv->revoked_timers), struct revoked_timer, by_deadline);
}

static void schedule(struct service *sv, struct revoked_timer *t, int64_t from_ns)
{
    t->deadline_ns = from_ns + ms_to_ns(LEASE_SLACK_MS);
    t->number = ++sv->revoked_timers_started;
    avl_insert(&sv->revoked_timers, &t->by_deadline, t, by_deadline);
}

void revoked_start(struct service *sv, uint64_t session, uint64_t handle, uint64_t generation)
{
    const struct lease *l = leases_find(sv, session);
    struct revoked_timer *t;

    if (l == NULL) /* link_serve has not been called yet */
        return;
    t = check_malloc(sizeof *t);
    *t = (struct revoked_timer){.session = session, .handle = handle, .generation = generation};
    schedule(sv, t, l->promised_ns); /* RV2 */
}

void revoked_begin(struct service *sv, uint64_t session)
{
    struct state_revoked taken = {.handle = 0};

    while (state_revoked_next(sv->state, session, taken.handle, &taken)) {
        budget_spend(&sv->budget, WORK_ITEM);
        if (taken.is_acknowledged)
            revoked_start(sv, session, taken.handle, taken.generation);
    }
}

bool revoked_end(struct service *sv)
{
    struct revoked_timer *t;

    while ((t = first(sv)) != NULL && budget_take(&sv->budget, WORK_ITEM)) {
        avl_remove(&sv->revoked_timers, &t->by_deadline);
        free(t);
    }
    return t == NULL;
}

/* Returns false if the timer is to fire again. */
static bool expire(struct service *sv, const struct revoked_timer *t)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__ExpireRevoked m = COORD__V1__EXPIRE_REVOKED__INIT;

    if (!state_is_acknowledged(sv->state, t->session, t->handle, t->generation))
        return true;
    m.session = t->session;
    m.handle = t->handle;
    m.generation = t->generation;
    m.ballot = sv->leading_ballot;
    command.op_case = COORD__V1__COMMAND__OP_EXPIRE_REVOKED;
    command.expire_revoked = &m;
    level_stamp(sv, &command);
    return blocked_own(sv, &command);
}

void revoked_tick(struct service *sv)
{
    struct revoked_timer *t;

    while ((t = first(sv)) != NULL && t->deadline_ns <= leases_clock_ns(sv) &&
           timers_may_fire(sv)) {
        avl_remove(&sv->revoked_timers, &t->by_deadline);
        if (expire(sv, t))
            free(t);
        else
            schedule(sv, t, leases_clock_ns(sv));
    }
}

int64_t revoked_wake_at(const struct service *sv)
{
    const struct revoked_timer *t = first(sv);

    return t == NULL ? NEVER_NS : leases_clock_reaches(sv, t->deadline_ns);
}
