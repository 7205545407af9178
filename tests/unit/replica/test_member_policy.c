/* test_member_policy.c - the rules for requests, the planner and the level, without a replica. */
#include <stdio.h>
#include <string.h>

#include "coordd/replica/member_policy.h"
#include "coordd/replica/peer_codec.h"
#include "libcoord/base/prng.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_request.h"

static uint8_t cell[16] = {7};
static struct cell_config list;
static struct member_survey survey;
static struct member_edit edit;

/* Member 1 leads, and all are ready. Member N is in place N - 1, at hN:1. */
static void begin(uint32_t voters, uint32_t spares)
{
    list = (struct cell_config){.epoch = CELL_EPOCH_FIRST,
                                .version = 1,
                                .level = LEVEL_LATEST,
                                .next_id = voters + spares + 1};
    survey = (struct member_survey){.list = &list,
                                    .cell = slice_of(cell, sizeof cell),
                                    .self = 1,
                                    .program_level = LEVEL_LATEST,
                                    .stored_level = LEVEL_LATEST};
    for (uint32_t i = 0; i < voters + spares; i++) {
        list.members[i] = (struct cell_member){
            .id = i + 1, .incarnation = 1, .role = i < voters ? MEMBER_VOTER : MEMBER_LEARNER};
        (void)snprintf(list.members[i].address, sizeof list.members[i].address, "h%u:1", i + 1);
        survey.levels[i] = LEVEL_LATEST;
    }
    survey.alive = survey.ready = cell_servers(&list);
}

static void down(uint32_t id, uint64_t silent_ms)
{
    survey.alive = survey.ready &= ~(1u << (id - 1));
    survey.silent_ms[id - 1] = silent_ms;
    survey.levels[id - 1] = 0;
}

static void up(uint32_t id)
{
    survey.alive = survey.ready |= 1u << (id - 1);
}

static bool is_no_op(const Coord__V1__Admin *request)
{
    return member_request(&survey, request, &edit) == ERR_OK && !edit.changed;
}

/* The request changes the list, and repeating it does not. */
static bool takes(const Coord__V1__Admin *request)
{
    if (member_request(&survey, request, &edit) != ERR_OK || !edit.changed)
        return false;
    list = edit.list;
    return is_no_op(request);
}

static bool refuses(const Coord__V1__Admin *request, enum err expected, const char *words)
{
    enum err e = request->op_case == COORD__V1__ADMIN__OP_RAISE_LEVEL
                     ? member_level_check_raise(&survey, request->raise_level, &edit)
                     : member_request(&survey, request, &edit);

    return e == expected && !edit.changed && strstr(edit.text, words) != NULL;
}

static enum member_plan step(void)
{
    enum member_plan plan = member_plan(&survey, &edit);

    CU_ASSERT(plan == PLAN_NOTHING || !member_plan_is_idle(&survey));
    if (edit.changed)
        list = edit.list;
    return plan;
}

static bool have_role(enum member_role role, const char *expected)
{
    struct member_ids ids = member_ids(&list, cell_mask(&list, role));

    return strcmp(ids.text, expected) == 0;
}

static void test_policy__a_successor_votes_when_it_is_ready(void)
{
    begin(3, 0);
    CU_ASSERT(takes(ZONE(3, "rack-c")));
    CU_ASSERT(refuses(REPLACE(.id = 3, .secret = SECRET(4)), ERR_INVALID, "still answers"));
    down(3, 0);
    CU_ASSERT(takes(REPLACE(.id = 3, .secret = SECRET(4))) && edit.invited == 4);
    CU_ASSERT_STRING_EQUAL(list.members[3].zone, "rack-c");
    CU_ASSERT(refuses(JOIN(cell, 4, 9, "H2:1"), ERR_INVALID, "in use by member 2"));
    CU_ASSERT(takes(JOIN(cell, 4, 9, "h3:1")));
    CU_ASSERT(step() == PLAN_NOTHING);
    up(4);
    CU_ASSERT(step() == PLAN_VOTERS && have_role(MEMBER_VOTER, "1,2,4"));
    CU_ASSERT(have_role(MEMBER_LEAVING, "3"));
    CU_ASSERT(step() == PLAN_LIST && cell_find(&list, 3) == NULL && member_plan_is_idle(&survey));
    CU_ASSERT(is_no_op(REPLACE(.id = 3, .secret = SECRET(4))) && edit.invited == 4);
    CU_ASSERT(takes(ADD(5)) && cell_place(&list, 5) == 2);
}

