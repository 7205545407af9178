/* test_wording.c - clients are told which limit they exceeded; stored answers keep their text. */
#include <string.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"
#include "tests/unit/replica/message.h"

/* `count` times `piece` after a slash; valid until the next call. */
static char *repeated(const char *piece, size_t count)
{
    static char text[STATE_CONTENT_BYTES_HARD + 2] = "/";
    size_t length = strlen(piece);

    for (size_t i = 0; i < count; i++)
        memcpy(text + 1 + i * length, piece, length + 1);
    return text;
}

static void expect_answer(struct bench *b, uint64_t stream, uint64_t seq, const char *message)
{
    Coord__V1__SessionReply *reply = bench_replies(b, stream);
    const Coord__V1__Answer *answer = bench_answered(reply, seq, false);

    CU_ASSERT_PTR_NOT_NULL_FATAL(answer);
    CU_ASSERT_STRING_EQUAL(answer->message, message);
    coord__v1__session_reply__free_unpacked(reply, NULL);
}

static void expect_too_large(const Coord__V1__ExecuteRequest *request, const char *message)
{
    struct bench *b = bench_new(1);
    uint64_t stream = bench_open(b, REPLICA_STREAM_EXECUTE);

    bench_send(b, stream, &request->base);
    Coord__V1__Answer *answer = bench_answer(b, stream);
    CU_ASSERT_EQUAL(answer->status, COORD__V1__STATUS__TOO_LARGE);
    CU_ASSERT_STRING_EQUAL(answer->message, message);
    coord__v1__answer__free_unpacked(answer, NULL);
    bench_free(b);
}

static void expect_path_refused(char *path, const char *message)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    struct message_execute_put m;

    message_execute_put_init(&m, path, "");
    expect_too_large(&m.request, message);
    get.path = path;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    m.request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    m.request.read = &read;
    expect_too_large(&m.request, message);
}

static void test_wording__reads_and_writes_name_the_limits_of_a_path(void)
{
    expect_path_refused(repeated("a", 1024), "path: too long; the limit is 1024 bytes per path");
    expect_path_refused(repeated("a", 256),
                        "path: a component is too long; the limit is 255 bytes per component");
    expect_path_refused(repeated("a/a", 64), "path: too many levels; the limit is 64 levels");
}

static void test_wording__a_transaction_names_its_limits_and_the_failed_part(void)
{
    Coord__V1__Transaction t = COORD__V1__TRANSACTION__INIT;
    Coord__V1__Change change = COORD__V1__CHANGE__INIT, *changes[LIMIT_TRANSACTION_PARTS + 1];
    struct message_execute_put m;

    message_execute_put_init(&m, "/a", repeated("x", STATE_CONTENT_BYTES_HARD));
    change.op_case = COORD__V1__CHANGE__OP_PUT;
    change.put = &m.put.put;
    for (size_t i = 0; i <= LIMIT_TRANSACTION_PARTS; i++)
        changes[i] = &change;
    t.changes = changes;
    m.put.write.op_case = COORD__V1__WRITE__OP_TRANSACTION;
    m.put.write.transaction = &t;
    t.n_changes = 1;
    expect_too_large(&m.request, "part 1: content: too large; the limit is 262144 bytes per node");
    change.put->content.len = 20000;
    t.n_changes = LIMIT_TRANSACTION_PARTS;
    expect_too_large(&m.request,
                     "content: too large in total; the limit is 2097152 bytes per transaction");
    t.n_changes++;
    expect_too_large(&m.request,
                     "transaction: too many parts; the limit is 128 checks and changes");
}

static void test_wording__a_retry_names_the_limit_and_the_stored_answer_does_not(void)
{
    struct bench *b = bench_new(1);
    struct bench_session s = bench_session(b, 1);
    struct message_put m;
    struct slice kept;

    message_put_init(&m, "/a", repeated("x", LIMIT_CONTENT_BYTES));
    for (int attempt = 0; attempt < 2; attempt++) {
        bench_write(b, s.stream, 1, &m.write);
        expect_answer(b, s.stream, 1, "content: too large; the limit is 262144 bytes per node");
    }
    CU_ASSERT_FATAL(state_session_seq(replica_state(b->replica), s.session, 1, &kept) ==
                    STATE_SEQ_ANSWERED);
    Coord__V1__Answer *stored = coord__v1__answer__unpack(NULL, kept.length, kept.data);
    CU_ASSERT_STRING_EQUAL(stored->message, "content: too large");
    coord__v1__answer__free_unpacked(stored, NULL);
    bench_free(b);
}

/* With the disk stuck, the writes share a few log entries. */
static void test_wording__the_quotas_of_a_session_are_named(void)
{
    struct bench *b = bench_new(1);
    struct bench_session s = bench_session(b, 1);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;
    char root[] = "/";
    uint64_t seq = 0;

    create.path = acquire.path = root;
    create.ephemeral = create.sequential = true;
    write.op_case = COORD__V1__WRITE__OP_CREATE;
    write.create = &create;
    b->disk_stuck = true;
    while (seq <= LIMIT_SESSION_EPHEMERALS)
        bench_write(b, s.stream, ++seq, &write);
    bench_unstick(b);
    expect_answer(b, s.stream, seq,
                  "ephemeral: the session has too many such nodes; the limit is 1024 ephemeral "
                  "nodes per session");

    acquire.mode = COORD__V1__LOCK_MODE__LOCK_SHARED;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &acquire;
    b->disk_stuck = true;
    while (acquire.handle++ <= LIMIT_SESSION_LOCKS)
        bench_write(b, s.stream, ++seq, &write);
    bench_unstick(b);
    expect_answer(
        b, s.stream, seq,
        "session: holds or waits for too many locks; the limit is 1024 locks per session");
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_wording__reads_and_writes_name_the_limits_of_a_path),
        TEST(test_wording__a_transaction_names_its_limits_and_the_failed_part),
        TEST(test_wording__a_retry_names_the_limit_and_the_stored_answer_does_not),
        TEST(test_wording__the_quotas_of_a_session_are_named),
    };
    return run_suite("wording", cases, sizeof cases / sizeof cases[0], argc, argv);
}
