/* test_meters.c - the leader's limits on a principal's request rate, watches and memory. */
#include "coordd/service/inner.h"
#include "coordd/service/meters.h"
#include "coordd/state/quota.h"
#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

static struct bench *b;
static struct bench_session s;
static bool names_gap;

static int status_of(const struct bench_session *of, uint64_t seq, bool read)
{
    Coord__V1__SessionReply *reply = bench_replies(b, of->stream);
    const Coord__V1__Answer *answer = bench_answered(reply, seq, read);
    int status = answer == NULL ? -1 : (int)answer->status;

    coord__v1__session_reply__free_unpacked(reply, NULL);
    return status;
}

static int limit(uint64_t seq, uint32_t kind, uint64_t value)
{
    Coord__V1__QuotaLimit one = {PROTOBUF_C_MESSAGE_INIT(&coord__v1__quota_limit__descriptor), kind,
                                 value, 0},
                          *list = &one;
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    quota.who = (char[]){"anyone"};
    quota.limits = &list;
    quota.n_limits = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_QUOTA;
    write.set_quota = &quota;
    bench_write(b, s.stream, seq, &write);
    return status_of(&s, seq, false);
}

static int ask_watch(const struct bench_session *of, uint64_t id, uint64_t known_revision,
                     bool resumed)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *list = &q;
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;

    w.id = q.seq = id;
    w.path = (char[]){"/"};
    w.content = true;
    w.resumed = resumed;
    w.known_revision = known_revision;
    q.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    q.watch = &w;
    m.requests = &list;
    m.n_requests = 1;
    bench_send(b, of->stream, &m.base);
    return status_of(of, id, true);
}

static int watch(const struct bench_session *of, uint64_t id, uint64_t known_revision)
{
    return ask_watch(of, id, known_revision, false);
}

static void begin(uint32_t kind, uint64_t value)
{
    b = bench_new(1);
    s = bench_session(b, 1);
    CU_ASSERT_EQUAL_FATAL(limit(1, kind, value), ERR_OK);
}

static void test_meters__above_the_rate_only_keepalives_repeats_and_releases_pass(void)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Cancel cancel = COORD__V1__CANCEL__INIT;

    begin(QUOTA_RATE, 2);
    bench_run(b, 1000); /* an idle client saves up no more than a second */
    CU_ASSERT_EQUAL(bench_put(b, &s, 2, "/a", "x"), ERR_OK);
    bench_acquire(b, &s, 3, "/a", false);
    CU_ASSERT_EQUAL(status_of(&s, 3, false), ERR_OK);
    CU_ASSERT_EQUAL(bench_put(b, &s, 4, "/a", "y"), ERR_THROTTLED);
    CU_ASSERT_EQUAL(watch(&s, 1, 0), ERR_THROTTLED);
    CU_ASSERT_EQUAL(bench_beat(b, &s), ERR_OK);
    bench_acquire(b, &s, 3, "/a", false);
    CU_ASSERT_EQUAL(status_of(&s, 3, false), ERR_OK);
    cancel.acquire_seq = 3;
    write.op_case = COORD__V1__WRITE__OP_CANCEL;
    write.cancel = &cancel;
    bench_write(b, s.stream, 5, &write);
    CU_ASSERT_EQUAL(status_of(&s, 5, false), ERR_OK);
    bench_run(b, 500);
    CU_ASSERT_EQUAL(bench_put(b, &s, 4, "/a", "y"), ERR_MAYBE_APPLIED); /* not out of order */
    CU_ASSERT_EQUAL(bench_put(b, &s, 6, "/a", "z"), ERR_THROTTLED);
    bench_free(b);
}

static void test_meters__a_write_that_is_in_the_log_is_not_throttled_when_resent(void)
{
    begin(QUOTA_RATE, 1);
    b->disk_stuck = true;
    CU_ASSERT_EQUAL(bench_put(b, &s, 2, "/a", "x"), -1);
    (void)bench_attach(b, &s);
    CU_ASSERT_EQUAL(bench_put(b, &s, 2, "/a", "x"), -1);
    CU_ASSERT_EQUAL(bench_put(b, &s, 3, "/a", "y"), ERR_THROTTLED);
    bench_unstick(b);
    CU_ASSERT_EQUAL(status_of(&s, 2, false), ERR_OK);
    bench_free(b);
}

