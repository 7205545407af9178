/* lock.c - the state of a lock in this process, and the check of a sequencer. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

/* In coord_node.holding until the lock has a handle. */
#define HANDLE_RESERVED UINT64_MAX

char *sequencer_text(const char *cell, uint64_t instance, bool exclusive, uint64_t generation,
                     const char *path)
{
    static const char format[] = "%s:%" PRIu64 ":%c:%" PRIu64 ":%s";
    char mode = exclusive ? 'x' : 's';
    int length = snprintf(NULL, 0, format, cell, instance, mode, generation, path);
    CHECK(length > 0);
    char *text = check_malloc((size_t)length + 1);
    (void)snprintf(text, (size_t)length + 1, format, cell, instance, mode, generation, path);
    return text;
}

char *sequencer_granted(const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_GRANTED ||
        answer->granted->cell.len != CELL_ID_BYTES)
        return NULL;
    const Coord__V1__Sequencer *s = answer->granted;
    char cell[2 * CELL_ID_BYTES + 1];
    hex_encode(s->cell.data, CELL_ID_BYTES, cell);
    return sequencer_text(cell, s->instance, s->mode == COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE,
                          s->generation, s->path);
}

struct coord_lock *lock_of(struct coord_session *s, uint64_t handle)
{
    for (struct list *at = s->locks.next; at != &s->locks; at = at->next)
        if (container_of(at, struct coord_lock, place)->handle == handle)
            return container_of(at, struct coord_lock, place);
    return NULL;
}

/* ---- the lock of a node that its holder deletes ---- */

void lock_doubt(struct coord_session *s, uint64_t handle)
{
    pthread_mutex_lock(&s->mutex);
    struct coord_lock *lock = lock_of(s, handle);
    if (lock != NULL)
        lock->doubts_count++;
    pthread_mutex_unlock(&s->mutex);
}

void lock_doubt_over(struct coord_session *s, uint64_t handle, coord_error outcome)
{
    bool deleted = outcome == COORD_OK || outcome == COORD_ERR_INSTANCE_GONE;
    bool unknown = outcome == COORD_ERR_MAYBE_APPLIED || outcome == COORD_ERR_INTERNAL;
    pthread_mutex_lock(&s->mutex);
    struct coord_lock *lock = lock_of(s, handle);
    if (lock != NULL && deleted)
        lock->deleted = true;
    else if (lock != NULL && !unknown)
        lock->doubts_count--;
    pthread_mutex_unlock(&s->mutex);
}

/* ---- holding ---- */

coord_error lock_new(struct coord_node *node, struct coord_lock **ret)
{
    uint_fast64_t none = 0;
    if (!atomic_compare_exchange_strong(&node->holding, &none, HANDLE_RESERVED))
        return fail(COORD_ERR_INVALID, "node: this handle already holds or waits for the lock");
    struct coord_lock *lock = check_calloc(1, sizeof *lock);
    lock->node = node_ref(node);
    list_init(&lock->place);
    *ret = lock;
    return COORD_OK;
}

static bool is_inherited(const struct coord_lock *lock)
{
    return client_is_inherited(lock->node->session->client);
}

void lock_free(struct coord_lock *lock)
{
    struct coord_session *s = lock->node->session;
    struct coord_session *loan = lock_give_loan(lock);
    if (!is_inherited(lock)) {
        pthread_mutex_lock(&s->mutex);
        list_remove(&lock->place);
        s->handed_out_count -= lock->handed_out;
        pthread_mutex_unlock(&s->mutex);
    }
    atomic_store(&lock->node->holding, 0);
    coord_node_close(lock->node);
    free(lock->sequencer);
    free(lock);
    coord_keeper_return(loan);
}

bool locks_revoked(struct coord_session *s, uint64_t handle)
{
    bool handed_out = false;
    int64_t now = now_ns();
    for (struct list *at = s->locks.next; at != &s->locks; at = at->next) {
        struct coord_lock *lock = container_of(at, struct coord_lock, place);
        if (lock->handle != handle)
            continue;
        handed_out = lock->handed_out;
        if (lock->lost)
            continue;
        lock->lost = true;
        lock->revoked_until_ns = now + client_session_safe_ns(s->pure, now);
        if (lock->handed_out && s->on_loss != NULL)
            dispatch_loss(&s->client->dispatch, s, lock);
    }
    return handed_out;
}

