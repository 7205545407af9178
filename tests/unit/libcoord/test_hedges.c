/* test_hedges.c - when a client behind a load balancer dials further connections. */
#include "tests/support/runner.h"
#include "tests/unit/libcoord/search_time.h"

enum { TERM = 65536 + 1, ELECTION_MS = 1500 };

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

static void attach(void)
{
    struct dialled *c = &balancer.connections[0];
    c->state = DIAL_READY;
    c->ready_ns = c->heard_ns = search.now_ns;
    pass_ms(0);
    route_heard(&route);
    route_attached(&route, &(struct route_lease){TERM, 1});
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
static void begin(void)
{
    search_release(&search);
    search_init(&search, 1);
    search.has_cell = true;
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
    pass_ms(10);
    attach();
}

static void test_hedges__they_are_dialled_at_growing_intervals(void)
{
    begin();
    reconnect();
    pass_ms(1900);
    CU_ASSERT_EQUAL(dials_count, 6);
    pass_ms(60000);
    dials_count = 0;
    pass_ms(10000);
    CU_ASSERT_EQUAL(dials_count, 10);
}

static void test_hedges__they_come_later_if_a_member_may_be_in_reach(void)
{
    begin();
    search.members_until_ns = 0;
    reconnect();
    pass_ms(1900);
    CU_ASSERT_EQUAL(dials_count, 2);
}

static void test_hedges__the_first_that_is_ready_replaces_the_connection(void)
{
    begin();
    reconnect();
    pass_ms(800);
    CU_ASSERT_EQUAL(dials_count, 3);
    CU_ASSERT_FALSE(route_is_superseded(&route));
    balancer.connections[1].state = DIAL_READY;
    pass_ms(2000);
    CU_ASSERT_TRUE(route_is_superseded(&route));
    CU_ASSERT_EQUAL(balancer.connections[0].state, DIAL_READY);
    CU_ASSERT_EQUAL(balancer.connections[2].state, DIAL_NONE);
    CU_ASSERT_EQUAL(dials_count, 3);
}

/* The server behind the balancer says that it has no leader. */
static uint32_t dials_after_a_dead_end(void)
{
    dials_count = 0;
    remote_misled(&balancer, balancer.number);
    pass_ms(100);
    return dials_count;
}

static void test_hedges__a_connection_that_has_forwarded_is_kept_through_an_election(void)
{
    begin();
    balancer.forwards = true;
    pass_ms(1000);
    CU_ASSERT_EQUAL(dials_after_a_dead_end(), 0);
    pass_ms(ELECTION_MS);
    CU_ASSERT_EQUAL(dials_after_a_dead_end(), 1);
}

static void test_hedges__a_new_connection_without_a_leader_is_replaced_at_once(void)
{
    begin();
    reconnect();
    balancer.connections[0].state = DIAL_READY;
    pass_ms(1);
    CU_ASSERT_EQUAL(dials_after_a_dead_end(), 1);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_hedges__they_are_dialled_at_growing_intervals),
        TEST(test_hedges__they_come_later_if_a_member_may_be_in_reach),
        TEST(test_hedges__the_first_that_is_ready_replaces_the_connection),
        TEST(test_hedges__a_connection_that_has_forwarded_is_kept_through_an_election),
        TEST(test_hedges__a_new_connection_without_a_leader_is_replaced_at_once),
    };
    int result = run_suite("hedges", cases, sizeof cases / sizeof cases[0], argc, argv);
    search_release(&search);
    return result;
}