static void test_policy__a_spare_replaces_and_is_replaced(void)
{
    begin(3, 2);
    CU_ASSERT(refuses(REPLACE(.id = 3, .spare = 2, .force = true), ERR_INVALID, "not a spare"));
    CU_ASSERT(refuses(REPLACE(.id = 4, .spare = 4, .force = true), ERR_INVALID, "itself"));
    CU_ASSERT(takes(REPLACE(.id = 4, .spare = 5, .force = true)));
    CU_ASSERT(step() == PLAN_LIST && have_role(MEMBER_LEARNER, "5"));
    CU_ASSERT(takes(REPLACE(.id = 1, .spare = 5, .force = true)));
    CU_ASSERT(step() == PLAN_VOTERS && have_role(MEMBER_VOTER, "2,3,5"));
    CU_ASSERT(is_no_op(REPLACE(.id = 1, .spare = 5)));
}

static void test_policy__bad_tokens_are_refused(void)
{
    Coord__V1__Admin *join = JOIN(cell, 4, 9, "h4:1");
    uint8_t other[16] = {8};

    begin(3, 0);
    CU_ASSERT(refuses(join, ERR_PERMISSION, "is wrong"));
    CU_ASSERT(takes(ADD(4)) && takes(ADD(5)) && takes(ADD(77)));
    CU_ASSERT(refuses(JOIN(cell, 6, 9, "h6:1"), ERR_PERMISSION, "is wrong"));
    CU_ASSERT(refuses(JOIN(cell, 1, 1, "h1:1"), ERR_PERMISSION, "is wrong"));
    CU_ASSERT(refuses(JOIN(other, 4, 9, "h4:1"), ERR_PERMISSION, "another cell"));
    CU_ASSERT(refuses(JOIN(cell, 4, 0, "h4:1"), ERR_INVALID, "incarnation"));
    join->join->level = LEVEL_LATEST - 1;
    CU_ASSERT(refuses(join, ERR_UNSUPPORTED, "needs level "));
    join->join->epoch = 5;
    CU_ASSERT(refuses(join, ERR_PERMISSION, "epoch 5"));
    CU_ASSERT(takes(JOIN(cell, 4, 9, "typo:1")) && takes(JOIN(cell, 4, 9, "h4:1")));
    CU_ASSERT(refuses(JOIN(cell, 4, 10, "h4:1"), ERR_PERMISSION, "already used"));
    survey.wall_ms += MEMBER_INVITATION_MS;
    CU_ASSERT(refuses(JOIN(cell, 5, 9, "h5:1"), ERR_PERMISSION, "expired"));
    CU_ASSERT(step() == PLAN_LIST && have_role(MEMBER_INVITED, "6"));
    CU_ASSERT(refuses(JOIN(cell, 5, 9, "h5:1"), ERR_PERMISSION, "expired"));
    CU_ASSERT(is_no_op(JOIN(cell, 4, 9, "h4:1")));
}

static void test_policy__unsafe_sets_of_voters_are_refused(void)
{
    begin(3, 1);
    CU_ASSERT(refuses(PROMOTE(IDS(4)), ERR_INVALID, "even number"));
    CU_ASSERT(refuses(REMOVE(IDS(3, 3)), ERR_INVALID, "even number"));
    CU_ASSERT(refuses(DEMOTE(IDS(1, 2, 3), .even = true), ERR_INVALID, "last voter"));
    down(3, 0);
    CU_ASSERT(refuses(REMOVE(IDS(2), .even = true), ERR_UNAVAILABLE, "behind: 3"));
    CU_ASSERT(takes(REMOVE(IDS(3), .even = true)));
    down(2, 0);
    CU_ASSERT(step() == PLAN_NOTHING);
    CU_ASSERT(takes(REMOVE(IDS(4))) && have_role(MEMBER_LEARNER, "none"));
}

