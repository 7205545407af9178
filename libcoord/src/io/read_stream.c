/* read_stream.c - see read_stream.h.
 *
 * The reads of all sessions share the stream, and a group's mutex ranks above the search's. So
 * reads are first taken out of the lists under the search's mutex, and finished after it is
 * unlocked. */
#include "libcoord/src/io/read_stream.h"

#include "libcoord/base/check.h"
#include "libcoord/base/prefetch.h"
#include "libcoord/base/unpack.h"
#include "libcoord/base/varint.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/search/reader.h"

enum {
    READ_BYTES_MAX = 4096,        /* a larger read is unserved */
    BATCH_BYTES_MAX = 64 * 1024,  /* reads that wait to be sent are joined up to this size */
    ARENA_KEPT_BYTES = 64 * 1024, /* between two replies */
    SMALL_REPLY_BYTES = 512,
    /* The tags of coord.v1.StaleRequest and coord.v1.StaleRead. */
    TAG_READS = 1 << 3 | 2,
    TAG_ECHO = 2 << 3,
    TAG_SEQ = 1 << 3,
    TAG_READ = 2 << 3 | 2,
};

static struct sent_read *read_at(struct list *at)
{
    return container_of(at, struct sent_read, link);
}

static void move_to(struct list *to, struct sent_read *r)
{
    list_remove(&r->link);
    list_append(to, &r->link);
}

/* ---- time; the search's mutex is held ---- */

/* A read with a short deadline cannot wait until the server counts as silent. It is handed back
 * after a silence of half its time, so that another server can still answer. */
static int64_t read_due_ns(const struct client_search *search, const struct sent_read *r)
{
    if (search->reader.home.partial_ns != 0)
        return r->deadline_ns;
    int64_t half_ns = (r->deadline_ns - r->began_ns) / 2;
    int64_t since_ns = ns_max(r->sent_ns, search->reader.home.quiet_ns);
    return ns_min(r->deadline_ns, since_ns + reader_trip_ns(search) + half_ns);
}

/* Moves the reads that are due to `due`, and returns when the next one will be. */
static int64_t take_due(struct coord_client *client, struct list *due)
{
    struct list *sent = &client->reads.sent;
    int64_t now = client->search.now_ns, next_ns = NEVER_NS;
    uint32_t awaited_count = 0;
    list_append_all(due, &client->reads.returned);
    for (struct list *at = sent->next, *next; at != sent; at = next) {
        struct sent_read *r = read_at(at);
        int64_t due_ns = read_due_ns(&client->search, r);
        next = at->next;
        r->fate = r->deadline_ns <= now ? READ_OVERDUE : READ_UNSERVED;
        if (due_ns > now) {
            next_ns = ns_min(next_ns, due_ns);
            awaited_count += !r->is_held;
            continue;
        }
        if (r->fate == READ_OVERDUE && !r->is_held && r->seq > client->reads.unwanted_seq)
            client->reads.unwanted_seq = r->seq;
        move_to(due, r);
    }
    reader_awaits(&client->search, awaited_count);
    return next_ns;
}

static void wake_at(struct coord_client *client, int64_t at_ns)
{
    if (!client->search.is_closed)
        timer_set(&client->reads.timer, ns_min(at_ns, reader_wake_at(&client->search)));
}

/* A reply may wait behind other bytes on the connection, even those of calls that have ended. A
 * proxy may have got such bytes from another server, so there only a large message counts. */
static void note_life(struct conn *home)
{
    struct stream *stream = home->errands[ERRAND_READS];
    struct stream_transfers t = stream_transfers(stream);
    int64_t at_ns = home->remote.is_proxy ? t.any_ns : ns_max(t.any_ns, stream_heard_ns(stream));
    reader_advanced(&home->remote, at_ns, t.is_partial);
}

static void on_timer(struct timer *timer)
{
    struct coord_client *client = container_of(timer, struct coord_client, reads.timer);
    struct client_search *search = search_enter(client);
    struct conn *home = conn_of(search->reader.home.server);
    struct list due;
    list_init(&due);
    if (home != NULL)
        note_life(home);
    wake_at(client, take_due(client, &due));
    reader_tick(search);
    wake_at(client, NEVER_NS);
    search_leave(client);
    stream_reads_finish(&due);
    client_unref(client);
}

/* ---- replies ---- */

