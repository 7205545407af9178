/* semaphore.c - a fair semaphore, made of locks.
 *
 * From feature level 5 on, the cell admits (coordd/state/semaphore.h), and a permit takes one
 * request. If the cell answers UNSUPPORTED, the client admits itself with the recipe of this file.
 *
 * Permit K of N is the exclusive lock of the child "permit-K-of-N", so at most N are held. The lock
 * of the semaphore's own node is the gate: only its holder takes a permit, and then releases the
 * gate. So callers get their permits in the order of the gate's queue, and only the first one
 * watches for a free permit.
 *
 * The gate's holder takes no permit while one of another N is held. It lists the permits first,
 * and the gate keeps other callers from taking one in between.
 *
 *   survey -> acquire the gate -> survey -> try a free permit -> release the gate
 *                                   ^  \-> none is free: watch and wait --\
 *                                    \------------------------------------/ */
#include <stdio.h>
#include <string.h>

#include "libcoord/base/permit.h"
#include "libcoord/src/recipes/by_path.h"

_Static_assert((int)COORD_SEMAPHORE_LIMIT_MAX == (int)PERMITS_MAX, "one limit");

/* A try waits for the gate, whose holder may be about to take another permit. After TRY_GATE_MS,
 * doubled for each attempt, it checks again whether one is free. It gives up if the number of free
 * permits has not fallen during a wait of TRY_GATE_STILL_MS or more. */
enum { TRY_GATE_MS = 100, TRY_GATE_STILL_MS = 1600 };
enum { NAME_BYTES = 256, PERMIT_PATH_BYTES = 1024 + NAME_BYTES };

struct semaphore {
    struct lock_wish wish; /* the options of the acquire in progress */
    struct lock_wish asked;
    uint32_t limit;
    int64_t deadline_ns;       /* of the whole call */
    int64_t try_gate_ms;       /* a try's last wait for the gate; 0: there was none */
    uint32_t try_free_count;   /* the free permits before that wait */
    struct coord_lock *gate;   /* owned; NULL until it is granted */
    struct coord_watch *watch; /* owned; NULL until the call has to wait for a permit */

    /* The results of the last survey. */
    bool taken[COORD_SEMAPHORE_LIMIT_MAX];
    uint32_t other_limit;   /* a different limit that a held permit has; 0: none */
    char after[NAME_BYTES]; /* where the next page begins; "": there is none */
};

/* ---- the survey ---- */

static bool take_page(struct call *c, const Coord__V1__Answer *answer)
{
    struct semaphore *s = c->state;
    if (answer->body_case != COORD__V1__ANSWER__BODY_LISTING)
        return false;
    const Coord__V1__Listing *page = answer->listing;
    bool more = page->more && page->n_children > 0;
    for (size_t i = 0; i < page->n_children; i++) {
        const char *slash = strrchr(page->children[i]->path, '/');
        const char *name = slash != NULL ? slash + 1 : page->children[i]->path;
        if (strncmp(name, PERMIT_PREFIX, strlen(PERMIT_PREFIX)) != 0) {
            more = false;
            break;
        }
        (void)snprintf(s->after, sizeof s->after, "%s", name);
        coord_stat stat;
        struct permit permit = permit_of_name(slice_of_string(name));
        stat_take(&stat, page->children[i]);
        if (!(stat.lock_holders_count > 0 || stat.lock_delayed) || permit.limit == 0)
            continue;
        if (permit.limit == s->limit)
            s->taken[permit.number - 1] = true;
        else
            s->other_limit = permit.limit;
    }
    if (!more)
        s->after[0] = '\0';
    return true;
}

static call_step page_read;

static coord_error read_page(struct call *c)
{
    struct semaphore *s = c->state;
    Coord__V1__List m = COORD__V1__LIST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    m.path = c->path;
    m.after = s->after;
    read.op_case = COORD__V1__READ__OP_LIST;
    read.list = &m;
    call_then(c, page_read);
    return call_read(c, &read, take_page);
}

