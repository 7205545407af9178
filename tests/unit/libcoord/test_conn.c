/* test_conn.c - a client stays connected to whom it needs, and to nobody else. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libcoord/src/inner.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 10000, UNANSWERED_MS = 100 };

static struct cell cell;

/* That it is there; in words that an analyzer understands, too. */
static struct conn *known(struct conn *c)
{
    CU_ASSERT_PTR_NOT_NULL_FATAL(c);
    if (c == NULL)
        abort();
    return c;
}

static struct conn *leader_of(coord_client *client)
{
    struct conn *leader = conn_of(search_lock(client)->leader);
    search_unlock(client);
    return leader;
}

static int connections(coord_client *client)
{
    int count = 0;
    const struct client_search *search = search_lock(client);
    for (struct remote *r = NULL; (r = search_next(search, r)) != NULL;)
        count += conn_of(r)->channels[0] != NULL;
    search_unlock(client);
    return count;
}

static void ask_all(coord_client *client)
{
    coord_status *status = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_status_get(client, DEADLINE_MS, &status), COORD_OK);
    coord_status_free(status);
}

/* Opening alone may not tell: a follower that was just resumed names no leader. */
static coord_client *client_that_knows_the_leader(void)
{
    coord_client *client = open_client(&cell);
    CU_ASSERT_EQUAL(coord_session_close(open_session(client), DEADLINE_MS), COORD_OK);
    return client;
}

static void test_conn__a_session_needs_one_connection(void)
{
    coord_client *client = open_client(&cell);
    coord_session *first = open_session(client), *second = open_session(client);
    CU_ASSERT_EQUAL(connections(client), 1);

    ask_all(client);
    CU_ASSERT_EQUAL(connections(client), CELL_MEMBERS);

    CU_ASSERT_EQUAL(coord_session_close(second, DEADLINE_MS), COORD_OK);
    second = open_session(client);
    CU_ASSERT_EQUAL(connections(client), 1);
    CU_ASSERT_EQUAL(coord_session_close(second, DEADLINE_MS), COORD_OK);
    close_all(client, first);
}

static void test_conn__a_session_that_ended_leaves_word_of_the_leader(void)
{
    coord_client *client = open_client(&cell);
    coord_session *session = open_session(client);
    const struct conn *leader = leader_of(client);
    CU_ASSERT_PTR_NOT_NULL(leader);
    CU_ASSERT_EQUAL(coord_session_close(session, DEADLINE_MS), COORD_OK);
    CU_ASSERT_PTR_EQUAL(leader_of(client), leader);
    coord_client_close(client);
}

static void test_conn__the_connection_that_found_the_leader_is_kept(void)
{
    coord_client *client = open_client(&cell);
    coord_session *session = open_session(client);
    char leader[sizeof leader_of(client)->text];
    memcpy(leader, leader_of(client)->text, sizeof leader);
    close_all(client, session);

    CU_ASSERT_EQUAL_FATAL(coord_client_open(leader, NULL, &client), COORD_OK);
    CU_ASSERT_STRING_EQUAL(leader_of(client)->text, leader);
    CU_ASSERT_EQUAL(connections(client), 1);
    coord_client_close(client);
}

static bool is_closed(void *context)
{
    struct conn *c = context;
    (void)search_lock(c->client);
    bool closed = c->channels[0] == NULL;
    search_unlock(c->client);
    return closed;
}

static void test_conn__it_is_left_with_the_leader(void)
{
    coord_client *client = open_client(&cell);
    coord_session *session = open_session(client);
    struct conn *leader = known(leader_of(client));
    uint32_t member = (uint32_t)(strtoul(strrchr(leader->text, ':') + 1, NULL, 10) -
                                 (unsigned long)cell.port + 1);
    cell_signal(&cell, member, SIGSTOP);
    CU_ASSERT_TRUE(eventually(is_closed, leader, DEADLINE_MS));
    CU_ASSERT_PTR_NOT_EQUAL(leader_of(client), leader);
    cell_signal(&cell, member, SIGCONT);
    close_all(client, session);
}

static struct conn *conn_to(coord_client *client, uint32_t member)
{
    for (struct remote *r = NULL; (r = search_next(&client->search, r)) != NULL;) {
        struct conn *c = conn_of(r);
        if (strtoul(strrchr(c->text, ':') + 1, NULL, 10) == (unsigned long)cell.port + member - 1)
            return c;
    }
    return NULL;
}

static bool is_doubted_when_asked(void *context)
{
    struct conn *c = context;
    ask_all(c->client);
    (void)search_lock(c->client);
    bool doubted = c->remote.is_doubted;
    search_unlock(c->client);
    return doubted;
}

/* The server may be there while what forwards to it is not. */
static void test_conn__after_calls_without_an_answer_another_is_made(void)
{
    coord_client *client = client_that_knows_the_leader();
    ask_all(client);
    uint32_t member = conn_to(client, 1) == leader_of(client) ? 2 : 1;
    struct conn *c = known(conn_to(client, member));
    uint32_t channels_count = c->remote.number;
    cell_signal(&cell, member, SIGSTOP);
    CU_ASSERT_TRUE(eventually(is_doubted_when_asked, c, DEADLINE_MS));
    cell_signal(&cell, member, SIGCONT);
    CU_ASSERT_EQUAL(c->remote.number, channels_count);
    ask_all(client);
    CU_ASSERT_EQUAL(c->remote.number, channels_count + 1);
    coord_client_close(client);
}

static void post(void *semaphore)
{
    (void)sem_post(semaphore);
}

