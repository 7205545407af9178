/* test_turn.c - how many sessions of a client begin at the same time. */
#define _GNU_SOURCE
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"
#include "tests/support/runner.h"

enum { SESSIONS = 1500, AT_ONCE = 1024 };

static struct engine engine;
static struct coord_client client;
static struct coord_session sessions[SESSIONS];

static bool is_timed(struct coord_session *s)
{
    return atomic_load(&s->timer.at_ns) != NEVER_NS;
}

/* A clock whose thread does not run: who is to be called is seen by its timer. */
static void begin(void)
{
    memset(&client, 0, sizeof client);
    memset(sessions, 0, sizeof sessions);
    client.engine = &engine;
    CHECK(pthread_mutex_init(&client.mutex, NULL) == 0);
    CHECK(poller_init(&engine.poller) == 0);
    list_init(&client.turns_waiting);
    for (int i = 0; i < SESSIONS; i++) {
        sessions[i].client = &client;
        session_timer_init(&sessions[i]);
        CU_ASSERT_EQUAL(turn_take(&sessions[i]), i < AT_ONCE);
    }
}

static void end(void)
{
    for (int i = 0; i < SESSIONS; i++)
        turn_over(&sessions[i]);
    CU_ASSERT_EQUAL(client.turns_count, 0);
    CU_ASSERT(list_empty(&client.turns_waiting));
    poller_release(&engine.poller);
    pthread_mutex_destroy(&client.mutex);
}

static void test_turn__comes_to_each_in_order_when_one_has_begun(void)
{
    begin();
    for (int i = AT_ONCE; i < SESSIONS; i++) {
        CU_ASSERT_FALSE(turn_take(&sessions[i])); /* to ask again changes nothing */
        CU_ASSERT_FALSE(is_timed(&sessions[i]));
        turn_over(&sessions[i - AT_ONCE]);
        CU_ASSERT_TRUE(is_timed(&sessions[i]));
        CU_ASSERT_TRUE(turn_take(&sessions[i]));
        CU_ASSERT_EQUAL(client.turns_count, AT_ONCE);
    }
    end();
}

static void test_turn__goes_back_to_the_end_of_the_line_and_passes_who_left_it(void)
{
    begin();
    turn_over(&sessions[AT_ONCE]); /* wants to no more */
    turn_over(&sessions[0]);
    CU_ASSERT_FALSE(is_timed(&sessions[AT_ONCE]));
    CU_ASSERT_TRUE(is_timed(&sessions[AT_ONCE + 1]));
    CU_ASSERT_FALSE(turn_take(&sessions[0]));
    for (int i = AT_ONCE + 2; i < SESSIONS; i++)
        turn_over(&sessions[i - AT_ONCE]);
    CU_ASSERT_TRUE(is_timed(&sessions[SESSIONS - 1]));
    CU_ASSERT_FALSE(is_timed(&sessions[0]));
    turn_over(&sessions[AT_ONCE - 1]);
    CU_ASSERT_TRUE(is_timed(&sessions[0]));
    end();
}

static void test_turn__waves_have_eight_and_an_eighth_of_those_that_wait(void)
{
    begin();
    for (int i = SESSIONS - 1; i >= 0; i--)
        turn_over(&sessions[i]);
    for (int i = 0; i < 8 + 9 * 100; i++)
        CU_ASSERT_EQUAL(turn_take_in_waves(&sessions[i]), i < 8 || (i - 8) % 9 == 8);
    end();
}

/* The timer makes the stream when the turn has come, and only then steps the pure session. */
static void test_turn__that_comes_with_the_timeout_reports_no_link(void)
{
    struct client_event event;
    begin();
    sessions[0].link_made = true;
    leader_transport.obey(&sessions[0], &(struct client_effect){.kind = CLIENT_EFFECT_DISCONNECT});
    CU_ASSERT_FALSE(leader_transport.next(&sessions[0], &event));
    end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_turn__comes_to_each_in_order_when_one_has_begun),
        TEST(test_turn__goes_back_to_the_end_of_the_line_and_passes_who_left_it),
        TEST(test_turn__waves_have_eight_and_an_eighth_of_those_that_wait),
        TEST(test_turn__that_comes_with_the_timeout_reports_no_link),
    };
    return run_suite("turn", cases, sizeof cases / sizeof cases[0], argc, argv);
}
