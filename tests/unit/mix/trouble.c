/* trouble.c - what comes between the calls of a round: leaders of the cell change all the time, and
 * besides that whatever the round is for.
 *
 * The library's connections are made and broken here, in its own process: it calls connect(), and
 * finds ours. What happens meanwhile in the rest of the world is done by coordctl. */
#define _DEFAULT_SOURCE
#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/mix/mix.h"

enum {
    CALM_MS_MAX = 1200, /* between two things that are done to the cell */
    STOP_MS_MAX = 700,
    PAUSE_MS_MAX = 15, /* between two cancels, or two locks taken by force */
    CANCEL_MS = 2,
    KILL_ONE_IN = 100,
    BREAK_MS_MAX = 600,
    CUT_MS_MAX = 1500,
    CUT_MORE_MS = 1500, /* than a lease, at least */
    ROUND_MS = 1500,
    FDS_MAX = 1024,
};

static pthread_t cell_thread, session_thread, link_thread;
static atomic_bool *is_cut; /* of the mix; NULL before the first round */
static int first_port;
static pid_t outsider; /* leads since the links were cut; 0: there is none */

static bool is_servers(const struct sockaddr_storage *address)
{
    int port = 0;
    if (address->ss_family == AF_INET)
        port = ntohs(((const struct sockaddr_in *)(const void *)address)->sin_port);
    else if (address->ss_family == AF_INET6)
        port = ntohs(((const struct sockaddr_in6 *)(const void *)address)->sin6_port);
    return port >= first_port && port < first_port + CELL_MEMBERS;
}

__attribute__((visibility("default"))) int connect(int fd, const struct sockaddr *address,
                                                   socklen_t length)
{
    struct sockaddr_storage to = {0};
    memcpy(&to, address, length < sizeof to ? length : sizeof to);
    if (is_cut != NULL && atomic_load(is_cut) && is_servers(&to)) {
        errno = ECONNREFUSED;
        return -1;
    }
    return (int)syscall(SYS_connect, fd, address, length);
}

/* One in so many of the connections to servers. */
static void break_links(struct prng *p, uint64_t one_in)
{
    for (int fd = 0; fd < FDS_MAX; fd++) {
        struct sockaddr_storage peer = {0};
        socklen_t length = sizeof peer;
        if (getpeername(fd, (struct sockaddr *)&peer, &length) == 0 && is_servers(&peer) &&
            prng_chance(p, 1, one_in))
            (void)shutdown(fd, SHUT_RDWR);
    }
}

static pid_t begin_coordctl(struct mix *m, const char *const words[], size_t count)
{
    const char *arguments[12] = {COORDCTL, "--endpoints", m->cell.endpoints};
    memcpy(&arguments[3], words, count * sizeof *words);
    return child_spawn(arguments, -1);
}

#define COORDCTL_RUNS(m, ...)                             \
    begin_coordctl(m, (const char *const[]){__VA_ARGS__}, \
                   sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))

static void wait_for(pid_t pid)
{
    if (pid > 0)
        (void)waitpid(pid, NULL, 0);
}

void trouble_outsider_ends(struct mix *m)
{
    (void)m;
    if (outsider > 0) {
        (void)kill(outsider, SIGTERM);
        wait_for(outsider);
    }
    outsider = 0;
}

/* Leases run out here. In the cell they do as well, and somebody else is elected; or new leaders
 * give each session its own anew, and locks are taken away that we cannot hear of. */
static void cut(struct mix *m, struct prng *p)
{
    char leader[PATH_BYTES], lock[PATH_BYTES];
    path_of(m, "leader", 0, leader);
    int64_t end_ms = now_ms() + SHORT_LEASE_MS + CUT_MORE_MS + (int64_t)prng_below(p, CUT_MS_MAX);
    bool renews = m->round % 2 != 0;
    atomic_store(&m->cut, true);
    break_links(p, 1);
    outsider = COORDCTL_RUNS(m, "elect", leader, "--value", "outsider");
    while (now_ms() < end_ms) {
        sleep_ms((int)prng_below(p, CUT_MS_MAX));
        if (!renews)
            continue;
        wait_for(COORDCTL_RUNS(m, "step-down"));
        path_of(m, "lock", (int)prng_below(p, LOCKS), lock);
        wait_for(COORDCTL_RUNS(m, "unlock", "--force", "--wait", "100ms", lock));
    }
    atomic_store(&m->cut, false);
}

