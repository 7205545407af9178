/* test_jury.c - the jury, with scripted members. Member m speaks on stream m - 1. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/src/byzantine/jury/jury.h"
#include "tests/support/runner.h"

enum { LINK = 70, SESSION = 9 };

/* SessionRequests as the core writes them. */
#define ATTACH "\x12\x02\x08\x09"
#define WRITE  "\x18\x01\x22\x06\x0a\x02\x3a\x02\x28\x01"
#define READ   "\x18\x01\x22\x06\x12\x02\x0a\x02\x28\x01"
#define CACHE  "\x18\x01\x32\x02\x08\x01"

static struct jury *jury;
static int64_t now;
static char told[256];                    /* the jury's results since the last `expect` */
static Coord__V1__SessionRequest *latest; /* the last message that it sent */

static uint64_t replaced[10]; /* how often, by the member's digit */

static struct jury_speaker speaker(uint32_t member)
{
    return (struct jury_speaker){member, 1 + replaced[member]};
}

static void note(const char *text, size_t length)
{
    size_t used = strlen(told);
    (void)snprintf(told + used, sizeof told - used, "%s%.*s", used > 0 ? " " : "", (int)length,
                   text);
}

static const Coord__V1__LinkMessage *sent(void)
{
    return latest->linked[0];
}

static void drain(void)
{
    char text[32];
    for (struct jury_result r; jury_next(jury, now, &r);) {
        if (r.kind == JURY_REPLY)
            note((const char *)r.bytes.data, r.bytes.length);
        else
            note(r.kind == JURY_DOWN ? "down" : text,
                 (size_t)snprintf(text, sizeof text, "drop%u", r.stream));
    }
    for (struct slice bytes; jury_outgoing(jury, now, &bytes);) {
        coord__v1__session_request__free_unpacked(latest, NULL);
        latest = coord__v1__session_request__unpack(NULL, bytes.length, bytes.data);
        CHECK(latest != NULL && latest->n_linked == 1);
        (void)snprintf(text, sizeof text, "send%u", (unsigned)sent()->number);
        note(sent()->direct != 0 ? "direct" : text, sizeof text);
    }
}

#define expect(text)                        \
    do {                                    \
        CU_ASSERT_STRING_EQUAL(told, text); \
        told[0] = '\0';                     \
    } while (0)

static void request(const char *bytes)
{
    jury_request(jury, slice_of_string(bytes));
    drain();
}

struct said {
    const char *reply;
    uint64_t number, direct, slot, link;
    bool last, declines;
};

static void say_on(uint32_t stream, uint32_t member, struct said s)
{
    Coord__V1__Report report = COORD__V1__REPORT__INIT, *list[] = {&report};
    Coord__V1__SessionReply reply = COORD__V1__SESSION_REPLY__INIT;
    struct buffer bytes = BUFFER_INIT;
    report.link = LINK + s.link;
    report.session = SESSION;
    report.slot = s.declines ? 0 : s.slot + 1;
    report.number = s.number;
    report.direct = s.direct;
    report.last = s.last;
    report.reply = (ProtobufCBinaryData){strlen(s.reply), (uint8_t *)(uintptr_t)s.reply};
    reply.reports = list;
    reply.n_reports = 1;
    coord__v1__session_reply__pack(
        &reply, buffer_extend(&bytes, coord__v1__session_reply__get_packed_size(&reply)));
    jury_hear(jury, stream, speaker(member), buffer_slice(&bytes));
    buffer_release(&bytes);
    drain();
}

static void say_all(const char *members, struct said s)
{
    for (; *members != '\0'; members++)
        say_on((uint32_t)(*members - '1'), (uint32_t)(*members - '0'), s);
}
#define say(members, ...) say_all(members, (struct said){.reply = __VA_ARGS__})

static void send_beat(uint64_t stamp)
{
    Coord__V1__Beat beat = COORD__V1__BEAT__INIT, *list[] = {&beat};
    Coord__V1__KeepAliveRequest m = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    uint8_t bytes[32];
    beat.session = SESSION;
    beat.stamp = stamp;
    m.beats = list;
    m.n_beats = 1;
    jury_send_beat(jury, slice_of(bytes, coord__v1__keep_alive_request__pack(&m, bytes)));
}

