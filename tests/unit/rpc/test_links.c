/* Links between members: who dials, who is refused, what is told, and that a
 * link comes back. */
#define _GNU_SOURCE
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "coordd/rpc/link.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/rpc/bench.h"

enum {
    CELL = 7,
};
#define LINK      "/coord.v1.Replica/Link"
#define CELL_TEXT "07070707070707070707070707070707"

struct fixture {
    struct server one, two;
    struct client client;
    struct bench bench;
};

static struct fixture *fixture_open(void)
{
    static struct fixture f; /* large; one at a time */
    memset(&f, 0, sizeof f);
    return &f;
}

static void add_server(struct fixture *f, struct server *s, uint32_t self, uint8_t cell)
{
    server_open(s, self, cell);
    f->bench.servers[f->bench.servers_count++] = s;
}

static bool both_up(void *context)
{
    struct fixture *f = context;
    return server_link(&f->one, 2) == REPLICA_LINK_UP && server_link(&f->two, 1) == REPLICA_LINK_UP;
}

static void send_to(struct server *s, uint32_t peer, const char *text)
{
    struct blob *b = blob_copy(slice_of_string(text));
    rpc_send_peer(s->rpc, peer, b);
    blob_unref(b);
}

static unsigned peer_messages(const struct server *s)
{
    unsigned count = 0;
    for (unsigned i = 0; i < s->seen_count; i++)
        count += s->seen[i].kind == REPLICA_EVENT_PEER_MESSAGE;
    return count;
}

static bool three_each(void *context)
{
    struct fixture *f = context;
    return peer_messages(&f->one) >= 3 && peer_messages(&f->two) >= 3;
}

static bool two_refused(void *context)
{
    return server_link(&((struct fixture *)context)->two, 1) == REPLICA_LINK_REFUSED;
}

static void test_links__two_members_find_each_other_and_talk(void)
{
    struct fixture *f = fixture_open();
    add_server(f, &f->two, 2, CELL); /* dials before anybody is there */
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, two_refused, f));
    add_server(f, &f->one, 1, CELL);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    for (int i = 0; i < 3; i++) {
        send_to(&f->one, 2, "to two");
        send_to(&f->two, 1, "to one!");
    }
    CU_ASSERT_TRUE(bench_until(&f->bench, three_each, f));
    /* Envelopes are never joined. */
    for (unsigned i = 0; i < f->two.seen_count; i++) {
        if (f->two.seen[i].kind == REPLICA_EVENT_PEER_MESSAGE)
            CU_ASSERT_EQUAL(f->two.seen[i].length, 6);
    }
    server_close(&f->one);
    server_close(&f->two);
}

struct wanted {
    struct server *at;
    unsigned count;
};

static bool has_come(void *context)
{
    struct wanted *w = context;
    return peer_messages(w->at) >= w->count;
}

/* Sent by all TCP sockets of this process. Their duplicates (net/shim/teardown.h) lie higher. */
static unsigned count_segments(void)
{
    enum { DESCRIPTORS_END = 512 };
    unsigned count = 0;
    for (int fd = 0; fd < DESCRIPTORS_END; fd++) {
        struct tcp_info info;
        if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) == 0)
            count += info.tcpi_data_segs_out;
    }
    return count;
}

/* The margin is for pings. Lone updates from either side would add a segment for each exchange. */
static void test_links__window_updates_leave_with_messages(void)
{
    enum { EXCHANGES = 200 };
    struct fixture *f = fixture_open();
    add_server(f, &f->one, 1, CELL);
    add_server(f, &f->two, 2, CELL);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    unsigned before = count_segments();
    for (unsigned i = 1; i <= EXCHANGES; i++) {
        send_to(&f->one, 2, "question");
        CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, has_come, &(struct wanted){&f->two, i}));
        send_to(&f->two, 1, "answer");
        CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, has_come, &(struct wanted){&f->one, i}));
    }
    unsigned segments = count_segments() - before;
    CU_ASSERT(segments >= 2 * EXCHANGES && segments < 2 * EXCHANGES + EXCHANGES / 2);
    server_close(&f->one);
    server_close(&f->two);
}

