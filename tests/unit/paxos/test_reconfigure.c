/* test_reconfigure.c - changes of voters, one story for each rule. */
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

#include <CUnit/CUnit.h>

static struct cluster *c;

static const struct paxos *core(int i)
{
    return c->machines[i].paxos;
}

enum { FOUNDERS = 0x07, NEWCOMERS = 0x38, MACHINES = 6 };

static void hand_over(int from, int to)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_HAND_OVER, .from = (uint32_t)to + 1};

    if (from != to)
        cluster_step(c, from, &e);
    CU_ASSERT_EQUAL_FATAL(cluster_leader(c, 2000), to);
}

/* Machines 0 to 2 vote, 0 leads, and 3 to 5 are learners. */
static void begin(void)
{
    c = cluster_new_at(3, LEVEL_LATEST);
    hand_over(cluster_leader(c, 2000), 0);
    while (c->count < MACHINES)
        (void)cluster_join(c, 0);
}

static struct cell_config with_voters(int leader, uint32_t voters)
{
    struct cell_config list = *paxos_members(core(leader));

    for (int i = 0; i < MACHINES; i++) {
        if ((voters >> i & 1) != 0)
            list.members[i].role = MEMBER_VOTER;
        else if (list.members[i].role == MEMBER_VOTER)
            list.members[i].role = MEMBER_LEAVING;
    }
    return list;
}

static void change(int leader, uint32_t voters)
{
    struct cell_config list = with_voters(leader, voters);

    cluster_propose_list(c, leader, &list);
}

static int expect_leader(uint32_t among, uint32_t configuration, int ms)
{
    int leader = cluster_leader(c, ms);

    CU_ASSERT_TRUE_FATAL(leader >= 0 && (among >> leader & 1) != 0);
    CU_ASSERT_EQUAL_FATAL(ballot_configuration(paxos_ballot(core(leader))), configuration);
    return leader;
}

static void each(uint32_t mask, void (*act)(struct cluster *, int))
{
    for (int i = 0; i < MACHINES; i++)
        if ((mask >> i & 1) != 0)
            act(c, i);
}

static uint32_t lost_kinds;

static bool by_kind(struct cluster *cluster, struct letter *l)
{
    (void)cluster;
    return (lost_kinds >> l->message.kind & 1) != 0;
}

static void lose(uint32_t kinds)
{
    lost_kinds = kinds;
    c->intercept = by_kind;
}

static void test_reconfigure__any_voters_follow_any_without_waiting_for_a_lease(void)
{
    static const uint32_t steps[] = {0x1f, NEWCOMERS, 0x02, 0x01, 0x3f, FOUNDERS};
    int leader = 0;

    begin();
    for (uint32_t n = 0; n < sizeof steps / sizeof *steps; n++) {
        char value[] = {(char)('a' + n), '\0'};

        change(leader, steps[n]);
        leader = expect_leader(steps[n], n + 1, 30);
        CU_ASSERT_TRUE(cluster_propose(c, leader, value));
        cluster_run(c, 100);
        CU_ASSERT_EQUAL(cluster_applied_by(c, value), MACHINES);
    }
    cluster_free(c);
}

static void test_reconfigure__learners_do_not_count_or_stand(void)
{
    begin();
    each(0x06, cluster_crash);
    CU_ASSERT_TRUE(cluster_propose(c, 0, "x"));
    cluster_run(c, 400);
    CU_ASSERT_EQUAL(cluster_leader(c, 3000), -1);
    CU_ASSERT_EQUAL(cluster_applied_by(c, "x"), 0);
    cluster_free(c);
}

static void test_reconfigure__nothing_is_proposed_behind_a_change(void)
{
    begin();
    change(0, NEWCOMERS);
    CU_ASSERT_FALSE(cluster_propose(c, 0, "x"));
    CU_ASSERT_FALSE(paxos_can_change(core(0)));
    cluster_free(c);
}

