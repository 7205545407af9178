/* test_reader.c - which server gets a client's stale reads, among scripted ones in virtual time. */
#include "libcoord/src/search/reader.h"
#include "libcoord/src/search/route.h"
#include "tests/support/runner.h"

enum { SERVERS = 5, TERM = 65536 + 1, FAR_MS = 70, SETTLE_MS = 3000, CLIENTS = 600 };
enum { ALL = (1 << SERVERS) - 1, NOBODY = -1 };

static struct server {
    struct remote remote;
    int64_t trip_ms;
    bool is_frozen, is_adrift, is_old;
    bool holds_answers; /* they wait for a turn */
    uint32_t dials_count, reads_count;
    /* Its one stream. */
    bool is_open;
    int64_t reply_ns; /* 0: nothing is asked */
    struct reader_news reply;
} servers[SERVERS];
static struct client_search search;
static uint32_t calls_count;

static struct server *server_of(struct remote *r)
{
    return container_of(r, struct server, remote);
}

static int home(void)
{
    struct remote *r = search.reader.home.server;
    return r == NULL ? NOBODY : (int)(server_of(r) - servers);
}

/* The servers in the mask `given` are given, and the others learned. */
static void begin(uint64_t seed, unsigned given)
{
    struct remote *members[SERVERS];
    search_release(&search);
    search_init(&search, seed);
    search_begin_step(&search, NS_PER_S);
    search.has_cell = true;
    calls_count = 0;
    for (int i = 0; i < SERVERS; i++) {
        servers[i] =
            (struct server){.remote = {.keeps_identity = true, .is_given = (given >> i & 1) != 0}};
        search_add(&search, members[i] = &servers[i].remote);
    }
    search_set_members(&search, members, (const uint32_t[]){1, 2, 3, 4, 5}, SERVERS);
}

static void ask(struct server *s)
{
    CU_ASSERT_FATAL(s->is_open);
    if (s->reply_ns == 0)
        s->reply_ns = search.now_ns + ms_to_ns(s->trip_ms);
}

static void obey(void)
{
    for (uint32_t i = 0; i < search.orders_count; i++) {
        const struct search_order *o = &search.orders[i];
        struct server *s = o->remote != NULL ? server_of(o->remote) : NULL;
        if (o->kind == SEARCH_DIAL) {
            s->dials_count++;
            s->remote.connections[0].state = DIAL_READY;
            s->remote.connections[0].ready_ns = search.now_ns;
        } else if (o->kind == SEARCH_NUDGE) {
            ask(s);
            s->reply.has_echo |= o->wants_echo;
        } else if (o->errand == ERRAND_READS) {
            CU_ASSERT_FATAL(s->is_open == (o->kind == SEARCH_END_ERRAND));
            s->is_open = !s->is_open;
            s->reply_ns = 0;
            s->reply = (struct reader_news){0};
        }
    }
    search.orders_count = 0;
    search_check(&search);
}

static void reply(struct server *s)
{
    struct reader_news news = s->reply;
    news.touch = s->is_adrift ? READER_ADRIFT : READER_IN_TOUCH;
    s->reply_ns = 0;
    s->reply = (struct reader_news){0};
    if (s->is_old)
        reader_ended(&s->remote, true);
    else
        reader_heard(&s->remote, news);
    obey();
}

static void read_once(void)
{
    reader_begin(&search, false);
    obey();
    struct remote *r = reader_ask(&search);
    if (r == NULL) {
        calls_count++;
        return;
    }
    ask(server_of(r));
    server_of(r)->reads_count++;
    server_of(r)->reply.answers_count += !server_of(r)->holds_answers;
}

/* The reader gets a tick only when it has asked for one. */
static void pass_ms(int64_t ms, int64_t read_every_ms)
{
    for (int64_t i = 0; i < ms; i++) {
        if (read_every_ms != 0 && i % read_every_ms == 0)
            read_once();
        search_begin_step(&search, search.now_ns + NS_PER_MS);
        for (struct server *s = servers; s < servers + SERVERS; s++)
            if (s->reply_ns != 0 && s->reply_ns <= search.now_ns && !s->is_frozen)
                reply(s);
        if (search_wake_at(&search) <= search.now_ns)
            search_tick(&search);
        if (reader_wake_at(&search) <= search.now_ns)
            reader_tick(&search);
        obey();
    }
}

