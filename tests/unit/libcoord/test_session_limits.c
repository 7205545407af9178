/* test_session_limits.c - a session whose request window or reply memory is full. */
#include "libcoord/src/session/session_internal.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

static struct bench bench, *const b = &bench;

enum { FOREVER = -1, VALUE_BYTES = 256 * 1024 };

/* The acquires may all wait for the lock that is being released. */
static void test_session_limits__waiting_acquires_do_not_block_a_release(void)
{
    bench_open(b);
    for (int i = 0; i < CLIENT_SESSION_OUTSTANDING_MAX; i++)
        bench_acquire(b, FOREVER);
    bench_clear(b);
    uint64_t release = bench_release_lock(b, FOREVER);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 1);
    CU_ASSERT_EQUAL(b->requests[0].write, COORD__V1__WRITE__OP_RELEASE);
    bench_answer(b, b->requests[0].seq, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, release), ERR_OK);
    bench_release(b);
}

/* The holder may need its write before it releases the lock that the others wait for. */
static void test_session_limits__waiting_acquires_do_not_block_a_write(void)
{
    bench_open(b);
    for (int i = 0; i < CLIENT_SESSION_OUTSTANDING_MAX - 2; i++)
        bench_acquire(b, FOREVER);
    for (int i = 0; i < 3; i++) {
        bench_clear(b);
        uint64_t put = bench_put(b, FOREVER);
        CU_ASSERT_EQUAL_FATAL(b->requests_count, 1);
        bench_answer(b, b->requests[0].seq, ERR_OK);
        CU_ASSERT_EQUAL(bench_status(b, put), ERR_OK);
    }
    bench_release(b);
}

static void answer_with_value(uint64_t seq)
{
    static uint8_t value[VALUE_BYTES];
    Coord__V1__Content content = COORD__V1__CONTENT__INIT;
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__Answered answered = COORD__V1__ANSWERED__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT, *items = &item;
    content.data = (ProtobufCBinaryData){sizeof value, value};
    answer.body_case = COORD__V1__ANSWER__BODY_CONTENT;
    answer.content = &content;
    answered.seq = seq;
    answered.answer = &answer;
    item.kind_case = COORD__V1__ITEM__KIND_ANSWERED;
    item.answered = &answered;
    bench_reply(b, &items, 1);
}

static void test_session_limits__large_reads_answered_in_jeopardy_keep_their_values(void)
{
    enum { READS = CLIENT_SESSION_MESSAGE_BYTES_MAX / VALUE_BYTES };
    bench_open(b);
    for (int i = 0; i < READS; i++)
        bench_get(b, FOREVER);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, READS);
    b->now_ns += ms_to_ns(BENCH_TTL_MS); /* the process was paused */
    for (int i = 0; i < READS; i++)
        answer_with_value(b->requests[i].seq);
    CU_ASSERT_EQUAL(b->answers_count, 0);
    bench_beat(b, ERR_OK);
    for (int i = READS; i < b->requests_count; i++)
        answer_with_value(b->requests[i].seq);
    CU_ASSERT_EQUAL(b->answers_count, READS);
    for (int i = 0; i < b->answers_count; i++)
        CU_ASSERT(b->answers[i].status == ERR_OK && b->answers[i].from_server);
    bench_release(b);
}

static void test_session_limits__a_listing_of_locks_does_not_overtake_a_release(void)
{
    bench_open(b);
    bench_put(b, FOREVER);
    for (int i = 1; i < CLIENT_SENT_MAX - CLIENT_SENT_RESERVE; i++)
        bench_acquire(b, FOREVER);
    bench_clear(b);
    bench_release_lock(b, 0);
    bench_list_locks(b);
    bench_answer(b, 1, ERR_OK);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 2);
    CU_ASSERT_EQUAL(b->requests[0].write, COORD__V1__WRITE__OP_RELEASE);
    CU_ASSERT_EQUAL(b->requests[1].read, COORD__V1__READ__OP_LOCKS);
    bench_release(b);
}

static void test_session_limits__waiting_acquires_leave_only_the_slot_for_a_cancel(void)
{
    bench_open(b);
    uint64_t first = bench_acquire(b, FOREVER);
    for (int i = 1; i < CLIENT_SESSION_OUTSTANDING_MAX; i++)
        bench_acquire(b, FOREVER);
    CU_ASSERT_EQUAL(b->requests_count, CLIENT_SENT_MAX - 1);
    bench_give_up(b, first);
    CU_ASSERT_EQUAL(b->requests[b->requests_count - 1].acquire_seq, 1);
    bench_release(b);
}

/* coord_lock_adopt would return a lock that the retry then releases. */
static void test_session_limits__a_listing_of_locks_waits_for_a_throttled_release(void)
{
    bench_open(b);
    bench_release_lock(b, 0);
    uint64_t listing = bench_list_locks(b);
    bench_answer(b, 1, ERR_THROTTLED);
    bench_answer(b, b->requests[1].seq, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, listing), -1);
    bench_beating_ms(b, CLIENT_SESSION_THROTTLED_MS);
    bench_answer(b, 2, ERR_OK);
    bench_answer(b, b->requests[b->requests_count - 1].seq, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, listing), ERR_OK);
    bench_release(b);
}

enum { FULL_WINDOW = CLIENT_SENT_MAX - CLIENT_SENT_RESERVE };

/* The connection breaks with a full window of writes, and the cell refuses every resend. */
static void resend_to_a_full_cell(int64_t deadline_ms)
{
    bench_open(b);
    b->in_order = true;
    for (uint64_t seq = 1; seq <= CLIENT_SENT_MAX; seq++) { /* the window grows */
        bench_put(b, FOREVER);
        bench_answer(b, seq, ERR_OK);
    }
    for (int i = 0; i < FULL_WINDOW; i++)
        bench_put(b, deadline_ms);
    b->in_order = false;
    bench_beating_ms(b, 10);
    bench_down(b);
    bench_clear(b);
    bench_attach(b);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, FULL_WINDOW);
    for (int i = 0; i < FULL_WINDOW; i++)
        bench_answer(b, b->requests[i].seq, ERR_NO_SPACE);
    bench_clear(b);
}

