/* test_watch.c - watches of more than one node, from the past and with values, and the
 * observation of an election, against five real servers. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum {
    DEADLINE_MS = 10000,
    HEARD_MAX = 64,
    LATE_MS = 500,
    ANSWERS = 1000,
    WATCHES = 4000,
    SLOW_MS = 40
};

static struct cell cell;

/* What was heard, one line each: its kind, path or value. */
struct heard {
    pthread_mutex_t mutex;
    char lines[HEARD_MAX][80];
    uint64_t revisions[HEARD_MAX];
    int count, wanted;
};

static void heard_init(struct heard *h)
{
    memset(h, 0, sizeof *h);
    pthread_mutex_init(&h->mutex, NULL);
}

static void on_event(void *context, const coord_event *event)
{
    struct heard *h = context;
    pthread_mutex_lock(&h->mutex);
    if (h->count < HEARD_MAX) {
        (void)snprintf(h->lines[h->count], sizeof h->lines[0], "%d %s %s", (int)event->kind,
                       event->path, event->value != NULL ? (const char *)event->value : "-");
        h->revisions[h->count++] = event->revision;
    }
    pthread_mutex_unlock(&h->mutex);
}

static void on_leader(void *context, const coord_leadership *leadership)
{
    struct heard *h = context;
    pthread_mutex_lock(&h->mutex);
    if (h->count < HEARD_MAX)
        (void)snprintf(h->lines[h->count++], sizeof h->lines[0], "%s",
                       leadership->sequencer != NULL ? (const char *)leadership->value : "nobody");
    pthread_mutex_unlock(&h->mutex);
}

static bool has_heard(void *context)
{
    struct heard *h = context;
    pthread_mutex_lock(&h->mutex);
    bool all = h->count >= h->wanted;
    pthread_mutex_unlock(&h->mutex);
    return all;
}

static void expect(struct heard *h, const char *const *lines, int count)
{
    h->wanted = count;
    CU_ASSERT(eventually(has_heard, h, DEADLINE_MS));
    CU_ASSERT_EQUAL(h->count, count);
    for (int i = 0; i < count && i < h->count; i++)
        CU_ASSERT_STRING_EQUAL(h->lines[i], lines[i]);
}

static void make(coord_session *s, const char *path, const char *content)
{
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = COORD_PARENTS;
    CU_ASSERT_EQUAL(coord_create(s, path, content, strlen(content), &o, DEADLINE_MS, NULL),
                    COORD_OK);
}

static void test_watch__a_subtree_is_told_with_values(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    struct heard heard;
    heard_init(&heard);
    make(s, "/tree/old", "");
    coord_watch_options o = COORD_WATCH_OPTIONS_INIT;
    o.what = COORD_WATCH_CONTENT | COORD_WATCH_SUBTREE | COORD_WATCH_VALUE;
    coord_watch *w = NULL;
    CU_ASSERT_EQUAL_FATAL(
        coord_watch_open_with(s, "/tree", &o, on_event, &heard, DEADLINE_MS, NULL, &w), COORD_OK);
    make(s, "/tree/a/b", "deep");
    make(s, "/treetop", "no");
    CU_ASSERT_EQUAL(coord_set(s, "/tree/old", "new", 3, NULL, DEADLINE_MS, NULL), COORD_OK);
    CU_ASSERT_EQUAL(coord_delete(s, "/tree/old", NULL, DEADLINE_MS), COORD_OK);
    static const char *const lines[] = {"1 /tree/a ", "1 /tree/a/b deep", "2 /tree/old new",
                                        "3 /tree/old -"};
    expect(&heard, lines, 4);
    coord_watch_close(w);
    close_all(client, s);
}

static void test_watch__children_come_and_go(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    struct heard heard;
    heard_init(&heard);
    make(s, "/group/first", "");
    coord_watch_options o = COORD_WATCH_OPTIONS_INIT;
    o.what = COORD_WATCH_CHILDREN;
    coord_watch *w = NULL;
    CU_ASSERT_EQUAL_FATAL(
        coord_watch_open_with(s, "/group", &o, on_event, &heard, DEADLINE_MS, NULL, &w), COORD_OK);
    make(s, "/group/second", "");
    make(s, "/group/second/below", "");
    CU_ASSERT_EQUAL(coord_delete(s, "/group/first", NULL, DEADLINE_MS), COORD_OK);
    static const char *const lines[] = {"6 /group/second -", "7 /group/first -"};
    expect(&heard, lines, 2);
    coord_watch_close(w);
    o.what = COORD_WATCH_SUBTREE;
    CU_ASSERT_EQUAL(coord_watch_open_with(s, "/group", &o, on_event, &heard, DEADLINE_MS, NULL, &w),
                    COORD_ERR_INVALID);
    close_all(client, s);
}

