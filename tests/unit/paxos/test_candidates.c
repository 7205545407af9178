/* test_candidates.c - who stands, and whom it disturbs by that. */
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/paxos/ballot.h"
#include "libcoord/base/units.h"

enum { PATIENCE_MS = 20 * 1000, SETTLE_MS = 1000 };

static bool stands(const struct cluster *c, int i)
{
    const struct paxos *p = c->machines[i].paxos;

    return p != NULL && paxos_role(p) == PAXOS_CANDIDATE;
}

/* Lets 1 ms pass; the machines that became candidates in it. */
static uint32_t new_candidates(struct cluster *c)
{
    uint32_t mask = 0;

    for (int i = 0; i < c->count; i++)
        mask |= stands(c, i) ? 0 : 1u << i;
    cluster_run(c, 1);
    for (int i = 0; i < c->count; i++)
        mask &= stands(c, i) ? ~0u : ~(1u << i);
    return mask;
}

static bool led(const struct cluster *c)
{
    for (int i = 0; i < c->count; i++)
        if (c->machines[i].paxos != NULL && paxos_can_propose(c->machines[i].paxos))
            return true;
    return false;
}

static int stuck; /* the machine whose disk stands still */
static int refused_by_stuck;

static bool count_refusals(struct cluster *c, struct letter *l)
{
    (void)c;
    refused_by_stuck += l->message.kind == MESSAGE_REFUSED && l->from == stuck &&
                        ballot_member(l->message.ballot) == (uint32_t)stuck + 1;
    return l->message.kind == MESSAGE_PROBED && l->from == stuck; /* which tells its ballot */
}

static bool lose_prepare(struct cluster *c, struct letter *l)
{
    (void)c;
    return l->message.kind == MESSAGE_PREPARE;
}

/* A leader names as its heir one whose disk stands still. */
static struct cluster *with_a_stuck_heir(bool (*intercept)(struct cluster *, struct letter *))
{
    struct cluster *c = cluster_new(5);
    int old = cluster_leader(c, PATIENCE_MS);
    struct paxos_event e = {.kind = PAXOS_EVENT_HAND_OVER};

    CU_ASSERT_TRUE_FATAL(old >= 0);
    cluster_run(c, SETTLE_MS);
    stuck = old == 4 ? 3 : 4;
    refused_by_stuck = 0;
    cluster_disk(c, stuck, true);
    c->intercept = intercept;
    e.from = (uint32_t)stuck + 1;
    cluster_step(c, old, &e);
    return c;
}

static void test_who_cannot_write_its_ballot_stands_but_once(void)
{
    struct cluster *c = with_a_stuck_heir(lose_prepare);
    int count = stands(c, stuck);

    for (int t = 0; t < PATIENCE_MS; t++)
        count += new_candidates(c) >> stuck & 1;
    CU_ASSERT_EQUAL(count, 1);
    cluster_disk(c, stuck, false);
    c->intercept = NULL;
    CU_ASSERT_TRUE(cluster_leader(c, PATIENCE_MS) >= 0);
    cluster_free(c);
}

static void test_who_cannot_write_its_ballot_is_named_in_vain(void)
{
    struct cluster *c = with_a_stuck_heir(NULL);
    struct paxos_event e = {.kind = PAXOS_EVENT_HAND_OVER, .from = (uint32_t)stuck + 1};
    int next = cluster_leader(c, PATIENCE_MS);

    CU_ASSERT_TRUE_FATAL(next >= 0 && next != stuck);
    cluster_run(c, SETTLE_MS);
    cluster_step(c, next, &e);
    for (int t = 0; t < SETTLE_MS; t++)
        CU_ASSERT_FALSE_FATAL((new_candidates(c) >> stuck & 1) != 0);
    CU_ASSERT_TRUE(cluster_leader(c, PATIENCE_MS) >= 0);
    cluster_free(c);
}

static void test_a_ballot_that_nobody_heard_of_refuses_nobody(void)
{
    struct cluster *c = with_a_stuck_heir(count_refusals);
    int next = cluster_leader(c, PATIENCE_MS);

    CU_ASSERT_TRUE_FATAL(next >= 0);
    CU_ASSERT_TRUE(cluster_propose(c, next, "create /a"));
    cluster_run(c, SETTLE_MS);
    CU_ASSERT_TRUE(cluster_applied_by(c, "create /a") >= 4);
    CU_ASSERT_EQUAL(refused_by_stuck, 0);
    cluster_free(c);
}

/* All that promised the same candidate wait the same time for it. If it fails they
 * ask at the same time too, and must not all stand within one delay. */