/* Returns the sum of the stamps that the core gets. */
static uint64_t answer(const char *members, enum err status, uint64_t stamp)
{
    uint64_t sum = 0;
    for (; *members != '\0'; members++)
        sum += jury_beat(jury, speaker((uint32_t)(*members - '0')), status, stamp);
    return sum;
}

static void pass(int64_t ms)
{
    now += ms_to_ns(ms);
    jury_time(jury, now);
    drain();
}

static void lose(uint32_t stream)
{
    jury_lose(jury, stream);
    drain();
}

static void open_link(uint32_t streams)
{
    jury_open(jury, (const uint8_t *)"0123456789abcdef", streams);
    request(ATTACH);
    expect("send0");
}

static void begin_link(void)
{
    open_link(5);
    say("12345", "begun");
    expect("begun");
}

static void end(void)
{
    jury_free(jury);
    coord__v1__session_request__free_unpacked(latest, NULL);
    jury = NULL;
    latest = NULL;
}

static void start(void)
{
    end();
    jury = jury_new(0);
    told[0] = '\0';
}

static void test_jury__later_messages_wait_for_the_first_report_and_name_the_link(void)
{
    start();
    open_link(5);
    CU_ASSERT_EQUAL(sent()->tag.len, JURY_TAG_BYTES);
    request(WRITE);
    say("123", "begun");
    expect("");
    say("5", "begun");
    expect("begun send1");
    CU_ASSERT(sent()->tag.len == 0 && sent()->link == LINK && sent()->session == SESSION);
    request(CACHE);
    expect("");
}

static void test_jury__two_liars_and_one_echo_are_not_believed(void)
{
    start();
    begin_link();
    say("345", "false");
    say("1", "true");
    expect("");
    say("2", "true");
    expect("down");
}

static void test_jury__reports_count_by_their_place_also_from_a_late_member(void)
{
    start();
    begin_link();
    say("1234", "a");
    say("123", "b");
    say("4", "false");
    say("123", "c");
    say("4", "c");
    expect("a");
    say("5", "a");
    expect("");
    say("5", "b");
    expect("b c");
}

static void test_jury__a_member_has_one_voice_on_any_number_of_streams(void)
{
    const struct said lie = {.reply = "false"};
    start();
    open_link(10);
    say("345", "false");
    say_on(5, 4, lie);
    lose(4);
    say_on(6, 5, lie);
    say_on(7, 0, lie);
    say_on(8, 6, lie);
    say_on(3, 1, lie);
    expect("drop5 drop6 drop7 drop8 drop3");
}

static void test_jury__a_link_ends_when_four_can_no_longer_agree(void)
{
    start();
    begin_link();
    say("12", "a");
    lose(0);
    lose(1);
    say("34", "a");
    expect("a down");
    begin_link();
    say("1234", "bye", .last = true);
    expect("bye down");
}

static void test_jury__a_malformed_message_or_a_flood_costs_the_stream(void)
{
    enum { PIECE = 1024 * 1024 };
    start();
    begin_link();
    jury_hear(jury, 4, speaker(5), slice_of_string("\x12\x7f"));
    drain();
    expect("drop4");
    begin_link();
    char *piece = check_calloc(1, PIECE + 1);
    memset(piece, 'x', PIECE);
    for (int i = 1; i < JURY_HELD_BYTES_MAX / PIECE; i++)
        say("5", piece);
    expect("");
    say("5", piece);
    say("1234", "a");
    expect("drop4 a");
    free(piece);
}

static void test_jury__requests_behind_the_window_are_joined(void)
{
    start();
    begin_link();
    for (int i = 0; i < JURY_UNCONFIRMED_MAX + 2; i++)
        request(WRITE);
    expect("send1 send2 send3 send4");
    say("1234", "", .number = 1);
    expect("send5");
    CU_ASSERT(slice_equal(slice_of(sent()->request.data, sent()->request.len),
                          slice_of_string(WRITE WRITE)));
}