static uint32_t dials(void)
{
    uint32_t count = 0;
    for (int i = 0; i < SERVERS; i++)
        count += servers[i].dials_count;
    return count;
}

static uint32_t connections(void)
{
    uint32_t count = 0;
    for (int i = 0; i < SERVERS; i++)
        count += servers[i].remote.connections[0].state != DIAL_NONE;
    return count;
}

static void attach_session(struct route *route)
{
    *route = (struct route){.kind = ROUTE_SESSION};
    route_begin(route, &servers[0].remote);
    obey();
    route_heard(route);
    route_attached(route, &(struct route_lease){TERM, 1});
    obey();
}

static void test_reader__nothing_is_dialled_without_a_read_and_one_near_server_suffices(void)
{
    begin(1, ALL);
    pass_ms(SETTLE_MS, 0);
    CU_ASSERT_EQUAL(dials(), 0);
    pass_ms(SETTLE_MS, 10);
    CU_ASSERT_EQUAL(dials(), 1);
    CU_ASSERT_EQUAL(calls_count, 0);
    pass_ms(SETTLE_MS, 0);
    CU_ASSERT_EQUAL(reader_wake_at(&search), NEVER_NS);
    search_close(&search);
    obey();
    CU_ASSERT_EQUAL(connections(), 0);
}

static void test_reader__clients_spread_evenly_over_the_nearest_given_servers(void)
{
    static const int64_t trips_ms[SERVERS] = {FAR_MS, 5, 6, 1, 5};
    uint32_t counts[SERVERS] = {0};
    for (uint64_t client = 1; client <= CLIENTS; client++) {
        begin(client, ALL & ~(1u << 3));
        for (int i = 0; i < SERVERS; i++)
            servers[i].trip_ms = trips_ms[i];
        pass_ms(1000, 100);
        CU_ASSERT_FATAL(home() != NOBODY);
        counts[home()]++;
        CU_ASSERT_EQUAL(connections(), 1);
        CU_ASSERT_EQUAL(servers[3].dials_count, 0);
    }
    CU_ASSERT_EQUAL(counts[0], 0);
    for (int i = 0; i < SERVERS; i++)
        CU_ASSERT(i == 0 || i == 3 || (counts[i] > CLIENTS / 4 && counts[i] < CLIENTS * 5 / 12));
}

static void test_reader__servers_that_are_all_far_are_timed_once(void)
{
    begin(1, ALL);
    for (int i = 0; i < SERVERS; i++)
        servers[i].trip_ms = FAR_MS + i;
    pass_ms(60000, 100);
    CU_ASSERT_EQUAL(dials(), SERVERS);
    CU_ASSERT_EQUAL(servers[home()].reads_count, 600);
}

static void test_reader__a_silent_server_is_left_after_250_ms(void)
{
    begin(1, ALL);
    pass_ms(100, 10);
    int first = home();
    servers[first].is_frozen = true;
    pass_ms(SETTLE_MS, 0); /* it owes nothing */
    pass_ms(READER_SILENCE_MS - 5, 10);
    CU_ASSERT_EQUAL(home(), first);
    pass_ms(10, 0);
    CU_ASSERT_NOT_EQUAL(home(), first);
    pass_ms(SETTLE_MS, 10);
    CU_ASSERT(home() != first && home() != NOBODY);
    CU_ASSERT_EQUAL(connections(), 1);
}

