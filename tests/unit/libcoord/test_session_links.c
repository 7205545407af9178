/* test_session_links.c - what a session says when a link begins, and what it ignores of links and
 * epochs that are over. */
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

static struct bench bench;
static struct bench *const b = &bench;

/* Returns the number of the link that has ended. */
static uint64_t lose_link(void)
{
    uint64_t old = b->link;

    bench_down(b);
    while (b->link == old)
        bench_wait_ms(b, 1);
    bench_clear(b);
    return old;
}

static void test_session_links__the_open_names_the_process_and_its_witness(void)
{
    bench_init_with(b, (struct client_session_config){.host = "here", .pid = 5, .witnessed = true});
    bench_up(b);
    CU_ASSERT_STRING_EQUAL(b->host, "here");
    CU_ASSERT_TRUE(b->pid == 5 && b->witnessed);
    bench_release(b);
    client_session_free(NULL);
}

static void test_session_links__events_of_an_earlier_link_are_ignored(void)
{
    bench_open(b);
    uint64_t old = lose_link();

    bench_step(b, (struct client_event){.kind = CLIENT_EVENT_LINK_UP, .link = old});
    CU_ASSERT_EQUAL(b->attaches_count, 0);
    bench_up(b);
    bench_up(b);
    bench_begun(b, ERR_OK);
    CU_ASSERT_EQUAL(b->attaches_count, 1);
    bench_step(b, (struct client_event){
                      .kind = CLIENT_EVENT_MESSAGE, .link = old, .bytes = slice_of_string("\xff")});
    bench_step(b, (struct client_event){.kind = CLIENT_EVENT_KEEPALIVE,
                                        .link = old,
                                        .status = ERR_NOT_LEADER,
                                        .address = "c:1"});
    bench_step(b, (struct client_event){.kind = CLIENT_EVENT_LINK_DOWN, .link = old});
    CU_ASSERT_EQUAL(b->connects_count + b->disconnects_count, 0);
    bench_step(b, (struct client_event){.kind = CLIENT_EVENT_KEEPALIVE,
                                        .link = b->link,
                                        .status = ERR_NOT_LEADER,
                                        .address = "c:1"});
    CU_ASSERT_EQUAL(b->connects_count + b->disconnects_count, 1);
    bench_release(b);
}

static void test_session_links__a_connection_that_never_comes_up_is_given_up(void)
{
    bench_init(b);
    bench_clear(b);
    bench_wait_ms(b, BENCH_TTL_MS);
    CU_ASSERT_TRUE(b->connects_count > 0);
    bench_release(b);
}

/* The server then sends the missed events before any answer that it holds. */
static void test_session_links__the_watches_go_in_the_message_that_attaches(void)
{
    bench_open(b);
    (void)bench_watch(b, 1, -1);
    bench_answer(b, b->requests[0].seq, ERR_OK);
    (void)lose_link();
    bench_up(b);
    CU_ASSERT_TRUE(b->attaches_count == 1 && b->requests_count == 1 && b->sends_count == 1);
    bench_release(b);
}

static void test_session_links__a_later_epoch_ends_the_session_at_once(void)
{
    const struct client_event news = {.kind = CLIENT_EVENT_TIME, .epoch = 9};

    bench_open(b);
    bench_step(b, news);
    CU_ASSERT_EQUAL(client_session_state(b->session), CLIENT_SESSION_EXPIRED);
    bench_release(b);

    bench_init_with(b, (struct client_session_config){.session = BENCH_SESSION});
    bench_step(b, news); /* a server tells a process that adopts a session */
    CU_ASSERT_EQUAL(client_session_state(b->session), CLIENT_SESSION_OPENING);
    bench_release(b);
}

static void test_session_links__it_says_when_its_lease_waits_for_an_answer(void)
{
    bench_open(b);
    CU_ASSERT_FALSE(b->out.renews);
    while (b->beats_count == 0)
        bench_wait_ms(b, 100);
    CU_ASSERT_TRUE(b->out.renews);
    bench_beat(b, ERR_OK);
    bench_down(b);
    CU_ASSERT_TRUE(b->out.renews);
    bench_release(b);
}

static void test_session_links__the_answer_to_an_earlier_keepalive_does_not_excuse_silence(void)
{
    bench_open(b);
    uint64_t earlier = b->stamp;

    while (b->beats_count == 0)
        bench_wait_ms(b, 100);
    b->stamp = earlier;
    bench_beat(b, ERR_OK);
    bench_wait_ms(b, BENCH_TTL_MS / 4);
    CU_ASSERT_TRUE(b->connects_count > 0);
    bench_release(b);
}

static void test_session_links__a_keepalive_whose_answer_is_read_late_is_followed_by_the_next(void)
{
    bench_open(b);
    while (b->beats_count == 0)
        bench_wait_ms(b, 100);
    bench_pause_ms(b, BENCH_TTL_MS / 4);
    bench_beat(b, ERR_OK);
    CU_ASSERT_EQUAL(b->beats_count, 2);
    bench_release(b);
}

static void test_session_links__without_endpoints_it_connects_nowhere(void)
{
    struct client_session *s = client_session_new(&(struct client_session_config){0});
    struct client_effects out;

    client_effects_init(&out);
    client_session_step(s, &(struct client_event){.kind = CLIENT_EVENT_TIME, .now_ns = NS_PER_S},
                        &out);
    CU_ASSERT_EQUAL(out.count, 0);
    client_effects_release(&out);
    client_session_free(s);
}

static void test_session_links__a_session_that_has_shed_its_memory_can_still_be_freed(void)
{
    bench_open(b);
    (void)bench_put(b, -1);
    client_session_shed(b->session);
    bench_release(b);
}

static void test_session_links__an_adopted_session_attaches_with_its_secret(void)
{
    bench_init_with(b, (struct client_session_config){.session = BENCH_SESSION, .secret = "given"});
    bench_up(b);
    CU_ASSERT_STRING_EQUAL((const char *)b->secret, "given");
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_links__the_open_names_the_process_and_its_witness),
        TEST(test_session_links__events_of_an_earlier_link_are_ignored),
        TEST(test_session_links__a_connection_that_never_comes_up_is_given_up),
        TEST(test_session_links__the_watches_go_in_the_message_that_attaches),
        TEST(test_session_links__a_later_epoch_ends_the_session_at_once),
        TEST(test_session_links__it_says_when_its_lease_waits_for_an_answer),
        TEST(test_session_links__the_answer_to_an_earlier_keepalive_does_not_excuse_silence),
        TEST(test_session_links__a_keepalive_whose_answer_is_read_late_is_followed_by_the_next),
        TEST(test_session_links__without_endpoints_it_connects_nowhere),
        TEST(test_session_links__a_session_that_has_shed_its_memory_can_still_be_freed),
        TEST(test_session_links__an_adopted_session_attaches_with_its_secret),
    };

    return run_suite("session_links", cases, sizeof cases / sizeof cases[0], argc, argv);
}