static void test_policy__malformed_requests_are_refused(void)
{
    static const char *const addresses[] = {
        "", "h", "h:0", "h:65536", "a b:1", "[x]:1", "10.0.0.256:1", "0.0.0.0:1", "h1:1"};
    char too_long[CELL_ZONE_BYTES_MAX + 2] = "";

    begin(3, 0);
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++)
        CU_ASSERT(refuses(MOVE(2, addresses[i]), ERR_INVALID, "address: "));
    CU_ASSERT(takes(MOVE(2, "[::1]:7")) && list.members[1].moved);
    memset(too_long, 'z', sizeof too_long - 1);
    CU_ASSERT(refuses(ZONE(1, too_long), ERR_INVALID, "zone: "));
    CU_ASSERT(refuses(ZONE(1, "a\nb"), ERR_INVALID, "zone: "));
    CU_ASSERT(refuses(AUTO(UINT64_MAX), ERR_INVALID, "365 days"));
    CU_ASSERT(refuses(REPLACE(.id = 2, .force = true), ERR_INVALID, "secret: "));
    CU_ASSERT(refuses(PROMOTE(.even = true), ERR_INVALID, "ids: "));
    for (uint32_t id = 0; id <= 4; id += 4) {
        const Coord__V1__Admin *all[] = {
            REPLACE(.id = id), PROMOTE(IDS(id)), REMOVE(IDS(2, id)),         MOVE(id, "x:1"),
            CANCEL(id),        PRIORITY(id, 1),  RAISE(NUMBERS(without, id))};

        for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
            CU_ASSERT(refuses(all[i], ERR_NO_NODE, "has no member"));
    }
}

static void test_policy__places_ids_and_configurations_are_bounded(void)
{
    begin(3, CELL_MEMBERS_MAX - 3);
    CU_ASSERT(refuses(ADD(1), ERR_QUOTA, "list is full"));
    begin(3, 2);
    list.next_id = CELL_ID_MAX;
    CU_ASSERT(takes(ADD(1)) && refuses(ADD(2), ERR_QUOTA, "all member ids"));
    CU_ASSERT(takes(PROMOTE(IDS(4, 5))));
    list.configuration = CELL_CONFIGURATION_MAX;
    CU_ASSERT(refuses(REMOVE(IDS(2, 3)), ERR_QUOTA, "changes of voters"));
    CU_ASSERT(step() == PLAN_NOTHING);
}

static void test_policy__pending_changes_are_made_and_cancelled_together(void)
{
    begin(3, 2);
    down(5, 0);
    CU_ASSERT(takes(PROMOTE(IDS(4, 5))) && takes(REMOVE(IDS(2, 3))));
    CU_ASSERT(step() == PLAN_NOTHING);
    CU_ASSERT(refuses(REMOVE(IDS(5)), ERR_INVALID, "promotion of member 5 is pending"));
    CU_ASSERT(refuses(REPLACE(.id = 2), ERR_INVALID, "member cancel 2"));
    CU_ASSERT(takes(CANCEL(5)) && member_plan_is_idle(&survey));
    CU_ASSERT(takes(REPLACE(.id = 2, .secret = SECRET(6), .force = true)));
    CU_ASSERT(refuses(DEMOTE(IDS(2, 3)), ERR_INVALID, "member cancel 6"));
    CU_ASSERT(takes(CANCEL(2)) && member_plan_is_idle(&survey));
    CU_ASSERT(takes(PROMOTE(IDS(4, 5))) && takes(DEMOTE(IDS(2, 3))));
    up(5);
    CU_ASSERT(step() == PLAN_VOTERS && have_role(MEMBER_VOTER, "1,4,5"));
    CU_ASSERT(have_role(MEMBER_LEARNER, "2,3") && member_plan_is_idle(&survey));
}

static void test_policy__an_automatic_swap_gives_no_zone_a_majority(void)
{
    begin(3, 2);
    CU_ASSERT(takes(ZONE(1, "a")) && takes(ZONE(4, "a")) && takes(ZONE(5, "c")));
    down(3, 999);
    CU_ASSERT(step() == PLAN_NOTHING);
    CU_ASSERT(takes(AUTO(1000)) && step() == PLAN_NOTHING);
    down(3, 1000);
    down(5, 0);
    CU_ASSERT(step() == PLAN_NO_SPARE && strstr(edit.text, "one zone") != NULL);
    up(5);
    CU_ASSERT(step() == PLAN_VOTERS && have_role(MEMBER_VOTER, "1,2,5"));
    CU_ASSERT(have_role(MEMBER_LEARNER, "3,4") && step() == PLAN_NOTHING);
    CU_ASSERT(takes(ZONE(2, "a"))); /* the zone has a majority anyway */
    down(5, 1000);
    CU_ASSERT(step() == PLAN_VOTERS && have_role(MEMBER_VOTER, "1,2,4"));
}