static void test_watch__from_a_revision_all_that_came_after_it_is_told(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    struct heard heard;
    heard_init(&heard);
    make(s, "/past", "0");
    coord_stat stat;
    CU_ASSERT_EQUAL(coord_stat_get(s, "/past", DEADLINE_MS, &stat), COORD_OK);
    for (int i = 1; i <= 3; i++)
        CU_ASSERT_EQUAL(coord_set(s, "/past", "x", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    coord_watch_options o = COORD_WATCH_OPTIONS_INIT;
    o.what = COORD_WATCH_CONTENT | COORD_WATCH_VALUE;
    o.from_revision = stat.modified_revision;
    coord_watch *w = NULL;
    CU_ASSERT_EQUAL_FATAL(
        coord_watch_open_with(s, "/past", &o, on_event, &heard, DEADLINE_MS, NULL, &w), COORD_OK);
    CU_ASSERT_EQUAL(coord_set(s, "/past", "now", 3, NULL, DEADLINE_MS, NULL), COORD_OK);
    static const char *const lines[] = {"2 /past -", "2 /past -", "2 /past x", "2 /past now"};
    expect(&heard, lines, 4);
    for (int i = 1; i < heard.count; i++)
        CU_ASSERT(heard.revisions[i] > heard.revisions[i - 1]);
    coord_watch_close(w);
    close_all(client, s);
}

static void test_watch__every_leader_is_observed(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    struct heard heard;
    heard_init(&heard);
    coord_observer *o = NULL;
    coord_election *e = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_campaign(s, "/led", "one", 3, DEADLINE_MS, &e), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_observe(s, "/led", on_leader, &heard, DEADLINE_MS, &o), COORD_OK);
    heard.wanted = 1;
    CU_ASSERT(eventually(has_heard, &heard, DEADLINE_MS));
    CU_ASSERT_EQUAL(coord_resign(e, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_campaign(s, "/led", "two", 3, DEADLINE_MS, &e), COORD_OK);
    CU_ASSERT_EQUAL(coord_resign(e, DEADLINE_MS), COORD_OK);
    static const char *const lines[] = {"one", "nobody", "two", "nobody"};
    expect(&heard, lines, 4);
    coord_observe_close(o);
    coord_observe_close(NULL);
    CU_ASSERT_EQUAL(coord_observe(s, "/led", NULL, NULL, DEADLINE_MS, &o), COORD_ERR_INVALID);
    close_all(client, s);
}

static coord_observer *own;

static void close_own(void *context, const coord_leadership *leadership)
{
    on_leader(context, leadership);
    coord_observe_close(own);
}

static void test_watch__an_observer_can_be_closed_by_its_callback(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    struct heard heard;
    heard_init(&heard);
    CU_ASSERT_EQUAL_FATAL(coord_observe(s, "/own", close_own, &heard, DEADLINE_MS, &own), COORD_OK);
    coord_election *e = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_campaign(s, "/own", "", 0, DEADLINE_MS, &e), COORD_OK);
    CU_ASSERT_EQUAL(coord_resign(e, DEADLINE_MS), COORD_OK);
    static const char *const lines[] = {""};
    expect(&heard, lines, 1);
    close_all(client, s);
}

/* A callback that runs on while its session is being closed. */
struct late {
    atomic_bool inside, closed, outlived, over;
};

static bool is_set(void *context)
{
    return atomic_load((atomic_bool *)context);
}

static void end_late(void *context, const coord_event *event)
{
    (void)event;
    struct late *l = context;
    atomic_store(&l->inside, true);
    if (eventually(is_set, &l->closed, LATE_MS))
        atomic_store(&l->outlived, true);
    atomic_store(&l->over, true);
}

static void test_watch__its_callback_is_over_when_the_session_is_closed(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    struct late late = {.inside = false};
    coord_watch *w = NULL;
    make(s, "/late", "");
    CU_ASSERT_EQUAL_FATAL(
        coord_watch_open(s, "/late", COORD_WATCH_CONTENT, end_late, &late, DEADLINE_MS, NULL, &w),
        COORD_OK);
    coord_session *other = open_session(client); /* its answer does not wait for the callback */
    CU_ASSERT_EQUAL(coord_set(other, "/late", "x", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    CU_ASSERT(eventually(is_set, &late.inside, DEADLINE_MS));
    CU_ASSERT_EQUAL(coord_session_close(s, DEADLINE_MS), COORD_OK);
    atomic_store(&late.closed, true);
    CU_ASSERT(eventually(is_set, &late.over, DEADLINE_MS));
    CU_ASSERT_FALSE(atomic_load(&late.outlived));
    coord_watch_close(w);
    close_all(client, other);
}

static void take_revision(void *context, const coord_event *event)
{
    atomic_store((atomic_uint_fast64_t *)context, event->revision);
}

static void take_revision_slowly(void *context, const coord_event *event)
{
    sleep_ms(SLOW_MS);
    take_revision(context, event);
}

/* One call returns at its deadline, while callbacks run. The next ones wait for theirs still. */
static void test_watch__who_is_in_a_hurry_does_not_end_the_waiting_of_others(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    atomic_uint_fast64_t told = 0;
    coord_watch *w = NULL;
    coord_stat stat = {0};
    bool hurried = false;
    make(s, "/hurry", "");
    CU_ASSERT_EQUAL_FATAL(coord_watch_open(s, "/hurry", COORD_WATCH_CONTENT, take_revision_slowly,
                                           &told, DEADLINE_MS, NULL, &w),
                          COORD_OK);
    for (int64_t until_ms = now_ms() + DEADLINE_MS; !hurried && now_ms() < until_ms;)
        hurried = coord_set(s, "/hurry", "x", 1, NULL, SLOW_MS, &stat) == COORD_OK &&
                  atomic_load(&told) < stat.content_generation;
    CU_ASSERT_TRUE(hurried);
    CU_ASSERT_EQUAL(coord_set(s, "/hurry", "y", 1, NULL, DEADLINE_MS, &stat), COORD_OK);
    CU_ASSERT(atomic_load(&told) >= stat.content_generation);
    coord_watch_close(w);
    close_all(client, s);
}

static void test_watch__an_event_is_told_before_the_answer_that_shows_it(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    atomic_uint_fast64_t told = 0;
    coord_watch *w = NULL;
    int late = 0;
    make(s, "/order", "");
    CU_ASSERT_EQUAL_FATAL(coord_watch_open(s, "/order", COORD_WATCH_CONTENT, take_revision, &told,
                                           DEADLINE_MS, NULL, &w),
                          COORD_OK);
    for (int i = 0; i < ANSWERS / RUNNER_FEWER; i++) {
        coord_stat stat;
        CU_ASSERT_EQUAL(coord_set(s, "/order", "x", 1, NULL, DEADLINE_MS, &stat), COORD_OK);
        late += atomic_load(&told) < stat.content_generation;
    }
    CU_ASSERT_EQUAL(late, 0);
    coord_watch_close(w);
    close_all(client, s);
}

/* As many as a session may have, of names as long as they may be: they all come back, each
 * time that the leader changes. */
static void test_watch__as_many_as_there_may_be_with_long_names_come_back(void)
{
    static coord_watch *watches[WATCHES];
    coord_client *client = open_client(&cell), *other = open_client(&cell);
    coord_session *s = open_session(client), *writer = open_session(other);
    struct heard heard;
    heard_init(&heard);
    char name[1024];
    for (int i = 0; i < WATCHES; i++) {
        (void)snprintf(name, sizeof name, "/%0250d/%0250d/%0250d/%d", 0, 0, 0, i);
        CU_ASSERT_EQUAL_FATAL(coord_watch_open(s, name, COORD_WATCH_CONTENT, on_event, &heard,
                                               DEADLINE_MS, NULL, &watches[i]),
                              COORD_OK);
    }
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = COORD_CREATE | COORD_PARENTS;
    for (heard.wanted = 1; heard.wanted <= 2; heard.wanted++) {
        CU_ASSERT_EQUAL(coord_step_down(other, 0, DEADLINE_MS), COORD_OK);
        CU_ASSERT_EQUAL(coord_set(writer, name, "x", 1, &o, DEADLINE_MS, NULL), COORD_OK);
        CU_ASSERT(eventually(has_heard, &heard, DEADLINE_MS));
    }
    CU_ASSERT(coord_session_safe_ms(s) > 0);
    for (int i = 0; i < WATCHES; i++)
        coord_watch_close(watches[i]);
    close_all(client, s);
    close_all(other, writer);
}

static coord_session *ending;

static void close_session(void *context, const coord_event *event)
{
    (void)event;
    CU_ASSERT_EQUAL(coord_session_close(ending, DEADLINE_MS), COORD_OK);
    atomic_store((atomic_bool *)context, true);
}

static void test_watch__its_callback_may_close_the_session(void)
{
    coord_client *client = open_client(&cell);
    ending = open_session(client);
    atomic_bool over = false;
    coord_watch *w = NULL;
    make(ending, "/ending", "");
    CU_ASSERT_EQUAL_FATAL(coord_watch_open(ending, "/ending", COORD_WATCH_CONTENT, close_session,
                                           &over, DEADLINE_MS, NULL, &w),
                          COORD_OK);
    coord_session *other = open_session(client);
    CU_ASSERT_EQUAL(coord_set(other, "/ending", "x", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    CU_ASSERT(eventually(is_set, &over, DEADLINE_MS));
    coord_watch_close(w);
    close_all(client, other);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_watch__a_subtree_is_told_with_values),
        TEST(test_watch__children_come_and_go),
        TEST(test_watch__from_a_revision_all_that_came_after_it_is_told),
        TEST(test_watch__every_leader_is_observed),
        TEST(test_watch__an_observer_can_be_closed_by_its_callback),
        TEST(test_watch__an_event_is_told_before_the_answer_that_shows_it),
        TEST(test_watch__who_is_in_a_hurry_does_not_end_the_waiting_of_others),
        TEST(test_watch__as_many_as_there_may_be_with_long_names_come_back),
        TEST(test_watch__its_callback_is_over_when_the_session_is_closed),
        TEST(test_watch__its_callback_may_close_the_session),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("watch", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
