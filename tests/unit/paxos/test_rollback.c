/* A member that starts on an old copy of its directory must not vote. */
#include <stdio.h>
#include <string.h>

#include "libcoord/base/prng.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

enum { SETTLE_MS = 100, ELECT_MS = 3000, RANDOM_RUNS = 500, RANDOM_STEPS = 14 };

struct story {
    struct cluster *c;
    int leader, victim, other;
    struct backup backup;
};

static void put(struct cluster *c, const char *value)
{
    int leader = cluster_leader(c, ELECT_MS);

    CU_ASSERT_FATAL(leader >= 0 && cluster_propose(c, leader, value));
    cluster_run(c, SETTLE_MS);
    CU_ASSERT_FATAL(cluster_applied(c, leader, value));
}

static void begin(struct story *s, int count)
{
    s->c = cluster_new(count);
    put(s->c, "10");
    s->leader = cluster_leader(s->c, ELECT_MS);
    s->victim = (s->leader + 1) % count;
    s->other = (s->leader + 2) % count;
}

/* The victim's vote for "9" is not in its backup, and `other` knows nothing of "9". */
static void vote_after_backup(struct story *s)
{
    cluster_back_up(s->c, s->victim, &s->backup);
    cluster_crash(s->c, s->other);
    put(s->c, "9");
    cluster_crash(s->c, s->victim);
}

static bool start_halts(struct cluster *c, int i)
{
    cluster_start(c, i);
    cluster_run(c, SETTLE_MS);
    return c->machines[i].halted != NULL && strstr(c->machines[i].halted, "old copy") != NULL;
}

static void test_rollback__an_old_copy_halts_and_stays_halted(void)
{
    struct story s;

    begin(&s, 3);
    vote_after_backup(&s);
    cluster_restore(s.c, s.victim, &s.backup);
    CU_ASSERT(start_halts(s.c, s.victim));
    cluster_crash(s.c, s.victim);
    cluster_crash(s.c, s.leader);
    cluster_start(s.c, s.other);
    CU_ASSERT(start_halts(s.c, s.victim));
    CU_ASSERT_EQUAL(cluster_leader(s.c, ELECT_MS), -1);
    cluster_free(s.c);
}

static void test_rollback__peers_remember_over_a_restart(void)
{
    struct story s;

    begin(&s, 3);
    vote_after_backup(&s);
    cluster_crash(s.c, s.leader);
    cluster_start(s.c, s.leader);
    cluster_restore(s.c, s.victim, &s.backup);
    CU_ASSERT(start_halts(s.c, s.victim));
    cluster_free(s.c);
}

static void test_rollback__followers_know_of_each_other_and_of_the_leader(void)
{
    for (int of_leader = 0; of_leader < 2; of_leader++) {
        struct story s;

        begin(&s, 5);
        s.victim = of_leader ? s.leader : s.victim;
        vote_after_backup(&s);
        cluster_crash(s.c, s.leader);
        cluster_restore(s.c, s.victim, &s.backup);
        CU_ASSERT(start_halts(s.c, s.victim));
        cluster_free(s.c);
    }
}

static void test_rollback__the_current_directory_may_come_back(void)
{
    struct backup current;
    struct story s;

    begin(&s, 3);
    vote_after_backup(&s);
    cluster_back_up(s.c, s.victim, &current);
    cluster_restore(s.c, s.victim, &s.backup);
    CU_ASSERT(start_halts(s.c, s.victim));
    cluster_restore(s.c, s.victim, &current);
    CU_ASSERT(!start_halts(s.c, s.victim));
    put(s.c, "8");
    cluster_free(s.c);
}

static void test_rollback__a_copy_waits_for_a_member_of_every_quorum(void)
{
    struct story s;

    begin(&s, 3);
    vote_after_backup(&s);
    cluster_crash(s.c, s.leader);
    cluster_restore(s.c, s.victim, &s.backup);
    s.c->machines[s.victim].copied = true;
    cluster_start(s.c, s.other);
    for (int starts = 0; starts < 2; starts++) {
        cluster_crash(s.c, s.victim);
        CU_ASSERT(!start_halts(s.c, s.victim));
        CU_ASSERT_EQUAL(cluster_leader(s.c, ELECT_MS), -1);
    }
    cluster_start(s.c, s.leader);
    put(s.c, "8");
    CU_ASSERT(s.c->machines[s.victim].halted != NULL);
    CU_ASSERT(cluster_applied(s.c, s.other, "9"));
    cluster_free(s.c);
}

