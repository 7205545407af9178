/* test_cases_leaders.c - cases of tests/runner/cases.md, "Cases that broke others": who
 * leads, for how long, and over which links. */
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

#include <CUnit/CUnit.h>
#include <string.h>

#include "libcoord/base/units.h"

enum { PATIENCE_MS = 5000, SETTLE_MS = 1500, FLAP_MS = 40 };

/* Also one who sleeps may believe in a lease. */
static void check_leases(const struct cluster *c)
{
    int valid = 0;

    for (int i = 0; i < c->count; i++)
        valid += c->machines[i].paxos != NULL && paxos_lease_valid(c->machines[i].paxos, c->now_ns);
    CU_ASSERT_TRUE_FATAL(valid <= 1);
}

/* Before each letter, too: who wakes up reads what came meanwhile one by one. */
static bool check_before_letter(struct cluster *c, struct letter *l)
{
    (void)l;
    check_leases(c);
    return false;
}

/* Lets time pass; at no moment two leases are valid. */
static void run_under_one_lease(struct cluster *c, int ms)
{
    if (c->intercept == NULL)
        c->intercept = check_before_letter;
    for (int t = 0; t < ms; t++) {
        cluster_run(c, 1);
        check_leases(c);
    }
    if (c->intercept == check_before_letter)
        c->intercept = NULL;
}

static int hand_over(struct cluster *c)
{
    int old = leader_of(c), next = (old + 2) % 5;
    struct paxos_event e = {.kind = PAXOS_EVENT_HAND_OVER, .from = (uint32_t)next + 1};

    cluster_run(c, 100);
    cluster_step(c, old, &e);
    CU_ASSERT_FALSE(paxos_lease_valid(c->machines[old].paxos, c->now_ns));
    return next;
}

static void test_case_05__who_hands_over_keeps_no_lease(void)
{
    struct cluster *c = cluster_new(5);
    int next = hand_over(c);

    run_under_one_lease(c, PAXOS_LEASE_MS_DEFAULT);
    CU_ASSERT_EQUAL(leader_of(c), next);
    cluster_free(c);
}

/* After a start, a member cannot stand until its earlier grants have run out. */
static void test_hand_over__a_member_that_just_started_is_not_the_heir(void)
{
    for (int i = 1; i < 3; i++) {
        struct cluster *c = cluster_new(3);
        int old = leader_of(c), started = (old + i) % 3;
        struct paxos_event e = {.kind = PAXOS_EVENT_HAND_OVER};

        cluster_run(c, 500);
        cluster_crash(c, started);
        cluster_start(c, started);
        cluster_run(c, 150);
        const char *why = paxos_why_no_heir(c->machines[old].paxos, (uint32_t)started + 1);
        CU_ASSERT_TRUE(why != NULL && strstr(why, "just started") != NULL);
        cluster_step(c, old, &e);
        CU_ASSERT_EQUAL(cluster_leader(c, 50), 3 - old - started);
        cluster_free(c);
    }
}

/* It accepts entries and grants the lease, but cannot stand. */
static void test_hand_over__a_member_without_a_state_is_not_the_heir(void)
{
    for (int i = 1; i < 3; i++) {
        struct cluster *c = cluster_new_at(3, LEVEL_LATEST);
        int old = leader_of(c), lost = (old + i) % 3;
        struct paxos_event e = {.kind = PAXOS_EVENT_HAND_OVER};

        cluster_run(c, 500);
        cluster_crash(c, lost);
        c->machines[lost].floor = c->machines[lost].applied_count;
        cluster_start(c, lost);
        cluster_run(c, SETTLE_MS);
        CU_ASSERT_TRUE(paxos_lost(c->machines[lost].paxos));
        cluster_step(c, old, &e);
        CU_ASSERT_EQUAL(cluster_leader(c, 50), 3 - old - lost);
        cluster_free(c);
    }
}

