/* test_torn.c - the client's own session against a replica, both without a network: the
 * link breaks behind the first part of a revision that was too much for one go. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/state/state.h"
#include "libcoord/base/units.h"
#include "libcoord/src/session/session.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

enum { CHANGES = 120, CONTENT_BYTES = 16 * 1024, WATCHES = 4, TOKEN = 100 };

static struct bench *b;
static struct client_session *session;
static struct client_effects effects;
static uint64_t stream, link_number;
static bool connects;
static int told[WATCHES + 1][CHANGES], resyncs, answers;

static void step(struct client_event *event)
{
    event->now_ns = b->now_ns;
    client_session_step(session, event, &effects);
    for (uint32_t i = 0; i < effects.count; i++) {
        struct client_effect *e = &effects.list[i];
        if (e->kind == CLIENT_EFFECT_CONNECT) {
            link_number = e->link;
            connects = true;
        } else if (e->kind == CLIENT_EFFECT_SEND) {
            bench_send_bytes(b, stream, buffer_slice(&e->bytes));
        } else if (e->kind == CLIENT_EFFECT_ANSWER) {
            CU_ASSERT_EQUAL(e->status, ERR_OK);
            answers++;
        } else if (e->kind == CLIENT_EFFECT_WATCHED &&
                   e->event->kind == COORD__V1__EVENT__KIND__RESYNC) {
            resyncs++;
        } else if (e->kind == CLIENT_EFFECT_WATCHED) {
            told[e->event->watch][strtoul(strrchr(e->event->path, '/') + 1, NULL, 10)]++;
        }
    }
}

/* What was sent on the stream arrives. */
static void arrive(void)
{
    struct buffer bytes = b->streams[stream].out;
    b->streams[stream].out = (struct buffer)BUFFER_INIT;
    if (bytes.length > 0)
        step(&(struct client_event){
            .kind = CLIENT_EVENT_MESSAGE, .link = link_number, .bytes = buffer_slice(&bytes)});
    buffer_release(&bytes);
}

static void run(int ms)
{
    for (int i = 0; i < ms; i += 10) {
        bench_run(b, 10);
        step(&(struct client_event){.kind = CLIENT_EVENT_TIME});
        if (connects) {
            connects = false;
            stream = bench_open(b, REPLICA_STREAM_SESSION);
            step(&(struct client_event){
                .kind = CLIENT_EVENT_LINK_UP, .link = link_number, .alone = true});
        }
        arrive();
    }
}

static void change_all(struct bench_session *s)
{
    static Coord__V1__Put puts[CHANGES];
    static uint8_t content[CONTENT_BYTES];
    static char paths[CHANGES][32];
    for (int i = 0; i < CHANGES; i++) {
        (void)snprintf(paths[i], sizeof paths[i], "/t/%d", i);
        coord__v1__put__init(&puts[i]);
        puts[i].path = paths[i];
        puts[i].create = 1;
        puts[i].content = (ProtobufCBinaryData){CONTENT_BYTES, content};
    }
    bench_put_all(b, s->stream, 2, puts, CHANGES);
    Coord__V1__SessionReply *reply = bench_replies(b, s->stream);
    const Coord__V1__Answer *answer = bench_answered(reply, 2, false);
    CU_ASSERT_PTR_NOT_NULL_FATAL(answer);
    CU_ASSERT_EQUAL_FATAL(answer->status, COORD__V1__STATUS__OK);
    coord__v1__session_reply__free_unpacked(reply, NULL);
}

/* Who was told a part of it is told to read anew, in the same message: later nobody would know
 * that there was more. */
static void test_torn__a_link_that_breaks_within_a_revision_loses_nothing(void)
{
    static const char *const endpoints[] = {"one:1"};
    struct client_session_config config = {
        .ttl_ms = 12000, .seed = 1, .endpoints = endpoints, .endpoints_count = 1};
    b = bench_new(1);
    struct bench_session writer = bench_session(b, 1);
    CU_ASSERT_EQUAL_FATAL(bench_put(b, &writer, 1, "/t", ""), COORD__V1__STATUS__OK);
    client_effects_init(&effects);
    config.nonce[0] = 9;
    session = client_session_new(&config);
    run(200);
    CU_ASSERT_EQUAL_FATAL(client_session_state(session), CLIENT_SESSION_SAFE);
    for (uint64_t id = 1; id <= WATCHES; id++) {
        Coord__V1__Watch w = COORD__V1__WATCH__INIT;
        w.id = id;
        w.path = (char *)(uintptr_t) "/t";
        w.content = w.subtree = w.value = 1;
        step(&(struct client_event){
            .kind = CLIENT_EVENT_WATCH, .token = TOKEN + id, .watch = &w, .deadline_ns = NEVER_NS});
    }
    run(50);
    CU_ASSERT_EQUAL_FATAL(answers, WATCHES);

    change_all(&writer);
    CU_ASSERT(b->streams[stream].out.length < (size_t)WATCHES * CHANGES * CONTENT_BYTES);
    arrive(); /* and the link breaks before the transport has said that it has drained */
    bench_close(b, stream);
    step(&(struct client_event){.kind = CLIENT_EVENT_LINK_DOWN, .link = link_number});
    run(3000);
    CU_ASSERT_EQUAL(client_session_state(session), CLIENT_SESSION_SAFE);
    int missed = 0;
    for (int id = 1; id <= WATCHES; id++)
        for (int i = 0; i < CHANGES; i++)
            missed += told[id][i] == 0;
    CU_ASSERT(missed > 0); /* it was too much */
    CU_ASSERT_EQUAL(resyncs, WATCHES);
    client_session_free(session);
    client_effects_release(&effects);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_torn__a_link_that_breaks_within_a_revision_loses_nothing),
    };
    return run_suite("torn", cases, sizeof cases / sizeof cases[0], argc, argv);
}