static void test_reader__a_pause_within_a_reply_may_last_longer(void)
{
    begin(1, ALL);
    pass_ms(100, 10);
    int first = home();
    servers[first].is_frozen = true;
    pass_ms(SETTLE_MS, 0);
    for (int i = 0; i < SERVERS; i++)
        servers[i].trip_ms = FAR_MS; /* the client's own line is full */
    read_once();
    reader_advanced(&servers[first].remote, search.now_ns, true);
    pass_ms(READER_PARTIAL_SILENCE_MS - 5, 0);
    CU_ASSERT_EQUAL(home(), first);
    pass_ms(10, 0);
    CU_ASSERT_NOT_EQUAL(home(), first);
}

static void test_reader__a_pause_before_a_queued_reply_may_last_longer(void)
{
    begin(1, ALL);
    pass_ms(100, 10);
    int first = home();
    servers[first].is_frozen = true;
    pass_ms(SETTLE_MS, 0);
    read_once();
    reader_heard(&servers[first].remote, (struct reader_news){.touch = READER_UNSAID});
    pass_ms(READER_PARTIAL_SILENCE_MS - 5, 0);
    CU_ASSERT_EQUAL(home(), first);
    pass_ms(10, 0);
    CU_ASSERT_NOT_EQUAL(home(), first);
}

static void test_reader__a_server_whose_answers_wait_for_their_turn_is_kept(void)
{
    begin(1, ALL);
    pass_ms(100, 10);
    int first = home();
    servers[first].holds_answers = true;
    pass_ms(SETTLE_MS, SETTLE_MS);
    CU_ASSERT_EQUAL(home(), first);
    servers[first].is_frozen = true; /* but a large message arrives piece by piece */
    for (int i = 0; i < 30 && home() == first; i++) {
        reader_advanced(&servers[first].remote, search.now_ns, false);
        pass_ms(100, 0);
    }
    CU_ASSERT_EQUAL(home(), first);
}

static void test_reader__a_pause_of_the_client_is_no_silence(void)
{
    begin(1, ALL);
    pass_ms(100, 10);
    int first = home();
    read_once();
    search_begin_step(&search, search.now_ns + ms_to_ns(SETTLE_MS));
    reader_tick(&search);
    obey();
    pass_ms(SETTLE_MS, 0);
    CU_ASSERT_EQUAL(home(), first);
}

static void test_reader__a_server_out_of_touch_is_left_until_it_is_back(void)
{
    for (unsigned given = 1; given <= 3; given += 2) {
        begin(1, given);
        for (int i = 1; i < SERVERS; i++)
            servers[i].trip_ms = FAR_MS;
        pass_ms(SETTLE_MS, 100);
        CU_ASSERT_EQUAL(home(), 0);
        servers[0].is_adrift = true;
        pass_ms(SETTLE_MS, SETTLE_MS); /* one read is enough */
        CU_ASSERT(given == 1 ? home() > 0 : home() == 1);
        pass_ms(20000, 100);
        CU_ASSERT(home() > 0);
        servers[0].is_adrift = false;
        pass_ms(20000, 100);
        CU_ASSERT_EQUAL(home(), 0);
        CU_ASSERT_EQUAL(calls_count, 0);
    }
}

static void set_all_adrift(bool is_adrift)
{
    for (int i = 0; i < SERVERS; i++)
        servers[i].is_adrift = is_adrift;
}

static void test_reader__without_any_leader_the_client_stays(void)
{
    begin(1, ALL);
    pass_ms(100, 10);
    int first = home();
    set_all_adrift(true);
    pass_ms(READER_ADRIFT_MS * 9 / 10, 10);
    set_all_adrift(false);
    pass_ms(SETTLE_MS, 10);
    CU_ASSERT_EQUAL(dials(), 1); /* that was an election */
    set_all_adrift(true);
    pass_ms(60000, 10);
    CU_ASSERT_EQUAL(home(), first);
    for (int i = 0; i < SERVERS; i++)
        CU_ASSERT(i == first || servers[i].reads_count == 0);
    CU_ASSERT_EQUAL(calls_count, 0);
    CU_ASSERT(dials() <= 8 * SERVERS);
}

