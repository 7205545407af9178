/* test_session_transfers.c - a server is not silent while a large message advances. */
#include "libcoord/base/err.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

enum { STEP_MS = 100, TRANSFER_MS = 5000 };
enum transfer { NONE, OF_ANOTHER, OWN };

static struct bench bench;
static struct bench *const b = &bench;
static struct client_event time_event;

/* Lets time pass without any answer. Returns the time until the session leaves, or `ms`. */
static int stay_ms(int ms, enum transfer transfer)
{
    for (int passed_ms = 0; passed_ms < ms; passed_ms += STEP_MS) {
        time_event.now_ns = b->now_ns += ms_to_ns(STEP_MS);
        if (transfer != NONE)
            time_event.transfer_ns = b->now_ns;
        if (transfer == OWN)
            time_event.own_transfer_ns = b->now_ns;
        client_session_step(b->session, &time_event, &b->out);
        for (uint32_t i = 0; i < b->out.count; i++)
            if (b->out.list[i].silent_since_ns != 0)
                return passed_ms + STEP_MS;
    }
    return ms;
}

static void begin(bool proxied, bool attaches)
{
    time_event = (struct client_event){.kind = CLIENT_EVENT_TIME};
    bench_init(b);
    b->proxied = proxied;
    if (attaches) {
        bench_attach(b);
        bench_wait_ms(b, BENCH_TTL_MS / 3); /* a KeepAlive has just left */
    } else {
        bench_up(b);
    }
}

static void test_session_transfers__silence_counts_from_the_last_bytes_of_the_connection(void)
{
    begin(false, true);
    CU_ASSERT_EQUAL(stay_ms(TRANSFER_MS, OF_ANOTHER), TRANSFER_MS);
    CU_ASSERT_EQUAL(stay_ms(TRANSFER_MS, NONE), CLIENT_SESSION_BEAT_TIMEOUT_MS);
    bench_release(b);
}

static void test_session_transfers__bytes_renew_no_lease(void)
{
    begin(false, true);
    CU_ASSERT_EQUAL(stay_ms(BENCH_TTL_MS, OWN), BENCH_TTL_MS);
    CU_ASSERT_EQUAL(client_session_state(b->session), CLIENT_SESSION_JEOPARDY);
    bench_release(b);
}

static void test_session_transfers__an_open_waits_behind_the_bytes_of_its_connection(void)
{
    begin(false, false);
    CU_ASSERT_EQUAL(stay_ms(TRANSFER_MS, OF_ANOTHER), TRANSFER_MS);
    bench_release(b);
}

static void test_session_transfers__behind_a_proxy_only_its_own_bytes_keep_a_stream(void)
{
    begin(true, true);
    CU_ASSERT_EQUAL(stay_ms(TRANSFER_MS, OWN), TRANSFER_MS);
    CU_ASSERT_EQUAL(stay_ms(TRANSFER_MS, OF_ANOTHER), CLIENT_SESSION_DEAF_MS);
    bench_release(b);
    begin(true, false);
    CU_ASSERT_EQUAL(stay_ms(TRANSFER_MS, OF_ANOTHER), CLIENT_SESSION_BEGIN_TIMEOUT_MS);
    bench_release(b);
}

/* Returns how long a read with a deadline of 500 ms waits, if bytes advance for `transfer_ms`. */
static int timeout_ms(bool is_patient, int transfer_ms)
{
    enum { DEADLINE_MS = 500 };
    Coord__V1__Read read = COORD__V1__READ__INIT;
    begin(false, true);
    client_session_step(b->session,
                        &(struct client_event){.kind = CLIENT_EVENT_SUBMIT_READ,
                                               .now_ns = b->now_ns,
                                               .token = 1,
                                               .read = &read,
                                               .deadline_ns = b->now_ns + ms_to_ns(DEADLINE_MS),
                                               .patience_ns = ms_to_ns(DEADLINE_MS) * is_patient},
                        &b->out);
    int passed_ms = 0;
    for (bool is_told = false; !is_told && passed_ms < TRANSFER_MS;) {
        passed_ms += stay_ms(STEP_MS, passed_ms < transfer_ms ? OWN : NONE);
        for (uint32_t i = 0; i < b->out.count; i++)
            is_told |= b->out.list[i].token == 1 && b->out.list[i].status == ERR_TIMEOUT;
    }
    bench_release(b);
    return passed_ms;
}

static void test_session_transfers__a_patient_deadline_counts_from_the_last_bytes(void)
{
    CU_ASSERT_EQUAL(timeout_ms(true, 2000), 2500);
    CU_ASSERT_EQUAL(timeout_ms(true, 0), 500);
    CU_ASSERT_EQUAL(timeout_ms(false, 2000), 500);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_transfers__a_patient_deadline_counts_from_the_last_bytes),
        TEST(test_session_transfers__silence_counts_from_the_last_bytes_of_the_connection),
        TEST(test_session_transfers__bytes_renew_no_lease),
        TEST(test_session_transfers__an_open_waits_behind_the_bytes_of_its_connection),
        TEST(test_session_transfers__behind_a_proxy_only_its_own_bytes_keep_a_stream),
    };

    return run_suite("session_transfers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
