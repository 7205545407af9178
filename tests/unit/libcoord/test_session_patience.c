/* test_session_patience.c - how long a session waits for a silent server. It must keep the time to
 * find the next leader. */
#include <stdio.h>
#include <string.h>

#include "libcoord/base/err.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

enum { TTL_MS = 2000, BEAT_MS = TTL_MS / 3 + 1, SILENCE_MS = TTL_MS / 6 };

enum { CROWD = 10000, CROWD_MS = 1500 }; /* sessions, and the time of their queue */

static struct bench bench;
static struct bench *const b = &bench;

static void open_short(void)
{
    bench_init_with(
        b, (struct client_session_config){.ttl_ms = TTL_MS, .grace_ms = BENCH_GRACE_MS, .seed = 1});
    b->ttl_ms = TTL_MS;
    bench_attach(b);
    CU_ASSERT_EQUAL_FATAL(client_session_state(b->session), CLIENT_SESSION_SAFE);
    bench_clear(b);
}

static void test_session_patience__a_silent_server_is_left_after_a_sixth_of_a_short_lease(void)
{
    open_short();
    bench_wait_ms(b, BEAT_MS);
    CU_ASSERT_EQUAL(b->beats_count, 1);
    bench_wait_ms(b, SILENCE_MS - 2);
    CU_ASSERT_EQUAL(b->connects_count, 0);
    bench_wait_ms(b, 2);
    CU_ASSERT_EQUAL(b->connects_count, 1);
    bench_attach(b);
    CU_ASSERT_EQUAL(b->states_count, 0);
    CU_ASSERT(bench_safe_ms(b) > TTL_MS * 9 / 10);
    bench_release(b);
}

/* The leader stops just behind an answer. Its followers send everybody back to it, until
 * they have a new one; it takes connections, as a stopped process does, but no more. */
static void stop_leader(int64_t elected_after_ms)
{
    open_short();
    char stopped[sizeof b->address], next[sizeof b->address] = "";
    snprintf(stopped, sizeof stopped, "%s", b->address);
    int64_t elected_ns = b->now_ns + ms_to_ns(elected_after_ms);
    uint64_t link = b->link;
    while (b->states_count == 0 && b->now_ns < elected_ns + ms_to_ns(TTL_MS)) {
        bench_wait_ms(b, 1);
        if (b->link == link)
            continue;
        link = b->link;
        bench_up(b);
        if (strcmp(b->address, stopped) == 0)
            continue;
        if (next[0] == '\0')
            snprintf(next, sizeof next, "%s", b->address);
        if (b->now_ns < elected_ns) {
            bench_redirect(b, stopped);
        } else if (strcmp(b->address, next) == 0) {
            bench_begun(b, ERR_OK);
            bench_beat(b, ERR_OK);
            break;
        } else {
            bench_redirect(b, next);
        }
    }
    CU_ASSERT_EQUAL(b->states_count, 0); /* no jeopardy */
    CU_ASSERT(bench_safe_ms(b) > 0);
    bench_release(b);
}

static void test_session_patience__a_leader_that_stops_brings_no_jeopardy(void)
{
    for (int64_t ms = 300; ms <= 1400; ms += 100)
        stop_leader(ms);
}

static void test_session_patience__one_that_was_slow_is_found_again_in_time(void)
{
    open_short();
    char leader[sizeof b->address];
    snprintf(leader, sizeof leader, "%s", b->address);
    bench_wait_ms(b, BEAT_MS + SILENCE_MS);
    CU_ASSERT_STRING_NOT_EQUAL(b->address, leader);
    uint64_t link = 0;
    while (strcmp(b->address, leader) != 0 && b->states_count == 0) {
        if (b->link != link) {
            link = b->link;
            bench_up(b);
            bench_redirect(b, leader);
        } else {
            bench_wait_ms(b, 1);
        }
    }
    bench_attach(b);
    CU_ASSERT_EQUAL(b->states_count, 0);
    CU_ASSERT(bench_safe_ms(b) > 0);
    bench_release(b);
}

