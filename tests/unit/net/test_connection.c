/* test_connection.c - one thread uses a connection, and another one closes it. The threads take
 * turns through a relaxed flag, because the thread sanitizer cannot see gRPC's ordering either. */
#include "coordd/net/http2.h"
#include "coordd/net/shim/connection.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>
#include <pthread.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

static char headers[] = HTTP2_PREFACE "\0\0\0\1\4\0\0\0\1"; /* opens stream 1 */
static char settings[HTTP2_FRAME_HEADER_BYTES] = {[AT_TYPE] = FRAME_SETTINGS};

struct use {
    int fd;
    bool writes;
    ssize_t bytes;
    atomic_bool is_over;
};

static void *read_or_write(void *context)
{
    struct use *use = context;
    char room[sizeof headers];
    struct iovec in = {room, sizeof room}, out = {settings, sizeof settings};
    struct msghdr message = {.msg_iov = use->writes ? &out : &in, .msg_iovlen = 1};
    use->bytes = use->writes ? sendmsg(use->fd, &message, 0) : recvmsg(use->fd, &message, 0);
    atomic_store_explicit(&use->is_over, true, memory_order_relaxed);
    return NULL;
}

/* Returns the result of the other thread's call. */
static ssize_t close_after_use(bool writes)
{
    int pair[2];
    CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    CU_ASSERT_EQUAL_FATAL(write(pair[1], headers, sizeof headers - 1), sizeof headers - 1);
    connection_add(pair[0], &(struct connection){.principal = "", .unfinished = unfinished_new()});
    struct use use = {.fd = pair[0], .writes = writes};
    pthread_t thread;
    CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, read_or_write, &use), 0);
    while (!atomic_load_explicit(&use.is_over, memory_order_relaxed))
        (void)sched_yield();
    CU_ASSERT_EQUAL(close(pair[0]), 0);
    CU_ASSERT_PTR_NULL(connection_find(pair[0]));
    CU_ASSERT_EQUAL(pthread_join(thread, NULL), 0);
    (void)close(pair[1]);
    return use.bytes;
}

static void test_connection__is_closed_after_another_threads_read(void)
{
    CU_ASSERT_EQUAL(close_after_use(false), sizeof headers - 1);
}

static void test_connection__is_closed_after_another_threads_write(void)
{
    CU_ASSERT_EQUAL(close_after_use(true), sizeof settings);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_connection__is_closed_after_another_threads_read),
        TEST(test_connection__is_closed_after_another_threads_write),
    };
    return run_suite("connection", cases, sizeof cases / sizeof cases[0], argc, argv);
}