static void expect_stall_after(int64_t ms)
{
    begin_link();
    request(WRITE);
    say("23", "ahead");
    pass(ms - 1);
    expect("send1");
    pass(1);
    expect("down");
}

static void test_jury__the_stall_timeout_doubles_across_links_and_halves_in_calm(void)
{
    start();
    for (int64_t ms = JURY_STALL_MS; ms <= JURY_STALL_MS_MAX; ms *= 2)
        expect_stall_after(ms);
    expect_stall_after(JURY_STALL_MS_MAX);
    pass(JURY_CALM_MS);
    expect_stall_after(JURY_STALL_MS_MAX / 2);
}

static void test_jury__a_slow_log_ends_a_link_only_after_the_longest_timeout(void)
{
    start();
    open_link(5);
    say("5", "invented");
    pass(JURY_STALL_MS_MAX - 1);
    expect("");
    pass(1);
    expect("down");
}

static void test_jury__large_messages_get_more_time_until_they_are_confirmed(void)
{
    /* A request whose write has 1 MiB. */
    static const uint8_t large[8 + (1 << 20)] = {0x22, 0x84, 0x80, 0x40, 0x0a, 0x80, 0x80, 0x40};
    start();
    begin_link();
    for (int i = 0; i < 2; i++)
        jury_request(jury, slice_of(large, sizeof large));
    drain();
    expect("send1 send2");
    say("12", "done", .number = 1);
    CU_ASSERT_EQUAL(jury_wake_at(jury), now + ms_to_ns(3 * JURY_STALL_MS));
    say("34", "done", .number = 1);
    expect("done");
    say("12", "ahead");
    CU_ASSERT_EQUAL(jury_wake_at(jury), now + ms_to_ns(2 * JURY_STALL_MS));
}

static void test_jury__a_link_that_lost_a_member_long_ago_is_given_up_early(void)
{
    start();
    expect_stall_after(JURY_STALL_MS);
    for (int64_t since_ms = JURY_STALL_MS; since_ms >= JURY_STALL_MS - 1; since_ms--) {
        begin_link();
        lose(0);
        pass(since_ms);
        request(WRITE);
        expect("send1");
        say("23", "ahead");
        int64_t timeout_ms = since_ms == JURY_STALL_MS ? JURY_STALL_MS : 2 * JURY_STALL_MS;
        CU_ASSERT_EQUAL(jury_wake_at(jury), now + ms_to_ns(timeout_ms));
        pass(timeout_ms);
        expect("down");
    }
    open_link(5); /* a member that was down from the start does not count */
    lose(0);
    say("2345", "begun");
    pass(JURY_STALL_MS);
    request(WRITE);
    say("23", "ahead");
    CU_ASSERT_EQUAL(jury_wake_at(jury), now + ms_to_ns(4 * JURY_STALL_MS));
}

static void test_jury__two_members_ahead_start_the_timer_but_one_does_not(void)
{
    start();
    begin_link();
    say("5", "invented");
    pass(JURY_STALL_MS_MAX);
    expect("");
    say("1", "event");
    CU_ASSERT_EQUAL(jury_wake_at(jury), now + ms_to_ns(JURY_STALL_MS));
    pass(JURY_STALL_MS);
    expect("down");
}

static uint64_t read_directly(void)
{
    request(READ);
    expect("direct");
    return sent()->direct;
}

static void test_jury__four_equal_answers_end_a_direct_read_and_requests_wait_for_it(void)
{
    start();
    begin_link();
    uint64_t id = read_directly();
    CU_ASSERT_EQUAL(sent()->reports, 1);
    request(WRITE);
    say("1233", "value", .direct = id);
    say("4", "value", .direct = id + 1);
    expect("");
    say("5", "value", .direct = id);
    expect("value send1");
}

