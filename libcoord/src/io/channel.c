/* channel.c - see channel.h.
 *
 * One mutex guards a channel and its streams. An application thread writes to the socket itself,
 * which saves a wake-up. It may also borrow the socket to read an answer. Only the polling thread
 * connects and closes a channel. on_message and on_end only queue their results, so no channel or
 * stream is flushed or freed inside nghttp2.
 *
 * A channel is referenced by its owner, by itself until it is closed, by each stream, by a
 * borrower, and by its queued task. A stream is referenced by its owner, and by itself until `end`
 * has been called. */
#include "libcoord/src/io/channel.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/byzantine/outvoted.h"
#include "libcoord/src/io/dial.h"
#include "libcoord/src/io/io.h"
#include "libcoord/src/io/uncancellable.h"
#include "libcoord/src/io/wire.h"

enum {
    HANDSHAKE_TIMEOUT_MS = 4000, /* for the TLS handshake, and again for the server's SETTINGS */
    /* A PING is sent after this much silence. Even the longest lease has a KeepAlive every 20 s, so
     * a connection on which KeepAlives are answered needs no PING. */
    PING_AFTER_MS = 25000,
    PING_TIMEOUT_MS = 2000,
    WRITE_BYTES = 112 * 1024, /* the largest write, give or take a frame */
    /* A message that comes this soon after sent_ns is left to the polling thread to send. */
    BURST_NS = 20000,
    /* A burst is sent at this count, so that the server can start on it. */
    BURST_MESSAGES_MAX = 128,
    LOAN_READS_MAX = 2,
    LOAN_MS_MAX = 20, /* the poller then reads again, in case a signal handler holds the borrower */
};

struct channel {
    struct conn *server; /* borrowed: the client waits for its channels */
    struct poller *poller;
    atomic_uint references;
    struct timer timer, loan_timer;
    struct task task;

    pthread_mutex_t mutex;
    bool task_queued, released, superseded;
    const char *closed; /* the reason why it was closed; NULL while it is open */
    unsigned cause;     /* the cause (cause.h) that goes with `closed` */
    struct dial *dial;  /* owned, while it connects */
    struct wire wire;
    struct h2 h2;
    struct jury_speaker speaker; /* as in struct tls; constant once a byte has arrived */
    struct buffer out;           /* frames that the socket has not taken */
    int64_t heard_ns;            /* the connect, the TLS handshake, or the last read once ready */
    int64_t ready_ns;
    int64_t upload_ns;     /* as in struct stream_transfers */
    int64_t pinged_ns;     /* when a PING was sent; 0: none since heard_ns */
    uint32_t unsent_count; /* messages added since the last flush while `task` was queued */
    int64_t sent_ns;       /* when flush_now_or_soon last wrote at once; 0 after a read */
    /* When the loan is recalled; NEVER_NS: the last one was returned in time. */
    int64_t loan_end_ns;
    struct stream *parked;           /* borrowed; see stream_calls.is_parked; may be NULL */
    struct delivery *parked_message; /* owned; may be NULL */
};

struct stream {
    struct h2_call call;
    struct channel *channel; /* counted */
    const struct stream_calls *calls;
    void *owner;
    atomic_uint references;
    struct task ending;
    enum h2_outcome outcome;
    char *why; /* owned; NULL until the stream has ended */
};

struct delivery {
    struct task task;
    struct stream *stream; /* stays valid, because the stream's `ending` runs after this task */
    struct buffer bytes;
};

static void channel_unref(struct channel *c)
{
    if (atomic_fetch_sub(&c->references, 1) != 1)
        return;
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it does not count references */
    struct coord_client *client = c->server->client;
    wire_release(&c->wire);
    pthread_mutex_destroy(&c->mutex);
    free(c);
    client_call_over(client);
}

static void stream_unref(struct stream *s)
{
    if (atomic_fetch_sub(&s->references, 1) != 1)
        return;
    channel_unref(s->channel);
    free(s->why);
    free(s);
}

/* ---- results ---- */