/* The sender must not run out of window while updates wait at the receiver. What gRPC announces
 * depends on the sizes of the messages before. */
static void test_links__nothing_is_kept_back_whatever_came_before(void)
{
    static const size_t sizes[] = {6,      1000, 6,       1030, 6, 6,       20000, 6, 65531, 6,
                                   100000, 6,    1 << 20, 6,    6, 3 << 20, 6,     6, 6,     16384};
    struct fixture *f = fixture_open();
    add_server(f, &f->one, 1, CELL);
    add_server(f, &f->two, 2, CELL);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    struct wanted at_one = {&f->one, 0}, at_two = {&f->two, 0};
    for (size_t i = 0; i < 5 * sizeof sizes / sizeof sizes[0]; i++) {
        struct blob *b = blob_new(sizes[i * 7 % (sizeof sizes / sizeof sizes[0])]);
        memset(b->data, 'x', b->length);
        for (size_t j = 0; j <= i % 3; j++, at_two.count++)
            rpc_send_peer(f->one.rpc, 2, b);
        blob_unref(b);
        CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, has_come, &at_two));
        for (size_t j = 0; j <= i % 4; j++, at_one.count++)
            send_to(&f->two, 1, "answer");
        CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, has_come, &at_one));
    }
    server_close(&f->one);
    server_close(&f->two);
}

static bool one_down(void *context)
{
    return server_link(&((struct fixture *)context)->one, 2) == REPLICA_LINK_DOWN;
}

/* The words by which a refused connection is known are gRPC's: if they change,
 * this fails. */
static void test_links__a_member_that_went_is_refused_and_comes_back(void)
{
    struct fixture *f = fixture_open();
    add_server(f, &f->one, 1, CELL);
    add_server(f, &f->two, 2, CELL);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    server_close(&f->one);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, two_refused, f));
    send_to(&f->two, 1, "nobody is there: dropped");
    server_open(&f->one, 1, CELL);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    server_close(&f->two);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, one_down, f));
    server_open(&f->two, 2, CELL);
    CU_ASSERT_TRUE(bench_until(&f->bench, both_up, f));
    server_close(&f->one);
    server_close(&f->two);
}

static bool two_down(void *context)
{
    return server_link(&((struct fixture *)context)->two, 1) != REPLICA_LINK_UP;
}

static void test_links__resets_a_moment_apart_do_not_lengthen_the_pause(void)
{
    struct fixture *f = fixture_open();
    uint32_t backoff_ms[2];
    add_server(f, &f->one, 1, CELL);
    add_server(f, &f->two, 2, CELL);
    for (int i = 0; i < 2; i++) {
        struct peer *p = peer_find(f->two.rpc, 1);
        CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
        bench_for_ms(&f->bench, 250);
        link_break(p->link);
        CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, two_down, f));
        CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
        backoff_ms[i] = p->backoff_ms;
    }
    CU_ASSERT_EQUAL(backoff_ms[1], backoff_ms[0]);
    server_close(&f->one);
    server_close(&f->two);
}

static bool rejected(void *context)
{
    struct fixture *f = context;
    return f->one.notes > 0 && f->two.notes > 0;
}

static void test_links__a_member_of_another_cell_is_refused_on_both_sides(void)
{
    struct fixture *f = fixture_open();
    add_server(f, &f->one, 1, CELL);
    add_server(f, &f->two, 2, CELL + 1);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, rejected, f));
    CU_ASSERT_EQUAL(f->one.note, RPC_NOTE_LINK_REFUSED);
    CU_ASSERT_EQUAL(f->two.note, RPC_NOTE_LINK_REJECTED);
    CU_ASSERT_PTR_NOT_NULL(strstr(f->one.noted, "wrong cell"));
    CU_ASSERT_PTR_NOT_NULL(strstr(f->two.noted, "wrong cell"));
    bench_for_ms(&f->bench, 300); /* not told again and again */
    CU_ASSERT_EQUAL(f->one.notes, 1);
    CU_ASSERT_EQUAL(f->two.notes, 1);
    CU_ASSERT_EQUAL(server_link(&f->one, 2), REPLICA_LINK_DOWN);
    CU_ASSERT_EQUAL(server_link(&f->two, 1), REPLICA_LINK_DOWN);
    server_close(&f->one);
    server_close(&f->two);
}