static void test_policy__the_healthy_voter_with_the_highest_priority_is_preferred(void)
{
    begin(3, 1);
    CU_ASSERT(takes(PRIORITY(4, 9)) && member_preferred_leader(&survey) == 0);
    CU_ASSERT(takes(PRIORITY(2, 1)) && takes(PRIORITY(3, 2)));
    CU_ASSERT_EQUAL(member_preferred_leader(&survey), 3);
    survey.disk_low = 1u << 2;
    CU_ASSERT_EQUAL(member_preferred_leader(&survey), 2);
    down(2, 0);
    CU_ASSERT_EQUAL(member_preferred_leader(&survey), 0);
}

static void test_policy__the_level_waits_for_every_member(void)
{
    begin(3, 0);
    list.level = survey.stored_level = LEVEL_LATEST - 1;
    survey.level_since_ns[1] = NS_PER_S;
    CU_ASSERT_EQUAL(member_level_rise_at(&survey, 0), ms_to_ns(3601 * 1000));
    survey.level_hold = true;
    CU_ASSERT_EQUAL(member_level_rise_at(&survey, 0), NEVER_NS);
    survey.level_hold = false;
    down(3, 0);
    CU_ASSERT_EQUAL(member_level_rise_at(&survey, 0), NEVER_NS);
    CU_ASSERT(refuses(RAISE(), ERR_UNSUPPORTED, "level raise --without 3"));
    CU_ASSERT(member_level_check_raise(&survey, RAISE(NUMBERS(without, 3))->raise_level, &edit) ==
              ERR_OK);
    survey.levels[1] = LEVEL_LATEST - 1;
    CU_ASSERT(refuses(RAISE(NUMBERS(without, 3)), ERR_UNSUPPORTED, "member 2 runs an older"));
    CU_ASSERT(refuses(RAISE(NUMBERS(without, 2, 3)), ERR_UNSUPPORTED, "majority"));
}

static void random_request(struct prng *prng)
{
    uint32_t a = list.members[prng_below(prng, 9)].id, b = list.members[prng_below(prng, 9)].id;
    uint8_t next = (uint8_t)list.next_id;
    char address[32];
    const Coord__V1__Admin *all[] = {ADD(next),
                                     JOIN(cell, a, 9, address),
                                     REPLACE(.id = a, .secret = SECRET(next)),
                                     REPLACE(.id = a, .spare = b),
                                     PROMOTE(IDS(a, b)),
                                     DEMOTE(IDS(a, b)),
                                     REMOVE(IDS(a, b)),
                                     CANCEL(a),
                                     AUTO(a % 2)};
    const Coord__V1__Admin *request = all[prng_below(prng, sizeof all / sizeof all[0])];

    (void)snprintf(address, sizeof address, "h%u:1", a);
    if (member_request(&survey, request, &edit) == ERR_OK && edit.changed)
        CU_ASSERT(takes(request));
}

static void test_policy__random_requests_keep_the_voters_odd_and_ready(void)
{
    struct prng prng;
    uint32_t changes = 0;

    prng_init(&prng, 1);
    for (int i = 0; i < 40000; i++) {
        uint32_t before, after;

        if (i % 200 == 0)
            begin(3, 3);
        before = cell_mask(&list, MEMBER_VOTER);
        random_request(&prng);
        survey.alive = survey.ready = (uint32_t)prng_below(&prng, 1 << 16) & cell_servers(&list);
        survey.silent_ms[i % CELL_MEMBERS_MAX] = 1;
        survey.wall_ms += MEMBER_INVITATION_MS / 100;
        if (step() != PLAN_VOTERS) {
            CU_ASSERT_FATAL(cell_mask(&list, MEMBER_VOTER) == before);
            continue;
        }
        changes++;
        after = cell_mask(&list, MEMBER_VOTER);
        CU_ASSERT_FATAL(after != before && mask_count(after) % 2 == 1);
        CU_ASSERT_FATAL(member_majority(survey.ready, after));
        CU_ASSERT_FATAL((after & ~before & ~survey.ready) == 0);
        CU_ASSERT_FATAL((before & ~cell_servers(&list)) == 0);
    }
    CU_ASSERT(changes > 1000);
}

