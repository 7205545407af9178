/* Who is let in to gRPC, and who is not. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "coordd/rpc/door.h"
#include "libcoord/base/check.h"
#include "tests/support/ports.h"
#include "tests/support/runner.h"

enum {
    WAIT_MS_MAX = 10000,
    LOOPBACK = 0x7f000001,
    NEIGHBOUR = 0x7f000002, /* another client */
};
static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

struct fixture {
    struct door *door;
    uint16_t port;
    atomic_int passed, shortages;
    atomic_bool stalled; /* the door's thread stays in on_pass */
};

static void on_pass(void *context, int fd)
{
    struct fixture *f = context;
    char said[sizeof preface - 1];
    /* It is all still there. */
    if (recv(fd, said, sizeof said, 0) == (ssize_t)sizeof said)
        atomic_fetch_add(&f->passed, 1);
    (void)close(fd);
    while (atomic_load(&f->stalled))
        (void)poll(NULL, 0, 1);
}

static void on_shortage(void *context)
{
    atomic_fetch_add(&((struct fixture *)context)->shortages, 1);
}

static void fixture_open(struct fixture *f)
{
    char address[32], why[RPC_WHY_BYTES];
    const struct door_calls calls = {.pass = on_pass, .is_short = on_shortage};
    struct listeners listeners;
    memset(f, 0, sizeof *f);
    f->port = (uint16_t)ports_free(1);
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", f->port);
    CHECK(listeners_open(address, &listeners, why) == RPC_OK);
    f->door = door_open(&listeners, &calls, f);
    CHECK(f->door != NULL);
}

static int caller(const struct fixture *f, uint32_t from)
{
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(from)};
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(f->port), .sin_addr.s_addr = htonl(LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CHECK(fd >= 0 && bind(fd, (struct sockaddr *)&own, sizeof own) == 0);
    CHECK(connect(fd, (struct sockaddr *)&to, sizeof to) == 0);
    return fd;
}

static void say(int fd, const char *text, size_t length)
{
    CU_ASSERT_EQUAL(send(fd, text, length, MSG_NOSIGNAL), (ssize_t)length);
}

/* False: it has not within `ms`. */
static bool is_hung_up_on(int fd, int ms)
{
    struct pollfd one = {.fd = fd, .events = POLLIN};
    char byte;
    return poll(&one, 1, ms) == 1 && recv(fd, &byte, 1, MSG_DONTWAIT) <= 0;
}

static bool comes_to(atomic_int *what, int count)
{
    const struct timespec pause = {.tv_nsec = 1000 * 1000};
    for (int waited_ms = 0; waited_ms < WAIT_MS_MAX && atomic_load(what) < count; waited_ms++)
        (void)nanosleep(&pause, NULL);
    return atomic_load(what) == count;
}

static void test_door__who_speaks_http2_is_passed_on(void)
{
    struct fixture f;
    fixture_open(&f);
    int at_once = caller(&f, LOOPBACK), in_pieces = caller(&f, LOOPBACK);
    say(in_pieces, preface, 5);
    say(at_once, preface, sizeof preface - 1);
    CU_ASSERT_TRUE(comes_to(&f.passed, 1));
    say(in_pieces, preface + 5, sizeof preface - 1 - 5);
    CU_ASSERT_TRUE(comes_to(&f.passed, 2));
    (void)close(at_once);
    (void)close(in_pieces);
    door_close(f.door);
}

static void test_door__who_speaks_something_else_is_hung_up_on(void)
{
    static const char *const others[] = {"GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01", "PRI * HTTP/3"};
    struct fixture f;
    fixture_open(&f);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        int fd = caller(&f, LOOPBACK);
        say(fd, others[i], strlen(others[i]));
        CU_ASSERT_TRUE(is_hung_up_on(fd, WAIT_MS_MAX));
        (void)close(fd);
    }
    CU_ASSERT_EQUAL(atomic_load(&f.passed), 0);
    door_close(f.door);
}

