/* claim.c - claims. A claim is one attempt to hold one lock, in a session of its own.
 *
 * Invariant: before its highest promise ends, a lock is released only on DELETE. So the session
 * lets go late, has no witness, and is abandoned if the process exits.
 *
 * Events only record facts. advance() then answers, releases and sets the wakeup. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "tools/gateway/gateway.h"

enum {
    FIRST_WAIT_MS_MAX = 1000, /* then a new claim is reported as waiting */
    FIRST_WAIT_MS_ASYNC = 20, /* the same with `Prefer: respond-async` (RFC 7240, 4.1) */
    DELETE_WAIT_MS = 2000,    /* then the release goes on in the background */
    /* Opening a session doubles the cost of a brief lock. So the session of a claim that is
       released within BRIEF_MS waits SPARE_MS for the next claim. */
    BRIEF_MS = 1000,
    SPARE_MS = 50,
    VALUE_COPIES = 3, /* that libcoord and gRPC may keep of a candidate's value */
};

struct http_claim {
    struct list link;
    char id[CLAIM_ID_DIGITS + 1];
    char *path; /* owned; for the log */
    int64_t ttl_ms, delay_ms;
    size_t reserved_bytes;    /* of the buffers, for its value */
    coord_session *session;   /* owned; NULL while it opens */
    coord_election *election; /* owned */
    coord_lock *lock;         /* owned, unless it is the election's */

    struct exchange *x; /* the one request that waits, or NULL */
    struct wakeup wakeup;
    /* Times of loop_now_ms. */
    int64_t created_ms;
    int64_t answer_ms;   /* the end of the request's wait */
    int64_t expiry_ms;   /* without a further request, the claim is lost then */
    int64_t promised_ms; /* the end of the highest promise; 0 if none binds us */
    int64_t release_ms;  /* of a lost claim */
    struct loss loss;
    bool is_lost, is_closing;
    bool was_brief;
    bool is_spare; /* the claim has ended, and only its session is left */
};

static struct list claims = {&claims, &claims}, spares = {&spares, &spares};

static struct http_claim *find(const char *id)
{
    if (strlen(id) != CLAIM_ID_DIGITS)
        return NULL;
    for (struct list *at = claims.next; at != &claims; at = at->next) {
        struct http_claim *c = container_of(at, struct http_claim, link);
        if (web_secret_equals(c->id, id, CLAIM_ID_DIGITS))
            return c->is_closing ? NULL : c;
    }
    return NULL;
}

/* ---- answers ---- */

static enum claim_state state_of(const struct http_claim *c, int64_t lease_ms)
{
    if (c->is_lost)
        return CLAIM_LOST;
    return c->lock == NULL ? CLAIM_WAITING : lease_ms > 1 ? CLAIM_HELD : CLAIM_JEOPARDY;
}

static void answer_state(struct exchange *x, const char *id, enum claim_state state,
                         int64_t safe_ms, const char *sequencer, const struct loss *loss)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "id", id);
    json_add_text(object, "state", claim_state_words[state]);
    json_add_u64(object, "safe_ms", (uint64_t)safe_ms);
    unsigned status = state == CLAIM_HELD   ? MHD_HTTP_OK
                      : state == CLAIM_LOST ? MHD_HTTP_GONE
                                            : MHD_HTTP_ACCEPTED;
    grant_json(object, sequencer);
    if (state == CLAIM_LOST)
        loss_add_json(loss, object);
    answer_json(x, status, object);
}

static void answer_ended(struct exchange *x)
{
    const struct loss *loss = losses_find(x->request.id);
    if (loss->reason == LOSS_UNKNOWN)
        loss_log(loss, NULL);
    answer_state(x, x->request.id, CLAIM_LOST, 0, NULL, loss);
}

/* The client counts from before the arrival, so a delay only shortens its belief. The eighth covers
 * a slewed clock at the client. */
static int64_t promise(struct http_claim *c, int64_t arrival_ms, int64_t lease_end_ms)
{
    int64_t end_ms = ms_min(lease_end_ms, arrival_ms + c->ttl_ms);
    c->promised_ms = ms_max(c->promised_ms, end_ms);
    return (end_ms - arrival_ms) * 7 / 8;
}

