/* test_detail.c - coord_error_detail() is never empty after an error, and empty after success. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/api/cause.h"
#include "libcoord/src/session/session.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 30000 };

static struct cell cell;
static coord_client *client;
static coord_session *session;

#define FAILS(call, error, phrase)                                      \
    do {                                                                \
        CU_ASSERT_EQUAL((call), (error));                               \
        CU_ASSERT_PTR_NOT_NULL(strstr(coord_error_detail(), (phrase))); \
    } while (0)

/* A failure comes first, so that there is a detail to clear. */
#define SUCCEEDS(call)                                                     \
    do {                                                                   \
        FAILS(coord_sequencer_parse("", NULL), COORD_ERR_INVALID, "NULL"); \
        CU_ASSERT_EQUAL_FATAL((call), COORD_OK);                           \
        CU_ASSERT_STRING_EQUAL(coord_error_detail(), "");                  \
    } while (0)

static void on_leader(void *context, const coord_leadership *leadership)
{
    (void)context;
    (void)leadership;
}

static void on_event(void *context, const coord_event *event)
{
    (void)context;
    (void)event;
}

static void on_done(void *context, const coord_result *result)
{
    (void)context;
    (void)result;
}

static void test_detail__is_empty_after_a_call_that_found_no_node_at_first(void)
{
    coord_node *node;
    coord_election *election;
    coord_observer *observer;
    SUCCEEDS(coord_open(session, "/opened", COORD_CREATE, DEADLINE_MS, &node));
    SUCCEEDS(coord_observe(session, "/elected", on_leader, NULL, DEADLINE_MS, &observer));
    SUCCEEDS(coord_campaign(session, "/elected", "v", 1, DEADLINE_MS, &election));
    SUCCEEDS(coord_resign(election, DEADLINE_MS));
    coord_observe_close(observer);
    coord_node_close(node);
}

static void test_detail__explains_timeouts(void)
{
    coord_stat stat;
    coord_listing *listing;
    coord_lock *held, *wanted;
    coord_node *first = open_node(session, "/lock"), *second = open_node(session, "/lock");
    SUCCEEDS(coord_lock_acquire(first, DEADLINE_MS, &held));
    FAILS(coord_lock_acquire(second, 50, &wanted), COORD_ERR_TIMEOUT, "not granted");
    FAILS(coord_stat_get(session, "/", 0, &stat), COORD_ERR_TIMEOUT, "in time");
    FAILS(coord_delete(session, "/a", NULL, 0), COORD_ERR_TIMEOUT, "in time");
    FAILS(coord_get_async(session, "/", 0, on_done, NULL), COORD_ERR_TIMEOUT, "in time");
    FAILS(coord_list_stale(client, "/", NULL, 0, 0, &listing), COORD_ERR_TIMEOUT, "deadline");
    FAILS(coord_step_down(client, 0, 0), COORD_ERR_TIMEOUT, "in time");
    SUCCEEDS(coord_unlock(held, DEADLINE_MS));
    coord_node_close(first);
    coord_node_close(second);
}

static void test_detail__explains_a_failure_to_open(void)
{
    static const uint8_t secret[COORD_SECRET_BYTES];
    coord_client *no_client;
    coord_session *no_session;
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    options.connect_timeout_ms = 0;
    FAILS(coord_client_open(cell.endpoints, &options, &no_client), COORD_ERR_UNAVAILABLE,
          "in time");
    FAILS(coord_session_attach(client, NULL, 999999, secret, &no_session), COORD_ERR_EXPIRED,
          "session");
}

static void test_detail__has_the_cause_of_the_last_refusal_only(void)
{
    coord_node *node;
    FAILS(coord_open(session, "/none/a", COORD_CREATE, DEADLINE_MS, &node), COORD_ERR_NO_NODE,
          "parent");
    CU_ASSERT_EQUAL(detail_cause(), CAUSE_NO_PARENT);
    FAILS(coord_delete(session, "/parent", NULL, DEADLINE_MS), COORD_ERR_NO_NODE, "node");
    CU_ASSERT_EQUAL(detail_cause(), 0);
}

static void test_detail__names_the_limit(void)
{
    static char large[1024 * 1024 + 1];
    static coord_watch *watches[CLIENT_SESSION_WATCHES_MAX + 1];
    coord_error e = COORD_OK;
    FAILS(coord_set(session, "/a", large, sizeof large, NULL, DEADLINE_MS, NULL),
          COORD_ERR_TOO_LARGE, "1048576");
    for (size_t i = 0; i <= CLIENT_SESSION_WATCHES_MAX && e == COORD_OK; i++)
        e = coord_watch_open(session, "/w", COORD_WATCH_CONTENT, on_event, NULL, DEADLINE_MS, NULL,
                             &watches[i]);
    FAILS(e, COORD_ERR_QUOTA, "4096 watches");
    for (size_t i = 0; i <= CLIENT_SESSION_WATCHES_MAX; i++)
        coord_watch_close(watches[i]);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_detail__is_empty_after_a_call_that_found_no_node_at_first),
        TEST(test_detail__explains_timeouts),
        TEST(test_detail__explains_a_failure_to_open),
        TEST(test_detail__has_the_cause_of_the_last_refusal_only),
        TEST(test_detail__names_the_limit),
    };
    int result = EXIT_FAILURE;
    if (!cell_start(&cell))
        return result;
    if (coord_client_open(cell.endpoints, NULL, &client) == COORD_OK &&
        coord_session_open(client, NULL, &session) == COORD_OK)
        result = run_suite("detail", cases, sizeof cases / sizeof cases[0], argc, argv);
    (void)coord_session_close(session, DEADLINE_MS);
    coord_client_close(client);
    cell_stop(&cell);
    return result;
}
