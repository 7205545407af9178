/* connection.c - one client: cuts its input into frames, and writes the leader's frames out.
 *
 *   NEW --handshake--> HELD --uplink--> OPENING --answer--> OPEN --> CLOSING --> DRAINING --> OVER
 *    '--four-letter word--> ASKING --figures-------------------------^
 *
 * No frame is passed on twice, and none before the handshake is answered. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/os/log.h"
#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"
#include "tools/zookeeper/auth.h"
#include "tools/zookeeper/jute.h"
#include "tools/zookeeper/relay.h"

enum {
    /* With so much unanswered, the client is not read. */
    UNANSWERED_MAX = 1024,
    UNANSWERED_BYTES_MAX = 4 * 1024 * 1024,
    HANDSHAKE_BYTES_MAX = 1024, /* a real one has 45 */
    CREDIT_BYTES = 64 * 1024,   /* less is not worth a message: the leader waits at 1 MiB */
    KEPT_BYTES_MAX = 16 * 1024, /* of an empty buffer */
    SECRET_BYTES = 16,
    WARNINGS_MAX = 20, /* in a second; more are only counted */

    HANDSHAKE_MS = 10000, /* for the client's, for the leader's answer, and for SASL */
    HELD_MS = 1000,       /* for a leader to appear; then the client tries its next server */
    LINGER_MS = 5000,     /* for the last answers to come, to be taken, and for the client's end */
};

static void mark_due(struct connection *c)
{
    if (list_empty(&c->due))
        list_append(&c->relay->due, &c->due);
}

static void set_deadline(struct connection *c, int64_t in_ms)
{
    c->deadline_ns = in_ms == 0 ? NEVER_NS : now_ns() + ms_to_ns(in_ms);
    if (in_ms != 0)
        timer_set(&c->timer, c->deadline_ns);
}

/* `queue` may be NULL. `limit_ms` is 0 for a phase without a deadline. */
static void enter(struct connection *c, enum phase phase, struct list *queue, int64_t limit_ms)
{
    c->phase = phase;
    list_remove(&c->queue);
    if (queue != NULL)
        list_append(queue, &c->queue);
    set_deadline(c, limit_ms);
    mark_due(c);
}

/* ---- the end ---- */

/* The first cause counts. */
static void note_end(struct connection *c, enum cause cause, const char *why)
{
    struct relay *r = c->relay;
    char session[sizeof "0x" + 16];
    if (c->is_counted)
        return;
    c->is_counted = true;
    r->counters.closed_counts[cause]++;
    if (why[0] == '\0' || r->warnings_count++ >= WARNINGS_MAX)
        return;
    (void)snprintf(session, sizeof session, "0x%" PRIx64, c->session);
    LOG_WARNING("closed", log_text("client", c->address), log_number("port", c->port),
                log_text("session", session), log_text("cause", cause_name(cause)),
                log_text("text", why));
}

void connections_end_warnings(struct relay *r)
{
    if (r->warnings_count > WARNINGS_MAX)
        LOG_WARNING("closed", log_number("more", r->warnings_count - WARNINGS_MAX));
    r->warnings_count = 0;
}

void connection_close(struct connection *c, enum cause cause, const char *why)
{
    note_end(c, cause, why);
    uplink_remove(c, true);
    if (c->phase < PHASE_CLOSING)
        enter(c, PHASE_CLOSING, NULL, LINGER_MS);
}

void connection_cut(struct connection *c, enum cause cause, const char *why)
{
    note_end(c, cause, why);
    uplink_remove(c, true);
    if (c->phase != PHASE_OVER)
        c->relay->counters.connections_count--;
    enter(c, PHASE_OVER, NULL, 0);
}

/* A client may send closeSession and hang up at once, so earlier requests still run. */
static void end_input(struct connection *c, enum cause cause, const char *why)
{
    note_end(c, cause, why);
    c->takes_no_more = true;
    if (c->phase == PHASE_OPEN)
        set_deadline(c, LINGER_MS);
}

static void connection_free(struct connection *c)
{
    poller_remove(c->relay->poller, &c->source);
    timer_cancel(&c->timer);
    socket_close(&c->socket);
    list_remove(&c->link);
    buffer_release(&c->in);
    buffer_release(&c->out);
    acceptor_end(&c->exchange);
    free(c->subject);
    free(c);
}

/* ---- requests ---- */

static void buffer_drop(struct buffer *b, size_t length)
{
    b->length -= length;
    if (b->length == 0 && b->capacity > KEPT_BYTES_MAX)
        buffer_release(b);
    else if (length > 0)
        memmove(b->data, b->data + length, b->length);
}

