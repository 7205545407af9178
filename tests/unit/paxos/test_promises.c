/* test_promises.c - promises that come in pieces, because what was accepted is large. */
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { PATIENCE_MS = 20 * 1000, SETTLE_MS = 1500, LARGE_BYTES = MESSAGE_VALUES_BYTES_MAX / 2 + 1 };

static int ahead;      /* the follower that knows most to be chosen */
static int heard_from; /* the candidate that got the first piece of its promise; -1: none */

static bool only_one_hears_the_leader(struct cluster *c, struct letter *l)
{
    (void)c;
    return l->message.kind == MESSAGE_ACCEPT && l->to != ahead;
}

/* Of the promise of the one only the first piece arrives, and before all others. It does
 * not stand itself. */
static bool half_a_promise(struct cluster *c, struct letter *l)
{
    (void)c;
    if (l->message.kind == MESSAGE_PROMISE && l->from == ahead) {
        CU_ASSERT_FALSE(l->message.chunk == 0 && l->message.done);
        if (l->message.chunk == 0)
            heard_from = l->to;
        return l->message.chunk > 0;
    }
    return (l->message.kind == MESSAGE_PROMISE && l->to != heard_from) ||
           (l->message.kind == MESSAGE_PROBE && l->from == ahead);
}

static void propose_large(struct cluster *c, int leader, char letter)
{
    char *value = check_calloc(1, LARGE_BYTES + 1);

    memset(value, letter, LARGE_BYTES);
    CU_ASSERT_TRUE_FATAL(cluster_propose(c, leader, value));
    free(value);
}

/* What one member says to be chosen, the others' reports of it are not needed for; but
 * then it must be learned, also if the rest of what that member has to say never comes. */
static void test_promises__half_a_promise_hides_nothing_that_was_chosen(void)
{
    struct cluster *c = cluster_new(5);
    int old = cluster_leader(c, PATIENCE_MS);

    CU_ASSERT_TRUE_FATAL(old >= 0);
    cluster_run(c, SETTLE_MS);
    ahead = (old + 1) % 5;
    heard_from = -1;
    CU_ASSERT_TRUE_FATAL(cluster_propose(c, old, "create /a"));
    while (!cluster_applied(c, old, "create /a"))
        cluster_run(c, 1);
    CU_ASSERT_EQUAL_FATAL(cluster_applied_by(c, "create /a"), 1);
    c->intercept = only_one_hears_the_leader;
    propose_large(c, old, 'x');
    propose_large(c, old, 'y');
    cluster_run(c, 5);
    CU_ASSERT_EQUAL_FATAL(cluster_applied_by(c, "create /a"), 2);
    cluster_crash(c, old);
    c->intercept = half_a_promise;
    CU_ASSERT_TRUE_FATAL(cluster_leader(c, PATIENCE_MS) >= 0);
    CU_ASSERT_TRUE(heard_from >= 0);
    c->intercept = NULL;
    cluster_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(cluster_applied_by(c, "create /a"), 5);
    cluster_free(c);
}

/* A candidate of the first release does not say what it has, and is sent all. */
static void forget_names(struct message *m)
{
    for (uint32_t i = 0; m->kind == MESSAGE_PREPARE && i < m->entries_count; i++)
        blob_unref(m->entries[i].value);
    if (m->kind == MESSAGE_PREPARE)
        m->entries_count = 0;
}

/* How often each member began to say what it accepted, in the last ballot. */
static uint64_t last_ballot;
static int begun[CLUSTER_MAX], begun_max, asker;
static uint64_t named, promised_bytes;

static bool count_promises(struct cluster *c, struct letter *l)
{
    const struct message *m = &l->message;

    (void)c;
    forget_names(&l->message);
    if (m->kind != MESSAGE_PROMISE || m->chunk > 0 || m->entries_count == 0)
        return false;
    if (m->ballot != last_ballot)
        memset(begun, 0, sizeof begun);
    last_ballot = m->ballot;
    asker = l->to;
    if (++begun[l->from] > begun_max)
        begun_max = begun[l->from];
    return false;
}

/* The members accepted two large values, and know neither to be chosen. Then the leader dies,
 * and all that is sent takes long. */
static struct cluster *with_large_promises(void)
{
    struct cluster *c = cluster_new(5);
    int old = cluster_leader(c, PATIENCE_MS);

    CU_ASSERT_TRUE_FATAL(old >= 0);
    cluster_run(c, SETTLE_MS);
    propose_large(c, old, 'x');
    propose_large(c, old, 'y');
    cluster_run(c, 1);
    cluster_crash(c, old);
    c->delay_ms = 60;
    last_ballot = 0;
    begun_max = 0;
    return c;
}

/* The candidate asks again and again before the answer can be there; each would be
 * megabytes more in front of it, or behind it. */
static void test_promises__what_is_large_is_not_sent_again_while_it_is_under_way(void)
{
    struct cluster *c = with_large_promises();

    c->intercept = count_promises;
    CU_ASSERT_TRUE_FATAL(cluster_leader(c, PATIENCE_MS) >= 0);
    CU_ASSERT_EQUAL(begun_max, 1);
    cluster_free(c);
}

/* Who says it is sent the ballots alone. */
static bool weigh_promises(struct cluster *c, struct letter *l)
{
    (void)c;
    for (uint32_t i = 0; l->message.kind == MESSAGE_PROMISE && i < l->message.entries_count; i++) {
        named += l->message.entries[i].kind == MESSAGE_ENTRY_NAMED;
        promised_bytes += l->message.entries[i].value->length;
    }
    return false;
}

