/* overload.c - far more than a cell can bear, and those who only want to live on.
 *
 *   overload load SESSIONS SECONDS   every session has as much under way as it may,
 *                                    small and large writes and reads, all the time; half
 *                                    of the calls are patient, the others hasty
 *   overload live SESSIONS           sessions that do nothing, one that holds a lock, and
 *                                    one that writes, reads, locks and unlocks now and then,
 *                                    until standard input ends
 *
 * Both print `ready`, and at the end NAME VALUE for each thing that was counted; the load
 * says `throttled` as soon as a call was told so. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    CLIENTS = 4, /* of the load: connections, and threads that serve them */
    SLOTS = COORD_ASYNC_MAX,
    HASTE_MS = 1000,
    PATIENCE_MS = 60000,
    TTL_MS = 6000,
    KEYS = 1000,
    SMALL_BYTES = 100,
    LARGE_BYTES = 16 * 1024,
    LARGE_EVERY = 64,
    TRY_EVERY_MS = 50,
    PAUSE_MS = 20,
    PATH_BYTES = 64,
    ERRORS_MAX = 32,
    WRITES_OF_FOUR = 3,
};

static void check(const char *what, coord_error error)
{
    if (error == COORD_OK)
        return;
    fprintf(stderr, "overload: %s: %s (%s)\n", what, coord_error_name(error), coord_error_detail());
    exit(2);
}

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void say(const char *name, long long value)
{
    printf("%s %lld\n", name, value);
    fflush(stdout);
}

static void ready(void)
{
    puts("ready");
    fflush(stdout);
}

/* ---- sessions ---- */

static _Atomic long jeopardies, expired;

static void state_changed(void *context, coord_session *session, coord_session_state state)
{
    (void)context;
    (void)session;
    jeopardies += state == COORD_SESSION_JEOPARDY;
    expired += state == COORD_SESSION_EXPIRED;
}

static coord_client *open_client(void)
{
    coord_client *client;
    check("client", coord_client_open(getenv("COORD_ENDPOINTS"), NULL, &client));
    return client;
}

static coord_session *open_session(coord_client *client)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_session *session;
    options.ttl_ms = TTL_MS;
    options.callback = state_changed;
    options.deadline_ms = PATIENCE_MS;
    check("session", coord_session_open(client, &options, &session));
    return session;
}

static void key_path(unsigned number, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "/load/%u", number % KEYS);
}

static void say_sessions(void)
{
    say("jeopardies", jeopardies);
    say("expired", expired);
}

/* ---- the load ---- */

struct slot {
    coord_session *session;
    unsigned random;
    bool patient;
    struct slot *next; /* in turned_away */
};

static char content[LARGE_BYTES];
static _Atomic int64_t until_ms;
static _Atomic long under_way, outcomes[2][ERRORS_MAX]; /* of the hasty, of the patient */
/* A connection was given up with a refusal on its way, and the resent write came behind later
 * ones. The cell answers that at once with MAYBE_APPLIED. */
static _Atomic long passed_over;

