/* outsider.c - a client whose only way into the cell is a load balancer on 127.0.0.1:PORT.
 *
 *   outsider PORT refuse|drop SESSIONS
 *
 * Connections to all other ports are refused, or get no answer. One session holds a lock, and the
 * next one waits for it and watches its node. The program then prints "waiting" and the number of
 * jeopardies so far. After each line of input, the holder writes and unlocks, the waiter has to get
 * the event and the lock, and every session reads. Any failure ends the program with 1. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <coord/coord.h>
#include <errno.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { SESSIONS_MAX = 1000, DEADLINE_MS = 40000 };

static in_port_t open_port;
static struct sockaddr_in hole; /* port 0: connections are refused */
static atomic_int jeopardies_count;
static sem_t granted, changed;
static coord_lock *lock;

int __real_connect(int fd, const struct sockaddr *to, socklen_t length);
int __wrap_connect(int fd, const struct sockaddr *to, socklen_t length);
int __wrap_connect(int fd, const struct sockaddr *to, socklen_t length)
{
    struct sockaddr_in at = {.sin_port = 0};
    if (to->sa_family == AF_INET)
        memcpy(&at, to, sizeof at);
    if (at.sin_port == open_port)
        return __real_connect(fd, to, length);
    if (to->sa_family == AF_INET && hole.sin_port != 0)
        return __real_connect(fd, (const struct sockaddr *)&hole, sizeof hole);
    errno = ECONNREFUSED;
    return -1;
}

static void need(bool good, const char *what)
{
    if (good)
        return;
    fprintf(stderr, "%s: %s\n", what, coord_error_detail());
    exit(1);
}

#define MUST(call) need((call) == COORD_OK, #call)

/* The kernel drops connection attempts while the queue of a listener is full. */
static void make_hole(void)
{
    socklen_t length = sizeof hole;
    struct sockaddr *at = (struct sockaddr *)&hole;
    int listener = socket(AF_INET, SOCK_STREAM, 0), filler = socket(AF_INET, SOCK_STREAM, 0);
    hole.sin_family = AF_INET;
    hole.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    need(bind(listener, at, length) == 0 && listen(listener, 0) == 0 &&
             getsockname(listener, at, &length) == 0 && __real_connect(filler, at, length) == 0,
         "a listener with a full queue");
}

static void on_state(void *context, coord_session *session, coord_session_state state)
{
    (void)context, (void)session;
    jeopardies_count += state != COORD_SESSION_SAFE;
}

static void on_event(void *context, const coord_event *event)
{
    (void)context, (void)event;
    sem_post(&changed);
}

static void on_grant(void *context, const coord_result *result)
{
    (void)context;
    MUST(result->error);
    lock = result->lock;
    sem_post(&granted);
}

static void await(sem_t *what, const char *name)
{
    const struct timespec until = {.tv_sec = time(NULL) + DEADLINE_MS / 1000};
    need(sem_timedwait(what, &until) == 0, name);
}

static void on_open(void *session, const coord_result *result)
{
    MUST(result->error);
    *(coord_session **)session = result->session;
    sem_post(&granted);
}

static void open_sessions(const char *port, coord_session **sessions, long count)
{
    char endpoint[32];
    coord_client *client;
    coord_client_options waiting = COORD_CLIENT_OPTIONS_INIT;
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    waiting.connect_timeout_ms = options.deadline_ms = DEADLINE_MS;
    options.callback = on_state;
    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%s", port);
    MUST(coord_client_open(endpoint, &waiting, &client));
    for (long i = 0; i < count; i++)
        MUST(coord_session_open_async(client, &options, on_open, &sessions[i]));
    for (long i = 0; i < count; i++)
        await(&granted, "a session");
}

int main(int argc, char **argv)
{
    static coord_session *sessions[SESSIONS_MAX];
    char path[32];
    coord_node *held, *wanted;
    coord_watch *watch;
    coord_stat stat;
    long count = argc == 4 ? strtol(argv[3], NULL, 10) : 0;
    need(count >= 2 && count <= SESSIONS_MAX, "usage: outsider PORT refuse|drop SESSIONS");
    open_port = htons((uint16_t)strtol(argv[1], NULL, 10));
    if (strcmp(argv[2], "drop") == 0)
        make_hole();
    sem_init(&granted, 0, 0);
    sem_init(&changed, 0, 0);
    open_sessions(argv[1], sessions, count);
    snprintf(path, sizeof path, "/outside-%s", argv[1]);
    MUST(coord_open(sessions[0], path, COORD_CREATE, DEADLINE_MS, &held));
    MUST(coord_lock_acquire(held, DEADLINE_MS, &lock));
    for (long round = 1;; round++, held = wanted) {
        coord_session *waiter = sessions[round % count];
        MUST(coord_open(waiter, path, 0, DEADLINE_MS, &wanted));
        MUST(coord_lock_acquire_async(wanted, COORD_FOREVER, on_grant, NULL));
        MUST(coord_watch_open(waiter, path, COORD_WATCH_CONTENT, on_event, NULL, DEADLINE_MS, NULL,
                              &watch));
        printf("waiting %d\n", atomic_load(&jeopardies_count));
        fflush(stdout);
        if (getchar() == EOF)
            return 0;
        MUST(coord_node_set(held, "x", 1, NULL, DEADLINE_MS, NULL));
        MUST(coord_unlock(lock, DEADLINE_MS));
        await(&changed, "the event");
        await(&granted, "the grant");
        coord_watch_close(watch);
        coord_node_close(held);
        for (long i = 0; i < count; i++)
            MUST(coord_stat_get(sessions[i], path, DEADLINE_MS, &stat));
    }
}
