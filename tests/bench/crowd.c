/* crowd.c - fills a cell with many things of one kind, and keeps them there.
 *
 *     crowd KIND CONNECTIONS SESSIONS EACH LEASE_MS
 *
 * Each session makes EACH things below /crowd, and the program prints "ready". For each line of
 * its input every session then reads once, and it prints how many were served and how many were
 * in jeopardy since the last line. COORD_ENDPOINTS names the cell. */
#define _GNU_SOURCE
#include <coord/acl.h>
#include <coord/coord.h>
#include <coord/keep.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { THREADS = 128, DEADLINE_MS = 120000, KEEP_MS = 3600 * 1000, PATH_BYTES = 64 };

typedef coord_error maker(coord_session *session, long number);

static struct {
    maker *make;
    long connections, sessions_count, each;
    coord_session_options options;
    coord_client **clients;
    coord_session **sessions;
    atomic_long next, served, jeopardy;
} crowd = {.options = COORD_SESSION_OPTIONS_INIT};

static void must(coord_error error, const char *what)
{
    if (error == COORD_OK)
        return;
    (void)fprintf(stderr, "crowd: %s: %s\n", what, coord_error_detail());
    _exit(1);
}

static const char *numbered(char path[PATH_BYTES], long number)
{
    (void)snprintf(path, PATH_BYTES, "/crowd/all/%ld", number);
    return path;
}

static coord_node *open_node(coord_session *session, const char *path)
{
    coord_node *node = NULL;
    must(coord_open(session, path, COORD_CREATE, DEADLINE_MS, &node), path);
    return node;
}

static void ignore_result(void *context, const coord_result *result)
{
    (void)context;
    (void)result;
}

static void ignore_event(void *context, const coord_event *event)
{
    (void)context;
    (void)event;
}

static void count_jeopardy(void *context, coord_session *session, coord_session_state state)
{
    (void)context;
    (void)session;
    crowd.jeopardy += state == COORD_SESSION_JEOPARDY;
}

/* ---- the kinds ---- */

static coord_error make_waiter(coord_session *session, long number)
{
    (void)number;
    return coord_lock_acquire_async(open_node(session, "/crowd/lock"), COORD_FOREVER, ignore_result,
                                    NULL);
}

static coord_error make_holder(coord_session *session, long number)
{
    const coord_lock_options shared = {.size = sizeof shared, .shared = true};
    coord_lock *lock;
    (void)number;
    return coord_lock_acquire_with(open_node(session, "/crowd/lock"), &shared, DEADLINE_MS, &lock);
}

static coord_error make_watch(coord_session *session, long number)
{
    coord_watch *watch;
    (void)number;
    return coord_watch_open(session, "/crowd",
                            COORD_WATCH_CONTENT | COORD_WATCH_LOCK | COORD_WATCH_SUBTREE,
                            ignore_event, NULL, DEADLINE_MS, NULL, &watch);
}

static coord_error make_value_watch(coord_session *session, long number)
{
    coord_watch *watch;
    (void)number;
    return coord_watch_open(session, "/crowd/value", COORD_WATCH_CONTENT | COORD_WATCH_VALUE,
                            ignore_event, NULL, DEADLINE_MS, NULL, &watch);
}

/* Every session caches /crowd/value and the same EACH - 1 others, which need not exist. */
static coord_error make_copy(coord_session *session, long number)
{
    const coord_read_options cached = {.size = sizeof cached, .freshness = COORD_CACHED};
    char path[PATH_BYTES];
    coord_stat stat;
    long own = number / crowd.sessions_count;
    coord_error error =
        coord_stat_get_with(session, own == 0 ? "/crowd/value" : numbered(path, own), &cached,
                            DEADLINE_MS, &stat, NULL);
    return error == COORD_ERR_NO_NODE ? COORD_OK : error;
}

static coord_error create(coord_session *session, long number, uint32_t flags)
{
    const coord_write_options options = {.size = sizeof options, .flags = flags};
    char path[PATH_BYTES];
    return coord_create(session, numbered(path, number), "x", 1, &options, DEADLINE_MS, NULL);
}

static coord_error make_ephemeral(coord_session *session, long number)
{
    return create(session, number, COORD_EPHEMERAL);
}

static coord_error make_child(coord_session *session, long number)
{
    return create(session, number, 0);
}

static coord_error make_kept(coord_session *session, long number)
{
    char path[PATH_BYTES], *sequencer = NULL;
    coord_lock *lock;
    coord_node *node = open_node(session, number == 0 ? "/crowd/lock" : numbered(path, number));
    must(coord_lock_acquire(node, DEADLINE_MS, &lock), "lock");
    coord_error error = coord_lock_keep(lock, KEEP_MS, "", DEADLINE_MS, &sequencer);
    free(sequencer);
    return error;
}