static void test_door__who_says_nothing_is_hung_up_on(void)
{
    struct fixture f;
    fixture_open(&f);
    int fd = caller(&f, LOOPBACK);
    say(fd, preface, 1);
    CU_ASSERT_FALSE(is_hung_up_on(fd, DOOR_SILENT_MS / 5));
    CU_ASSERT_TRUE(is_hung_up_on(fd, WAIT_MS_MAX));
    (void)close(fd);
    door_close(f.door);
}

/* As after SIGSTOP, the thread sees the expired deadline before it sees the event. */
static void test_door__a_preface_sent_during_a_stall_is_accepted(void)
{
    struct fixture f;
    fixture_open(&f);
    atomic_store(&f.stalled, true);
    int waiting = caller(&f, LOOPBACK), stalling = caller(&f, LOOPBACK);
    say(stalling, preface, sizeof preface - 1);
    CU_ASSERT_TRUE(comes_to(&f.passed, 1));
    say(waiting, preface, sizeof preface - 1);
    CU_ASSERT_FALSE(is_hung_up_on(waiting, DOOR_SILENT_MS));
    atomic_store(&f.stalled, false);
    CU_ASSERT_TRUE(comes_to(&f.passed, 2));
    (void)close(waiting);
    (void)close(stalling);
    door_close(f.door);
}

/* Of many silent ones the oldest goes, but not for the crowd of somebody else. */
static void test_door__a_crowd_of_silent_ones_keeps_nobody_out(void)
{
    struct rlimit files;
    static int crowd[DOOR_SILENT_MAX];
    struct fixture f;
    CU_ASSERT_EQUAL(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &files), 0);
    fixture_open(&f);
    int neighbour = caller(&f, NEIGHBOUR);
    for (int i = 0; i < DOOR_SILENT_MAX; i++)
        crowd[i] = caller(&f, LOOPBACK);
    CU_ASSERT_TRUE(is_hung_up_on(crowd[0], WAIT_MS_MAX));
    CU_ASSERT_FALSE(is_hung_up_on(crowd[1], 0));
    say(neighbour, preface, sizeof preface - 1);
    CU_ASSERT_TRUE(comes_to(&f.passed, 1));
    (void)close(neighbour);
    for (int i = 0; i < DOOR_SILENT_MAX; i++)
        (void)close(crowd[i]);
    door_close(f.door);
}

/* Which is what is left for members and files. */
static void test_door__the_last_descriptors_are_not_for_clients(void)
{
    struct rlimit before;
    struct fixture f;
    fixture_open(&f);
    CU_ASSERT_EQUAL_FATAL(getrlimit(RLIMIT_NOFILE, &before), 0);
    int fd = caller(&f, LOOPBACK);
    struct rlimit few = {.rlim_cur = (rlim_t)fd + 6, .rlim_max = before.rlim_max};
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &few), 0);
    int refused = caller(&f, LOOPBACK);
    CU_ASSERT_TRUE(is_hung_up_on(refused, WAIT_MS_MAX));
    CU_ASSERT_TRUE(comes_to(&f.shortages, 1));
    int left = dup(refused);
    CU_ASSERT_TRUE(left >= 0);
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &before), 0);
    int next = caller(&f, LOOPBACK);
    say(next, preface, sizeof preface - 1);
    CU_ASSERT_TRUE(comes_to(&f.passed, 1));
    CU_ASSERT_EQUAL(atomic_load(&f.shortages), 1);
    (void)close(left);
    (void)close(next);
    (void)close(refused);
    (void)close(fd);
    door_close(f.door);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_door__who_speaks_http2_is_passed_on),
        TEST(test_door__who_speaks_something_else_is_hung_up_on),
        TEST(test_door__who_says_nothing_is_hung_up_on),
        TEST(test_door__a_preface_sent_during_a_stall_is_accepted),
        TEST(test_door__a_crowd_of_silent_ones_keeps_nobody_out),
        TEST(test_door__the_last_descriptors_are_not_for_clients),
    };
    return run_suite("door", cases, sizeof cases / sizeof cases[0], argc, argv);
}
