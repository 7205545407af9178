/* conn.c - one server: its channel, shared by all sessions of the client, and the
 * stream of KeepAlives for all of them, or none: one session alone needs no other stream.
 *
 * A failed channel is replaced at its next use; sessions and searches pause between attempts. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/lookup.h"
#include "libcoord/src/io/unreached.h"

/* A server takes at most 8,192 beats in one message, and one is not shorter than 24
 * bytes: an id, a secret of 16, a stamp, and what is around them. */
enum { BEATS_BYTES_MAX = 8192 * 24 };
/* A new connection is not given up for silence until so many times its TLS handshake has passed. */
enum { TRUSTED_HANDSHAKES = 16, TRUSTED_MS_MAX = 60000 };
/* A refused client costs a server at most one handshake in this time. */
enum { REFUSAL_KEPT_MS = 1000 };
/* A proxy's channel that missed the leader is replaced at this age: early if there is no other way
 * to the leader. One on which sessions begin as well is kept: its streams are balanced. */
enum { MISLED_KEPT_MS = 1000, MISLED_KEPT_MS_MIN = 10, LED_KEPT_MS = 500, ELECTION_MS = 1500 };
/* Of a Byzantine server's KeepAlive stream: Beats are dropped while more is queued.
 * A stream that has ended is not opened again for a moment. */
enum { MEMBER_BEATS_BYTES_MAX = 2 * 1024 * 1024, MEMBER_PAUSE_MS = 100 };

struct conn *conn_get(struct coord_client *client, const char *text)
{
    struct endpoint address;
    if (!address_parse_endpoint(text, &address))
        return NULL;
    if (client->tls != NULL) /* anybody can bind that name while no server does */
        address.local.length = 0;
    pthread_mutex_lock(&client->mutex);
    struct conn *c = NULL;
    for (struct list *at = client->conns.next; at != &client->conns && c == NULL; at = at->next)
        if (strcmp(container_of(at, struct conn, link)->text, text) == 0)
            c = container_of(at, struct conn, link);
    if (c == NULL && !client->closing && client->conns_count < CLIENT_CONNS_MAX) {
        c = check_calloc(1, sizeof *c);
        c->client = client;
        c->address = address;
        c->lookup = address.is_name ? lookup_new(text) : NULL;
        if (c->lookup != NULL && address.local.length == 0)
            lookup_refresh(c->lookup); /* DNS may be down by the time this server is needed */
        (void)snprintf(c->text, sizeof c->text, "%s", text);
        CHECK(pthread_mutex_init(&c->mutex, NULL) == 0);
        spares_init(c);
        list_append(&client->conns, &c->link);
        client->conns_count++;
    }
    pthread_mutex_unlock(&client->mutex);
    return c;
}

/* A server's abstract UNIX socket has none: the kernel identifies the client. */
bool conn_has_tls(const struct conn *c)
{
    const struct sockaddr_un *at = &c->address.literal.as.un;
    return c->client->tls != NULL && (at->sun_family != AF_UNIX || at->sun_path[0] != '\0');
}

static void drop_keepalive(struct conn *c)
{
    stream_drop(c->keepalive);
    c->keepalive = NULL;
}

/* The caller holds the mutex, here and below. */
static void drop_channel(struct conn *c)
{
    drop_keepalive(c);
    channel_release(c->channel);
    c->channel = NULL;
    spares_wake(c);
}

void conn_set_channel(struct conn *c, struct channel *channel)
{
    drop_channel(c);
    c->channels_count++;
    c->channel_since_ns = now_ns();
    c->asked_ns = c->led_ns = c->spares.silent_ns = 0;
    c->doubted = c->misled = false;
    c->channel = channel;
}

/* Proxies allow about 100 streams on a connection, and that of a session never ends. */
static bool is_full(struct conn *c)
{
    return c->is_proxy && !channel_has_room(c->channel, &c->streams_max);
}

/* Where the server shall forward a stream, if not to the member with that id. */
enum { TO_NOBODY = -1, TO_LEADER = 0 };

/* A member whose id is not known yet was named in a redirect. */
static int destination(const struct conn *to)
{
    return to != NULL ? (int)to->member : TO_NOBODY;
}

