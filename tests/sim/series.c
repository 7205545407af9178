/* series.c - see series.h. */
#define _GNU_SOURCE
#include "tests/sim/series.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "tests/sim/sim.h"
#include "tests/sim/zookeeper/zookeeper.h"

enum {
    JOBS_MAX = 64,
    TWICE_EVERY = 20,
    HANGS_AFTER_S = 300, /* of CPU time, so that a busy machine fails no run */
    POLL_MS = 500,
};

_Static_assert(sizeof(struct outcome) <= 4096, "one write into a pipe");

static double seconds_now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* ---- a Paxos cell ---- */

static void draw_swarm(const struct simulator *self, uint64_t seed, struct swarm *ret)
{
    swarm_draw(ret, seed);
    if (self->summarize == zookeeper_summarize)
        zookeeper_adapt_swarm(ret, seed);
}

static void run_paxos(const struct simulator *self, uint64_t seed, FILE *trace, bool hash_trace,
                      struct outcome *ret)
{
    struct sim *s = check_malloc(sizeof(*s));
    const struct journal *j = &s->journal;
    struct swarm swarm;
    draw_swarm(self, seed, &swarm);
    sim_run(s, seed, &swarm, trace, hash_trace);
    ret->verdict = j->verdict;
    ret->hash = j->hash;
    ret->trace_hash = j->trace_hash;
    ret->virtual_ns = s->now_ns;
    ret->calls = j->counts[COUNT_CALLS];
    memcpy(ret->counts, j->counts, sizeof(ret->counts));
    snprintf(ret->what, sizeof(ret->what), "%s", j->what);
    sim_release(s);
    free(s);
}

static void describe_paxos(const struct simulator *self, uint64_t seed)
{
    struct swarm swarm;
    draw_swarm(self, seed, &swarm);
    swarm_print(&swarm, stdout);
}

static void summarize_paxos(const uint64_t *counts)
{
    bool none = false;
    for (int i = 0; i < COUNT_KINDS; i++) {
        if (i == 0 || i == COUNT_FAULTS)
            printf("%s\n", i == 0 ? "faults injected by kind:" : "what happened:");
        printf("  %-36s %12" PRIu64 "\n", count_name((enum count)i), counts[i]);
    }
    for (int i = 0; i < COUNT_KINDS; i++) {
        if (counts[i] > 0)
            continue;
        printf("%s%s", none ? ", " : "never happened: ", count_name((enum count)i));
        none = true;
    }
    if (none)
        printf("\n");
}

const struct simulator paxos_simulator = {"", 0, false, run_paxos, describe_paxos, summarize_paxos};
const struct simulator zookeeper_simulator = {
    " --zookeeper", 0, false, run_paxos, describe_paxos, zookeeper_summarize};

/* ---- one run ---- */

void outcome_of(const struct simulator *simulator, uint64_t seed, bool twice, FILE *trace,
                struct outcome *ret)
{
    struct outcome second = {0};
    memset(ret, 0, sizeof(*ret));
    ret->seed = seed;
    ret->twice = twice;
    simulator->run(simulator, seed, trace, twice, ret);
    if (!twice)
        return;
    simulator->run(simulator, seed, NULL, twice, &second);
    if (second.hash != ret->hash || second.trace_hash != ret->trace_hash ||
        second.verdict != ret->verdict) {
        ret->verdict = VERDICT_SAFETY;
        snprintf(ret->what, sizeof(ret->what),
                 "two runs of this seed differ (%016" PRIx64 " and %016" PRIx64
                 ", traces %016" PRIx64 " and %016" PRIx64 "): something is not deterministic",
                 ret->hash, second.hash, ret->trace_hash, second.trace_hash);
    }
}

/* What broke, in which run, how to see it again: the last line is the command. */
static void outcome_report(const struct series *series, const struct outcome *o)
{
    printf("seed %" PRIu64 ", commit %s\n", o->seed, series->commit);
    series->simulator->describe(series->simulator, o->seed);
    printf("%s failure after %.3f s of virtual time: %s\n", verdict_text(o->verdict),
           (double)o->virtual_ns / 1e9, o->what);
    printf("%s%s --seed %" PRIu64 " --trace\n", series->program, series->simulator->flags, o->seed);
    fflush(stdout);
}