/* Returns the unanswered read with this number, or NULL. It is nearly always the first. */
static struct sent_read *find(struct read_stream *rs, uint64_t seq)
{
    for (struct list *at = rs->sent.next; at != &rs->sent && read_at(at)->seq <= seq; at = at->next)
        if (read_at(at)->seq == seq)
            return read_at(at);
    return NULL;
}

/* False if the reply has anything but answers, or an answer from before the client's epoch. */
static bool is_acceptable(struct coord_client *client, const Coord__V1__StaleReply *reply)
{
    for (size_t i = 0; i < reply->n_items; i++) {
        const Coord__V1__Item *item = reply->items[i];
        if (item->kind_case != COORD__V1__ITEM__KIND_ANSWERED || item->answered->answer == NULL ||
            client_is_past(client, item->answered->answer))
            return false;
    }
    return true;
}

static struct reader_news news_of(const Coord__V1__StaleReply *reply)
{
    struct reader_news news = {.answers_count = (uint32_t)reply->n_items, .has_echo = reply->echo};
    if (reply->touch == COORD__V1__STALE_REPLY__TOUCH__IN_TOUCH)
        news.touch = READER_IN_TOUCH;
    else if (reply->touch == COORD__V1__STALE_REPLY__TOUCH__ADRIFT)
        news.touch = READER_ADRIFT;
    return news;
}

static void release_held(struct read_stream *rs, struct list *to)
{
    rs->unwanted_seq = 0;
    for (struct list *at = rs->sent.next, *next; at != &rs->sent; at = next) {
        next = at->next;
        if (read_at(at)->is_held) {
            read_at(at)->fate = READ_AGAIN;
            move_to(to, read_at(at));
        }
    }
}

static void take_answer(struct read_stream *rs, const Coord__V1__Answered *a, struct list *to)
{
    struct sent_read *r = find(rs, a->seq);
    if (r != NULL) {
        r->fate = READ_ANSWERED;
        r->answer = a->answer;
        move_to(to, r);
    } else if (a->seq == rs->unwanted_seq) {
        release_held(rs, to);
    }
}

static void take_reply(struct conn *c, const struct stream *stream,
                       const Coord__V1__StaleReply *reply)
{
    struct coord_client *client = c->client;
    struct list answered;
    list_init(&answered);
    (void)search_lock(client);
    if (c->errands[ERRAND_READS] == stream) {
        reader_heard(&c->remote, news_of(reply));
        for (size_t i = 0; i < reply->n_items && c == client->reads.server; i++)
            take_answer(&client->reads, reply->items[i]->answered, &answered);
        wake_at(client, NEVER_NS);
    }
    search_unlock(client);
    stream_reads_finish(&answered);
}

static void give_up(struct conn *c, const struct stream *stream, bool is_old)
{
    (void)search_enter(c->client);
    if (c->errands[ERRAND_READS] == stream) {
        reader_ended(&c->remote, is_old);
        wake_at(c->client, NEVER_NS);
    }
    search_leave(c->client);
}

/* With hundreds of clients, each reply finds its own outside the CPU's cache. */
static void prefetch_client(const struct coord_client *client)
{
    prefetch_bytes(&client->epoch, offsetof(struct coord_client, ended_beats_counts) -
                                       offsetof(struct coord_client, epoch));
}

static void on_message(void *owner, struct stream *stream, struct slice bytes)
{
    struct conn *c = owner;
    struct coord_client *client = c->client;
    prefetch_client(client);
    const Coord__V1__StaleReply *reply =
        unpack_message(&client->reads.arena, &coord__v1__stale_reply__descriptor, bytes);
    if (reply != NULL && reply->epoch > atomic_load(&client->epoch))
        client_learn_epoch(client, reply->epoch);
    if (reply != NULL && is_acceptable(client, reply))
        take_reply(c, stream, reply);
    else
        give_up(c, stream, false);
    if (bytes.length <= SMALL_REPLY_BYTES)
        arena_release(&client->reads.arena); /* the next client's reply finds that memory cached */
    else
        arena_reset(&client->reads.arena);
}

/* The reads become calls, which find out and report what is wrong with the server. */
static void on_end(void *owner, struct stream *stream, enum h2_outcome outcome, const char *why)
{
    (void)why;
    give_up(owner, stream, outcome == H2_UNIMPLEMENTED);
}

/* ---- orders of the search ---- */

void read_stream_open(struct conn *c)
{
    static const struct stream_calls calls = {.method = "/coord.v1.Coord/StaleReads",
                                              .joined_bytes_max = BATCH_BYTES_MAX,
                                              .message = on_message,
                                              .end = on_end};
    c->errands[ERRAND_READS] = stream_open(c->channels[0], &calls, c, client_metadata(c->client));
}

