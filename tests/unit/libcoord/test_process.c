/* test_process.c - the library in processes that cancel threads, poll edge-triggered, close in
 * callbacks or have no stdin. Each case runs in a child, where a crash or a hang fails only it. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/io.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/cell.h"
#include "tests/unit/libcoord/future.h"

enum { DEADLINE_MS = 20000, CHILD_SECONDS = 30, FDS_MAX = 128, CALLS = 8 };

static struct cell cell;
static coord_client *client;
static coord_session *session;
static atomic_int results_count;

static bool succeeds(void (*run)(void))
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        alarm(CHILD_SECONDS);
        run();
        _exit(0);
    }
    return waitpid(pid, &status, 0) == pid && status == 0;
}

#define IN_CHILD(name)                     \
    static void name##_child(void);        \
    static void name(void)                 \
    {                                      \
        CU_ASSERT(succeeds(name##_child)); \
    }                                      \
    static void name##_child(void)

static void open_both(void)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    CHECK(coord_client_open(cell.endpoints, NULL, &client) == COORD_OK);
    CHECK(coord_session_open(client, &options, &session) == COORD_OK);
}

static void read_root(void)
{
    coord_stat stat;
    CHECK(coord_stat_get(session, "/", DEADLINE_MS, &stat) == COORD_OK);
}

static void close_both(void)
{
    CHECK(coord_session_close(session, DEADLINE_MS) == COORD_OK);
    coord_client_close(client);
}

static int count_descriptors(void)
{
    int count = 0;
    for (int fd = 0; fd < FDS_MAX; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

static bool has_descriptors(void *count)
{
    return count_descriptors() == *(int *)count;
}

static void close_client(void *context, const coord_result *result)
{
    (void)context, (void)result;
    if (results_count++ == 0)
        coord_client_close(client);
}

static void begin_calls(void *context, const coord_result *result)
{
    (void)result;
    for (int i = 1; i < CALLS; i++)
        CHECK(coord_get_async(session, "/", DEADLINE_MS, close_client, NULL) == COORD_OK);
    close_client(context, NULL);
}

IN_CHILD(test_process__a_callback_closes_its_client)
{
    int before = count_descriptors();
    open_both();
    callbacks_pause(session);
    CHECK(coord_get_async(session, "/", DEADLINE_MS, begin_calls, NULL) == COORD_OK);
    callbacks_resume();
    CHECK(eventually(has_descriptors, &before, DEADLINE_MS));
    CHECK(results_count == CALLS);
}

static void run_command(void)
{
    coord_node *node;
    coord_lock *lock;
    coord_command *command;
    CHECK(coord_open(session, "/job", COORD_CREATE, DEADLINE_MS, &node) == COORD_OK);
    CHECK(coord_lock_acquire(node, DEADLINE_MS, &lock) == COORD_OK);
    CHECK(coord_command_start(lock, (char *[]){(char[]){"true"}, NULL}, NULL, &command) ==
          COORD_OK);
    coord_command_signal(command, 0);
    coord_command_close(command);
}

/* Not inlined: the address sanitizer does not clean up a frame that a cancellation unwinds. */
__attribute__((noinline)) static void work(void)
{
    open_both();
    read_root();
    run_command();
    close_both();
    CHECK(coord_client_open_loop(cell.endpoints, NULL, &client) == COORD_OK);
    coord_client_dispatch(client);
    coord_client_close(client);
}

static void *work_while_cancelled(void *finished)
{
    CHECK(pthread_cancel(pthread_self()) == 0);
    work();
    *(bool *)finished = true;
    pthread_testcancel();
    return NULL;
}

IN_CHILD(test_process__no_function_is_a_cancellation_point)
{
    pthread_t thread;
    void *result;
    bool finished = false;
    CHECK(pthread_create(&thread, NULL, work_while_cancelled, &finished) == 0);
    CHECK(pthread_join(thread, &result) == 0);
    CHECK(finished && result == PTHREAD_CANCELED);
}

static void read_one_byte(struct source *source, uint32_t events)
{
    char byte;
    (void)events;
    CHECK(read(source->fd, &byte, 1) == 1);
    results_count++;
}

/* The pipe stands for a socket that holds more than one dispatch reads. */
IN_CHILD(test_process__unread_input_causes_another_edge)
{
    static const char input[1000];
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};
    int set = epoll_create1(0), ends[2];
    CHECK(pipe(ends) == 0 && write(ends[1], input, sizeof input) == sizeof input);
    struct source source = {ends[0], read_one_byte};
    CHECK(coord_client_open_loop(cell.endpoints, NULL, &client) == COORD_OK);
    CHECK(poller_add(&client->engine->poller, &source, EPOLLIN) == 0);
    CHECK(epoll_ctl(set, EPOLL_CTL_ADD, coord_client_fd(client), &event) == 0);
    while (epoll_wait(set, &event, 1, 0) == 1)
        coord_client_dispatch(client);
    CHECK(results_count == sizeof input);
}

IN_CHILD(test_process__descriptors_avoid_the_standard_ones_and_close_on_exec)
{
    CHECK(close_range(0, FDS_MAX, 0) == 0);
    open_both();
    for (int fd = 0; fd < FDS_MAX; fd++) {
        int flags = fcntl(fd, F_GETFD);
        CHECK(flags < 0 || (fd > STDERR_FILENO && flags == FD_CLOEXEC));
    }
    close_both();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_process__a_callback_closes_its_client),
        TEST(test_process__no_function_is_a_cancellation_point),
        TEST(test_process__unread_input_causes_another_edge),
        TEST(test_process__descriptors_avoid_the_standard_ones_and_close_on_exec),
    };
    coord_guardian_main(argc, argv);
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("process", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
