/* test_asking.c - what may change between a question to another server and the use of its answer.
 * The calls of rpc/unary.h are stand-ins, and each gets `reply`. */
#include <stdio.h>
#include <stdlib.h>

#include "coord/v1/coord.pb-c.h"
#include "coordd/seats/pass.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"

struct unary {
    int unused;
};

static struct buffer reply; /* empty: no answer yet */
static uint32_t calls_count;

struct unary *unary_begin(struct port_cell *cell, const struct address *to, uint32_t seat,
                          const char *method, struct slice request)
{
    (void)cell, (void)to, (void)seat, (void)method, (void)request;
    calls_count++;
    return check_calloc(1, sizeof(struct unary));
}

bool unary_poll(struct unary *u, struct unary_result *ret)
{
    (void)u;
    if (reply.length > 0)
        *ret = (struct unary_result){.answered = true, .answer = buffer_slice(&reply), .why = ""};
    return reply.length > 0;
}

void unary_free(struct unary *u)
{
    free(u);
}

static bool is_complete_at(struct epoch_poll *poll, int64_t ms)
{
    epoch_poll_step(poll, ms_to_ns(ms));
    epoch_poll_want(poll, "127.0.0.1:1");
    epoch_poll_ask(poll, ms_to_ns(ms));
    return epoch_poll_is_complete(poll, ms_to_ns(ms));
}

static void test_asking__a_server_that_has_stalled_takes_nobody_for_silent(void)
{
    static struct epoch_poll poll;

    for (int asks_first = 0; asks_first < 2; asks_first++) {
        const int64_t start_ms = 100000 * (int64_t)(1 + asks_first), resumed_ms = start_ms + 5000;

        epoch_poll_step(&poll, ms_to_ns(start_ms));
        epoch_poll_begin_round(&poll, ms_to_ns(start_ms));
        CU_ASSERT_FALSE(asks_first && is_complete_at(&poll, start_ms));
        calls_count = 0;
        for (int64_t ms = 0; ms < UNARY_TIMEOUT_MS; ms += 100)
            CU_ASSERT_FALSE(is_complete_at(&poll, resumed_ms + ms));
        CU_ASSERT_EQUAL(calls_count, 1);
        CU_ASSERT(is_complete_at(&poll, resumed_ms + UNARY_TIMEOUT_MS));
    }
    epoch_poll_ask(&poll, 0);
}

static enum err rejoin(struct pass *pass, uint64_t epoch)
{
    const struct cell_config list = {
        .epoch = epoch,
        .level = LEVEL_BOUNDS,
        .version = 1,
        .next_id = 2,
        .members = {{.id = 1, .role = MEMBER_VOTER, .incarnation = 9}}};
    Coord__V1__Answer a = COORD__V1__ANSWER__INIT;
    Coord__V1__Joined joined = COORD__V1__JOINED__INIT;
    struct buffer encoded = BUFFER_INIT;
    struct rejoin_answer answer;

    cell_encode(&list, &encoded);
    joined.list = (ProtobufCBinaryData){encoded.length, encoded.data};
    a.body_case = COORD__V1__ANSWER__BODY_JOINED;
    a.joined = &joined;
    put_message(&a.base, &reply);
    pass_begin_rejoin(pass, 0, 9);
    CU_ASSERT(pass_poll_rejoin(pass, 0, &answer));
    buffer_release(&encoded);
    buffer_release(&reply);
    return answer.status;
}

static void test_asking__a_new_member_takes_no_facts_from_another_epoch(void)
{
    static const struct serve_config config = {
        .seating = {.seats_count = 1, .seats = {{.id = 1, .address = "127.0.0.1:1"}}}};
    static struct epoch_poll poll;
    static struct pass pass;

    pass_init(&pass, &config, &poll);
    pass.reports[0] = (struct seat_report){.phase = SEAT_VOTER, .leads = true, .epoch = 5};
    pass.seats[0].served = true;
    CU_ASSERT_EQUAL(rejoin(&pass, 5), ERR_OK);
    CU_ASSERT_EQUAL(rejoin(&pass, 6), ERR_UNAVAILABLE);
    pass_release(&pass);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_asking__a_server_that_has_stalled_takes_nobody_for_silent),
        TEST(test_asking__a_new_member_takes_no_facts_from_another_epoch),
    };
    return run_suite("asking", cases, sizeof cases / sizeof cases[0], argc, argv);
}
