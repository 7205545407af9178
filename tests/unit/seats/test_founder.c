/* test_founder.c - which of the empty seats founds the cell. */
#include <CUnit/CUnit.h>

#include "coordd/seats/rule/seat.h"
#include "tests/support/runner.h"

enum { SEATS = 3 };

static void test_founder__it_has_the_newest_backup_also_after_an_order(void)
{
    for (enum seat_order order = ORDER_NONE; order <= ORDER_FOUND; order++) {
        for (uint32_t newest = 0; newest < SEATS; newest++) {
            struct seat_report pass[SEATS];

            for (uint32_t i = 0; i < SEATS; i++)
                pass[i] = (struct seat_report){.phase = SEAT_EMPTY,
                                               .order = i == 0 ? order : ORDER_NONE,
                                               .incarnation = i + 1,
                                               .backup.rank = i == newest ? 20 : 10};
            for (uint32_t self = 0; self < SEATS; self++) {
                struct seat s = {
                    .count = SEATS, .self = self, .founding = FOUNDING_BACKUP, .own = pass[self]};

                (void)seat_decide(&s, pass);
                CU_ASSERT_EQUAL(seat_decide(&s, pass).move,
                                self == newest ? SEAT_FOUND : SEAT_WAIT);
            }
        }
    }
}

static void test_founder__nobody_founds_from_a_backup_that_hides_another_history(void)
{
    enum { BEGUN = 15, NEWEST = 0, FULLEST = 2 };
    static const struct {
        uint64_t size, fullest_size, fullest_revision;
        enum seat_move move;
    } rows[] = {
        {0, 1, BEGUN - 1, SEAT_WAIT_FOR_CHOICE},
        {5, 11, BEGUN - 1, SEAT_WAIT_FOR_CHOICE},
        {5, 10, BEGUN - 1, SEAT_FOUND},
        {0, 0, BEGUN - 1, SEAT_FOUND},
        {0, 100, BEGUN, SEAT_FOUND}, /* the newest descends from it */
    };

    for (size_t row = 0; row < sizeof rows / sizeof rows[0]; row++) {
        struct seat_report pass[SEATS];

        for (uint32_t i = 0; i < SEATS; i++)
            pass[i] = (struct seat_report){.phase = SEAT_EMPTY,
                                           .order = ORDER_FOUND,
                                           .incarnation = i + 1,
                                           .backup.rank = i == NEWEST ? 20 : 10};
        pass[NEWEST].contents = (struct seat_contents){.size = rows[row].size, .begun = BEGUN};
        pass[FULLEST].contents.fullest_size = rows[row].fullest_size;
        pass[FULLEST].contents.fullest_revision = rows[row].fullest_revision;
        for (uint32_t self = 0; self < SEATS; self++) {
            struct seat s = {.count = SEATS, .self = self, .own = pass[self]};

            (void)seat_decide(&s, pass);
            struct seat_decision d = seat_decide(&s, pass);
            if (rows[row].move == SEAT_FOUND) {
                CU_ASSERT_EQUAL(d.move, self == NEWEST ? SEAT_FOUND : SEAT_WAIT);
            } else {
                CU_ASSERT(d.move == SEAT_WAIT_FOR_CHOICE && d.newest == NEWEST &&
                          d.fullest == FULLEST);
            }
        }
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_founder__it_has_the_newest_backup_also_after_an_order),
        TEST(test_founder__nobody_founds_from_a_backup_that_hides_another_history),
    };

    return run_suite("founder", cases, sizeof cases / sizeof cases[0], argc, argv);
}