static void test_rollback__a_whole_cell_can_be_moved(void)
{
    for (int count = 1; count <= CLUSTER_MAX; count++) {
        struct story s;

        begin(&s, count);
        for (int i = 0; i < count; i++)
            cluster_crash(s.c, i);
        for (int i = 0; i < count; i++) {
            s.c->machines[i].copied = true;
            cluster_start(s.c, i);
        }
        put(s.c, "9");
        cluster_run(s.c, ELECT_MS);
        CU_ASSERT_EQUAL(cluster_applied_by(s.c, "9"), count);
        cluster_free(s.c);
    }
}

static bool drop_promises(struct cluster *c, struct letter *l)
{
    (void)c;
    return l->message.kind == MESSAGE_PROMISE;
}

static void test_rollback__a_new_promise_does_not_hide_it(void)
{
    struct story s;

    begin(&s, 3);
    vote_after_backup(&s);
    cluster_crash(s.c, s.leader);
    cluster_restore(s.c, s.victim, &s.backup);
    s.c->intercept = drop_promises;
    cluster_start(s.c, s.other);
    cluster_start(s.c, s.victim);
    cluster_run(s.c, ELECT_MS);
    CU_ASSERT(s.c->machines[s.victim].promised > s.c->machines[s.leader].promised);
    cluster_start(s.c, s.leader);
    cluster_run(s.c, SETTLE_MS);
    CU_ASSERT(s.c->machines[s.victim].halted != NULL);
    cluster_free(s.c);
}

/* The victim's disk is the slower one, so its vote completes the quorum. */
static void test_rollback__a_crash_right_after_the_write_does_not_hide_it(void)
{
    for (int of_leader = 0; of_leader < 2; of_leader++) {
        struct story s;

        begin(&s, 3);
        s.victim = of_leader ? s.leader : s.victim;
        cluster_back_up(s.c, s.victim, &s.backup);
        cluster_crash(s.c, s.other);
        cluster_disk(s.c, s.victim, true);
        CU_ASSERT_FATAL(cluster_propose(s.c, s.leader, "9"));
        cluster_run(s.c, 10);
        cluster_disk(s.c, s.victim, false);
        while (!cluster_applied(s.c, s.leader, "9"))
            cluster_run(s.c, 1);
        s.c->machines[s.leader].paused = true; /* what it has sent arrives before its links end */
        cluster_run(s.c, 1);
        cluster_crash(s.c, s.leader);
        s.c->machines[s.leader].paused = false;
        cluster_restore(s.c, s.victim, &s.backup);
        if (!of_leader)
            cluster_start(s.c, s.leader);
        CU_ASSERT(start_halts(s.c, s.victim));
        cluster_free(s.c);
    }
}

/* The victim never reaches the witness. It is linked to `other` before that learns of "9". */
static void test_rollback__a_peer_passes_on_what_it_learns_later(void)
{
    struct story s;

    begin(&s, 3);
    vote_after_backup(&s);
    cluster_crash(s.c, s.leader);
    cluster_restore(s.c, s.victim, &s.backup);
    s.c->machines[s.victim].cut_mask = 1u << s.leader;
    cluster_start(s.c, s.other);
    CU_ASSERT(!start_halts(s.c, s.victim));
    cluster_start(s.c, s.leader);
    put(s.c, "8");
    CU_ASSERT(s.c->machines[s.victim].halted != NULL);
    CU_ASSERT(cluster_applied(s.c, s.other, "9"));
    cluster_free(s.c);
}

