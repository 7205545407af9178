/* by_path.c - see by_path.h. The node is not looked up first: the request names no instance, so the
 * lock of an existing node costs one round trip, and a request that the cell refuses creates no
 * node. From feature level 6 on, the same request creates a missing node. If the cell answers
 * NO_NODE instead, a Create follows. */
#include "libcoord/src/recipes/by_path.h"

#include "libcoord/base/check.h"

enum { CREATIONS_MAX = 16 }; /* if others keep deleting the node; then NO_NODE */

coord_error by_path_begin(struct call *c, coord_session *session, const coord_lock_options *options,
                          int64_t timeout_ms, struct lock_wish *ret_wish)
{
    options = lock_options_or_default(options);
    coord_error e = lock_options_check(options);
    if (e != COORD_OK)
        return e;
    if (timeout_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "timeout_ms: is negative");
    *ret_wish = lock_wish_of(options, timeout_ms != 0);
    ret_wish->withheld = true;
    return call_begin(c, session, lock_deadline_ms(options, timeout_ms));
}

static call_step create_if_missing;

static coord_error ask(struct call *c)
{
    call_then(c, create_if_missing);
    return lock_acquire(c, c->state);
}

static coord_error created(struct call *c, coord_error e)
{
    /* If a cancel or the deadline has left the creation's outcome unknown, the next request fails
     * for the same reason. */
    return e == COORD_OK || e == COORD_ERR_NODE_EXISTS || e == COORD_ERR_MAYBE_APPLIED ? ask(c) : e;
}

static coord_error create_if_missing(struct call *c, coord_error e)
{
    if (e != COORD_ERR_NO_NODE || ++c->tries > CREATIONS_MAX)
        return e;
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = COORD_PARENTS;
    call_then(c, created);
    return op_create(c, slice_of("", 0), &o);
}

coord_error by_path_acquire(struct call *c, const char *path)
{
    coord_node_close(c->node);
    c->node = node_new(c->session, check_strdup(path));
    c->tries = 0;
    return ask(c);
}

struct coord_lock *by_path_take(struct call *c)
{
    struct coord_lock *lock = c->result.lock;
    c->result = (coord_result){.revision = c->result.revision};
    return lock;
}

void by_path_drop(struct coord_lock *lock)
{
    if (lock == NULL)
        return;
    lock_release_in_background(lock);
    lock_free(lock);
}