/* The size of the whole frame at this offset of the input, or 0 if there is none. */
static size_t frame_at(struct connection *c, size_t at)
{
    size_t left = c->in.length - at;
    int32_t most =
        c->phase == PHASE_OPEN ? (int32_t)c->relay->options->frame_bytes_max : HANDSHAKE_BYTES_MAX;
    int32_t length = left >= JUTE_INT_BYTES ? jute_int_at(c->in.data + at) : 0;
    if (length < 0 || length > most) {
        char why[DETAIL_BYTES];
        if (c->phase == PHASE_OPEN)
            (void)snprintf(why, sizeof why,
                           "a frame of %" PRId32 " bytes; the limit is %d (--max-buffer)", length,
                           (int)most);
        else
            (void)snprintf(why, sizeof why, "%s",
                           length >> 16 == 0x1603 ? "the client uses TLS; see --client-tls"
                                                  : "the input is not ZooKeeper's protocol");
        end_input(c, CAUSE_BAD_INPUT, why);
    } else if (left >= JUTE_INT_BYTES + (size_t)length) {
        return JUTE_INT_BYTES + (size_t)length;
    } else if (c->socket.ended) {
        end_input(c, left > 0 ? CAUSE_BAD_INPUT : CAUSE_CLIENT,
                  left > 0 ? "the input ends within a frame" : "");
    }
    return 0;
}

static void count_request(struct connection *c, size_t bytes)
{
    c->passed_count++;
    c->unanswered_bytes += bytes;
    c->relay->counters.received_count++;
    c->relay->counters.unanswered_count++;
    if (c->timed_number == 0) {
        c->timed_number = c->passed_count;
        c->timed_ns = now_ns();
    }
}

static bool has_window(const struct connection *c)
{
    return c->passed_count - c->answered_count < UNANSWERED_MAX &&
           c->unanswered_bytes < UNANSWERED_BYTES_MAX;
}

static Coord__V1__ZooKeeperId identity_of(const char *scheme, const char *id)
{
    Coord__V1__ZooKeeperId identity = COORD__V1__ZOO_KEEPER_ID__INIT;
    identity.scheme = unconst(scheme);
    identity.id = unconst(id);
    return identity;
}

static void negotiate_timeout(const struct options *o, uint8_t *handshake, size_t bytes)
{
    enum { TIMEOUT = 4 * JUTE_INT_BYTES }; /* behind the length, a version and a zxid */
    if (bytes < TIMEOUT + JUTE_INT_BYTES)
        return;
    int32_t asked = jute_int_at(handshake + TIMEOUT);
    int32_t low = (int32_t)o->timeout_min_ms, high = (int32_t)o->timeout_max_ms;
    uint32_t given = htonl((uint32_t)(asked < low ? low : asked > high ? high : asked));
    memcpy(handshake + TIMEOUT, &given, sizeof given);
}

static void pass_handshake(struct connection *c, struct uplink *u)
{
    uint8_t secret[SECRET_BYTES];
    size_t bytes = frame_at(c, 0);
    Coord__V1__ZooKeeperId x509 = identity_of("x509", c->subject), *identities[] = {&x509};
    Coord__V1__ZooKeeperOpen open = COORD__V1__ZOO_KEEPER_OPEN__INIT;
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    negotiate_timeout(c->relay->options, c->in.data, bytes);
    client_random(secret, sizeof secret);
    open.address = c->address;
    open.random = (ProtobufCBinaryData){sizeof secret, secret};
    open.identities = identities;
    open.n_identities = c->subject != NULL;
    item.open = &open;
    item.frames = (ProtobufCBinaryData){bytes, c->in.data};
    uplink_add(u, c);
    uplink_put(c, &item);
    count_request(c, bytes);
    buffer_drop(&c->in, bytes);
    enter(c, PHASE_OPENING, NULL, HANDSHAKE_MS);
}

static void pass_auth(struct connection *c, uint8_t *frame, size_t bytes)
{
    enum { BODY = 3 * JUTE_INT_BYTES };
    struct auth a = auth_judge(slice_of(frame + BODY, bytes - BODY),
                               c->relay->options->super_digest, c->subject != NULL);
    Coord__V1__ZooKeeperId digest = identity_of("digest", a.digest);
    Coord__V1__ZooKeeperId super = identity_of("super", ""), *identities[] = {&digest, &super};
    Coord__V1__ZooKeeperAuth auth = COORD__V1__ZOO_KEEPER_AUTH__INIT;
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    auth.xid = jute_int_at(frame + JUTE_INT_BYTES);
    auth.failed = a.failed;
    auth.identities = identities;
    auth.n_identities = a.is_super ? 2 : a.digest[0] != '\0';
    item.auth = &auth;
    uplink_put(c, &item);
    count_request(c, 0);
    explicit_bzero(frame, bytes);
}