static void test_meters__sessions_share_the_watches_and_resume_them_above_the_limit(void)
{
    begin(QUOTA_WATCHES, 1);
    struct bench_session other = bench_session(b, 2);

    CU_ASSERT_EQUAL(watch(&other, 1, 0), ERR_OK);
    CU_ASSERT_EQUAL(limit(2, QUOTA_WATCHES, 2), ERR_OK);
    CU_ASSERT_EQUAL(watch(&s, 1, 0), ERR_OK);
    CU_ASSERT_EQUAL(watch(&s, 2, 1), ERR_QUOTA);
    bench_close(b, other.stream);
    CU_ASSERT_EQUAL(watch(&s, 2, 0), ERR_OK);
    CU_ASSERT_EQUAL(limit(3, QUOTA_WATCHES, 0), ERR_OK);
    (void)bench_attach(b, &s);
    CU_ASSERT_EQUAL(ask_watch(&s, 1, 1, true), ERR_OK);
    CU_ASSERT_EQUAL(watch(&s, 3, 1), ERR_QUOTA); /* a new watch of the past */
    CU_ASSERT_EQUAL(watch(&s, 3, 0), ERR_QUOTA);
    for (int ms = 0; ms < METERS_RESUME_MS; ms += 500) {
        bench_run(b, 500);
        CU_ASSERT_EQUAL(bench_beat(b, &s), ERR_OK);
    }
    CU_ASSERT_EQUAL(watch(&s, 3, 1), ERR_QUOTA);
    CU_ASSERT_EQUAL(ask_watch(&s, 2, 1, true), ERR_OK); /* overload has delayed it */
    bench_free(b);
}

static void unwatch(uint64_t id)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *list = &q;
    Coord__V1__Unwatch u = COORD__V1__UNWATCH__INIT;

    u.id = q.seq = id;
    q.kind_case = COORD__V1__REQUEST__KIND_UNWATCH;
    q.unwatch = &u;
    m.requests = &list;
    m.n_requests = 1;
    bench_send(b, s.stream, &m.base);
}

static void test_meters__a_watch_that_is_closed_under_overload_counts_no_more(void)
{
    for (int still_waits = 0; still_waits <= 1; still_waits++) {
        begin(QUOTA_WATCHES, 1);
        CU_ASSERT(still_waits || watch(&s, 1, 0) == ERR_OK);
        b->disk_stuck = true;
        CU_ASSERT_EQUAL(bench_put(b, &s, 2, "/a", "x"), -1); /* the rest waits behind it */
        CU_ASSERT(!still_waits || watch(&s, 1, 0) == -1);
        for (int i = 0; i < STREAM_DEFERRED_MAX - still_waits; i++)
            unwatch(99);
        unwatch(1);
        bench_unstick(b);
        CU_ASSERT_EQUAL(b->streams[s.stream].closed, still_waits);
        struct bench_session other = bench_session(b, 2);
        CU_ASSERT_EQUAL(watch(&other, 1, 0), ERR_OK);
        bench_free(b);
    }
}

static void test_meters__a_retraction_and_the_unlock_of_a_kept_lock_pass_above_the_rate(void)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Put put = COORD__V1__PUT__INIT;
    Coord__V1__Condition condition = COORD__V1__CONDITION__INIT;
    Coord__V1__ReleaseKept release = COORD__V1__RELEASE_KEPT__INIT;

    begin(QUOTA_RATE, 1);
    CU_ASSERT_EQUAL(bench_put(b, &s, 2, "/a", "candidate"), ERR_OK);
    put.path = release.path = (char[]){"/a"};
    put.condition = &condition;
    write.op_case = COORD__V1__WRITE__OP_PUT;
    write.put = &put;
    for (uint64_t seq = 3; seq <= 4; seq++) { /* the second has nothing to clear */
        condition.content_generation = state_revision(replica_state(b->replica));
        bench_write(b, s.stream, seq, &write);
        CU_ASSERT_EQUAL(status_of(&s, seq, false), seq == 3 ? ERR_OK : ERR_THROTTLED);
    }
    release.sequencer = (char[]){"00000000000000000000000000000000:2:x:2:/a"};
    write.op_case = COORD__V1__WRITE__OP_RELEASE_KEPT;
    write.release_kept = &release;
    bench_write(b, s.stream, 5, &write);
    CU_ASSERT_EQUAL(status_of(&s, 5, false), ERR_STALE_SEQUENCER);
    bench_free(b);
}

static void test_meters__only_a_watch_that_is_marked_as_resumed_passes_the_quota(void)
{
    begin(QUOTA_WATCHES, 2);
    b->principal = "anonymous";
    s = bench_session(b, 2);
    CU_ASSERT(watch(&s, 1, 0) == ERR_OK && watch(&s, 2, 0) == ERR_OK);
    CU_ASSERT_EQUAL(limit(1, QUOTA_WATCHES, 0), ERR_OK);
    (void)bench_attach(b, &s);
    CU_ASSERT_EQUAL(watch(&s, 1, 1), ERR_QUOTA);
    CU_ASSERT_EQUAL(ask_watch(&s, 1, 1, true), ERR_OK);
    bench_free(b);
}