/* ---- workers ---- */

struct worker {
    pid_t pid;
    int pipe;
    uint64_t done_count; /* runs reported */
    bool ended;
    double heard_s; /* its CPU time at the last outcome */
};

/* 0 if the worker has ended. */
static double cpu_seconds(const struct worker *w)
{
    clockid_t clock;
    struct timespec t;
    if (clock_getcpuclockid(w->pid, &clock) != 0 || clock_gettime(clock, &t) != 0)
        return 0;
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static uint64_t seed_at(const struct series *series, uint64_t index)
{
    return series->seeds != NULL ? series->seeds[index] : series->first + index;
}

static void work(const struct series *series, uint32_t worker, int pipe_out, double until_s)
{
    struct outcome o;
    for (uint64_t i = worker; i < series->count; i += series->jobs) {
        if (series->seconds > 0 && seconds_now() > until_s)
            break;
        outcome_of(series->simulator, seed_at(series, i), i % TWICE_EVERY == 0, NULL, &o);
        if (write(pipe_out, &o, sizeof(o)) != (ssize_t)sizeof(o) || o.verdict != VERDICT_OK)
            break;
    }
}

static void start_worker(const struct series *series, struct worker *w, uint32_t index,
                         double until_s)
{
    int ends[2];
    if (pipe(ends) != 0) {
        perror("pipe");
        exit(VERDICT_CRASH);
    }
    fflush(stdout);
    w->pid = fork();
    if (w->pid < 0) {
        perror("fork");
        exit(VERDICT_CRASH);
    }
    if (w->pid == 0) {
        close(ends[0]);
        work(series, index, ends[1], until_s);
        exit(0);
    }
    close(ends[1]);
    w->pipe = ends[0];
    w->done_count = 0;
    w->ended = false;
    w->heard_s = 0;
}

/* True when a whole outcome came. */
static bool hear(struct worker *w, struct outcome *ret)
{
    size_t have = 0;
    while (have < sizeof(*ret)) {
        ssize_t got = read(w->pipe, (char *)ret + have, sizeof(*ret) - have);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return false;
        have += (size_t)got;
    }
    w->done_count++;
    w->heard_s = cpu_seconds(w);
    return true;
}

/* The worker is gone. True if it died of what it ran. */
static bool bury(const struct series *series, struct worker *w, uint32_t index, struct outcome *ret)
{
    int status = 0;
    w->ended = true;
    close(w->pipe);
    if (waitpid(w->pid, &status, 0) < 0 || (WIFEXITED(status) && WEXITSTATUS(status) == 0))
        return false;
    memset(ret, 0, sizeof(*ret));
    ret->seed = seed_at(series, index + w->done_count * series->jobs);
    ret->verdict = VERDICT_CRASH;
    if (WIFSIGNALED(status))
        snprintf(ret->what, sizeof(ret->what), "the run died of signal %d (%s)", WTERMSIG(status),
                 strsignal(WTERMSIG(status)));
    else
        snprintf(ret->what, sizeof(ret->what), "the run ended the process with status %d",
                 WEXITSTATUS(status));
    return true;
}

static void end_workers(struct worker *workers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (workers[i].ended)
            continue;
        kill(workers[i].pid, SIGKILL);
        waitpid(workers[i].pid, NULL, 0);
        close(workers[i].pipe);
        workers[i].ended = true;
    }
}

/* ---- the series ---- */

struct sum {
    uint64_t runs, virtual_ms, calls, fewest_calls, twice;
    uint64_t hash; /* a sum, so the order in which runs end does not matter */
    uint64_t counts[COUNT_KINDS];
    double began_s, shown_s;
    struct outcome failed; /* the first */
    bool has_failed;
};