static bool client_ended(void *context)
{
    return ((struct fixture *)context)->client.ended;
}

struct greeting_case {
    const char *cell, *member, *incarnation, *target, *why;
};

/* Member 2 is called by a stranger that says what the case says. */
static void expect_refused(const struct greeting_case *c)
{
    struct fixture *f = fixture_open();
    add_server(f, &f->two, 2, CELL);
    client_open(&f->client, bench_target(2));
    f->bench.clients[f->bench.clients_count++] = &f->client;
    if (c->cell != NULL)
        client_header(&f->client, "coord-cell", c->cell);
    if (c->member != NULL)
        client_header(&f->client, "coord-member", c->member);
    if (c->incarnation != NULL)
        client_header(&f->client, "coord-incarnation", c->incarnation);
    if (c->target != NULL)
        client_header(&f->client, "coord-target", c->target);
    client_start(&f->client, LINK, true);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, client_ended, f));
    CU_ASSERT_EQUAL(f->client.status, GRPC_STATUS_FAILED_PRECONDITION);
    CU_ASSERT_PTR_NOT_NULL(strstr(f->client.details, c->why));
    if (strstr(f->client.details, c->why) == NULL)
        (void)fprintf(stderr, "wanted '%s', got '%s'\n", c->why, f->client.details);
    CU_ASSERT_EQUAL(server_link(&f->two, 3), REPLICA_LINK_DOWN);
    client_close(&f->client);
    server_close(&f->two);
}

static void test_links__strangers_are_refused_with_a_reason(void)
{
    static const struct greeting_case cases[] = {
        {"07070707070707070707070707070708", "3", "00000000000003eb", "2", "wrong cell"},
        {CELL_TEXT, "3", "00000000000003eb", "1",
         "wrong member: member 3 dialled member 1 but reached member 2"},
        {CELL_TEXT, "2", "00000000000003eb", "2", "wrong member: member 2"}, /* ourselves */
        {CELL_TEXT, "1", "00000000000003eb", "2", "member 1 must wait to be dialled by member 2"},
        {CELL_TEXT, "0", "00000000000003eb", "2", "greeting incomplete"},
        {CELL_TEXT, "-3", "00000000000003eb", "2", "greeting incomplete"},
        {CELL_TEXT, "99999999999", "00000000000003eb", "2", "greeting incomplete"},
        {CELL_TEXT, "3", "3eb", "2", "greeting incomplete"},
        {CELL_TEXT, "3", NULL, "2", "greeting incomplete"},
        {CELL_TEXT, "3", "00000000000003eb", NULL, "greeting incomplete"},
        {NULL, NULL, NULL, NULL, "greeting incomplete"},
        {"0707", "3", "00000000000003eb", "2", "greeting incomplete"},
        {CELL_TEXT CELL_TEXT, "3", "00000000000003eb", "2", "greeting incomplete"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        expect_refused(&cases[i]);
}

static void greet_as_three(struct client *c)
{
    client_open(c, bench_target(1));
    client_header(c, "coord-cell", CELL_TEXT);
    client_header(c, "coord-member", "3");
    client_header(c, "coord-incarnation", "00000000000003eb");
    client_header(c, "coord-target", "1");
    client_start(c, LINK, true);
}

static bool three_up(void *context)
{
    return server_link(&((struct fixture *)context)->one, 3) == REPLICA_LINK_UP;
}

static bool three_down(void *context)
{
    return server_link(&((struct fixture *)context)->one, 3) == REPLICA_LINK_DOWN;
}

/* The peer only calls anew when it has given the old link up; what the old one
 * still delivers is not mixed in. */
static void test_links__a_second_call_of_a_peer_replaces_the_first(void)
{
    struct fixture *f = fixture_open();
    struct client second;
    add_server(f, &f->one, 1, CELL);
    greet_as_three(&f->client);
    f->bench.clients[f->bench.clients_count++] = &f->client;
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, three_up, f));
    unsigned before = f->one.seen_count;
    greet_as_three(&second);
    f->bench.clients[f->bench.clients_count++] = &second;
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, client_ended, f));
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, three_up, f));
    CU_ASSERT_EQUAL(f->one.seen_count, before + 2);
    CU_ASSERT_EQUAL(f->one.seen[before].link, REPLICA_LINK_DOWN);
    CU_ASSERT_EQUAL(f->one.seen[before + 1].link, REPLICA_LINK_UP);
    CU_ASSERT_FALSE(second.ended);
    client_close(&f->client);
    client_close(&second);
    server_close(&f->one);
}

