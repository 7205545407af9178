/* kept.c - see kept.h. */
#include <stdlib.h>

#include "coordd/byzantine/replica/inner.h"
#include "coordd/state/keep.h"
#include "libcoord/base/check.h"

enum { OFFER_AGAIN_MS = 250, HEARD_MS = 1000 };

struct kept_timer {
    struct keep_end end;
    uint64_t started_ms; /* the state's time when the timer started */
    int64_t due_ns;
};

static int by_end(const void *key, const void *timer)
{
    const struct keep_end *a = key, *b = &((const struct kept_timer *)timer)->end;

    if (a->ends_ms != b->ends_ms)
        return a->ends_ms < b->ends_ms ? -1 : 1;
    return (a->session > b->session) - (a->session < b->session);
}

static const struct kept_timer *find(const struct kept_timers *t, const struct keep_end *end)
{
    return t->count == 0 ? NULL : bsearch(end, t->list, t->count, sizeof *t->list, by_end);
}

/* Gives each kept lock a timer. While the state's time stands still, a renewal can leave a lock's
 * end unchanged. So a timer that started at the current state's time is restarted, if that makes it
 * end later. */
static void start_timers(struct bft_replica *r)
{
    struct kept_timer *list = check_calloc(state_keeps_count(r->state) + 1, sizeof *list);
    uint64_t time_ms = state_time_ms(r->state);
    int64_t passed_ms = ns_max((int64_t)time_ms, (int64_t)bft_passed_ms(r->bft));
    size_t count = 0;

    for (const struct keep_end *end = state_keep_after(r->state, (struct keep_end){0}); end != NULL;
         end = state_keep_after(r->state, *end)) {
        const struct kept_timer *old = find(&r->kept, end);
        int64_t due_ns = r->now_ns + ms_to_ns(ns_max((int64_t)end->ends_ms - passed_ms, 0));

        if (old == NULL || (old->started_ms == time_ms && old->due_ns < due_ns))
            list[count++] = (struct kept_timer){*end, time_ms, due_ns};
        else
            list[count++] = *old;
    }
    free(r->kept.list);
    r->kept.list = list;
    r->kept.count = count;
    r->kept.is_complete = true;
}

/* Attests to the ends that have passed, unless their timers still run. Times are rounded down, so
 * the clock must be strictly past an end. */
static void offer_ends(struct bft_replica *r)
{
    const struct keep_end *end = state_keep_after(r->state, (struct keep_end){0});

    for (; end != NULL && end->ends_ms < bft_passed_ms(r->bft);
         end = state_keep_after(r->state, *end)) {
        const struct kept_timer *timer = find(&r->kept, end);

        r->kept.offer_at_ns = r->now_ns + ms_to_ns(OFFER_AGAIN_MS);
        if (timer == NULL || timer->due_ns <= r->now_ns)
            serving_offer(r, &(struct input){.kind = INPUT_KEPT_OVER,
                                             .session = end->session,
                                             .ends_ms = end->ends_ms});
    }
}

/* Timers start only while a quorum is heard. A timer that a server started alone would preserve the
 * error of its wall clock. */
static bool hears_quorum(const struct bft_replica *r)
{
    return bft_count(bft_heard_since(r->bft, r->now_ns - ms_to_ns(HEARD_MS))) >= BFT_QUORUM;
}

void kept_step(struct bft_replica *r)
{
    r->kept.is_complete &= is_serving(r) && !r->said.keep_clock_set;
    r->said.keep_clock_set = false;
    if (!is_serving(r))
        return;
    if (!r->kept.is_complete && hears_quorum(r))
        start_timers(r);
    if (r->now_ns >= r->kept.offer_at_ns)
        offer_ends(r);
}
