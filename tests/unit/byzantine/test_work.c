/* test_work.c - the bounds on the work that one block causes, and the pauses in a large block. */
#include "coordd/byzantine/replica/serving/blocks.h"
#include "libcoord/base/units.h"
#include "tests/unit/byzantine/caller.h"

/* The caller's next message has the request so often. */
static struct input repeating(struct caller *c, Coord__V1__Request request, size_t count)
{
    Coord__V1__Request *requests = arena_take(&c->solo->memory, count * sizeof request);

    for (size_t i = 0; i < count; i++)
        requests[i] = request;
    return caller_asking(c, requests, count);
}

static void decide_together(struct solo *s, const struct input *list, uint32_t count)
{
    struct slice *inputs = arena_take(&s->memory, count * sizeof *inputs);
    struct buffer bytes = BUFFER_INIT;

    for (uint32_t i = 0; i < count; i++) {
        buffer_clear(&bytes);
        input_encode(&list[i], &bytes);
        inputs[i] = slice_of(memcpy(arena_take(&s->memory, bytes.length), bytes.data, bytes.length),
                             bytes.length);
    }
    solo_decide(s, body_encode(&(struct body){.inputs_count = count, .inputs = inputs}));
    await_applied(s);
    buffer_release(&bytes);
}

static void test_work__a_block_skips_what_lies_behind_its_work_on_every_server(void)
{
    for (int restarts = 0; restarts < 2; restarts++) {
        struct solo *s = solo_new();
        struct caller heavy = caller_open(s, "user:a", 1), c = caller_open(s, "user:b", 2);

        if (restarts)
            solo_restart(s, true);
        for (uint32_t reads = BLOCK_WORK_MAX / 16 - 1; reads <= BLOCK_WORK_MAX / 16; reads++) {
            struct input first = repeating(&heavy, get_of(s, "/"), reads);
            struct input second = repeating(&c, put_of(s, "/a", TEXT("1")), 1);

            decide_together(s, (struct input[]){first, second}, 2);
            CU_ASSERT_EQUAL(state_link(state_of(s), heavy.session)->number, heavy.number);
            CU_ASSERT_EQUAL(state_link(state_of(s), c.session)->number, 1);
            decide(s, &second);
            CU_ASSERT_EQUAL(state_link(state_of(s), c.session)->number, c.number);
        }
        solo_free(s);
    }
}

static void test_work__the_end_of_a_session_counts_with_all_that_it_deletes(void)
{
    enum { FITTING = BLOCK_WORK_MAX / LIMIT_SESSION_EPHEMERALS };
    struct solo *s = solo_new();
    struct input overs[FITTING + 1];
    Coord__V1__Create create = COORD__V1__CREATE__INIT;

    create.path = (char *)(uintptr_t) "/n";
    create.ephemeral = create.sequential = true;
    for (uint8_t i = 0; i <= FITTING; i++) {
        struct caller c = caller_open(s, "user:a", i);
        struct input in = repeating(&c, WRITE_OF(s, CREATE, create), LIMIT_SESSION_EPHEMERALS);

        decide(s, &in);
        overs[i] =
            (struct input){.kind = INPUT_LEASE_OVER, .session = c.session, .renewal = c.link};
    }
    decide_together(s, overs, FITTING + 1);
    CU_ASSERT_EQUAL(state_sessions_count(state_of(s)), 1);
    solo_free(s);
}

static void watch_often(struct caller *c, uint32_t watches, bool with_value)
{
    struct solo *s = c->solo;
    Coord__V1__Watch *asked = arena_take(&s->memory, watches * sizeof *asked);
    Coord__V1__Request *requests = arena_take(&s->memory, watches * sizeof *requests);
    struct input in;

    for (uint32_t i = 0; i < watches; i++) {
        coord__v1__watch__init(&asked[i]);
        asked[i].id = i + 1;
        asked[i].path = (char *)(uintptr_t) "/a";
        asked[i].content = true;
        asked[i].value = with_value;
        coord__v1__request__init(&requests[i]);
        requests[i].kind_case = COORD__V1__REQUEST__KIND_WATCH;
        requests[i].watch = &asked[i];
    }
    in = caller_asking(c, requests, watches);
    caller_send(c, &in);
    decide(s, &in);
}

/* The service's work for one message of puts, when a link has so many watches of their node. */
static uint64_t work_of_puts(uint32_t watches, uint32_t puts)
{
    struct solo *s = solo_new();
    struct caller writer = caller_open(s, "user:a", 1), c = caller_open(s, "user:a", 2);
    struct input in;
    uint64_t work;

    watch_often(&c, watches, false);
    in = repeating(&writer, put_of(s, "/a", TEXT("1")), puts);
    work = solo_work(s);
    decide(s, &in);
    work = solo_work(s) - work;
    solo_free(s);
    return work;
}