/* A peer that stops reading must not fill our memory. */
static void test_links__a_peer_that_does_not_read_loses_its_link_at_the_bound(void)
{
    struct fixture *f = fixture_open();
    add_server(f, &f->one, 1, CELL);
    client_open(&f->client, bench_target(1));
    client_header(&f->client, "coord-cell", CELL_TEXT);
    client_header(&f->client, "coord-member", "3");
    client_header(&f->client, "coord-incarnation", "00000000000003eb");
    client_header(&f->client, "coord-target", "1");
    client_start(&f->client, LINK, false);
    f->bench.clients[f->bench.clients_count++] = &f->client;
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, three_up, f));
    struct blob *b = blob_new(4 * 1024 * 1024);
    memset(b->data, 'z', b->length);
    for (int i = 0; i < 20; i++) {
        rpc_send_peer(f->one.rpc, 3, b);
        bench_for_ms(&f->bench, 2);
    }
    blob_unref(b);
    CU_ASSERT_TRUE(bench_until(&f->bench, three_down, f));
    client_close(&f->client);
    server_close(&f->one);
}

/* ---- changing members ---- */

static void add_server_with(struct fixture *f, struct server *s, uint32_t self,
                            const struct cell_config *list)
{
    server_open_with(s, self, CELL, list);
    f->bench.servers[f->bench.servers_count++] = s;
}

static struct cell_config list_without(uint32_t id)
{
    struct cell_config list = bench_members();
    list.version = 1;
    list.members[id - 1] = (struct cell_member){.id = 0};
    return list;
}

static void move_member(struct cell_config *list, uint32_t id, uint32_t to)
{
    (void)snprintf(list->members[id - 1].address, CELL_ADDRESS_BYTES_MAX, "%s", bench_address(to));
}

static unsigned link_events(const struct server *s, enum replica_link link)
{
    unsigned count = 0;
    for (unsigned i = 0; i < s->seen_count; i++)
        count += s->seen[i].kind == REPLICA_EVENT_PEER_LINK && s->seen[i].link == link;
    return count;
}

static void expect_delivery(struct fixture *f)
{
    struct wanted at_two = {&f->two, peer_messages(&f->two) + 1};
    send_to(&f->one, 2, "news");
    CU_ASSERT_TRUE(bench_until(&f->bench, has_come, &at_two));
}

static void close_both(struct fixture *f)
{
    server_close(&f->one);
    server_close(&f->two);
}

static bool names_the_seats(void *context)
{
    const struct fixture *f = context;
    return strstr(f->one.noted, "member 2 has seat 2, but the caller has seat 7") != NULL;
}

/* Member 2 knows itself in seat 7. */
static void test_links__a_caller_in_another_seat_than_the_listed_one_has_no_link(void)
{
    struct fixture *f = fixture_open();
    struct cell_config without = list_without(2), all = bench_members(), seated = all;
    seated.members[1].seat = 7;
    add_server_with(f, &f->one, 1, &without);
    add_server_with(f, &f->two, 2, &seated);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f)); /* as a guest */
    rpc_set_members(f->one.rpc, &all);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, names_the_seats, f));
    CU_ASSERT_EQUAL(server_link(&f->one, 2), REPLICA_LINK_DOWN);
    rpc_set_members(f->one.rpc, &seated);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    close_both(f);
}

