/* test_quarantined_alone.c - a quarantined member begins again where it hears nobody. */
#include "coordd/state/state.h"
#include "tests/sim/limit.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/five.h"

enum { COMPARED_MS = 12 * 1000 };

static void test_quarantined__it_answers_nothing_after_a_start_either(void)
{
    struct five *f = five_new();
    uint32_t wrong;

    five_put(f, "one");
    five_run(f, COMPARED_MS);
    wrong = five_leader(f) % FIVE + 1;
    f->lost = MESSAGE_TRANSFERRED;
    CU_ASSERT_TRUE(limit_flip(replica_state(f->cell->members[wrong - 1].replica)));
    for (int i = 0; i < 20; i++) /* it saves its state meanwhile */
        five_put(f, "two");
    for (int ms = 0; ms < COMPARED_MS && !five_view(f, wrong).quarantined; ms++)
        five_run(f, 1);
    CU_ASSERT_TRUE(five_view(f, wrong).quarantined);
    CU_ASSERT_EQUAL(five_stale(f, wrong), -1);
    for (uint32_t id = 1; id <= FIVE; id++)
        five_down(f, id);
    five_up(f, wrong); /* alone */
    five_run(f, 3000);
    CU_ASSERT_TRUE(five_view(f, wrong).quarantined);
    CU_ASSERT_EQUAL(five_stale(f, wrong), -1);
    f->lost = 0;
    for (uint32_t id = 1; id <= FIVE; id++)
        if (id != wrong)
            five_up(f, id);
    five_put(f, "three");
    five_run(f, COMPARED_MS);
    CU_ASSERT_FALSE(five_view(f, wrong).quarantined);
    CU_ASSERT_EQUAL(five_stale(f, wrong), COORD__V1__STATUS__OK);
    five_down(f, wrong);
    five_up(f, wrong); /* with the state that it got */
    CU_ASSERT_FALSE(five_view(f, wrong).quarantined);
    five_free(f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_quarantined__it_answers_nothing_after_a_start_either),
    };

    return run_suite("quarantined_alone", cases, sizeof cases / sizeof cases[0], argc, argv);
}