/* Answers the request that waits, if there is one. */
static void answer(struct http_claim *c)
{
    struct exchange *x = c->x;
    if (x == NULL)
        return;
    c->x = NULL;
    if (x->request.operation == OP_RELEASE) {
        answer_empty(x, MHD_HTTP_NO_CONTENT);
        return;
    }
    int64_t now_ms = loop_now_ms(); /* first, so that a pause here shortens the promise */
    int64_t lease_ms = coord_lock_safe_ms(c->lock);
    enum claim_state state = state_of(c, lease_ms);
    /* The client can renew even if the cell was slow to serve its first request. */
    if (x->request.operation == OP_CLAIM)
        c->expiry_ms = ms_max(x->arrival_ms + c->ttl_ms, now_ms + c->ttl_ms / 2);
    answer_state(x, c->id, state,
                 state == CLAIM_HELD ? promise(c, x->arrival_ms, now_ms + lease_ms) : 0,
                 c->lock != NULL && !c->is_lost ? coord_lock_sequencer(c->lock) : NULL, &c->loss);
}

static bool has_news(const struct http_claim *c)
{
    const struct request *q = &c->x->request;
    enum claim_state state = state_of(c, coord_lock_safe_ms(c->lock));
    if (q->operation == OP_RENEW)
        return c->is_lost || q->seen == NULL || strcmp(q->seen, claim_state_words[state]) != 0;
    return q->operation == OP_CLAIM && state != CLAIM_WAITING;
}

/* ---- the end ---- */

static void on_closed(void *context, const coord_result *r)
{
    (void)r;
    struct http_claim *c = context;
    answer(c);
    wakeup_cancel(&c->wakeup);
    list_remove(&c->link);
    gateway.claims_count -= !c->is_spare;
    buffers_return(c->reserved_bytes);
    free(c->loss.detail);
    free(c->path);
    free(c);
}

static void close_session(void *context, const coord_result *r)
{
    struct http_claim *c = context;
    if (coord_session_close_async(c->session, c->ttl_ms, on_closed, c) != COORD_OK)
        on_closed(c, r);
}

static void close_spare(void *context)
{
    struct http_claim *c = context;
    if (list_empty(&c->link))
        return;
    list_remove(&c->link);
    close_session(c, NULL);
}

static void on_released(void *context, const coord_result *r)
{
    struct http_claim *c = context;
    if (r->error != COORD_OK || !c->was_brief || gateway.is_stopping) {
        close_session(c, r);
        return;
    }
    answer(c);
    c->is_spare = true;
    gateway.claims_count--;
    list_remove(&c->link);
    list_prepend(&spares, &c->link);
    c->wakeup.fire = close_spare;
    wakeup_set(&c->wakeup, loop_now_ms() + SPARE_MS);
}

/* Frees the claim, at once or later. */
static void release(struct http_claim *c)
{
    coord_lock *lock = c->lock;
    coord_error error = COORD_ERR_NOT_HELD;
    c->lock = NULL;
    c->is_closing = true;
    losses_remember(c->id, &c->loss);
    if (lock == NULL)
        coord_cancel(c->session, c);
    else if (c->election == NULL)
        error = coord_unlock_async(lock, c->ttl_ms, on_released, c);
    else
        error = coord_resign_async(c->election, c->ttl_ms, on_released, c);
    if (error != COORD_OK)
        close_session(c, NULL);
}

/* A claim that was never reported as held has nothing to wait for. */
static void lose(struct http_claim *c, enum loss_reason reason, int64_t release_ms)
{
    if (c->is_lost)
        return;
    c->is_lost = true;
    c->release_ms = c->promised_ms != 0 ? release_ms : 0;
    c->loss.reason = reason;
    loss_log(&c->loss, c->path);
}

static enum loss_reason reason_in_cell(const struct http_claim *c)
{
    bool has_ended = coord_session_state_now(c->session) == COORD_SESSION_EXPIRED;
    return has_ended ? LOSS_SESSION_ENDED : LOSS_REVOKED;
}

static bool awaits_first_answer(const struct http_claim *c)
{
    return c->x != NULL && c->x->request.operation == OP_CLAIM;
}

