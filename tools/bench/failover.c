/* failover.c - the leader is killed between two writes; how long until the next
 * one is acknowledged. Then it is started again, and serves. Also the clients of silence.c. */
#define _GNU_SOURCE
#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <string.h>

#include "tools/bench/bench.h"

enum { BACK_MS = 30000 }; /* for the restarted server to serve */

static void write_once(const char *path)
{
    coord_error e;
    uint64_t began = clock_ns();
    while ((e = coord_set(conns[0].session, path, value, VALUE_BYTES, NULL, CALL_MS, NULL)) !=
           COORD_OK) {
        if (e == COORD_ERR_EXPIRED || clock_ns() - began > (uint64_t)CALL_MS * NS_PER_MS)
            die("no write after a kill: %s", coord_error_name(e));
        sleep_ms(AGAIN_MS);
    }
    timeline_add(clock_ns());
}

static void write_on(const char *path)
{
    uint64_t until = clock_ns() + (uint64_t)within_seconds(WRITING_MS) * NS_PER_MS;
    while (clock_ns() < until)
        write_once(path);
}

static struct servers look(uint32_t ms)
{
    struct servers now;
    uint64_t until = clock_ns() + (uint64_t)ms * NS_PER_MS;
    while (!servers_look(&now)) {
        if (clock_ns() > until)
            die("not all servers answer after %u ms", ms);
        sleep_ms(AGAIN_MS);
    }
    return now;
}

static int leader_pid(const struct servers *now)
{
    uint32_t at = 0;
    while (now->list[at].id != now->leader)
        at++;
    process_check(now->list[at].pid);
    return now->list[at].pid;
}

static uint64_t kill_leader(const char *path, uint32_t quiet_ms)
{
    struct servers now = look(BACK_MS);
    int pid = leader_pid(&now);
    sleep_ms(quiet_ms);
    uint64_t began = clock_ns();
    if (kill(pid, SIGKILL) != 0)
        die("kill: %s", strerror(errno));
    timeline_kill(began);
    write_once(path);
    uint64_t took = clock_ns() - began;
    if (options.details)
        write_on(path);
    server_restart(now.leader);
    (void)look(BACK_MS);
    sleep_ms(within_seconds(RESTARTED_MS));
    return took;
}

static void kill_leaders(bool idle)
{
    struct samples all = {.us = NULL};
    uint32_t count = count_or(KILLS_COUNT);
    char path[32];
    if (options.restart == NULL)
        die("failover needs --restart CMD to restart the killed server");
    keys_make();
    key_path(0, path);
    conns_open(1);
    for (uint32_t i = 0; i < count; i++) {
        timeline_start();
        write_on(path);
        uint64_t took =
            kill_leader(path, idle ? QUIET_MS + phase_ms(QUIET_SPREAD_MS, i, count) : 0);
        samples_add(&all, took);
        report("%s%.1f", i == 0 ? "\"each_ms\":[" : ",", (double)took / NS_PER_MS);
    }
    report("],\"ops\":%u,", count);
    if (options.details)
        report_timelines();
    report_shape(1, 1);
    report_latencies("", &all);
    samples_release(&all);
    conns_close(1);
}

void failover(void)
{
    kill_leaders(false);
}

void failover_idle(void)
{
    kill_leaders(true);
}

/* ---- a silent leader ---- */

static const char watched_path[] = "/bench/silent-value", lock_path[] = "/bench/silent-lock";
static struct {
    coord_node *holder, *waiter;
    coord_lock *held, *awaited;
    coord_watch *watch;
    sem_t told;
} silent;

static void on_event(void *context, const coord_event *event)
{
    if (event->kind == COORD_EVENT_CONTENT)
        (void)sem_post(context);
}

static int silent_prepare(void)
{
    struct servers now = look(BACK_MS);
    conns_open(SILENCE_PARTS);
    coord_node_close(node_open(conns[SILENCE_WRITER].session, watched_path));
    silent.holder = node_open(conns[SILENCE_HOLDER].session, lock_path);
    silent.waiter = node_open(conns[SILENCE_WAITER].session, lock_path);
    check(coord_lock_acquire_with(silent.holder, NULL, CALL_MS, &silent.held), "acquire");
    const coord_watch_options wanted = COORD_WATCH_OPTIONS_INIT;
    check(coord_watch_open_with(conns[SILENCE_WATCHER].session, watched_path, &wanted, on_event,
                                &silent.told, CALL_MS, NULL, &silent.watch),
          "watch");
    return leader_pid(&now);
}

static void silent_write(void)
{
    check(coord_set(conns[SILENCE_WRITER].session, watched_path, value, VALUE_BYTES, NULL, CALL_MS,
                    NULL),
          "write");
}

static void silent_release(void)
{
    check(coord_unlock(silent.held, CALL_MS), "release");
}

static void silent_acquire(void)
{
    check(coord_lock_acquire_with(silent.waiter, NULL, CALL_MS, &silent.awaited), "acquire");
}

static void silent_watch(void)
{
    if (sem_wait(&silent.told) != 0)
        die("the wait for an event was interrupted");
}

static void silent_finish(void)
{
    check(coord_unlock(silent.awaited, CALL_MS), "release");
    coord_watch_close(silent.watch);
    coord_node_close(silent.holder);
    coord_node_close(silent.waiter);
    conns_close(SILENCE_PARTS);
}

void leader_silent(void)
{
    static const struct silence_service service = {
        silent_prepare,
        {silent_write, silent_release, silent_acquire, silent_watch},
        silent_finish};
    (void)sem_init(&silent.told, 0, 0);
    silences_measure(&service);
}