/* The session leaves its forwarder for the leader's own address. */
static void move_to(const char *leader)
{
    bench_again(b, leader);
    CU_ASSERT_STRING_EQUAL(b->address, leader);
    bench_attach(b);
    bench_clear(b);
}

static void open_forwarded(char ret_target[sizeof b->address])
{
    open_short();
    bench_down(b);
    snprintf(ret_target, sizeof b->address, "%s", b->address);
    b->forwarder = b->address[0] == 'a' ? "b:1" : "a:1";
    bench_attach(b);
    b->forwarder = NULL;
}

static void test_session_patience__a_former_forwarder_is_not_blamed_for_a_silent_leader(void)
{
    char leader[sizeof b->address];
    open_forwarded(leader);
    move_to(leader);
    bench_wait_ms(b, BEAT_MS + SILENCE_MS);
    CU_ASSERT_EQUAL(b->connects_count, 1);
    CU_ASSERT_STRING_NOT_EQUAL(b->address, leader);
    bench_release(b);
}

/* A standby passes a stream for an alias or a balancer on to whichever member leads. */
static void test_session_patience__it_moves_to_the_leader_behind_its_forwarder(void)
{
    char target[sizeof b->address];
    open_forwarded(target);
    move_to("d:1");
    bench_release(b);
}

static void test_session_patience__a_standby_that_names_the_target_twice_does_not_forward(void)
{
    char target[sizeof b->address];
    open_short();
    bench_down(b);
    snprintf(target, sizeof target, "%s", b->address);
    b->forwarder = target[0] == 'a' ? "b:1" : "a:1";
    for (int is_again = 0; is_again <= 1; is_again++) {
        bench_up(b);
        bench_redirect(b, target);
        CU_ASSERT_STRING_EQUAL(b->out.named_leader, is_again ? "" : target);
    }
    bench_release(b);
}

/* Two servers are cut off from the others: one still names the other, which knows
 * nobody. Before long the third is asked, whatever the two say. */
static void test_session_patience__two_that_know_no_better_are_not_all_that_is_asked(void)
{
    for (int i = 0; i < 2; i++) {
        const char *names = i == 0 ? "a:1" : "b:1", *named = i == 0 ? "b:1" : "a:1";
        int others = 0;
        bench_init(b);
        for (uint64_t link = 0; others < 20; bench_wait_ms(b, 1)) {
            if (b->link == link)
                continue;
            link = b->link;
            bench_up(b);
            if (b->address[0] == 'c' && others > 1)
                break;
            others++;
            bench_redirect(b, b->address[0] == names[0] ? named : "");
        }
        CU_ASSERT(others < 20);
        bench_release(b);
    }
}

static void test_session_patience__with_a_long_lease_it_is_what_it_is_at_most(void)
{
    bench_open(b);
    bench_wait_ms(b, BENCH_TTL_MS / 3 + CLIENT_SESSION_BEAT_TIMEOUT_MS - 1);
    CU_ASSERT_EQUAL(b->connects_count, 0);
    bench_wait_ms(b, 1);
    CU_ASSERT_EQUAL(b->connects_count, 1);
    bench_release(b);
}

static void open_among(uint64_t sessions_count)
{
    bench_init(b);
    b->term = 1;
    b->sessions_count = sessions_count;
    bench_attach(b);
}

static void assert_link_is_left_after(int64_t ms)
{
    bench_clear(b);
    bench_wait_ms(b, ms - 1);
    CU_ASSERT_EQUAL(b->connects_count + b->disconnects_count, 0);
    bench_wait_ms(b, 1);
    CU_ASSERT_EQUAL(b->connects_count, 1);
    bench_release(b);
}

/* A renewal waits for a heartbeat that is under way, and then for a round of its own. */
static void test_session_patience__a_renewal_may_wait_for_a_distant_majority(void)
{
    enum { TRIP_MS = 300 };
    bench_init(b);
    b->term = b->sessions_count = 1;
    b->ttl_ms = TTL_MS;
    b->quorum_trip_ms = TRIP_MS;
    bench_attach(b);
    for (bench_clear(b); b->beats_count == 0;)
        bench_wait_ms(b, 1);
    bench_wait_ms(b, 2 * TRIP_MS);
    CU_ASSERT_EQUAL(b->connects_count + b->disconnects_count, 0);
    bench_release(b);
}

