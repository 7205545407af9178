/* test_links.c - one server's part in links: which messages count, and what is reported. */
#include "coordd/byzantine/replica/serving/blocks.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/unit/byzantine/caller.h"

static bool exists(const struct solo *s, const char *path)
{
    struct slice content;
    uint64_t generation;

    return state_content(state_of(s), TEXT(path), &content, &generation);
}

static Coord__V1__Request watch_of(struct solo *s, uint64_t known_revision)
{
    Coord__V1__Request q = COORD__V1__REQUEST__INIT;

    q.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    coord__v1__watch__init(q.watch = arena_take(&s->memory, sizeof *q.watch));
    q.watch->id = 1;
    q.watch->path = (char *)(uintptr_t) "/a";
    q.watch->content = known_revision == 0;
    q.watch->lock = true;
    q.watch->known_revision = known_revision;
    return q;
}

static void test_links__the_requests_of_a_message_take_effect_in_their_order(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);
    Coord__V1__Request requests[] = {put_of(s, "/a", TEXT("1")), watch_of(s, 0), get_of(s, "/a"),
                                     put_of(s, "/a", TEXT("2"))};
    struct input in = caller_asking(&c, requests, 4);
    Coord__V1__SessionReply *m;

    caller_send(&c, &in);
    CU_ASSERT_EQUAL(caller_hear(&c)->n_items, 0);
    decide(s, &in);
    m = caller_hear(&c);
    CU_ASSERT_EQUAL_FATAL(m->n_items, 5);
    CU_ASSERT_EQUAL(m->items[2]->answered->answer->content->data.data[0], '1');
    CU_ASSERT_EQUAL(m->items[3]->kind_case, COORD__V1__ITEM__KIND_EVENT);
    CU_ASSERT_EQUAL(m->items[4]->answered->seq, 4);
    CU_ASSERT_EQUAL(c.report->number, 1);
    CU_ASSERT_EQUAL(c.report->slot, s->last.slot);
    solo_free(s);
}

static void test_links__only_the_next_message_of_the_link_and_its_owner_counts(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);
    uint64_t earlier = c.link;
    Coord__V1__Request put = put_of(s, "/a", TEXT("1"));
    struct input right, wrong[4];

    CU_ASSERT_EQUAL(caller_attach(&c)->status, COORD__V1__STATUS__OK);
    wrong[0] = wrong[1] = wrong[2] = wrong[3] = right = caller_asking(&c, &put, 1);
    wrong[0].number++;
    wrong[1].link = earlier;
    wrong[2].principal = TEXT("user:b");
    wrong[3].tag[5]++;
    for (size_t i = 0; i < 4; i++) {
        decide(s, &wrong[i]);
        CU_ASSERT_FALSE(exists(s, "/a"));
    }
    decide(s, &right);
    decide(s, &right);
    CU_ASSERT_EQUAL(caller_hear(&c)->n_items, 1);
    CU_ASSERT_TRUE(exists(s, "/a"));
    solo_free(s);
}

static void test_links__a_replayed_attach_or_open_begins_nothing(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_of(s, "user:a", 1);
    Coord__V1__EndSession end = COORD__V1__END_SESSION__INIT;
    struct input open = caller_opening(&c), attach;
    uint64_t before_open = s->last.slot, before_attach;

    caller_send(&c, &open);
    decide(s, &open);
    (void)caller_hear(&c);
    before_attach = s->last.slot;
    attach = caller_attaching(&c);
    decide(s, &attach);
    CU_ASSERT_TRUE(s->streams[c.stream].closed);
    (void)caller_attach(&c);
    decide_as_of(s, &attach, before_attach);
    CU_ASSERT_EQUAL_FATAL(state_link(state_of(s), c.session)->id, c.link);
    CU_ASSERT_EQUAL(caller_write(&c, WRITE_OF(s, END_SESSION, end)), COORD__V1__STATUS__OK);
    CU_ASSERT_TRUE(c.report->last && s->streams[c.stream].closed);
    solo_restart(s, true);
    decide_as_of(s, &open, before_open);
    CU_ASSERT_EQUAL(state_sessions_count(state_of(s)), 0);
    solo_free(s);
}

