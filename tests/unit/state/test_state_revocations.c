/* test_state_revocations.c - revocation lists in the state: their order, bounds and records. */
#include <stdlib.h>

#include "coordd/state/revocations.h"
#include "libcoord/base/check.h"
#include "libcoord/base/prng.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

#define FOR_EVER UINT64_MAX

static int add(struct lab *l, uint8_t ca, uint8_t number, uint64_t until_ms, size_t entry_bytes)
{
    const uint8_t series[REVOCATION_SERIES_BYTES] = {ca}, rank[REVOCATION_RANK_BYTES] = {number};
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__RevocationList list = COORD__V1__REVOCATION_LIST__INIT;
    struct buffer entry = BUFFER_INIT;
    uint8_t *body = check_calloc(1, entry_bytes);
    revocation_encode(&entry, series, rank, until_ms, slice_of(body, entry_bytes));
    list.entry = (ProtobufCBinaryData){entry_bytes, entry.data};
    command.op_case = COORD__V1__COMMAND__OP_ADD_REVOCATIONS;
    command.add_revocations = &list;
    int status = lab_run(l, &command);
    buffer_release(&entry);
    free(body);
    return status;
}

/* 0: none. */
static int number_of(const struct state *s, uint8_t ca)
{
    const struct revocations *set = state_revocations(s);
    for (uint32_t i = 0; i < set->count; i++) {
        if (set->list[i]->bytes[0] == ca)
            return set->list[i]->bytes[REVOCATION_SERIES_BYTES];
    }
    return 0;
}

static void test_revocations__the_newest_list_of_each_ca_stays_in_any_order(void)
{
    enum { CAS = 5 };
    struct lab l;
    struct prng random;
    int newest[CAS] = {0};
    lab_init(&l);
    prng_init(&random, 1);
    uint64_t revision = state_revision(l.state);
    for (uint64_t i = 1; i <= 200; i++) {
        uint8_t ca = (uint8_t)prng_below(&random, CAS),
                number = (uint8_t)prng_between(&random, 1, i);
        CU_ASSERT_EQUAL(add(&l, ca, number, FOR_EVER, 100), ERR_OK);
        newest[ca] = number > newest[ca] ? number : newest[ca];
        struct state *loaded = lab_reload(l.state);
        CU_ASSERT(lab_same_hash(loaded, l.state) && number_of(loaded, ca) == newest[ca]);
        state_free(loaded);
    }
    const uint8_t body[100 - REVOCATION_HEADER_BYTES] = {0};
    CU_ASSERT(slice_equal(revocation_body(state_revocations(l.state)->list[0]),
                          slice_of(body, sizeof body)));
    CU_ASSERT_EQUAL(state_revision(l.state), revision);
    lab_release(&l);
}

static void test_revocations__a_list_beyond_the_bounds_changes_nothing(void)
{
    enum { LARGE = REVOCATIONS_BYTES_MAX / REVOCATION_BYTES_MAX };
    struct lab l;
    lab_init(&l);
    CU_ASSERT_EQUAL(add(&l, 0, 1, FOR_EVER, 0), ERR_QUOTA);
    CU_ASSERT_EQUAL(add(&l, 0, 1, FOR_EVER, REVOCATION_HEADER_BYTES), ERR_QUOTA);
    for (uint8_t ca = 0; ca < LARGE; ca++)
        CU_ASSERT_EQUAL(add(&l, ca, 1, FOR_EVER, REVOCATION_BYTES_MAX), ERR_OK);
    CU_ASSERT_EQUAL(add(&l, LARGE, 1, FOR_EVER, 100), ERR_QUOTA);
    CU_ASSERT_EQUAL(add(&l, 0, 3, FOR_EVER, REVOCATION_BYTES_MAX + 1), ERR_QUOTA);
    CU_ASSERT_EQUAL(add(&l, 0, 2, FOR_EVER, REVOCATION_BYTES_MAX), ERR_OK);
    CU_ASSERT(number_of(l.state, 0) == 2 && state_revocations(l.state)->count == LARGE);
    lab_release(&l);
}

static void test_revocations__only_the_list_of_an_expired_ca_makes_room(void)
{
    struct lab l;
    lab_init(&l);
    uint64_t end_ms = l.time_ms + 1000;
    for (uint8_t ca = 0; ca < REVOCATIONS_MAX; ca++)
        CU_ASSERT_EQUAL(add(&l, ca, 1, ca == 7 || ca == 9 ? end_ms : FOR_EVER, 100), ERR_OK);
    CU_ASSERT_EQUAL(add(&l, 100, 1, FOR_EVER, 100), ERR_QUOTA);
    l.time_ms = end_ms + 1;
    CU_ASSERT_EQUAL(add(&l, 100, 1, end_ms, 100), ERR_QUOTA);
    CU_ASSERT_EQUAL(add(&l, 100, 1, FOR_EVER, 100), ERR_OK);
    CU_ASSERT_EQUAL(number_of(l.state, 7) + number_of(l.state, 9), 1);
    CU_ASSERT_EQUAL(add(&l, 101, 1, FOR_EVER, 100), ERR_OK);
    CU_ASSERT_EQUAL(add(&l, 102, 1, FOR_EVER, 100), ERR_QUOTA);
    lab_release(&l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_revocations__the_newest_list_of_each_ca_stays_in_any_order),
        TEST(test_revocations__a_list_beyond_the_bounds_changes_nothing),
        TEST(test_revocations__only_the_list_of_an_expired_ca_makes_room),
    };
    return run_suite("state revocations", cases, sizeof cases / sizeof cases[0], argc, argv);
}
