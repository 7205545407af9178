/* test_levels.c - the feature level reaches the disks before the log. */
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

#include <CUnit/CUnit.h>

static struct cluster *c;

static const struct paxos *core(int i)
{
    return c->machines[i].paxos;
}

static void restart(int i, uint32_t level)
{
    cluster_crash(c, i);
    cluster_run(c, 2);
    c->machines[i].level = level;
    cluster_start(c, i);
}

static void order(int i, enum paxos_event_kind kind)
{
    struct paxos_event e = {.kind = kind};

    cluster_step(c, i, &e);
    cluster_run(c, 20);
}

/* Old programs found the cell. Machines 0 and 1 are upgraded, and one of them leads. */
static int begin_mixed(uint32_t old_level)
{
    int leader;

    c = cluster_new_at(3, old_level);
    CU_ASSERT_TRUE_FATAL(cluster_leader(c, 2000) >= 0);
    cluster_crash(c, 2);
    restart(0, LEVEL_LATEST);
    restart(1, LEVEL_LATEST);
    leader = cluster_leader(c, 2000);
    CU_ASSERT_TRUE_FATAL(leader >= 0);
    cluster_start(c, 2);
    cluster_run(c, 1000);
    return leader;
}

static void serve_both_levels(struct paxos_config *config)
{
    config->level_oldest = LEVEL_BEFORE;
}

static void test_levels__a_cell_opens_at_the_level_that_all_founders_know(void)
{
    for (uint32_t level = LEVEL_BEFORE; level <= LEVEL_LATEST; level++) {
        c = cluster_new_with(3, LEVEL_LATEST, serve_both_levels);
        restart(2, level);
        int leader = cluster_leader(c, 2000);
        CU_ASSERT_TRUE_FATAL(leader >= 0);
        CU_ASSERT_EQUAL(paxos_members(core(leader))->level, level);
        cluster_free(c);
    }
}

static bool lose_hellos(struct cluster *cluster, struct letter *l)
{
    (void)cluster;
    return l->message.kind == MESSAGE_HELLO;
}

/* The founder has stored the first entry and is gone when the last founder stores it. */
static void test_levels__a_founder_that_loses_its_link_does_not_lower_the_level(void)
{
    for (int is_back = 0; is_back <= 1; is_back++) {
        int leader = -1;

        c = cluster_new_with(5, LEVEL_LATEST, serve_both_levels);
        for (int ms = 0; ms < 2000 && leader < 0; ms++) {
            cluster_run(c, 1);
            for (int i = 0; i < 5; i++)
                leader = paxos_role(core(i)) == PAXOS_LEADER ? i : leader;
        }
        CU_ASSERT_TRUE_FATAL(leader >= 0);
        int slow = (leader + 1) % 5, gone = (leader + 2) % 5;
        cluster_disk(c, slow, true);
        cluster_run(c, 50);
        CU_ASSERT_FALSE(paxos_can_propose(core(leader)));
        cluster_crash(c, gone);
        cluster_run(c, 2);
        c->intercept = is_back ? lose_hellos : NULL;
        if (is_back)
            cluster_start(c, gone);
        cluster_disk(c, slow, false);
        cluster_run(c, 5);
        c->intercept = NULL;
        CU_ASSERT_EQUAL_FATAL(cluster_leader(c, 2000), leader);
        CU_ASSERT_EQUAL(paxos_members(core(leader))->level, LEVEL_LATEST);
        cluster_free(c);
    }
}

static void test_levels__no_list_before_a_quorum_has_stored_the_level(void)
{
    int leader = begin_mixed(LEVEL_BEFORE);

    cluster_disk(c, 1 - leader, true);
    order(leader, PAXOS_EVENT_RAISE);
    CU_ASSERT_FALSE(paxos_level_due(core(leader)));
    cluster_disk(c, 1 - leader, false);
    cluster_run(c, 10);
    cluster_propose_list(c, leader, paxos_members(core(leader)));
    cluster_run(c, 10);
    CU_ASSERT_EQUAL(paxos_members(core(1 - leader))->level, LEVEL_LATEST);
    cluster_free(c);
}

static void test_levels__an_old_program_has_no_vote_until_it_is_upgraded(void)
{
    int leader = begin_mixed(LEVEL_BEFORE);

    order(leader, PAXOS_EVENT_RAISE);
    cluster_crash(c, leader);
    CU_ASSERT_EQUAL(cluster_leader(c, 3000), -1);
    restart(2, LEVEL_LATEST);
    CU_ASSERT_TRUE(cluster_leader(c, 3000) >= 0);
    CU_ASSERT_EQUAL(paxos_level_stored(core(2)), LEVEL_LATEST);
    cluster_free(c);
}

static bool has_reported_an_old_peer(int i)
{
    return (c->machines[i].notes_mask >> PAXOS_NOTE_LOW_LEVEL & 1) != 0;
}

