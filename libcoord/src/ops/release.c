/* release.c - releases a lock. */

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static void fill_release(const struct coord_node *node, uint64_t handle, bool clear_content,
                         Coord__V1__Release *m, Coord__V1__Write *write)
{
    coord__v1__release__init(m);
    coord__v1__write__init(write);
    m->path = node->path;
    m->handle = handle;
    m->instance = node->instance;
    m->clear_content = clear_content;
    write->op_case = COORD__V1__WRITE__OP_RELEASE;
    write->release = m;
}

void lock_let_go(struct coord_session *s, char *path, uint64_t handle)
{
    const struct coord_node node = {.path = path};
    Coord__V1__Release m;
    Coord__V1__Write write;
    fill_release(&node, handle, false, &m, &write);
    struct client_event event = {
        .kind = CLIENT_EVENT_LET_GO, .write = &write, .deadline_ns = NEVER_NS};
    session_step(s, &event);
}

void lock_acknowledge_revoked(struct coord_session *s, uint64_t handle, uint64_t generation)
{
    Coord__V1__AcknowledgeRevoked m = COORD__V1__ACKNOWLEDGE_REVOKED__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    m.handle = handle;
    m.generation = generation;
    write.op_case = COORD__V1__WRITE__OP_ACKNOWLEDGE_REVOKED;
    write.acknowledge_revoked = &m;
    struct client_event event = {
        .kind = CLIENT_EVENT_LET_GO, .write = &write, .deadline_ns = NEVER_NS};
    session_step(s, &event);
}

/* Submits a release that has no deadline and no waiting call. session.mutex is held. */
static void submit_release(const struct coord_lock *lock)
{
    const struct coord_node *node = lock->node;
    Coord__V1__Release m;
    Coord__V1__Write write;
    fill_release(node, lock->handle, lock->elects, &m, &write);
    struct client_event event = {
        .kind = CLIENT_EVENT_SUBMIT_WRITE, .write = &write, .deadline_ns = NEVER_NS};
    session_step(node->session, &event);
}

void lock_release_in_background(const struct coord_lock *lock)
{
    struct coord_session *s = lock->node->session;
    pthread_mutex_lock(&s->mutex);
    submit_release(lock);
    pthread_mutex_unlock(&s->mutex);
}

void locks_resign_undelivered(struct coord_session *s)
{
    pthread_mutex_lock(&s->mutex);
    for (struct list *at = s->locks.next; at != &s->locks; at = at->next) {
        struct coord_lock *lock = container_of(at, struct coord_lock, place);
        if (lock->elects && !lock->handed_out) {
            lock->doubts_count++; /* the campaign's callback may be about to run */
            submit_release(lock);
        }
    }
    pthread_mutex_unlock(&s->mutex);
}

/* Makes the lock no longer count as held. Returns whether it was revoked. */
static bool stop_holding(struct coord_lock *lock)
{
    struct coord_session *s = lock->node->session;
    pthread_mutex_lock(&s->mutex);
    lock->doubts_count++;
    bool lost = lock->lost;
    pthread_mutex_unlock(&s->mutex);
    return lost;
}

static coord_error free_lock(struct call *c, coord_error e)
{
    bool may_be_killed = c->lock->handed_out && e != COORD_OK;
    /* The lock may have the last reference to a closed session. */
    struct coord_session *s = may_be_killed ? session_ref(c->session) : NULL;
    lock_free(c->lock);
    if (may_be_killed) {
        killed_session_end(c);
        session_unref(s);
    }
    return e;
}

static coord_error report_revoked(struct call *c, coord_error e)
{
    (void)c, (void)e;
    return fail(COORD_ERR_NOT_HELD, "the lock was taken by force");
}

/* Releases the locks that are chained to `lock`, and returns whether one of them was revoked. Their
 * releases are sent before that of `lock`, so its answer covers them. */
static bool release_chained(struct coord_lock *lock)
{
    struct coord_session *s = lock->node->session;
    bool usable = session_is_usable(s);
    if (usable)
        pthread_mutex_lock(&s->mutex);
    struct coord_lock *rest = lock->next;
    bool revoked = lock_is_revoked(rest);
    lock->next = NULL;
    lock->doubts_count++;
    if (usable)
        pthread_mutex_unlock(&s->mutex);
    (void)coord_unlock_async(rest, COORD_FOREVER, NULL, NULL);
    return revoked;
}

coord_error lock_release(struct call *c, struct coord_lock *lock, int64_t deadline_ms)
{
    if (lock == NULL)
        return c->is_async ? fail_null("lock") : COORD_OK;
    coord_error e = call_begin_release(c, lock->node->session, deadline_ms);
    if (e == COORD_ERR_UNSUPPORTED)
        return e;
    c->lock = lock;
    call_then(c, free_lock);
    if (lock->next != NULL && release_chained(lock) && e == COORD_OK)
        call_then(c, report_revoked);
    if (e != COORD_OK)
        return e; /* after a fork: the parent keeps the lock */
    c->reports_later = true;
    Coord__V1__Release m;
    Coord__V1__Write write;
    fill_release(lock->node, lock->handle, lock->elects, &m, &write);
    /* The server may delay an unawaited release, but observers wait for a resignation. */
    write.unawaited = c->is_async && c->done == NULL && !lock->elects;
    if (!stop_holding(lock))
        return call_write(c, &write, NULL);
    call_then(c, report_revoked);
    return call_let_go(c, &write);
}

coord_error coord_unlock(coord_lock *lock, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, lock_release(&c, lock, deadline_ms));
}

coord_error coord_unlock_async(coord_lock *lock, int64_t deadline_ms, coord_done_callback *done,
                               void *context)
{
    struct call *c = call_new(done, context);
    struct coord_session *loan = lock_give_loan(lock); /* a close need not wait for the answer */
    coord_error e = call_run(c, lock_release(c, lock, deadline_ms));
    coord_keeper_return(loan);
    return e;
}