/* The window of bytes opens although a round trip takes more than half a lease. */
static void test_backlog__a_distant_member_catches_up_in_few_round_trips(void)
{
    enum { SLOTS = 100, DELAY_MS = 90, ROUND_TRIPS = 14 };
    static char value[40 * 1000];
    struct cluster *c = cluster_new(3);
    int leader = leader_of(c), away = (leader + 1) % 3;

    memset(value, 'x', sizeof value - 1);
    cluster_run(c, 100);
    cluster_crash(c, away);
    for (int i = 1; i <= SLOTS; i++) {
        CU_ASSERT_TRUE(cluster_propose(c, leader, i < SLOTS ? value : "last"));
        cluster_run(c, 5);
    }
    c->delay_ms = DELAY_MS;
    cluster_start(c, away);
    cluster_run(c, ROUND_TRIPS * 2 * DELAY_MS);
    CU_ASSERT_TRUE(cluster_applied(c, away, "last"));
    cluster_free(c);
}

/* Each sync takes so long that the leader falls back to sending one entry. */
static void test_backlog__a_member_with_a_slow_disk_catches_up_in_few_syncs(void)
{
    enum { SLOTS = 200, SYNC_MS = 400, SYNCS = 12 };
    static char value[16 * 1000];
    struct cluster *c = cluster_new(3);
    int leader = leader_of(c), away = (leader + 1) % 3;

    memset(value, 'x', sizeof value - 1);
    cluster_run(c, 100);
    cluster_crash(c, away);
    for (int i = 1; i <= SLOTS; i++) {
        CU_ASSERT_TRUE(cluster_propose(c, leader, i < SLOTS ? value : "last"));
        cluster_run(c, 5);
    }
    cluster_start(c, away);
    for (int ms = 0; ms < SYNCS * SYNC_MS; ms++) {
        cluster_disk(c, away, ms % SYNC_MS != 0);
        cluster_run(c, 1);
    }
    CU_ASSERT_TRUE(cluster_applied(c, away, "last"));
    cluster_free(c);
}

static int gap_member, gap_sendings;
static uint64_t gap_slot;

/* Loses the first entry for gap_member, and counts how often it is sent. */
static bool lose_one_entry(struct cluster *c, struct letter *l)
{
    (void)c;
    if (l->to != gap_member || l->message.kind != MESSAGE_ACCEPT || l->message.entries_count == 0)
        return false;
    if (gap_slot == 0)
        gap_slot = l->message.entries[0].slot;
    return l->message.entries[0].slot == gap_slot && ++gap_sendings == 1;
}

static void test_backlog__a_gap_is_filled_once_however_often_it_is_reported(void)
{
    struct cluster *c = cluster_new(3);
    int leader = leader_of(c);

    cluster_run(c, 500);
    gap_member = (leader + 1) % 3;
    c->delay_ms = 20;
    c->intercept = lose_one_entry;
    for (int i = 0; i < PAXOS_WINDOW; i++) {
        CU_ASSERT_TRUE(cluster_propose(c, leader, i == 0 ? "lost" : "later"));
        cluster_run(c, 3);
    }
    cluster_run(c, 500);
    CU_ASSERT_TRUE(cluster_applied(c, gap_member, "lost"));
    CU_ASSERT_EQUAL(gap_sendings, 2);
    cluster_free(c);
}

static bool lose_relinquish(struct cluster *c, struct letter *l)
{
    (void)c;
    return l->message.kind == MESSAGE_RELINQUISH && l->to % 2 == 0;
}

static void test_case_05__also_if_only_some_hear_of_it(void)
{
    struct cluster *c = cluster_new(5);

    c->intercept = lose_relinquish;
    hand_over(c);
    run_under_one_lease(c, SETTLE_MS);
    leader_of(c);
    cluster_free(c);
}

static bool lose_accepted(struct cluster *c, struct letter *l)
{
    (void)c;
    return l->message.kind == MESSAGE_ACCEPTED;
}

/* What was chosen before is the present only once an entry of its own reign is
 * chosen behind it. */
