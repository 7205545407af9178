/* test_denied.c - a client that an access list or a quota holds back. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "libcoord/src/api/call.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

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

static void operator_sets(const char *what, const char *target, const char *entry)
{
    const char *const arguments[] = {COORDCTL, "--endpoints", cell.endpoints, "--deadline", "60s",
                                     what,     "set",         target,         entry,        NULL};
    int status = -1;
    CU_ASSERT_FATAL(waitpid(child_spawn(arguments, -1), &status, 0) > 0 && status == 0);
}

static void give(const char *entry)
{
    operator_sets("acl", "/e", entry);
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

static void on_view(void *context, const coord_view *view)
{
    (void)context, (void)view;
}

static bool is_denied(void *task)
{
    return coord_task_error(task) == COORD_ERR_PERMISSION;
}

static bool is_current(void *task)
{
    return coord_task_error(task) == COORD_OK;
}

static void test_denied__a_keepers_tasks_wait_for_their_right(void)
{
    coord_keeper *keeper = NULL;
    coord_task *tasks[3];
    denied = false;
    give("anyone=none");
    OK(coord_keeper_connect(cell.endpoints, NULL, NULL, &keeper));
    OK(coord_keeper_follow(keeper, "/e", on_view, NULL, &tasks[0]));
    OK(coord_keeper_observe(keeper, "/e", on_leader, NULL, &tasks[1]));
    OK(coord_keeper_register(keeper, "/e/member", "", 0, &tasks[2]));
    for (int round = 0; round < 2; round++) { /* denied at the start, and later */
        for (int i = 0; i < 3; i++)
            CU_ASSERT(eventually(is_denied, tasks[i], MS));
        CU_ASSERT(eventually(take, &denied, MS));
        give("anyone=write");
        for (int i = 0; i < 3; i++)
            CU_ASSERT(eventually(is_current, tasks[i], MS));
        if (round == 0)
            give("anyone=none");
    }
    OK(coord_keeper_close(keeper, MS));
    for (int i = 0; i < 3; i++)
        coord_task_close(tasks[i]);
    give("anyone=read");
}

static void resync_only_watch(coord_session *s, uint64_t revision)
{
    Coord__V1__Event event = COORD__V1__EVENT__INIT;
    event.kind = COORD__V1__EVENT__KIND__RESYNC;
    event.revision = revision;
    dispatch_event(&s->client->dispatch,
                   container_of(avl_first(&s->watches), struct coord_watch, by_id), &event);
}

static _Atomic enum { RIGHT_STAYS, RIGHT_ENDS, RIGHT_ENDED } right;

/* As if the session had kept the answer in jeopardy, and come back as another principal. */
__typeof__(call_answered) __real_call_answered, __wrap_call_answered;
void __wrap_call_answered(struct call *c, const struct client_effect *e)
{
    struct client_effect told = *e;
    if (right == RIGHT_ENDED) {
        told.status = ERR_PERMISSION;
    } else if (right == RIGHT_ENDS) {
        resync_only_watch(c->session, e->answer->revision);
        right = RIGHT_ENDED;
    }
    __real_call_answered(c, &told);
}

static void test_denied__an_observer_reads_again_after_a_resync_at_the_revision_of_its_read(void)
{
    coord_client *client = open_client(&cell);
    coord_session *user = open_session(client);
    coord_election *election;
    coord_observer *observer;
    led = denied = false;
    OK(coord_campaign(user, "/e", "v", 1, MS, &election));
    OK(coord_observe(user, "/e", on_leader, NULL, MS, &observer));
    CU_ASSERT(eventually(take, &led, MS));
    pthread_mutex_lock(&user->mutex);
    right = RIGHT_ENDS;
    resync_only_watch(user, 1);
    pthread_mutex_unlock(&user->mutex);
    dispatch_wake(&client->dispatch);
    CU_ASSERT(eventually(take, &denied, MS / 4));
    right = RIGHT_STAYS;
    coord_observe_close(observer);
    OK(coord_resign(election, MS));
    close_all(client, user);
}

static void note_throttled(void *flag, const coord_result *result)
{
    if (result->error == COORD_ERR_THROTTLED)
        *(atomic_bool *)flag = true;
}

/* A retry could revoke a lock that a later call of the session has acquired. */
static void test_denied__throttled_asynchronous_forces_are_not_retried(void)
{
    enum { BURST = 8 };
    static atomic_bool unlock_throttled, kill_throttled;
    coord_client *client = open_client(&cell);
    coord_session *user = open_session(client);
    operator_sets("quota", "--who=anyone", "rate=2");
    for (int i = 0; i < BURST; i++) {
        OK(coord_unlock_force_async(user, "/free", COORD_FOREVER, note_throttled,
                                    &unlock_throttled));
        OK(coord_session_kill_async(user, UINT64_MAX, COORD_FOREVER, note_throttled,
                                    &kill_throttled));
    }
    CU_ASSERT(eventually(take, &unlock_throttled, MS) && eventually(take, &kill_throttled, MS));
    close_all(client, user);
}

