/* caller.c - see caller.h. */
#include "tests/unit/byzantine/caller.h"

#include "libcoord/base/check.h"
#include "libcoord/base/unpack.h"

/* ---- requests ---- */

static void *kept(struct solo *s, const void *data, size_t bytes)
{
    return memcpy(arena_take(&s->memory, bytes), data, bytes);
}

Coord__V1__SessionReply *caller_read_directly(struct caller *c, Coord__V1__Request request,
                                              uint64_t reports)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__LinkMessage linked = COORD__V1__LINK_MESSAGE__INIT, *list[] = {&linked};
    struct input in = caller_asking(c, &request, 1);

    c->number--;
    linked.session = c->session;
    linked.link = c->link;
    linked.direct = 7;
    linked.reports = reports;
    linked.request = bft_binary(in.request.data, in.request.length);
    m.linked = list;
    m.n_linked = 1;
    solo_send(c->solo, c->stream, solo_pack(c->solo, &m.base));
    return caller_hear(c);
}

Coord__V1__Request write_of(struct solo *s, Coord__V1__Write__OpCase op, const void *arguments,
                            size_t bytes)
{
    Coord__V1__Request q = COORD__V1__REQUEST__INIT;
    Coord__V1__Write w = COORD__V1__WRITE__INIT;

    w.op_case = op;
    w.put = kept(s, arguments, bytes);
    q.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    q.write = kept(s, &w, sizeof w);
    return q;
}

Coord__V1__Request read_of(struct solo *s, Coord__V1__Read__OpCase op, const void *arguments,
                           size_t bytes)
{
    Coord__V1__Request q = COORD__V1__REQUEST__INIT;
    Coord__V1__Read r = COORD__V1__READ__INIT;

    r.op_case = op;
    r.get = kept(s, arguments, bytes);
    q.kind_case = COORD__V1__REQUEST__KIND_READ;
    q.read = kept(s, &r, sizeof r);
    return q;
}

Coord__V1__Request put_of(struct solo *s, const char *path, struct slice content)
{
    Coord__V1__Put put = COORD__V1__PUT__INIT;

    put.path = (char *)(uintptr_t)path;
    put.content = bft_binary(content.data, content.length);
    put.create = true;
    return WRITE_OF(s, PUT, put);
}

Coord__V1__Request lock_of(struct solo *s, const char *path, uint32_t delay_ms)
{
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;

    acquire.path = (char *)(uintptr_t)path;
    acquire.handle = 1;
    acquire.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    acquire.lock_delay_ms = delay_ms;
    return WRITE_OF(s, ACQUIRE, acquire);
}

Coord__V1__Request get_of(struct solo *s, const char *path)
{
    Coord__V1__Get get = COORD__V1__GET__INIT;

    get.path = (char *)(uintptr_t)path;
    return READ_OF(s, GET, get);
}

/* ---- inputs ---- */

static struct input input_of(const struct caller *c, enum input_kind kind,
                             const Coord__V1__SessionRequest *m)
{
    struct input in = {.kind = kind,
                       .principal = slice_of_string(c->principal),
                       .session = c->session,
                       .request = solo_pack(c->solo, &m->base)};

    memcpy(in.tag, c->tag, sizeof in.tag);
    memcpy(in.nonce, c->nonce, sizeof in.nonce);
    return in;
}

struct input caller_opening(struct caller *c)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Open open = COORD__V1__OPEN__INIT;

    c->tag[1]++;
    open.nonce = bft_binary(c->nonce, sizeof c->nonce);
    open.ttl_ms = TTL_MS;
    m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_OPEN;
    m.open = &open;
    return input_of(c, INPUT_OPEN, &m);
}

struct input caller_attaching(struct caller *c)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Attach attach = COORD__V1__ATTACH__INIT;

    c->tag[1]++;
    attach.session = c->session;
    attach.secret = bft_binary(c->nonce, sizeof c->nonce);
    m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_ATTACH;
    m.attach = &attach;
    return input_of(c, INPUT_ATTACH, &m);
}

struct input caller_asking(struct caller *c, Coord__V1__Request *requests, size_t count)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    struct input in;

    m.requests = (Coord__V1__Request **)arena_take(&c->solo->memory, count * sizeof(void *));
    for (; m.n_requests < count; m.n_requests++) {
        requests[m.n_requests].seq = ++c->seq;
        m.requests[m.n_requests] = &requests[m.n_requests];
    }
    in = input_of(c, INPUT_MESSAGE, &m);
    in.link = c->link;
    in.number = ++c->number;
    return in;
}