static void test_links__an_open_from_before_a_forgotten_link_begins_nothing(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_of(s, "user:a", 1);
    struct input first = caller_opening(&c);
    uint64_t before = s->last.slot;

    for (uint64_t i = 0; i <= LINKS_ENDED_MAX; i++) {
        struct input in;

        memcpy(c.nonce + 8, &i, sizeof i);
        in = i == 0 ? first : caller_opening(&c);
        decide(s, &in);
        decide(s, &(struct input){.kind = INPUT_LEASE_OVER,
                                  .session = i + 1,
                                  .renewal = input_link_id(s->last.slot, 0)});
    }
    CU_ASSERT_PTR_NULL(state_link(state_of(s), 1));
    CU_ASSERT_PTR_NOT_NULL(state_link(state_of(s), 2));
    solo_restart(s, true);
    decide_as_of(s, &first, before);
    CU_ASSERT_EQUAL(state_sessions_count(state_of(s)), 0);
    decide(s, &first);
    CU_ASSERT_EQUAL(state_sessions_count(state_of(s)), 1);
    solo_free(s);
}

static void test_links__another_user_cannot_take_a_session_with_its_secret(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1), thief = caller_of(s, "user:b", 1);
    struct input open = caller_opening(&thief);

    caller_send(&thief, &open);
    decide(s, &open);
    CU_ASSERT_EQUAL(caller_hear(&thief)->items[0]->begun->status, COORD__V1__STATUS__PERMISSION);
    thief.session = c.session;
    CU_ASSERT_EQUAL(caller_attach(&thief)->status, COORD__V1__STATUS__PERMISSION);
    CU_ASSERT_TRUE(thief.report->last && thief.report->session == 0);
    CU_ASSERT_EQUAL(caller_beat(&thief), COORD__V1__STATUS__EXPIRED);
    CU_ASSERT_EQUAL(caller_write(&c, put_of(s, "/a", TEXT("1"))), COORD__V1__STATUS__OK);
    solo_free(s);
}

static void test_links__reports_wait_ten_seconds_for_a_late_stream(void)
{
    for (uint32_t late_ms = 9000; late_ms <= 11000; late_ms += 2000) {
        struct solo *s = solo_new();
        struct caller c = caller_of(s, "user:a", 1);
        struct input open = caller_opening(&c), message;
        Coord__V1__Request put = put_of(s, "/a", TEXT("1"));

        decide(s, &open);
        c.session = 1;
        c.link = input_link_id(s->last.slot, 0);
        message = caller_asking(&c, &put, 1);
        decide(s, &message);
        solo_pass(s, late_ms);
        caller_send(&c, &open);
        CU_ASSERT_EQUAL(caller_hear(&c)->n_items, late_ms < 10000 ? 2 : 0);
        solo_free(s);
    }
}

static void test_links__a_restarted_server_joins_no_earlier_link(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_of(s, "user:a", 1);
    struct input open = caller_opening(&c);

    decide(s, &open);
    solo_restart(s, false);
    caller_send(&c, &open);
    CU_ASSERT_EQUAL(s->streams[c.stream].received.length, 0);
    solo_free(s);
}

static void test_links__an_attach_is_not_repeated_after_its_stream_has_closed(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);
    struct input attach = caller_attaching(&c);

    caller_send(&c, &attach);
    solo_pass(s, 200);
    CU_ASSERT_EQUAL(s->relayed, 1u << INPUT_ATTACH);
    solo_step(s, (struct replica_event){.kind = REPLICA_EVENT_STREAM_CLOSED, .stream = c.stream});
    s->relayed = 0;
    solo_pass(s, 200);
    CU_ASSERT_EQUAL(s->relayed, 0);
    solo_free(s);
}

