/* keeper.c - see keeper.h. */
#include "tests/unit/replica/keeper.h"

#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

struct keeper_said keeper_hear(struct bench *b, const struct bench_session *s)
{
    Coord__V1__SessionReply *reply = bench_replies(b, s->stream);
    struct keeper_said said = {.status = -1};

    for (size_t i = 0; reply != NULL && i < reply->n_items; i++) {
        const Coord__V1__Item *item = reply->items[i];

        if (item->kind_case == COORD__V1__ITEM__KIND_CACHE_LEASE) {
            said.leases++;
        } else if (item->kind_case == COORD__V1__ITEM__KIND_INVALIDATE) {
            said.invalidated++;
            said.number = item->invalidate->number;
            (void)snprintf(said.path, sizeof said.path, "%s", item->invalidate->path);
        } else if (item->kind_case == COORD__V1__ITEM__KIND_ANSWERED) {
            const Coord__V1__Answer *a = item->answered->answer;

            said.answers++;
            said.cached += item->answered->cached;
            said.status = (int)a->status;
            if (a->body_case == COORD__V1__ANSWER__BODY_CONTENT)
                (void)snprintf(said.content, sizeof said.content, "%.*s", (int)a->content->data.len,
                               (const char *)a->content->data.data);
        }
    }
    if (reply != NULL)
        coord__v1__session_reply__free_unpacked(reply, NULL);
    return said;
}

void keeper_say(struct bench *b, const struct bench_session *s, uint64_t invalidated, bool renew,
                bool flush)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;

    cache.stamp = renew ? (uint64_t)b->now_ns : 0;
    cache.invalidated = invalidated;
    cache.flush = flush;
    m.cache = &cache;
    bench_send(b, s->stream, &m.base);
}

struct keeper_said keeper_get(struct bench *b, const struct bench_session *s, const char *path)
{
    static uint64_t seq = UINT64_C(1) << 48;
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests[] = {&request};
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get op = COORD__V1__GET__INIT;

    op.path = (char *)(uintptr_t)path;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &op;
    read.cache = true;
    request.kind_case = COORD__V1__REQUEST__KIND_READ;
    request.read = &read;
    request.seq = ++seq;
    m.requests = requests;
    m.n_requests = 1;
    bench_send(b, s->stream, &m.base);
    return keeper_hear(b, s);
}

struct bench_session keeper_new(struct bench *b, uint8_t nonce)
{
    struct bench_session s = bench_session(b, nonce);

    keeper_say(b, &s, 0, true, false);
    CU_ASSERT_EQUAL(keeper_hear(b, &s).leases, 1);
    return s;
}

void keeper_put(struct bench *b, const struct bench_session *s, uint64_t seq, const char *path,
                const char *content)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Put op = COORD__V1__PUT__INIT;

    op.path = (char *)(uintptr_t)path;
    op.content.data = (uint8_t *)(uintptr_t)content;
    op.content.len = strlen(content);
    op.create = true;
    write.op_case = COORD__V1__WRITE__OP_PUT;
    write.put = &op;
    bench_write(b, s->stream, seq, &write);
}

void keeper_attach(struct bench *b, struct bench_session *s)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Attach op = COORD__V1__ATTACH__INIT;

    op.session = s->session;
    op.secret = (ProtobufCBinaryData){sizeof s->secret, s->secret};
    m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_ATTACH;
    m.attach = &op;
    s->stream = bench_open(b, REPLICA_STREAM_SESSION);
    bench_send(b, s->stream, &m.base);
}
