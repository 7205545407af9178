/* test_gate.c - what members and local users may ask. */
#include "coordd/byzantine/host/gate.h"
#include "tests/support/runner.h"

/* ExecuteRequests: read {status {}}, read {get {}}, and step_down {}. */
#define STATUS    "\x0a\x02\x3a\x00"
#define GET       "\x0a\x02\x0a\x00"
#define STEP_DOWN "\x1a\x00"

#define PASSES(principal, kind, bytes) passes(principal, kind, slice_of(bytes, sizeof(bytes) - 1))

static bool passes(const char *principal, enum replica_stream_kind kind, struct slice bytes)
{
    return gate_refusal(&(struct replica_event){.kind = REPLICA_EVENT_STREAM_MESSAGE,
                                                .stream_kind = kind,
                                                .principal = principal,
                                                .bytes = bytes}) == NULL;
}

static void test_gate__members_and_local_users_get_only_the_status(void)
{
    static const char *const names[] = {"member:1", "member:65535", "uid:1000"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        CU_ASSERT_TRUE(PASSES(names[i], REPLICA_STREAM_EXECUTE, STATUS));
        CU_ASSERT_FALSE(PASSES(names[i], REPLICA_STREAM_EXECUTE, GET));
        CU_ASSERT_FALSE(PASSES(names[i], REPLICA_STREAM_EXECUTE, STEP_DOWN));
        CU_ASSERT_FALSE(PASSES(names[i], REPLICA_STREAM_EXECUTE, STATUS STEP_DOWN));
        CU_ASSERT_FALSE(PASSES(names[i], REPLICA_STREAM_EXECUTE, STATUS GET));
        CU_ASSERT_FALSE(PASSES(names[i], REPLICA_STREAM_EXECUTE, STATUS "\xff"));
        CU_ASSERT_FALSE(PASSES(names[i], REPLICA_STREAM_EXECUTE, ""));
        CU_ASSERT_FALSE(PASSES(names[i], REPLICA_STREAM_SESSION, STATUS));
        CU_ASSERT_FALSE(PASSES(names[i], REPLICA_STREAM_KEEPALIVE, STATUS));
    }
}

static void test_gate__users_and_operators_pass(void)
{
    static const char *const names[] = {"alice", "operator:alice", "member://x", "member-1", "uid"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        CU_ASSERT_TRUE(PASSES(names[i], REPLICA_STREAM_EXECUTE, STEP_DOWN));
        CU_ASSERT_TRUE(PASSES(names[i], REPLICA_STREAM_SESSION, GET));
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_gate__members_and_local_users_get_only_the_status),
        TEST(test_gate__users_and_operators_pass),
    };
    return run_suite("gate", cases, sizeof cases / sizeof cases[0], argc, argv);
}