/* A liar can tell its client the tags of others, and any client can invert the hash of a tag. */
static void test_links__a_closed_stream_withdraws_no_input_of_another_principal(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1), thief = caller_of(s, "user:b", 1);
    struct input put = caller_asking(&c, (Coord__V1__Request[]){put_of(s, "/a", TEXT("1"))}, 1);
    struct input open = caller_opening(&thief);

    CU_ASSERT_EQUAL(memcmp(open.tag, put.tag, sizeof put.tag), 0);
    caller_send(&c, &put);
    caller_send(&thief, &open);
    solo_step(s,
              (struct replica_event){.kind = REPLICA_EVENT_STREAM_CLOSED, .stream = thief.stream});
    s->relayed = 0;
    solo_pass(s, 200);
    CU_ASSERT_EQUAL(s->relayed, 1u << INPUT_MESSAGE);
    solo_free(s);
}

/* A watch that comes back, the history and a listing of locks. */
static struct slice look_back(bool restarts)
{
    static uint8_t room[2][4096];
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1), holder = caller_open(s, "user:b", 2);
    Coord__V1__Delete gone = COORD__V1__DELETE__INIT;
    Coord__V1__GetHistory history = COORD__V1__GET_HISTORY__INIT;
    Coord__V1__ListLocks locks = COORD__V1__LIST_LOCKS__INIT;
    Coord__V1__Request requests[3];
    Coord__V1__SessionReply *m;
    struct input in;
    size_t length;

    gone.path = history.path = (char *)(uintptr_t) "/a";
    locks.path = (char *)(uintptr_t) "/";
    (void)caller_write(&c, put_of(s, "/a", TEXT("1")));
    (void)caller_write(&c, WRITE_OF(s, DELETE, gone));
    (void)caller_write(&c, put_of(s, "/b", TEXT("1")));
    CU_ASSERT_EQUAL(caller_write(&holder, lock_of(s, "/b", 0)), COORD__V1__STATUS__OK);
    solo_pass(s, 500);
    if (restarts)
        solo_restart(s, true);
    (void)caller_attach(&c);
    requests[0] = watch_of(s, 1);
    requests[1] = READ_OF(s, HISTORY, history);
    requests[2] = READ_OF(s, LOCKS, locks);
    in = caller_asking(&c, requests, 3);
    decide(s, &in);
    m = caller_hear(&c);
    CU_ASSERT_EQUAL(m->n_items, 3); /* the lock of /a was never held, so no event is owed */
    CHECK(coord__v1__session_reply__get_packed_size(m) <= sizeof room[0]);
    length = coord__v1__session_reply__pack(m, room[restarts]);
    solo_free(s);
    return slice_of(room[restarts], length);
}

static void test_links__a_server_that_loaded_a_checkpoint_reports_the_same_bytes(void)
{
    CU_ASSERT_TRUE(slice_equal(look_back(false), look_back(true)));
}

static void test_links__a_direct_read_is_answered_only_behind_the_reports_that_its_client_has(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);

    (void)caller_write(&c, put_of(s, "/a", TEXT("1")));
    CU_ASSERT_EQUAL(caller_read_directly(&c, get_of(s, "/a"), 2)->n_items, 1);
    CU_ASSERT_TRUE(c.report->direct == 7 && c.report->slot == s->last.slot);
    CU_ASSERT_EQUAL(caller_read_directly(&c, get_of(s, "/a"), 1)->n_items, 0);
    CU_ASSERT_EQUAL(caller_read_directly(&c, get_of(s, "/a"), 3)->n_items, 0);
    CU_ASSERT_EQUAL(caller_read_directly(&c, put_of(s, "/b", TEXT("1")), 2)->n_items, 0);
    CU_ASSERT_TRUE(c.report->direct == 7 && c.report->slot == 0 && !exists(s, "/b"));
    solo_free(s);
}

