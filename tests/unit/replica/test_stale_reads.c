/* test_stale_reads.c - the stream of stale reads, at leaders and followers. */
#include <string.h>

#include "coordd/service/inner.h"
#include "tests/sim/limit.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/five.h"
#include "tests/unit/replica/message.h"

enum { LARGE_BYTES = 100 * 1024, LARGE_READS = 120, COMPARED_MS = 15000 };

static struct five *f;
static struct cell *c;
static int leader, follower;

/* What a stream has got since the last look. */
static struct got {
    size_t count, ok_count, throttled_count;
    bool is_ordered, echo;
    Coord__V1__StaleReply__Touch touch;
    int status;       /* of the last answer */
    char content[16]; /* likewise */
} got;

static void begin(void)
{
    f = five_new();
    c = f->cell;
    five_put(f, "one");
    cell_settle(c);
    leader = cell_leader(c);
    follower = (leader + 1) % CELL_MEMBERS;
}

static uint64_t open_at(int member)
{
    return cell_open(c, member, REPLICA_STREAM_STALE);
}

static void send_reads(uint64_t stream, Coord__V1__Read *read, size_t count)
{
    static Coord__V1__StaleRead reads[2 * STREAM_DEFERRED_MAX], *list[2 * STREAM_DEFERRED_MAX];
    static uint64_t seq;
    Coord__V1__StaleRequest m = COORD__V1__STALE_REQUEST__INIT;

    for (size_t i = 0; i < count; i++) {
        coord__v1__stale_read__init(list[i] = &reads[i]);
        reads[i].seq = ++seq;
        reads[i].read = read;
    }
    m.reads = list;
    m.n_reads = count;
    m.echo = count == 0;
    cell_send(c, stream, &m.base);
}

static void send_gets(uint64_t stream, Coord__V1__Freshness freshness, size_t count)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;

    get.path = (char[]){"/a"};
    read.freshness = freshness;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    send_reads(stream, &read, count);
}

static struct got look(uint64_t stream)
{
    Coord__V1__StaleReply *reply =
        message_take(&c->streams[stream].out, &coord__v1__stale_reply__descriptor);

    got = (struct got){.count = reply->n_items,
                       .is_ordered = true,
                       .echo = reply->echo,
                       .touch = reply->touch,
                       .status = -1};
    for (size_t i = 0; i < reply->n_items; i++) {
        const Coord__V1__Answered *a = reply->items[i]->answered;

        got.status = (int)a->answer->status;
        got.ok_count += got.status == ERR_OK;
        got.throttled_count += got.status == ERR_THROTTLED;
        got.is_ordered &= i == 0 || a->seq > reply->items[i - 1]->answered->seq;
        if (got.status == ERR_OK && a->answer->content->data.len < sizeof got.content)
            memcpy(got.content, a->answer->content->data.data, a->answer->content->data.len);
    }
    coord__v1__stale_reply__free_unpacked(reply, NULL);
    return got;
}

static struct got get(uint64_t stream, size_t count)
{
    send_gets(stream, COORD__V1__FRESHNESS__STALE, count);
    return look(stream);
}

static void tell(uint64_t stream, enum replica_event_kind kind)
{
    cell_step(c, c->streams[stream].member,
              &(struct replica_event){.kind = kind, .stream = stream});
}

static void write_as_operator(Coord__V1__Write *write)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;

    c->principal = "operator:root";
    uint64_t stream = cell_open(c, leader, REPLICA_STREAM_EXECUTE);
    c->principal = NULL;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    m.write = write;
    cell_send(c, stream, &m.base);
    cell_settle(c);
    CU_ASSERT_EQUAL_FATAL(cell_put_answer(c, stream), ERR_OK);
}

static void test_stale_reads__every_member_answers_a_batch_at_once(void)
{
    begin();
    for (int i = 0; i < CELL_MEMBERS; i++) {
        uint64_t stream = open_at(i);

        CU_ASSERT_EQUAL(get(stream, 100).ok_count, 100);
        CU_ASSERT_STRING_EQUAL(got.content, "one");
        CU_ASSERT(got.is_ordered && !got.echo);
        CU_ASSERT_EQUAL(got.touch, COORD__V1__STALE_REPLY__TOUCH__IN_TOUCH);
        CU_ASSERT(get(stream, 0).echo);
    }
    five_free(f);
}