static coord_error page_read(struct call *c, coord_error e)
{
    const struct semaphore *s = c->state;
    if (e != COORD_OK)
        return e == COORD_ERR_NO_NODE ? COORD_OK : e;
    if (s->other_limit != 0)
        return fail(COORD_ERR_INVALID, "limit: is %u, but the current holders use the limit %u",
                    s->limit, s->other_limit);
    return s->after[0] != '\0' ? read_page(c) : COORD_OK;
}

static coord_error survey(struct call *c, call_step *next)
{
    struct semaphore *s = c->state;
    pthread_mutex_lock(&c->session->mutex);
    if (s->watch != NULL)
        s->watch->changed = false;
    pthread_mutex_unlock(&c->session->mutex);
    (void)memset(s->taken, 0, sizeof s->taken);
    (void)snprintf(s->after, sizeof s->after, PERMIT_PREFIX);
    call_then(c, next);
    return read_page(c);
}

/* Returns the number of the first free permit, from 1, or 0 if all are taken. */
static uint32_t first_free(const struct semaphore *s)
{
    for (uint32_t i = 0; i < s->limit; i++)
        if (!s->taken[i])
            return i + 1;
    return 0;
}

static uint32_t count_free(const struct semaphore *s)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->limit; i++)
        count += !s->taken[i];
    return count;
}

static coord_error all_are_held(const struct semaphore *s, coord_error e)
{
    return fail(e, "all %u permits are held", s->limit);
}

/* ---- with the gate ---- */

static call_step choose_permit;

static coord_error has_changed(const struct call *c)
{
    const struct semaphore *s = c->state;
    if (c->session->state == COORD_SESSION_EXPIRED || c->session->state == COORD_SESSION_ENDED)
        return COORD_ERR_EXPIRED;
    if (s->gate->lost)
        return COORD_ERR_NOT_HELD;
    return s->watch->changed ? COORD_OK : CALL_PENDING;
}

static coord_error survey_again(struct call *c, coord_error e)
{
    if (e == COORD_ERR_TIMEOUT)
        return all_are_held(c->state, e);
    return e != COORD_OK ? e : survey(c, choose_permit);
}

static coord_error await_change(struct call *c)
{
    struct semaphore *s = c->state;
    call_then(c, survey_again);
    if (s->watch != NULL)
        return call_until(c, has_changed);
    /* The watch has no callback, so its events do not queue behind the application's
     * callbacks. */
    s->watch = watch_new(c, COORD_WATCH_LOCK | COORD_WATCH_SUBTREE, NULL, NULL);
    return watch_register(c, s->watch, 0);
}

static coord_error permit_tried(struct call *c, coord_error e)
{
    /* LOCK_HELD: somebody has locked the permit's node since the survey. */
    return e == COORD_ERR_LOCK_HELD ? survey(c, choose_permit) : e;
}

static coord_error choose_permit(struct call *c, coord_error e)
{
    struct semaphore *s = c->state;
    if (e != COORD_OK)
        return e;
    uint32_t number = first_free(s);
    if (number == 0)
        return s->asked.wait ? await_change(c) : all_are_held(s, COORD_ERR_LOCK_HELD);
    char path[PERMIT_PATH_BYTES];
    (void)snprintf(path, sizeof path, PERMIT_PATH_FORMAT, c->path[1] != '\0' ? c->path : "", number,
                   s->limit);
    s->wish = s->asked;
    s->wish.wait = false;
    call_then(c, permit_tried);
    return by_path_acquire(c, path);
}

/* ---- the gate ---- */

static call_step join_queue;