static void test_session_patience__an_attach_waits_longer_among_more_sessions(void)
{
    const struct {
        uint64_t sessions_count;
        int64_t more_ms;
    } cases[] = {{0, 0}, {100, 15}, {CROWD, CROWD_MS}, {UINT64_MAX, BENCH_TTL_MS / 2}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        open_among(cases[i].sessions_count);
        bench_down(b);
        bench_up(b);
        assert_link_is_left_after(CLIENT_SESSION_BEGIN_TIMEOUT_MS + cases[i].more_ms);
    }
}

/* A leader of release 0.7.0 leaves the count out of its renewals. */
static void test_session_patience__a_renewal_updates_the_number_of_sessions(void)
{
    const struct {
        uint64_t at_attach, at_renewal;
        int64_t more_ms;
    } cases[] = {{1, CROWD, CROWD_MS}, {CROWD, 100, 15}, {CROWD, 0, CROWD_MS}};
    for (int is_inside = 0; is_inside <= 1; is_inside++)
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            open_among(cases[i].at_attach);
            b->sessions_count = cases[i].at_renewal;
            bench_wait_ms(b, BENCH_TTL_MS / 3);
            b->beat_inside = is_inside;
            bench_beat(b, ERR_OK);
            bench_down(b);
            bench_up(b);
            assert_link_is_left_after(CLIENT_SESSION_BEGIN_TIMEOUT_MS + cases[i].more_ms);
        }
}

static void test_session_patience__after_a_slow_renewal_the_next_one_waits_longer_too(void)
{
    const int64_t slow_ms = CLIENT_SESSION_BEAT_RETRY_MS + 1;
    open_among(CROWD);
    bench_down(b);
    bench_up(b);
    bench_begun(b, ERR_OK);
    bench_wait_ms(b, slow_ms);
    bench_beat(b, ERR_OK);
    assert_link_is_left_after(BENCH_TTL_MS / 3 - slow_ms + CLIENT_SESSION_BEAT_TIMEOUT_MS +
                              CROWD_MS);
}

static void test_session_patience__a_long_round_trip_is_no_slow_renewal(void)
{
    const uint32_t trip_ms = CLIENT_SESSION_BEAT_RETRY_MS + 100;
    bench_init_with(b, (struct client_session_config){.ttl_ms = BENCH_TTL_MS,
                                                      .grace_ms = BENCH_GRACE_MS,
                                                      .nonce = "0123456789abcde",
                                                      .host = "here",
                                                      .round_trip_ms = trip_ms});
    b->term = 1;
    b->sessions_count = CROWD;
    bench_attach(b);
    bench_down(b);
    bench_up(b);
    bench_begun(b, ERR_OK);
    bench_wait_ms(b, trip_ms);
    bench_beat(b, ERR_OK);
    assert_link_is_left_after(BENCH_TTL_MS / 3 + CLIENT_SESSION_BEAT_TIMEOUT_MS);
}

static void test_session_patience__keepalives_wait_longer_until_one_is_answered_quickly(void)
{
    open_among(CROWD);
    bench_down(b);
    bench_up(b);
    bench_begun(b, ERR_OK);
    assert_link_is_left_after(CLIENT_SESSION_BEAT_TIMEOUT_MS + CROWD_MS);
    open_among(CROWD);
    bench_down(b);
    bench_attach(b);
    assert_link_is_left_after(BENCH_TTL_MS / 3 + CLIENT_SESSION_BEAT_TIMEOUT_MS);
}

/* A firewall may have forgotten the standby connection too. */
static void test_session_patience__after_silence_only_news_of_a_leader_lengthens_the_wait(void)
{
    for (int has_news = 0; has_news <= 1; has_news++) {
        open_among(CROWD);
        bench_wait_ms(b, BENCH_TTL_MS / 3 + CLIENT_SESSION_BEAT_TIMEOUT_MS);
        if (has_news)
            bench_news(b, 2, "d:1");
        bench_up(b);
        assert_link_is_left_after(CLIENT_SESSION_BEGIN_TIMEOUT_MS + has_news * CROWD_MS);
    }
}

