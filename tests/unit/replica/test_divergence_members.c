/* test_divergence_members.c - states are compared while the member list changes. */
#include "coordd/replica/inner.h"
#include "tests/sim/limit.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"

enum { COMPARED_MS = 25 * 1000 };

static struct cell *with_spares(uint32_t founders, uint8_t last_id)
{
    struct cell *c = admin_cell_new(founders, LEVEL_LATEST);

    for (uint8_t id = (uint8_t)(founders + 1); id <= last_id; id++) {
        admin_do(c, ADD(id));
        admin_join(c, id);
    }
    cell_run(c, 300);
    return c;
}

/* Corrupts the members in `wrong`. Exactly these must be quarantined, and all in `listed` must
 * agree afterwards. Bit N - 1 stands for member N. */
static void expect_repair(struct cell *c, uint32_t listed, uint32_t wrong)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        if (member_in(wrong, i))
            CU_ASSERT(limit_flip(replica_state(c->members[i].replica)));
    cell_put(c, cell_leader(c), "/a", "second");
    cell_run(c, COMPARED_MS);
    for (int i = 0; i < CELL_MEMBERS; i++) {
        if (!member_in(listed, i))
            continue;
        CU_ASSERT_EQUAL(c->members[i].replica->divergence.last_ns != 0, member_in(wrong, i));
        CU_ASSERT(cell_same_state(c, cell_leader(c), i) && !c->members[i].halted);
    }
}

static void test_divergence__learners_are_compared_but_outvote_nobody(void)
{
    struct cell *c = with_spares(3, 5);

    expect_repair(c, 0x1f, 0); /* they are no longer copies */
    expect_repair(c, 0x1f, 0x1c);
    cell_free(c);
}

static void test_divergence__a_cell_grown_from_one_finds_a_wrong_copy(void)
{
    struct cell *c = with_spares(1, 3);

    admin_do(c, PROMOTE(IDS(2, 3)));
    CU_ASSERT_FATAL(admin_voters_become(c, "1,2,3"));
    CU_ASSERT(c->members[1].replica->divergence.copied);
    expect_repair(c, 0x07, 0x04);
    cell_free(c);
}

static void test_divergence__copies_alone_and_in_reused_places_are_compared(void)
{
    struct cell *c = with_spares(1, 2);

    admin_do(c, REPLACE(.id = 1, .spare = 2, .force = true));
    CU_ASSERT_FATAL(admin_voters_become(c, "2"));
    cell_crash(c, 0);
    for (uint8_t id = 3; id <= 4; id++) {
        admin_do(c, ADD(id));
        admin_join(c, id);
    }
    admin_do(c, PROMOTE(IDS(3, 4)));
    CU_ASSERT_FATAL(admin_voters_become(c, "2,3,4"));
    CU_ASSERT(c->members[1].replica->divergence.copied);
    expect_repair(c, 0x0e, 0x02);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_divergence__learners_are_compared_but_outvote_nobody),
        TEST(test_divergence__a_cell_grown_from_one_finds_a_wrong_copy),
        TEST(test_divergence__copies_alone_and_in_reused_places_are_compared),
    };

    return run_suite("divergence_members", cases, sizeof cases / sizeof cases[0], argc, argv);
}