static struct acceptor_step take_token(struct connection *c, int32_t opcode, struct reader body)
{
    struct slice token = jute_bytes(&body);
    if (opcode != JUTE_OP_SASL)
        return (struct acceptor_step){.failure = "SASL is required, and the client did not use it"};
    if (body.failed || c->has_sasl_id)
        return (struct acceptor_step){.failure = "SASL: a token is truncated, or follows the end"};
    if (c->exchange == NULL)
        set_deadline(c, HANDSHAKE_MS);
    return acceptor_take(&c->exchange, token);
}

/* The leader sends the reply, so that it keeps its place among the others. */
static void pass_sasl(struct connection *c, const uint8_t *frame, size_t bytes)
{
    struct reader r = reader_of(slice_of(frame + JUTE_INT_BYTES, bytes - JUTE_INT_BYTES));
    Coord__V1__ZooKeeperSasl reply = COORD__V1__ZOO_KEEPER_SASL__INIT;
    Coord__V1__ZooKeeperAuth auth = COORD__V1__ZOO_KEEPER_AUTH__INIT;
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    auth.xid = jute_int(&r);
    int32_t opcode = jute_int(&r);
    struct acceptor_step step = take_token(c, opcode, r);
    Coord__V1__ZooKeeperId id = identity_of("sasl", step.id);
    Coord__V1__ZooKeeperId super = identity_of("super", ""), *identities[] = {&id, &super};
    if (step.failure != NULL)
        reply.error = c->relay->options->sasl_required ? JUTE_SASL_REQUIRED : JUTE_AUTH_FAILED;
    reply.token = (ProtobufCBinaryData){step.token.length, unconst(step.token.data)};
    reply.null_token = step.token.data == NULL;
    auth.sasl = &reply;
    auth.failed = true;
    auth.identities = identities;
    auth.n_identities = step.is_super ? 2 : step.id[0] != '\0';
    item.auth = &auth;
    uplink_put(c, &item);
    count_request(c, 0);
    if (step.failure != NULL) {
        end_input(c, CAUSE_SASL, step.failure);
    } else if (auth.n_identities > 0) {
        c->has_sasl_id = true;
        acceptor_end(&c->exchange);
        set_deadline(c, 0);
    }
}

static bool is_for_sasl(const struct connection *c, int32_t opcode)
{
    return opcode == JUTE_OP_SASL || (c->relay->options->sasl_required && !c->has_sasl_id &&
                                      (opcode != JUTE_OP_PING || c->exchange == NULL));
}

static void pass_frames(struct connection *c, size_t from, size_t to)
{
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    if (to == from)
        return;
    item.frames = (ProtobufCBinaryData){to - from, c->in.data + from};
    uplink_put(c, &item);
}

static void pass_requests(struct connection *c)
{
    enum { OPCODE = 2 * JUTE_INT_BYTES };
    size_t from = 0, at = 0;
    for (size_t bytes; !c->takes_no_more && has_window(c) && (bytes = frame_at(c, at)) > 0;
         at += bytes) {
        uint8_t *frame = c->in.data + at;
        int32_t opcode = bytes >= OPCODE + JUTE_INT_BYTES ? jute_int_at(frame + OPCODE) : 0;
        if (opcode != JUTE_OP_AUTH && !is_for_sasl(c, opcode)) {
            count_request(c, bytes);
            continue;
        }
        pass_frames(c, from, at);
        if (opcode == JUTE_OP_AUTH)
            pass_auth(c, frame, bytes);
        else
            pass_sasl(c, frame, bytes);
        from = at + bytes;
    }
    pass_frames(c, from, at);
    buffer_drop(&c->in, at);
}

static void answer_word(struct connection *c)
{
    word_answer(c->relay, c->in.data, &c->out);
    connection_close(c, CAUSE_CLIENT, "");
}

