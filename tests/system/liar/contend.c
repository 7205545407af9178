/* contend.c - many sessions contend for one lock, and one more watches what they do.
 *
 *   contend COUNT ROUNDS
 *
 * Each contender takes /contended/lock ROUNDS times; with 0, until standard input ends. Inside, it
 * reads /contended/counter and writes the next number. The exit status is 0 only if never two were
 * inside, every read gave the last write, every sequencer was new, and the watcher was told of each
 * write once and in order. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define LOCK    "/contended/lock"
#define COUNTER "/contended/counter"

enum { CALL_MS = 120000, TTL_MS = 60000, COUNT_MAX = 200, WRITES_MAX = 100000 };

static coord_client *client;
static atomic_ulong rounds;
static pthread_barrier_t start;
static atomic_uint inside, written_count, told_count;
static uint64_t written[WRITES_MAX], told[WRITES_MAX]; /* revisions */
static _Atomic uint64_t last_generation;

static void require(bool holds, const char *what)
{
    if (holds)
        return;
    (void)fprintf(stderr, "contend: WRONG: %s\n", what);
    _Exit(1);
}

static void check(const char *what, coord_error error)
{
    if (error == COORD_OK)
        return;
    (void)fprintf(stderr, "contend: %s: %s (%s)\n", what, coord_error_text(error),
                  coord_error_detail());
    _Exit(2);
}

static coord_session *open_session(void)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_session *session = NULL;
    options.ttl_ms = TTL_MS;
    options.deadline_ms = CALL_MS;
    check("session", coord_session_open(client, &options, &session));
    return session;
}

static uint64_t put(coord_session *session, unsigned number)
{
    char text[16];
    coord_stat stat;
    int length = snprintf(text, sizeof text, "%u", number);
    check("put", coord_set(session, COUNTER, text, (size_t)length, NULL, CALL_MS, &stat));
    return stat.modified_revision;
}

/* The generation is the fourth field of a sequencer. */
static uint64_t generation_of(const char *sequencer)
{
    for (int i = 0; i < 3; i++) {
        sequencer = strchr(sequencer, ':');
        require(sequencer != NULL, "a sequencer is malformed");
        sequencer++;
    }
    return strtoull(sequencer, NULL, 10);
}

static void work(coord_session *session, const coord_lock *lock)
{
    uint64_t generation = generation_of(coord_lock_sequencer(lock));
    void *content = NULL;
    size_t length;
    char expected[16];
    require(++inside == 1, "two contenders are inside");
    require(atomic_exchange(&last_generation, generation) < generation, "a sequencer is not new");
    check("get", coord_get(session, COUNTER, CALL_MS, &content, &length, NULL));
    (void)snprintf(expected, sizeof expected, "%u", written_count);
    require(strcmp(content, expected) == 0, "a read did not give the last write");
    coord_free(content);
    written[written_count] = put(session, written_count + 1);
    written_count++;
    inside--;
}

static void *contend(void *unused)
{
    coord_session *session = open_session();
    coord_node *node = NULL;
    check("open", coord_open(session, LOCK, COORD_CREATE, CALL_MS, &node));
    (void)pthread_barrier_wait(&start);
    for (unsigned long i = 0; i < rounds; i++) {
        coord_lock *lock = NULL;
        check("lock", coord_lock_acquire(node, COORD_FOREVER, &lock));
        work(session, lock);
        check("unlock", coord_unlock(lock, CALL_MS));
    }
    coord_node_close(node);
    check("close", coord_session_close(session, CALL_MS));
    return unused;
}

static void on_event(void *context, const coord_event *event)
{
    char expected[16];
    (void)context;
    (void)snprintf(expected, sizeof expected, "%u", told_count + 1);
    require(event->kind == COORD_EVENT_CONTENT && told_count < WRITES_MAX, "an event is no write");
    require(event->value == NULL || strcmp(event->value, expected) == 0,
            "an event has a wrong value");
    told[told_count] = event->revision;
    told_count++;
}

int main(int argc, char **argv)
{
    unsigned long count = argc == 3 ? strtoul(argv[1], NULL, 10) : 0;
    pthread_t threads[COUNT_MAX];
    coord_watch *watch = NULL;
    coord_node *node = NULL;
    rounds = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
    require(count > 0 && count <= COUNT_MAX && rounds <= WRITES_MAX / count,
            "contend COUNT ROUNDS");
    check("client", coord_client_open(getenv("COORD_ENDPOINTS"), NULL, &client));
    coord_session *watcher = open_session();
    check("open", coord_open(watcher, COUNTER, COORD_CREATE | COORD_PARENTS, CALL_MS, &node));
    (void)put(watcher, 0);
    check("watch", coord_watch_open(watcher, COUNTER, COORD_WATCH_CONTENT | COORD_WATCH_VALUE,
                                    on_event, NULL, CALL_MS, NULL, &watch));
    bool endless = rounds == 0;
    if (endless)
        rounds = WRITES_MAX / count - 1;
    require(pthread_barrier_init(&start, NULL, (unsigned)count) == 0, "no barrier");
    for (unsigned long i = 0; i < count; i++)
        require(pthread_create(&threads[i], NULL, contend, NULL) == 0, "no thread");
    while (endless && getchar() != EOF)
        continue;
    if (endless)
        rounds = 0;
    for (unsigned long i = 0; i < count; i++)
        (void)pthread_join(threads[i], NULL);
    /* The event of one more write shows that no other is on its way. */
    written[written_count] = put(watcher, written_count + 1);
    for (int ms = 0; told_count <= written_count && ms < CALL_MS; ms++)
        (void)nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    require(told_count == written_count + 1 &&
                memcmp(told, written, told_count * sizeof *told) == 0,
            "the events are not the writes");
    coord_watch_close(watch);
    coord_node_close(node);
    check("close", coord_session_close(watcher, CALL_MS));
    coord_client_close(client);
    (void)printf("%lu contenders held the lock %u times, never two at once; the watcher saw each "
                 "write once, in order\n",
                 count, written_count);
    return 0;
}
