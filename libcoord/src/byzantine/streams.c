/* streams.c - a session's transport to a Byzantine cell. The jury makes one link of its streams.
 *
 * A link has a stream to each endpoint of the client. The server's certificate says which member
 * speaks on a stream. Beats go to the same addresses, also where the stream has broken, and between
 * two links. */
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/byzantine/jury/jury.h"
#include "libcoord/src/byzantine/outvoted.h"
#include "libcoord/src/byzantine/status_poll.h"
#include "libcoord/src/io/unreached.h"
#include "libcoord/src/witness/witness.h"

/* A stream is closed if its server leaves this many bytes unread. */
enum { UNSENT_BYTES_MAX = JURY_HELD_BYTES_MAX };
_Static_assert((int)CLIENT_SESSION_ADDRESSES_MAX <= (int)JURY_STREAMS_MAX, "one for each endpoint");

struct seat {
    struct conn *conn;     /* borrowed from the client */
    struct stream *stream; /* owned; NULL once it has ended */
    uint32_t channel;
};

struct member_streams {
    struct coord_session *session; /* the owner */
    struct jury *jury;             /* owned */
    enum { LINK_IDLE, LINK_WAITS_FOR_TURN, LINK_DIALLED, LINK_BEGINS, LINK_STANDS } state;
    struct seat seats[CLIENT_SESSION_ADDRESSES_MAX];
    /* The dialled seats keep their `conn` after the link ends. */
    uint32_t seats_count, dialled_count;
    const struct conn *failed; /* the connection whose stream failed last in this link, or NULL */
    unsigned ended_beats_counts[JURY_MEMBERS]; /* the client's counts, as last passed to the jury */
};

static void locate(struct coord_session *s)
{
    const struct client_session_config config = {.round_trip_ms = s->client->round_trip_ms,
                                                 .endpoints = (const char *[]){"byzantine"},
                                                 .endpoints_count = 1};
    s->streams = check_calloc(1, sizeof *s->streams);
    s->streams->session = s;
    s->streams->jury = jury_new(config.round_trip_ms);
    client_session_locate(s->pure, &config);
    witness_dismiss(s->witness); /* a Byzantine cell accepts no death reports */
}

static void release(struct coord_session *s)
{
    CHECK(s->streams->seats_count == 0);
    jury_free(s->streams->jury);
    free(s->streams);
}

/* ---- streams ---- */

static void vacate(struct seat *seat)
{
    if (seat->stream == NULL)
        return;
    stream_drop(seat->stream);
    seat->stream = NULL;
    conn_leave(seat->conn);
}

static void lose(struct member_streams *p, struct seat *seat, const char *why, unsigned cause)
{
    if (why != NULL) {
        unreached_note_failure(seat->conn, why, cause);
        p->failed = seat->conn;
    }
    jury_lose(p->jury, (uint32_t)(seat - p->seats));
    vacate(seat);
}

static struct seat *seat_of(struct member_streams *p, const struct stream *stream)
{
    for (struct seat *seat = p->seats; seat < p->seats + p->seats_count; seat++)
        if (seat->stream == stream)
            return seat;
    return NULL;
}

static void on_message(void *owner, struct stream *stream, struct slice bytes)
{
    struct coord_session *s = owner;
    struct list answered;
    list_init(&answered);
    pthread_mutex_lock(&s->mutex);
    struct member_streams *p = s->streams;
    struct seat *seat = seat_of(p, stream);
    if (seat != NULL) {
        conn_heard(seat->conn, seat->channel);
        jury_hear(p->jury, (uint32_t)(seat - p->seats), stream_speaker(stream), bytes);
        outvoted_collect(s->client, p->jury);
        s->calls.to_wake = &answered;
        session_settle(s);
        s->calls.to_wake = NULL;
    }
    pthread_mutex_unlock(&s->mutex);
    dispatch_wake(&s->client->dispatch);
    calls_wake(&answered);
}

