/* test_step_down.c - a hand-over that is refused for a while, or whose answer is lost. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/api/call.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 30000, SHORT_MS = 500 };

static struct cell cell;
static int hand_overs;
static bool stays_cut_off; /* after the first hand-over */

static int refusals_left; /* the leader answers so often that it has no majority */
static Coord__V1__Status refusal_status = COORD__V1__STATUS__UNAVAILABLE;

static bool loses_answer, refuses;

__typeof__(call_reply) __real_call_reply, __wrap_call_reply;
const Coord__V1__Answer *__wrap_call_reply(const struct call *c, size_t i, const char **ret_why)
{
    static Coord__V1__Answer refusal = COORD__V1__ANSWER__INIT;
    refusal.status = refusal_status;
    *ret_why = "";
    if (refuses)
        return &refusal;
    return loses_answer ? NULL : __real_call_reply(c, i, ret_why);
}

__typeof__(call_ask_one) __real_call_ask_one, __wrap_call_ask_one;
coord_error __wrap_call_ask_one(struct call *c, const Coord__V1__ExecuteRequest *request,
                                const char *address, int64_t timeout_ms, call_step *next)
{
    const char *why;
    loses_answer = stays_cut_off && hand_overs > 0;
    refuses =
        refusals_left > 0 && request->request_case == COORD__V1__EXECUTE_REQUEST__REQUEST_STEP_DOWN;
    refusals_left -= refuses;
    if (loses_answer || refuses) {
        call_then(c, next);
        return COORD_OK;
    }
    coord_error e = __real_call_ask_one(c, request, address, timeout_ms, next);
    if (e != COORD_OK || request->request_case != COORD__V1__EXECUTE_REQUEST__REQUEST_STEP_DOWN)
        return e;
    const Coord__V1__Answer *a = __real_call_reply(c, 0, &why);
    if (a != NULL && a->status == COORD__V1__STATUS__OK && ++hand_overs == 1)
        loses_answer = true;
    return e;
}

/* The result of the first call that hands over. On a busy machine an attempt can fail. */
static coord_error step_down(uint32_t to, int64_t deadline_ms)
{
    coord_error e = COORD_ERR_INTERNAL;
    hand_overs = 0;
    coord_client *client = open_client(&cell);
    for (int64_t end_ms = now_ms() + DEADLINE_MS; hand_overs == 0 && now_ms() < end_ms;)
        e = coord_step_down(client, to, deadline_ms);
    coord_client_close(client);
    return e;
}

static void test_step_down__a_refusal_is_repeated_and_is_no_unknown_outcome(void)
{
    coord_client *client = open_client(&cell);
    stays_cut_off = false;
    refusals_left = INT_MAX;
    coord_error e = coord_step_down(client, 0, SHORT_MS);
    CU_ASSERT(e == COORD_ERR_TIMEOUT || e == COORD_OK); /* OK: the leader changed by itself */
    refusals_left = 3;
    CU_ASSERT_EQUAL(coord_step_down(client, 0, DEADLINE_MS), COORD_OK);
    refusals_left = 0;
    coord_client_close(client);
}

static void test_step_down__a_lost_answer_does_not_cause_a_second_hand_over(void)
{
    stays_cut_off = false;
    CU_ASSERT_EQUAL(step_down(0, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(hand_overs, 1);
}

static void test_step_down__an_unknown_outcome_is_not_a_timeout(void)
{
    stays_cut_off = true;
    CU_ASSERT_EQUAL(step_down(0, SHORT_MS), COORD_ERR_MAYBE_APPLIED);
}

static uint32_t leader_of(coord_client *client)
{
    uint32_t leader = 0;
    loses_answer = refuses = false;
    for (int64_t end_ms = now_ms() + DEADLINE_MS; leader == 0 && now_ms() < end_ms;) {
        coord_status *status;
        CU_ASSERT_EQUAL_FATAL(coord_status_get(client, DEADLINE_MS, &status), COORD_OK);
        leader = status->leader;
        coord_status_free(status);
    }
    return leader;
}

/* To the client, an OK without any effect is a leader that has won the next election. */
static void test_step_down__a_leader_that_is_elected_again_is_asked_again(void)
{
    coord_client *client = open_client(&cell);
    stays_cut_off = false;
    uint32_t before = leader_of(client);
    refusal_status = COORD__V1__STATUS__OK;
    refusals_left = 1;
    CU_ASSERT_EQUAL(coord_step_down(client, 0, DEADLINE_MS), COORD_OK);
    CU_ASSERT_NOT_EQUAL(leader_of(client), before);
    before = leader_of(client);
    refusals_left = INT_MAX;
    CU_ASSERT(coord_step_down(client, 0, DEADLINE_MS) == COORD_ERR_UNAVAILABLE ||
              leader_of(client) != before);
    refusals_left = 0;
    refusal_status = COORD__V1__STATUS__UNAVAILABLE;
    coord_client_close(client);
}

static void test_step_down__a_dead_target_causes_no_hand_over(void)
{
    stays_cut_off = false;
    hand_overs = 0;
    cell_kill(&cell, CELL_MEMBERS);
    coord_client *client = open_client(&cell);
    CU_ASSERT_EQUAL(coord_step_down(client, CELL_MEMBERS, DEADLINE_MS), COORD_ERR_UNAVAILABLE);
    CU_ASSERT_PTR_NOT_NULL(strstr(coord_error_detail(), "member 5 cannot take over"));
    CU_ASSERT_EQUAL(hand_overs, 0);
    coord_client_close(client);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_step_down__a_refusal_is_repeated_and_is_no_unknown_outcome),
        TEST(test_step_down__a_lost_answer_does_not_cause_a_second_hand_over),
        TEST(test_step_down__an_unknown_outcome_is_not_a_timeout),
        TEST(test_step_down__a_leader_that_is_elected_again_is_asked_again),
        TEST(test_step_down__a_dead_target_causes_no_hand_over),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("step down", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