static void test_case_13__nobody_leads_before_an_entry_of_its_own_ballot(void)
{
    struct cluster *c = cluster_new(5);
    int old = leader_of(c);
    bool led = false;

    cluster_run(c, 100);
    c->intercept = lose_accepted;
    cluster_crash(c, old);
    for (int t = 0; t < SETTLE_MS; t++) {
        cluster_run(c, 1);
        for (int i = 0; i < 5; i++) {
            if (c->machines[i].paxos == NULL)
                continue;
            led = led || paxos_role(c->machines[i].paxos) == PAXOS_LEADER;
            CU_ASSERT_FALSE_FATAL(paxos_established(c->machines[i].paxos));
            CU_ASSERT_FALSE_FATAL(paxos_can_propose(c->machines[i].paxos));
        }
    }
    CU_ASSERT_TRUE(led); /* it had the promises */
    c->intercept = NULL;
    leader_of(c);
    cluster_free(c);
}

/* ---- links ---- */

static int deaf = -1, mute = -1;

static bool lose_one_way(struct cluster *c, struct letter *l)
{
    (void)c;
    return l->to == deaf || l->from == mute;
}

static void a_leader_loses_one_way(int old, struct cluster *c)
{
    c->intercept = lose_one_way;
    if (mute == old) /* one that has nothing to do finds out as well */
        cluster_propose(c, old, "create /asked");
    run_under_one_lease(c, SETTLE_MS);
    CU_ASSERT_NOT_EQUAL(leader_of(c), old);
    CU_ASSERT_TRUE(cluster_propose(c, leader_of(c), "create /a"));
    cluster_run(c, 300);
    CU_ASSERT_TRUE(cluster_applied_by(c, "create /a") >= 4);
    c->intercept = NULL;
    deaf = mute = -1;
    run_under_one_lease(c, SETTLE_MS);
    CU_ASSERT_EQUAL(cluster_applied_by(c, "create /a"), 5);
    CU_ASSERT_TRUE(cluster_applied_by(c, "create /asked") % 5 == 0);
    cluster_free(c);
}

static void test_case_17__a_leader_that_hears_all_and_reaches_none_is_replaced(void)
{
    struct cluster *c = cluster_new(5);

    mute = leader_of(c);
    a_leader_loses_one_way(mute, c);
}

static void test_case_17__a_leader_that_reaches_all_and_hears_none_is_replaced(void)
{
    struct cluster *c = cluster_new(5);

    deaf = leader_of(c);
    a_leader_loses_one_way(deaf, c);
}

/* Who hears nobody thinks that nobody leads, and says so to all. */
static void test_case_17__a_follower_that_hears_none_deposes_nobody(void)
{
    struct cluster *c = cluster_new(5);
    int leader = leader_of(c);
    uint64_t ballot = paxos_ballot(c->machines[leader].paxos);

    deaf = (leader + 1) % 5;
    c->intercept = lose_one_way;
    run_under_one_lease(c, PATIENCE_MS);
    CU_ASSERT_EQUAL(leader_of(c), leader);
    CU_ASSERT_EQUAL(paxos_ballot(c->machines[leader].paxos), ballot);
    deaf = -1;
    cluster_free(c);
}

/* The link between the leader and one follower comes and goes. */
static void test_case_17__a_link_that_flaps_changes_no_leader(void)
{
    struct cluster *c = cluster_new(5);
    int leader = leader_of(c), other = (leader + 1) % 5;
    uint64_t ballot = paxos_ballot(c->machines[leader].paxos);

    for (int t = 0; t < 2 * PATIENCE_MS; t += FLAP_MS) {
        c->machines[other].cut_mask ^= 1u << leader;
        run_under_one_lease(c, FLAP_MS);
    }
    cluster_heal(c);
    CU_ASSERT_EQUAL(paxos_ballot(c->machines[leader].paxos), ballot);
    CU_ASSERT_TRUE(cluster_propose(c, leader, "create /a"));
    cluster_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(cluster_applied_by(c, "create /a"), 5);
    cluster_free(c);
}

/* ---- pauses ---- */

/* `who` sleeps until another leads, and a little longer; then it goes on with all that
 * was sent to it. Returns the ballot that led meanwhile. */