static void greet(struct connection *c)
{
    struct relay *r = c->relay;
    if (c->in.length > 0 && r->security != NULL &&
        security_is_revoked(r->security, c->socket.ssl)) {
        connection_close(c, CAUSE_TLS, "the certificate is revoked");
    } else if (c->in.length >= WORD_BYTES && word_is(c->in.data)) {
        struct uplink *u = word_needs_stats(c->in.data) ? uplink_any(r) : NULL;
        if (u == NULL) {
            answer_word(c);
            return;
        }
        c->probe = uplink_probe(u);
        enter(c, PHASE_ASKING, &r->asking, LINGER_MS);
    } else if (frame_at(c, 0) > 0) {
        c->subject = r->security != NULL ? security_subject(c->socket.ssl) : NULL;
        enter(c, PHASE_HELD, &r->held, HELD_MS);
    }
}

/* ---- answers ---- */

static void count_answers(struct connection *c, const Coord__V1__ZooKeeperDown *item)
{
    struct counters *all = &c->relay->counters;
    size_t at = c->frame_rest_bytes;
    for (; at + JUTE_INT_BYTES <= item->frames.len; c->sent_count++, all->sent_count++)
        at += JUTE_INT_BYTES + (size_t)(uint32_t)jute_int_at(item->frames.data + at);
    c->frame_rest_bytes = at > item->frames.len ? at - item->frames.len : 0;
    c->answered_count += item->answered;
    c->unanswered_bytes -= item->answered_bytes;
    all->unanswered_count -= item->answered;
    if (c->timed_number == 0 || c->timed_number > c->answered_count)
        return;
    int64_t took_ns = now_ns() - c->timed_ns;
    c->timed_number = 0;
    histogram_add(&all->latency, took_ns);
    all->latency_min_ns = all->latency_max_ns == 0 ? took_ns : ns_min(all->latency_min_ns, took_ns);
    all->latency_max_ns = ns_max(all->latency_max_ns, took_ns);
}

void connection_take(struct connection *c, const Coord__V1__ZooKeeperDown *item)
{
    if (item->answered > c->passed_count - c->answered_count ||
        item->answered_bytes > c->unanswered_bytes) {
        connection_cut(c, CAUSE_LEADER, "the leader answered more than was asked");
        return;
    }
    count_answers(c, item);
    buffer_put(&c->out, item->frames.data, item->frames.len);
    mark_due(c);
    if (c->phase == PHASE_OPENING && item->session != 0) {
        c->session = item->session;
        enter(c, PHASE_OPEN, NULL, 0);
    }
    if (item->close) {
        uplink_remove(c, false);
        connection_close(c, item->reason[0] != '\0' ? CAUSE_LEADER : CAUSE_CLIENT, item->reason);
    }
}

void connections_take_stats(struct relay *r)
{
    for (struct list *at; (at = list_first(&r->asking)) != NULL;) {
        struct connection *c = container_of(at, struct connection, queue);
        if (c->probe > r->figures.probe && uplink_any(r) != NULL)
            return;
        answer_word(c);
    }
}

static void write_out(struct connection *c)
{
    size_t bytes = socket_write(
        &c->socket, slice_of(c->out.data + c->written_bytes, c->out.length - c->written_bytes));
    c->relay->counters.sent_bytes += bytes;
    c->uncredited_bytes += bytes;
    c->written_bytes += bytes;
    if (c->written_bytes >= c->out.length / 2) { /* so that few bytes are moved twice */
        buffer_drop(&c->out, c->written_bytes);
        c->written_bytes = 0;
    }
    if (c->uplink != NULL && c->uncredited_bytes >= CREDIT_BYTES) {
        Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
        item.credit = (uint32_t)c->uncredited_bytes;
        c->uncredited_bytes = 0;
        uplink_put(c, &item);
    }
}

/* ---- rounds ---- */

static bool wants_input(const struct connection *c)
{
    if (c->socket.ended)
        return false;
    return c->phase == PHASE_NEW || c->phase == PHASE_DRAINING ||
           (c->phase == PHASE_OPEN && !c->takes_no_more && has_window(c));
}

static void advance(struct connection *c)
{
    if (c->phase == PHASE_NEW)
        greet(c);
    else if (c->phase == PHASE_OPEN)
        pass_requests(c);
    if (c->takes_no_more && c->passed_count == c->answered_count)
        connection_close(c, CAUSE_CLIENT, "");
    if (c->out.length > 0 && c->socket.failure == NULL)
        write_out(c);
    if (c->socket.failure != NULL) {
        bool of_tls = c->phase == PHASE_NEW && c->socket.ssl != NULL &&
                      c->socket.failure != reason_of_errno(ECONNRESET);
        connection_cut(c, of_tls ? CAUSE_TLS : CAUSE_CLIENT, of_tls ? c->socket.failure : "");
    }
    if (c->phase == PHASE_CLOSING && c->out.length == 0) {
        socket_finish(&c->socket);
        enter(c, PHASE_DRAINING, NULL, LINGER_MS);
    }
    if (c->phase == PHASE_DRAINING && c->socket.ended)
        connection_cut(c, CAUSE_CLIENT, "");
}