static void delivery_free(struct delivery *d)
{
    buffer_release(&d->bytes);
    free(d);
}

static void deliver_message(struct task *task)
{
    struct delivery *d = container_of(task, struct delivery, task);
    if (!d->stream->calls->is_parked)
        d->stream->calls->message(d->stream->owner, d->stream, buffer_slice(&d->bytes));
    delivery_free(d);
}

static void deliver_end(struct task *task)
{
    struct stream *s = container_of(task, struct stream, ending);
    if (!s->calls->is_parked)
        s->calls->end(s->owner, s, s->outcome, s->why);
    stream_unref(s);
}

/* Queues the message for delivery. The queue holds at most the messages of one read, because the
 * poller empties it before the next. */
static void on_message(struct h2_call *call, struct buffer bytes)
{
    struct stream *s = container_of(call, struct stream, call);
    struct delivery *d = check_malloc(sizeof *d);
    *d = (struct delivery){.task.run = deliver_message, .stream = s, .bytes = bytes};
    if (s != s->channel->parked)
        poller_defer(s->channel->poller, &d->task);
    else if (s->channel->parked_message == NULL)
        s->channel->parked_message = d;
    else
        delivery_free(d);
}

static void on_end(struct h2_call *call, enum h2_outcome outcome, const char *why)
{
    struct stream *s = container_of(call, struct stream, call);
    const struct tls *tls = s->channel->wire.tls;
    s->outcome = tls != NULL && tls->rejected ? H2_UNAUTHENTICATED : outcome;
    if (s->channel->superseded)
        s->outcome = H2_REFUSED;
    s->why = check_strdup(why);
    if (s->channel->closed != NULL)
        call->cause = s->channel->cause;
    s->ending.run = deliver_end;
    if (s != s->channel->parked)
        poller_post(s->channel->poller, &s->ending);
}

/* Queues what the parked stream has kept. The mutex is held. */
static void unpark(struct channel *c)
{
    if (c->parked_message != NULL)
        poller_post(c->poller, &c->parked_message->task);
    if (c->parked->why != NULL)
        poller_post(c->poller, &c->parked->ending);
    c->parked = NULL;
    c->parked_message = NULL;
}

/* ---- writing; the mutex is held ---- */

static bool is_connected(const struct channel *c)
{
    return c->wire.poller != NULL;
}

static bool is_local(const struct channel *c)
{
    struct sockaddr own = {.sa_family = AF_UNSPEC};
    socklen_t length = sizeof own;
    return getsockname(c->wire.source.fd, &own, &length) == 0 && own.sa_family == AF_UNIX;
}

static void cancel_parked_if_local(struct channel *c)
{
    if (c->parked != NULL && c->parked->why == NULL && is_connected(c) && is_local(c))
        h2_cancel(&c->h2, &c->parked->call);
}

static void flush(struct channel *c)
{
    c->unsent_count = 0;
    for (bool more = is_connected(c); more;) {
        h2_output(&c->h2, &c->out, WRITE_BYTES);
        if (c->out.length == 0)
            return;
        size_t taken = wire_write(&c->wire, buffer_slice(&c->out));
        c->out.length -= taken;
        memmove(c->out.data, c->out.data + taken, c->out.length);
        more = taken >= WRITE_BYTES && !c->wire.full;
    }
}

/* Asks the polling thread to connect or flush the channel, and to close it if that is due. */
static void queue_task(struct channel *c)
{
    if (c->task_queued || c->closed != NULL)
        return;
    c->task_queued = true;
    atomic_fetch_add(&c->references, 1);
    /* TLS connections are paced, because hundreds of handshakes at once would all time out, again
     * and again. */
    if (c->server->client->tls != NULL && c->dial == NULL && !is_connected(c))
        poller_post_paced(c->poller, &c->task);
    else
        poller_post(c->poller, &c->task);
}

/* Sends the output now, or leaves it to the polling thread. The answers of one read often cause as
 * many new calls, which are then sent together. */
