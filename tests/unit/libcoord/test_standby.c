/* test_standby.c - when the search keeps a standby, and when a session goes through it. */
#include "tests/support/runner.h"
#include "tests/unit/libcoord/search_time.h"

enum { MEMBERS_MAX = 5, LEADER = 1, TERM = 65536 + LEADER, TTL_MS = 12000, LATER_MS = 3000 };

static struct client_search search;
static struct remote remotes[1 + MEMBERS_MAX];
static struct route route;
static uint32_t dials_count;

/* Every dial succeeds at once. */
static void dial(struct remote *remote, uint32_t slot)
{
    remote->connections[slot].state = DIAL_READY;
    remote->connections[slot].ready_ns = search.now_ns;
    dials_count++;
}

static void pass_ms(int64_t ms)
{
    search_pass_ms(&search, ms, dial);
}

static void attach(uint64_t term, uint64_t sessions_count)
{
    pass_ms(1);
    route_heard(&route);
    route_attached(&route, &(struct route_lease){term, sessions_count});
}

static void begin_among(uint32_t members_count, uint64_t seed, bool is_local,
                        uint64_t sessions_count)
{
    struct remote *members[MEMBERS_MAX];
    search_release(&search);
    search_init(&search, seed);
    search.has_cell = true;
    for (uint32_t id = 1; id <= members_count; id++) {
        remotes[id] = (struct remote){.keeps_identity = true, .may_be_local = is_local};
        search_add(&search, members[id - 1] = &remotes[id]);
    }
    search_set_members(&search, members, (const uint32_t[]){1, 2, 3, 4, 5}, members_count);
    route = (struct route){.kind = ROUTE_SESSION};
    dials_count = 0;
    pass_ms(1000);
    route_begin(&route, &remotes[LEADER]);
    attach(TERM, sessions_count);
}

static void begin(bool is_local, uint64_t sessions_count)
{
    begin_among(3, 1, is_local, sessions_count);
}

static struct remote *standby(void)
{
    return search.lookouts[0].follower;
}

static bool standby_is_used(void)
{
    return route.server == standby();
}

/* The leader's stream breaks, and the follower that is not the standby succeeds it. */
static struct remote *change_leader(void)
{
    struct remote *heir = &remotes[standby() == &remotes[2] ? 3 : 2];
    route_end(&route);
    route_begin(&route, heir);
    return heir;
}

static void test_standby__only_a_lasting_session_has_one(void)
{
    begin(false, 1);
    pass_ms(1900);
    CU_ASSERT_EQUAL(dials_count, 1);
    pass_ms(LATER_MS);
    CU_ASSERT_EQUAL(dials_count, 2);
    struct remote *follower = standby();
    CU_ASSERT_FATAL(follower != NULL && follower != &remotes[LEADER]);
    CU_ASSERT(search.lookouts[0].is_standby);
    CU_ASSERT_EQUAL(search_wake_at(&search), NEVER_NS);
    route_end(&route);
    route_close(&search, &route);
    CU_ASSERT(standby() == NULL && follower != NULL && follower->connections[0].state == DIAL_NONE);
}

static void test_standby__none_is_kept_if_the_members_may_not_forward(void)
{
    begin(false, 0);
    pass_ms(LATER_MS);
    CU_ASSERT_EQUAL(dials_count, 1);
}

/* A server knows it by its UNIX socket. */
static void test_standby__a_local_user_is_not_forwarded(void)
{
    begin(true, 1);
    pass_ms(LATER_MS);
    CU_ASSERT_EQUAL(dials_count, 1);
    CU_ASSERT_PTR_EQUAL(change_leader(), route.server);
}

static void test_standby__it_is_given_up_while_descriptors_are_scarce(void)
{
    begin(false, 1);
    pass_ms(LATER_MS);
    search_set_scarce(&search, search.now_ns + ms_to_ns(2 * LATER_MS));
    CU_ASSERT(search_wake_at(&search) <= search.now_ns);
    pass_ms(LATER_MS);
    CU_ASSERT_PTR_NULL(standby());
    pass_ms(2 * LATER_MS);
    CU_ASSERT_PTR_NOT_NULL(standby());
}

