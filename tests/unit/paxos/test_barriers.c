/* test_barriers.c - what is chosen stays, and nothing that was proposed in an older ballot is
 * chosen behind a later leader's barrier: two stories, and chance. COORD_SEED and COORD_RUNS say
 * where that begins, and how often it is tried. */
#include <CUnit/CUnit.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/prng.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

enum { RUNS = 300, TURNS = 60, ROOM = 40, PATIENCE_MS = 20 * 1000, TEXT_BYTES = 64 };

static struct prng chance;
static uint64_t loss_percent;
static uint64_t chosen[CLUSTER_TAKEN_MAX]; /* hashes, by slot - 1, of the run */

static bool is_lost(struct cluster *c, struct letter *l)
{
    (void)c;
    (void)l;
    return prng_below(&chance, 100) < loss_percent;
}

/* Whether all that was ever applied is the same at all. */
static bool is_one_log(const struct cluster *c)
{
    for (int i = 0; i < c->count; i++)
        for (uint64_t k = 0; c->machines[i].paxos != NULL && k < c->machines[i].applied_count;
             k++) {
            if (chosen[k] == 0)
                chosen[k] = c->machines[i].applied_hash[k];
            if (chosen[k] != c->machines[i].applied_hash[k])
                return false;
        }
    return true;
}

/* Whoever leads, or believes so. A value names the ballot in which it was proposed first. */
static void propose(struct cluster *c)
{
    static int number;

    for (int i = 0; i < c->count; i++) {
        uint64_t count = prng_below(&chance, 5);

        for (; c->machines[i].paxos != NULL && !c->machines[i].paused && count > 0; count--) {
            char text[TEXT_BYTES];

            (void)snprintf(text, sizeof text, "%" PRIu64 " %d", paxos_ballot(c->machines[i].paxos),
                           number++);
            if (!cluster_propose(c, i, text))
                break;
        }
    }
}

static void start_all(struct cluster *c)
{
    for (int i = 0; i < c->count; i++)
        if (c->machines[i].paxos == NULL)
            cluster_start(c, i);
}

static void disturb(struct cluster *c)
{
    int i = (int)prng_below(&chance, (uint64_t)c->count);
    struct machine *m = &c->machines[i];

    switch (prng_below(&chance, 9)) {
    case 0:
    case 1:
        cluster_isolate(c, i);
        break;
    case 2:
        cluster_heal(c);
        break;
    case 3:
        m->cut_mask = (uint32_t)prng_below(&chance, 32);
        break;
    case 4:
        if (m->paxos != NULL)
            cluster_crash(c, i);
        break;
    case 5:
    case 6:
        start_all(c);
        break;
    case 7:
        cluster_disk(c, i, !m->disk_stuck);
        break;
    case 8:
        loss_percent = prng_below(&chance, 3) * 20;
        break;
    }
}

/* How many values are chosen behind the barrier of a later ballot than their first. */
static uint64_t behind_barriers(const struct cluster *c)
{
    uint64_t barrier = 0, count = 0;

    for (uint64_t k = 0; k < c->machines[0].applied_count; k++) {
        const struct log_entry *e = &c->machines[0].log[k];

        if (e->kind == ENTRY_LEADER_START) {
            struct reader r = reader_of(blob_slice(e->value));
            uint64_t ballot = reader_u64(&r);

            barrier = ballot > barrier ? ballot : barrier;
        } else if (e->kind == ENTRY_BATCH) {
            char text[TEXT_BYTES] = "";

            memcpy(text, e->value->data, e->value->length);
            count += strtoull(text, NULL, 10) < barrier;
        }
    }
    return count;
}

static bool has_room(const struct cluster *c)
{
    for (int i = 0; i < c->count; i++)
        if (c->machines[i].paxos != NULL &&
            paxos_last_slot(c->machines[i].paxos) > CLUSTER_TAKEN_MAX - ROOM)
            return false;
    return true;
}

static void heal(struct cluster *c)
{
    loss_percent = 0;
    cluster_heal(c);
    for (int i = 0; i < c->count; i++)
        cluster_disk(c, i, false);
    start_all(c);
    CU_ASSERT_NOT_EQUAL_FATAL(cluster_leader(c, PATIENCE_MS), -1);
    cluster_run(c, 1000);
}