static void test_links__large_answers_are_throttled_and_only_the_last_report_confirms(void)
{
    static const uint8_t content[LIMIT_CONTENT_BYTES];
    enum { READS = 64 };
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);
    Coord__V1__Request reads[READS];
    Coord__V1__SessionReply *m;
    struct input in;

    (void)caller_write(&c, put_of(s, "/a", slice_of(content, sizeof content)));
    for (size_t i = 0; i < READS; i++)
        reads[i] = get_of(s, "/a");
    in = caller_asking(&c, reads, READS);
    decide(s, &in);
    m = solo_take(s, c.stream, &coord__v1__session_reply__descriptor);
    CU_ASSERT_TRUE_FATAL(m->n_reports > 2 && !s->streams[c.stream].closed);
    CU_ASSERT_EQUAL(m->reports[m->n_reports - 2]->number, 1);
    CU_ASSERT_EQUAL(m->reports[m->n_reports - 1]->number, 2);
    m = coord__v1__session_reply__unpack(NULL, m->reports[m->n_reports - 1]->reply.len,
                                         m->reports[m->n_reports - 1]->reply.data);
    CU_ASSERT_EQUAL(m->items[m->n_items - 1]->answered->answer->status,
                    COORD__V1__STATUS__THROTTLED);
    coord__v1__session_reply__free_unpacked(m, NULL);
    solo_free(s);
}

static void send_gets(struct caller *c, uint32_t count)
{
    Coord__V1__Request get = get_of(c->solo, "/");

    for (uint32_t i = 0; i < count; i++) {
        struct input in = caller_asking(c, &get, 1);

        caller_send(c, &in);
    }
}

static void test_links__when_too_many_inputs_wait_the_fullest_stream_is_closed(void)
{
    struct solo *s = solo_new();
    struct caller hog = caller_open(s, "user:a", 1), c = caller_open(s, "user:b", 2);

    send_gets(&hog, INPUTS_HELD_MAX);
    CU_ASSERT_FALSE(s->streams[hog.stream].closed);
    CU_ASSERT_EQUAL(caller_write(&c, put_of(s, "/a", TEXT("1"))), COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(s->streams[hog.stream].status, STREAM_STATUS_RESOURCE_EXHAUSTED);
    solo_free(s);
}

static void test_links__a_write_lacks_space_if_two_of_its_witnesses_say_so(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);
    Coord__V1__Delete gone = COORD__V1__DELETE__INIT;
    const Coord__V1__Answer *answer;

    s->shortages[1] = SHORTAGE_DISK;
    CU_ASSERT_EQUAL(caller_write(&c, put_of(s, "/a", TEXT("1"))), COORD__V1__STATUS__OK);
    s->shortages[2] = SHORTAGE_DISK;
    c.seq--; /* it is sent again */
    CU_ASSERT_EQUAL(caller_write(&c, put_of(s, "/a", TEXT("1"))), COORD__V1__STATUS__OK);
    answer = caller_ask(&c, put_of(s, "/b", TEXT("1")))->items[0]->answered->answer;
    CU_ASSERT_EQUAL(answer->status, COORD__V1__STATUS__NO_SPACE);
    CU_ASSERT_PTR_NOT_NULL(strstr(answer->message, "disks"));
    gone.path = (char *)(uintptr_t) "/a";
    CU_ASSERT_EQUAL(caller_write(&c, WRITE_OF(s, DELETE, gone)), COORD__V1__STATUS__OK);
    solo_restart(s, false);
    CU_ASSERT_FALSE(exists(s, "/a") || exists(s, "/b"));
    solo_free(s);
}

static void test_links__a_leader_cannot_make_up_a_shortage(void)
{
    struct solo *s = solo_new();
    const struct bft_key_set *key_set = bft_replica_key_set(s->replica);
    struct bft_hash input = {{1}}, earlier = {{2}};
    struct receipt receipts[] = {
        {.member = 1, .shortage = SHORTAGE_DISK, .hashes = slice_of(&input, sizeof input)},
        {.member = 1, .shortage = SHORTAGE_MEMORY, .hashes = slice_of(&input, sizeof input)},
        {.member = 2, .shortage = SHORTAGE_DISK, .hashes = slice_of(&earlier, sizeof earlier)},
        {.member = 0, .hashes = slice_of(&input, sizeof input)},
    };
    struct body b = {.receipts = receipts, .receipts_count = 4};

    CU_ASSERT_EQUAL(body_shortage(&b, &input), SHORTAGE_NONE);
    receipt_sign(key_set, &receipts[3]);
    CU_ASSERT_TRUE(receipt_verify(key_set, &receipts[3]));
    receipts[3].shortage = SHORTAGE_DISK;
    CU_ASSERT_FALSE(receipt_verify(key_set, &receipts[3]));
    solo_free(s);
}