static void test_meters__a_session_resumes_no_more_watches_than_it_had(void)
{
    begin(QUOTA_WATCHES, 1);
    CU_ASSERT_EQUAL(watch(&s, 1, 0), ERR_OK);
    CU_ASSERT_EQUAL(ask_watch(&s, 2, 1, true), ERR_QUOTA);
    (void)bench_attach(b, &s);
    CU_ASSERT_EQUAL(ask_watch(&s, 1, 1, true), ERR_OK);
    CU_ASSERT_EQUAL(ask_watch(&s, 2, 1, true), ERR_QUOTA);
    bench_free(b);
}

/* The session has had the answers below `lowest`, and with `names_gap` also those above it. */
static int put_having(const struct bench_session *of, uint64_t seq, uint64_t lowest)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *list = &q;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Put put = COORD__V1__PUT__INIT;

    put.path = (char[]){"/"};
    write.op_case = COORD__V1__WRITE__OP_PUT;
    write.put = &put;
    q.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    q.write = &write;
    q.seq = seq;
    m.lowest = lowest;
    m.answered_above = lowest;
    m.answered_below = names_gap ? seq : 0;
    m.requests = &list;
    m.n_requests = 1;
    bench_send(b, of->stream, &m.base);
    return status_of(of, seq, false);
}

/* Stores answers until a write is refused, and returns the next number. */
static uint64_t store_answers(uint64_t seq)
{
    int status;

    while ((status = put_having(&s, seq++, 1)) == ERR_OK)
        CU_ASSERT_FATAL(seq < 400);
    CU_ASSERT_EQUAL(status, ERR_THROTTLED);
    return seq;
}

static void test_meters__above_its_memory_a_principal_writes_one_at_a_time(void)
{
    begin(QUOTA_MEMORY, 4096);
    struct bench_session other = bench_session(b, 2);
    uint64_t seq = store_answers(2);

    CU_ASSERT(quota_usage_of(replica_state(b->replica), "tester", USAGE_MEMORY) < 4096 + 512);
    bench_acquire(b, &other, 1, "/", true);
    CU_ASSERT_EQUAL(status_of(&other, 1, false), ERR_NO_SPACE);
    CU_ASSERT_EQUAL(put_having(&other, 2, 2), ERR_OK);
    CU_ASSERT_EQUAL(put_having(&other, 3, 2), ERR_THROTTLED);
    CU_ASSERT_EQUAL(put_having(&s, seq, seq), ERR_OK); /* which frees the answers */
    bench_acquire(b, &other, 4, "/", true);
    CU_ASSERT_EQUAL(status_of(&other, 4, false), ERR_OK);
    bench_free(b);
}

static void test_meters__stored_answers_do_not_fill_the_state_for_others(void)
{
    b = bench_new(1);
    b->state_bytes_max = 32 * 1024;
    bench_crash_and_restart(b);
    bench_run(b, 5000);
    s = bench_session(b, 1);
    (void)store_answers(1);
    CU_ASSERT(state_bytes(replica_state(b->replica)) > b->state_bytes_max / 2);
    b->principal = "other";
    struct bench_session other = bench_session(b, 2);

    CU_ASSERT_EQUAL(bench_put(b, &other, 1, "/a", "x"), ERR_OK);
    bench_acquire(b, &other, 2, "/a", true);
    CU_ASSERT_EQUAL(status_of(&other, 2, false), ERR_OK);
    bench_free(b);
}

static void test_meters__answers_in_a_gap_that_the_client_names_are_dropped(void)
{
    struct slice answer;

    b = bench_new(1);
    s = bench_session(b, 1);
    CU_ASSERT_EQUAL(limit(1, QUOTA_WAITS, 1), ERR_OK);
    names_gap = true;
    CU_ASSERT(put_having(&s, 2, 1) == ERR_OK && put_having(&s, 3, 1) == ERR_OK);
    names_gap = false;
    CU_ASSERT_EQUAL(state_session_seq(replica_state(b->replica), s.session, 2, &answer),
                    STATE_SEQ_REFUSED);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_meters__above_the_rate_only_keepalives_repeats_and_releases_pass),
        TEST(test_meters__a_write_that_is_in_the_log_is_not_throttled_when_resent),
        TEST(test_meters__sessions_share_the_watches_and_resume_them_above_the_limit),
        TEST(test_meters__a_watch_that_is_closed_under_overload_counts_no_more),
        TEST(test_meters__a_retraction_and_the_unlock_of_a_kept_lock_pass_above_the_rate),
        TEST(test_meters__only_a_watch_that_is_marked_as_resumed_passes_the_quota),
        TEST(test_meters__a_session_resumes_no_more_watches_than_it_had),
        TEST(test_meters__above_its_memory_a_principal_writes_one_at_a_time),
        TEST(test_meters__stored_answers_do_not_fill_the_state_for_others),
        TEST(test_meters__answers_in_a_gap_that_the_client_names_are_dropped),
    };
    return run_suite("meters", cases, sizeof cases / sizeof cases[0], argc, argv);
}