static void test_reconfigure__the_lease_ends_in_the_step_that_chooses(void)
{
    struct message accepted = {.kind = MESSAGE_ACCEPTED};
    struct paxos_event e = {
        .kind = PAXOS_EVENT_MESSAGE, .from = 2, .incarnation = 2, .message = &accepted};
    struct paxos_effects out;

    begin();
    for (int t = 0; t < 100 && !paxos_lease_valid(core(0), c->now_ns + 10 * NS_PER_MS); t++)
        cluster_run(c, 1);
    lose(1u << MESSAGE_ACCEPTED);
    change(0, NEWCOMERS);
    cluster_run(c, 5);
    accepted.ballot = paxos_ballot(core(0));
    accepted.held = paxos_last_slot(core(0));
    CU_ASSERT_TRUE(paxos_lease_valid(core(0), c->now_ns));
    paxos_effects_init(&out);
    paxos_step(c->machines[0].paxos, &e, &out);
    CU_ASSERT_EQUAL(paxos_chosen(core(0)), accepted.held);
    CU_ASSERT_FALSE(paxos_lease_valid(core(0), c->now_ns));
    paxos_effects_release(&out);
    cluster_free(c);
}

static void test_reconfigure__a_candidate_finishes_a_change_that_it_finds(void)
{
    uint64_t slot;

    begin();
    change(0, NEWCOMERS);
    slot = paxos_last_slot(core(0));
    cluster_run(c, 1);
    cluster_crash(c, 0);
    while (paxos_chosen(core(1)) < slot && c->now_ns < 10 * NS_PER_S)
        cluster_run(c, 1);
    CU_ASSERT_EQUAL(paxos_last_slot(core(1)), slot);
    (void)expect_leader(NEWCOMERS, 1, 2000);
    cluster_free(c);
}

static void test_reconfigure__a_deposed_leaders_change_stays_dead(void)
{
    int leader;

    begin();
    cluster_isolate(c, 0);
    CU_ASSERT_TRUE(cluster_propose(c, 0, "x"));
    change(0, NEWCOMERS); /* behind the slot of the next barrier */
    leader = expect_leader(0x06, 0, 2000);
    cluster_run(c, 1000);
    cluster_crash(c, leader);
    cluster_heal(c);
    (void)expect_leader(FOUNDERS, 0, 3000);
    cluster_free(c);
}

static void test_reconfigure__new_voters_fetch_the_change_from_the_old(void)
{
    begin();
    each(NEWCOMERS, cluster_crash);
    change(0, NEWCOMERS);
    CU_ASSERT_EQUAL(cluster_leader(c, 2000), -1);
    cluster_crash(c, 0);
    CU_ASSERT_PTR_NULL(c->machines[1].halted);
    each(NEWCOMERS, cluster_start);
    (void)expect_leader(NEWCOMERS, 1, 2000);
    cluster_free(c);
}

static void test_reconfigure__no_promise_before_the_change_is_applied(void)
{
    begin();
    each(0x30, cluster_crash);
    change(0, NEWCOMERS);
    cluster_run(c, 100);
    lose(1u << MESSAGE_FETCHED);
    each(0x30, cluster_start);
    CU_ASSERT_EQUAL(cluster_leader(c, 2000), -1);
    CU_ASSERT_EQUAL(ballot_configuration(paxos_promised(core(4))), 0);
    lose(0);
    (void)expect_leader(NEWCOMERS, 1, 8000);
    cluster_free(c);
}

static void test_reconfigure__the_power_of_all_fails_at_any_moment(void)
{
    for (int ms = 1; ms < 14; ms++) {
        begin();
        change(0, 0x1f);
        cluster_run(c, ms);
        each(FOUNDERS | NEWCOMERS, cluster_crash);
        cluster_run(c, 2);
        each(FOUNDERS | NEWCOMERS, cluster_start);
        (void)expect_leader(0x1f, 1, 3000);
        cluster_free(c);
    }
}

/* Machine 2 has dead rows of a high round. The newcomers, who never saw that round, choose other
 * values for those slots. */