static void test_stale_reads__a_member_that_is_cut_off_says_so_and_still_answers(void)
{
    for (int cuts_leader = 0; cuts_leader <= 1; cuts_leader++) {
        begin();
        int member = cuts_leader ? leader : follower;
        uint64_t stream = open_at(member);

        c->members[member].cut = true;
        cell_run(c, CELL_SETTLE_MS);
        five_put(f, "two");
        CU_ASSERT_EQUAL(get(stream, 1).touch, COORD__V1__STALE_REPLY__TOUCH__ADRIFT);
        CU_ASSERT_STRING_EQUAL(got.content, "one");
        c->members[member].cut = false;
        cell_run(c, 3 * CELL_SETTLE_MS);
        CU_ASSERT_EQUAL(get(stream, 1).touch, COORD__V1__STALE_REPLY__TOUCH__IN_TOUCH);
        CU_ASSERT_STRING_EQUAL(got.content, "two");
        five_free(f);
    }
}

static void test_stale_reads__the_stream_outlasts_a_hand_over(void)
{
    begin();
    uint64_t stream = open_at(leader);

    cell_begin_hand_over(c, leader, follower);
    CU_ASSERT_EQUAL(get(stream, 1).ok_count, 1);
    cell_run(c, CELL_SETTLE_MS);
    CU_ASSERT_EQUAL(cell_leader(c), follower);
    CU_ASSERT_FALSE(c->streams[stream].closed);
    CU_ASSERT_EQUAL(get(stream, 1).ok_count, 1);
    five_free(f);
}

static void test_stale_reads__no_other_read_is_served(void)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__GetStatus status = COORD__V1__GET_STATUS__INIT;

    begin();
    uint64_t stream = open_at(follower);

    send_gets(stream, COORD__V1__FRESHNESS__LEASE, 1);
    CU_ASSERT_EQUAL(look(stream).status, ERR_INVALID);
    send_gets(stream, COORD__V1__FRESHNESS__QUORUM, 1);
    CU_ASSERT_EQUAL(look(stream).status, ERR_INVALID);
    send_reads(stream, NULL, 1);
    CU_ASSERT_EQUAL(look(stream).status, ERR_INVALID);
    read.freshness = COORD__V1__FRESHNESS__STALE;
    send_reads(stream, &read, 1);
    CU_ASSERT_EQUAL(look(stream).status, ERR_INVALID);
    read.op_case = COORD__V1__READ__OP_STATUS;
    read.status = &status;
    send_reads(stream, &read, 1);
    CU_ASSERT_EQUAL(look(stream).status, ERR_INVALID);
    CU_ASSERT_EQUAL(get(stream, 1).ok_count, 1);
    five_free(f);
}

static void test_stale_reads__a_read_that_waited_is_judged_by_the_new_list(void)
{
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *entries = &entry;
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    begin();
    uint64_t stream = open_at(follower);

    CU_ASSERT_EQUAL(get(stream, 1).ok_count, 1);
    tell(stream, REPLICA_EVENT_STREAM_LAGS);
    CU_ASSERT_EQUAL(get(stream, 1).count, 0);
    entry.who = (char[]){"bob"};
    entry.right = COORD__V1__ACL_ENTRY__RIGHT__READ;
    list.path = (char[]){"/a"};
    list.entries = &entries;
    list.n_entries = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_ACL;
    write.set_acl = &list;
    write_as_operator(&write);
    tell(stream, REPLICA_EVENT_STREAM_DRAINED);
    CU_ASSERT_EQUAL(look(stream).status, ERR_PERMISSION);
    CU_ASSERT_EQUAL(get(stream, 1).status, ERR_PERMISSION);
    five_free(f);
}

static void test_stale_reads__the_leader_counts_them_against_the_rate(void)
{
    Coord__V1__QuotaLimit limit = COORD__V1__QUOTA_LIMIT__INIT, *limits = &limit;
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    begin();
    limit.kind = COORD__V1__QUOTA_LIMIT__KIND__RATE;
    limit.limit = 10;
    quota.who = (char[]){"anyone"};
    quota.limits = &limits;
    quota.n_limits = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_QUOTA;
    write.set_quota = &quota;
    write_as_operator(&write);
    CU_ASSERT_EQUAL(get(open_at(leader), 30).ok_count, 10);
    CU_ASSERT_EQUAL(got.throttled_count, 20);
    CU_ASSERT_EQUAL(get(open_at(follower), 30).ok_count, 30);
    five_free(f);
}

