/* test_loan.c - a blocking read borrows the socket to read its own answer (channel.h). */
#define _GNU_SOURCE
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/io.h"
#include "libcoord/src/io/wire.h"
#include "tests/support/runner.h"
#include "tests/support/wait_on.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { DEADLINE_MS = 20000, TTL_MS = 4000, LOAN_OVER_MS = 50, WRITES = 20, THREADS = 6 };

static const char value[] = "the borrower's answer";
static struct cell cell;
static coord_client *client;
static coord_session *session;
static coord_watch *watch;
static atomic_int events_count;
static _Thread_local bool is_application, is_borrower;

static bool is_set(void *flag)
{
    return *(atomic_bool *)flag;
}

static coord_error read_value(coord_session *s)
{
    void *content;
    size_t length;
    coord_error e = coord_get(s, "/value", DEADLINE_MS, &content, &length, NULL);
    CHECK((e == COORD_OK) == (coord_error_detail()[0] == '\0'));
    if (e == COORD_OK) {
        CHECK(length == sizeof value && memcmp(content, value, length) == 0);
        coord_free(content);
    }
    return e;
}

static coord_error write_watched(coord_session *s)
{
    return coord_set(s, "/watched", "x", 1, NULL, DEADLINE_MS, NULL);
}

/* ---- a borrower that is held up, as by a signal handler, with its answer in the socket ---- */

static struct borrower {
    pthread_t thread;
    sem_t held, released, returned;
    bool was_held;
    int fd, queued_count;
    coord_error result;
} borrower;

__typeof__(wire_await) __real_wire_await, __wrap_wire_await;
__typeof__(epoll_wait) __real_epoll_wait, __wrap_epoll_wait;
__typeof__(channel_await) __real_channel_await, __wrap_channel_await;
__typeof__(dispatch_event) __real_dispatch_event, __wrap_dispatch_event;

static bool has_answer(int fd)
{
    char input[1024];
    ssize_t length = recv(fd, input, sizeof input, MSG_PEEK | MSG_DONTWAIT);
    return length > 0 && memmem(input, (size_t)length, value, sizeof value) != NULL;
}

bool __wrap_wire_await(const struct wire *w)
{
    if (!is_borrower || borrower.was_held)
        return __real_wire_await(w);
    bool ready = poll(&(struct pollfd){.fd = w->source.fd, .events = POLLIN}, 1, LOAN_OVER_MS) == 1;
    if (has_answer(w->source.fd)) {
        borrower.was_held = true;
        borrower.fd = w->source.fd;
        sem_post(&borrower.held);
        wait_on(&borrower.released);
    }
    return ready;
}

void __wrap_channel_await(struct channel *c, sem_t *done)
{
    __real_channel_await(c, done);
    if (is_borrower && borrower.was_held)
        sem_post(&borrower.returned);
}

void __wrap_dispatch_event(struct dispatch *d, struct coord_watch *w, const Coord__V1__Event *event)
{
    if (is_borrower)
        borrower.queued_count++;
    __real_dispatch_event(d, w, event);
}

static void *borrow(void *unused)
{
    is_application = is_borrower = true;
    while (!borrower.was_held)
        borrower.result = read_value(session);
    return unused;
}

static void hold_borrower(void)
{
    borrower = (struct borrower){.fd = -1};
    sem_init(&borrower.held, 0, 0);
    sem_init(&borrower.released, 0, 0);
    sem_init(&borrower.returned, 0, 0);
    CHECK(pthread_create(&borrower.thread, NULL, borrow, NULL) == 0);
    wait_on(&borrower.held);
}

static void release_borrower(void)
{
    sem_post(&borrower.released);
    wait_on(&borrower.returned);
}

/* ---- pausing the polling thread ---- */

static atomic_int pausing_fd = -1;
static sem_t paused, resumed;

int __wrap_epoll_wait(int fd, struct epoll_event *events, int most, int timeout_ms)
{
    if (fd == pausing_fd && timeout_ms != 0) {
        pausing_fd = -1;
        sem_post(&paused);
        wait_on(&resumed);
    }
    return __real_epoll_wait(fd, events, most, timeout_ms);
}