static coord_error make_list(coord_session *session, long number)
{
    const coord_acl_entry entry = {.who = "known", .right = COORD_RIGHT_READ};
    char path[PATH_BYTES];
    return coord_acl_set(session, numbered(path, number), &entry, 1, 0, DEADLINE_MS);
}

static const struct {
    const char *name;
    maker *make;
} kinds[] = {
    {"waiters", make_waiter}, {"holders", make_holder},       {"watches", make_watch},
    {"copies", make_copy},    {"ephemerals", make_ephemeral}, {"children", make_child},
    {"kept", make_kept},      {"lists", make_list},           {"values", make_value_watch},
    {"sessions", NULL},
};

/* ---- many at once ---- */

struct jobs {
    void (*job)(long number);
    long count;
};

static void *work(void *context)
{
    const struct jobs *jobs = context;
    for (long number; (number = crowd.next++) < jobs->count;)
        jobs->job(number);
    return NULL;
}

static void run_all(void (*job)(long number), long count)
{
    struct jobs jobs = {job, count};
    pthread_t threads[THREADS];
    crowd.next = 0;
    for (int i = 0; i < THREADS; i++) {
        if (pthread_create(&threads[i], NULL, work, &jobs) != 0)
            abort();
    }
    for (int i = 0; i < THREADS; i++)
        (void)pthread_join(threads[i], NULL);
}

static void open_client(long number)
{
    const coord_client_options options = {.size = sizeof options,
                                          .connect_timeout_ms = DEADLINE_MS};
    must(coord_client_open(getenv("COORD_ENDPOINTS"), &options, &crowd.clients[number]), "connect");
}

static void open_session(long number)
{
    must(coord_session_open(crowd.clients[number % crowd.connections], &crowd.options,
                            &crowd.sessions[number]),
         "session");
}

static void make_one(long number)
{
    must(crowd.make(crowd.sessions[number % crowd.sessions_count], number), "make");
}

static void read_once(long number)
{
    coord_stat stat;
    coord_error error = coord_stat_get(crowd.sessions[number], "/", DEADLINE_MS, &stat);
    crowd.served += error == COORD_OK;
}

/* A copy is kept only while it is read. */
static void *read_copies(void *context)
{
    for (;;) {
        for (long number = 0; number < crowd.sessions_count; number++)
            (void)make_copy(crowd.sessions[number], number);
        (void)usleep(500 * 1000);
    }
    return context;
}

static bool parse(int argc, char **argv)
{
    if (argc != 6)
        return false;
    crowd.connections = strtol(argv[2], NULL, 10);
    crowd.sessions_count = strtol(argv[3], NULL, 10);
    crowd.each = strtol(argv[4], NULL, 10);
    crowd.options.ttl_ms = (uint32_t)strtol(argv[5], NULL, 10);
    crowd.options.deadline_ms = DEADLINE_MS;
    crowd.options.callback = count_jeopardy;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        crowd.make = kinds[i].make;
        if (strcmp(argv[1], kinds[i].name) == 0)
            return crowd.connections > 0 && crowd.sessions_count > 0;
    }
    return false;
}

int main(int argc, char **argv)
{
    if (!parse(argc, argv)) {
        (void)fputs("usage: crowd KIND CONNECTIONS SESSIONS EACH LEASE_MS\n", stderr);
        return 2;
    }
    crowd.clients = calloc((size_t)crowd.connections, sizeof(coord_client *));
    crowd.sessions = calloc((size_t)crowd.sessions_count, sizeof(coord_session *));
    if (crowd.clients == NULL || crowd.sessions == NULL)
        abort();
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    run_all(open_client, crowd.connections);
    run_all(open_session, crowd.sessions_count);
    if (crowd.make != NULL)
        run_all(make_one, crowd.sessions_count * crowd.each);
    pthread_t reader;
    if (crowd.make == make_copy && pthread_create(&reader, NULL, read_copies, NULL) != 0)
        abort();
    (void)puts("ready");
    for (char line[PATH_BYTES]; fgets(line, sizeof line, stdin) != NULL;) {
        crowd.served = 0;
        if (crowd.make == make_copy)
            run_all(make_one, crowd.sessions_count * crowd.each);
        run_all(read_once, crowd.sessions_count);
        (void)printf("%ld %ld\n", (long)crowd.served, atomic_exchange(&crowd.jeopardy, 0));
    }
    _exit(0); /* as a client that dies */
}
