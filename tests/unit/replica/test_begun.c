/* test_begun.c - the answer to Attach is never part of a message that waits for its turn. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"

enum { CONTENT_BYTES = 2 * STREAM_LARGE_BYTES };

static int begun_count, large_count;

static void look_at_messages(void *listener, int i, const struct replica_event *event,
                             const struct effects *out)
{
    (void)i, (void)event;
    for (uint32_t k = 0; k < out->count; k++) {
        const struct effect *e = &out->list[k];

        if (e->kind != EFFECT_SEND_STREAM || e->stream != *(uint64_t *)listener)
            continue;
        Coord__V1__SessionReply *m =
            coord__v1__session_reply__unpack(NULL, e->bytes->length, e->bytes->data);

        CU_ASSERT_PTR_NOT_NULL_FATAL(m);
        if (e->bytes->length > STREAM_LARGE_BYTES)
            large_count++;
        else if (m->items[0]->kind_case == COORD__V1__ITEM__KIND_BEGUN)
            begun_count += large_count == 0 && m->term != 0;
        coord__v1__session_reply__free_unpacked(m, NULL);
    }
}

static void test_begun__it_leaves_ahead_of_a_large_answer_to_the_same_message(void)
{
    static char content[CONTENT_BYTES + 1];
    struct cell *c = cell_new();
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Attach attach = COORD__V1__ATTACH__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;

    cell_start_all(c);
    int leader = cell_leader(c);

    memset(content, 'x', CONTENT_BYTES);
    CU_ASSERT_EQUAL_FATAL(cell_put_done(c, leader, "/large", content), COORD__V1__STATUS__OK);
    struct cell_session s = cell_session(c, leader, 1);

    attach.session = s.session;
    attach.secret = (ProtobufCBinaryData){sizeof s.secret, s.secret};
    get.path = (char *)(uintptr_t) "/large";
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    request.seq = 1;
    request.kind_case = COORD__V1__REQUEST__KIND_READ;
    request.read = &read;
    m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_ATTACH;
    m.attach = &attach;
    m.requests = (Coord__V1__Request *[]){&request};
    m.n_requests = 1;
    s.stream = cell_open(c, leader, REPLICA_STREAM_SESSION);
    c->listener = &s.stream;
    c->listen = look_at_messages;
    cell_send(c, s.stream, &m.base);
    cell_run(c, CELL_BEAT_MS);
    CU_ASSERT_EQUAL(begun_count, 1);
    CU_ASSERT_EQUAL(large_count, 1);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_begun__it_leaves_ahead_of_a_large_answer_to_the_same_message),
    };

    return run_suite("begun", cases, sizeof cases / sizeof cases[0], argc, argv);
}