static struct buffer metadata_of(struct conn *c, int to, const struct stream_calls *calls)
{
    static const char any_cell[] = "coord-cell-name\0*", key[] = "coord-forward";
    char value[16] = "leader";
    struct buffer metadata = BUFFER_INIT;
    if (calls->for_any_cell)
        buffer_put(&metadata, any_cell, sizeof any_cell);
    else
        metadata = client_metadata(c->client);
    if (to == TO_NOBODY)
        return metadata;
    if (to != TO_LEADER)
        (void)snprintf(value, sizeof value, "%d", to);
    buffer_put(&metadata, key, sizeof key);
    buffer_put(&metadata, value, strlen(value) + 1);
    return metadata;
}

static struct stream *open_stream(struct conn *c, int to, const struct stream_calls *calls,
                                  void *owner)
{
    if (c->channel == NULL || c->doubted || is_full(c) ||
        channel_state(c->channel) == CHANNEL_OVER) {
        if (atomic_load(&c->heard_ns) < c->channel_since_ns)
            lookup_pass_over(c->lookup); /* a stopped server still accepts connections */
        conn_set_channel(c, channel_new(c));
    }
    spares_back_up(c);
    return stream_open(c->channel, calls, owner, metadata_of(c, to, calls));
}

struct stream *conn_session_stream(struct conn *c, const struct conn *to, struct coord_session *s,
                                   bool *ret_alone, uint32_t *ret_channel)
{
    pthread_mutex_lock(&c->mutex);
    session_ref(s);
    if (to != NULL && !c->forwards) {
        drop_keepalive(c);
        c->forwards = true;
    }
    struct stream *stream = open_stream(c, destination(to), &session_stream_calls, s);
    c->users_count++;
    *ret_alone = c->users_count == 1 && c->keepalive == NULL;
    *ret_channel = c->channels_count;
    pthread_mutex_unlock(&c->mutex);
    return stream;
}

struct stream *conn_call(struct conn *c, const struct conn *to, const struct stream_calls *calls,
                         void *owner, uint32_t *ret_channel)
{
    pthread_mutex_lock(&c->mutex);
    struct stream *call = open_stream(c, destination(to), calls, owner);
    if (c->asked_ns <= atomic_load(&c->heard_ns))
        c->asked_ns = now_ns();
    c->users_count++;
    *ret_channel = c->channels_count;
    pthread_mutex_unlock(&c->mutex);
    return call;
}

struct stream *conn_quiet_stream(struct conn *c, const struct stream_calls *calls, void *owner)
{
    pthread_mutex_lock(&c->mutex);
    struct stream *stream = open_stream(c, TO_NOBODY, calls, owner);
    c->users_count++;
    pthread_mutex_unlock(&c->mutex);
    return stream;
}

void conn_leave(struct conn *c)
{
    pthread_mutex_lock(&c->mutex);
    CHECK(c->users_count > 0);
    c->users_count--;
    if (atomic_load(&c->client->closing)) /* the call may have begun after conn_close */
        drop_channel(c);
    pthread_mutex_unlock(&c->mutex);
}

/* A channel that is still connecting has its own timeouts. */
static bool stands(const struct conn *c)
{
    return c->channel != NULL && channel_state(c->channel) == CHANNEL_READY;
}

/* A slow TLS handshake shows a lack of CPU time, and the next one would add to it. */
static bool is_old(const struct conn *c)
{
    int64_t took_ns =
        c->client->tls != NULL ? channel_ready_ns(c->channel) - c->channel_since_ns : 0;
    int64_t trusted_ns = ns_min(TRUSTED_HANDSHAKES * took_ns, ms_to_ns(TRUSTED_MS_MAX));
    return now_ns() - c->channel_since_ns >= ns_max(ms_to_ns(CONN_TRUSTED_MS), trusted_ns);
}

/* A forwarder on the way may have lost its other side and still take all that is sent. A
 * PING finds out, but a lease may be over by then. Mostly it is the server that is
 * slow, and many connections would not help it: so not while it answers anybody, and not if
 * this one is new, unless a proxy may choose a better server for the next. The caller holds the
 * mutex. */