static bool survives_encoding(void)
{
    struct buffer bytes = BUFFER_INIT;
    struct cell_config decoded;

    cell_encode(&list, &bytes);
    bool same = cell_decode(buffer_slice(&bytes), &decoded) && decoded.memory == list.memory;

    for (int i = 0; same && i < CELL_MEMBERS_MAX; i++)
        same = decoded.members[i].seat == list.members[i].seat;
    buffer_release(&bytes);
    return same;
}

static void test_policy__a_list_names_no_slot_that_peers_refuse(void)
{
    begin(3, 0);
    list.voters_slot = PEER_NUMBER_MAX;
    CU_ASSERT_TRUE(survives_encoding());
    list.voters_slot++;
    CU_ASSERT_FALSE(survives_encoding());
}

static void test_policy__only_a_successor_shares_a_seat(void)
{
    Coord__V1__Admin *fourth = JOIN(cell, 4, 9, "h4:1"), *fifth = JOIN(cell, 5, 10, "h5:1");

    begin(3, 0);
    down(3, 0);
    CU_ASSERT(takes(REPLACE(.id = 3, .secret = SECRET(4))) && takes(ADD(5)) && takes(ADD(6)));
    fourth->join->seat = 3;
    fifth->join->seat = 3;
    CU_ASSERT(refuses(fifth, ERR_INVALID, "seat 3 is taken by member 3"));
    CU_ASSERT(takes(fourth) && cell_seat(&list, 4) == 3);
    fifth->join->seat = CELL_ID_MAX + 1;
    CU_ASSERT(refuses(fifth, ERR_INVALID, "at most 65535"));
    fifth->join->seat = 6;
    CU_ASSERT(takes(fifth) && survives_encoding());
    CU_ASSERT(refuses(JOIN(cell, 6, 11, "h6:1"), ERR_INVALID, "seat 6 is taken by member 5"));
    CU_ASSERT(refuses(REJOIN(3, 12, "h3:1"), ERR_INVALID, "not a memory cell"));
    list.level = LEVEL_ACCESS;
    CU_ASSERT_FALSE(survives_encoding());
}

static void test_policy__a_rebooted_machine_is_a_new_member_in_its_seat(void)
{
    begin(3, 0);
    list.memory = true;
    CU_ASSERT(takes(ZONE(3, "rack-c")));
    CU_ASSERT(refuses(REJOIN(3, 9, "h3:1"), ERR_UNAVAILABLE, "seat 3 is taken: member 3"));
    CU_ASSERT(refuses(REJOIN(4, 9, "h4:1"), ERR_NO_NODE, "no seat 4"));
    down(3, 0);
    CU_ASSERT(refuses(REJOIN(3, 9, "h2:1"), ERR_INVALID, "in use by member 2"));
    CU_ASSERT(takes(REJOIN(3, 9, "h3:1")) && takes(REJOIN(3, 10, "h3:1")));
    CU_ASSERT(have_role(MEMBER_LEARNER, "5") && have_role(MEMBER_VOTER, "1,2,3"));
    CU_ASSERT(cell_seat(&list, 5) == 3 && survives_encoding());
    CU_ASSERT_STRING_EQUAL(cell_find(&list, 5)->zone, "rack-c");
    up(4); /* the place of member 5 */
    CU_ASSERT(refuses(REJOIN(3, 11, "h3:1"), ERR_UNAVAILABLE, "seat 3 is taken: member 5"));
    CU_ASSERT(step() == PLAN_VOTERS && step() == PLAN_LIST && have_role(MEMBER_VOTER, "1,2,5"));
    CU_ASSERT(refuses(ADD(6), ERR_INVALID, "seats of a memory cell are fixed"));
    CU_ASSERT(refuses(REMOVE(IDS(1, 2)), ERR_INVALID, "are fixed"));
    CU_ASSERT(refuses(DEMOTE(IDS(1, 2)), ERR_INVALID, "are fixed"));
    down(2, 0);
    list.next_id = CELL_ID_MAX + 1;
    CU_ASSERT(refuses(REJOIN(2, 12, "h2:1"), ERR_QUOTA, "used all member ids up to 65535"));
}