static void add(struct sum *sum, const struct outcome *o)
{
    sum->runs++;
    sum->virtual_ms += (uint64_t)(o->virtual_ns / NS_PER_MS);
    sum->twice += o->twice;
    sum->calls += o->calls;
    sum->hash += o->hash;
    if (sum->runs == 1 || o->calls < sum->fewest_calls)
        sum->fewest_calls = o->calls;
    for (int i = 0; i < COUNT_KINDS; i++)
        sum->counts[i] += o->counts[i];
}

static void show_progress(const struct series *series, struct sum *sum, bool last)
{
    double now_s = seconds_now();
    if (series->quiet || !isatty(STDOUT_FILENO) || (!last && now_s - sum->shown_s < 0.5))
        return;
    sum->shown_s = now_s;
    printf("\r%" PRIu64 " runs, %.1f a second%s", sum->runs,
           (double)sum->runs / (now_s - sum->began_s + 1e-9), last ? "\n" : " ");
    fflush(stdout);
}

static void summarize(const struct series *series, const struct sum *sum)
{
    double took_s = seconds_now() - sum->began_s;
    printf("%" PRIu64 " runs, %.0f s of virtual time, in %.1f s (%.1f runs a second)\n", sum->runs,
           (double)sum->virtual_ms / 1e3, took_s, (double)sum->runs / took_s);
    printf("%" PRIu64 " calls of clients, at least %" PRIu64 " in each run; %" PRIu64
           " runs made twice and compared\n",
           sum->calls, sum->fewest_calls, sum->twice);
    printf("hash of all runs: %016" PRIx64 "\n", sum->hash);
    series->simulator->summarize(sum->counts);
}

/* False when nothing more is to be heard of it. */
static bool attend(const struct series *series, struct worker *w, uint32_t index, struct sum *sum)
{
    struct outcome o;
    if (hear(w, &o)) {
        add(sum, &o);
        if (o.verdict != VERDICT_OK && !sum->has_failed) {
            sum->failed = o;
            sum->has_failed = true;
        }
        return true;
    }
    if (bury(series, w, index, &o) && !sum->has_failed) {
        sum->failed = o;
        sum->has_failed = true;
    }
    return false;
}

static void check_hanging(const struct series *series, struct worker *w, uint32_t index,
                          struct sum *sum)
{
    if (w->ended || cpu_seconds(w) - w->heard_s < HANGS_AFTER_S)
        return;
    memset(&sum->failed, 0, sizeof(sum->failed));
    sum->failed.seed = seed_at(series, index + w->done_count * series->jobs);
    sum->failed.verdict = VERDICT_LIVENESS;
    snprintf(sum->failed.what, sizeof(sum->failed.what),
             "the run hangs: %d s of CPU time without an end", HANGS_AFTER_S);
    sum->has_failed = true;
}

enum verdict series_run(const struct series *asked)
{
    struct series series = *asked;
    struct worker workers[JOBS_MAX];
    struct pollfd polls[JOBS_MAX];
    struct sum sum = {.began_s = seconds_now()};
    if (series.jobs > JOBS_MAX)
        series.jobs = JOBS_MAX;
    if (series.jobs > series.count)
        series.jobs = (uint32_t)series.count;
    for (uint32_t i = 0; i < series.jobs; i++)
        start_worker(&series, &workers[i], i, sum.began_s + series.seconds);
    uint32_t left = series.jobs;
    while (left > 0 && !sum.has_failed) {
        for (uint32_t i = 0; i < series.jobs; i++)
            polls[i] = (struct pollfd){workers[i].ended ? -1 : workers[i].pipe, POLLIN, 0};
        (void)poll(polls, series.jobs, POLL_MS);
        for (uint32_t i = 0; i < series.jobs && !sum.has_failed; i++) {
            if (polls[i].revents != 0 && !attend(&series, &workers[i], i, &sum))
                left--;
            check_hanging(&series, &workers[i], i, &sum);
        }
        show_progress(&series, &sum, false);
    }
    end_workers(workers, series.jobs);
    show_progress(&series, &sum, true);
    summarize(&series, &sum);
    if (!sum.has_failed)
        return VERDICT_OK;
    outcome_report(&series, &sum.failed);
    return sum.failed.verdict;
}