static void test_promises__what_the_candidate_has_is_not_sent(void)
{
    struct cluster *c = with_large_promises();
    int leader;

    promised_bytes = named = 0;
    c->intercept = weigh_promises;
    leader = cluster_leader(c, PATIENCE_MS);
    CU_ASSERT_TRUE_FATAL(leader >= 0);
    CU_ASSERT_TRUE(named >= 2 * 2); /* two values, by two others at least */
    CU_ASSERT_EQUAL(promised_bytes, 0);
    cluster_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(c->machines[leader].log[c->machines[leader].applied_count - 2].value->length,
                    LARGE_BYTES); /* the barrier is behind it */
    cluster_free(c);
}

static bool lose_promises(struct cluster *c, struct letter *l)
{
    (void)count_promises(c, l);
    return l->message.kind == MESSAGE_PROMISE;
}

/* With the link what was under way is lost: said again, in the same ballot. */
static void test_promises__what_is_large_is_sent_again_when_the_link_is_back(void)
{
    struct cluster *c = with_large_promises();
    uint64_t ballot;

    c->intercept = lose_promises;
    for (int t = 0; t < PATIENCE_MS && begun_max == 0; t++)
        cluster_run(c, 1);
    CU_ASSERT_EQUAL_FATAL(begun_max, 1);
    ballot = last_ballot;
    for (int i = 0; i < c->count; i++) {
        struct paxos_event up = {.kind = PAXOS_EVENT_LINK, .from = (uint32_t)asker + 1, .up = true};

        if (i != asker && c->machines[i].paxos != NULL)
            cluster_step(c, i, &up);
    }
    cluster_run(c, 100);
    CU_ASSERT_EQUAL(last_ballot, ballot);
    CU_ASSERT_EQUAL(begun_max, 2);
    cluster_free(c);
}

/* How often the candidate was sent the same chosen values in one attempt. */
static uint64_t fetched_from;
static int fetched, fetched_max;

/* Who knows most to be chosen does not stand, and is heard before all others. */
static bool count_fetched(struct cluster *c, struct letter *l)
{
    const struct message *m = &l->message;

    (void)c;
    if (m->kind == MESSAGE_PREPARE)
        fetched = 0;
    if (m->kind == MESSAGE_FETCHED && m->entries_count > 0) {
        fetched = m->first_slot == fetched_from ? fetched + 1 : 1;
        fetched_from = m->first_slot;
        fetched_max = fetched > fetched_max ? fetched : fetched_max;
    }
    if (m->kind == MESSAGE_PROMISE && l->from == ahead)
        heard_from = l->to;
    return (m->kind == MESSAGE_PROMISE && l->to != heard_from) ||
           (m->kind == MESSAGE_PROBE && l->from == ahead);
}

/* Returns a cell without a leader, whose next candidate must fetch a value. */
static struct cluster *with_one_ahead(void)
{
    struct cluster *c = cluster_new(5);
    int old = cluster_leader(c, PATIENCE_MS);

    CU_ASSERT_TRUE_FATAL(old >= 0);
    cluster_run(c, SETTLE_MS);
    ahead = (old + 1) % 5;
    heard_from = -1;
    fetched_from = 0;
    fetched = fetched_max = 0;
    propose_large(c, old, 'x');
    cluster_run(c, 4);
    c->intercept = only_one_hears_the_leader;
    cluster_run(c, 100);
    cluster_crash(c, old);
    return c;
}

static void test_promises__chosen_values_are_not_sent_again_while_they_are_under_way(void)
{
    struct cluster *c = with_one_ahead();

    c->intercept = count_fetched;
    c->delay_ms = 120;
    CU_ASSERT_TRUE(cluster_leader(c, PATIENCE_MS) >= 0);
    CU_ASSERT_EQUAL(fetched_max, 1);
    cluster_free(c);
}

static uint64_t fetched_last;

static bool fetch_from_a_later_ballot(struct cluster *c, struct letter *l)
{
    for (uint32_t i = 0; l->message.kind == MESSAGE_FETCHED && i < l->message.entries_count; i++) {
        l->message.entries[i].ballot = paxos_promised(c->machines[l->to].paxos) + 1;
        fetched_last = l->message.entries[i].slot;
    }
    return count_fetched(c, l);
}

static void test_promises__a_candidate_that_fetches_a_later_ballot_stores_that_it_is_chosen(void)
{
    struct cluster *c = with_one_ahead();
    struct member_record record;

    c->intercept = fetch_from_a_later_ballot;
    int leader = cluster_leader(c, PATIENCE_MS);
    CU_ASSERT_TRUE_FATAL(leader >= 0 && fetched_max > 0);
    CU_ASSERT_TRUE(member_record_decode(blob_slice(c->machines[leader].record), &record));
    CU_ASSERT_TRUE(record.chosen >= fetched_last);
    cluster_free(c);
}

static const struct test_case cases[] = {
    TEST(test_promises__a_candidate_that_fetches_a_later_ballot_stores_that_it_is_chosen),
    TEST(test_promises__chosen_values_are_not_sent_again_while_they_are_under_way),
    TEST(test_promises__half_a_promise_hides_nothing_that_was_chosen),
    TEST(test_promises__what_is_large_is_not_sent_again_while_it_is_under_way),
    TEST(test_promises__what_the_candidate_has_is_not_sent),
    TEST(test_promises__what_is_large_is_sent_again_when_the_link_is_back),
};

int main(int argc, char **argv)
{
    return run_suite("promises", cases, sizeof cases / sizeof *cases, argc, argv);
}
