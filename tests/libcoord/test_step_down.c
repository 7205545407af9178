/* test_step_down.c - a hand-over whose answer is lost. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/inner.h"
#include "tests/libcoord/clients.h"
#include "tests/support/runner.h"

enum { DEADLINE_MS = 30000, SHORT_MS = 500 };

static struct cell cell;
static int hand_overs;
static char first_leader[64], last_leader[64]; /* addresses of those that handed over */
static bool stays_cut_off;                     /* after the first hand-over */

void __real_unary_all(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
                      struct unary_reply *replies, size_t count, int64_t timeout_ms);
void __wrap_unary_all(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
                      struct unary_reply *replies, size_t count, int64_t timeout_ms);
void __wrap_unary_all(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
                      struct unary_reply *replies, size_t count, int64_t timeout_ms)
{
    if (stays_cut_off && hand_overs > 0)
        return;
    __real_unary_all(client, request, replies, count, timeout_ms);
    if (request->request_case != COORD__V1__EXECUTE_REQUEST__REQUEST_STEP_DOWN ||
        !replies->answered)
        return;
    Coord__V1__Answer *a =
        coord__v1__answer__unpack(NULL, replies->answer.length, replies->answer.data);
    if (a->status == COORD__V1__STATUS__OK) {
        (void)snprintf(last_leader, sizeof last_leader, "%s", replies->address);
        if (++hand_overs == 1) {
            memcpy(first_leader, last_leader, sizeof first_leader);
            replies->answered = false;
        }
    }
    coord__v1__answer__free_unpacked(a, NULL);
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

static void test_step_down__a_dead_target_does_not_cause_a_second_hand_over(void)
{
    stays_cut_off = false;
    cell_signal(&cell, CELL_MEMBERS, SIGKILL);
    coord_error e = step_down(CELL_MEMBERS, DEADLINE_MS);
    CU_ASSERT(e == COORD_ERR_MAYBE_APPLIED || e == COORD_OK); /* OK: the same leader won again */
    CU_ASSERT_STRING_EQUAL(last_leader, first_leader);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_step_down__a_lost_answer_does_not_cause_a_second_hand_over),
        TEST(test_step_down__an_unknown_outcome_is_not_a_timeout),
        TEST(test_step_down__a_dead_target_does_not_cause_a_second_hand_over),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("step down", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