/* A false `echo` would overwrite a true one with which it is joined, so that nudge is empty. */
void read_stream_nudge(struct conn *c, bool wants_echo)
{
    static const uint8_t echo[] = {TAG_ECHO, 1};
    stream_send(c->errands[ERRAND_READS], slice_of(echo, wants_echo ? sizeof echo : 0));
}

void read_stream_dropped(struct conn *c)
{
    struct read_stream *rs = &c->client->reads;
    if (c != rs->server)
        return;
    rs->unwanted_seq = 0;
    if (list_empty(&rs->sent))
        return;
    for (struct list *at = rs->sent.next; at != &rs->sent; at = at->next)
        read_at(at)->fate =
            c->client->search.reader.home.server != NULL ? READ_AGAIN : READ_UNSERVED;
    list_append_all(&rs->returned, &rs->sent);
    wake_at(c->client, 0);
}

/* ---- asking ---- */

static void put_number(struct buffer *b, uint8_t tag, uint64_t number)
{
    uint8_t *at = buffer_extend(b, 1 + varint_length(number));
    *at = tag;
    (void)varint_put(at + 1, number);
}

static struct slice pack_request(struct buffer *b, const struct sent_read *r, struct slice read)
{
    size_t numbers_bytes = varint_length(r->seq) + varint_length(read.length);
    buffer_clear(b);
    put_number(b, TAG_READS, 2 + numbers_bytes + read.length);
    put_number(b, TAG_SEQ, r->seq);
    put_number(b, TAG_READ, read.length);
    buffer_put(b, read.data, read.length);
    return buffer_slice(b);
}

/* Locks the search, and returns the server that takes one more read, or NULL. */
static struct conn *lock_home(struct coord_client *client)
{
    const struct read_stream *rs = &client->reads;
    struct client_search *search = search_lock(client);
    if (search->reader.home.server == NULL) {
        search_unlock(client);
        reader_begin(search_enter(client), client->is_short_lived);
        search_leave(client);
        (void)search_lock(client);
    }
    return rs->unwanted_seq != 0 ? rs->server : conn_of(reader_ask(search));
}

bool read_stream_send(struct coord_client *client, struct sent_read *r, struct slice read,
                      struct channel **ret_borrowed)
{
    struct read_stream *rs = &client->reads;
    if (read.length > READ_BYTES_MAX)
        return false;
    struct conn *home = lock_home(client);
    if (home != NULL) {
        struct stream *stream = home->errands[ERRAND_READS];
        CHECK(rs->server == home || list_empty(&rs->sent));
        r->is_held = rs->unwanted_seq != 0;
        if (ret_borrowed != NULL && list_empty(&rs->sent) && !r->is_held)
            *ret_borrowed = stream_borrow(stream);
        rs->server = home;
        r->seq = ++rs->last_seq;
        r->sent_ns = client->search.now_ns;
        list_append(&rs->sent, &r->link);
        if (!r->is_held)
            stream_send(stream, pack_request(&rs->request, r, read));
    }
    wake_at(client, home != NULL ? read_due_ns(&client->search, r) : NEVER_NS);
    search_unlock(client);
    return home != NULL;
}

int64_t read_stream_trip_ns(struct coord_client *client)
{
    int64_t trip_ns = reader_trip_ns(search_lock(client));
    search_unlock(client);
    return trip_ns;
}

void read_stream_give_up(struct coord_client *client, struct sent_read *r)
{
    r->deadline_ns = search_lock(client)->now_ns;
    wake_at(client, 0);
    search_unlock(client);
}

/* ---- life ---- */

void read_stream_init(struct coord_client *client)
{
    struct read_stream *rs = &client->reads;
    list_init(&rs->sent);
    list_init(&rs->returned);
    timer_init(&rs->timer, &client->engine->poller.timers, on_timer, &client->references);
    arena_init_small(&rs->arena, CLIENT_SESSION_MESSAGE_BYTES_MAX, ARENA_KEPT_BYTES);
}

void read_stream_close(struct coord_client *client)
{
    struct list left;
    list_init(&left);
    (void)search_lock(client);
    timer_cancel(&client->reads.timer);
    list_append_all(&left, &client->reads.returned);
    search_unlock(client);
    stream_reads_finish(&left);
}

void read_stream_release(struct coord_client *client)
{
    buffer_release(&client->reads.request);
    arena_release(&client->reads.arena);
}