static void test_levels__only_an_old_program_is_reported_as_old(void)
{
    int leader = begin_mixed(LEVEL_BEFORE);

    order(leader, PAXOS_EVENT_RAISE);
    cluster_run(c, 5000);
    CU_ASSERT_TRUE(has_reported_an_old_peer(leader));
    restart(2, LEVEL_LATEST);
    cluster_run(c, 1000);
    c->intercept = lose_hellos;
    restart(2, LEVEL_LATEST);
    cluster_run(c, 700);
    c->intercept = NULL;
    cluster_run(c, 5000);
    CU_ASSERT_FALSE(has_reported_an_old_peer(2));
    cluster_free(c);
}

static int raise_without_the_old(void)
{
    int leader = begin_mixed(LEVEL_BEFORE);

    order(leader, PAXOS_EVENT_RAISE);
    cluster_run(c, 200);
    cluster_propose_list(c, leader, paxos_members(core(leader)));
    cluster_run(c, 10);
    return leader;
}

/* Returns the next leader. */
static int give_role(int leader, int i, enum member_role role)
{
    struct cell_config list = *paxos_members(core(leader));

    if (role == MEMBER_NONE)
        list.members[i] = (struct cell_member){0};
    list.members[i].role = role;
    cluster_propose_list(c, leader, &list);
    cluster_run(c, 100);
    leader = cluster_leader(c, 3000);
    CU_ASSERT_TRUE_FATAL(leader >= 0);
    return leader;
}

static bool never_asks_the_old(struct cluster *cluster, struct letter *l)
{
    if (l->message.kind == MESSAGE_PREPARE || l->message.kind == MESSAGE_ACCEPT)
        CU_ASSERT_FATAL(cluster->machines[l->to].level > LEVEL_BEFORE ||
                        ballot_configuration(l->message.ballot) == 0);
    return false;
}

static void test_levels__an_old_program_is_sent_no_ballot_of_a_later_configuration(void)
{
    int leader = raise_without_the_old();

    c->intercept = never_asks_the_old;
    leader = give_role(leader, cluster_join(c, leader), MEMBER_VOTER);
    restart(2, LEVEL_BEFORE);
    CU_ASSERT_TRUE(cluster_propose(c, leader, "x"));
    cluster_run(c, 1000);
    restart(2, LEVEL_LATEST);
    cluster_run(c, 2000);
    CU_ASSERT_TRUE(cluster_applied(c, 2, "x"));
    cluster_free(c);
}

static void test_levels__a_removed_founder_without_a_state_halts(void)
{
    int leader = raise_without_the_old();

    cluster_crash(c, 2);
    (void)give_role(give_role(leader, 2, MEMBER_LEAVING), 2, MEMBER_NONE);
    c->machines[2].floor = 3; /* behind the founding, and without a checkpoint */
    for (int start = 0; start < 2; start++) {
        restart(2, LEVEL_LATEST);
        cluster_run(c, 1000);
        CU_ASSERT_PTR_NOT_NULL(c->machines[2].halted);
    }
    cluster_free(c);
}

static void test_levels__a_hold_spreads_and_lasts_until_the_level_rises(void)
{
    int leader = begin_mixed(LEVEL_BEFORE);

    order(1 - leader, PAXOS_EVENT_HOLD);
    cluster_crash(c, 1 - leader);
    restart(leader, LEVEL_LATEST);
    CU_ASSERT_TRUE(paxos_level_on_hold(core(leader)));
    CU_ASSERT_EQUAL(paxos_level_stored(core(leader)), LEVEL_BEFORE);
    order(leader, PAXOS_EVENT_RAISE);
    CU_ASSERT_FALSE(paxos_level_on_hold(core(leader)));
    cluster_free(c);
}

static void test_levels__an_old_program_gets_no_row_of_a_higher_level(void)
{
    for (uint32_t old_level = LEVEL_BEFORE; old_level < LEVEL_LATEST; old_level++) {
        int leader = begin_mixed(old_level);

        order(leader, PAXOS_EVENT_RAISE);
        cluster_propose_list(c, leader, paxos_members(core(leader)));
        CU_ASSERT_TRUE(cluster_propose(c, leader, "x"));
        cluster_run(c, 1000);
        restart(2, old_level);
        cluster_run(c, 1000);
        CU_ASSERT_EQUAL(paxos_members(core(leader))->level, LEVEL_LATEST);
        CU_ASSERT_EQUAL(paxos_level_stored(core(2)), old_level);
        CU_ASSERT_FALSE(cluster_applied(c, 2, "x"));
        restart(2, LEVEL_LATEST);
        cluster_run(c, 2000);
        CU_ASSERT_TRUE(cluster_applied(c, 2, "x"));
        CU_ASSERT_EQUAL(paxos_level_stored(core(2)), LEVEL_LATEST);
        cluster_free(c);
    }
}

static int accepts_for_old_count;

static bool count_accepts_for_old(struct cluster *cluster, struct letter *l)
{
    (void)cluster;
    accepts_for_old_count += l->to == 2 && l->message.kind == MESSAGE_ACCEPT;
    return false;
}

