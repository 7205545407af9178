/* test_session_members.c - the addresses that a session tries after the members have changed.
 * A server is one letter here; the given ones are a, b and c. */
#include <stdio.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

enum { LISTED_MAX = 16, LETTERS = 26 };

static struct bench bench;
static struct bench *const b = &bench;

static void send_list(uint64_t epoch, uint64_t version, const char *servers)
{
    Coord__V1__MemberAddress members[LISTED_MAX], *pointers[LISTED_MAX];
    char addresses[LISTED_MAX][sizeof "a:1"];
    Coord__V1__MemberList list = COORD__V1__MEMBER_LIST__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT, *items = &item;
    list.epoch = epoch;
    list.version = version;
    list.members = pointers;
    list.n_members = strlen(servers);
    for (size_t i = 0; i < list.n_members; i++) {
        coord__v1__member_address__init(pointers[i] = &members[i]);
        snprintf(addresses[i], sizeof addresses[i], "%c:1", servers[i]);
        members[i].address = addresses[i];
    }
    item.kind_case = COORD__V1__ITEM__KIND_MEMBERS;
    item.members = &list;
    bench_reply(b, &items, 1);
}

/* The servers of the next attempts, sorted. Those in `followers` know no leader; others are down.
 */
static const char *tried(int attempts, const char *followers)
{
    static char letters[LETTERS + 1];
    bool seen[LETTERS] = {false};
    size_t count = 0;
    for (int i = 0; i < attempts; i++) {
        bench_clear(b);
        if (strchr(followers, b->address[0]) != NULL) {
            bench_up(b);
            bench_redirect(b, "");
        } else {
            bench_down(b);
        }
        for (int ms = 0; b->connects_count == 0 && ms < BENCH_TTL_MS; ms++)
            bench_wait_ms(b, 1);
        seen[b->address[0] - 'a'] = true;
    }
    for (int i = 0; i < LETTERS; i++)
        if (seen[i])
            letters[count++] = (char)('a' + i);
    letters[count] = '\0';
    return letters;
}

static void test_session_members__a_later_list_replaces_only_learned_addresses(void)
{
    bench_open(b);
    send_list(1, 5, "defghijklmnopqrs");
    send_list(1, 7, "xyz");
    send_list(1, 6, "uvw");
    send_list(1, 8, "");
    CU_ASSERT_STRING_EQUAL(tried(40, ""), "abcxyz");
    bench_release(b);
}

static void test_session_members__the_epoch_counts_before_the_version(void)
{
    bench_open(b);
    send_list(1, 9, "def");
    send_list(2, 1, "x");
    send_list(1, 10, "ghi");
    CU_ASSERT_STRING_EQUAL(tried(40, ""), "abcx");
    bench_release(b);
}

static void test_session_members__former_members_do_not_delay_a_failover(void)
{
    bench_open(b);
    send_list(1, 5, "xyz");
    bench_redirect(b, "z:1");
    bench_attach(b);
    CU_ASSERT_PTR_NULL(strpbrk(tried(30, "xy"), "abc"));
    CU_ASSERT_STRING_EQUAL(tried(250, "xy"), "abcxyz"); /* one may be a proxy of the leader */
    bench_release(b);
}

static void test_session_members__a_later_list_is_passed_on_to_the_caller(void)
{
    bench_open(b);
    send_list(1, 2, "abd");
    CU_ASSERT_PTR_NOT_NULL(b->out.members);
    send_list(1, 1, "abc");
    CU_ASSERT_PTR_NULL(b->out.members);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_members__a_later_list_replaces_only_learned_addresses),
        TEST(test_session_members__the_epoch_counts_before_the_version),
        TEST(test_session_members__former_members_do_not_delay_a_failover),
        TEST(test_session_members__a_later_list_is_passed_on_to_the_caller),
    };
    return run_suite("session_members", cases, sizeof cases / sizeof cases[0], argc, argv);
}
