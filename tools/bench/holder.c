/* holder.c - kills a process that holds a lock, and times how long the next in line waits.
 *
 * The holder is this program again, with the workload HOLDER_WORKLOAD. The wait depends on when
 * it last renewed its lease, so the kills are spread over one renewal period. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/bench/measure.h"

enum { LIVES_MS = 100 }; /* at least: the successor is in line by then */

struct holder {
    pid_t pid;
    uint32_t lease_ms, lives_ms;
    _Atomic uint64_t killed_ns;
};

void holder_announce(uint32_t lease_ms)
{
    /* The write fails if the parent died before the prctl. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 ||
        write(STDOUT_FILENO, &lease_ms, sizeof lease_ms) != (ssize_t)sizeof lease_ms)
        die("nobody waits for the holder");
}

/* Returns when it holds the lock. */
static void holder_start(struct holder *h)
{
    char workload[] = HOLDER_WORKLOAD;
    size_t count = 0;
    while (options.arguments[count] != NULL)
        count++;
    char **arguments = allocate(count + 1, sizeof *arguments);
    memcpy(arguments, options.arguments, count * sizeof *arguments);
    arguments[count - 1] = workload;
    posix_spawn_file_actions_t actions;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0 || posix_spawn_file_actions_init(&actions) != 0 ||
        posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO) != 0 ||
        posix_spawn(&h->pid, "/proc/self/exe", &actions, NULL, arguments, environ) != 0)
        die("cannot start a holder");
    (void)posix_spawn_file_actions_destroy(&actions);
    free(arguments);
    (void)close(ends[1]);
    if (read(ends[0], &h->lease_ms, sizeof h->lease_ms) != (ssize_t)sizeof h->lease_ms)
        die("the holder did not get the lock");
    (void)close(ends[0]);
}

static void *kill_later(void *argument)
{
    struct holder *h = argument;
    sleep_ms(h->lives_ms);
    atomic_store(&h->killed_ns, clock_ns());
    if (kill(h->pid, SIGKILL) != 0)
        die("cannot kill the holder");
    return NULL;
}

void holders_kill(uint64_t (*succeed)(void))
{
    struct samples all = {.us = NULL};
    uint32_t count = count_or(HOLDERS_COUNT), lease_ms = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct holder h = {.pid = 0};
        pthread_t killer;
        holder_start(&h);
        lease_ms = h.lease_ms;
        h.lives_ms = LIVES_MS + phase_ms(lease_ms / 3, i, count);
        if (pthread_create(&killer, NULL, kill_later, &h) != 0)
            die("cannot start a thread");
        uint64_t held_ns = succeed();
        pthread_join(killer, NULL);
        (void)waitpid(h.pid, NULL, 0);
        if (held_ns < atomic_load(&h.killed_ns))
            die("two holders at once");
        samples_add(&all, held_ns - atomic_load(&h.killed_ns));
    }
    report("\"ops\":%u,\"lease_ms\":%u,", count, lease_ms);
    report_shape(2, 1);
    report_latencies("", &all);
    samples_release(&all);
}
