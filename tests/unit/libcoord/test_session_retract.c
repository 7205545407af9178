/* test_session_retract.c - the value of a campaign that was abandoned, but won. */
#include "libcoord/src/session/session_internal.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

static struct bench bench, *const b = &bench;

enum { FOREVER = -1 };
enum { ACQUIRE_SEQ = 1, RELEASE_SEQ, CANCEL_SEQ, NEXT_SEQ };

static void grant(void)
{
    Coord__V1__Sequencer granted = COORD__V1__SEQUENCER__INIT;
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__Answered answered = COORD__V1__ANSWERED__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT, *items = &item;
    granted.path = (char[]){"/a"};
    granted.generation = 9;
    answer.body_case = COORD__V1__ANSWER__BODY_GRANTED;
    answer.granted = &granted;
    answered.seq = ACQUIRE_SEQ;
    answered.answer = &answer;
    item.kind_case = COORD__V1__ITEM__KIND_ANSWERED;
    item.answered = &answered;
    bench_reply(b, &items, 1);
}

static int write_of(uint64_t seq)
{
    return bench_sent(b, seq) != NULL ? bench_sent(b, seq)->write : 0;
}

static void abandon_in_queue(void)
{
    bench_open(b);
    bench_give_up(b, bench_campaign(b, FOREVER));
    bench_answer(b, RELEASE_SEQ, ERR_NOT_HELD);
}

static void test_session_retract__a_grant_between_release_and_cancel_is_cleared(void)
{
    abandon_in_queue();
    grant();
    CU_ASSERT_EQUAL(write_of(NEXT_SEQ), COORD__V1__WRITE__OP_PUT);
    bench_answer(b, NEXT_SEQ, ERR_THROTTLED);
    bench_beating_ms(b, CLIENT_SESSION_THROTTLED_MS);
    CU_ASSERT_EQUAL(write_of(NEXT_SEQ + 1), COORD__V1__WRITE__OP_PUT);
    bench_release(b);
}

static void test_session_retract__closing_waits_for_the_outcome(void)
{
    abandon_in_queue();
    bench_close(b, FOREVER);
    grant();
    CU_ASSERT_EQUAL(write_of(NEXT_SEQ), COORD__V1__WRITE__OP_PUT);
    CU_ASSERT_EQUAL(write_of(NEXT_SEQ + 1), COORD__V1__WRITE__OP_END_SESSION);
    bench_release(b);
}

static void test_session_retract__a_lost_campaign_writes_nothing(void)
{
    abandon_in_queue();
    bench_close(b, FOREVER);
    bench_answer(b, ACQUIRE_SEQ, ERR_CANCELLED);
    CU_ASSERT_EQUAL(write_of(NEXT_SEQ), COORD__V1__WRITE__OP_END_SESSION);
    bench_release(b);
}

static void test_session_retract__a_throttled_resend_does_not_hide_the_grant(void)
{
    abandon_in_queue();
    bench_down(b);
    bench_up(b);
    bench_begun(b, ERR_OK);
    bench_answer(b, ACQUIRE_SEQ, ERR_THROTTLED);
    bench_answer(b, CANCEL_SEQ, ERR_OK);
    bench_beating_ms(b, CLIENT_SESSION_THROTTLED_MS);
    grant();
    CU_ASSERT_EQUAL(write_of(NEXT_SEQ), COORD__V1__WRITE__OP_PUT);
    bench_release(b);
}

static void test_session_retract__a_grant_revoked_in_jeopardy_is_cleared(void)
{
    bench_open(b);
    uint64_t campaign = bench_campaign(b, FOREVER);
    b->now_ns += ms_to_ns(BENCH_TTL_MS);
    grant();
    bench_revoke(b, 1);
    bench_give_up(b, campaign);
    CU_ASSERT_EQUAL(b->requests[b->requests_count - 1].write, COORD__V1__WRITE__OP_PUT);
    bench_release(b);
}

static void test_session_retract__many_large_campaigns_time_out_together(void)
{
    static uint8_t value[256 * 1024];
    enum { CAMPAIGNS = CLIENT_SESSION_OUTSTANDING_BYTES_MAX / sizeof value };
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    acquire.wait = true;
    acquire.on_grant_case = COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    acquire.content = (ProtobufCBinaryData){sizeof value, value};
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &acquire;
    bench_open(b);
    struct client_event event = {
        .kind = CLIENT_EVENT_SUBMIT_WRITE, .write = &write, .deadline_ns = b->now_ns + 1};
    for (event.token = 1; event.token <= CAMPAIGNS; event.token++)
        client_session_step(b->session, &event, &b->out);
    b->wake_at_ns = b->out.wake_at_ns;
    bench_wait_ms(b, 1);
    CU_ASSERT_EQUAL(b->answers_count, CAMPAIGNS);
    bench_release(b);
}

static void test_session_retract__the_caller_can_have_the_value_of_a_grant_cleared(void)
{
    Coord__V1__Sequencer sequencer = COORD__V1__SEQUENCER__INIT;
    sequencer.path = (char *)"/l";
    sequencer.generation = 5;
    bench_open(b);
    bench_step(b, (struct client_event){.kind = CLIENT_EVENT_RETRACT, .grant = &sequencer});
    CU_ASSERT_EQUAL(b->requests_count, 1);
    CU_ASSERT_EQUAL(b->requests[0].write, COORD__V1__WRITE__OP_PUT);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_retract__a_grant_between_release_and_cancel_is_cleared),
        TEST(test_session_retract__closing_waits_for_the_outcome),
        TEST(test_session_retract__a_lost_campaign_writes_nothing),
        TEST(test_session_retract__a_throttled_resend_does_not_hide_the_grant),
        TEST(test_session_retract__a_grant_revoked_in_jeopardy_is_cleared),
        TEST(test_session_retract__many_large_campaigns_time_out_together),
        TEST(test_session_retract__the_caller_can_have_the_value_of_a_grant_cleared),
    };
    return run_suite("session retract", cases, sizeof cases / sizeof cases[0], argc, argv);
}