static void flush_now_or_soon(struct channel *c)
{
    if (c->wire.full || !c->h2.ready)
        return;
    if (c->task_queued) {
        if (++c->unsent_count >= BURST_MESSAGES_MAX)
            flush(c);
        return;
    }
    if (poller_is_current(c->poller) || (c->sent_ns != 0 && now_ns() - c->sent_ns < BURST_NS)) {
        queue_task(c);
        return;
    }
    flush(c);
    c->sent_ns = now_ns();
    if (h2_failure(&c->h2) != NULL)
        queue_task(c);
}

/* ---- the polling thread ---- */

/* Flushes the channel, closes it if it has failed or is not needed, and unlocks it. Only the
 * polling thread calls this. */
static void settle(struct channel *c, const char *failure)
{
    if (c->superseded)
        failure = NO_ANSWER;
    if (failure == NULL) {
        flush(c);
        failure = h2_failure(&c->h2);
    }
    if (failure == NULL && c->released && !h2_has_calls(&c->h2))
        failure = "the connection is not needed";
    if (failure != NULL) {
        c->closed = failure;
        c->cause |= c->wire.cause | (c->wire.tls != NULL ? c->wire.tls->cause : 0);
        dial_free(c->dial);
        c->dial = NULL;
        timer_cancel(&c->timer);
        timer_cancel(&c->loan_timer);
        wire_close(&c->wire);
        h2_release(&c->h2, failure);
        buffer_release(&c->out);
    }
    pthread_mutex_unlock(&c->mutex);
    if (failure != NULL)
        channel_unref(c);
}

static const char *take_input(struct channel *c, uint32_t events)
{
    struct slice bytes = slice_of(NULL, 0);
    bool had_tls = c->wire.tls != NULL && c->wire.tls->established;
    const char *failure = wire_read(&c->wire, events, &bytes);
    if (!had_tls && c->wire.tls != NULL && c->wire.tls->established)
        c->heard_ns = now_ns(); /* the server's SETTINGS get their own timeout */
    if (bytes.length > 0 && !c->h2.heard) {
        if (c->wire.tls != NULL)
            c->speaker = (struct jury_speaker){c->wire.tls->member, c->wire.tls->key};
        outvoted_meet(c->server->client, c->speaker);
        if (!client_admit_kind(c->server->client, c->speaker.member != 0))
            return "of the endpoints, some are of a Byzantine cell and some are not";
    }
    if (bytes.length > 0) {
        c->h2.input_ns = now_ns();
        h2_input(&c->h2, bytes);
        if (c->h2.ready)
            c->heard_ns = c->h2.input_ns;
        if (c->h2.ready && c->ready_ns == 0) {
            c->ready_ns = c->heard_ns;
            conn_has_advanced(c->server);
        }
        c->pinged_ns = c->sent_ns = 0;
    }
    return failure;
}

static void on_socket(struct source *source, uint32_t events)
{
    struct channel *c = container_of(source, struct channel, wire.source);
    pthread_mutex_lock(&c->mutex);
    bool is_borrowers = c->wire.lent && (events & (EPOLLHUP | EPOLLERR)) == 0;
    settle(c, is_borrowers ? NULL : take_input(c, events));
}

static const char *overdue(const struct channel *c)
{
    if (c->dial != NULL)
        return dial_overdue(c->dial);
    return is_connected(c) && !c->h2.ready ? "connected, but " NO_ANSWER : NO_ANSWER;
}

static const char *check_silence(struct channel *c)
{
    int64_t now = now_ns();
    int64_t at_ns = c->heard_ns + ms_to_ns(c->h2.ready ? PING_AFTER_MS : HANDSHAKE_TIMEOUT_MS);
    if (c->h2.ready && c->pinged_ns == 0 && at_ns <= now) {
        h2_ping(&c->h2);
        c->pinged_ns = now;
    }
    if (c->pinged_ns != 0)
        at_ns = c->pinged_ns + ms_to_ns(PING_TIMEOUT_MS);
    if (at_ns <= now) {
        c->cause = CAUSE_NO_ANSWER;
        return overdue(c);
    }
    timer_set(&c->timer, at_ns);
    return NULL;
}