static void doubt(struct conn *c, uint32_t channel, int64_t since_ns)
{
    if (c->channels_count != channel)
        return;
    bool is_silent = atomic_load(&c->heard_ns) < since_ns;
    if (is_silent && c->is_proxy) {
        c->spares.silent_ns = ns_max(c->spares.silent_ns, since_ns);
        /* A forwarder gets a moment to show that only the leader is slow. */
        spares_search(c, now_ns() + ns_min((now_ns() - since_ns) / 4, ms_to_ns(CONN_DIRECT_MS)));
    } else if (is_silent && stands(c) && is_old(c)) {
        c->doubted = true;
    }
    if (c->is_proxy && c->keepalive_heard_ns < since_ns)
        drop_keepalive(c); /* it may end at another server than the streams that are heard */
}

void conn_doubt(struct conn *c, uint32_t channel, int64_t since_ns)
{
    pthread_mutex_lock(&c->mutex);
    doubt(c, channel, since_ns);
    pthread_mutex_unlock(&c->mutex);
}

/* Its own deadline may have been short: what counts is how long any call has waited. */
void conn_unanswered(struct conn *c, uint32_t channel)
{
    pthread_mutex_lock(&c->mutex);
    if (!stands(c))
        c->asked_ns = 0; /* nobody was asked yet */
    else if (now_ns() - c->asked_ns >= ms_to_ns(CONN_SILENCE_MS))
        doubt(c, channel, c->asked_ns);
    pthread_mutex_unlock(&c->mutex);
}

/* Without the mutex: each message comes by here. An old channel says nothing of the new one. */
void conn_heard(struct conn *c, uint32_t channel)
{
    if (atomic_load(&c->channels_count) == channel)
        atomic_store(&c->heard_ns, now_ns());
}

void conn_refused(struct conn *c, uint32_t channel, const char *why)
{
    pthread_mutex_lock(&c->mutex);
    if (c->channels_count == channel) {
        lookup_pass_over(c->lookup);
        if (lookup_has_alternative(c->lookup) ||
            now_ns() - c->channel_since_ns >= ms_to_ns(REFUSAL_KEPT_MS))
            c->doubted = true;
    }
    pthread_mutex_unlock(&c->mutex);
    unreached_note_refusal(c, why);
}

void conn_redial(struct conn *c, uint32_t channel)
{
    pthread_mutex_lock(&c->mutex);
    if (c->channels_count == channel)
        c->doubted = true;
    pthread_mutex_unlock(&c->mutex);
}

/* During an election every server leads nowhere, and new handshakes would only delay the Attach.
 * So a channel that has forwarded is replaced only if it fails again after that time. */
static bool may_await_election(struct conn *c)
{
    if (c->dead_end_ns <= c->led_ns)
        c->dead_end_ns = now_ns();
    return c->forwards && c->led_ns != 0 && c->spares.silent_ns == 0 &&
           now_ns() - c->dead_end_ns < ms_to_ns(ELECTION_MS);
}

static int64_t kept_until_ns(const struct conn *c)
{
    int64_t kept_ms = proxy_is_only_way(c) ? MISLED_KEPT_MS_MIN : MISLED_KEPT_MS;
    int64_t slow_ns = ns_min(4 * c->spares.took_ns, ms_to_ns(ELECTION_MS));
    return ns_max(c->channel_since_ns + ms_to_ns(kept_ms) + slow_ns,
                  c->led_ns + ms_to_ns(LED_KEPT_MS));
}

void conn_misled(struct conn *c, uint32_t channel)
{
    pthread_mutex_lock(&c->mutex);
    if (c->channels_count == channel && c->is_proxy && !may_await_election(c)) {
        c->misled = true;
        spares_search(c, kept_until_ns(c));
    }
    pthread_mutex_unlock(&c->mutex);
}

void conn_begun(struct conn *c, uint32_t channel)
{
    pthread_mutex_lock(&c->mutex);
    if (c->channels_count == channel) {
        c->misled = false;
        c->led_ns = now_ns();
        c->spares.silent_ns = 0;
    }
    pthread_mutex_unlock(&c->mutex);
}

void conn_failed(struct conn *c)
{
    atomic_store(&c->failed_ns, now_ns());
}

bool conn_failed_lately(const struct conn *c)
{
    int64_t failed_ns = atomic_load(&c->failed_ns);
    return failed_ns > atomic_load(&c->heard_ns) &&
           now_ns() - failed_ns < ms_to_ns(CONN_AVOIDED_MS);
}