static void test_reconfigure__a_later_configuration_outweighs_any_round(void)
{
    int leader;

    begin();
    each(0x18, cluster_isolate);
    for (int n = 0; n < 5; n++)
        hand_over(n % 3, (n + 1) % 3);
    cluster_isolate(c, 2);
    while (cluster_propose(c, 2, "dead"))
        cluster_run(c, 1);
    change(expect_leader(0x03, 0, 2000), 0x1c);
    cluster_run(c, 100);
    c->machines[3].cut_mask = c->machines[4].cut_mask = 0;
    leader = expect_leader(0x18, 1, 3000);
    CU_ASSERT_TRUE(cluster_propose(c, leader, "chosen"));
    cluster_run(c, 3);
    CU_ASSERT_TRUE(cluster_applied(c, leader, "chosen"));
    cluster_crash(c, leader);
    cluster_heal(c);
    (void)expect_leader(0x1c, 1, 5000);
    cluster_run(c, 500);
    CU_ASSERT_TRUE(cluster_applied(c, 2, "chosen"));
    CU_ASSERT_EQUAL(cluster_applied_by(c, "dead"), 0);
    cluster_free(c);
}

/* Lets a fetch bring its entries up to the first batch, and nothing after that. */
static bool fetch_one_batch(struct cluster *cluster, struct letter *l)
{
    struct message *m = &l->message;

    if (l->to != 4 || m->kind != MESSAGE_FETCHED)
        return false;
    while (m->entries_count > 0 && m->entries[m->entries_count - 1].kind != ENTRY_BATCH)
        blob_unref(m->entries[--m->entries_count].value);
    return cluster_applied(cluster, 4, "missed");
}

/* Otherwise a recovery would discard it, because its ballot is below the barrier before it. */
static void test_reconfigure__the_disk_shows_that_the_last_fetched_row_is_chosen(void)
{
    struct member_record record;

    begin();
    cluster_crash(c, 4);
    hand_over(0, 1);
    CU_ASSERT_TRUE(cluster_propose(c, 1, "missed"));
    uint64_t slot = paxos_last_slot(core(1)), ballot = paxos_promised(core(1));
    cluster_run(c, 100);
    change(1, NEWCOMERS);
    cluster_run(c, 1000);
    c->intercept = fetch_one_batch;
    cluster_start(c, 4);
    cluster_run(c, 2000);
    CU_ASSERT_EQUAL(paxos_last_slot(core(4)), slot);
    CU_ASSERT_TRUE(c->machines[4].log[slot - 1].ballot < ballot);
    CU_ASSERT_TRUE_FATAL(member_record_decode(blob_slice(c->machines[4].record), &record));
    CU_ASSERT_EQUAL(record.chosen, slot);
    cluster_free(c);
}

static void test_reconfigure__a_leader_takes_no_fetched_value(void)
{
    struct message fetched = {.kind = MESSAGE_FETCHED};
    struct log_entry other = {.kind = ENTRY_BATCH, .value = blob_copy(slice_of_string("other"))};

    begin();
    lose(1u << MESSAGE_ACCEPTED);
    CU_ASSERT_TRUE(cluster_propose(c, 0, "own"));
    other.slot = paxos_last_slot(core(0));
    CU_ASSERT_TRUE(message_add(&fetched, &other));
    cluster_feed(c, 1, 0, &fetched);
    cluster_run(c, 100);
    CU_ASSERT_EQUAL(cluster_applied_by(c, "own"), 0);
    blob_unref(other.value);
    message_release(&fetched);
    cluster_free(c);
}

static void test_reconfigure__a_list_on_another_version_is_void(void)
{
    struct buffer bytes = BUFFER_INIT;
    struct cell_config list;

    begin();
    list = *paxos_members(core(0));
    cell_encode(&list, &bytes);
    CU_ASSERT_EQUAL(cell_apply(&list, buffer_slice(&bytes)), CELL_VOID);
    list.version--;
    for (size_t length = 0; length < bytes.length; length++)
        CU_ASSERT_EQUAL(cell_apply(&list, slice_of(bytes.data, length)), CELL_VOID);
    CU_ASSERT_EQUAL(cell_apply(&list, buffer_slice(&bytes)), CELL_SAME_VOTERS);
    buffer_release(&bytes);
    cluster_free(c);
}