static void pause_poller(void)
{
    pausing_fd = client->engine->poller.fd;
    CHECK(eventfd_write(client->engine->poller.wake.fd, 1) == 0);
    wait_on(&paused);
}

/* ---- tests ---- */

static void on_event(void *context, const coord_event *event)
{
    (void)context, (void)event;
    CHECK(!is_application);
    events_count++;
}

static bool has_events(void *count)
{
    return events_count >= *(int *)count;
}

static void begin(uint32_t ttl_ms)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.ttl_ms = ttl_ms;
    client = open_client(&cell);
    OK(coord_session_open(client, &options, &session));
    coord_node_close(open_node(session, "/value"));
    coord_node_close(open_node(session, "/watched"));
    OK(coord_set(session, "/value", value, sizeof value, NULL, DEADLINE_MS, NULL));
    OK(coord_watch_open(session, "/watched", COORD_WATCH_CONTENT, on_event, NULL, DEADLINE_MS, NULL,
                        &watch));
    events_count = 0;
}

static void end(void)
{
    CHECK(pthread_join(borrower.thread, NULL) == 0);
    CU_ASSERT_EQUAL(borrower.result, COORD_OK);
    OK(read_value(session));
    coord_watch_close(watch);
    close_all(client, session);
}

static bool is_safe_beyond(void *ms)
{
    int64_t now = now_ms(), safe_ms = coord_session_safe_ms(session);
    return safe_ms > 0 && now + safe_ms > *(int64_t *)ms;
}

static bool is_read(void *unused)
{
    (void)unused;
    return !has_answer(borrower.fd);
}

static void test_loan__a_held_borrower_stops_no_lease_event_or_call(void)
{
    begin(TTL_MS);
    hold_borrower();
    borrower.fd = dup(borrower.fd); /* giving up the connection does not count as reading it */
    int64_t unrenewed_ms = now_ms() + TTL_MS;
    CU_ASSERT(eventually(is_read, NULL, DEADLINE_MS / 2));
    close(borrower.fd);
    OK(read_value(session));
    OK(write_watched(session));
    CU_ASSERT(eventually(has_events, &(int){1}, DEADLINE_MS));
    CU_ASSERT(eventually(is_safe_beyond, &unrenewed_ms, DEADLINE_MS));
    release_borrower();
    end();
}

static atomic_bool fired, fired_too_early;

static void on_timer(struct timer *timer)
{
    (void)timer;
    fired_too_early = has_answer(borrower.fd);
    fired = true;
}

static void pause_with_a_timer_due(struct task *after_poll)
{
    static struct timer timer;
    begin(DEADLINE_MS);
    hold_borrower();
    pause_poller();
    timer_init(&timer, &client->engine->poller.timers, on_timer, NULL);
    fired = false;
    timer_set(&timer, 0);
    if (after_poll != NULL)
        poller_post(&client->engine->poller, after_poll);
    sleep_ms(LOAN_OVER_MS); /* the length of the pause */
    sem_post(&resumed);
    CU_ASSERT(eventually(is_set, &fired, DEADLINE_MS));
    CU_ASSERT_FALSE(fired_too_early);
}

static void return_loan(struct task *task)
{
    (void)task;
    release_borrower();
}

static void test_loan__after_a_pause_the_socket_is_read_before_timers_fire(void)
{
    pause_with_a_timer_due(NULL);
    release_borrower();
    end();
    pause_with_a_timer_due(&(struct task){.run = return_loan});
    end();
}

static void dispatch_until_done(coord_client *loop, struct future *f, coord_error started)
{
    while (started == COORD_OK && !f->done) {
        (void)poll(&(struct pollfd){.fd = coord_client_fd(loop), .events = POLLIN}, 1, -1);
        coord_client_dispatch(loop);
    }
    OK(future_wait(f, started));
}

