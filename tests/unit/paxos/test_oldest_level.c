/* test_oldest_level.c - directories below the oldest level rise at their first start. */
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

#include <CUnit/CUnit.h>

enum { COUNT = 3, PATIENCE_MS = 2000 };

static struct cluster *c;

/* Leaves the machine's disk as level 1 had it: without a record, and without a list in the log. */
static void lower_to_level_1(struct machine *m)
{
    blob_unref(m->record);
    m->record = NULL;
    for (struct log_entry *row = m->log; row->value != NULL; row++) {
        if (row->kind != ENTRY_MEMBERS)
            continue;
        blob_unref(row->value);
        row->value = blob_copy(slice_of(NULL, 0));
        row->kind = ENTRY_NOOP;
    }
}

/* A cell of this level has chosen "old", and all its machines are down and upgraded. */
static void begin(uint32_t level, bool is_held)
{
    c = cluster_new_at(COUNT, level == LEVEL_FIRST ? LEVEL_MEMBERS : level);
    int leader = leader_of(c);

    CU_ASSERT_TRUE_FATAL(cluster_propose(c, leader, "old"));
    if (is_held)
        cluster_step(c, leader, &(struct paxos_event){.kind = PAXOS_EVENT_HOLD});
    cluster_run(c, 200);
    for (int i = 0; i < COUNT; i++) {
        struct machine *m = &c->machines[i];

        cluster_crash(c, i);
        m->applied_count = 0;
        m->level = LEVEL_LATEST;
        m->level_oldest = LEVEL_OLDEST;
        if (level == LEVEL_FIRST)
            lower_to_level_1(m);
    }
    cluster_run(c, 2);
}

static bool may_anybody_serve(void)
{
    for (int i = 0; i < COUNT; i++)
        if (c->machines[i].paxos != NULL && paxos_may_serve(c->machines[i].paxos))
            return true;
    return false;
}

/* All machines that run have the oldest level, and the old and a new value. */
static void assert_risen(void)
{
    cluster_run(c, PATIENCE_MS);
    CU_ASSERT_TRUE_FATAL(cluster_propose(c, leader_of(c), "new"));
    cluster_run(c, 200);
    for (int i = 0; i < COUNT; i++) {
        const struct machine *m = &c->machines[i];
        struct member_record record;

        if (m->paxos == NULL)
            continue;
        CU_ASSERT_TRUE(paxos_may_serve(m->paxos));
        CU_ASSERT_TRUE(cluster_applied(c, i, "old") && cluster_applied(c, i, "new"));
        CU_ASSERT_TRUE_FATAL(member_record_decode(blob_slice(m->record), &record));
        CU_ASSERT_TRUE(record.level == LEVEL_OLDEST && record.list.level == LEVEL_OLDEST);
    }
}

static void test_oldest_level__a_majority_raises_an_old_cell(void)
{
    for (uint32_t level = LEVEL_FIRST; level < LEVEL_OLDEST; level++) {
        begin(level, false);
        cluster_start(c, 0);
        cluster_run(c, PATIENCE_MS);
        CU_ASSERT_FALSE(may_anybody_serve());
        cluster_start(c, 1);
        assert_risen();
        cluster_start(c, 2);
        assert_risen();
        cluster_free(c);
    }
}

static void test_oldest_level__a_hold_does_not_stop_the_rise_and_applies_to_the_next(void)
{
    for (int is_held = 0; is_held <= 1; is_held++) {
        begin(LEVEL_OLDEST - 1, is_held);
        cluster_start(c, 0);
        cluster_start(c, 1);
        assert_risen();
        CU_ASSERT_EQUAL(paxos_level_on_hold(c->machines[0].paxos), is_held);
        cluster_free(c);
    }
}

/* Lets so many writes become durable, one at a time, and returns while the next one is pending.
 * Returns false if the rise needs no further write. */
static bool run_to_write(int number)
{
    for (int ms = 0; ms < PATIENCE_MS; ms++) {
        int writer = 0, risen_count = 0;

        for (int i = 0; i < COUNT; i++) {
            cluster_disk(c, i, true);
            risen_count += paxos_may_serve(c->machines[i].paxos);
        }
        while (writer < COUNT && c->machines[writer].waiting_count == 0)
            writer++;
        if (writer == COUNT && risen_count == COUNT)
            return false;
        if (writer < COUNT && number-- == 0)
            return true;
        if (writer < COUNT)
            cluster_sync(c, writer);
        cluster_run(c, 1);
    }
    CU_FAIL_FATAL("the cell does not rise");
    return false;
}

static void test_oldest_level__no_power_cut_at_any_write_of_the_rise_loses_anything(void)
{
    for (uint32_t victims = 1; victims < 1u << COUNT; victims++) {
        int number = 0;

        for (bool is_rising = true; is_rising; number++) {
            begin(LEVEL_FIRST, false);
            for (int i = 0; i < COUNT; i++)
                cluster_start(c, i);
            is_rising = run_to_write(number);
            for (int i = 0; i < COUNT; i++) {
                cluster_disk(c, i, false);
                if ((victims >> i & 1) != 0)
                    cluster_crash(c, i);
            }
            cluster_run(c, 2);
            for (int i = 0; i < COUNT; i++)
                if (c->machines[i].paxos == NULL)
                    cluster_start(c, i);
            assert_risen();
            cluster_free(c);
        }
        CU_ASSERT_TRUE(number >
                       4 * COUNT); /* each stores the level, a barrier, the list, a record */
    }
}

static void test_oldest_level__full_disks_delay_the_rise_until_a_majority_has_space(void)
{
    begin(LEVEL_FIRST, false);
    for (int i = 0; i < COUNT; i++) {
        c->machines[i].disk_full = i != 0;
        cluster_start(c, i);
    }
    cluster_run(c, PATIENCE_MS);
    CU_ASSERT_FALSE(may_anybody_serve());
    cluster_full(c, 1, false);
    cluster_run(c, PATIENCE_MS);
    CU_ASSERT_TRUE(may_anybody_serve());
    cluster_full(c, 2, false);
    assert_risen();
    cluster_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_oldest_level__a_majority_raises_an_old_cell),
        TEST(test_oldest_level__a_hold_does_not_stop_the_rise_and_applies_to_the_next),
        TEST(test_oldest_level__no_power_cut_at_any_write_of_the_rise_loses_anything),
        TEST(test_oldest_level__full_disks_delay_the_rise_until_a_majority_has_space),
    };

    return run_suite("oldest_level", cases, sizeof cases / sizeof *cases, argc, argv);
}