static void test_reconfigure__removed_members_halt_at_every_start(void)
{
    struct cell_config list;
    int leader;

    begin();
    cluster_crash(c, 2);
    change(0, NEWCOMERS);
    leader = expect_leader(NEWCOMERS, 1, 100);
    list = *paxos_members(core(leader));
    list.members[1] = list.members[2] = (struct cell_member){0};
    cluster_propose_list(c, leader, &list);
    cluster_run(c, 100);
    cluster_start(c, 2);
    cluster_run(c, 10);
    CU_ASSERT_PTR_NULL(c->machines[0].halted);
    CU_ASSERT_PTR_NOT_NULL(c->machines[1].halted);
    CU_ASSERT_PTR_NOT_NULL(c->machines[2].halted);
    each(FOUNDERS | NEWCOMERS, cluster_crash);
    cluster_start(c, 2);
    CU_ASSERT_PTR_NOT_NULL(c->machines[2].halted);
    cluster_free(c);
}

static void test_reconfigure__a_wiped_member_gets_no_vote_back(void)
{
    begin();
    cluster_wipe(c, 1);
    cluster_run(c, 1000);
    cluster_crash(c, 2);
    CU_ASSERT_TRUE(cluster_propose(c, 0, "x"));
    cluster_run(c, 300);
    CU_ASSERT_EQUAL(cluster_applied_by(c, "x"), 0);
    CU_ASSERT_PTR_NOT_NULL(c->machines[1].halted);
    cluster_free(c);
}

static void test_reconfigure__a_server_of_an_earlier_founding_removes_nobody(void)
{
    begin();
    each(FOUNDERS | NEWCOMERS, cluster_crash);
    cluster_run(c, 2);
    for (int i = 0; i < MACHINES; i++)
        c->machines[i].applied_count = 0;
    each(FOUNDERS, cluster_wipe);
    (void)expect_leader(FOUNDERS, 0, 2000);
    cluster_start(c, 5);
    cluster_run(c, 1000);
    for (int i = 0; i < 3; i++) {
        CU_ASSERT_PTR_NULL(c->machines[i].halted);
        CU_ASSERT_EQUAL(paxos_members(core(i))->version, 1);
    }
    cluster_free(c);
}

static void test_reconfigure__newcomers_and_a_majority_must_be_ready(void)
{
    struct cell_config grown, pair;

    begin();
    grown = with_voters(0, 0x1f);
    pair = with_voters(0, 0x03);
    cluster_crash(c, 1);
    CU_ASSERT_TRUE(paxos_ready_for(core(0), &grown));
    CU_ASSERT_FALSE(paxos_ready_for(core(0), &pair));
    cluster_isolate(c, 4);
    cluster_run(c, 800);
    CU_ASSERT_FALSE(paxos_ready_for(core(0), &grown));
    cluster_free(c);
}

static void test_reconfigure__a_member_with_a_full_disk_is_not_ready(void)
{
    struct cell_config swapped;

    begin();
    swapped = with_voters(0, 0x0b);
    cluster_full(c, 3, true);
    CU_ASSERT_TRUE(cluster_propose(c, 0, "x"));
    cluster_run(c, 1200);
    CU_ASSERT_FALSE(paxos_ready_for(core(0), &swapped));
    cluster_full(c, 3, false);
    cluster_run(c, 1000);
    CU_ASSERT_TRUE(paxos_ready_for(core(0), &swapped));
    cluster_free(c);
}

/* As in a server, a guest's link is reported again once its Hello has made it a member. */
static bool announces_the_guest(struct cluster *cluster, struct letter *l)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_LINK, .from = (uint32_t)l->from + 1, .up = true};

    if (core(l->to) == NULL || cell_find(paxos_members(core(l->to)), e.from) != NULL)
        return false;
    cluster_feed(cluster, l->from, l->to, &l->message);
    cluster_step(cluster, l->to, &e);
    return true;
}

