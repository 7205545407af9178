/* test_hedges.c - how many handshakes a client with TLS makes behind a load balancer. */
#include "tests/libcoord/search_time.h"
#include "tests/support/runner.h"

enum { TERM = 65536 + 1, TTL_MS = 12000, SLOW_MS = 2000, MINUTE_MS = 60000, CROWD = 100 };

static struct client_search search;
static struct remote balancer, member;
static struct route route;
static uint32_t dials_count;

/* No server answers unless the test says so. */
static void dial(struct remote *remote, uint32_t slot)
{
    remote->connections[slot].state = DIAL_CONNECTING;
    dials_count += remote == &balancer;
}

static void pass_ms(int64_t ms)
{
    search_pass_ms(&search, ms, dial);
}

static void answer(uint32_t slot)
{
    balancer.connections[slot].answered_ns = search.now_ns;
    pass_ms(0);
}

static void attach(uint64_t sessions_count)
{
    struct dialled *c = &balancer.connections[0];
    c->state = DIAL_READY;
    c->ready_ns = c->heard_ns = search.now_ns;
    pass_ms(0);
    route_heard(&route);
    route_attached(&route, &(struct route_lease){TERM, sessions_count, TTL_MS});
}

/* The server behind the balancer has stopped. */
static void reconnect(void)
{
    balancer.connections[0].state = DIAL_OVER;
    route_end(&route);
    dials_count = 0;
    route_begin(&route, &balancer);
}

/* The member's own address is out of reach. */
static void begin(int64_t handshake_ms, uint64_t sessions_count)
{
    search_release(&search);
    search_init(&search, 1);
    search.has_cell = search.has_tls = true;
    search.given_count = 1;
    balancer = (struct remote){.keeps_identity = true, .is_given = true};
    member = (struct remote){.keeps_identity = true};
    search_add(&search, &balancer);
    search_add(&search, &member);
    search_set_members(&search, (struct remote *[]){&member}, (const uint32_t[]){1}, 1);
    route = (struct route){.kind = ROUTE_SESSION};
    pass_ms(1000);
    search.members_until_ns = search.now_ns;
    route_begin(&route, &balancer);
    pass_ms(handshake_ms);
    attach(sessions_count);
}

static uint32_t dials_of_a_slow_reconnect(void)
{
    reconnect();
    pass_ms(SLOW_MS - 100);
    return dials_count;
}

static void test_hedges__a_crowd_dials_slowly_for_a_minute_after_a_slow_handshake(void)
{
    begin(10, CROWD);
    CU_ASSERT_EQUAL(dials_of_a_slow_reconnect(), 6);
    begin(SLOW_MS, CROWD);
    CU_ASSERT_EQUAL(dials_of_a_slow_reconnect(), 1);
    pass_ms(200);
    CU_ASSERT_EQUAL(dials_count, 2);
    begin(SLOW_MS / 4, CROWD);
    CU_ASSERT_EQUAL(dials_of_a_slow_reconnect(), 2);
    begin(SLOW_MS, CROWD);
    pass_ms(MINUTE_MS);
    CU_ASSERT_EQUAL(dials_of_a_slow_reconnect(), 6);
}

/* They need all their tries if a server hangs, and their handshakes overload nobody. */
static void test_hedges__few_clients_dial_quickly_after_a_slow_handshake(void)
{
    begin(SLOW_MS, CROWD - 1);
    CU_ASSERT_EQUAL(dials_of_a_slow_reconnect(), 6);
}

static void test_hedges__a_short_lease_gets_as_many_tries_as_the_default_one(void)
{
    begin(SLOW_MS, CROWD);
    route_attached(&route, &(struct route_lease){TERM, CROWD, TTL_MS / 4});
    CU_ASSERT_EQUAL(dials_of_a_slow_reconnect(), 4);
}

static uint32_t dials_with_lease_left(int64_t left_ms, int64_t waited_ms)
{
    route_lease_left(&search, &route, ms_to_ns(left_ms));
    reconnect();
    pass_ms(waited_ms);
    return dials_count;
}

/* A hung server is noticed with 5 s of the lease left, and a job is stopped with 2 s left. */
static void test_hedges__a_crowd_dials_quickly_when_the_lease_runs_out(void)
{
    begin(SLOW_MS, CROWD);
    CU_ASSERT_EQUAL(dials_with_lease_left(5000, 3000), 8);
    begin(SLOW_MS, CROWD);
    CU_ASSERT_EQUAL(dials_with_lease_left(5800, 900), 1);
    pass_ms(200);
    CU_ASSERT_EQUAL(dials_count, 2);
    begin(SLOW_MS, CROWD);
    CU_ASSERT_EQUAL(dials_with_lease_left(TTL_MS, SLOW_MS - 100), 1);
}