static void on_end(void *owner, struct stream *stream, enum h2_outcome outcome, const char *why)
{
    struct coord_session *s = owner;
    pthread_mutex_lock(&s->mutex);
    struct seat *seat = seat_of(s->streams, stream);
    if (seat != NULL) {
        if (outcome == H2_UNAUTHENTICATED)
            conn_refused(seat->conn, seat->channel, why);
        if (outcome != H2_OK)
            status_poll_refresh(s->client);
        lose(s->streams, seat, outcome != H2_OK ? why : NULL, stream_cause(stream));
        session_look(s);
    }
    pthread_mutex_unlock(&s->mutex);
    session_unref(s);
}

static void dial(struct member_streams *p)
{
    static const struct stream_calls calls = {
        .message = on_message,
        .end = on_end,
        .method = "/coord.v1.Coord/Session",
        .joined_bytes_max = JURY_JOINED_BYTES_MAX,
    };
    struct coord_session *s = p->session;
    struct address_list endpoints;
    uint8_t tag[JURY_TAG_BYTES];
    if (!turn_take_in_waves(s))
        return;
    client_endpoints(s->client, &endpoints);
    for (uint32_t i = 0; i < endpoints.count; i++) {
        struct seat *seat = &p->seats[p->seats_count];
        if ((seat->conn = conn_get(s->client, endpoints.list[i])) == NULL)
            continue;
        seat->stream = conn_call(seat->conn, &calls, session_ref(s), &seat->channel);
        p->seats_count++;
    }
    p->dialled_count = p->seats_count;
    client_random(tag, sizeof tag);
    jury_open(p->jury, tag, p->seats_count);
    p->failed = NULL;
    p->state = LINK_DIALLED;
}

static void send_all(struct member_streams *p)
{
    for (struct slice bytes; jury_outgoing(p->jury, now_ns(), &bytes);) {
        for (struct seat *seat = p->seats; seat < p->seats + p->seats_count; seat++) {
            if (seat->stream != NULL && stream_unsent_bytes(seat->stream) > UNSENT_BYTES_MAX)
                lose(p, seat, "the server does not read its stream", 0);
            if (seat->stream != NULL)
                stream_send(seat->stream, bytes);
        }
    }
}

/* Ends the link. `silent_since_ns` is not 0 if the core has given up waiting for an answer. If the
 * link was established, its connections are then reported to conn_doubt, which may replace them.
 * Before that, silence is no sign of a dead connection: an Open or Attach waits for the log, and
 * new handshakes would slow a slow cell further. */
static void hang_up(struct member_streams *p, int64_t silent_since_ns)
{
    send_all(p);
    for (struct seat *seat = p->seats; seat < p->seats + p->seats_count; seat++) {
        if (silent_since_ns != 0 && p->state == LINK_STANDS)
            conn_doubt(seat->conn, seat->channel, silent_since_ns);
        vacate(seat);
    }
    if (silent_since_ns != 0)
        status_poll_refresh(p->session->client);
    jury_close(p->jury);
    p->seats_count = 0;
    p->state = LINK_IDLE;
}

/* ---- the pure session ---- */

static void obey(struct coord_session *s, const struct client_effect *e)
{
    struct member_streams *p = s->streams;
    if (e->kind == CLIENT_EFFECT_CONNECT) {
        hang_up(p, e->silent_since_ns);
        s->link = e->link;
        p->state = LINK_WAITS_FOR_TURN;
        dial(p);
    } else if (e->kind == CLIENT_EFFECT_DISCONNECT) {
        hang_up(p, e->silent_since_ns);
        turn_over(s);
    } else if (e->kind == CLIENT_EFFECT_SEND) {
        if (e->link == s->link)
            jury_request(p->jury, buffer_slice(&e->bytes));
    } else if (e->kind == CLIENT_EFFECT_KEEPALIVE) {
        jury_send_beat(p->jury, buffer_slice(&e->bytes));
        for (struct seat *seat = p->seats; seat < p->seats + p->dialled_count; seat++)
            conn_beat_member(seat->conn, buffer_slice(&e->bytes));
    }
}

