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

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_founder__it_has_the_newest_backup_also_after_an_order),
    };

    return run_suite("founder", cases, sizeof cases / sizeof cases[0], argc, argv);
}