static uint64_t sleep_through(struct cluster *c, int who, int longer_ms)
{
    int next = -1;

    c->machines[who].paused = true;
    run_under_one_lease(c, PAXOS_LEASE_MS_DEFAULT);
    for (int t = 0; t < PATIENCE_MS && (next < 0 || next == who); t++) {
        run_under_one_lease(c, 1);
        next = cluster_leader(c, 1);
    }
    CU_ASSERT_TRUE_FATAL(next >= 0 && next != who);
    CU_ASSERT_TRUE(cluster_propose(c, next, "create /meanwhile"));
    run_under_one_lease(c, longer_ms);
    uint64_t ballot = paxos_ballot(c->machines[next].paxos);
    c->machines[who].paused = false;
    run_under_one_lease(c, SETTLE_MS);
    leader_of(c);
    return ballot;
}

static void test_case_21__a_leader_may_sleep_at_any_point_of_a_proposal(void)
{
    for (int at = 0; at < 10; at++) {
        struct cluster *c = cluster_new(5);
        int old = leader_of(c);

        cluster_run(c, 100);
        CU_ASSERT_TRUE(cluster_propose(c, old, "create /a"));
        cluster_run(c, at);
        sleep_through(c, old, at * at * at);
        CU_ASSERT_EQUAL(cluster_applied_by(c, "create /meanwhile"), 5);
        CU_ASSERT_TRUE(cluster_applied_by(c, "create /a") % 5 == 0);
        cluster_free(c);
    }
}

static void test_election__a_leader_that_wakes_up_does_not_depose_its_successor(void)
{
    for (int longer_ms = 0; longer_ms <= 2 * PAXOS_LEASE_MS_DEFAULT; longer_ms += 25) {
        struct cluster *c = cluster_new(5);
        int old = leader_of(c);

        cluster_run(c, 100);
        uint64_t ballot = sleep_through(c, old, longer_ms);
        CU_ASSERT_EQUAL(paxos_role(c->machines[old].paxos), PAXOS_FOLLOWER);
        CU_ASSERT_EQUAL(paxos_ballot(c->machines[leader_of(c)].paxos), ballot);
        cluster_free(c);
    }
}

static void test_case_21__a_candidate_may_sleep_at_any_point_of_an_election(void)
{
    for (int at = 0; at < 2 * PAXOS_LEASE_MS_DEFAULT; at += 7) {
        struct cluster *c = cluster_new(5);
        int old = leader_of(c), who = -1;

        cluster_run(c, 100);
        cluster_crash(c, old);
        run_under_one_lease(c, at);
        for (int i = 0; i < 5; i++)
            if (i != old && (who < 0 || paxos_role(c->machines[i].paxos) >= PAXOS_CANDIDATE))
                who = i;
        sleep_through(c, who, 20);
        CU_ASSERT_EQUAL(cluster_applied_by(c, "create /meanwhile"), 4);
        cluster_free(c);
    }
}

/* A busy member's timer fires before it has read the Prepare of a rival that has won meanwhile. */
static void test_election__a_late_member_does_not_depose_the_new_leader(void)
{
    for (int turn = 0; turn < 4 * 20; turn++) {
        int asleep_at_ms = 345 + turn / 4; /* around the end of the lease */
        struct cluster *c = cluster_new(5);
        int old = leader_of(c), late = (old + 1 + turn % 4) % 5;

        cluster_run(c, 100);
        cluster_crash(c, old);
        cluster_run(c, asleep_at_ms);
        if (paxos_role(c->machines[late].paxos) == PAXOS_FOLLOWER) {
            c->machines[late].paused = true;
            int next = leader_of(c);
            cluster_run(c, 20);
            cluster_step(c, late, &(struct paxos_event){.kind = PAXOS_EVENT_TIME});
            CU_ASSERT_EQUAL(paxos_role(c->machines[late].paxos), PAXOS_FOLLOWER);
            c->machines[late].paused = false;
            cluster_run(c, 50);
            CU_ASSERT_EQUAL(paxos_role(c->machines[next].paxos), PAXOS_LEADER);
        }
        cluster_free(c);
    }
}

static int slow_reader, slow_from_ms, slow_by_ms;
static int64_t crashed_ns;
static uint64_t first_ballot;
static bool two_ballots;