static void test_links__a_flood_of_many_streams_closes_none_of_another_principal(void)
{
    enum { HOGS = 8, EACH = INPUTS_HELD_MAX / (HOGS + 1) };
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:b", HOGS);
    uint32_t closed = 0;

    for (uint8_t name = 0; name < HOGS; name++) {
        struct caller hog = caller_open(s, "user:a", name);

        send_gets(&hog, EACH);
    }
    send_gets(&c, EACH + 100);
    for (uint64_t stream = 1; stream <= s->streams_count; stream++)
        closed += s->streams[stream].closed;
    CU_ASSERT_TRUE(closed == 1 && !s->streams[c.stream].closed);
    solo_free(s);
}

static void test_links__each_revocation_in_one_block_is_reported(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1), other = caller_open(s, "user:b", 2);
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;
    Coord__V1__Request forces[2];
    Coord__V1__SessionReply *m;
    struct input in;
    uint32_t handles = 0;

    for (uint32_t i = 0; i < 2; i++) {
        Coord__V1__Request lock = lock_of(s, i == 0 ? "/a" : "/b", 0);

        force.path = lock.write->acquire->path;
        forces[i] = WRITE_OF(s, FORCE_UNLOCK, force);
        lock.write->acquire->handle = i + 1;
        (void)caller_write(&c, put_of(s, force.path, TEXT("1")));
        CU_ASSERT_EQUAL(caller_write(&c, lock), COORD__V1__STATUS__OK);
    }
    in = caller_asking(&other, forces, 2);
    decide(s, &in);
    m = caller_hear(&c);
    for (size_t i = 0; i < m->n_items; i++)
        if (m->items[i]->event->kind == COORD__V1__EVENT__KIND__REVOKED)
            handles |= 1u << m->items[i]->event->handle;
    CU_ASSERT_EQUAL(handles, 1u << 1 | 1u << 2);
    solo_free(s);
}

static void test_links__a_malformed_message_ends_its_link_and_not_the_session(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "user:a", 1);
    Coord__V1__Request get = get_of(s, "/");
    struct input in = caller_asking(&c, &get, 1);

    in.request = TEXT("\xff\xff");
    decide(s, &in);
    (void)caller_hear(&c);
    CU_ASSERT_TRUE(c.report->last);
    CU_ASSERT_STRING_EQUAL(c.report->why, "malformed SessionRequest");
    CU_ASSERT_EQUAL(caller_attach(&c)->status, COORD__V1__STATUS__OK);
    solo_free(s);
}

static Coord__V1__Answer *execute(struct solo *s, Coord__V1__ExecuteRequest__RequestCase kind,
                                  void *request)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    uint64_t stream = solo_open(s, REPLICA_STREAM_EXECUTE, "operator:a");

    m.request_case = kind;
    m.read = request;
    solo_send(s, stream, solo_pack(s, &m.base));
    CU_ASSERT_TRUE(s->streams[stream].closed);
    return solo_take(s, stream, &coord__v1__answer__descriptor);
}

static bool is_refused_by_name(const Coord__V1__Answer *a)
{
    return a->status == COORD__V1__STATUS__UNSUPPORTED && strstr(a->message, "Byzantine") != NULL;
}