static void *ask_patiently(void *context)
{
    struct conn *c = context;
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    struct unary_reply reply = {.address = c->text};
    sem_t over;
    (void)sem_init(&over, 0, 0);
    unary_release(unary_all_begin(c->client, &request, &reply, 1, 2 * DEADLINE_MS, post, &over));
    (void)sem_wait(&over);
    CU_ASSERT(reply.answered);
    buffer_release(&reply.answer);
    return NULL;
}

static bool is_used(void *context)
{
    struct conn *c = context;
    (void)search_lock(c->client);
    bool used = c->remote.users_count > 0;
    search_unlock(c->client);
    return used;
}

static void test_conn__it_is_doubted_also_while_others_wait(void)
{
    coord_client *client = client_that_knows_the_leader();
    ask_all(client);
    uint32_t member = conn_to(client, 1) == leader_of(client) ? 2 : 1;
    struct conn *c = known(conn_to(client, member));
    cell_signal(&cell, member, SIGSTOP);
    pthread_t other;
    CU_ASSERT_EQUAL_FATAL(pthread_create(&other, NULL, ask_patiently, c), 0);
    CU_ASSERT_TRUE(eventually(is_used, c, DEADLINE_MS));
    CU_ASSERT_TRUE(eventually(is_doubted_when_asked, c, DEADLINE_MS));
    cell_signal(&cell, member, SIGCONT);
    pthread_join(other, NULL);
    coord_client_close(client);
}

/* As if it were old, and a call had begun so long ago and got no answer. */
static bool is_doubted_after(struct conn *c, int64_t waited_ms)
{
    (void)search_enter(c->client);
    c->remote.connections[0].since_ns = now_ns() - ms_to_ns(2 * SEARCH_TRUSTED_MS);
    c->remote.asked_ns = now_ns() - ms_to_ns(waited_ms);
    remote_unanswered(&c->remote, c->remote.number);
    search_leave(c->client);
    return c->remote.is_doubted;
}

static void test_conn__a_slow_server_that_answers_others_keeps_it(void)
{
    coord_client *client = client_that_knows_the_leader();
    struct conn *c = known(leader_of(client));
    ask_all(client);
    CU_ASSERT_FALSE(is_doubted_after(c, DEADLINE_MS));
    c->remote.heard_ns = now_ns() - ms_to_ns(2 * DEADLINE_MS);
    CU_ASSERT_FALSE(is_doubted_after(c, 0));
    CU_ASSERT_TRUE(is_doubted_after(c, DEADLINE_MS));
    coord_client_close(client);
}

static int64_t believed_until_ns(coord_session *session)
{
    pthread_mutex_lock(&session->mutex);
    int64_t now = now_ns();
    int64_t until = now + client_session_safe_ns(session->pure, now);
    pthread_mutex_unlock(&session->mutex);
    return until;
}

struct lease {
    coord_session *session;
    int64_t until_ns;
};

static bool is_renewed(void *context)
{
    const struct lease *l = context;
    return believed_until_ns(l->session) > l->until_ns;
}

static bool has_keepalives(void *context)
{
    struct conn *c = context;
    (void)search_lock(c->client);
    bool has = c->keepalive != NULL;
    search_unlock(c->client);
    return has;
}

static void test_conn__a_session_alone_has_one_stream(void)
{
    coord_client *client = open_client(&cell);
    coord_session *session = open_session(client);
    struct lease lease = {session, believed_until_ns(session)};
    CU_ASSERT_TRUE(eventually(is_renewed, &lease, DEADLINE_MS));
    CU_ASSERT_FALSE(has_keepalives(leader_of(client)));

    coord_session *second = open_session(client);
    CU_ASSERT_TRUE(eventually(has_keepalives, leader_of(client), DEADLINE_MS));
    CU_ASSERT_EQUAL(coord_session_close(second, DEADLINE_MS), COORD_OK);
    close_all(client, session);
}

static bool is_doubted(void *context)
{
    struct conn *c = context;
    conn_doubt(c, c->remote.number, now_ns());
    return c->remote.is_doubted;
}

static void test_conn__another_channel_leaves_the_streams_of_the_first_alone(void)
{
    coord_client *client = open_client(&cell);
    coord_session *first = open_session(client), *second = open_session(client);
    const struct stream *before = first->stream;
    uint32_t channel = first->route.connection;
    CU_ASSERT_TRUE(eventually(is_doubted, leader_of(client), DEADLINE_MS)); /* when it is not new */
    coord_session *third = open_session(client);
    CU_ASSERT_EQUAL(third->route.connection, channel + 1);
    conn_doubt(leader_of(client), channel, now_ns()); /* it is gone already */

    struct lease lease = {first, believed_until_ns(first)};
    CU_ASSERT_TRUE(eventually(is_renewed, &lease, DEADLINE_MS));
    CU_ASSERT_PTR_EQUAL(first->stream, before);
    coord_session *fourth = open_session(client);
    CU_ASSERT_EQUAL(fourth->route.connection, channel + 1);
    CU_ASSERT_EQUAL(coord_session_close(fourth, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_session_close(third, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_session_close(second, DEADLINE_MS), COORD_OK);
    close_all(client, first);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_conn__a_session_needs_one_connection),
        TEST(test_conn__a_session_alone_has_one_stream),
        TEST(test_conn__a_session_that_ended_leaves_word_of_the_leader),
        TEST(test_conn__the_connection_that_found_the_leader_is_kept),
        TEST(test_conn__another_channel_leaves_the_streams_of_the_first_alone),
        TEST(test_conn__after_calls_without_an_answer_another_is_made),
        TEST(test_conn__it_is_doubted_also_while_others_wait),
        TEST(test_conn__a_slow_server_that_answers_others_keeps_it),
        TEST(test_conn__it_is_left_with_the_leader),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("conn", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