static void run(uint64_t seed)
{
    struct cluster *c = cluster_new(seed % 2 != 0 ? 5 : 3);
    bool one_log = true;

    prng_init(&chance, seed);
    memset(chosen, 0, sizeof chosen);
    loss_percent = 0;
    c->intercept = is_lost;
    (void)cluster_leader(c, PATIENCE_MS);
    for (int turn = 0; turn < TURNS && one_log && has_room(c); turn++) {
        disturb(c);
        propose(c);
        cluster_run(c, (int)prng_below(&chance, 5));
        propose(c);
        cluster_run(c, (int)prng_below(&chance, prng_below(&chance, 2) != 0 ? 20 : 900));
        one_log = is_one_log(c);
    }
    heal(c);
    if (!one_log || !is_one_log(c) || behind_barriers(c) > 0)
        printf("\nrun %" PRIu64 "\n", seed);
    CU_ASSERT_TRUE_FATAL(one_log && is_one_log(c));
    CU_ASSERT_EQUAL_FATAL(behind_barriers(c), 0);
    cluster_free(c);
}

static uint64_t number_of(const char *variable, uint64_t by_default)
{
    const char *text = getenv(variable);

    return text == NULL ? by_default : strtoull(text, NULL, 10);
}

static void test_barriers__nothing_older_is_chosen_behind_one_and_nothing_chosen_is_lost(void)
{
    uint64_t first = number_of("COORD_SEED", 1), runs = number_of("COORD_RUNS", RUNS);

    for (uint64_t seed = first; seed < first + runs; seed++)
        run(seed);
}

/* ---- by hand ---- */

static uint64_t barrier, value_ballot; /* ballots */

static void report(struct message *m, uint64_t slot, uint64_t ballot, uint32_t kind,
                   struct slice value)
{
    struct log_entry e = {.slot = slot, .ballot = ballot, .kind = kind, .value = blob_copy(value)};

    CU_ASSERT_TRUE_FATAL(message_add(m, &e));
    blob_unref(e.value);
}

/* Candidates in vain come first. Then each promise tells of a barrier that was proposed again
 * shortly before, and of a value behind it. */
static bool tells_of_a_barrier(struct cluster *c, struct letter *l)
{
    struct message *m = &l->message;
    struct buffer named = BUFFER_INIT;

    (void)c;
    if (m->kind != MESSAGE_PROMISE)
        return false;
    if (ballot_round(m->ballot) < ballot_round(barrier) + 2)
        return true;
    buffer_put_u64(&named, barrier);
    report(m, m->chosen + 1, m->ballot - 1, ENTRY_LEADER_START, buffer_slice(&named));
    report(m, m->chosen + 2, value_ballot, ENTRY_BATCH, slice_of_string("x"));
    buffer_release(&named);
    return false;
}

/* A value of so many rounds later than the barrier before it. */
static bool is_proposed_again(int rounds)
{
    struct cluster *c = cluster_new(3);
    int old = cluster_leader(c, PATIENCE_MS), next;
    uint64_t round;
    bool applied;

    CU_ASSERT_TRUE_FATAL(old >= 0);
    cluster_run(c, 1000);
    round = ballot_round(paxos_ballot(c->machines[old].paxos)) + 2;
    barrier = ballot_make(round, 1);
    value_ballot = ballot_make(round + (uint64_t)rounds, 1);
    c->intercept = tells_of_a_barrier;
    cluster_crash(c, old);
    next = cluster_leader(c, PATIENCE_MS);
    CU_ASSERT_TRUE_FATAL(next >= 0);
    applied = cluster_applied(c, next, "x");
    cluster_free(c);
    return applied;
}

static void test_barriers__what_is_older_than_the_one_before_it_is_not_proposed_again(void)
{
    CU_ASSERT_FALSE(is_proposed_again(-1));
}

/* It may have been chosen in the ballot that the barrier names, or a later one. */
static void test_barriers__one_that_is_proposed_again_makes_nothing_older(void)
{
    CU_ASSERT_TRUE(is_proposed_again(0));
    CU_ASSERT_TRUE(is_proposed_again(1));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_barriers__what_is_older_than_the_one_before_it_is_not_proposed_again),
        TEST(test_barriers__one_that_is_proposed_again_makes_nothing_older),
        TEST(test_barriers__nothing_older_is_chosen_behind_one_and_nothing_chosen_is_lost),
    };

    return run_suite("barriers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