/* The next entry may be one that the old program cannot read. */
static void test_levels__an_old_program_is_sent_no_accept_once_the_level_is_stored(void)
{
    int leader = begin_mixed(LEVEL_BEFORE);

    order(leader, PAXOS_EVENT_RAISE);
    CU_ASSERT_EQUAL(ballot_configuration(c->machines[leader].promised), 0);
    c->intercept = count_accepts_for_old;
    cluster_propose_list(c, leader, paxos_members(core(leader)));
    cluster_run(c, 100);
    CU_ASSERT_EQUAL(paxos_members(core(leader))->level, LEVEL_LATEST);
    CU_ASSERT_EQUAL(accepts_for_old_count, 0);
    cluster_free(c);
}

/* A majority that stored the previous level does not count for the next one. */
static void test_levels__a_list_keeps_its_level_until_a_quorum_has_stored_the_next(void)
{
    int leader = begin_mixed(LEVEL_BEFORE);

    cluster_disk(c, 1 - leader, true);
    order(leader, PAXOS_EVENT_RAISE);
    CU_ASSERT_FALSE(paxos_level_due(core(leader)));
    cluster_disk(c, 1 - leader, false);
    cluster_run(c, 10);
    CU_ASSERT_TRUE(paxos_level_due(core(leader)));
    CU_ASSERT_EQUAL(paxos_members(core(leader))->level, LEVEL_BEFORE);
    cluster_free(c);
}

static void test_levels__a_released_hold_does_not_return_with_an_absent_member(void)
{
    c = cluster_new_at(3, LEVEL_LATEST);
    CU_ASSERT_TRUE_FATAL(cluster_leader(c, 2000) >= 0);
    for (int round = 0; round < 2; round++) {
        order(1, PAXOS_EVENT_HOLD);
        CU_ASSERT_TRUE(paxos_level_on_hold(core(2)));
        cluster_crash(c, 2);
        order(0, PAXOS_EVENT_RAISE);
        cluster_start(c, 2);
        cluster_run(c, 1000);
        for (int i = 0; i < 3; i++)
            CU_ASSERT_FALSE(paxos_level_on_hold(core(i)));
    }
    cluster_free(c);
}

static struct message first_hello;

/* The copy asks for no answer, because the exchange that follows a question would correct it. */
static bool copy_first_hello_of_joiner(struct cluster *cluster, struct letter *l)
{
    enum { ASKS_AT = 3 * 4 + 1 };

    if (l->from == cluster->founders && l->message.kind == MESSAGE_HELLO &&
        first_hello.hello == NULL) {
        first_hello = (struct message){.kind = MESSAGE_HELLO,
                                       .hello = blob_copy(blob_slice(l->message.hello))};
        first_hello.hello->data[ASKS_AT] = 0;
    }
    return false;
}

static void test_levels__an_outdated_hello_that_arrives_last_is_corrected(void)
{
    struct paxos_peer peer;

    c = cluster_new_at(3, LEVEL_LATEST);
    int leader = cluster_leader(c, 2000);
    CU_ASSERT_TRUE_FATAL(leader >= 0);
    c->intercept = copy_first_hello_of_joiner;
    int joiner = cluster_join(c, leader);
    cluster_run(c, 2000); /* all agree, and nobody repeats its Hello */
    cluster_feed(c, joiner, leader, &first_hello);
    paxos_peer(core(leader), (uint32_t)joiner + 1, &peer);
    CU_ASSERT_FALSE(peer.has_state);
    cluster_run(c, 1000);
    paxos_peer(core(leader), (uint32_t)joiner + 1, &peer);
    CU_ASSERT_TRUE(peer.ready);
    message_release(&first_hello);
    cluster_free(c);
}

static const struct test_case cases[] = {
    TEST(test_levels__a_cell_opens_at_the_level_that_all_founders_know),
    TEST(test_levels__a_founder_that_loses_its_link_does_not_lower_the_level),
    TEST(test_levels__no_list_before_a_quorum_has_stored_the_level),
    TEST(test_levels__only_an_old_program_is_reported_as_old),
    TEST(test_levels__an_old_program_has_no_vote_until_it_is_upgraded),
    TEST(test_levels__an_old_program_is_sent_no_ballot_of_a_later_configuration),
    TEST(test_levels__a_removed_founder_without_a_state_halts),
    TEST(test_levels__a_hold_spreads_and_lasts_until_the_level_rises),
    TEST(test_levels__an_old_program_gets_no_row_of_a_higher_level),
    TEST(test_levels__an_old_program_is_sent_no_accept_once_the_level_is_stored),
    TEST(test_levels__a_list_keeps_its_level_until_a_quorum_has_stored_the_next),
    TEST(test_levels__a_released_hold_does_not_return_with_an_absent_member),
    TEST(test_levels__an_outdated_hello_that_arrives_last_is_corrected),
};

int main(int argc, char **argv)
{
    return run_suite("levels", cases, sizeof cases / sizeof *cases, argc, argv);
}
