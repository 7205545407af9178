/* forms.c - makes a call in its blocking or its asynchronous form, at random. */
#include "tests/unit/libcoord/future.h"
#include "tests/unit/mix/mix.h"

static bool blocks(struct worker *w)
{
    return prng_chance(&w->prng, 1, 2);
}

static coord_error finish(struct worker *w, struct future *f, coord_error started)
{
    if ((w->mix->trouble & TROUBLE_CANCELS) != 0 && prng_chance(&w->prng, 1, 4)) {
        sleep_ms((int)prng_below(&w->prng, 4));
        coord_cancel(w->session, f);
    }
    return future_wait(f, started);
}

coord_error any_open(struct worker *w, coord_session *s, const char *path, uint32_t flags,
                     int64_t ms, coord_node **ret)
{
    struct future f = {.done = false};
    if (blocks(w))
        return coord_open(s, path, flags, ms, ret);
    coord_error e = finish(w, &f, coord_open_async(s, path, flags, ms, future_done, &f));
    *ret = f.result.node;
    return e;
}

coord_error any_trylock_with(struct worker *w, coord_node *node, const coord_lock_options *o,
                             int64_t ms, coord_lock **ret)
{
    struct future f = {.done = false};
    if (blocks(w))
        return coord_trylock_with(node, o, ms, ret);
    coord_error e = finish(w, &f, coord_trylock_with_async(node, o, ms, future_done, &f));
    *ret = f.result.lock;
    return e;
}

coord_error any_lock_acquire_with(struct worker *w, coord_node *node, const coord_lock_options *o,
                                  int64_t ms, coord_lock **ret)
{
    struct future f = {.done = false};
    if (blocks(w))
        return coord_lock_acquire_with(node, o, ms, ret);
    coord_error e = finish(w, &f, coord_lock_acquire_with_async(node, o, ms, future_done, &f));
    *ret = f.result.lock;
    return e;
}

coord_error any_campaign(struct worker *w, coord_session *s, const char *path, const void *value,
                         size_t length, int64_t ms, coord_election **ret)
{
    struct future f = {.done = false};
    if (blocks(w))
        return coord_campaign(s, path, value, length, ms, ret);
    coord_error e =
        finish(w, &f, coord_campaign_async(s, path, value, length, ms, future_done, &f));
    *ret = f.result.election;
    return e;
}

coord_error any_unlock(struct worker *w, coord_lock *lock, int64_t ms)
{
    struct future f = {.done = false};
    if (blocks(w))
        return coord_unlock(lock, ms);
    return finish(w, &f, coord_unlock_async(lock, ms, future_done, &f));
}

coord_error any_resign(struct worker *w, coord_election *election, int64_t ms)
{
    struct future f = {.done = false};
    if (blocks(w))
        return coord_resign(election, ms);
    return finish(w, &f, coord_resign_async(election, ms, future_done, &f));
}

coord_error any_node_delete(struct worker *w, coord_node *node, int64_t ms)
{
    struct future f = {.done = false};
    if (blocks(w))
        return coord_node_delete(node, ms);
    return finish(w, &f, coord_node_delete_async(node, ms, future_done, &f));
}

coord_error any_check_sequencer(struct worker *w, coord_session *s, const char *sequencer,
                                int64_t ms)
{
    struct future f = {.done = false};
    if (blocks(w))
        return coord_check_sequencer(s, sequencer, ms);
    return finish(w, &f, coord_check_sequencer_async(s, sequencer, ms, future_done, &f));
}
