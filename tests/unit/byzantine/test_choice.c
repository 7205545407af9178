/* test_choice.c - the choice behind which a view opens, for all lines in a small tree.
 *
 * The tree is binary and belongs to view 1, whose leader is member 1. Node 1 is the opening block,
 * and node n has the children 2n and 2n + 1. */
#include "coordd/byzantine/agreement/choice.h"
#include "tests/support/runner.h"

enum { NODES = 8, LEADER = 1 };

static struct bft_ref ref_of(uint32_t node)
{
    struct bft_ref ref = {.view = 1, .opening = node == 1, .block = {{(uint8_t)node}}};

    for (; node > 0; node /= 2)
        ref.slot++;
    return ref;
}

static bool descends(uint32_t node, uint32_t ancestor)
{
    while (node > ancestor)
        node /= 2;
    return node == ancestor;
}

static struct bft_change line(uint32_t high, uint32_t end)
{
    struct bft_change c = {.view = 2, .high.ref = ref_of(high)};

    c.tail_count = (uint32_t)(ref_of(end).slot - c.high.ref.slot);
    for (uint32_t i = c.tail_count; i-- > 0; end /= 2)
        c.tail[i].ref = ref_of(end);
    return c;
}

/* The chosen node, or 0. */
static uint32_t choose(const struct bft_change *lines, uint32_t senders)
{
    const struct bft_change *changes[BFT_MEMBERS];
    struct bft_choice choice;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        changes[m] = (senders >> m & 1) != 0 ? &lines[m] : NULL;
    if (!bft_choose(changes, &choice))
        return 0;
    CU_ASSERT_PTR_EQUAL(choice.block, choice.tail_count == 0
                                          ? &choice.source->high.ref
                                          : &choice.source->tail[choice.tail_count - 1].ref);
    return choice.block->block.bytes[0];
}

/* Five votes may have decided a node if all but the leader and one more liar have it. */
static bool keeps_fast_decisions(const uint32_t ends[BFT_MEMBERS], uint32_t chosen)
{
    for (uint32_t node = 2; node < NODES; node++) {
        uint32_t holders = 0;

        for (uint32_t m = 0; m < BFT_MEMBERS; m++)
            holders += m != LEADER && descends(ends[m], node);
        if (holders >= 3 && !descends(chosen, node))
            return false;
    }
    return true;
}

static void test_choice__it_keeps_what_five_votes_decided_and_never_waits_for_the_old_leader(void)
{
    uint32_t dropped = 0, stuck = 0, total = 1;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        total *= NODES - 1;
    for (uint32_t all = 0; all < total; all++) {
        struct bft_change lines[BFT_MEMBERS];
        uint32_t ends[BFT_MEMBERS];

        for (uint32_t m = 0, rest = all; m < BFT_MEMBERS; m++, rest /= NODES - 1) {
            ends[m] = 1 + rest % (NODES - 1);
            lines[m] = line(1, ends[m]);
        }
        for (uint32_t missing = 0; missing <= BFT_MEMBERS; missing++) {
            uint32_t chosen = choose(lines, BFT_ALL & ~(1u << missing));

            stuck += chosen == 0 && (missing == LEADER || missing == BFT_MEMBERS);
            dropped += chosen != 0 && !keeps_fast_decisions(ends, chosen);
        }
    }
    CU_ASSERT_EQUAL(dropped, 0);
    CU_ASSERT_EQUAL(stuck, 0);
}

static void test_choice__without_a_contradiction_the_longest_line_wins(void)
{
    struct bft_change lines[] = {line(1, 1), line(1, 2), line(2, 2), line(1, 9), line(1, 1)};

    CU_ASSERT_EQUAL(choose(lines, BFT_ALL & ~16), 9);
    CU_ASSERT_EQUAL(choose(lines, 7), 0);
}

static void test_choice__lines_that_miss_the_highest_certificate_are_ignored(void)
{
    struct bft_change lines[] = {line(1, 13), line(1, 13), line(2, 2), line(1, 13), line(1, 5)};

    CU_ASSERT_EQUAL(choose(lines, BFT_ALL), 5);
}

static void test_choice__a_later_view_beats_a_longer_line(void)
{
    struct bft_change lines[] = {line(4, 17), line(4, 17), line(1, 1), line(4, 4), line(1, 1)};

    lines[2].high.ref = (struct bft_ref){.view = 2, .slot = 2, .opening = true, .block = {{99}}};
    CU_ASSERT_EQUAL(choose(lines, BFT_ALL), 99);
}

static void test_choice__a_contradiction_waits_for_the_four_others(void)
{
    struct bft_change lines[] = {line(1, 2), line(1, 3), line(1, 3), line(1, 2), line(1, 2)};

    CU_ASSERT_EQUAL(choose(lines, BFT_ALL & ~16), 0);
    CU_ASSERT_EQUAL(choose(lines, BFT_ALL), 2);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_choice__it_keeps_what_five_votes_decided_and_never_waits_for_the_old_leader),
        TEST(test_choice__without_a_contradiction_the_longest_line_wins),
        TEST(test_choice__lines_that_miss_the_highest_certificate_are_ignored),
        TEST(test_choice__a_later_view_beats_a_longer_line),
        TEST(test_choice__a_contradiction_waits_for_the_four_others),
    };

    return run_suite("choice", cases, sizeof cases / sizeof cases[0], argc, argv);
}