/* Of the three members that chose "9", two are restored and the third is down. */
static void test_rollback__two_copies_do_not_confirm_each_other(void)
{
    struct backup backups[2];
    struct story s;

    begin(&s, 5);
    for (int i = 0; i < 2; i++) {
        cluster_back_up(s.c, (s.leader + 1 + i) % 5, &backups[i]);
        cluster_crash(s.c, (s.leader + 3 + i) % 5);
    }
    put(s.c, "9");
    cluster_crash(s.c, s.leader);
    for (int i = 0; i < 2; i++) {
        cluster_restore(s.c, (s.leader + 1 + i) % 5, &backups[i]);
        s.c->machines[(s.leader + 1 + i) % 5].copied = true;
    }
    for (int i = 1; i < 5; i++)
        cluster_start(s.c, (s.leader + i) % 5);
    CU_ASSERT_EQUAL(cluster_leader(s.c, ELECT_MS), -1);
    cluster_start(s.c, s.leader);
    put(s.c, "8");
    CU_ASSERT_EQUAL(cluster_applied_by(s.c, "9"), 3);
    cluster_free(s.c);
}

/* The victim reaches two sound members and `other`, a copy that three members confirm. */
static void test_rollback__a_confirmed_copy_confirms_another(void)
{
    struct story s;

    begin(&s, 5);
    cluster_crash(s.c, s.victim);
    cluster_crash(s.c, s.other);
    s.c->machines[s.victim].copied = s.c->machines[s.other].copied = true;
    s.c->machines[s.victim].cut_mask = 1u << (s.leader + 3) % 5;
    cluster_start(s.c, s.victim);
    cluster_start(s.c, s.other);
    put(s.c, "9");
    cluster_run(s.c, ELECT_MS);
    CU_ASSERT_EQUAL(cluster_applied_by(s.c, "9"), 5);
    cluster_free(s.c);
}

/* A running original takes each link back from its clone as soon as it has lost it. */
static void test_rollback__a_copy_that_keeps_losing_its_links_has_no_vote(void)
{
    struct story s;

    begin(&s, 3);
    cluster_crash(s.c, s.victim);
    s.c->machines[s.victim].copied = true;
    cluster_start(s.c, s.victim);
    for (int i = 0; i < 40; i++) {
        struct paxos_event e = {
            .kind = PAXOS_EVENT_LINK, .from = (uint32_t)s.other + 1, .up = i % 2 == 1};

        cluster_run(s.c, SETTLE_MS);
        cluster_step(s.c, s.victim, &e);
    }
    put(s.c, "9");
    CU_ASSERT_EQUAL(paxos_role(s.c->machines[s.victim].paxos), PAXOS_WAITING);
    cluster_run(s.c, ELECT_MS);
    CU_ASSERT(cluster_applied(s.c, s.victim, "9"));
    cluster_free(s.c);
}

/* The witness has "9" in its log and not in its table, as after a power cut. Its disk is slow. */
static void start_with_a_lost_table(struct story *s)
{
    begin(s, 3);
    vote_after_backup(s);
    cluster_crash(s->c, s->leader);
    blob_unref(s->c->machines[s->leader].positions);
    s->c->machines[s->leader].positions = NULL;
    cluster_disk(s->c, s->leader, true);
    cluster_restore(s->c, s->victim, &s->backup);
    s->c->machines[s->victim].copied = true;
    for (int i = 0; i < 3; i++)
        cluster_start(s->c, i);
}

static void test_rollback__a_copy_leaves_the_election_to_the_others(void)
{
    struct story s;

    start_with_a_lost_table(&s);
    cluster_run(s.c, ELECT_MS);
    cluster_disk(s.c, s.leader, false);
    put(s.c, "8");
    cluster_run(s.c, ELECT_MS);
    CU_ASSERT_EQUAL(cluster_applied_by(s.c, "9"), 3);
    cluster_free(s.c);
}

static void test_rollback__a_moved_directory_votes_if_the_others_cannot_elect(void)
{
    struct story s;

    begin(&s, 3);
    for (int i = 0; i < 3; i++)
        cluster_crash(s.c, i);
    cluster_disk(s.c, s.other, true);
    s.c->machines[s.victim].copied = true;
    for (int i = 0; i < 3; i++)
        cluster_start(s.c, i);
    CU_ASSERT(cluster_leader(s.c, 10 * ELECT_MS) >= 0);
    cluster_free(s.c);
}

/* ---- at random ---- */

