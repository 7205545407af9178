/* test_search.c - what any server can answer is answered while one does, however many others
 * are silent, and in the time that there is. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/src/ops/ops.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum {
    DEADLINE_MS = 10000,
    SHORT_MS = 1000,
    READS =
        40, /* the first to be asked is drawn: so many times it was somebody else once in 7,000 */
    SILENT_COUNT = CLIENT_SESSION_ENDPOINTS_MAX - 1,
    STILL_MS = STATUS_WAIT_MS + 500,
    CANCELS = 10,
    CONNECT_MS = 5000,
    CONNECT_BRIEFLY_MS = 500,
};

static struct cell cell;

/* Makes each stale read a call of its own, as beside servers that lack the stream. */
static void keep_from_streams(coord_client *client)
{
    const struct client_search *search = search_lock(client);
    for (struct remote *r = NULL; (r = search_next(search, r)) != NULL;)
        r->reading.next_ns = NEVER_NS;
    search_unlock(client);
}

/* A read that only the leader answers: the others say of it what one without a state says of
 * a stale one. */
static coord_error read_of_leader(coord_client *client)
{
    Coord__V1__Get get = COORD__V1__GET__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    char root[] = "/";
    get.path = root;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    struct call c = {.is_async = false};
    CU_ASSERT_EQUAL_FATAL(call_begin_client(&c, client, DEADLINE_MS), COORD_OK);
    return call_run(&c, op_stale(&c, &read, NULL));
}

static uint32_t member_of(const char *address)
{
    return (uint32_t)(strtol(strrchr(address, ':') + 1, NULL, 10) - cell.port + 1);
}

static void test_search__who_has_no_state_is_passed_over(void)
{
    coord_client *client = open_client(&cell);
    keep_from_streams(client);
    for (int i = 0; i < READS; i++)
        CU_ASSERT_EQUAL(read_of_leader(client), COORD_OK);

    uint32_t leader = member_of(client->search.leader->address);
    client->endpoints->count = 0;
    for (uint32_t member = 1; member <= CELL_MEMBERS; member++) {
        char address[32];
        (void)snprintf(address, sizeof address, "127.0.0.1:%d", cell.port + (int)member - 1);
        if (member != leader)
            CU_ASSERT(address_list_add(client->endpoints, address));
    }
    CU_ASSERT_EQUAL(read_of_leader(client), COORD_ERR_UNAVAILABLE);
    coord_client_close(client);
}

static void read_stale(coord_client *client)
{
    coord_listing *page = NULL;
    CU_ASSERT_EQUAL(coord_list_stale(client, "/", NULL, 0, SHORT_MS, &page), COORD_OK);
    coord_listing_free(page);
}

static void test_search__a_silent_server_is_waited_for_once(void)
{
    coord_client *client = open_client(&cell);
    uint32_t silent = member_of(client->search.leader->address) % CELL_MEMBERS + 1;
    char address[32];
    (void)snprintf(address, sizeof address, "127.0.0.1:%d", cell.port + (int)silent - 1);
    struct conn *c = conn_get(client, address);
    coord_status *status = NULL;
    CU_ASSERT_PTR_NOT_NULL_FATAL(c);
    CU_ASSERT_EQUAL_FATAL(coord_status_get(client, DEADLINE_MS, &status), COORD_OK);
    coord_status_free(status); /* now there is a connection to each */
    keep_from_streams(client);
    cell_signal(&cell, silent, SIGSTOP);
    for (int i = 0; i < READS && !remote_failed_lately(&c->remote); i++)
        read_stale(client);
    CU_ASSERT(remote_failed_lately(&c->remote));
    int64_t failed_ns = c->remote.failed_ns;
    for (int i = 0; i < READS; i++)
        read_stale(client);
    CU_ASSERT_EQUAL(c->remote.failed_ns, failed_ns);
    cell_signal(&cell, silent, SIGCONT);
    coord_client_close(client);
}