static void *trouble_links(void *context)
{
    struct mix *m = context;
    struct prng p;
    prng_init(&p, m->seed + m->round * 3);
    while ((m->trouble & TROUBLE_BREAKS) != 0 && !atomic_load(&m->over)) {
        sleep_ms((int)prng_below(&p, BREAK_MS_MAX));
        break_links(&p, 2);
    }
    return NULL;
}

static void use_force(struct mix *m, struct prng *p)
{
    char path[PATH_BYTES];
    int victim = (int)prng_below(p, SESSIONS);
    path_of(m, "lock", (int)prng_below(p, LOCKS), path);
    if (!prng_chance(p, 1, KILL_ONE_IN)) {
        sane(m, "force", coord_unlock_force(m->judge, path, 1000));
    } else if (!atomic_exchange(&m->ended[victim], true)) {
        uint64_t id = coord_session_id(m->sessions[victim]);
        sane(m, "a kill", coord_session_kill(m->judge, id, 1000));
    }
}

/* So that some of them come between two steps of a call. */
static void cancel_often(coord_session *session)
{
    for (int64_t end_ms = now_ms() + CANCEL_MS; now_ms() < end_ms;)
        coord_session_cancel(session);
}

static void *trouble_sessions(void *context)
{
    struct mix *m = context;
    struct prng p;
    prng_init(&p, m->seed + m->round * 3 + 1);
    while ((m->trouble & (TROUBLE_CANCELS | TROUBLE_FORCE)) != 0 && !atomic_load(&m->over)) {
        sleep_ms((int)prng_below(&p, PAUSE_MS_MAX));
        if ((m->trouble & TROUBLE_CANCELS) != 0)
            cancel_often(m->sessions[prng_below(&p, SESSIONS)]);
        if ((m->trouble & TROUBLE_FORCE) != 0)
            use_force(m, &p);
    }
    return NULL;
}

static void *trouble_cell(void *context)
{
    struct mix *m = context;
    struct prng p;
    prng_init(&p, m->seed + m->round * 3 + 2);
    while (!atomic_load(&m->over)) {
        sleep_ms((int)prng_below(&p, CALM_MS_MAX));
        if (atomic_load(&m->cut)) /* cut() has leaders change, or not */
            continue;
        if (prng_chance(&p, 2, 3)) {
            sane(m, "a hand-over", coord_step_down(m->judging, 0, 1000));
            continue;
        }
        uint32_t member = 1 + (uint32_t)prng_below(&p, CELL_MEMBERS);
        cell_signal(&m->cell, member, SIGSTOP);
        sleep_ms((int)prng_below(&p, STOP_MS_MAX));
        cell_signal(&m->cell, member, SIGCONT);
    }
    return NULL;
}

void trouble_begin(struct mix *m)
{
    first_port = m->cell.port;
    is_cut = &m->cut;
    if (pthread_create(&cell_thread, NULL, trouble_cell, m) != 0 ||
        pthread_create(&session_thread, NULL, trouble_sessions, m) != 0 ||
        pthread_create(&link_thread, NULL, trouble_links, m) != 0)
        wrong(m, "there is no thread for trouble");
}

/* The outsider ends with the thread that started it, so this is not one of the others. */
void trouble_lasts(struct mix *m)
{
    struct prng p;
    prng_init(&p, m->seed + m->round);
    sleep_ms(ROUND_MS);
    if ((m->trouble & TROUBLE_CUT) != 0) {
        cut(m, &p);
        sleep_ms(ROUND_MS);
    }
    atomic_store(&m->over, true);
    (void)pthread_join(link_thread, NULL);
    (void)pthread_join(session_thread, NULL);
    (void)pthread_join(cell_thread, NULL);
}