/* May free the claim. */
static void advance(void *context)
{
    struct http_claim *c = context;
    int64_t now_ms = loop_now_ms();
    /* Without the id, its client can neither renew nor release it. */
    if (awaits_first_answer(c) && exchange_has_left(c->x))
        lose(c, LOSS_ABANDONED, 0);
    if (now_ms >= c->expiry_ms) /* the cell delays no lock that is released */
        lose(c, LOSS_EXPIRED, c->expiry_ms + c->delay_ms);
    if (c->lock != NULL && coord_lock_lost(c->lock))
        lose(c, reason_in_cell(c), c->promised_ms);
    if (c->x != NULL && (now_ms >= c->answer_ms || has_news(c)))
        answer(c);
    bool releases = c->is_lost && !c->is_closing && now_ms >= c->release_ms;
    if (c->x != NULL)
        wakeup_set(&c->wakeup, c->answer_ms);
    else if (!releases && !c->is_closing)
        wakeup_set(&c->wakeup, c->is_lost ? c->release_ms : c->expiry_ms);
    if (releases && c->session != NULL)
        release(c);
}

/* ---- acquiring ---- */

/* The session ends with the claim, so nothing stays applied. */
static void fail(struct http_claim *c, coord_error error, const char *text)
{
    if (awaits_first_answer(c)) {
        exchange_ignore_hangup(c->x);
        holders_refuse(c->x, error, text);
        c->x = NULL;
        lose(c, LOSS_ABANDONED, 0); /* nobody will ask, as nobody has the id */
    } else if (!c->is_lost) {
        c->loss = (struct loss){.error = error, .detail = check_strdup(text)};
        lose(c, error == COORD_ERR_EXPIRED ? LOSS_SESSION_ENDED : LOSS_REFUSED, 0);
    }
}

static void on_acquired(void *context, const coord_result *r)
{
    struct http_claim *c = context;
    c->election = r->election;
    c->lock =
        r->election != NULL ? (coord_lock *)(uintptr_t)coord_election_lock(r->election) : r->lock;
    if (r->error != COORD_OK)
        fail(c, r->error, r->detail);
    advance(c);
}

/* A client that may give up wants its id soon, because it needs the id to leave the queue. */
static int64_t first_wait_ms(const struct http_claim *c)
{
    const char *wishes = web_header(c->x->connection, "Prefer");
    if (wishes != NULL && strcasestr(wishes, "respond-async") != NULL)
        return FIRST_WAIT_MS_ASYNC;
    return ms_min(c->ttl_ms / 6, FIRST_WAIT_MS_MAX);
}

static coord_error acquire(struct http_claim *c, const struct request *q)
{
    const char *path = q->path;
    int64_t timeout_ms = q->try_once ? 0 : COORD_FOREVER;
    coord_lock_options options = COORD_LOCK_OPTIONS_INIT;
    options.shared = q->shared;
    options.transient = q->transient;
    options.delay_ms = (uint32_t)q->delay_ms;
    options.try_deadline_ms = gateway.deadline_ms;
    if (!q->try_once)
        c->answer_ms = loop_now_ms() + first_wait_ms(c);
    if (q->value != NULL)
        return coord_campaign_with_async(c->session, path, q->value, strlen(q->value), &options,
                                         timeout_ms, on_acquired, c);
    if (q->limit != 0)
        return coord_semaphore_acquire_async(c->session, path, (uint32_t)q->limit, &options,
                                             timeout_ms, on_acquired, c);
    return coord_lock_acquire_all_async(c->session, &path, 1, &options, timeout_ms, on_acquired, c);
}

static void on_opened(void *context, const coord_result *r)
{
    struct http_claim *c = context;
    if (r->error != COORD_OK) {
        fail(c, r->error, r->detail);
        on_closed(c, r);
        return;
    }
    c->session = r->session;
    coord_error error = c->is_lost ? COORD_OK : acquire(c, &c->x->request);
    if (error != COORD_OK)
        fail(c, error, coord_error_detail());
    advance(c);
}

static void on_state(void *context, coord_session *session, coord_session_state state)
{
    (void)session;
    struct http_claim *c = context;
    if (state == COORD_SESSION_EXPIRED)
        lose(c, LOSS_SESSION_ENDED, c->promised_ms + c->delay_ms);
    wakeup_set(&c->wakeup, 0);
}

static void on_revoked(void *context, coord_session *session, const coord_loss *loss)
{
    (void)session, (void)loss;
    wakeup_set(&((struct http_claim *)context)->wakeup, 0);
}

/* ---- requests ---- */