static void test_links__what_needs_trust_in_one_server_is_refused_by_name(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_open(s, "operator:a", 1);
    Coord__V1__Read *read = get_of(s, "/").read;
    Coord__V1__Admin admin = COORD__V1__ADMIN__INIT;
    Coord__V1__ReportDeath death = COORD__V1__REPORT_DEATH__INIT;
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    Coord__V1__QuotaLimit limit = COORD__V1__QUOTA_LIMIT__INIT, *limits[] = {&limit};

    CU_ASSERT_TRUE(is_refused_by_name(execute(s, COORD__V1__EXECUTE_REQUEST__REQUEST_READ, read)));
    read->freshness = COORD__V1__FRESHNESS__STALE;
    CU_ASSERT_EQUAL(execute(s, COORD__V1__EXECUTE_REQUEST__REQUEST_READ, read)->status,
                    COORD__V1__STATUS__OK);
    CU_ASSERT_TRUE(is_refused_by_name(
        execute(s, COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE, put_of(s, "/a", TEXT("1")).write)));
    CU_ASSERT_TRUE(
        is_refused_by_name(execute(s, COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN, &admin)));
    CU_ASSERT_TRUE(
        is_refused_by_name(execute(s, COORD__V1__EXECUTE_REQUEST__REQUEST_DEATH, &death)));
    quota.who = (char *)(uintptr_t) "anyone";
    quota.limits = limits;
    quota.n_limits = limit.limit = 1;
    for (limit.kind = COORD__V1__QUOTA_LIMIT__KIND__SESSIONS;
         limit.kind <= COORD__V1__QUOTA_LIMIT__KIND__RATE; limit.kind++)
        CU_ASSERT_EQUAL(
            is_refused_by_name(
                caller_ask(&c, WRITE_OF(s, SET_QUOTA, quota))->items[0]->answered->answer),
            limit.kind != COORD__V1__QUOTA_LIMIT__KIND__SESSIONS);
    limit.kind = COORD__V1__QUOTA_LIMIT__KIND__MEMORY;
    CU_ASSERT_TRUE(is_refused_by_name(
        caller_ask(&c, WRITE_OF(s, SET_QUOTA, quota))->items[0]->answered->answer));
    solo_free(s);
}

static void test_links__an_input_that_waits_is_sent_again_ever_less_often(void)
{
    struct solo *s = solo_new();
    struct caller c = caller_of(s, "user:a", 1);
    struct input open = caller_opening(&c);
    uint32_t times = 0;

    caller_send(&c, &open);
    for (uint32_t ms = 0; ms < 4000; ms += 10) {
        s->relayed = 0;
        solo_pass(s, 10);
        times += s->relayed != 0;
    }
    CU_ASSERT_EQUAL(times, 8); /* after 50, 100, 200, 400, and then every 800 ms */
    solo_free(s);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_links__the_requests_of_a_message_take_effect_in_their_order),
        TEST(test_links__only_the_next_message_of_the_link_and_its_owner_counts),
        TEST(test_links__a_replayed_attach_or_open_begins_nothing),
        TEST(test_links__an_open_from_before_a_forgotten_link_begins_nothing),
        TEST(test_links__another_user_cannot_take_a_session_with_its_secret),
        TEST(test_links__reports_wait_ten_seconds_for_a_late_stream),
        TEST(test_links__a_restarted_server_joins_no_earlier_link),
        TEST(test_links__an_attach_is_not_repeated_after_its_stream_has_closed),
        TEST(test_links__a_server_that_loaded_a_checkpoint_reports_the_same_bytes),
        TEST(test_links__a_direct_read_is_answered_only_behind_the_reports_that_its_client_has),
        TEST(test_links__large_answers_are_throttled_and_only_the_last_report_confirms),
        TEST(test_links__when_too_many_inputs_wait_the_fullest_stream_is_closed),
        TEST(test_links__a_closed_stream_withdraws_no_input_of_another_principal),
        TEST(test_links__a_flood_of_many_streams_closes_none_of_another_principal),
        TEST(test_links__a_write_lacks_space_if_two_of_its_witnesses_say_so),
        TEST(test_links__a_leader_cannot_make_up_a_shortage),
        TEST(test_links__each_revocation_in_one_block_is_reported),
        TEST(test_links__a_malformed_message_ends_its_link_and_not_the_session),
        TEST(test_links__what_needs_trust_in_one_server_is_refused_by_name),
        TEST(test_links__an_input_that_waits_is_sent_again_ever_less_often),
    };

    return run_suite("links", cases, sizeof cases / sizeof cases[0], argc, argv);
}