/* No bound of a block counts watches. */
static void test_work__watches_that_are_behind_cost_a_block_nothing_more(void)
{
    CU_ASSERT_TRUE(work_of_puts(4096, 2000) < 2 * work_of_puts(4096, 100));
}

enum { WATCHERS = 3, VALUE_BYTES = 60 * 1024 };

/* Decides two puts, which send each watcher more than a block may. */
static struct solo *with_large_block(struct caller watchers[WATCHERS])
{
    static const uint8_t content[VALUE_BYTES];
    struct solo *s = solo_new();
    struct caller writer = caller_open(s, "user:a", 1);
    struct input in;
    uint64_t work;

    for (uint8_t i = 0; i < WATCHERS; i++) {
        watchers[i] = caller_open(s, "user:a", 2 + i);
        watch_often(&watchers[i], 64, true);
        buffer_clear(&s->streams[watchers[i].stream].received);
    }
    in = repeating(&writer, put_of(s, "/a", slice_of(content, sizeof content)), 2);
    work = solo_work(s);
    decide_as_of(s, &in, s->last.slot);
    CU_ASSERT_TRUE(solo_work(s) - work < 3 * WORK_TURN);
    return s;
}

static void test_work__a_large_block_takes_bounded_rounds_that_show_in_no_report(void)
{
    struct caller c[WATCHERS], twins[WATCHERS];
    struct solo *s = with_large_block(c), *at_once = with_large_block(twins);
    uint64_t revision = view_of(s).revision;

    for (int i = 0; i < BLOCKS_WAITING_MAX; i++)
        solo_decide(at_once, blob_new(0));
    bft_replica_want_checkpoint(bft_replica_engine(s->replica));
    while (view_of(s).applied < s->last.slot) {
        uint64_t work = solo_work(s);

        CU_ASSERT_TRUE(view_of(s).revision == revision && view_of(s).checkpoint == 0);
        CU_ASSERT_EQUAL(caller_beat(&c[0]), COORD__V1__STATUS__OK);
        solo_pass(s, 0);
        CU_ASSERT_TRUE(solo_work(s) - work < 7 * WORK_TURN); /* a copy of 6 MiB takes two */
    }
    CU_ASSERT_EQUAL(view_of(s).checkpoint, s->last.slot);
    for (uint8_t i = 0; i < WATCHERS; i++) {
        struct slice sent = buffer_slice(&s->streams[c[i].stream].received);

        CU_ASSERT_TRUE(sent.length >= 6 * MIB && sent.length < 6 * MIB + 2 * VALUE_BYTES);
        CU_ASSERT_TRUE(
            slice_equal(sent, buffer_slice(&at_once->streams[twins[i].stream].received)));
    }
    solo_free(s);
    solo_free(at_once);
}

static void test_work__no_direct_read_overtakes_the_events_of_a_paused_block(void)
{
    struct caller c[WATCHERS], *last = &c[WATCHERS - 1];
    struct solo *s = with_large_block(c);

    CU_ASSERT_EQUAL(caller_read_directly(last, get_of(s, "/a"), 2)->n_items, 0);
    CU_ASSERT_TRUE(last->report->direct == 7 && last->report->slot == 0);
    solo_free(s);
}

static void test_work__a_message_of_too_many_requests_is_not_witnessed(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);

    for (size_t count = INPUT_REQUESTS_MAX; count <= INPUT_REQUESTS_MAX + 1; count++) {
        struct input in = repeating(&c, get_of(s, "/"), count);

        caller_send(&c, &in);
        CU_ASSERT_EQUAL(s->streams[c.stream].closed, count > INPUT_REQUESTS_MAX);
    }
    solo_free(s);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_work__a_block_skips_what_lies_behind_its_work_on_every_server),
        TEST(test_work__the_end_of_a_session_counts_with_all_that_it_deletes),
        TEST(test_work__watches_that_are_behind_cost_a_block_nothing_more),
        TEST(test_work__a_large_block_takes_bounded_rounds_that_show_in_no_report),
        TEST(test_work__no_direct_read_overtakes_the_events_of_a_paused_block),
        TEST(test_work__a_message_of_too_many_requests_is_not_witnessed),
    };

    return run_suite("work", cases, sizeof cases / sizeof cases[0], argc, argv);
}