static void test_links__a_guest_becomes_a_member_and_leaves_after_its_last_message(void)
{
    struct fixture *f = fixture_open();
    struct cell_config without = list_without(2), all = bench_members();
    add_server_with(f, &f->one, 1, &without);
    add_server(f, &f->two, 2, CELL);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    expect_delivery(f);
    rpc_set_members(f->one.rpc, &all);
    expect_delivery(f);
    CU_ASSERT_EQUAL(link_events(&f->one, REPLICA_LINK_UP), 2);
    CU_ASSERT_EQUAL(link_events(&f->one, REPLICA_LINK_DOWN), 0);
    CU_ASSERT_EQUAL(link_events(&f->two, REPLICA_LINK_UP), 1);

    without = list_without(1);
    send_to(&f->two, 1, "you were removed");
    rpc_set_members(f->two.rpc, &without);
    CU_ASSERT_TRUE(bench_until(&f->bench, one_down, f));
    CU_ASSERT_EQUAL(peer_messages(&f->one), 1);
    /* Nobody dials member 1 any more, so it calls back. */
    CU_ASSERT_TRUE(bench_until(&f->bench, both_up, f));
    close_both(f);
}

static void test_links__guests_are_bounded_and_leave_room_for_all_members(void)
{
    struct fixture *f = fixture_open();
    struct cell_config full = bench_members();
    struct link held = {.up = true};
    add_server(f, &f->one, 1, CELL);
    for (uint32_t i = 0; i < RPC_GUESTS_MAX; i++)
        peer_admit(f->one.rpc, 100 + i)->link = &held;
    CU_ASSERT_PTR_NULL(peer_admit(f->one.rpc, 99));
    for (uint32_t i = 1; i < CELL_MEMBERS_MAX; i++)
        full.members[i] = (struct cell_member){.id = 10 + i, .role = MEMBER_LEARNER};
    rpc_set_members(f->one.rpc, &full);
    for (uint32_t i = 1; i < CELL_MEMBERS_MAX; i++)
        CU_ASSERT_PTR_NOT_NULL(peer_admit(f->one.rpc, 10 + i));
    for (uint32_t i = 0; i < RPC_GUESTS_MAX; i++)
        peer_find(f->one.rpc, 100 + i)->link = NULL;
    CU_ASSERT_PTR_NOT_NULL(peer_admit(f->one.rpc, 99));
    server_close(&f->one);
}

static void test_links__a_moved_member_calls_back_and_is_then_dialled_at_its_new_address(void)
{
    struct fixture *f = fixture_open();
    struct cell_config moved = list_without(3);
    move_member(&moved, 1, 3);
    add_server_with(f, &f->one, 1, &moved);
    add_server(f, &f->two, 2, CELL);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    rpc_set_members(f->two.rpc, &moved);
    expect_delivery(f);
    CU_ASSERT_EQUAL(link_events(&f->one, REPLICA_LINK_DOWN), 0);
    server_close(&f->one);
    CU_ASSERT_TRUE(bench_until(&f->bench, two_refused, f));
    server_open_with(&f->one, 1, CELL, &moved);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    CU_ASSERT_PTR_NOT_NULL(peer_find(f->two.rpc, 1)->link->channel);
    close_both(f);
}

static void test_links__a_member_calls_back_if_its_listed_address_does_not_work(void)
{
    struct fixture *f = fixture_open();
    struct cell_config before = list_without(3), moved = before;
    move_member(&moved, 1, 3);
    add_server_with(f, &f->one, 1, &before);
    rpc_set_members(f->one.rpc, &moved);
    add_server_with(f, &f->two, 2, &moved);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    expect_delivery(f);
    close_both(f);
}