static void test_reconfigure__a_newcomer_exposes_an_image_from_before_it_joined(void)
{
    struct backup image;

    c = cluster_new_at(3, LEVEL_LATEST);
    hand_over(cluster_leader(c, 2000), 0);
    cluster_run(c, 100);
    cluster_back_up(c, 1, &image);
    (void)cluster_join(c, 0);
    change(0, 0x0b);
    cluster_run(c, 200);
    each(0x05, cluster_crash);
    cluster_restore(c, 1, &image);
    cluster_run(c, 10);
    c->intercept = announces_the_guest;
    cluster_start(c, 1);
    cluster_run(c, 3000);
    CU_ASSERT_EQUAL(c->machines[1].promised, image.promised);
    CU_ASSERT_PTR_NOT_NULL(c->machines[1].halted);
    cluster_free(c);
}

static void begin_with_one_voter(void)
{
    c = cluster_new_at(1, LEVEL_LATEST);
    (void)cluster_join(c, cluster_leader(c, 2000));
    (void)cluster_join(c, 0);
}

static void test_reconfigure__a_copy_of_the_only_voter_waits_for_its_spares(void)
{
    struct backup copy;

    begin_with_one_voter();
    cluster_back_up(c, 0, &copy);
    change(0, 0x07);
    cluster_run(c, 200);
    each(0x06, cluster_crash);
    cluster_restore(c, 0, &copy);
    c->machines[0].copied = true;
    cluster_start(c, 0);
    CU_ASSERT_EQUAL(cluster_leader(c, 5000), -1);
    each(0x06, cluster_start);
    (void)expect_leader(0x06, 1, 3000);
    CU_ASSERT_PTR_NOT_NULL(c->machines[0].halted);
    cluster_free(c);
}

static void test_reconfigure__a_dead_spare_only_delays_a_copy_of_the_only_voter(void)
{
    begin_with_one_voter();
    for (int dead = 0; dead < 2; dead++) {
        each(dead ? 0x05 : 0x01, cluster_crash);
        c->machines[0].copied = true;
        cluster_start(c, 0);
        (void)expect_leader(0x01, 0, dead ? 11000 : 1500);
    }
    cluster_free(c);
}

static const struct test_case cases[] = {
    TEST(test_reconfigure__the_disk_shows_that_the_last_fetched_row_is_chosen),
    TEST(test_reconfigure__any_voters_follow_any_without_waiting_for_a_lease),
    TEST(test_reconfigure__learners_do_not_count_or_stand),
    TEST(test_reconfigure__nothing_is_proposed_behind_a_change),
    TEST(test_reconfigure__the_lease_ends_in_the_step_that_chooses),
    TEST(test_reconfigure__a_candidate_finishes_a_change_that_it_finds),
    TEST(test_reconfigure__a_deposed_leaders_change_stays_dead),
    TEST(test_reconfigure__new_voters_fetch_the_change_from_the_old),
    TEST(test_reconfigure__no_promise_before_the_change_is_applied),
    TEST(test_reconfigure__the_power_of_all_fails_at_any_moment),
    TEST(test_reconfigure__a_later_configuration_outweighs_any_round),
    TEST(test_reconfigure__a_leader_takes_no_fetched_value),
    TEST(test_reconfigure__a_list_on_another_version_is_void),
    TEST(test_reconfigure__removed_members_halt_at_every_start),
    TEST(test_reconfigure__a_wiped_member_gets_no_vote_back),
    TEST(test_reconfigure__a_server_of_an_earlier_founding_removes_nobody),
    TEST(test_reconfigure__newcomers_and_a_majority_must_be_ready),
    TEST(test_reconfigure__a_member_with_a_full_disk_is_not_ready),
    TEST(test_reconfigure__a_newcomer_exposes_an_image_from_before_it_joined),
    TEST(test_reconfigure__a_copy_of_the_only_voter_waits_for_its_spares),
    TEST(test_reconfigure__a_dead_spare_only_delays_a_copy_of_the_only_voter),
};

int main(int argc, char **argv)
{
    return run_suite("reconfigure", cases, sizeof cases / sizeof *cases, argc, argv);
}
