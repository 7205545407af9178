/* clients.c - handles what clients send. A link's messages become inputs; Beats and direct reads
 * bypass the log. */
#include <stdlib.h>

#include "coordd/byzantine/replica/inner.h"
#include "coordd/state/scan.h"
#include "libcoord/base/check.h"

enum {
    BEATS_MAX = 8192, /* more Beats in one message end the stream */
    /* The bytes that each input counts for in addition to its length, so that both limits of
     * inputs.h have equal weight. */
    INPUT_WEIGHT_BYTES = INPUTS_HELD_BYTES_MAX / INPUTS_HELD_MAX,
};

/* ---- life ---- */

AVL_BY_NUMBER(by_stream, struct caller, by_stream, stream)

static struct caller *find(const struct bft_replica *r, uint64_t stream)
{
    struct avl_node *node = avl_find(&r->links.clients, &stream, by_stream);

    return container_of_or_null(node, struct caller, by_stream);
}

/* Frees the client, and withdraws its waiting inputs. An abandoned Attach must not take the session
 * from a later one. */
static void forget(struct bft_replica *r, struct caller *c)
{
    if (c->waiting_count > 0 && r->inputs != NULL)
        inputs_withdraw(r->inputs, input_stream_of(c->party, c->tag));
    if (c->link != NULL)
        reports_drop(r, c->link);
    avl_remove(&r->links.clients, &c->by_stream);
    free(c);
}

static void close_for(struct bft_replica *r, struct caller *c, enum stream_status status,
                      enum reason reason, const char *why)
{
    if (r->out != NULL) {
        struct effect *e = effects_add(r->out, EFFECT_CLOSE_STREAM);

        e->stream = c->stream;
        e->status = status;
        e->reason = reason;
        effect_say(e, why);
    }
    forget(r, c);
}

void clients_close(struct bft_replica *r, struct caller *c, enum stream_status status,
                   const char *why)
{
    close_for(r, c, status, REASON_OTHER, why);
}

/* Closes the client and returns false. The take_* functions below likewise return false if they
 * have closed their client. */
static bool refuse(struct bft_replica *r, struct caller *c, const char *why)
{
    clients_close(r, c, STREAM_STATUS_INVALID_ARGUMENT, why);
    return false;
}

static void opened(struct bft_replica *r, const struct replica_event *e)
{
    struct caller *c = check_calloc(1, sizeof *c);

    CHECK((e->stream & LINK_STREAM) == 0);
    c->stream = e->stream;
    c->kind = e->stream_kind;
    for (size_t i = 0;
         e->principal != NULL && e->principal[i] != '\0' && i < INPUT_PRINCIPAL_BYTES_MAX; i++)
        c->principal[i] = e->principal[i];
    c->party = input_party_of(slice_of_string(c->principal));
    CHECK(avl_insert(&r->links.clients, &c->by_stream, &c->stream, by_stream) == NULL);
}

void clients_send(struct bft_replica *r, const struct caller *c, const ProtobufCMessage *m)
{
    struct effect *e = effects_add(r->out, EFFECT_SEND_STREAM);

    e->stream = c->stream;
    e->bytes = blob_new(protobuf_c_message_get_packed_size(m));
    protobuf_c_message_pack(m, e->bytes->data);
}

/* ---- Beats ---- */

static bool take_beats(struct bft_replica *r, struct caller *c, Coord__V1__Beat **beats,
                       size_t count)
{
    Coord__V1__KeepAliveReply alone = COORD__V1__KEEP_ALIVE_REPLY__INIT;
    Coord__V1__SessionReply beside = COORD__V1__SESSION_REPLY__INIT;
    Coord__V1__BeatAnswer answer = COORD__V1__BEAT_ANSWER__INIT, *answers[] = {&answer};
    Coord__V1__Item item = COORD__V1__ITEM__INIT, *items[] = {&item};
    const ProtobufCMessage *m = c->kind == REPLICA_STREAM_SESSION ? &beside.base : &alone.base;
    struct effect *e;

    _Static_assert(BEATS_MAX == 8192, "named in the message");
    if (count > BEATS_MAX)
        return refuse(r, c, "beats: too many in one message; the limit is 8192");
    item.kind_case = COORD__V1__ITEM__KIND_BEAT;
    item.beat = &answer;
    alone.answers = answers;
    beside.items = items;
    alone.n_answers = beside.n_items = 1;
    buffer_clear(&r->scratch);
    serving_enter(r);
    for (size_t i = 0; i < count; i++) {
        answer.session = beats[i]->session;
        answer.stamp = beats[i]->stamp;
        if (link_beat(&r->service, c->principal, beats[i], &answer.status))
            protobuf_c_message_pack(
                m, buffer_extend(&r->scratch, protobuf_c_message_get_packed_size(m)));
    }
    serving_leave(r);
    if (r->scratch.length > 0) {
        e = effects_add(r->out, EFFECT_SEND_STREAM);
        e->stream = c->stream;
        e->bytes = blob_copy(buffer_slice(&r->scratch));
    }
    return true;
}