static void test_links__another_epoch_is_refused(void)
{
    struct fixture *f = fixture_open();
    struct cell_config restored = bench_members();
    restored.epoch = 1798171234;
    add_server_with(f, &f->one, 1, &restored);
    add_server(f, &f->two, 2, CELL);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, rejected, f));
    CU_ASSERT_PTR_NOT_NULL(strstr(f->two.noted, "in epoch 1, member 1 in epoch 1798171234"));
    CU_ASSERT_EQUAL(link_events(&f->one, REPLICA_LINK_UP), 0);
    close_both(f);
}

enum { FLOOD_COUNT = 6, FLOOD_CPU_MS = 60, CREDIT_MS = 40 };

static bool has_flood(void *context)
{
    return peer_messages(&((struct fixture *)context)->one) == FLOOD_COUNT;
}

static void ignore_completion(struct rpc_tag *tag, bool ok)
{
    (void)tag;
    (void)ok;
}

/* Each round finds a client's completion in the backlog. */
static bool has_flood_beside_a_backlog(void *context)
{
    static struct rpc_tag waiting = {.done = ignore_completion, .of_client = true};
    struct port *port = ((struct fixture *)context)->one.port;
    if (has_flood(context))
        return true;
    port->backlog = port->backlog_last = &waiting;
    return false;
}

static void expect_paced(bool (*has_all)(void *context))
{
    struct fixture *f = fixture_open();
    add_server(f, &f->one, 1, CELL);
    add_server(f, &f->two, 2, CELL);
    f->one.rpc->paces_peers = true;
    f->one.peer_cpu_ms = FLOOD_CPU_MS;
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, both_up, f));
    int64_t began_ns = rpc_now_ns();
    for (int i = 0; i < FLOOD_COUNT; i++)
        send_to(&f->two, 1, "flood");
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, has_all, f));
    /* No pause follows the last one, whose work makes up for the peer's credit. */
    CU_ASSERT_TRUE((rpc_now_ns() - began_ns) / 1000000 >=
                   2 * (FLOOD_COUNT - 1) * FLOOD_CPU_MS - FLOOD_CPU_MS / 2);
    /* On a busy machine the work alone can take that long. */
    CU_ASSERT_TRUE(f->one.peer_pause_ns >= ms_to_ns(FLOOD_CPU_MS - CREDIT_MS));
    CU_ASSERT_TRUE(both_up(f));
    server_close(&f->one);
    server_close(&f->two);
}

static void test_links__a_paced_peer_gets_half_of_the_time_and_loses_nothing(void)
{
    expect_paced(has_flood);
}

static void test_links__a_peer_stays_paced_while_clients_wait(void)
{
    expect_paced(has_flood_beside_a_backlog);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_links__two_members_find_each_other_and_talk),
        TEST(test_links__nothing_is_kept_back_whatever_came_before),
        TEST(test_links__window_updates_leave_with_messages),
        TEST(test_links__a_member_that_went_is_refused_and_comes_back),
        TEST(test_links__resets_a_moment_apart_do_not_lengthen_the_pause),
        TEST(test_links__a_member_of_another_cell_is_refused_on_both_sides),
        TEST(test_links__strangers_are_refused_with_a_reason),
        TEST(test_links__a_second_call_of_a_peer_replaces_the_first),
        TEST(test_links__a_peer_that_does_not_read_loses_its_link_at_the_bound),
        TEST(test_links__a_caller_in_another_seat_than_the_listed_one_has_no_link),
        TEST(test_links__a_guest_becomes_a_member_and_leaves_after_its_last_message),
        TEST(test_links__guests_are_bounded_and_leave_room_for_all_members),
        TEST(test_links__a_moved_member_calls_back_and_is_then_dialled_at_its_new_address),
        TEST(test_links__a_member_calls_back_if_its_listed_address_does_not_work),
        TEST(test_links__another_epoch_is_refused),
        TEST(test_links__a_paced_peer_gets_half_of_the_time_and_loses_nothing),
        TEST(test_links__a_peer_stays_paced_while_clients_wait),
    };
    return run_suite("links", cases, sizeof cases / sizeof cases[0], argc, argv);
}
