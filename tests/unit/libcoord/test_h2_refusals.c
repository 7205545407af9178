/* test_h2_refusals.c - a call counts as refused only if the server cannot have acted on it. */
#include "libcoord/src/io/h2.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>

static const uint8_t settings[] = {0, 0, 0, 4, 0, 0, 0, 0, 0};
static const uint8_t refuse_first[] = {0, 0, 4, 3, 0, 0, 0, 0, 1, 0, 0, 0, 7};
static const uint8_t go_away_after_first[] = {0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0};

static struct h2 h;
static struct h2_call calls[2];
static enum h2_outcome outcomes[2]; /* H2_OK until the call ends */

static void on_end(struct h2_call *call, enum h2_outcome outcome, const char *why)
{
    (void)why;
    outcomes[call - calls] = outcome;
}

static void flush(size_t bytes)
{
    struct buffer out = BUFFER_INIT;
    h2_output(&h, &out, bytes);
    buffer_release(&out);
}

static void begin_calls(void)
{
    static const struct h2_events events = {.end = on_end};
    h2_init(&h, "test", &events);
    h2_input(&h, slice_of(settings, sizeof settings));
    for (int i = 0; i < 2; i++) {
        calls[i] = (struct h2_call){.method = "/test"};
        outcomes[i] = H2_OK;
        h2_begin(&h, &calls[i]);
        h2_send(&h, &calls[i], slice_of_string("request"));
    }
}

static void test_h2__a_reset_with_refused_stream_proves_nothing(void)
{
    begin_calls();
    flush(SIZE_MAX);
    h2_input(&h, slice_of(refuse_first, sizeof refuse_first));
    CU_ASSERT(outcomes[0] == H2_FAILED && outcomes[1] == H2_OK);
    h2_release(&h, "done");
}

static void test_h2__a_goaway_refuses_only_the_calls_that_it_excludes(void)
{
    begin_calls();
    flush(SIZE_MAX);
    h2_input(&h, slice_of(go_away_after_first, sizeof go_away_after_first));
    CU_ASSERT(outcomes[0] == H2_OK && outcomes[1] == H2_REFUSED);
    h2_input(&h, slice_of(refuse_first, sizeof refuse_first));
    CU_ASSERT_EQUAL(outcomes[0], H2_FAILED);
    h2_release(&h, "done");
}

static void test_h2__a_call_whose_headers_never_left_is_refused(void)
{
    static const uint8_t go_away[] = {0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};
    begin_calls();
    flush(1); /* only the preface */
    h2_input(&h, slice_of(go_away, sizeof go_away));
    flush(SIZE_MAX);
    CU_ASSERT(outcomes[0] == H2_REFUSED && outcomes[1] == H2_REFUSED);
    h2_release(&h, "done");
}

/* nghttp2 1.67 and 1.68 count each such answer as a glitch. */
static void test_h2__answers_to_many_cancelled_calls_leave_the_connection_open(void)
{
    begin_calls();
    flush(SIZE_MAX);
    for (uint32_t id = 3; id < 2 * 3000 && h2_failure(&h) == NULL; id += 2) {
        const uint8_t data[] = {0, 0, 1, 0, 0, 0, 0, (uint8_t)(id >> 8), (uint8_t)id, 0};
        h2_cancel(&h, &calls[1]);
        calls[1] = (struct h2_call){.method = "/test"};
        h2_begin(&h, &calls[1]);
        flush(SIZE_MAX);
        h2_input(&h, slice_of(data, sizeof data));
    }
    CU_ASSERT_PTR_NULL(h2_failure(&h));
    CU_ASSERT_EQUAL(outcomes[0], H2_OK);
    h2_release(&h, "done");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_h2__a_reset_with_refused_stream_proves_nothing),
        TEST(test_h2__a_goaway_refuses_only_the_calls_that_it_excludes),
        TEST(test_h2__a_call_whose_headers_never_left_is_refused),
        TEST(test_h2__answers_to_many_cancelled_calls_leave_the_connection_open),
    };
    return run_suite("h2_refusals", cases, sizeof cases / sizeof cases[0], argc, argv);
}