static void settle(struct connection *c)
{
    if (c->phase != PHASE_OVER)
        advance(c);
    list_remove(&c->due);
    if (c->phase == PHASE_OVER) {
        connection_free(c);
        return;
    }
    bool needs_room = c->out.length > 0 || (c->socket.needs_room && wants_input(c));
    uint32_t events = (wants_input(c) ? EPOLLIN : 0u) | (needs_room ? EPOLLOUT : 0u);
    if (events != c->events)
        poller_modify(c->relay->poller, &c->source, events);
    c->events = events;
}

void connections_settle(struct relay *r)
{
    struct list *at;
    while ((at = list_first(&r->due)) != NULL)
        settle(container_of(at, struct connection, due));
    for (struct uplink *u; (at = list_first(&r->held)) != NULL && (u = uplink_vacant(r)) != NULL;) {
        struct connection *c = container_of(at, struct connection, queue);
        pass_handshake(c, u);
        settle(c);
    }
}

static void on_socket(struct source *source, uint32_t events)
{
    struct connection *c = container_of(source, struct connection, source);
    uint8_t *scratch = c->relay->poller->scratch;
    mark_due(c);
    if (wants_input(c) && (events != EPOLLOUT || c->socket.needs_room)) {
        size_t bytes = socket_read(&c->socket, scratch, POLLER_READ_BYTES);
        c->relay->counters.received_bytes += bytes;
        if (c->phase != PHASE_DRAINING)
            buffer_put(&c->in, scratch, bytes);
    } else if ((events & (EPOLLHUP | EPOLLERR)) != 0) {
        connection_cut(c, CAUSE_CLIENT, "");
    }
}

static void on_timer(struct timer *timer)
{
    struct connection *c = container_of(timer, struct connection, timer);
    if (c->deadline_ns > now_ns())
        timer_set(timer, c->deadline_ns);
    else if (c->phase == PHASE_ASKING)
        answer_word(c);
    else if (c->phase == PHASE_NEW)
        connection_cut(c, CAUSE_BAD_INPUT, "no handshake within 10 s");
    else if (c->phase == PHASE_OPENING)
        connection_close(c, CAUSE_NO_LEADER, "the leader did not answer the handshake");
    else if (c->phase == PHASE_OPEN && c->exchange != NULL)
        connection_close(c, CAUSE_SASL, "SASL: the exchange did not end within 10 s");
    else if (c->phase <= PHASE_OPEN)
        connection_close(c, CAUSE_NO_LEADER, ""); /* leader.c logs the reason */
    else
        connection_cut(c, CAUSE_CLIENT, "");
}

/* An IPv4 client of a socket for both families is named as IPv4, which `ip` ACLs match. */
static void name_client(struct connection *c, const struct socket_address *from)
{
    const struct in6_addr *v6 = &from->as.v6.sin6_addr;
    bool is_v4 = from->as.any.sa_family == AF_INET;
    if (is_v4)
        (void)inet_ntop(AF_INET, &from->as.v4.sin_addr, c->address, sizeof c->address);
    else if (IN6_IS_ADDR_V4MAPPED(v6))
        (void)inet_ntop(AF_INET, &v6->s6_addr[12], c->address, sizeof c->address);
    else
        (void)inet_ntop(AF_INET6, v6, c->address, sizeof c->address);
    c->port = ntohs(is_v4 ? from->as.v4.sin_port : from->as.v6.sin6_port);
}

void connection_new(struct relay *r, int fd, const struct socket_address *from)
{
    struct connection *c = check_calloc(1, sizeof *c);
    c->relay = r;
    c->socket = (struct socket){.fd = fd};
    c->source = (struct source){fd, on_socket};
    c->events = EPOLLIN;
    if (r->security != NULL)
        c->socket.ssl = security_accept(r->security, fd);
    name_client(c, from);
    list_init(&c->queue);
    list_init(&c->due);
    list_append(&r->connections, &c->link);
    timer_init(&c->timer, &r->poller->timers, on_timer, NULL);
    r->counters.accepted_count++;
    r->counters.connections_count++;
    enter(c, PHASE_NEW, &r->newcomers, HANDSHAKE_MS);
    int error = poller_add(r->poller, &c->source, c->events);
    if (error != 0)
        connection_cut(c, CAUSE_LIMIT, strerror(error));
}