static uint64_t memory_used(coord_session *session)
{
    coord_quota_listing *listing;
    OK(coord_quotas(session, NULL, "anonymous", MS, &listing));
    CU_ASSERT_EQUAL_FATAL(listing->count, 1);
    CU_ASSERT_EQUAL(listing->quotas[0].limits_count, 3); /* the kinds that release 0.2 knows */
    CU_ASSERT_PTR_NULL(coord_quota_limit_of(listing->quotas, COORD_QUOTA_LISTS));
    uint64_t used = coord_quota_limit_of(listing->quotas, COORD_QUOTA_MEMORY)->used;
    coord_quota_listing_free(listing);
    return used;
}

static void on_nothing(void *context, const coord_result *result)
{
    (void)context, (void)result;
}

static void test_denied__a_waiting_request_does_not_keep_later_answers_stored(void)
{
    coord_client *client = open_client(&cell);
    coord_session *user = open_session(client);
    coord_node *held = open_node(user, "/waits"), *wanted = open_node(user, "/waits");
    coord_lock *lock;
    operator_sets("quota", "--who=anonymous", "waits=10");
    OK(coord_lock_acquire(held, MS, &lock));
    OK(coord_lock_acquire_async(wanted, COORD_FOREVER, on_nothing, NULL));
    uint64_t before = 0;
    for (int i = 0; i < 50; i++) {
        OK(coord_set(user, "/waits", "x", 1, NULL, MS, NULL));
        before = i == 5 ? memory_used(user) : before;
    }
    CU_ASSERT(before > 0 && memory_used(user) <= before);
    operator_sets("quota", "--who=anonymous", "waits=none");
    coord_cancel(user, NULL);
    OK(coord_unlock(lock, MS));
    coord_node_close(held);
    coord_node_close(wanted);
    close_all(client, user);
}

static void test_denied__a_handle_without_a_session_reads_and_holds_nothing(void)
{
    coord_client *client = open_client(&cell);
    coord_session *handle;
    coord_stat stat;
    operator_sets("quota", "--who=anonymous", "sessions=0");
    CU_ASSERT_EQUAL(coord_session_open(client, NULL, &handle), COORD_ERR_QUOTA);
    OK(coord_sessionless_open(client, &handle));
    OK(coord_stat_get(handle, "/", MS, &stat));
    CU_ASSERT_EQUAL(coord_session_exists(handle, UINT64_MAX, MS), COORD_ERR_NO_NODE);
    CU_ASSERT_EQUAL(coord_set(handle, "/", "x", 1, NULL, MS, NULL), COORD_ERR_UNSUPPORTED);
    CU_ASSERT_EQUAL(coord_watch_open(handle, "/", COORD_WATCH_CONTENT, on_event, NULL, MS, NULL,
                                     &(coord_watch *){NULL}),
                    COORD_ERR_UNSUPPORTED);
    CU_ASSERT_EQUAL(coord_session_id(handle), 0);
    operator_sets("quota", "--who=anonymous", "sessions=none");
    close_all(client, handle);
}

static bool open_is_throttled(void *client)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_session *session;
    options.deadline_ms = 300;
    coord_error e = coord_session_open(client, &options, &session);
    if (e == COORD_OK)
        (void)coord_session_close(session, MS);
    return e == COORD_ERR_THROTTLED && strstr(coord_error_detail(), "rate=1 ") != NULL;
}

static void test_denied__an_open_above_the_rate_names_the_quota(void)
{
    coord_client *client = open_client(&cell);
    operator_sets("quota", "--who=anonymous", "rate=1");
    CU_ASSERT(eventually(open_is_throttled, client, MS));
    coord_client_close(client);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_denied__an_observer_reads_again_after_a_resync_at_the_revision_of_its_read),
        TEST(test_denied__observers_and_watches_continue_when_the_right_returns),
        TEST(test_denied__a_keepers_tasks_wait_for_their_right),
        TEST(test_denied__a_waiting_request_does_not_keep_later_answers_stored),
        TEST(test_denied__a_handle_without_a_session_reads_and_holds_nothing),
        TEST(test_denied__throttled_asynchronous_forces_are_not_retried),
        TEST(test_denied__an_open_above_the_rate_names_the_quota),
    };
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("denied", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