/* ---- inputs ---- */

void clients_confirmed(struct caller *c)
{
    if (c->waiting_count > 0)
        c->waiting_bytes -= c->waiting_bytes / c->waiting_count--;
}

/* Returns the stream with the most waiting bytes in the party with the most. So a flood gains
 * nothing by using many streams. */
static struct caller *fullest(const struct bft_replica *r, struct caller *most)
{
    uint64_t sums[INPUT_PARTIES] = {0};

    for (struct avl_node *at = avl_first(&r->links.clients); at != NULL; at = avl_next(at)) {
        const struct caller *c = container_of(at, struct caller, by_stream);

        sums[c->party] += c->waiting_bytes;
    }
    for (struct avl_node *at = avl_first(&r->links.clients); at != NULL; at = avl_next(at)) {
        struct caller *c = container_of(at, struct caller, by_stream);

        if (c->party == most->party ? c->waiting_bytes > most->waiting_bytes
                                    : sums[c->party] > sums[most->party])
            most = c;
    }
    return most;
}

/* Passes the input in r->scratch to the pool. While that is full, it closes the fullest stream. */
static bool receive(struct bft_replica *r, struct caller *c)
{
    enum inputs_answer answer;

    c->waiting_count++;
    c->waiting_bytes += r->scratch.length + INPUT_WEIGHT_BYTES;
    while ((answer = inputs_receive(r->inputs, buffer_slice(&r->scratch), r->now_ns)) ==
           INPUTS_FULL) {
        struct caller *victim = fullest(r, c);
        bool is_own = victim == c;

        r->service.activity.throttled++;
        clients_close(r, victim, STREAM_STATUS_RESOURCE_EXHAUSTED, "too many requests are waiting");
        if (is_own)
            return false;
    }
    return answer == INPUTS_TAKEN || refuse(r, c, "linked: its number or principal is invalid");
}

static struct input input_of(const struct caller *c, enum input_kind kind,
                             const Coord__V1__LinkMessage *m)
{
    struct input in = {.kind = kind,
                       .principal = slice_of_string(c->principal),
                       .session = m->session,
                       .link = m->link,
                       .number = m->number,
                       .request = slice_of(m->request.data, m->request.len)};

    memcpy(in.tag, c->tag, sizeof in.tag);
    return in;
}

static bool take_first(struct bft_replica *r, struct caller *c, const Coord__V1__LinkMessage *m)
{
    const Coord__V1__SessionRequest *q = apply_unpack(r, &coord__v1__session_request__descriptor,
                                                      slice_of(m->request.data, m->request.len));
    uint64_t stream = c->stream;
    struct bft_hash hash;
    struct input in;

    if (m->tag.len != LINK_TAG_BYTES || q == NULL ||
        q->begin_case == COORD__V1__SESSION_REQUEST__BEGIN__NOT_SET)
        return refuse(r, c, "linked: the first message needs a tag, and an open or attach");
    memcpy(c->tag, m->tag.data, sizeof c->tag);
    in = input_of(c, INPUT_OPEN, m);
    if (q->begin_case == COORD__V1__SESSION_REQUEST__BEGIN_ATTACH) {
        in.kind = INPUT_ATTACH;
        in.session = q->attach->session;
    } else if (q->open->nonce.len == sizeof in.nonce) {
        memcpy(in.nonce, q->open->nonce.data, sizeof in.nonce);
    }
    buffer_clear(&r->scratch);
    input_encode(&in, &r->scratch);
    input_hash(&r->signing, buffer_slice(&r->scratch), &hash);
    return reports_join(r, c, &hash) ? receive(r, c) : find(r, stream) != NULL;
}

static bool take_later(struct bft_replica *r, struct caller *c, const Coord__V1__LinkMessage *m)
{
    struct input in = input_of(c, INPUT_MESSAGE, m);

    if (c->link->id != 0 && m->number <= c->link->number && m->number > 0)
        return true; /* it is already applied, with others' receipts */
    buffer_clear(&r->scratch);
    input_encode(&in, &r->scratch);
    return receive(r, c);
}

/* ---- direct reads ---- */

/* True if the message has only reads, and the client has got exactly the reports that this server
 * has sent. If the server had sent more, the answer could overtake an event. If it had sent fewer,
 * the answer could be older than an event. */
static bool may_read(const struct served_link *l, const Coord__V1__LinkMessage *m,
                     const Coord__V1__SessionRequest *q)
{
    if (q == NULL || l->session == 0 || l->id != m->link || l->reports_count != m->reports)
        return false;
    for (size_t i = 0; i < q->n_requests; i++)
        if (q->requests[i]->kind_case != COORD__V1__REQUEST__KIND_READ)
            return false;
    return true;
}