/* Of whom the library took nothing: it has too much under way still. They try again later,
 * as an application would. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct slot *turned_away;

static void begin(struct slot *slot);

static void done(void *context, const coord_result *result)
{
    struct slot *slot = context;
    if (result->error == COORD_ERR_MAYBE_APPLIED && strstr(result->detail, "was skipped") != NULL)
        passed_over++;
    else
        outcomes[slot->patient][result->error]++;
    begin(slot);
}

static void begin(struct slot *slot)
{
    char path[PATH_BYTES];
    unsigned draw = (unsigned)rand_r(&slot->random);
    size_t length = draw / KEYS % LARGE_EVERY == 0 ? LARGE_BYTES : SMALL_BYTES;
    coord_error e;

    int64_t call_ms = slot->patient ? PATIENCE_MS : HASTE_MS;

    if (now_ms() > until_ms) {
        under_way--;
        return;
    }
    key_path(draw, path);
    if (draw / KEYS / LARGE_EVERY % 4 < WRITES_OF_FOUR)
        e = coord_set_async(slot->session, path, content, length, NULL, call_ms, done, slot);
    else
        e = coord_get_async(slot->session, path, call_ms, done, slot);
    if (e != COORD_ERR_THROTTLED) {
        check("begin", e);
        return;
    }
    pthread_mutex_lock(&mutex);
    slot->next = turned_away;
    turned_away = slot;
    pthread_mutex_unlock(&mutex);
}

static void begin_again(void)
{
    pthread_mutex_lock(&mutex);
    struct slot *slot = turned_away, *next;
    turned_away = NULL;
    pthread_mutex_unlock(&mutex);
    for (; slot != NULL; slot = next) {
        next = slot->next;
        begin(slot);
    }
}

static void make_keys(coord_session *session)
{
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    char path[PATH_BYTES];
    options.flags = COORD_CREATE | COORD_PARENTS;
    for (unsigned i = 0; i < KEYS; i++) {
        key_path(i, path);
        check(path, coord_set(session, path, content, SMALL_BYTES, &options, PATIENCE_MS, NULL));
    }
}

static void say_outcomes(const char *who, bool patient)
{
    for (int i = 0; i < ERRORS_MAX; i++)
        if (outcomes[patient][i] > 0)
            printf("%s_%s %ld\n", who, coord_error_name((coord_error)i), outcomes[patient][i]);
}

static void load(unsigned sessions, long seconds)
{
    struct slot *slots = calloc((size_t)sessions * SLOTS, sizeof *slots);
    coord_client *clients[CLIENTS];
    coord_session *opened;

    memset(content, 'x', sizeof content);
    for (int i = 0; i < CLIENTS; i++)
        clients[i] = open_client();
    for (unsigned i = 0; i < sessions; i++) {
        opened = open_session(clients[i % CLIENTS]);
        if (i == 0)
            make_keys(opened);
        for (unsigned j = 0; j < SLOTS; j++)
            slots[i * SLOTS + j] =
                (struct slot){.session = opened, .random = i * SLOTS + j, .patient = j % 2 == 0};
    }
    ready();
    under_way = (long)sessions * SLOTS;
    until_ms = now_ms() + 1000 * seconds;
    for (unsigned i = 0; i < sessions * SLOTS; i++)
        begin(&slots[i]);
    for (bool told = false; under_way > 0; begin_again()) {
        usleep(PAUSE_MS * 1000);
        if (!told && outcomes[false][COORD_ERR_THROTTLED] > 0) {
            told = true;
            puts("throttled");
            fflush(stdout);
        }
    }
    say_outcomes("patient", true);
    say_outcomes("hasty", false);
    say("passed_over", passed_over);
    for (unsigned i = 0; i < sessions; i++)
        coord_session_close(slots[i * SLOTS].session, PATIENCE_MS);
    say_sessions();
    for (int i = 0; i < CLIENTS; i++)
        coord_client_close(clients[i]);
    free(slots);
}

/* ---- those who live on ---- */

static atomic_bool over;

static void *wait_for_end(void *nothing)
{
    char c;
    while (read(STDIN_FILENO, &c, 1) > 0)
        continue;
    over = true;
    return nothing;
}

static coord_lock *lock(coord_session *session, const char *path, coord_node **ret_node)
{
    coord_lock *held;
    check(path, coord_open(session, path, COORD_CREATE, PATIENCE_MS, ret_node));
    check(path, coord_lock_acquire(*ret_node, PATIENCE_MS, &held));
    return held;
}

static void unlock(coord_lock *held, coord_node *node)
{
    check("unlock", coord_unlock(held, PATIENCE_MS));
    coord_node_close(node);
}

static void live(unsigned sessions)
{
    coord_client *client = open_client();
    coord_session *holder = open_session(client), *busy = open_session(client);
    coord_node *node, *other;
    coord_lock *held = lock(holder, "/held", &node);
    int64_t safe_ms_least = TTL_MS, longest_ms = 0;
    long tries = 0, lost = 0;
    pthread_t thread;

    for (unsigned i = 0; i < sessions; i++)
        (void)open_session(client);
    pthread_create(&thread, NULL, wait_for_end, NULL);
    ready();
    for (; !over; tries++) {
        int64_t began_ms = now_ms(), safe_ms = coord_lock_safe_ms(held);
        void *got;
        size_t length;
        safe_ms_least = safe_ms < safe_ms_least ? safe_ms : safe_ms_least;
        lost += safe_ms == 0;
        coord_lock *brief = lock(busy, "/other", &other);
        unlock(brief, other);
        check("set", coord_set(busy, "/other", "x", 1, NULL, PATIENCE_MS, NULL));
        check("get", coord_get(busy, "/other", PATIENCE_MS, &got, &length, NULL));
        coord_free(got);
        int64_t took_ms = now_ms() - began_ms;
        longest_ms = took_ms > longest_ms ? took_ms : longest_ms;
        usleep(TRY_EVERY_MS * 1000);
    }
    pthread_join(thread, NULL);
    say("tries", tries);
    say("longest_ms", longest_ms);
    say("lost", lost);
    say("safe_ms_least", safe_ms_least);
    say_sessions();
    unlock(held, node);
    coord_client_close(client);
}

int main(int argc, char **argv)
{
    if (getenv("COORD_ENDPOINTS") != NULL && argc == 4 && strcmp(argv[1], "load") == 0) {
        load((unsigned)strtoul(argv[2], NULL, 10), strtol(argv[3], NULL, 10));
    } else if (getenv("COORD_ENDPOINTS") != NULL && argc == 3 && strcmp(argv[1], "live") == 0) {
        live((unsigned)strtoul(argv[2], NULL, 10));
    } else {
        fputs("usage: COORD_ENDPOINTS=... overload load SESSIONS SECONDS | live SESSIONS\n",
              stderr);
        return 2;
    }
    return 0;
}
