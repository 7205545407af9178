/* test_denied.c - observers and watches of a client that loses its right and regains it. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "tests/libcoord/clients.h"
#include "tests/support/runner.h"

enum { MS = 60000 };
#define OK(call) CU_ASSERT_EQUAL_FATAL(call, COORD_OK)

static struct cell cell;
static atomic_bool led, denied, present;

static bool take(void *flag)
{
    return atomic_exchange((atomic_bool *)flag, false);
}

static void on_leader(void *context, const coord_leadership *l)
{
    (void)context;
    if (l->denied)
        denied = true;
    if (l->sequencer != NULL)
        led = true;
}

static void on_event(void *context, const coord_event *event)
{
    (void)context;
    if (event->kind == COORD_EVENT_PRESENT)
        present = true;
}

/* Without the UNIX socket this process is anonymous. */
int __real_connect(int fd, const struct sockaddr *address, socklen_t length);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t length);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t length)
{
    if (address->sa_family != AF_UNIX)
        return __real_connect(fd, address, length);
    errno = ECONNREFUSED;
    return -1;
}

static void give(const char *entry)
{
    const char *const arguments[] = {COORDCTL, "--endpoints", cell.endpoints, "--deadline", "60s",
                                     "acl",    "set",         "/e",           entry,        NULL};
    int status = -1;
    CU_ASSERT_FATAL(waitpid(child_spawn(arguments, -1), &status, 0) > 0 && status == 0);
}

static void test_denied__observers_and_watches_continue_when_the_right_returns(void)
{
    coord_client *client = open_client(&cell);
    coord_session *user = open_session(client);
    coord_election *election;
    coord_observer *observer;
    coord_watch *watch;
    OK(coord_campaign(user, "/e", "v", 1, MS, &election));
    OK(coord_observe(user, "/e", on_leader, NULL, MS, &observer));
    OK(coord_watch_open(user, "/e", COORD_WATCH_CONTENT | COORD_WATCH_PRESENT, on_event, NULL, MS,
                        NULL, &watch));
    CU_ASSERT(eventually(take, &led, MS) && eventually(take, &present, MS));
    give("anyone=none");
    CU_ASSERT(eventually(take, &denied, MS) && !led && !present);
    give("anyone=read");
    CU_ASSERT(eventually(take, &led, MS) && eventually(take, &present, MS));
    coord_watch_close(watch);
    coord_observe_close(observer);
    OK(coord_resign(election, MS));
    close_all(client, user);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_denied__observers_and_watches_continue_when_the_right_returns),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("denied", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
