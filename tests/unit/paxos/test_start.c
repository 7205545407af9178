/* test_start.c - the settings and the stored data with which a core refuses to start. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/paxos.h"
#include "tests/support/runner.h"

#define THREE .members_count = 3, .self = 1, .incarnation = 1

static struct paxos_config three(void)
{
    return (struct paxos_config){.ids = {1, 2, 3}, THREE};
}

static bool starts(struct paxos_config config)
{
    struct paxos *p = NULL;
    const char *why;
    enum err e = paxos_new(&config, &p, &why);

    paxos_free(p);
    return e == ERR_OK;
}

static struct paxos *start(struct paxos_config config)
{
    struct paxos *p = NULL;
    const char *why;

    CU_ASSERT_EQUAL_FATAL(paxos_new(&config, &p, &why), ERR_OK);
    return p;
}

static void test_start__members_need_distinct_ids_that_fit_into_a_ballot(void)
{
    struct paxos_config c = three();

    CU_ASSERT_TRUE(starts((struct paxos_config){.ids = {1, 2, UINT16_MAX}, THREE}));
    CU_ASSERT_FALSE(starts((struct paxos_config){.ids = {1, 2, UINT16_MAX + 1}, THREE}));
    CU_ASSERT_FALSE(starts((struct paxos_config){.ids = {1, 2, 0}, THREE}));
    CU_ASSERT_FALSE(starts((struct paxos_config){.ids = {1, 2, 2}, THREE}));
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++)
        c.ids[i] = i + 1;
    c.members_count = PAXOS_MEMBERS_MAX;
    CU_ASSERT_TRUE(starts(c));
    c.members_count++;
    CU_ASSERT_FALSE(starts(c));
    c = three();
    c.incarnation = 0;
    CU_ASSERT_FALSE(starts(c));
}

static bool starts_with(uint32_t lease_ms, uint32_t heartbeat_ms, uint32_t rate_ppm)
{
    return starts((struct paxos_config){.ids = {1, 2, 3},
                                        THREE,
                                        .lease_ms = lease_ms,
                                        .heartbeat_ms = heartbeat_ms,
                                        .rate_ppm = rate_ppm});
}

static void test_start__the_lease_the_heartbeat_and_the_clock_rate_have_bounds(void)
{
    CU_ASSERT_TRUE(starts_with(20, 10, 200000));
    CU_ASSERT_TRUE(starts_with(60000, 0, 0));
    CU_ASSERT_FALSE(starts_with(19, 0, 0));
    CU_ASSERT_FALSE(starts_with(60001, 0, 0));
    CU_ASSERT_FALSE(starts_with(20, 11, 0));
    CU_ASSERT_FALSE(starts_with(0, 0, 200001));
}

static void test_start__quorums_must_intersect_and_be_reachable(void)
{
    struct paxos_config c = three();

    c.prepare_quorum = 1;
    CU_ASSERT_FALSE(starts(c));
    c.accept_quorum = 3;
    CU_ASSERT_TRUE(starts(c));
    c.accept_quorum = 4;
    CU_ASSERT_FALSE(starts(c));
}

static void test_start__a_damaged_record_or_one_of_a_later_level_is_refused(void)
{
    struct blob *record = member_record_encode(&(struct member_record){.level = LEVEL_LATEST});
    struct paxos_config c = three();

    c.record = blob_slice(record);
    c.level = c.level_oldest = LEVEL_LATEST - 1;
    CU_ASSERT_FALSE(starts(c));
    c.level = LEVEL_LATEST;
    CU_ASSERT_TRUE(starts(c));
    c.record.length--;
    CU_ASSERT_FALSE(starts(c));
    blob_unref(record);
}

static void test_start__a_checkpoint_below_the_log_or_with_a_damaged_list_is_refused(void)
{
    static const uint8_t unfounded[9] = {0};
    struct paxos_config c = three();
    const char *why;

    c.floor = 10;
    struct paxos *p = start(c);

    CU_ASSERT_EQUAL(paxos_load_checkpoint(p, 9, slice_of(unfounded, 9), &why), ERR_INVALID);
    CU_ASSERT_EQUAL(paxos_load_checkpoint(p, 10, slice_of(unfounded, 8), &why), ERR_INVALID);
    CU_ASSERT_EQUAL(paxos_load_checkpoint(p, 10, slice_of(unfounded, 9), &why), ERR_OK);
    paxos_free(p);
}

static enum err load(struct paxos *p, uint64_t slot, uint64_t chosen, uint32_t kind)
{
    struct log_entry row = {.slot = slot, .chosen = chosen, .kind = kind, .value = blob_new(0)};
    enum err e = paxos_load(p, &row);

    blob_unref(row.value);
    return e;
}

static void test_start__a_gap_in_the_log_or_a_row_that_calls_itself_chosen_is_refused(void)
{
    struct paxos *p = start(three());

    CU_ASSERT_EQUAL(load(p, 2, 0, ENTRY_NOOP), ERR_INVALID);
    CU_ASSERT_EQUAL(load(p, 1, 1, ENTRY_NOOP), ERR_INVALID);
    CU_ASSERT_EQUAL(load(p, 1, 0, ENTRY_NOOP), ERR_OK);
    paxos_free(p);
}

static void test_start__a_log_without_a_fitting_founding_halts_the_member(void)
{
    static const uint32_t kinds[] = {ENTRY_FOUND, ENTRY_OPEN};

    for (int i = 0; i < 2; i++) {
        struct paxos *p = start(three());
        struct paxos_effects out;

        paxos_effects_init(&out);
        CU_ASSERT_EQUAL(load(p, 1, 0, kinds[i]), ERR_OK);
        CU_ASSERT_EQUAL(load(p, 2, 1, ENTRY_NOOP), ERR_OK);
        CU_ASSERT_PTR_NOT_NULL(paxos_next_chosen(p, &out));
        CU_ASSERT_PTR_NOT_NULL(out.halt);
        CU_ASSERT_FALSE(paxos_open(p));
        paxos_effects_release(&out);
        paxos_free(p);
    }
}

static void test_start__notes_beyond_the_bound_of_a_step_are_dropped(void)
{
    struct paxos_effects out;

    paxos_effects_init(&out);
    for (uint32_t i = 0; i <= PAXOS_NOTES_MAX; i++)
        paxos_effects_note(&out, PAXOS_NOTE_ROLE, 1);
    CU_ASSERT_EQUAL(out.notes_count, PAXOS_NOTES_MAX);
    paxos_effects_release(&out);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_start__members_need_distinct_ids_that_fit_into_a_ballot),
        TEST(test_start__the_lease_the_heartbeat_and_the_clock_rate_have_bounds),
        TEST(test_start__quorums_must_intersect_and_be_reachable),
        TEST(test_start__a_damaged_record_or_one_of_a_later_level_is_refused),
        TEST(test_start__a_checkpoint_below_the_log_or_with_a_damaged_list_is_refused),
        TEST(test_start__a_gap_in_the_log_or_a_row_that_calls_itself_chosen_is_refused),
        TEST(test_start__a_log_without_a_fitting_founding_halts_the_member),
        TEST(test_start__notes_beyond_the_bound_of_a_step_are_dropped),
    };

    return run_suite("start", cases, sizeof cases / sizeof cases[0], argc, argv);
}