static void test_jury__reads_go_through_the_log_unless_the_first_four_agree(void)
{
    const struct said fourth[] = {{.reply = "other"}, {.reply = "value", .slot = 1}};
    start();
    for (size_t i = 0; i < sizeof fourth / sizeof fourth[0]; i++) {
        begin_link();
        struct said s = fourth[i];
        s.direct = read_directly();
        say("345", "value", .direct = s.direct);
        say_all("1", s);
        say("2", "value", .direct = s.direct);
        expect("send1");
        CU_ASSERT_EQUAL(sent()->request.len, strlen(READ));
    }
    begin_link();
    uint64_t id = read_directly();
    say("1234", "no", .direct = id, .declines = true);
    expect("send1");
}

static void test_jury__a_report_voids_the_direct_read(void)
{
    start();
    begin_link();
    uint64_t id = read_directly();
    say("145", "old", .direct = id);
    say("1345", "event");
    say("2", "old", .direct = id);
    expect("event send1");
}

static void test_jury__a_read_does_not_pass_an_unconfirmed_write(void)
{
    start();
    begin_link();
    request(WRITE);
    request(READ);
    expect("send1 send2");
    say("1234", "", .number = 2);
    uint64_t direct = read_directly();
    say("12", "ahead", .direct = direct);
    pass(JURY_STALL_MS);
    expect("down");
}

static void test_jury__a_beat_counts_with_the_fourth_latest_stamp_of_one_status(void)
{
    static const enum err statuses[] = {ERR_OK, ERR_NOT_HELD, ERR_EXPIRED, ERR_CANCELLED};
    static const uint64_t stamps[] = {5, 10, 30, 40, 50, 900, 901};
    start();
    for (size_t i = 0; i < sizeof stamps / sizeof stamps[0]; i++)
        send_beat(stamps[i]);
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(4), statuses[i], 900), 0);
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(5), statuses[i], 900), 0);
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(5), statuses[i], 901), 0);
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(6), statuses[i], 900), 0);
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(1), statuses[i], 30), 0);
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(2), statuses[i], 10), 10);
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(2), statuses[i], 5), 0);
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(1), statuses[i], 40), 0);
        CU_ASSERT_EQUAL(jury_beat(jury, speaker(3), statuses[i], 50), 40);
    }
}

static void test_jury__only_the_echo_of_a_sent_beat_counts(void)
{
    start();
    send_beat(10);
    CU_ASSERT_EQUAL(answer("1234", ERR_OK, 9), 0);
    CU_ASSERT_EQUAL(answer("123", ERR_OK, 20), 0);
    send_beat(20);
    CU_ASSERT_EQUAL(answer("45", ERR_OK, 20), 0);
    CU_ASSERT_EQUAL(answer("12", ERR_OK, 10), 10);
}

static void test_jury__the_beats_of_a_replaced_member_are_forgotten(void)
{
    start();
    send_beat(10);
    CU_ASSERT_EQUAL(answer("123", ERR_EXPIRED, 10), 0);
    replaced[1]++;
    CU_ASSERT_EQUAL(answer("1", ERR_OK, 10), 0);
    CU_ASSERT_EQUAL(answer("4", ERR_EXPIRED, 10), 0);
    replaced[2]++;
    begin_link();
    CU_ASSERT_EQUAL(answer("5", ERR_EXPIRED, 10), 0);
    jury_lose_beats(jury, 3);
    CU_ASSERT_EQUAL(answer("1", ERR_EXPIRED, 10), 0);
    CU_ASSERT_EQUAL(answer("2", ERR_EXPIRED, 10), 10);
}

static void test_jury__the_reports_of_a_replaced_member_are_forgotten(void)
{
    start();
    begin_link();
    say("1", "planted");
    replaced[1]++;
    CU_ASSERT_EQUAL(answer("1", ERR_OK, 10), 0);
    say("234", "planted");
    expect("drop0");
}

static const char *outvoted(void)
{
    static char members[JURY_MEMBERS + 1];
    size_t count = 0;
    for (struct jury_speaker who; jury_outvoted(jury, &who);)
        members[count++] = (char)('0' + who.member);
    members[count] = '\0';
    return members;
}

