/* test_read_stream.c - stale reads on their stream, against real servers. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/ops/ops.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 20000, SESSIONS = 3, READS = 300, NODES = 7 };

static struct cell cell;
static coord_client *client;
static atomic_uint right_count, done_count;
static const coord_read_options stale = {sizeof stale, COORD_STALE};

static struct read_link home(void)
{
    struct read_link link = search_lock(client)->reader.home;
    search_unlock(client);
    return link;
}

static coord_error read_root(void)
{
    coord_listing *page = NULL;
    coord_error e = coord_list_stale(client, "/", NULL, 0, MS, &page);
    coord_listing_free(page);
    return e;
}

static bool has_home(void *unused)
{
    (void)unused;
    return read_root() == COORD_OK && home().echoes_count > 0;
}

/* With one given server, no delay on a busy machine makes the client look for a nearer one. */
static void open_at(uint32_t member)
{
    char address[32];
    (void)snprintf(address, sizeof address, "127.0.0.1:%d", cell.port + (int)member - 1);
    OK(coord_client_open(address, NULL, &client));
    CU_ASSERT_FATAL(eventually(has_home, NULL, MS));
}

static uint32_t a_follower(void)
{
    client = open_client(&cell);
    uint32_t member = client->search.leader->member % CELL_MEMBERS + 1;
    coord_client_close(client);
    return member;
}

static const char *const paths[NODES] = {"/0", "/1", "/2", "/3", "/4", "/5", "/missing"};

/* Each node contains its path. */
static void on_read(void *path, const coord_result *r)
{
    if (path == paths[NODES - 1])
        right_count += r->error == COORD_ERR_NO_NODE && r->detail[0] != '\0' && r->revision > 0;
    else
        right_count += r->error == COORD_OK && strcmp(r->content, path) == 0;
    done_count++;
}

static bool are_done(void *count)
{
    return done_count == *(unsigned *)count;
}

static void begin_reads(coord_session *s)
{
    for (int i = 0; i < READS; i++) {
        void *path = unconst(paths[i % NODES]);
        OK(s != NULL ? coord_get_with_async(s, path, &stale, MS, on_read, path)
                     : coord_get_stale_async(client, path, MS, on_read, path));
    }
}

static void expect_right(unsigned count)
{
    CU_ASSERT_FATAL(eventually(are_done, &count, MS));
    CU_ASSERT_EQUAL(right_count, count);
    right_count = done_count = 0;
}

static bool all_agree(void *unused)
{
    (void)unused;
    coord_status *status = NULL;
    bool agree = coord_status_get(client, MS, &status) == COORD_OK;
    for (size_t i = 1; agree && i < status->members_count; i++)
        agree = status->members[i].revision == status->members[0].revision;
    coord_status_free(status);
    return agree;
}

static void test_read_stream__the_reads_of_all_sessions_share_it(void)
{
    coord_write_options create = COORD_WRITE_OPTIONS_INIT;
    coord_session *sessions[SESSIONS];
    create.flags = COORD_CREATE;
    open_at(a_follower());
    for (int i = 0; i < SESSIONS; i++)
        sessions[i] = open_session(client);
    for (int i = 0; i < NODES - 1; i++)
        OK(coord_set(sessions[0], paths[i], paths[i], strlen(paths[i]), &create, MS, NULL));
    CU_ASSERT_FATAL(eventually(all_agree, NULL, MS));
    CU_ASSERT_FATAL(eventually(has_home, NULL, MS));
    uint64_t seq = client->reads.last_seq;
    for (int i = 0; i < SESSIONS; i++)
        begin_reads(sessions[i]);
    begin_reads(NULL);
    expect_right((SESSIONS + 1) * READS);
    CU_ASSERT(client->reads.last_seq >= seq + READS);
    for (int i = 0; i < SESSIONS; i++)
        OK(coord_session_close(sessions[i], MS));
    coord_client_close(client);
}

static bool has_moved(void *from)
{
    return has_home(NULL) && home().server != from;
}

static void test_read_stream__reads_in_flight_outlive_a_frozen_or_dead_server(void)
{
    for (int kills = 0; kills <= 1; kills++) {
        uint32_t member = a_follower();
        open_at(member);
        struct remote *first = home().server;
        cell_signal(&cell, member, SIGSTOP);
        begin_reads(NULL);
        if (kills)
            cell_kill(&cell, member);
        expect_right(READS);
        CU_ASSERT(first->member != member || eventually(has_moved, first, MS));
        coord_client_close(client);
        if (kills)
            CU_ASSERT_FATAL(cell_restart(&cell, member));
        cell_signal(&cell, member, SIGCONT);
    }
}

static void test_read_stream__a_waiting_read_can_time_out_and_be_cancelled(void)
{
    static struct future f, g;
    open_at(a_follower());
    coord_session *s = open_session(client);
    cell_signal_all(&cell, SIGSTOP);
    OK(coord_get_with_async(s, "/", &stale, COORD_FOREVER, future_done, &f));
    coord_cancel(s, &f);
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(AWAIT(&f, coord_get_stale_async, client, "/", 20), COORD_ERR_TIMEOUT);
    cell_signal_all(&cell, SIGCONT);
    CU_ASSERT(eventually(has_home, NULL, MS)); /* the late answers find no call */
    cell_signal_all(&cell, SIGSTOP);
    OK(coord_get_with_async(s, "/", &stale, COORD_FOREVER, future_done, &f));
    OK(coord_get_stale_async(client, "/", COORD_FOREVER, future_done, &g));
    (void)coord_session_close(s, 0);
    coord_client_close(client);
    cell_signal_all(&cell, SIGCONT);
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(future_wait(&g, COORD_OK), COORD_ERR_CANCELLED);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_read_stream__the_reads_of_all_sessions_share_it),
        TEST(test_read_stream__a_waiting_read_can_time_out_and_be_cancelled),
        TEST(test_read_stream__reads_in_flight_outlive_a_frozen_or_dead_server),
    };
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("read_stream", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