static void *let_go_on(void *argument)
{
    (void)argument;
    struct timespec pause = {.tv_sec = STILL_MS / 1000, .tv_nsec = STILL_MS % 1000 * NS_PER_MS};
    (void)nanosleep(&pause, NULL);
    cell_signal_all(&cell, SIGCONT);
    return NULL;
}

/* Longer than one server is waited for, and shorter than the deadline. */
static void test_search__all_may_stand_still_for_a_while(void)
{
    coord_client *client = open_client(&cell);
    coord_listing *page = NULL;
    pthread_t thread;
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, let_go_on, NULL), 0);
    CU_ASSERT_EQUAL(coord_list_stale(client, "/", NULL, 0, DEADLINE_MS, &page), COORD_OK);
    pthread_join(thread, NULL);
    coord_listing_free(page);
    coord_client_close(client);
}

static void *cancel(void *session)
{
    struct timespec pause = {.tv_nsec = 300 * NS_PER_MS}; /* the read has mostly begun by then */
    (void)nanosleep(&pause, NULL);
    for (int i = 0; i < CANCELS; i++) { /* or one of these comes behind its begin */
        coord_session_cancel(session);
        (void)nanosleep(&pause, NULL);
    }
    return NULL;
}

static void test_search__a_session_may_cancel_it(void)
{
    coord_client *client = open_client(&cell);
    coord_session *session = open_session(client);
    coord_read_options stale = COORD_READ_OPTIONS_INIT;
    stale.freshness = COORD_STALE;
    void *content = NULL;
    size_t length = 0;
    pthread_t thread;
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, cancel, session), 0);
    CU_ASSERT_EQUAL(
        coord_get_with(session, "/", &stale, COORD_FOREVER, &content, &length, NULL, NULL),
        COORD_ERR_CANCELLED);
    cell_signal_all(&cell, SIGCONT);
    pthread_join(thread, NULL);
    (void)coord_session_close(session, DEADLINE_MS);
    coord_client_close(client);
}

/* Takes connections on each loopback address, and says nothing. */
static int silent_servers(char endpoints[SILENT_COUNT * 24])
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_ANY)};
    socklen_t length = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CU_ASSERT_FATAL(fd >= 0 && bind(fd, (struct sockaddr *)&at, length) == 0);
    CU_ASSERT_FATAL(listen(fd, SOMAXCONN) == 0);
    CU_ASSERT_FATAL(getsockname(fd, (struct sockaddr *)&at, &length) == 0);
    for (int i = 1; i <= SILENT_COUNT; i++)
        endpoints +=
            snprintf(endpoints, 24, "%s127.0.0.%d:%d", i > 1 ? "," : "", i, ntohs(at.sin_port));
    return fd;
}

static void test_search__the_last_endpoint_is_reached_in_time(void)
{
    char silent[SILENT_COUNT * 24], endpoints[sizeof silent + 24];
    int fd = silent_servers(silent);
    (void)snprintf(endpoints, sizeof endpoints, "%s,127.0.0.1:%d", silent, cell.port);
    coord_client *client = NULL;
    coord_client_options o = COORD_CLIENT_OPTIONS_INIT;
    o.connect_timeout_ms = CONNECT_MS;
    CU_ASSERT_EQUAL(coord_client_open(endpoints, &o, &client), COORD_OK);
    coord_client_close(client);

    o.connect_timeout_ms = CONNECT_BRIEFLY_MS;
    CU_ASSERT_EQUAL(coord_client_open(silent, &o, &client), COORD_ERR_UNAVAILABLE);
    (void)close(fd);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_search__who_has_no_state_is_passed_over),
        TEST(test_search__a_silent_server_is_waited_for_once),
        TEST(test_search__the_last_endpoint_is_reached_in_time),
        TEST(test_search__all_may_stand_still_for_a_while),
        TEST(test_search__a_session_may_cancel_it),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("search", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