static int64_t move_delay_ms(uint64_t sessions_count)
{
    begin(false, 1);
    pass_ms(LATER_MS);
    struct remote *heir = change_leader();
    CU_ASSERT(route.server == standby() && route.is_alone);
    attach(2 * 65536 + heir->member, sessions_count);
    CU_ASSERT_EQUAL(dials_count, 2);
    int64_t delay_ms = (route.wake_ns - search.now_ns) / NS_PER_MS;
    pass_ms(delay_ms + 1);
    CU_ASSERT_EQUAL(route_tick(&route, REACH_SERVER), ROUTE_STAYS);
    pass_ms(1);
    search_probe_ended(heir, true);
    CU_ASSERT_EQUAL(route_tick(&route, REACH_SERVER), ROUTE_AGAIN);
    route_end(&route);
    route_begin(&route, heir);
    CU_ASSERT(route.server == heir && dials_count == 3);
    return delay_ms;
}

static void test_standby__a_session_goes_through_it_and_moves_later_in_a_larger_crowd(void)
{
    CU_ASSERT(move_delay_ms(1) <= 1030);
    CU_ASSERT(move_delay_ms(10000) > 1030);
    CU_ASSERT(move_delay_ms(UINT64_MAX) <= 121000);
}

/* The old leader still has the client's connection, but may be about to stop. */
static void test_standby__it_is_preferred_to_the_former_leader(void)
{
    begin(false, 1);
    pass_ms(LATER_MS);
    change_leader();
    CU_ASSERT(standby_is_used());
}

/* The standby may be cut off together with the leader. The order of the endpoints must not matter.
 */
static void test_standby__a_lookout_that_has_just_connected_is_preferred_to_it(void)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        begin_among(MEMBERS_MAX, seed, false, 1);
        pass_ms(LATER_MS);
        route_look_out(&search, &route, true);
        pass_ms(100);
        struct remote *second = search.lookouts[1].follower, *next = &remotes[2];
        while (next == second || next == standby())
            next++;
        route_end(&route);
        route_begin(&route, next);
        CU_ASSERT(second != NULL && route.server == second);
    }
}

/* Many clients hear this in each election, so none of them may dial at once. */
static void test_standby__one_without_a_leader_is_kept_until_another_has_connected(void)
{
    begin(false, 1000);
    pass_ms(TTL_MS + LATER_MS);
    struct remote *cut_off = standby();
    search_lookout_answered(cut_off, 0, NULL);
    pass_ms(10);
    CU_ASSERT(standby() == cut_off && dials_count == 2);
    pass_ms(TTL_MS + LATER_MS);
    CU_ASSERT(standby() != NULL && standby() != cut_off && dials_count == 3);
    CU_ASSERT_EQUAL(cut_off->connections[0].state, DIAL_NONE);
    CU_ASSERT_EQUAL(search_wake_at(&search), NEVER_NS);
}

static void test_standby__a_session_leaves_one_without_a_leader_until_it_names_the_next(void)
{
    begin(false, 1);
    pass_ms(LATER_MS);
    struct remote *heir = change_leader();
    remote_failed(&remotes[LEADER]);
    route_dead_end(&route);
    change_leader();
    CU_ASSERT_FALSE(standby_is_used());
    pass_ms(1);
    search_lookout_answered(standby(), 2 * 65536 + heir->member, heir);
    heir->connections[0].state = DIAL_CONNECTING;
    change_leader();
    CU_ASSERT(standby_is_used());
}

static void test_standby__its_keepalives_end_when_the_session_has_moved(void)
{
    bool has_ended = false;
    (void)move_delay_ms(1);
    attach(2 * 65536 + route.target->member, 1);
    for (uint32_t i = 0; i < search.orders_count; i++)
        has_ended |=
            search.orders[i].kind == SEARCH_END_BEATS && search.orders[i].remote == standby();
    CU_ASSERT_TRUE(has_ended);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_standby__only_a_lasting_session_has_one),
        TEST(test_standby__none_is_kept_if_the_members_may_not_forward),
        TEST(test_standby__a_local_user_is_not_forwarded),
        TEST(test_standby__it_is_given_up_while_descriptors_are_scarce),
        TEST(test_standby__a_session_goes_through_it_and_moves_later_in_a_larger_crowd),
        TEST(test_standby__it_is_preferred_to_the_former_leader),
        TEST(test_standby__a_lookout_that_has_just_connected_is_preferred_to_it),
        TEST(test_standby__one_without_a_leader_is_kept_until_another_has_connected),
        TEST(test_standby__a_session_leaves_one_without_a_leader_until_it_names_the_next),
        TEST(test_standby__its_keepalives_end_when_the_session_has_moved),
    };
    int result = run_suite("standby", cases, sizeof cases / sizeof cases[0], argc, argv);
    search_release(&search);
    return result;
}