static struct tls *begin_tls(const struct conn *server)
{
    return conn_has_tls(server) ? tls_new(server->client->tls, server->text) : NULL;
}

static const char *advance_connect(struct channel *c)
{
    int fd;
    if (c->dial == NULL)
        c->dial = dial_new(c->poller, &c->timer, &c->server->address, c->server->lookup);
    const char *failure = dial_advance(c->dial, &fd);
    if (failure != NULL)
        c->cause = dial_cause(c->dial);
    if (fd < 0)
        return failure;
    dial_free(c->dial);
    c->dial = NULL;
    c->heard_ns = now_ns();
    int error = wire_open(&c->wire, c->poller, fd, begin_tls(c->server), on_socket);
    cancel_parked_if_local(c);
    return error != 0 ? reason_of_errno(error) : check_silence(c);
}

static void on_timer(struct timer *timer)
{
    struct channel *c = container_of(timer, struct channel, timer);
    pthread_mutex_lock(&c->mutex);
    settle(c, is_connected(c) ? check_silence(c) : advance_connect(c));
}

/* Recalls an overdue loan. The process may have been paused, and the last poll left this socket
 * out. So other timers are postponed until it is read, or they would take the server for silent. */
static void on_loan_timer(struct timer *timer)
{
    struct channel *c = container_of(timer, struct channel, loan_timer);
    pthread_mutex_lock(&c->mutex);
    if (c->loan_end_ns <= now_ns()) {
        wire_recall(&c->wire);
        timers_postpone(timer->all);
    } else {
        timer_set(timer, c->loan_end_ns);
    }
    pthread_mutex_unlock(&c->mutex);
}

static void on_task(struct task *task)
{
    struct channel *c = container_of(task, struct channel, task);
    pthread_mutex_lock(&c->mutex);
    c->task_queued = false;
    if (c->closed == NULL)
        settle(c, is_connected(c) ? NULL : advance_connect(c));
    else
        pthread_mutex_unlock(&c->mutex);
    channel_unref(c);
}

/* ---- channels ---- */

struct channel *channel_new(struct conn *server)
{
    static const struct h2_events events = {.message = on_message, .end = on_end};
    struct channel *c = check_calloc(1, sizeof *c);
    /* The authority tells a server with TLS whether the application itself asked for the UNIX
     * socket (admission_allows_call). */
    bool is_unix = server->address.literal.as.any.sa_family == AF_UNIX ||
                   (server->client->chose_socket && server->address.local.length > 0);
    c->server = server;
    c->poller = &server->client->engine->poller;
    c->task.run = on_task;
    atomic_init(&c->references, 2);
    timer_init(&c->timer, &c->poller->timers, on_timer, NULL);
    timer_init(&c->loan_timer, &c->poller->timers, on_loan_timer, NULL);
    c->loan_timer.urgent = true;
    CHECK(pthread_mutex_init(&c->mutex, NULL) == 0);
    h2_init(&c->h2, is_unix ? "localhost" : server->text, &events);
    client_call_began(server->client);
    queue_task(c);
    return c;
}

void channel_describe(struct channel *c, struct dialled *ret)
{
    pthread_mutex_lock(&c->mutex);
    if (c->closed != NULL || c->h2.draining)
        ret->state = DIAL_OVER;
    else if (c->h2.ready)
        ret->state = DIAL_READY;
    else
        ret->state = c->dial == NULL && !is_connected(c) ? DIAL_QUEUED : DIAL_CONNECTING;
    ret->ready_ns = c->ready_ns;
    ret->heard_ns = c->heard_ns;
    pthread_mutex_unlock(&c->mutex);
}

bool channel_has_room(struct channel *c, uint32_t *streams_max)
{
    pthread_mutex_lock(&c->mutex);
    if (c->closed == NULL && c->h2.ready)
        *streams_max = h2_calls_max(&c->h2);
    bool has_room = *streams_max == 0 || c->h2.calls_count < *streams_max;
    pthread_mutex_unlock(&c->mutex);
    return has_room;
}

