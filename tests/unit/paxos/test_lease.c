/* test_lease.c - when a lease is valid, and that nobody else is elected meanwhile. */
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

#include <CUnit/CUnit.h>

#include "libcoord/base/units.h"

enum { PATIENCE_MS = 1000, TRIPS_MS = 10 };

static int bidder;
static bool has_bid;

/* Only the bidder gets as far as a bid. */
static bool watch_bids(struct cluster *c, struct letter *l)
{
    (void)c;
    has_bid |= l->message.kind == MESSAGE_PROBE && l->message.bid && l->from == bidder;
    return l->message.kind == MESSAGE_PROBE && l->from != bidder;
}

static void break_link(struct cluster *c, int at, int peer)
{
    c->machines[at].cut_mask |= 1u << peer;
    cluster_step(c, at, &(struct paxos_event){.kind = PAXOS_EVENT_LINK, .from = peer + 1});
}

/* The leader's last write is still on its way to the bidder's disk when the links break. */
static void test_lease__a_sync_that_ends_during_a_bid_delays_the_bidder_by_its_grant(void)
{
    struct cluster *c = cluster_new_at(3, LEVEL_LATEST);
    int old = leader_of(c), waited_ms = 0;

    bidder = (old + 1) % 3;
    has_bid = false;
    c->intercept = watch_bids;
    c->delay_ms = 3;
    cluster_disk(c, bidder, true);
    CU_ASSERT_TRUE(cluster_propose(c, old, "last"));
    cluster_run(c, 1 + c->delay_ms);
    break_link(c, bidder, old);
    break_link(c, (old + 2) % 3, old);
    for (int ms = 0; ms < PATIENCE_MS && !has_bid; ms++)
        cluster_run(c, 1);
    CU_ASSERT_TRUE_FATAL(has_bid);
    cluster_disk(c, bidder, false);
    cluster_run(c, 1);
    const struct paxos *p = c->machines[bidder].paxos;
    for (; !paxos_may_promise(p, c->now_ns + NS_PER_MS); waited_ms++) {
        CU_ASSERT_EQUAL_FATAL(paxos_role(p), PAXOS_FOLLOWER);
        cluster_run(c, 1);
    }
    CU_ASSERT_TRUE(waited_ms >= TRIPS_MS && waited_ms <= PAXOS_FIRM_MS_DEFAULT);
    cluster_run(c, 1); /* it needs no second bid */
    CU_ASSERT_EQUAL(paxos_role(p), PAXOS_CANDIDATE);
    cluster_free(c);
}

static bool hide_what_is_held(struct cluster *c, struct letter *l)
{
    (void)c;
    if (l->message.kind == MESSAGE_ACCEPTED)
        l->message.held = 0;
    return false;
}

static void test_lease__grants_give_no_lease_before_the_barrier_is_applied(void)
{
    struct cluster *c = cluster_new(3);
    int old = leader_of(c), heir = (old + 1) % 3;
    const struct paxos *p = c->machines[heir].paxos;

    c->intercept = hide_what_is_held;
    cluster_step(c, old, &(struct paxos_event){.kind = PAXOS_EVENT_HAND_OVER, .from = heir + 1});
    for (int ms = 0; ms < PATIENCE_MS && paxos_lease_until(p) <= c->now_ns; ms++)
        cluster_run(c, 1);
    CU_ASSERT_TRUE(paxos_lease_until(p) > c->now_ns);
    CU_ASSERT_FALSE(paxos_established(p));
    CU_ASSERT_FALSE(paxos_lease_valid(p, c->now_ns));
    c->intercept = NULL;
    CU_ASSERT_EQUAL(leader_of(c), heir);
    cluster_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_lease__a_sync_that_ends_during_a_bid_delays_the_bidder_by_its_grant),
        TEST(test_lease__grants_give_no_lease_before_the_barrier_is_applied),
    };
    return run_suite("lease", cases, sizeof cases / sizeof cases[0], argc, argv);
}