int64_t locks_revoked_safe_ns(const struct coord_session *s, int64_t now)
{
    int64_t safe_ns = NEVER_NS;
    for (const struct list *at = s->locks.next; at != &s->locks; at = at->next) {
        const struct coord_lock *lock = container_of(at, const struct coord_lock, place);
        if (lock->lost && lock->handed_out)
            safe_ns = ns_min(safe_ns, ns_max(lock->revoked_until_ns - now, 0));
    }
    return safe_ns;
}

bool locks_are_in_use(const struct coord_session *s)
{
    return s->handed_out_count > 0 || s->resumes_locks;
}

bool lock_is_revoked(const struct coord_lock *lock)
{
    while (lock != NULL && !lock->lost)
        lock = lock->next;
    return lock != NULL;
}

bool lock_is_lost(const struct coord_lock *lock, int64_t now)
{
    struct coord_session *s = lock->node->session;
    margin_check(s, now);
    return lock_is_revoked(lock) || lock->deleted || lock->ends_ns != 0 || s->closed ||
           s->state == COORD_SESSION_EXPIRED || s->state == COORD_SESSION_ENDED;
}

bool coord_lock_lost(coord_lock *lock)
{
    if (lock == NULL || is_inherited(lock))
        return true;
    struct coord_session *s = lock->node->session;
    pthread_mutex_lock(&s->mutex);
    bool lost = lock_is_lost(lock, now_ns());
    pthread_mutex_unlock(&s->mutex);
    return lost;
}

coord_error lock_hand_out(struct coord_lock *lock)
{
    struct coord_session *s = lock->node->session;
    pthread_mutex_lock(&s->mutex);
    bool lost = lock_is_revoked(lock);
    for (; lock != NULL; lock = lock->next) {
        s->handed_out_count += !lost - lock->handed_out;
        lock->handed_out = !lost;
    }
    pthread_mutex_unlock(&s->mutex);
    return lost ? fail(COORD_ERR_NOT_HELD, "the lock was taken by force") : COORD_OK;
}

const char *coord_lock_sequencer(const coord_lock *lock)
{
    return lock == NULL || is_inherited(lock) ? "" : lock->sequencer;
}

/* An earlier holder of any path got its last grant while it held that path. So its token is below
 * this lock's generation of that path. */
uint64_t coord_lock_token(const coord_lock *lock)
{
    uint64_t token = 0;
    for (; lock != NULL && !is_inherited(lock); lock = lock->next)
        token = lock->generation > token ? lock->generation : token;
    return token;
}

coord_session *coord_lock_session(const coord_lock *lock)
{
    return lock == NULL || is_inherited(lock) ? NULL : lock->node->session;
}

int64_t coord_lock_safe_ms(coord_lock *lock)
{
    if (lock == NULL || is_inherited(lock))
        return 0;
    struct coord_session *s = lock->node->session;
    pthread_mutex_lock(&s->mutex);
    bool believed = !lock_is_revoked(lock) && lock->doubts_count == 0 && !s->closed;
    int64_t safe_ns = believed ? client_session_safe_ns(s->pure, now_ns()) : 0;
    if (lock->ends_ns != 0)
        safe_ns = ns_min(safe_ns, ns_max(lock->ends_ns - now_ns(), 0));
    pthread_mutex_unlock(&s->mutex);
    return safe_ns / NS_PER_MS;
}

static coord_error check(struct call *c, coord_session *session, const char *sequencer,
                         int64_t deadline_ms)
{
    coord_sequencer parsed;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = check_sequencer("sequencer", sequencer, &parsed);
    if (e != COORD_OK)
        return e;
    Coord__V1__CheckSequencer m = COORD__V1__CHECK_SEQUENCER__INIT;
    m.sequencer = (char *)(uintptr_t)sequencer;
    return call_read(c, READ_OF(CHECK, check, &m), NULL);
}

coord_error coord_check_sequencer(coord_session *session, const char *sequencer,
                                  int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, check(&c, session, sequencer, deadline_ms));
}

coord_error coord_check_sequencer_async(coord_session *session, const char *sequencer,
                                        int64_t deadline_ms, coord_done_callback *done,
                                        void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, check(c, session, sequencer, deadline_ms));
}