static void random_steps(struct cluster *c, struct prng *random, int *writes)
{
    for (uint64_t left = prng_below(random, RANDOM_STEPS); left > 0; left--) {
        int i = (int)prng_below(random, (uint64_t)c->count);
        char value[16];

        if (c->machines[i].paxos == NULL) {
            cluster_start(c, i);
        } else if (prng_chance(random, 1, 2)) {
            cluster_crash(c, i);
        }
        if ((i = cluster_leader(c, 1000)) >= 0) {
            snprintf(value, sizeof value, "%d", (*writes)++);
            CU_ASSERT(cluster_propose(c, i, value));
            cluster_run(c, SETTLE_MS);
        }
    }
}

/* The cluster checks at each step that all members apply the same value to a slot. */
static void test_rollback__no_chosen_value_is_lost_in_random_stories(void)
{
    int halted = 0;

    for (uint64_t seed = 1; seed <= RANDOM_RUNS; seed++) {
        struct prng random;
        struct story s;
        int writes = 0;

        prng_init(&random, seed);
        begin(&s, seed % 3 == 0 ? 5 : 3);
        random_steps(s.c, &random, &writes);
        cluster_back_up(s.c, s.victim, &s.backup);
        random_steps(s.c, &random, &writes);
        CU_ASSERT(s.c->machines[s.victim].halted == NULL);
        for (int i = 0; i < s.c->count && seed % 2 == 0; i++)
            cluster_crash(s.c, i);
        cluster_restore(s.c, s.victim, &s.backup);
        s.c->machines[s.victim].copied = true;
        random_steps(s.c, &random, &writes);
        for (int i = 0; i < s.c->count; i++)
            if (s.c->machines[i].paxos == NULL)
                cluster_start(s.c, i);
        cluster_run(s.c, 1000);
        put(s.c, "last");
        for (int i = 0; i < s.c->count; i++)
            CU_ASSERT(i == s.victim || s.c->machines[i].halted == NULL);
        halted += s.c->machines[s.victim].halted != NULL;
        cluster_free(s.c);
    }
    CU_ASSERT(halted > 0 && halted < RANDOM_RUNS);
}

/* Release 0.1 can store a fetched row above its promise. If only rows record the higher ballot,
 * the promise falls once a checkpoint covers them, and the member halts as an old copy. */
static void test_rollback__a_promise_raised_by_a_row_is_saved(void)
{
    struct story s;
    struct machine *m;
    uint64_t ballot;

    begin(&s, 3);
    m = &s.c->machines[s.victim];
    cluster_crash(s.c, s.victim);
    ballot = m->promised--;
    CU_ASSERT(!start_halts(s.c, s.victim));
    put(s.c, "9");
    CU_ASSERT_EQUAL(m->promised, ballot);
    cluster_free(s.c);
}

static const struct test_case cases[] = {
    TEST(test_rollback__a_promise_raised_by_a_row_is_saved),
    TEST(test_rollback__an_old_copy_halts_and_stays_halted),
    TEST(test_rollback__peers_remember_over_a_restart),
    TEST(test_rollback__followers_know_of_each_other_and_of_the_leader),
    TEST(test_rollback__the_current_directory_may_come_back),
    TEST(test_rollback__a_copy_waits_for_a_member_of_every_quorum),
    TEST(test_rollback__a_whole_cell_can_be_moved),
    TEST(test_rollback__a_new_promise_does_not_hide_it),
    TEST(test_rollback__a_crash_right_after_the_write_does_not_hide_it),
    TEST(test_rollback__a_peer_passes_on_what_it_learns_later),
    TEST(test_rollback__two_copies_do_not_confirm_each_other),
    TEST(test_rollback__a_confirmed_copy_confirms_another),
    TEST(test_rollback__a_copy_that_keeps_losing_its_links_has_no_vote),
    TEST(test_rollback__a_copy_leaves_the_election_to_the_others),
    TEST(test_rollback__a_moved_directory_votes_if_the_others_cannot_elect),
    TEST(test_rollback__no_chosen_value_is_lost_in_random_stories),
};

int main(int argc, char **argv)
{
    return run_suite("rollback", cases, sizeof cases / sizeof *cases, argc, argv);
}