static void give_up(struct member_streams *p, const struct jury_result *down)
{
    struct coord_session *s = p->session;
    char failure[DETAIL_BYTES];
    (void)snprintf(s->why, sizeof s->why, "%s", down->why);
    s->why_cause = 0;
    if (p->failed != NULL) {
        s->why_cause = unreached_last_failure(p->failed, failure);
        (void)snprintf(s->why, sizeof s->why, "%.50s; %.60s: %.130s", down->why, p->failed->text,
                       failure);
    }
    hang_up(p, 0);
    status_poll_refresh(s->client);
    turn_over(s);
}

static bool next(struct coord_session *s, struct client_event *ret)
{
    struct member_streams *p = s->streams;
    struct jury_result r;
    *ret = (struct client_event){.kind = CLIENT_EVENT_LINK_UP, .link = s->link, .of_jury = true};
    if (p->state == LINK_DIALLED) {
        p->state = LINK_BEGINS;
        return true;
    }
    do {
        if (!jury_next(p->jury, now_ns(), &r)) {
            send_all(p);
            return false;
        }
        if (r.kind == JURY_DROP)
            lose(p, &p->seats[r.stream], "the server broke the protocol, or has two addresses", 0);
    } while (r.kind == JURY_DROP);
    if (r.kind == JURY_DOWN) {
        give_up(p, &r);
        ret->kind = CLIENT_EVENT_LINK_DOWN;
        return true;
    }
    if (p->state == LINK_BEGINS)
        turn_over(s);
    p->state = LINK_STANDS;
    ret->kind = CLIENT_EVENT_MESSAGE;
    ret->bytes = r.bytes;
    return true;
}

static bool beat(struct coord_session *s, struct jury_speaker from, struct client_event *answer)
{
    struct member_streams *p = s->streams;
    for (uint32_t m = 0; m < JURY_MEMBERS; m++) {
        const unsigned count = atomic_load(&s->client->ended_beats_counts[m]);
        if (count != p->ended_beats_counts[m])
            jury_lose_beats(p->jury, m + 1);
        p->ended_beats_counts[m] = count;
    }
    answer->stamp = jury_beat(p->jury, from, answer->status, answer->stamp);
    return answer->stamp != 0;
}

static void tick(struct coord_session *s)
{
    if (s->streams->state == LINK_WAITS_FOR_TURN)
        dial(s->streams);
    jury_time(s->streams->jury, now_ns());
}

static int64_t wake_at(const struct coord_session *s)
{
    return jury_wake_at(s->streams->jury);
}

static bool explain(const struct coord_session *s, char ret[DETAIL_BYTES])
{
    bool stands = s->streams->state == LINK_STANDS; /* four members have answered on this link */
    unreached_explain(s->client, stands ? "" : s->why, ret);
    outvoted_explain(s->client, ret);
    return stands;
}

static coord_error submit(struct call *c, struct client_event *event)
{
    const ProtobufCMessage *m = event->write != NULL   ? &event->write->base
                                : event->read != NULL  ? &event->read->base
                                : event->watch != NULL ? &event->watch->base
                                                       : NULL;
    if (m != NULL && protobuf_c_message_get_packed_size(m) > JURY_CALL_BYTES_MAX)
        return fail(COORD_ERR_TOO_LARGE,
                    "request: is larger than a Byzantine cell's limit of %d bytes",
                    JURY_CALL_BYTES_MAX);
    return call_submit(c, event);
}

static void follow(struct coord_session *s)
{
    (void)s; /* the session has a stream to each member, whoever leads */
}

const struct session_transport byzantine_transport = {
    .submit = submit,
    .release = release,
    .locate = locate,
    .obey = obey,
    .follow = follow,
    .next = next,
    .beat = beat,
    .tick = tick,
    .wake_at = wake_at,
    .explain = explain,
};