static void test_session_patience__between_a_jurys_links_keepalives_go_on(void)
{
    for (int of_jury = 0; of_jury < 2; of_jury++) {
        bench_init(b);
        b->of_jury = of_jury;
        bench_attach(b);
        bench_down(b);
        bench_clear(b);
        for (int i = 0; i < 12; i++) {
            bench_wait_ms(b, BENCH_TTL_MS / 6);
            bench_beat(b, ERR_OK);
        }
        CU_ASSERT_EQUAL(b->beats_count, of_jury ? 12 : 0);
        CU_ASSERT_EQUAL(b->states_count, of_jury ? 0 : 1);
        bench_release(b);
    }
}

static void test_session_patience__a_jurys_attach_gets_twice_as_long_as_the_last_took(void)
{
    enum { TAKES_MS = CLIENT_SESSION_BEGIN_TIMEOUT_MS - 100 };
    bench_init(b);
    b->of_jury = true;
    bench_up(b);
    bench_wait_ms(b, TAKES_MS);
    bench_begun(b, ERR_OK);
    bench_down(b);
    bench_clear(b);
    bench_up(b);
    bench_wait_ms(b, 2 * TAKES_MS);
    CU_ASSERT_EQUAL(b->connects_count + b->disconnects_count, 0);
    bench_release(b);
}

static void test_session_patience__a_jurys_attach_is_timed_from_its_turn(void)
{
    bench_init(b);
    b->of_jury = true;
    bench_attach(b);
    bench_down(b);
    bench_wait_ms(b, CLIENT_SESSION_BACKOFF_MAX_MS);
    bench_clear(b);
    bench_wait_ms(b, BENCH_TTL_MS / 2);
    bench_up(b);
    bench_wait_ms(b, CLIENT_SESSION_BEGIN_TIMEOUT_MS);
    CU_ASSERT_EQUAL(b->connects_count + b->disconnects_count, 0);
    bench_release(b);
}

static void test_session_patience__a_jurys_unanswered_attach_is_repeated_within_the_lease(void)
{
    bench_init(b);
    b->of_jury = true;
    bench_attach(b);
    bench_down(b);
    bench_up(b);
    bench_clear(b);
    bench_wait_ms(b, BENCH_TTL_MS * 3 / 4);
    CU_ASSERT_EQUAL(b->connects_count, 1);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_patience__a_silent_server_is_left_after_a_sixth_of_a_short_lease),
        TEST(test_session_patience__a_renewal_may_wait_for_a_distant_majority),
        TEST(test_session_patience__a_leader_that_stops_brings_no_jeopardy),
        TEST(test_session_patience__one_that_was_slow_is_found_again_in_time),
        TEST(test_session_patience__a_former_forwarder_is_not_blamed_for_a_silent_leader),
        TEST(test_session_patience__it_moves_to_the_leader_behind_its_forwarder),
        TEST(test_session_patience__a_standby_that_names_the_target_twice_does_not_forward),
        TEST(test_session_patience__two_that_know_no_better_are_not_all_that_is_asked),
        TEST(test_session_patience__with_a_long_lease_it_is_what_it_is_at_most),
        TEST(test_session_patience__an_attach_waits_longer_among_more_sessions),
        TEST(test_session_patience__a_renewal_updates_the_number_of_sessions),
        TEST(test_session_patience__after_a_slow_renewal_the_next_one_waits_longer_too),
        TEST(test_session_patience__a_long_round_trip_is_no_slow_renewal),
        TEST(test_session_patience__keepalives_wait_longer_until_one_is_answered_quickly),
        TEST(test_session_patience__after_silence_only_news_of_a_leader_lengthens_the_wait),
        TEST(test_session_patience__between_a_jurys_links_keepalives_go_on),
        TEST(test_session_patience__a_jurys_attach_gets_twice_as_long_as_the_last_took),
        TEST(test_session_patience__a_jurys_attach_is_timed_from_its_turn),
        TEST(test_session_patience__a_jurys_unanswered_attach_is_repeated_within_the_lease),
    };
    return run_suite("session_patience", cases, sizeof cases / sizeof cases[0], argc, argv);
}
