/* panel.c - see panel.h.
 *
 * A link has a stream to each endpoint of the client. Who speaks on it shows in the certificate.
 * Beats go to the same addresses, also where the stream has broken, and between two links. */
#include "libcoord/src/byzantine/panel.h"

#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/byzantine/jury/jury.h"
#include "libcoord/src/byzantine/status_poll.h"
#include "libcoord/src/io/unreached.h"

/* A server that leaves so much unread loses its stream. */
enum { UNSENT_BYTES_MAX = JURY_HELD_BYTES_MAX };
_Static_assert((int)CLIENT_SESSION_ADDRESSES_MAX <= (int)JURY_STREAMS_MAX, "one for each endpoint");

struct seat {
    struct conn *conn;     /* borrowed from the client */
    struct stream *stream; /* owned; NULL once it has ended */
    uint32_t channel;
};

struct panel {
    struct coord_session *session; /* owns the panel */
    struct jury *jury;             /* owned */
    enum { PANEL_IDLE, PANEL_WAITS_FOR_TURN, PANEL_DIALLED, PANEL_BEGINS, PANEL_STANDS } state;
    struct seat seats[CLIENT_SESSION_ADDRESSES_MAX];
    uint32_t seats_count, dialled_count; /* the latter stays after the link, with each `conn` */
    const struct conn *failed;           /* whose stream of this link ended last, or NULL */
};

struct panel *panel_new(struct coord_session *s)
{
    struct panel *p = check_calloc(1, sizeof *p);
    p->session = s;
    p->jury = jury_new(s->client->round_trip_ms);
    return p;
}

void panel_free(struct panel *p)
{
    if (p == NULL)
        return;
    CHECK(p->seats_count == 0);
    jury_free(p->jury);
    free(p);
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

static void lose(struct panel *p, struct seat *seat, const char *why)
{
    if (why != NULL) {
        unreached_note_failure(seat->conn, why);
        p->failed = seat->conn;
    }
    jury_lose(p->jury, (uint32_t)(seat - p->seats));
    vacate(seat);
}

static struct seat *seat_of(struct panel *p, const struct stream *stream)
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
    struct panel *p = s->panel;
    struct seat *seat = seat_of(p, stream);
    if (seat != NULL) {
        conn_heard(seat->conn, seat->channel);
        jury_hear(p->jury, (uint32_t)(seat - p->seats), stream_member(stream), bytes);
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
    struct seat *seat = seat_of(s->panel, stream);
    if (seat != NULL) {
        if (outcome == H2_UNAUTHENTICATED)
            conn_refused(seat->conn, seat->channel, why);
        if (outcome != H2_OK)
            status_poll_refresh(s->client);
        lose(s->panel, seat, outcome != H2_OK ? why : NULL);
        session_look(s);
    }
    pthread_mutex_unlock(&s->mutex);
    session_unref(s);
}

static void dial(struct panel *p)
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
    if (!turn_take(s))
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
    random_fill(tag, sizeof tag);
    jury_open(p->jury, tag, p->seats_count);
    p->failed = NULL;
    p->state = PANEL_DIALLED;
}

static void send_all(struct panel *p)
{
    for (struct slice bytes; jury_outgoing(p->jury, now_ns(), &bytes);) {
        for (struct seat *seat = p->seats; seat < p->seats + p->seats_count; seat++) {
            if (seat->stream != NULL && stream_unsent_bytes(seat->stream) > UNSENT_BYTES_MAX)
                lose(p, seat, "the server does not read its stream");
            if (seat->stream != NULL)
                stream_send(seat->stream, bytes);
        }
    }
}

/* A connection that was silent since `silent_since_ns` is replaced; 0: none is. */
static void hang_up(struct panel *p, int64_t silent_since_ns)
{
    send_all(p);
    for (struct seat *seat = p->seats; seat < p->seats + p->seats_count; seat++) {
        if (silent_since_ns != 0)
            conn_doubt(seat->conn, seat->channel, silent_since_ns);
        vacate(seat);
    }
    if (silent_since_ns != 0)
        status_poll_refresh(p->session->client);
    jury_close(p->jury);
    p->seats_count = 0;
    p->state = PANEL_IDLE;
}

void panel_leave(struct panel *p)
{
    hang_up(p, 0);
}

/* ---- the pure session ---- */

bool panel_obey(struct panel *p, const struct client_effect *e)
{
    struct coord_session *s = p->session;
    if (e->kind == CLIENT_EFFECT_CONNECT) {
        hang_up(p, e->silent_since_ns);
        s->link = e->link;
        p->state = PANEL_WAITS_FOR_TURN;
        dial(p);
    } else if (e->kind == CLIENT_EFFECT_DISCONNECT) {
        hang_up(p, e->silent_since_ns);
        turn_over(s);
    } else if (e->kind == CLIENT_EFFECT_SEND) {
        if (e->link == s->link)
            jury_request(p->jury, buffer_slice(&e->bytes));
    } else if (e->kind == CLIENT_EFFECT_KEEPALIVE) {
        for (struct seat *seat = p->seats; seat < p->seats + p->dialled_count; seat++)
            conn_beat_member(seat->conn, buffer_slice(&e->bytes));
    } else {
        return false;
    }
    return true;
}

static void give_up(struct panel *p, const struct jury_result *down)
{
    struct coord_session *s = p->session;
    char failure[DETAIL_BYTES];
    (void)snprintf(s->why, sizeof s->why, "%s", down->why);
    if (p->failed != NULL) {
        unreached_last_failure(p->failed, failure);
        (void)snprintf(s->why, sizeof s->why, "%.50s; %.60s: %.130s", down->why, p->failed->text,
                       failure);
    }
    hang_up(p, down->stalled ? now_ns() - ms_to_ns(JURY_STALL_MS) : 0);
    status_poll_refresh(s->client);
    turn_over(s);
}

bool panel_next(struct panel *p, struct client_event *ret)
{
    struct coord_session *s = p->session;
    struct jury_result r;
    *ret = (struct client_event){.kind = CLIENT_EVENT_LINK_UP, .link = s->link, .of_jury = true};
    if (p->state == PANEL_DIALLED) {
        p->state = PANEL_BEGINS;
        return true;
    }
    do {
        if (!jury_next(p->jury, now_ns(), &r)) {
            send_all(p);
            return false;
        }
        if (r.kind == JURY_DROP)
            lose(p, &p->seats[r.stream], "the server broke the protocol, or has two addresses");
    } while (r.kind == JURY_DROP);
    if (r.kind == JURY_DOWN) {
        give_up(p, &r);
        ret->kind = CLIENT_EVENT_LINK_DOWN;
        return true;
    }
    if (p->state == PANEL_BEGINS)
        turn_over(s);
    p->state = PANEL_STANDS;
    ret->kind = CLIENT_EVENT_MESSAGE;
    ret->bytes = r.bytes;
    return true;
}

bool panel_beat(struct panel *p, uint32_t member, struct client_event *answer)
{
    answer->stamp = jury_beat(p->jury, member, answer->status, answer->stamp);
    return answer->stamp != 0;
}

void panel_tick(struct panel *p)
{
    if (p->state == PANEL_WAITS_FOR_TURN)
        dial(p);
    jury_time(p->jury, now_ns());
}

int64_t panel_wake_at(const struct panel *p)
{
    return jury_wake_at(p->jury);
}

bool panel_stands(const struct panel *p)
{
    return p->state == PANEL_STANDS;
}
