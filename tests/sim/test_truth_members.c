/* The consensus checker, given changes of voters that are wrong on purpose.
 * The founders are 1 to 5; the tests make 4, 5 and 6 the voters. */
#include <string.h>

#include "coordd/paxos/ballot.h"
#include "tests/sim/truth.h"
#include "tests/support/runner.h"

enum { OLD_BALLOT = 65537 };
#define NEW_BALLOT (ballot_base(1) + ballot_make(2, 4))

static struct journal journal;
static struct truth truth;
static struct disk disk; /* stands for every member's */

static void begin(void)
{
    static const int64_t now_ns;
    journal_init(&journal, &now_ns, NULL);
    truth_init(&truth, &journal, 5);
    disk.level = LEVEL_MEMBERS;
}

/* `failure` is a part of the expected message, or NULL. */
static void end(const char *failure)
{
    CU_ASSERT_EQUAL(journal.verdict, failure == NULL ? VERDICT_OK : VERDICT_SAFETY);
    CU_ASSERT_TRUE(failure == NULL || strstr(journal.what, failure) != NULL);
    truth_release(&truth);
}

/* Each member that `ids` names by a digit accepts the value in the first open slot. */
static void accept(const char *ids, uint64_t ballot, uint32_t kind, struct buffer *value)
{
    struct log_entry row = {.slot = truth.prefix + 1,
                            .ballot = ballot,
                            .kind = kind,
                            .value = blob_copy(buffer_slice(value))};
    for (; *ids != '\0'; ids++)
        truth_writes(&truth, (uint32_t)(*ids - '0'), &disk,
                     &(struct disk_job){.entries = &row, .entries_count = 1});
    blob_unref(row.value);
    buffer_release(value);
}

static void barrier(const char *ids, uint64_t ballot)
{
    struct buffer value = BUFFER_INIT;
    buffer_put_u64(&value, ballot);
    accept(ids, ballot, ENTRY_LEADER_START, &value);
}

/* A list of configuration 1. `roles` by id: V is a voter, L a learner, - is not listed. */
static void list(const char *ids, uint64_t ballot, uint64_t version, const char *roles)
{
    struct cell_config c = {
        .epoch = 1, .version = version, .configuration = 1, .level = LEVEL_MEMBERS, .next_id = 7};
    struct buffer value = BUFFER_INIT;
    for (uint32_t i = 0; roles[i] != '\0'; i++)
        if (roles[i] != '-')
            c.members[i] =
                (struct cell_member){.id = i + 1,
                                     .incarnation = 1,
                                     .role = roles[i] == 'V' ? MEMBER_VOTER : MEMBER_LEARNER};
    cell_encode(&c, &value);
    accept(ids, ballot, ENTRY_MEMBERS, &value);
}

static void begin_with_new_voters(void)
{
    begin();
    barrier("123", OLD_BALLOT);
    list("123", OLD_BALLOT, 1, "LLLVVV");
    CU_ASSERT_EQUAL(truth.list.configuration, 1);
}

static void test_truth__only_the_voters_of_a_ballot_count(void)
{
    begin_with_new_voters();
    barrier("1234", NEW_BALLOT);
    CU_ASSERT_EQUAL(truth.prefix, 2);
    barrier("6", NEW_BALLOT);
    CU_ASSERT_EQUAL(truth.prefix, 3);
    end(NULL);
}

static void test_truth__a_list_on_another_version_is_void(void)
{
    begin_with_new_voters();
    barrier("45", NEW_BALLOT);
    list("45", NEW_BALLOT, 1, "-LLVVV");
    CU_ASSERT_EQUAL(truth.prefix, 4);
    CU_ASSERT_FALSE(truth_is_removed(&truth, 1));
    end(NULL);
}

static void test_truth__a_slot_chosen_by_former_voters_is_found(void)
{
    begin_with_new_voters();
    barrier("123", OLD_BALLOT);
    end("behind the change");
}

static void test_truth__a_promise_before_the_change_is_applied_is_found(void)
{
    begin_with_new_voters();
    truth_applied(&truth, 4, 2);
    truth_applied(&truth, 5, 1);
    for (uint32_t id = 4; id <= 5; id++)
        truth_writes(&truth, id, &disk, &(struct disk_job){.promise = NEW_BALLOT});
    end("member 5 promises");
}

static void test_truth__a_leader_without_a_vote_is_found(void)
{
    begin_with_new_voters();
    truth_leads(&truth, 1, OLD_BALLOT);
    truth_leads(&truth, 2, NEW_BALLOT);
    end("member 2 leads");
}

static void test_truth__a_removed_id_that_returns_is_found(void)
{
    begin_with_new_voters();
    barrier("45", NEW_BALLOT);
    list("45", NEW_BALLOT, 2, "-LLVVV");
    list("45", NEW_BALLOT, 3, "LLLVVV");
    end("slot 5 reuses an id");
}

static void test_truth__a_voter_dropped_at_once_is_found(void)
{
    begin();
    barrier("123", OLD_BALLOT);
    list("123", OLD_BALLOT, 1, "-LLVVV");
    end("drops a voter");
}

static void test_truth__a_voter_dropped_before_the_barrier_is_found(void)
{
    begin_with_new_voters();
    list("45", NEW_BALLOT, 2, "-LLVVV");
    end("precedes the first barrier");
}

static void test_truth__a_list_on_a_disk_of_level_1_is_found(void)
{
    begin();
    barrier("123", OLD_BALLOT);
    disk.level = 0;
    list("4", OLD_BALLOT, 1, "LLLVVV");
    end("before its disk");
}

static void test_truth__a_list_before_a_majority_has_the_level_is_found(void)
{
    begin();
    list("1", OLD_BALLOT, 1, "LLLVVV");
    end("before a majority");
}

static void test_truth__a_list_of_another_leader_than_the_barrier_is_found(void)
{
    begin();
    barrier("123", OLD_BALLOT + 1);
    list("5", OLD_BALLOT, 1, "LLLVVV");
    list("345", OLD_BALLOT + 2, 1, "LLLVVV");
    end("another leader");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_truth__only_the_voters_of_a_ballot_count),
        TEST(test_truth__a_list_on_another_version_is_void),
        TEST(test_truth__a_slot_chosen_by_former_voters_is_found),
        TEST(test_truth__a_promise_before_the_change_is_applied_is_found),
        TEST(test_truth__a_leader_without_a_vote_is_found),
        TEST(test_truth__a_removed_id_that_returns_is_found),
        TEST(test_truth__a_voter_dropped_at_once_is_found),
        TEST(test_truth__a_voter_dropped_before_the_barrier_is_found),
        TEST(test_truth__a_list_on_a_disk_of_level_1_is_found),
        TEST(test_truth__a_list_before_a_majority_has_the_level_is_found),
        TEST(test_truth__a_list_of_another_leader_than_the_barrier_is_found),
    };
    return run_suite("sim_truth_members", cases, sizeof cases / sizeof cases[0], argc, argv);
}