static coord_error gate_granted(struct call *c, coord_error e)
{
    struct semaphore *s = c->state;
    c->deadline_ns = s->deadline_ns;
    if (e == COORD_ERR_TIMEOUT && now_ns() < s->deadline_ns)
        return survey(c, join_queue);
    if (e != COORD_OK)
        return e;
    s->gate = by_path_take(c);
    return survey(c, choose_permit);
}

static coord_error join_queue(struct call *c, coord_error e)
{
    struct semaphore *s = c->state;
    if (e != COORD_OK)
        return e;
    if (!s->asked.wait) {
        uint32_t free_count = count_free(s);
        if (free_count == 0)
            return all_are_held(s, COORD_ERR_LOCK_HELD);
        if (s->try_gate_ms >= TRY_GATE_STILL_MS && free_count >= s->try_free_count)
            return fail(COORD_ERR_LOCK_HELD,
                        "a permit is free, but the lock of %.200s, which is the queue, stays held",
                        c->path);
        s->try_free_count = free_count;
        s->try_gate_ms = ns_max(2 * s->try_gate_ms, TRY_GATE_MS);
        c->deadline_ns = ns_min(s->deadline_ns, deadline_of(s->try_gate_ms));
    }
    s->wish = (struct lock_wish){
        .wait = true, .transient = s->asked.transient, .in_turn = true, .withheld = true};
    call_then(c, gate_granted);
    return by_path_acquire(c, c->path);
}

static coord_error cell_answered(struct call *c, coord_error e)
{
    return e == COORD_ERR_UNSUPPORTED ? survey(c, join_queue) : e;
}

static coord_error finish(struct call *c, coord_error e)
{
    struct semaphore *s = c->state;
    struct coord_lock *permit = by_path_take(c);
    coord_watch_close(s->watch);
    /* If the gate was lost, a caller with another limit may have taken a permit too. */
    if (e == COORD_OK && s->gate != NULL && coord_lock_lost(s->gate))
        e = fail(COORD_ERR_NOT_HELD, "the place in the semaphore's queue was lost");
    if (e == COORD_OK)
        e = lock_hand_out(permit);
    if (e == COORD_OK)
        c->result.lock = permit;
    else
        by_path_drop(permit);
    by_path_drop(s->gate);
    return e;
}

static coord_error acquire(struct call *c, coord_session *session, const char *path, uint32_t limit,
                           const coord_lock_options *options, int64_t timeout_ms)
{
    struct lock_wish wish;
    coord_error e = by_path_begin(c, session, options, timeout_ms, &wish);
    if (e == COORD_OK)
        e = path_take(c->client, "path", path, &c->path);
    if (e != COORD_OK)
        return e;
    if (limit < 1 || limit > COORD_SEMAPHORE_LIMIT_MAX)
        return fail(COORD_ERR_INVALID, "limit: is not between 1 and %d", COORD_SEMAPHORE_LIMIT_MAX);
    if (wish.shared)
        return fail(COORD_ERR_INVALID, "options: a permit cannot be shared");
    struct semaphore *s = call_state(c, sizeof *s);
    s->asked = wish;
    s->limit = limit;
    s->deadline_ns = c->deadline_ns;
    s->wish = wish;
    s->wish.permits = limit;
    s->wish.in_turn = true;
    call_then(c, finish);
    call_then(c, cell_answered);
    return by_path_acquire(c, c->path);
}

coord_error coord_semaphore_acquire(coord_session *session, const char *path, uint32_t limit,
                                    const coord_lock_options *options, int64_t timeout_ms,
                                    coord_lock **ret_lock)
{
    if (ret_lock == NULL)
        return fail_null("ret_lock");
    struct call c = {.ret = RETURNS(.lock = ret_lock)};
    return call_run(&c, acquire(&c, session, path, limit, options, timeout_ms));
}

coord_error coord_semaphore_acquire_async(coord_session *session, const char *path, uint32_t limit,
                                          const coord_lock_options *options, int64_t timeout_ms,
                                          coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, acquire(c, session, path, limit, options, timeout_ms));
}
