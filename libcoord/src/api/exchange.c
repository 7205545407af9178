/* exchange.c - a call's requests outside a session, and its pauses.
 *
 * An exchange owns the buffers that io/unary.h fills, so a cancelled call can end at once. */
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/api/call.h"
#include "libcoord/src/io/unary.h"

struct exchange {
    atomic_uint references; /* one for the call, and one until `unary` is done */
    struct call_group *group;
    struct coord_session *session; /* counted, for `group`; may be NULL */
    struct call *call;             /* guarded by the group's mutex; NULL after exchange_abandon */
    struct unary *unary;
    struct unary_found found;
    size_t count;                                  /* of `replies`; 0 in a search or pause */
    char *addresses[CLIENT_SESSION_ADDRESSES_MAX]; /* owned */
    Coord__V1__Answer *answers[CLIENT_SESSION_ADDRESSES_MAX]; /* owned */
    struct unary_reply replies[];
};

void exchange_unref(struct exchange *x)
{
    if (x == NULL || atomic_fetch_sub(&x->references, 1) != 1)
        return;
    for (size_t i = 0; i < x->count; i++) {
        coord__v1__answer__free_unpacked(x->answers[i], NULL);
        free(x->addresses[i]);
    }
    coord__v1__answer__free_unpacked(x->found.answer, NULL);
    session_unref(x->session);
    free(x);
}

void exchange_abandon(struct exchange *x)
{
    x->call = NULL;
    unary_cancel(x->unary);
}

static void on_done(void *context)
{
    struct exchange *x = context;
    for (size_t i = 0; i < x->count; i++)
        x->answers[i] = unary_answer(&x->replies[i]);
    pthread_mutex_lock(x->group->mutex);
    unary_release(x->unary);
    /* Closing the client ends the requests, perhaps before it has cancelled their calls. */
    if (x->call != NULL)
        call_wait_end(x->call, x->group->client->closing ? COORD_ERR_CANCELLED : COORD_OK);
    calls_flush(x->group);
    pthread_mutex_unlock(x->group->mutex);
    exchange_unref(x);
}

/* Starts an exchange for the call. After COORD_OK, c->exchange is the new one, and the group's
 * mutex is held. */
static coord_error begin(struct call *c, size_t count, call_step *next)
{
    if (next != NULL)
        call_then(c, next);
    CHECK(count <= CLIENT_SESSION_ADDRESSES_MAX);
    exchange_unref(c->exchange);
    c->exchange = NULL;
    pthread_mutex_lock(c->group->mutex);
    coord_error e = call_refusal(c);
    if (e != COORD_OK) {
        pthread_mutex_unlock(c->group->mutex);
        return e;
    }
    struct exchange *x = check_calloc(1, sizeof *x + count * sizeof x->replies[0]);
    atomic_init(&x->references, 2);
    x->group = c->group;
    x->session = session_ref(c->session);
    x->call = c;
    x->count = count;
    c->exchange = x;
    c->wait = WAIT_EXCHANGE;
    call_wait_begin(c);
    return COORD_OK;
}

coord_error call_ask_all(struct call *c, const Coord__V1__ExecuteRequest *request,
                         const struct address_list *list, uint32_t first, int64_t timeout_ms,
                         call_step *next)
{
    const size_t count = list->count - first;
    coord_error e = begin(c, count, next);
    if (e != COORD_OK)
        return e;
    struct exchange *x = c->exchange;
    for (size_t i = 0; i < count; i++)
        x->replies[i].address = x->addresses[i] = check_strdup(list->list[first + i]);
    x->unary = unary_all_begin(c->client, request, x->replies, count, timeout_ms, on_done, x);
    return call_wait_unlock(c);
}

coord_error call_ask_one(struct call *c, const Coord__V1__ExecuteRequest *request,
                         const char *address, int64_t timeout_ms, call_step *next)
{
    struct address_list one = {.count = 1};
    (void)snprintf(one.list[0], sizeof one.list[0], "%s", address);
    return call_ask_all(c, request, &one, 0, timeout_ms, next);
}

coord_error call_ask_first(struct call *c, const Coord__V1__ExecuteRequest *request,
                           struct unary_search search, call_step *next)
{
    search.deadline_ns = c->deadline_ns;
    if (search.patience_ms == 0)
        search.patience_ms = client_patience_ms(c->client);
    coord_error e = begin(c, 0, next);
    if (e != COORD_OK)
        return e;
    struct exchange *x = c->exchange;
    x->unary = unary_first_begin(c->client, request, &search, &x->found, on_done, x);
    return call_wait_unlock(c);
}

coord_error call_pause(struct call *c, int64_t pause_ms, call_step *next)
{
    coord_error e = begin(c, 0, next);
    if (e != COORD_OK)
        return e;
    c->exchange->unary = unary_pause_begin(c->client, deadline_of(pause_ms), on_done, c->exchange);
    return call_wait_unlock(c);
}

const Coord__V1__Answer *call_reply(const struct call *c, size_t i, const char **ret_why)
{
    const struct exchange *x = c->exchange;
    *ret_why = x->count > 0 ? x->replies[i].why : x->found.why;
    return x->count > 0 ? x->answers[i] : x->found.answer;
}

uint32_t call_reply_member(const struct call *c, size_t i)
{
    return c->exchange->replies[i].member;
}

unsigned call_reply_cause(const struct call *c, size_t i)
{
    return c->exchange->replies[i].cause;
}

const struct unary_found *call_found(const struct call *c)
{
    return &c->exchange->found;
}
