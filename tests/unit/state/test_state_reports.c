/* test_state_reports.c - what the state tells the server: lock statistics, audit entries, and the
 * cost and the rights of the commands that only a server issues. */
#include "coordd/state/acl.h"
#include "coordd/state/command.h"
#include "coordd/state/lock.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

static void test_reports__statistics_count_claims_and_ignore_a_standby_s_wait(void)
{
    struct lab l;
    lab_init(&l);
    uint64_t a = lab_open(&l, 1), b = lab_open(&l, 2);
    CU_ASSERT(lab_create(&l, 0, "/lead", "") == ERR_OK && lab_create(&l, 0, "/lock", "") == ERR_OK);
    CU_ASSERT_EQUAL(lab_campaign(&l, a, 1, "/lead", "a"), ERR_OK);
    CU_ASSERT_EQUAL(lab_campaign(&l, b, 1, "/lead", "b"), LAB_WAITS);
    CU_ASSERT_EQUAL(lab_acquire(&l, a, 2, "/lock"), ERR_OK);
    CU_ASSERT(state_locks(l.state).holders == 2 && state_locks(l.state).waiters == 1);
    CU_ASSERT_EQUAL(lock_oldest_wait_ms(l.state), 0);
    CU_ASSERT_EQUAL(lab_acquire(&l, b, 2, "/lock"), LAB_WAITS);
    CU_ASSERT_EQUAL(lock_oldest_wait_ms(l.state), l.time_ms);
    lab_release(&l);
}

static void test_reports__only_a_write_that_succeeds_is_audited(void)
{
    struct lab l;
    lab_init(&l);
    l.principal = "ann";
    l.out.audits_writes = true;
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/a", ""), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(l.out.audits_count, 1);
    CU_ASSERT_EQUAL(l.out.audits[0].kind, STATE_AUDIT_WRITE);
    CU_ASSERT_EQUAL(l.out.audits[0].revision, state_revision(l.state));
    CU_ASSERT_NOT_EQUAL(lab_create(&l, 0, "/a", ""), ERR_OK);
    CU_ASSERT_EQUAL(l.out.audits_count, 0);
    lab_release(&l);
}

/* With default arguments; valid until the next call. */
static const Coord__V1__Command *command_named(const char *name)
{
    static max_align_t arguments[64];
    static Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(c.base.descriptor, name);
    protobuf_c_message_init(field->descriptor, arguments);
    c.op_case = field->id;
    c.create = (void *)arguments;
    return &c;
}

static void count_touch(void *count, struct slice path, bool now)
{
    (void)path;
    (void)now;
    ++*(int *)count;
}

static void test_reports__housekeeping_waits_for_no_cache_and_needs_no_right(void)
{
    static const char *const light[] = {"compare_states",
                                        "add_revocations",
                                        "begin_caching",
                                        "drop_witness",
                                        "hand_over",
                                        "keep_clock",
                                        NULL};
    static const char *const uncached[] = {"zookeeper_import", "zookeeper_reap", "zookeeper_write",
                                           NULL};
    static const char *const unguarded[] = {"end_lock_delay", "drop_witness", "zookeeper_reap",
                                            NULL};
    struct lab l;
    int touched = 0;
    lab_init(&l);
    CU_ASSERT_EQUAL(lab_allow(&l, "/", ACL_READ), ERR_OK);
    for (const char *const *name = light; *name != NULL; name++) {
        CU_ASSERT_EQUAL(state_command_weight(l.state, command_named(*name)), 0);
        CU_ASSERT(state_write_set(l.state, command_named(*name), count_touch, &touched));
    }
    for (const char *const *name = uncached; *name != NULL; name++)
        CU_ASSERT(state_write_set(l.state, command_named(*name), count_touch, &touched));
    CU_ASSERT_EQUAL(touched, 0);
    for (const char *const *name = unguarded; *name != NULL; name++) {
        struct step step;
        step_begin(&step, l.state, &l.out, command_named(*name), 0);
        CU_ASSERT_EQUAL(command_authorize(&step), ERR_OK);
    }
    lab_release(&l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_reports__statistics_count_claims_and_ignore_a_standby_s_wait),
        TEST(test_reports__only_a_write_that_succeeds_is_audited),
        TEST(test_reports__housekeeping_waits_for_no_cache_and_needs_no_right),
    };
    return run_suite("state_reports", cases, sizeof cases / sizeof cases[0], argc, argv);
}
