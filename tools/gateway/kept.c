/* kept.c - takes a kept lock: opens a session, acquires the lock, hands it to the cell, and closes
 * the session. A client that leaves before its answer gets no lock, since nobody would release it.
 */
#define _GNU_SOURCE
#include <stdlib.h>

#include "tools/common/text.h"
#include "tools/gateway/extras.h"

struct taking {
    struct list link;
    struct exchange *x;
    coord_session *session; /* owned */
    struct wakeup hangup;
    struct retry retry;
    char *sequencer; /* owned; NULL until the lock is granted */
    int64_t wait_ms;
    bool is_keeping, is_withdrawn;
};

static struct list takings = {&takings, &takings};

static void finish(struct taking *t)
{
    if (t->session != NULL)
        (void)coord_session_close_async(t->session, gateway.deadline_ms, NULL, NULL);
    wakeup_cancel(&t->hangup);
    list_remove(&t->link);
    gateway.claims_count--;
    gateway.waiters_count -= t->wait_ms > 0;
    free(t->sequencer);
    free(t);
}

static void fail(struct taking *t, coord_error error, const char *text)
{
    exchange_ignore_hangup(t->x);
    holders_refuse(t->x, error, text);
    finish(t);
}

static void check_start(struct taking *t, coord_error error)
{
    if (error != COORD_OK)
        fail(t, error, coord_error_detail());
}

static void on_given_back(void *context, const coord_result *r)
{
    struct taking *t = context;
    if (r->error != COORD_OK && r->error != COORD_ERR_STALE_SEQUENCER)
        text_message("gateway: %s may stay kept, although its client has left: %s",
                     t->x->request.path, r->detail);
    fail(t, COORD_ERR_CANCELLED, "the client has closed its connection");
}

static void try_again(struct retry *retry);

/* Returns true if the attempt will be repeated. */
static bool awaits_room(struct taking *t, coord_error error)
{
    return error == COORD_ERR_QUOTA && extras_make_room(&t->retry, try_again, t->x->arrival_ms,
                                                        t->wait_ms + gateway.deadline_ms);
}

static void on_kept(void *context, const coord_result *r)
{
    struct taking *t = context;
    if (exchange_has_left(t->x)) {
        check_start(t, coord_kept_release_async(t->session, t->sequencer, gateway.deadline_ms,
                                                on_given_back, t));
        return;
    }
    if (awaits_room(t, r->error))
        return;
    if (r->error == COORD_OK)
        answer_json(t->x, MHD_HTTP_OK, grant_json(cJSON_CreateObject(), r->sequencer));
    else
        answer_write_error(t->x, r);
    finish(t);
}

static void on_acquired(void *context, const coord_result *r)
{
    struct taking *t = context;
    const struct request *q = &t->x->request;
    t->is_keeping = true;
    if (r->error == COORD_OK)
        t->sequencer = check_strdup(coord_lock_sequencer(r->lock));
    if (r->error == COORD_ERR_TIMEOUT && t->wait_ms > 0 && coord_session_safe_ms(t->session) > 0)
        fail(t, COORD_ERR_LOCK_HELD, "the lock was not granted within wait_ms");
    else if (r->error != COORD_OK)
        fail(t, r->error, r->detail);
    else
        check_start(t, coord_lock_keep_async(r->lock, q->keep_ms, q->note, gateway.deadline_ms,
                                             on_kept, t));
}

static void acquire(struct taking *t, int64_t wait_ms)
{
    const char *path = t->x->request.path;
    coord_lock_options options = COORD_LOCK_OPTIONS_INIT;
    options.flags = COORD_TO_KEEP;
    options.try_deadline_ms = gateway.deadline_ms;
    if (t->is_withdrawn)
        fail(t, COORD_ERR_CANCELLED, "the wait was cancelled");
    else
        check_start(t, coord_lock_acquire_all_async(t->session, &path, 1, &options, wait_ms,
                                                    on_acquired, t));
}

static void on_opened(void *context, const coord_result *r)
{
    struct taking *t = context;
    t->session = r->session;
    if (r->error == COORD_OK)
        acquire(t, t->wait_ms);
    else if (!awaits_room(t, r->error))
        fail(t, r->error, r->detail);
}

static void open_session(struct taking *t)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.deadline_ms = gateway.deadline_ms;
    check_start(t, coord_session_open_async(gateway.client, &options, on_opened, t));
}

/* A lock that the cell has refused to keep is released, so it must be acquired again. */
static void try_again(struct retry *retry)
{
    struct taking *t = container_of(retry, struct taking, retry);
    free(t->sequencer);
    t->sequencer = NULL;
    t->is_keeping = false;
    if (t->session == NULL)
        open_session(t);
    else
        acquire(t, ms_max(0, t->x->arrival_ms + t->wait_ms - loop_now_ms()));
}

static void withdraw(void *context)
{
    struct taking *t = context;
    t->is_withdrawn = true;
    if (!t->is_keeping)
        coord_client_cancel(gateway.client, t);
}

static void on_hangup(void *context)
{
    struct taking *t = context;
    if (exchange_has_left(t->x))
        withdraw(t);
}

void kept_take(struct exchange *x)
{
    struct taking *t = check_calloc(1, sizeof(*t));
    t->x = x;
    list_init(&t->link);
    list_append(&takings, &t->link);
    t->wait_ms = x->lacks_place ? 0 : x->request.wait_ms;
    gateway.claims_count++;
    gateway.waiters_count += t->wait_ms > 0;
    wakeup_init(&t->hangup, on_hangup, t);
    exchange_on_hangup(x, &t->hangup);
    open_session(t);
}

void kept_stop(void)
{
    for (struct list *at = takings.next; at != &takings; at = at->next)
        withdraw(container_of(at, struct taking, link));
}
