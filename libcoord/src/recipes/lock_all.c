/* lock_all.c - several locks at once.
 *
 * Each call acquires its paths in bytewise order, so calls in progress do not wait for each other
 * in a cycle. The locks are withheld until the last one is granted; then they are chained into one
 * coord_lock. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/recipes/by_path.h"

struct part {
    char *path;              /* owned */
    size_t index;            /* among the caller's paths */
    struct coord_lock *lock; /* owned; NULL until it is granted */
};

struct lock_all {
    struct lock_wish wish;
    size_t count, held_count;
    struct part parts[];
};

static int compare_paths(const void *a, const void *b)
{
    return strcmp(((const struct part *)a)->path, ((const struct part *)b)->path);
}

static int compare_indexes(const void *a, const void *b)
{
    size_t first = ((const struct part *)a)->index, second = ((const struct part *)b)->index;
    return (first > second) - (first < second);
}

static coord_error hand_out(struct lock_all *all)
{
    qsort(all->parts, all->count, sizeof *all->parts, compare_indexes);
    for (size_t i = 1; i < all->count; i++)
        all->parts[i - 1].lock->next = all->parts[i].lock;
    return lock_hand_out(all->parts[0].lock);
}

static coord_error finish(struct call *c, coord_error e)
{
    struct lock_all *all = c->state;
    if (e == COORD_OK)
        e = hand_out(all);
    if (e == COORD_OK)
        c->result.lock = all->parts[0].lock;
    for (size_t i = 0; i < all->count; i++) {
        if (e != COORD_OK)
            by_path_drop(all->parts[i].lock);
        free(all->parts[i].path);
    }
    return e;
}

static coord_error name_path(coord_error e, const char *path)
{
    char detail[DETAIL_BYTES];
    (void)snprintf(detail, sizeof detail, "%s", coord_error_detail());
    return fail(e, "%s (%s)", detail, path);
}

static call_step granted;

static coord_error acquire_next(struct call *c)
{
    const struct lock_all *all = c->state;
    c->holds_another = all->held_count > 0;
    call_then(c, granted);
    return by_path_acquire(c, all->parts[all->held_count].path);
}

static coord_error granted(struct call *c, coord_error e)
{
    struct lock_all *all = c->state;
    if (e != COORD_OK)
        return all->count > 1 ? name_path(e, all->parts[all->held_count].path) : e;
    all->parts[all->held_count++].lock = by_path_take(c);
    return all->held_count < all->count ? acquire_next(c) : COORD_OK;
}

coord_error op_lock_paths(struct call *c, coord_session *session, const char *const *paths,
                          size_t count, const coord_lock_options *options, int64_t timeout_ms)
{
    struct lock_wish wish;
    coord_error e = by_path_begin(c, session, options, timeout_ms, &wish);
    if (e != COORD_OK)
        return e;
    if (paths == NULL || count == 0 || count > COORD_LOCK_PATHS_MAX)
        return fail(COORD_ERR_INVALID, "paths: must be 1 to %d paths", COORD_LOCK_PATHS_MAX);
    struct lock_all *all = call_state(c, sizeof *all + count * sizeof *all->parts);
    all->wish = wish;
    all->count = count;
    call_then(c, finish);
    for (size_t i = 0; i < count; i++) {
        all->parts[i].index = i;
        e = path_take(c->client, "path", paths[i], &all->parts[i].path);
        if (e != COORD_OK)
            return e;
    }
    qsort(all->parts, count, sizeof *all->parts, compare_paths);
    for (size_t i = 1; i < count; i++)
        if (compare_paths(&all->parts[i - 1], &all->parts[i]) == 0)
            return fail(COORD_ERR_INVALID, "paths: %s is given twice", all->parts[i].path);
    return acquire_next(c);
}

coord_error coord_lock_acquire_all(coord_session *session, const char *const *paths, size_t count,
                                   const coord_lock_options *options, int64_t timeout_ms,
                                   coord_lock **ret_lock)
{
    if (ret_lock == NULL)
        return fail_null("ret_lock");
    struct call c = {.ret = RETURNS(.lock = ret_lock)};
    return call_run(&c, op_lock_paths(&c, session, paths, count, options, timeout_ms));
}

coord_error coord_lock_acquire_all_async(coord_session *session, const char *const *paths,
                                         size_t count, const coord_lock_options *options,
                                         int64_t timeout_ms, coord_done_callback *done,
                                         void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, op_lock_paths(c, session, paths, count, options, timeout_ms));
}

coord_error coord_lock_path(coord_session *session, const char *path,
                            const coord_lock_options *options, int64_t timeout_ms,
                            coord_lock **ret_lock)
{
    return coord_lock_acquire_all(session, &path, 1, options, timeout_ms, ret_lock);
}

coord_error coord_lock_path_async(coord_session *session, const char *path,
                                  const coord_lock_options *options, int64_t timeout_ms,
                                  coord_done_callback *done, void *context)
{
    return coord_lock_acquire_all_async(session, &path, 1, options, timeout_ms, done, context);
}

const char *coord_lock_sequencer_at(const coord_lock *lock, size_t index)
{
    if (lock == NULL || !session_is_usable(lock->node->session))
        return NULL;
    for (; lock != NULL && index > 0; index--)
        lock = lock->next;
    return lock != NULL ? lock->sequencer : NULL;
}