/* ---- who leads ---- */

static struct conn *conn_after(struct coord_client *client, const struct list *at)
{
    pthread_mutex_lock(&client->mutex);
    struct list *next = at->next;
    pthread_mutex_unlock(&client->mutex);
    return next != &client->conns ? container_of(next, struct conn, link) : NULL;
}

void conn_close_if_unused(struct conn *c)
{
    pthread_mutex_lock(&c->mutex);
    if (c->users_count == 0)
        drop_channel(c);
    pthread_mutex_unlock(&c->mutex);
}

void conn_leads(struct conn *c)
{
    pthread_mutex_lock(&c->client->mutex);
    c->client->leader = c;
    pthread_mutex_unlock(&c->client->mutex);
    struct conn *other = conn_after(c->client, &c->client->conns);
    for (; other != NULL; other = conn_after(c->client, &other->link))
        if (other != c)
            conn_close_if_unused(other);
}

bool conn_is_leader(const struct conn *c)
{
    pthread_mutex_lock(&c->client->mutex);
    bool leads = c->client->leader == c;
    pthread_mutex_unlock(&c->client->mutex);
    return leads;
}

void conn_leads_not(struct conn *c)
{
    pthread_mutex_lock(&c->client->mutex);
    if (c->client->leader == c)
        c->client->leader = NULL;
    pthread_mutex_unlock(&c->client->mutex);
}

/* ---- KeepAlives ---- */

static void keepalive_message(void *owner, struct stream *stream, struct slice bytes)
{
    struct conn *c = owner;
    pthread_mutex_lock(&c->mutex);
    if (c->keepalive == stream) { /* else it is of an old channel */
        conn_heard(c, c->channels_count);
        c->keepalive_heard_ns = now_ns();
    }
    pthread_mutex_unlock(&c->mutex);
    if (bytes.length > client_kind(c->client)->beats_bytes_max)
        return;
    /* An answer is good whichever stream it comes on: it bears its stamp. */
    Coord__V1__KeepAliveReply *reply =
        coord__v1__keep_alive_reply__unpack(NULL, bytes.length, bytes.data);
    if (reply == NULL)
        return;
    session_keepalive(c->client, reply, c, stream_member(stream));
    coord__v1__keep_alive_reply__free_unpacked(reply, NULL);
}

static void keepalive_end(void *owner, struct stream *stream, enum h2_outcome outcome,
                          const char *why)
{
    (void)outcome, (void)why; /* sessions notice by themselves that their beats are not answered */
    struct conn *c = owner;
    pthread_mutex_lock(&c->mutex);
    if (c->keepalive == stream) {
        drop_keepalive(c);
        c->keepalive_ended_ns = now_ns();
    }
    pthread_mutex_unlock(&c->mutex);
}

void conn_beat(struct conn *c, struct slice beat)
{
    static const struct stream_calls calls = {
        .message = keepalive_message,
        .end = keepalive_end,
        .method = "/coord.v1.Coord/KeepAlive",
        .joined_bytes_max = BEATS_BYTES_MAX,
    };
    pthread_mutex_lock(&c->mutex);
    if (c->keepalive == NULL) {
        c->keepalive = open_stream(c, c->forwards ? TO_LEADER : TO_NOBODY, &calls, c);
        c->keepalive_heard_ns = now_ns();
    }
    stream_send(c->keepalive, beat);
    pthread_mutex_unlock(&c->mutex);
}

void conn_beat_member(struct conn *c, struct slice beat)
{
    pthread_mutex_lock(&c->mutex);
    bool takes = c->keepalive != NULL
                     ? stream_unsent_bytes(c->keepalive) <= MEMBER_BEATS_BYTES_MAX
                     : now_ns() - c->keepalive_ended_ns >= ms_to_ns(MEMBER_PAUSE_MS);
    pthread_mutex_unlock(&c->mutex);
    if (takes)
        conn_beat(c, beat);
}

/* ---- the end ---- */

void conn_close(struct conn *c)
{
    pthread_mutex_lock(&c->mutex);
    drop_channel(c);
    pthread_mutex_unlock(&c->mutex);
}

void conn_free(struct conn *c)
{
    list_remove(&c->link);
    lookup_free(c->lookup);
    pthread_mutex_destroy(&c->mutex);
    free(c);
}