static void test_stale_reads__a_slow_reader_gets_a_bounded_queue_and_delays_nobody(void)
{
    int status = -1;

    begin();
    struct cell_session session = cell_session(c, leader, 1);
    uint64_t slow = open_at(leader);

    tell(slow, REPLICA_EVENT_STREAM_LAGS);
    CU_ASSERT_EQUAL(get(slow, STREAM_DEFERRED_MAX + 5).count, 5);
    CU_ASSERT_EQUAL(got.throttled_count, 5);
    CU_ASSERT_EQUAL(cell_beat(c, leader, &session, CELL_BEAT_MS, &status), 1);
    CU_ASSERT_EQUAL(status, ERR_OK);
    CU_ASSERT_EQUAL(get(open_at(leader), 1).ok_count, 1);
    CU_ASSERT(c->members[leader].wake_at_ns > c->now_ns); /* nothing spins */
    CU_ASSERT_EQUAL(look(slow).count, 0);
    tell(slow, REPLICA_EVENT_STREAM_DRAINED);
    cell_run(c, 10);
    CU_ASSERT_EQUAL(look(slow).ok_count, STREAM_DEFERRED_MAX);
    CU_ASSERT(got.is_ordered);
    five_free(f);
}

static void test_stale_reads__large_answers_are_spread_over_steps(void)
{
    static char large[LARGE_BYTES + 1];

    begin();
    five_put(f, memset(large, 'x', LARGE_BYTES));
    cell_settle(c);
    uint64_t stream = open_at(follower);
    size_t count = get(stream, LARGE_READS).ok_count;

    CU_ASSERT(count > 0 && count <= STREAM_LAG_BYTES / LARGE_BYTES + 1);
    CU_ASSERT(c->members[follower].wake_at_ns <= c->now_ns);
    cell_run(c, 30);
    CU_ASSERT_EQUAL(count + look(stream).ok_count, LARGE_READS);
    five_free(f);
}

/* The follower's heartbeats and the leader's KeepAlives are handled between two rounds. */
static void test_stale_reads__many_readers_share_the_budget_of_a_round(void)
{
    enum { READERS = 20, READS = 2000 };
    uint64_t streams[READERS];
    size_t count = 0;

    begin();
    for (int i = 0; i < READERS; i++)
        count += get(streams[i] = open_at(follower), READS).ok_count;
    CU_ASSERT(count * WORK_ITEM <= 2 * WORK_TURN);
    cell_run(c, 100);
    for (int i = 0; i < READERS; i++)
        count += look(streams[i]).ok_count;
    CU_ASSERT_EQUAL(count, READERS * READS);
    five_free(f);
}

static void test_stale_reads__a_wrong_state_ends_the_stream(void)
{
    begin();
    five_run(f, COMPARED_MS);
    uint64_t idle = open_at(follower), waiting = open_at(follower);

    tell(waiting, REPLICA_EVENT_STREAM_LAGS);
    CU_ASSERT_EQUAL(get(waiting, 1).count, 0);
    f->lost = MESSAGE_TRANSFERRED;
    CU_ASSERT_TRUE(limit_flip(replica_state(c->members[follower].replica)));
    five_put(f, "two");
    for (int ms = 0; ms < COMPARED_MS && !f->members[follower].quarantined_once; ms++)
        five_run(f, 1);
    CU_ASSERT_TRUE_FATAL(five_view(f, (uint32_t)follower + 1).quarantined);
    CU_ASSERT_EQUAL(get(idle, 1).count, 0);
    tell(waiting, REPLICA_EVENT_STREAM_DRAINED);
    CU_ASSERT_EQUAL(look(waiting).count, 0);
    CU_ASSERT(c->streams[idle].closed && c->streams[waiting].closed);
    five_free(f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_stale_reads__every_member_answers_a_batch_at_once),
        TEST(test_stale_reads__a_member_that_is_cut_off_says_so_and_still_answers),
        TEST(test_stale_reads__the_stream_outlasts_a_hand_over),
        TEST(test_stale_reads__no_other_read_is_served),
        TEST(test_stale_reads__a_read_that_waited_is_judged_by_the_new_list),
        TEST(test_stale_reads__the_leader_counts_them_against_the_rate),
        TEST(test_stale_reads__a_slow_reader_gets_a_bounded_queue_and_delays_nobody),
        TEST(test_stale_reads__large_answers_are_spread_over_steps),
        TEST(test_stale_reads__many_readers_share_the_budget_of_a_round),
        TEST(test_stale_reads__a_wrong_state_ends_the_stream),
    };

    return run_suite("stale_reads", cases, sizeof cases / sizeof cases[0], argc, argv);
}