static void test_reader__answers_of_a_server_out_of_touch_do_not_make_it_a_forwarder(void)
{
    begin(1, 1);
    servers[0].is_adrift = true;
    pass_ms(100, 10);
    remote_failed(&servers[0].remote); /* as when a session has found no leader through it */
    pass_ms(100, 10);
    CU_ASSERT_EQUAL(home(), 0);
    CU_ASSERT(remote_failed_lately(&servers[0].remote));
}

static void test_reader__a_proxy_out_of_touch_gets_a_new_connection(void)
{
    begin(1, 1);
    servers[0].remote.is_proxy = true;
    for (int i = 1; i < SERVERS; i++)
        servers[i].remote.is_listed = false;
    servers[0].is_adrift = true;
    pass_ms(READER_ADRIFT_MS * 3 / 2, 10);
    CU_ASSERT_EQUAL(servers[0].dials_count, 2);
    servers[0].is_adrift = false;
    pass_ms(20000, 10);
    CU_ASSERT_EQUAL(servers[0].dials_count, 2);
}

static void test_reader__old_servers_get_calls_until_they_are_upgraded(void)
{
    begin(1, 3);
    servers[0].is_old = servers[1].is_old = true;
    pass_ms(30000, 100);
    CU_ASSERT_EQUAL(home(), NOBODY);
    CU_ASSERT_EQUAL(dials(), 2);
    CU_ASSERT(calls_count >= 298);
    servers[1].is_old = false;
    pass_ms(40000, 100);
    CU_ASSERT_EQUAL(home(), 1);
}

static void test_reader__a_local_user_keeps_to_servers_that_know_it(void)
{
    begin(1, 1);
    servers[0].remote.may_be_local = servers[0].is_adrift = true;
    pass_ms(SETTLE_MS, 10);
    CU_ASSERT_EQUAL(dials(), 1);
}

static void test_reader__the_reads_and_the_standby_share_a_connection(void)
{
    for (uint64_t client = 1; client <= 20; client++) {
        struct route route;
        begin(client, ALL & ~1u);
        attach_session(&route);
        pass_ms(SETTLE_MS, client % 2 == 0 ? 10 : 0); /* either may come first */
        pass_ms(100, 10);
        CU_ASSERT_PTR_EQUAL(search.lookouts[0].follower, search.reader.home.server);
        CU_ASSERT_EQUAL(dials(), 2);
    }
}

static void test_reader__unanswered_reads_are_bounded(void)
{
    begin(1, ALL);
    for (int i = 0; i < READER_OWED_MAX + 3; i++)
        read_once();
    CU_ASSERT_EQUAL(calls_count, 3);
    pass_ms(10, 5);
    CU_ASSERT_EQUAL(calls_count, 4);
}

static void test_reader__answers_that_nobody_waits_for_do_not_pile_up(void)
{
    begin(1, 1);
    pass_ms(SETTLE_MS, 10);
    servers[0].holds_answers = true;
    for (uint32_t unwanted = 0; unwanted <= READER_UNWANTED_MAX + 1; unwanted++) {
        CU_ASSERT_FATAL(servers[0].is_open);
        read_once();
        reader_awaits(&search, 1);
        obey();
    }
    CU_ASSERT_FALSE(servers[0].is_open);
    servers[0].holds_answers = false;
    pass_ms(SETTLE_MS, 10);
    CU_ASSERT_EQUAL(home(), 0);
}

/* The home sends one reply bit by bit. Returns after `ms`, or when the client has left it. */
static void trickle(int64_t ms)
{
    struct server *s = &servers[home()];
    s->is_frozen = true;
    read_once();
    for (int64_t i = 0; i < ms && home() == s - servers; i += 25) {
        reader_advanced(&s->remote, search.now_ns, true);
        pass_ms(25, 0);
    }
    s->is_frozen = false;
}