static void test_jury__a_false_answer_is_noticed_before_and_after_the_verdict(void)
{
    start();
    begin_link();
    say("3", "false");
    say("1245", "a");
    CU_ASSERT_STRING_EQUAL(outvoted(), "3");
    say("1234", "b");
    say("1234", "c");
    say("5", "false");
    CU_ASSERT_STRING_EQUAL(outvoted(), "5");
    request(READ);
    say("1234", "d", .direct = 1);
    CU_ASSERT_STRING_EQUAL(outvoted(), "");
    say("5", "false", .direct = 1);
    CU_ASSERT_STRING_EQUAL(outvoted(), "5");
    expect("a b c direct d");
}

static void test_jury__a_quick_liar_is_noticed_while_a_member_is_down(void)
{
    start();
    open_link(5);
    lose(4);
    say("3", "false");
    say("12", "begun");
    CU_ASSERT_STRING_EQUAL(outvoted(), "");
    say("4", "begun");
    CU_ASSERT_STRING_EQUAL(outvoted(), "3");
    expect("down");
}

static void test_jury__a_late_or_restarted_member_is_not_outvoted(void)
{
    enum { BEHIND = 20 };
    start();
    begin_link();
    for (uint64_t i = 0; i < BEHIND; i++)
        say("1234", "", .slot = i);
    for (uint64_t i = 0; i < BEHIND; i++)
        say("5", "", .slot = i);
    request(READ);
    say("123", "new", .direct = 1, .slot = 31);
    say("4", "old", .direct = 1, .slot = 30);
    say("5", "", .direct = 1, .declines = true);
    expect("direct send1");
    open_link(5);
    say("1234", "begun");
    say("5", "begun again", .slot = 7, .link = 7);
    say("1234", "a", .slot = 8);
    say("5", "b", .slot = 8, .link = 7);
    CU_ASSERT_STRING_EQUAL(outvoted(), "");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_jury__later_messages_wait_for_the_first_report_and_name_the_link),
        TEST(test_jury__two_liars_and_one_echo_are_not_believed),
        TEST(test_jury__reports_count_by_their_place_also_from_a_late_member),
        TEST(test_jury__a_member_has_one_voice_on_any_number_of_streams),
        TEST(test_jury__a_link_ends_when_four_can_no_longer_agree),
        TEST(test_jury__a_malformed_message_or_a_flood_costs_the_stream),
        TEST(test_jury__requests_behind_the_window_are_joined),
        TEST(test_jury__the_stall_timeout_doubles_across_links_and_halves_in_calm),
        TEST(test_jury__a_slow_log_ends_a_link_only_after_the_longest_timeout),
        TEST(test_jury__large_messages_get_more_time_until_they_are_confirmed),
        TEST(test_jury__a_link_that_lost_a_member_long_ago_is_given_up_early),
        TEST(test_jury__two_members_ahead_start_the_timer_but_one_does_not),
        TEST(test_jury__four_equal_answers_end_a_direct_read_and_requests_wait_for_it),
        TEST(test_jury__reads_go_through_the_log_unless_the_first_four_agree),
        TEST(test_jury__a_report_voids_the_direct_read),
        TEST(test_jury__a_read_does_not_pass_an_unconfirmed_write),
        TEST(test_jury__a_beat_counts_with_the_fourth_latest_stamp_of_one_status),
        TEST(test_jury__only_the_echo_of_a_sent_beat_counts),
        TEST(test_jury__the_beats_of_a_replaced_member_are_forgotten),
        TEST(test_jury__the_reports_of_a_replaced_member_are_forgotten),
        TEST(test_jury__a_false_answer_is_noticed_before_and_after_the_verdict),
        TEST(test_jury__a_quick_liar_is_noticed_while_a_member_is_down),
        TEST(test_jury__a_late_or_restarted_member_is_not_outvoted),
    };
    int code = run_suite("jury", cases, sizeof cases / sizeof cases[0], argc, argv);
    end();
    return code;
}