void channel_supersede(struct channel *c)
{
    pthread_mutex_lock(&c->mutex);
    c->superseded = !c->h2.ready;
    queue_task(c);
    pthread_mutex_unlock(&c->mutex);
}

void channel_release(struct channel *c)
{
    if (c == NULL)
        return;
    pthread_mutex_lock(&c->mutex);
    c->released = true;
    queue_task(c);
    pthread_mutex_unlock(&c->mutex);
    channel_unref(c);
}

/* ---- streams ---- */

struct stream *stream_open(struct channel *c, const struct stream_calls *calls, void *owner,
                           struct buffer metadata)
{
    struct stream *s = check_calloc(1, sizeof *s);
    s->call.method = calls->method;
    s->call.joined_bytes_max = calls->joined_bytes_max;
    s->call.is_urgent = calls->is_urgent;
    s->call.is_early = calls->is_early;
    s->call.metadata = metadata;
    s->channel = c;
    s->calls = calls;
    s->owner = owner;
    atomic_init(&s->references, 2);
    atomic_fetch_add(&c->references, 1);
    pthread_mutex_lock(&c->mutex);
    if (calls->is_parked) {
        CHECK(c->parked == NULL);
        c->parked = s;
    }
    if (c->closed == NULL) {
        h2_begin(&c->h2, &s->call);
        cancel_parked_if_local(c);
    } else {
        buffer_release(&s->call.metadata);
        on_end(&s->call, c->h2.ready ? H2_REFUSED : H2_FAILED, c->closed);
    }
    pthread_mutex_unlock(&c->mutex);
    return s;
}

bool stream_adopt(struct stream *s, const struct stream_calls *calls, void *owner)
{
    struct channel *c = s->channel;
    pthread_mutex_lock(&c->mutex);
    CHECK(s == c->parked);
    bool is_usable = s->why == NULL || s->outcome == H2_OK;
    if (is_usable) {
        s->calls = calls;
        s->owner = owner;
        unpark(c);
    }
    pthread_mutex_unlock(&c->mutex);
    return is_usable;
}

void stream_send(struct stream *s, struct slice bytes)
{
    struct channel *c = s->channel;
    pthread_mutex_lock(&c->mutex);
    if (s->why == NULL) {
        h2_send(&c->h2, &s->call, bytes);
        if (s->call.is_early && is_connected(c))
            queue_task(c);
        flush_now_or_soon(c);
    }
    pthread_mutex_unlock(&c->mutex);
}

size_t stream_unsent_bytes(struct stream *s)
{
    pthread_mutex_lock(&s->channel->mutex);
    size_t bytes = s->why == NULL ? h2_unsent_bytes(&s->call) : 0;
    pthread_mutex_unlock(&s->channel->mutex);
    return bytes;
}

struct jury_speaker stream_speaker(const struct stream *s)
{
    return s->channel->speaker;
}

unsigned stream_cause(const struct stream *s)
{
    return s->call.cause;
}

int stream_status(const struct stream *s)
{
    return s->call.status;
}

int64_t stream_heard_ns(struct stream *s)
{
    struct dialled channel;
    channel_describe(s->channel, &channel);
    return channel.heard_ns;
}

struct stream_transfers stream_transfers(struct stream *s)
{
    struct channel *c = s->channel;
    pthread_mutex_lock(&c->mutex);
    int64_t age_ms = is_connected(c) ? wire_upload_age_ms(&c->wire, H2_TRANSFER_BYTES) : -1;
    if (age_ms >= 0)
        c->upload_ns = now_ns() - ms_to_ns(age_ms);
    struct stream_transfers t = {.own_ns = s->call.transfer_ns,
                                 .upload_ns = c->upload_ns,
                                 .any_ns = ns_max(c->h2.transfer_ns, c->upload_ns),
                                 .is_partial = s->call.response.prefix_bytes > 0};
    pthread_mutex_unlock(&c->mutex);
    return t;
}