static void test_slow_links_do_not_make_candidates_collide_for_ever(void)
{
    enum { ELECTIONS = 24, EACH_MAX = 3 };
    int sum = 0;

    for (int k = 0; k < ELECTIONS; k++) {
        struct cluster *c = cluster_new(5);
        int old = cluster_leader(c, PATIENCE_MS);

        CU_ASSERT_TRUE_FATAL(old >= 0);
        cluster_run(c, k);
        c->delay_ms = 11;
        cluster_run(c, SETTLE_MS);
        cluster_crash(c, old);
        for (int t = 0; t < PATIENCE_MS && !led(c); t++)
            sum += __builtin_popcount(new_candidates(c));
        CU_ASSERT_TRUE(led(c));
        cluster_free(c);
    }
    CU_ASSERT_TRUE(sum <= ELECTIONS * EACH_MAX);
}

static bool delay_promises(struct cluster *c, struct letter *l)
{
    enum { PROMISE_TRAVEL_MS = 350 }; /* longer than a promiser waits at first */
    static uint64_t ballot;
    static int64_t arrival_ns;

    if (l->message.kind != MESSAGE_PROMISE)
        return false;
    if (l->message.ballot > ballot) {
        ballot = l->message.ballot;
        arrival_ns = c->now_ns + ms_to_ns(PROMISE_TRAVEL_MS);
    }
    return l->message.ballot < ballot || c->now_ns < arrival_ns;
}

/* On a narrow link a Promise with values takes far longer than a Probe or a Prepare. */
static void test_promisers_learn_to_wait_for_slow_promises(void)
{
    struct cluster *c = cluster_new(5);
    int old = cluster_leader(c, PATIENCE_MS);

    CU_ASSERT_TRUE_FATAL(old >= 0);
    cluster_run(c, SETTLE_MS);
    c->intercept = delay_promises;
    cluster_crash(c, old);
    CU_ASSERT_TRUE(cluster_leader(c, PATIENCE_MS) >= 0);
    cluster_free(c);
}

/* ---- bids that cross ---- */

enum { LOW, HIGH, FIRST_VOTER, BOTH_HAVE_BID_MS = 15, DECIDED_MS = 8 };

static struct {
    int for_high; /* so many voters hear HIGH's bid first */
    int64_t at_ns, prepared_ns;
    uint32_t bidders, candidates;
} crossing;

/* Only LOW and HIGH get so far as to bid. Their bids are held until both are under way. */
static bool cross_bids(struct cluster *c, struct letter *l)
{
    if (l->message.kind == MESSAGE_PREPARE) {
        crossing.prepared_ns = crossing.candidates == 0 ? c->now_ns : crossing.prepared_ns;
        crossing.candidates |= 1u << l->from;
    }
    if (l->message.kind != MESSAGE_PROBE || !l->message.bid)
        return l->message.kind == MESSAGE_PROBE && l->from >= FIRST_VOTER;
    if (crossing.bidders == 0)
        crossing.at_ns = c->now_ns + ms_to_ns(BOTH_HAVE_BID_MS);
    if (c->now_ns >= crossing.at_ns)
        return false;
    crossing.bidders |= 1u << l->from;
    bool is_second =
        l->to >= FIRST_VOTER && (l->to - FIRST_VOTER < crossing.for_high) != (l->from == HIGH);
    c->letters[c->letters_count++] =
        (struct letter){l->from, l->to, crossing.at_ns + ms_to_ns(is_second), l->message};
    l->message = (struct message){0};
    return true;
}

static void cross(int alive, int for_high)
{
    struct cluster *c = cluster_new(5);

    CU_ASSERT_TRUE_FATAL(cluster_leader(c, PATIENCE_MS) >= 0);
    for (int i = 0; i < c->count; i++)
        cluster_crash(c, i);
    memset(&crossing, 0, sizeof crossing);
    crossing.for_high = for_high;
    c->intercept = cross_bids;
    for (int i = 0; i < alive; i++)
        cluster_start(c, i);
    CU_ASSERT_TRUE(cluster_leader(c, PATIENCE_MS) >= 0);
    CU_ASSERT_EQUAL(crossing.bidders, 1u << LOW | 1u << HIGH);
    CU_ASSERT_TRUE(crossing.prepared_ns - crossing.at_ns < ms_to_ns(DECIDED_MS));
    CU_ASSERT_TRUE(crossing.candidates == 1u << LOW || crossing.candidates == 1u << HIGH);
    cluster_free(c);
}

static void test_one_of_two_crossing_bids_wins_at_once(void)
{
    for (int alive = 4; alive <= 5; alive++)
        for (int for_high = 0; for_high <= alive - FIRST_VOTER; for_high++)
            cross(alive, for_high);
}

static const struct test_case cases[] = {
    TEST(test_who_cannot_write_its_ballot_stands_but_once),
    TEST(test_who_cannot_write_its_ballot_is_named_in_vain),
    TEST(test_a_ballot_that_nobody_heard_of_refuses_nobody),
    TEST(test_slow_links_do_not_make_candidates_collide_for_ever),
    TEST(test_promisers_learn_to_wait_for_slow_promises),
    TEST(test_one_of_two_crossing_bids_wins_at_once),
};

int main(int argc, char **argv)
{
    return run_suite("candidates", cases, sizeof cases / sizeof *cases, argc, argv);
}