static bool take_direct(struct bft_replica *r, struct caller *c, const Coord__V1__LinkMessage *m)
{
    const Coord__V1__SessionRequest *q = apply_unpack(r, &coord__v1__session_request__descriptor,
                                                      slice_of(m->request.data, m->request.len));
    Coord__V1__Report report = COORD__V1__REPORT__INIT, *reports[] = {&report};
    Coord__V1__SessionReply reply = COORD__V1__SESSION_REPLY__INIT;

    report.link = m->link;
    report.session = m->session;
    report.direct = m->direct;
    if (!is_applying(r) && may_read(c->link, m, q)) {
        serving_enter(r);
        link_open(&r->service, LINK_STREAM, c->principal);
        for (size_t i = 0; i < q->n_requests; i++)
            link_look(&r->service, LINK_STREAM, q->requests[i]);
        buffer_clear(&r->scratch);
        serving_leave_direct(r, &r->scratch);
        report.slot = r->applied;
        report.number = c->link->number;
        report.reply = bft_binary(r->scratch.data, r->scratch.length);
    }
    reply.reports = reports;
    reply.n_reports = 1;
    clients_send(r, c, &reply.base);
    return true;
}

/* ---- messages ---- */

static bool take_linked(struct bft_replica *r, struct caller *c, const Coord__V1__LinkMessage *m)
{
    _Static_assert(INPUT_REQUEST_BYTES_MAX == 1900 * 1024 && INPUT_REQUESTS_MAX == 16384,
                   "named in the messages");
    if (m->request.len > INPUT_REQUEST_BYTES_MAX)
        return refuse(r, c, "request: is too large; a Byzantine cell takes at most 1900 KiB");
    if (scan_count_delimited(slice_of(m->request.data, m->request.len)) > INPUT_REQUESTS_MAX)
        return refuse(r, c, "requests: too many in one message; the limit is 16384");
    if (c->link == NULL)
        return take_first(r, c, m);
    return m->direct != 0 ? take_direct(r, c, m) : take_later(r, c, m);
}

static bool take_session(struct bft_replica *r, struct caller *c, struct slice bytes)
{
    Coord__V1__SessionRequest *m = apply_unpack(r, &coord__v1__session_request__descriptor, bytes);

    if (m == NULL)
        return refuse(r, c, "malformed SessionRequest");
    if (m->begin_case != COORD__V1__SESSION_REQUEST__BEGIN__NOT_SET || m->n_requests > 0)
        return refuse(
            r, c, "a Byzantine cell needs libcoord 0.3.0 or later, which asks all five servers");
    if (m->n_beats > 0 && !take_beats(r, c, m->beats, m->n_beats))
        return false;
    for (size_t i = 0; i < m->n_linked; i++)
        if (!take_linked(r, c, m->linked[i]))
            return false;
    return true;
}

static bool take_keep_alive(struct bft_replica *r, struct caller *c, struct slice bytes)
{
    Coord__V1__KeepAliveRequest *m =
        apply_unpack(r, &coord__v1__keep_alive_request__descriptor, bytes);

    return m == NULL ? refuse(r, c, "malformed KeepAliveRequest")
                     : take_beats(r, c, m->beats, m->n_beats);
}

static void take(struct bft_replica *r, struct caller *c, struct slice bytes)
{
    arena_reset(&r->arena);
    if (reconfiguration_is_replaced(r)) { /* so that clients stop counting on this machine */
        clients_close(r, c, STREAM_STATUS_UNAVAILABLE, "this machine has been replaced");
    } else if (c->kind == REPLICA_STREAM_EXECUTE) {
        execute_request(r, c, bytes);
        forget(r, c);
    } else if (c->kind == REPLICA_STREAM_ZOOKEEPER) {
        (void)refuse(r, c, "a Byzantine cell does not serve ZooKeeper's protocol");
    } else if (c->kind == REPLICA_STREAM_STALE) {
        (void)refuse(r, c, "a Byzantine cell answers stale reads only with Execute");
    } else if (!is_serving(r)) {
        clients_close(r, c, STREAM_STATUS_UNAVAILABLE, "this server has no state");
    } else if (link_unavailable(&r->service) != NULL) {
        close_for(r, c, STREAM_STATUS_UNAVAILABLE, REASON_EPOCH_WAITS,
                  link_unavailable(&r->service));
    } else if (c->kind == REPLICA_STREAM_SESSION) {
        (void)take_session(r, c, bytes);
    } else {
        (void)take_keep_alive(r, c, bytes);
    }
}

void clients_event(struct bft_replica *r, const struct replica_event *e)
{
    struct caller *c = find(r, e->stream);

    if (e->kind == REPLICA_EVENT_STREAM_OPENED)
        opened(r, e);
    else if (c != NULL && e->kind == REPLICA_EVENT_STREAM_CLOSED)
        forget(r, c);
    else if (c != NULL)
        take(r, c, e->bytes);
}