bool stream_is_local(struct stream *s)
{
    pthread_mutex_lock(&s->channel->mutex);
    bool local = !is_connected(s->channel) || is_local(s->channel);
    pthread_mutex_unlock(&s->channel->mutex);
    return local;
}

enum route_reach stream_reach(struct stream *s)
{
    struct channel *c = s->channel;
    pthread_mutex_lock(&c->mutex);
    enum route_reach reach = is_connected(c) ? REACH_SOCKET : REACH_NOTHING;
    if (c->h2.ready)
        reach = REACH_SERVER;
    else if (reach == REACH_SOCKET && is_local(c))
        reach = REACH_LOCAL;
    pthread_mutex_unlock(&c->mutex);
    return reach;
}

bool stream_has_server(struct stream *s)
{
    pthread_mutex_lock(&s->channel->mutex);
    bool ready = s->channel->h2.ready;
    pthread_mutex_unlock(&s->channel->mutex);
    return ready;
}

bool stream_was_declined(struct stream *s)
{
    return !stream_has_server(s) || s->call.status == STATUS_UNIMPLEMENTED ||
           s->call.status == STATUS_FAILED_PRECONDITION;
}

const char *stream_overdue(struct stream *s)
{
    pthread_mutex_lock(&s->channel->mutex);
    const char *why = overdue(s->channel);
    pthread_mutex_unlock(&s->channel->mutex);
    return why;
}

void stream_drop(struct stream *s)
{
    if (s == NULL)
        return;
    struct channel *c = s->channel;
    pthread_mutex_lock(&c->mutex);
    if (s == c->parked)
        unpark(c);
    if (s->why == NULL) {
        if (!list_empty(&s->call.queue) && !c->wire.full)
            flush(c); /* its last message may end a session */
        if (s->why == NULL)
            h2_cancel(&c->h2, &s->call);
        queue_task(c);
    }
    pthread_mutex_unlock(&c->mutex);
    stream_unref(s);
}

/* ---- loans ---- */

/* A channel with TLS is not lent, because reading would change the application thread's OpenSSL
 * error queue. */
struct channel *stream_borrow(struct stream *s)
{
    struct channel *c = s->channel;
    pthread_mutex_lock(&c->mutex);
    bool lends = is_connected(c) && c->h2.ready && c->wire.tls == NULL && !c->wire.has_borrower &&
                 c->pinged_ns == 0 && atomic_load(&c->poller->asleep);
    if (lends) {
        atomic_fetch_add(&c->references, 1);
        c->loan_end_ns = now_ns() + ms_to_ns(LOAN_MS_MAX);
        timer_set(&c->loan_timer, c->loan_end_ns);
        wire_lend(&c->wire);
    }
    pthread_mutex_unlock(&c->mutex);
    return lends ? c : NULL;
}

/* Reads the borrowed channel once. Returns false if the polling thread has to take over. That
 * thread then sees a failure of the socket again. */
static bool read_as_guest(struct channel *c)
{
    if (!wire_await(&c->wire) || !poller_enter(c->poller))
        return false;
    pthread_mutex_lock(&c->mutex);
    bool good = is_connected(c) && c->wire.lent && take_input(c, EPOLLIN) == NULL;
    if (good) {
        flush(c);
        good = h2_failure(&c->h2) == NULL && !c->released;
    }
    if (!good)
        queue_task(c);
    pthread_mutex_unlock(&c->mutex);
    return poller_leave(c->poller) && good;
}

void channel_await(struct channel *c, sem_t *done)
{
    UNCANCELLABLE;
    for (int i = 0, posted; done != NULL && i < LOAN_READS_MAX; i++)
        if (sem_getvalue(done, &posted) != 0 || posted > 0 || !read_as_guest(c))
            break;
    pthread_mutex_lock(&c->mutex);
    if (now_ns() < c->loan_end_ns)
        c->loan_end_ns = NEVER_NS;
    wire_return(&c->wire);
    pthread_mutex_unlock(&c->mutex);
    channel_unref(c);
}