/* Needs no polling thread. */
static void write_from_a_loop(void)
{
    coord_client *loop;
    struct future f = {.done = false};
    OK(coord_client_open_loop(cell.endpoints, NULL, &loop));
    dispatch_until_done(loop, &f, coord_session_open_async(loop, NULL, future_done, &f));
    coord_session *s = f.result.session;
    for (int i = 0; i < WRITES; i++)
        dispatch_until_done(
            loop, &f, coord_set_async(s, "/watched", "x", 1, NULL, DEADLINE_MS, future_done, &f));
    coord_client_close(loop);
}

/* A long queue would drop events, although the callback is quick. */
static void test_loan__a_borrower_neither_runs_callbacks_nor_piles_them_up(void)
{
    begin(DEADLINE_MS);
    hold_borrower();
    pause_poller();
    write_from_a_loop();
    release_borrower();
    CU_ASSERT(borrower.queued_count < WRITES / 2);
    sem_post(&resumed);
    CU_ASSERT(eventually(has_events, &(int){WRITES}, DEADLINE_MS));
    end();
}

static void lose_answer_and_connection(void)
{
    begin(DEADLINE_MS);
    hold_borrower();
    pause_poller();
    CHECK(shutdown(borrower.fd, SHUT_RDWR) == 0);
    while (recv(borrower.fd, &(char){0}, 1, 0) > 0) {
    }
}

static void test_loan__the_borrower_finds_the_connection_lost(void)
{
    lose_answer_and_connection();
    release_borrower();
    sem_post(&resumed);
    end();
}

static void test_loan__the_connection_is_replaced_behind_the_borrower(void)
{
    lose_answer_and_connection();
    sem_post(&resumed);
    OK(write_watched(session));
    CU_ASSERT(recv(borrower.fd, &(char){0}, 1, MSG_DONTWAIT) == 0); /* still the old socket */
    release_borrower();
    CU_ASSERT(recv(borrower.fd, &(char){0}, 1, MSG_PEEK | MSG_DONTWAIT) != 0);
    end();
}

static atomic_bool stops;

/* Reads in the shared session and in short ones on the same connection. */
static void *keep_reading(void *unused)
{
    is_application = true;
    do {
        coord_session *own;
        CHECK(coord_session_open(client, NULL, &own) == COORD_OK);
        for (int i = 0; i < WRITES; i++) {
            coord_error e = read_value(session);
            CHECK(e == COORD_OK || e == COORD_ERR_CANCELLED);
            CHECK(read_value(own) == COORD_OK);
        }
        CHECK(coord_session_close(own, DEADLINE_MS) == COORD_OK);
    } while (!stops);
    return unused;
}

static void test_loan__threads_read_beside_writes_events_cancels_and_closes(void)
{
    pthread_t threads[THREADS];
    int writes_count = 10 * WRITES;
    begin(DEADLINE_MS);
    for (int i = 0; i < THREADS; i++)
        CHECK(pthread_create(&threads[i], NULL, keep_reading, NULL) == 0);
    for (int i = 0; i < writes_count; i++) {
        CU_ASSERT_EQUAL(write_watched(session), COORD_OK);
        coord_session_cancel(session);
        if (i % WRITES == 0) {
            coord_client *other = open_client(&cell);
            OK(read_value(open_session(other)));
            coord_client_close(other);
        }
    }
    CU_ASSERT(eventually(has_events, &writes_count, DEADLINE_MS));
    stops = true;
    for (int i = 0; i < THREADS; i++)
        CHECK(pthread_join(threads[i], NULL) == 0);
    coord_watch_close(watch);
    close_all(client, session);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_loan__a_held_borrower_stops_no_lease_event_or_call),
        TEST(test_loan__after_a_pause_the_socket_is_read_before_timers_fire),
        TEST(test_loan__a_borrower_neither_runs_callbacks_nor_piles_them_up),
        TEST(test_loan__the_borrower_finds_the_connection_lost),
        TEST(test_loan__the_connection_is_replaced_behind_the_borrower),
        TEST(test_loan__threads_read_beside_writes_events_cancels_and_closes),
    };
    is_application = true;
    sem_init(&paused, 0, 0);
    sem_init(&resumed, 0, 0);
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("loan", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