/* A client that started on a busy machine has measured a long round trip. */
static void test_hedges__a_long_round_trip_delays_none_when_the_lease_runs_out(void)
{
    for (int is_near = 0; is_near <= 1; is_near++) {
        begin(10, CROWD);
        search.round_trip_ms = 700;
        CU_ASSERT_EQUAL(dials_with_lease_left(is_near ? 4000 : TTL_MS, 1900), is_near ? 6 : 1);
    }
}

static void test_hedges__a_crowd_dials_slowly_again_after_it_has_attached(void)
{
    begin(SLOW_MS, CROWD);
    (void)dials_with_lease_left(3000, SLOW_MS);
    attach(CROWD);
    CU_ASSERT_EQUAL(dials_with_lease_left(TTL_MS, SLOW_MS - 100), 1);
}

static void test_hedges__a_lease_that_has_ended_hurries_no_later_session(void)
{
    begin(SLOW_MS, CROWD);
    route_lease_left(&search, &route, 0);
    route_close(&search, &route);
    CU_ASSERT_EQUAL(dials_of_a_slow_reconnect(), 1);
}

/* The balancer has passed the connection to a server that is cut off from the others. */
static uint32_t dials_after_a_dead_end(int64_t left_ms)
{
    route_lease_left(&search, &route, ms_to_ns(left_ms));
    dials_count = 0;
    remote_misled(&balancer, balancer.number);
    pass_ms(100);
    return dials_count;
}

static void test_hedges__a_lease_near_its_end_waits_for_no_election(void)
{
    for (int is_near = 0; is_near <= 1; is_near++) {
        begin(10, CROWD);
        balancer.forwards = true;
        pass_ms(1000);
        CU_ASSERT_EQUAL(dials_after_a_dead_end(is_near ? 4000 : TTL_MS), (uint32_t)is_near);
    }
}

static void test_hedges__a_lease_near_its_end_keeps_no_new_connection_that_leads_nowhere(void)
{
    for (int is_near = 0; is_near <= 1; is_near++) {
        begin(SLOW_MS, CROWD);
        reconnect();
        balancer.connections[0].state = DIAL_READY;
        balancer.connections[0].ready_ns = balancer.connections[0].since_ns;
        pass_ms(10);
        CU_ASSERT_EQUAL(dials_after_a_dead_end(is_near ? 4000 : TTL_MS), (uint32_t)is_near);
    }
}

static void test_hedges__the_others_are_closed_when_a_server_answers_a_handshake(void)
{
    for (uint32_t slot = 0; slot <= 1; slot++) {
        begin(10, 1);
        reconnect();
        pass_ms(800);
        CU_ASSERT_EQUAL(dials_count, 3);
        answer(slot);
        CU_ASSERT_EQUAL(balancer.connections[slot].state, DIAL_CONNECTING);
        CU_ASSERT_EQUAL(balancer.connections[2].state, DIAL_NONE);
        pass_ms(250);
        CU_ASSERT_EQUAL(dials_count, 3);
    }
}

/* A proxy that ends TLS answers for a hung server. */
static void test_hedges__they_go_on_if_nothing_follows_the_handshake(void)
{
    begin(10, 1);
    reconnect();
    pass_ms(10);
    answer(0);
    pass_ms(1000);
    CU_ASSERT_EQUAL(dials_count, 4);
    CU_ASSERT_EQUAL(balancer.connections[1].state, DIAL_CONNECTING);
}

static void test_hedges__a_session_in_a_crowd_is_patient_on_an_open_connection(void)
{
    for (uint64_t sessions_count = CROWD - 1; sessions_count <= CROWD; sessions_count++) {
        begin(10, sessions_count);
        route_end(&route);
        route_begin(&route, &balancer);
        CU_ASSERT_EQUAL(route.is_patient, sessions_count == CROWD);
        reconnect();
        CU_ASSERT_FALSE(route.is_patient);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_hedges__a_crowd_dials_slowly_for_a_minute_after_a_slow_handshake),
        TEST(test_hedges__few_clients_dial_quickly_after_a_slow_handshake),
        TEST(test_hedges__a_short_lease_gets_as_many_tries_as_the_default_one),
        TEST(test_hedges__a_crowd_dials_quickly_when_the_lease_runs_out),
        TEST(test_hedges__a_long_round_trip_delays_none_when_the_lease_runs_out),
        TEST(test_hedges__a_crowd_dials_slowly_again_after_it_has_attached),
        TEST(test_hedges__a_lease_that_has_ended_hurries_no_later_session),
        TEST(test_hedges__a_lease_near_its_end_waits_for_no_election),
        TEST(test_hedges__a_lease_near_its_end_keeps_no_new_connection_that_leads_nowhere),
        TEST(test_hedges__the_others_are_closed_when_a_server_answers_a_handshake),
        TEST(test_hedges__they_go_on_if_nothing_follows_the_handshake),
        TEST(test_hedges__a_session_in_a_crowd_is_patient_on_an_open_connection),
    };
    int result = run_suite("hedges", cases, sizeof cases / sizeof cases[0], argc, argv);
    search_release(&search);
    return result;
}