static void test_policy__a_seat_on_disk_takes_up_an_operators_replacement(void)
{
    const Coord__V1__Admin *rejoin = REJOIN(3, 9, "h3:1");

    rejoin->rejoin->on_disk = true;
    begin(3, 0);
    down(3, 0);
    CU_ASSERT(refuses(rejoin, ERR_UNAVAILABLE, "lacks seat 3"));
    survey.seats = (struct listed_seats){3, {1, 2, 3}, false, {"h1:1", "h2:1", "h3:1"}, {0, 0, 9}};
    CU_ASSERT(takes(REPLACE(.id = 3, .secret = SECRET(4))));
    CU_ASSERT(takes(rejoin) && have_role(MEMBER_LEARNER, "4") && survives_encoding());
    CU_ASSERT(cell_seat(&list, 4) == 3 && cell_find(&list, 4)->token_hash == 0);
    up(3);
    CU_ASSERT(step() == PLAN_LIST && have_role(MEMBER_LEARNER, "none"));
    list.memory = true;
    CU_ASSERT(refuses(rejoin, ERR_INVALID, "this is a memory cell"));
}

static void test_policy__a_seat_belongs_to_the_server_at_its_listed_address(void)
{
    const Coord__V1__Admin *rejoin = REJOIN(3, 9, "h3:1");

    rejoin->rejoin->on_disk = true;
    begin(3, 0);
    down(3, 0);
    survey.seats = (struct listed_seats){3, {1, 2, 3}, false, {"h1:1", "h2:1", "h3:1"}, {9, 9, 0}};
    CU_ASSERT(refuses(rejoin, ERR_UNAVAILABLE, "gives seat 3 to h3:1"));
    survey.seats.answering[2] = 8;
    CU_ASSERT(refuses(rejoin, ERR_UNAVAILABLE, "gives seat 3 to h3:1"));
    survey.seats.answering[2] = 9;
    survey.seats.addresses[2] = "another-spelling:1";
    CU_ASSERT(takes(rejoin) && have_role(MEMBER_LEARNER, "4"));
}

static void test_policy__a_member_that_answers_again_keeps_its_seat(void)
{
    for (uint32_t is_ready = 0; is_ready < 2; is_ready++) {
        begin(3, 0);
        list.memory = true;
        down(3, 0);
        CU_ASSERT(takes(REJOIN(3, 9, "elsewhere:1")));
        up(4);
        survey.alive |= 1u << 2;
        survey.ready |= is_ready << 2;
        CU_ASSERT(member_plan_voters(&survey, &edit) == PLAN_NOTHING); /* during a hand-over */
        CU_ASSERT(step() == PLAN_LIST && step() == PLAN_NOTHING);
        CU_ASSERT(have_role(MEMBER_VOTER, "1,2,3") && cell_find(&list, 4) == NULL);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_policy__a_successor_votes_when_it_is_ready),
        TEST(test_policy__a_spare_replaces_and_is_replaced),
        TEST(test_policy__bad_tokens_are_refused),
        TEST(test_policy__unsafe_sets_of_voters_are_refused),
        TEST(test_policy__malformed_requests_are_refused),
        TEST(test_policy__places_ids_and_configurations_are_bounded),
        TEST(test_policy__pending_changes_are_made_and_cancelled_together),
        TEST(test_policy__an_automatic_swap_gives_no_zone_a_majority),
        TEST(test_policy__the_healthy_voter_with_the_highest_priority_is_preferred),
        TEST(test_policy__the_level_waits_for_every_member),
        TEST(test_policy__random_requests_keep_the_voters_odd_and_ready),
        TEST(test_policy__a_list_names_no_slot_that_peers_refuse),
        TEST(test_policy__only_a_successor_shares_a_seat),
        TEST(test_policy__a_rebooted_machine_is_a_new_member_in_its_seat),
        TEST(test_policy__a_seat_on_disk_takes_up_an_operators_replacement),
        TEST(test_policy__a_seat_belongs_to_the_server_at_its_listed_address),
        TEST(test_policy__a_member_that_answers_again_keeps_its_seat),
    };

    return run_suite("member_policy", cases, sizeof cases / sizeof cases[0], argc, argv);
}