static bool delay_for_the_slow_reader(struct cluster *c, struct letter *l)
{
    int64_t from_ns = crashed_ns + ms_to_ns(slow_from_ms), to_ns = from_ns + ms_to_ns(slow_by_ms);

    if (l->message.kind == MESSAGE_PREPARE && first_ballot == 0)
        first_ballot = l->message.ballot;
    two_ballots |= l->message.kind == MESSAGE_PREPARE && l->message.ballot != first_ballot;
    if (l->to != slow_reader || c->now_ns < from_ns || c->now_ns >= to_ns)
        return false;
    c->letters[c->letters_count++] = (struct letter){l->from, l->to, to_ns, l->message};
    l->message = (struct message){0};
    return true;
}

/* A member with a storm of clients has its timers on time, and reads its links late. */
static void test_election__a_slow_reader_does_not_stand_beside_a_rival(void)
{
    for (int turn = 0; turn < 4 * 100; turn++) {
        struct cluster *c = cluster_new(5);
        int old = leader_of(c);

        c->delay_ms = turn % 3;
        cluster_run(c, 100 + turn);
        cluster_crash(c, old);
        slow_reader = (old + 1 + turn % 4) % 5;
        slow_from_ms = 300 + 4 * (turn / 4 % 20);
        slow_by_ms = 20 + 30 * (turn % 7);
        crashed_ns = c->now_ns;
        first_ballot = 0;
        two_ballots = false;
        c->intercept = delay_for_the_slow_reader;
        (void)leader_of(c);
        cluster_run(c, 400);
        CU_ASSERT_FALSE(two_ballots);
        cluster_free(c);
    }
}

/* In an earlier term, the member may have held another value in that slot. */
static void test_election__an_accepted_counts_only_for_its_own_ballot(void)
{
    struct cluster *c = cluster_new(3);
    int leader = leader_of(c), follower = (leader + 1) % 3;
    struct message accepted = {.kind = MESSAGE_ACCEPTED,
                               .ballot = c->machines[leader].promised - (1 << 16),
                               .held = c->machines[leader].applied_count + 1};

    cluster_disk(c, follower, true);
    cluster_disk(c, (leader + 2) % 3, true);
    CU_ASSERT_TRUE(cluster_propose(c, leader, "x"));
    cluster_run(c, 5);
    cluster_feed(c, follower, leader, &accepted);
    cluster_run(c, 5);
    CU_ASSERT_FALSE(cluster_applied(c, leader, "x"));
    accepted.ballot = c->machines[leader].promised;
    cluster_feed(c, follower, leader, &accepted);
    cluster_run(c, 5);
    CU_ASSERT_TRUE(cluster_applied(c, leader, "x"));
    cluster_free(c);
}

static const struct test_case cases[] = {
    TEST(test_case_05__who_hands_over_keeps_no_lease),
    TEST(test_case_05__also_if_only_some_hear_of_it),
    TEST(test_hand_over__a_member_that_just_started_is_not_the_heir),
    TEST(test_hand_over__a_member_without_a_state_is_not_the_heir),
    TEST(test_backlog__a_member_with_a_slow_disk_catches_up_in_few_syncs),
    TEST(test_backlog__a_gap_is_filled_once_however_often_it_is_reported),
    TEST(test_backlog__a_distant_member_catches_up_in_few_round_trips),
    TEST(test_case_13__nobody_leads_before_an_entry_of_its_own_ballot),
    TEST(test_case_17__a_leader_that_hears_all_and_reaches_none_is_replaced),
    TEST(test_case_17__a_leader_that_reaches_all_and_hears_none_is_replaced),
    TEST(test_case_17__a_follower_that_hears_none_deposes_nobody),
    TEST(test_case_17__a_link_that_flaps_changes_no_leader),
    TEST(test_case_21__a_leader_may_sleep_at_any_point_of_a_proposal),
    TEST(test_election__a_leader_that_wakes_up_does_not_depose_its_successor),
    TEST(test_case_21__a_candidate_may_sleep_at_any_point_of_an_election),
    TEST(test_election__an_accepted_counts_only_for_its_own_ballot),
    TEST(test_election__a_late_member_does_not_depose_the_new_leader),
    TEST(test_election__a_slow_reader_does_not_stand_beside_a_rival),
};

int main(int argc, char **argv)
{
    return run_suite("cases_leaders", cases, sizeof cases / sizeof *cases, argc, argv);
}