/* A spare is reused whole, because it is the context of its session's callbacks. */
static struct http_claim *spare_or_new(int64_t ttl_ms)
{
    for (struct list *at = spares.next; at != &spares; at = at->next) {
        struct http_claim *c = container_of(at, struct http_claim, link);
        if (c->ttl_ms == ttl_ms && coord_session_safe_ms(c->session) > ttl_ms / 2) {
            list_remove(&c->link);
            wakeup_cancel(&c->wakeup);
            buffers_return(c->reserved_bytes);
            free(c->path);
            return c;
        }
    }
    return check_calloc(1, sizeof(struct http_claim));
}

void claim_create(struct exchange *x)
{
    size_t length = x->request.value != NULL ? strlen(x->request.value) : 0;
    size_t reserved_bytes = length > BUFFER_BYTES_EXEMPT ? length * VALUE_COPIES : 0;
    if (!exchange_reserve_lasting(x, reserved_bytes))
        return;
    uint8_t secret[CLAIM_ID_DIGITS / 2];
    CHECK(getrandom(secret, sizeof(secret), 0) == (ssize_t)sizeof(secret));
    struct http_claim *c = spare_or_new(x->request.ttl_ms);
    coord_session *session = c->session;
    *c = (struct http_claim){.path = check_strdup(x->request.path),
                             .ttl_ms = x->request.ttl_ms,
                             .delay_ms = x->request.delay_ms,
                             .reserved_bytes = reserved_bytes,
                             .x = x,
                             .created_ms = x->arrival_ms,
                             .answer_ms = INT64_MAX,
                             .expiry_ms = INT64_MAX};
    hex_encode(secret, sizeof(secret), c->id);
    wakeup_init(&c->wakeup, advance, c);
    exchange_on_hangup(x, &c->wakeup);
    list_init(&c->link);
    list_prepend(&claims, &c->link);
    gateway.claims_count++;
    if (session != NULL) {
        on_opened(c, &(coord_result){.session = session});
        return;
    }

    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.ttl_ms = (uint32_t)c->ttl_ms;
    options.deadline_ms = ms_min(gateway.deadline_ms, c->ttl_ms);
    options.callback = on_state;
    options.on_loss = on_revoked;
    options.context = c;
    options.lets_go_late = true;
    coord_error error = coord_session_open_async(gateway.client, &options, on_opened, c);
    if (error != COORD_OK)
        on_opened(c, &(coord_result){.error = error, .detail = coord_error_detail()});
}

void claim_renew(struct exchange *x)
{
    struct http_claim *c = find(x->request.id);
    if (c == NULL) {
        answer_ended(x);
        return;
    }
    answer(c);
    int64_t lease_ms = coord_lock_safe_ms(c->lock), wait_ms = c->ttl_ms / 6;
    c->x = x;
    c->answer_ms = x->arrival_ms + (lease_ms > 0 ? ms_min(wait_ms, lease_ms / 4) : wait_ms);
    c->expiry_ms = x->arrival_ms + c->ttl_ms;
    advance(c);
}

void claim_delete(struct exchange *x)
{
    struct http_claim *c = find(x->request.id);
    if (c == NULL) {
        answer_ended(x);
        return;
    }
    c->was_brief = !c->is_lost && x->arrival_ms < c->created_ms + BRIEF_MS;
    lose(c, LOSS_RELEASED, 0);
    c->promised_ms = c->release_ms = 0;
    answer(c);
    c->x = x;
    c->answer_ms = x->arrival_ms + DELETE_WAIT_MS;
    advance(c);
}

/* If the process exits during a lock delay, the session expires and the cell applies the delay. */
void claims_stop(void)
{
    while (!list_empty(&spares))
        close_spare(container_of(spares.next, struct http_claim, link));
    for (struct list *at = claims.next; at != &claims; at = at->next) {
        struct http_claim *c = container_of(at, struct http_claim, link);
        lose(c, LOSS_STOPPING, c->promised_ms + c->delay_ms);
        wakeup_set(&c->wakeup, 0);
    }
}

int64_t claims_promised_ms(void)
{
    int64_t end_ms = 0;
    for (struct list *at = claims.next; at != &claims; at = at->next)
        end_ms = ms_max(end_ms, container_of(at, struct http_claim, link)->promised_ms);
    return end_ms;
}