/* The later write may be the delete that frees the space. */
static void test_session_limits__resends_to_a_full_cell_block_no_release_or_write(void)
{
    resend_to_a_full_cell(FOREVER);
    uint64_t tokens[2];
    tokens[0] = bench_release_lock(b, FOREVER);
    tokens[1] = bench_put(b, FOREVER);
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL_FATAL(b->requests_count, i + 1);
        bench_answer(b, b->requests[i].seq, ERR_OK);
        CU_ASSERT_EQUAL(bench_status(b, tokens[i]), ERR_OK);
    }
    bench_release(b);
}

static void test_session_limits__timed_out_resends_to_a_full_cell_are_dropped(void)
{
    resend_to_a_full_cell(5);
    bench_beating_ms(b, 2000);
    CU_ASSERT_EQUAL(b->requests_count, 0);
    for (int i = 0; i < CLIENT_SESSION_OUTSTANDING_MAX; i++)
        bench_put(b, FOREVER);
    CU_ASSERT_EQUAL(b->answers_count, 0); /* none is throttled */
    bench_release(b);
}

/* Behind the release, they would overwrite what the next holder writes. */
static void test_session_limits__queued_writes_precede_the_unlock_of_a_revoked_lock(void)
{
    enum { WRITES = CLIENT_WINDOW_FIRST + 10, HANDLE = 5 };
    bench_init_with(b, (struct client_session_config){0});
    bench_attach(b);
    b->in_order = true;
    for (int i = 0; i < WRITES; i++)
        bench_put(b, FOREVER);
    bench_revoke(b, HANDLE);
    CU_ASSERT_EQUAL(b->requests_count, CLIENT_WINDOW_FIRST);
    bench_let_go(b, HANDLE, FOREVER);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, WRITES + 1);
    CU_ASSERT_EQUAL(b->requests[WRITES].release_handle, HANDLE);
    bench_release(b);
}

/* Returns the token of one waiter. */
static uint64_t fill_all_slots_in_a_full_cell(void)
{
    uint64_t waiter = 0;
    bench_open(b);
    for (int i = 1; i < CLIENT_SENT_MAX; i++)
        waiter = bench_acquire(b, FOREVER);
    bench_put(b, FOREVER);
    bench_down(b);
    bench_clear(b);
    bench_attach(b);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, CLIENT_SENT_MAX);
    bench_answer(b, CLIENT_SENT_MAX, ERR_NO_SPACE);
    bench_clear(b);
    return waiter;
}

static void test_session_limits__unlocks_and_cancels_pass_when_all_slots_wait(void)
{
    uint64_t waiter = fill_all_slots_in_a_full_cell();
    uint64_t tokens[2];
    for (int i = 0; i < 2; i++)
        tokens[i] = bench_release_lock(b, FOREVER);
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL_FATAL(b->requests_count, i + 1); /* one at a time */
        bench_answer(b, b->requests[i].seq, ERR_OK);
        CU_ASSERT_EQUAL(bench_status(b, tokens[i]), ERR_OK);
    }
    bench_give_up(b, waiter);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 3);
    CU_ASSERT_EQUAL(b->requests[2].acquire_seq, CLIENT_SENT_MAX - 1);
    bench_release(b);
}

/* The unlock has timed out, so the driver releases the revoked lock, without a token. */
static void test_session_limits__an_orphan_release_follows_queued_writes(void)
{
    enum { WRITES = CLIENT_WINDOW_FIRST + 10, HANDLE = 1 };
    bench_init_with(b, (struct client_session_config){0});
    bench_attach(b);
    b->in_order = true;
    for (int i = 0; i < WRITES; i++)
        bench_put(b, FOREVER);
    CU_ASSERT_EQUAL(bench_status(b, bench_release_lock(b, 0)), ERR_MAYBE_APPLIED);
    bench_revoke(b, HANDLE);
    CU_ASSERT_EQUAL(b->requests_count, CLIENT_WINDOW_FIRST);
    b->next_token = UINT64_MAX; /* wraps to token 0 */
    CU_ASSERT_EQUAL(bench_let_go(b, HANDLE, FOREVER), 0);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, WRITES + 2);
    for (int i = 0; i < WRITES + 2; i++)
        CU_ASSERT_EQUAL(b->requests[i].release_handle, i < WRITES ? 0 : HANDLE);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_limits__waiting_acquires_do_not_block_a_release),
        TEST(test_session_limits__waiting_acquires_do_not_block_a_write),
        TEST(test_session_limits__large_reads_answered_in_jeopardy_keep_their_values),
        TEST(test_session_limits__a_listing_of_locks_does_not_overtake_a_release),
        TEST(test_session_limits__waiting_acquires_leave_only_the_slot_for_a_cancel),
        TEST(test_session_limits__a_listing_of_locks_waits_for_a_throttled_release),
        TEST(test_session_limits__resends_to_a_full_cell_block_no_release_or_write),
        TEST(test_session_limits__timed_out_resends_to_a_full_cell_are_dropped),
        TEST(test_session_limits__queued_writes_precede_the_unlock_of_a_revoked_lock),
        TEST(test_session_limits__unlocks_and_cancels_pass_when_all_slots_wait),
        TEST(test_session_limits__an_orphan_release_follows_queued_writes),
    };
    return run_suite("session limits", cases, sizeof cases / sizeof cases[0], argc, argv);
}