void caller_send(struct caller *c, const struct input *in)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__LinkMessage linked = COORD__V1__LINK_MESSAGE__INIT, *list[] = {&linked};

    if (in->kind == INPUT_MESSAGE) {
        linked.session = in->session;
        linked.link = in->link;
        linked.number = in->number;
    } else {
        linked.tag = bft_binary(in->tag, sizeof in->tag);
        c->stream = solo_open(c->solo, REPLICA_STREAM_SESSION, c->principal);
        c->number = c->reports_count = 0;
    }
    linked.request = bft_binary(in->request.data, in->request.length);
    m.linked = list;
    m.n_linked = 1;
    solo_send(c->solo, c->stream, solo_pack(c->solo, &m.base));
}

void decide_as_of(struct solo *s, const struct input *in, uint64_t applied)
{
    struct buffer bytes = BUFFER_INIT;

    input_encode(in, &bytes);
    solo_decide(s, solo_body(s, buffer_slice(&bytes), BFT_ALL - 1, applied));
    buffer_release(&bytes);
}

void decide(struct solo *s, const struct input *in)
{
    decide_as_of(s, in, s->last.slot);
    await_applied(s);
}

void await_applied(struct solo *s)
{
    while (view_of(s).applied < s->last.slot)
        solo_pass(s, 0);
}

/* ---- whole calls ---- */

Coord__V1__SessionReply *caller_hear(struct caller *c)
{
    Coord__V1__SessionReply *m =
        solo_take(c->solo, c->stream, &coord__v1__session_reply__descriptor);
    struct buffer items = BUFFER_INIT;

    for (size_t i = 0; i < m->n_reports; i++) {
        c->report = m->reports[i];
        c->reports_count += c->report->direct == 0;
        c->link = c->report->link;
        c->session = c->report->session != 0 ? c->report->session : c->session;
        buffer_put(&items, c->report->reply.data, c->report->reply.len);
    }
    m = unpack_message(&c->solo->memory, &coord__v1__session_reply__descriptor,
                       buffer_slice(&items));
    buffer_release(&items);
    return m;
}

static Coord__V1__SessionReply *play(struct caller *c, struct input in)
{
    Coord__V1__SessionReply *m;

    caller_send(c, &in);
    decide(c->solo, &in);
    m = caller_hear(c);
    CHECK(m->n_items > 0);
    return m;
}

struct caller caller_of(struct solo *s, const char *principal, uint8_t name)
{
    return (struct caller){.solo = s, .principal = principal, .nonce = {name}, .tag = {name}};
}

struct caller caller_open(struct solo *s, const char *principal, uint8_t name)
{
    struct caller c = caller_of(s, principal, name);

    CHECK(play(&c, caller_opening(&c))->items[0]->begun->status == COORD__V1__STATUS__OK);
    return c;
}

Coord__V1__Answer *caller_attach(struct caller *c)
{
    return play(c, caller_attaching(c))->items[0]->begun;
}

Coord__V1__SessionReply *caller_ask(struct caller *c, Coord__V1__Request request)
{
    return play(c, caller_asking(c, &request, 1));
}

Coord__V1__Status caller_write(struct caller *c, Coord__V1__Request request)
{
    Coord__V1__SessionReply *m = caller_ask(c, request);

    return m->items[m->n_items - 1]->answered->answer->status;
}

int caller_beat(struct caller *c)
{
    Coord__V1__KeepAliveRequest m = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    Coord__V1__Beat beat = COORD__V1__BEAT__INIT, *beats[] = {&beat};
    Coord__V1__KeepAliveReply *reply;

    if (c->beats == 0 || c->solo->streams[c->beats].closed)
        c->beats = solo_open(c->solo, REPLICA_STREAM_KEEPALIVE, c->principal);
    beat.session = c->session;
    beat.secret = bft_binary(c->nonce, sizeof c->nonce);
    m.beats = beats;
    m.n_beats = 1;
    solo_send(c->solo, c->beats, solo_pack(c->solo, &m.base));
    reply = solo_take(c->solo, c->beats, &coord__v1__keep_alive_reply__descriptor);
    return reply->n_answers == 0 ? NO_ANSWER : (int)reply->answers[0]->status;
}