static void test_reader__a_slow_server_is_left_but_only_once_a_minute(void)
{
    for (int64_t settle_ms = 0; settle_ms <= SETTLE_MS; settle_ms += SETTLE_MS) {
        begin(1, ALL);
        read_once();
        pass_ms(settle_ms, 0);
        int first = home();
        trickle(READER_SLOW_MS - 50);
        CU_ASSERT_EQUAL(home(), first);
        trickle(100);
        int second = home();
        CU_ASSERT_FATAL(second != first && second != NOBODY);
        trickle(READER_SLOW_PAUSE_MS - 1000);
        CU_ASSERT_EQUAL(home(), second);
        trickle(2000);
        CU_ASSERT_NOT_EQUAL(home(), second);
    }
}

static void test_reader__a_slow_server_is_left_also_during_an_election(void)
{
    begin(1, ALL);
    pass_ms(SETTLE_MS, 100);
    int first = home();
    for (int i = 0; i < SERVERS; i++)
        servers[i].is_adrift = true;
    trickle(READER_SLOW_MS + 50);
    CU_ASSERT_NOT_EQUAL(home(), first);
}

static void test_reader__a_slow_server_is_kept_if_the_others_seem_far(void)
{
    begin(1, ALL);
    pass_ms(SETTLE_MS, 100);
    int first = home();
    for (int i = 0; i < SERVERS; i++)
        servers[i].trip_ms = FAR_MS; /* the client's own line is full */
    trickle(10000);
    CU_ASSERT_EQUAL(home(), first);
    CU_ASSERT_TRUE(dials() <= 4 * SERVERS);
    for (int i = 0; i < SERVERS; i++)
        servers[i].trip_ms = 0;
    trickle(20000);
    CU_ASSERT_NOT_EQUAL(home(), first);
}

static void test_reader__a_slow_server_is_left_and_only_a_session_keeps_its_connection(void)
{
    for (int has_session = 0; has_session < 2; has_session++) {
        struct route route;
        int first = has_session ? 0 : 1; /* the session is at server 0 */
        begin(1, 1u << first);
        attach_session(&route);
        pass_ms(SETTLE_MS, 10);
        CU_ASSERT_EQUAL(search.lookouts[0].follower == &servers[first].remote, !has_session);
        trickle(2000);
        CU_ASSERT_NOT_EQUAL(home(), first);
        CU_ASSERT_EQUAL(servers[first].remote.connections[0].state != DIAL_NONE, has_session);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_reader__nothing_is_dialled_without_a_read_and_one_near_server_suffices),
        TEST(test_reader__clients_spread_evenly_over_the_nearest_given_servers),
        TEST(test_reader__servers_that_are_all_far_are_timed_once),
        TEST(test_reader__a_silent_server_is_left_after_250_ms),
        TEST(test_reader__a_pause_within_a_reply_may_last_longer),
        TEST(test_reader__a_pause_before_a_queued_reply_may_last_longer),
        TEST(test_reader__a_server_whose_answers_wait_for_their_turn_is_kept),
        TEST(test_reader__a_slow_server_is_left_but_only_once_a_minute),
        TEST(test_reader__a_slow_server_is_left_also_during_an_election),
        TEST(test_reader__a_slow_server_is_kept_if_the_others_seem_far),
        TEST(test_reader__a_slow_server_is_left_and_only_a_session_keeps_its_connection),
        TEST(test_reader__a_pause_of_the_client_is_no_silence),
        TEST(test_reader__a_server_out_of_touch_is_left_until_it_is_back),
        TEST(test_reader__without_any_leader_the_client_stays),
        TEST(test_reader__answers_of_a_server_out_of_touch_do_not_make_it_a_forwarder),
        TEST(test_reader__a_proxy_out_of_touch_gets_a_new_connection),
        TEST(test_reader__old_servers_get_calls_until_they_are_upgraded),
        TEST(test_reader__a_local_user_keeps_to_servers_that_know_it),
        TEST(test_reader__the_reads_and_the_standby_share_a_connection),
        TEST(test_reader__unanswered_reads_are_bounded),
        TEST(test_reader__answers_that_nobody_waits_for_do_not_pile_up),
    };
    int result = run_suite("reader", cases, sizeof cases / sizeof cases[0], argc, argv);
    search_release(&search);
    return result;
}
