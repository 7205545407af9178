/* silence.c - stops the leader, and times a write, a waiter and a watcher.
 *
 * A stopped server answers nothing and closes no connection, like one whose machine has died.
 * A client may notice that by its next KeepAlive, so the stops are spread over one renewal period.
 */
#define _GNU_SOURCE
#include <pthread.h>
#include <signal.h>

#include "tools/bench/measure.h"

enum {
    SILENCES_COUNT = 10,
    IN_LINE_MS = 500, /* the waiter and the watcher are in place by then */
    RENEWAL_MS = 4000,
    STOPPED_MS = 5, /* until the signal has stopped all threads; it counts as waiting */
};

struct part {
    pthread_t thread;
    void (*play)(void);
    uint64_t done_ns;
    struct samples took;
};

static void *play(void *argument)
{
    struct part *p = argument;
    p->play();
    p->done_ns = clock_ns();
    return NULL;
}

static void start(struct part *p)
{
    if (pthread_create(&p->thread, NULL, play, p) != 0)
        die("cannot start a thread");
}

static void silence_once(struct part *parts, int leader_pid, uint32_t after_ms)
{
    start(&parts[SILENCE_WAITER]);
    start(&parts[SILENCE_WATCHER]);
    sleep_ms(after_ms);
    uint64_t began_ns = clock_ns();
    if (kill(leader_pid, SIGSTOP) != 0)
        die("cannot stop the leader");
    sleep_ms(STOPPED_MS);
    start(&parts[SILENCE_WRITER]);
    start(&parts[SILENCE_HOLDER]);
    for (struct part *p = parts; p < parts + SILENCE_PARTS; p++) {
        pthread_join(p->thread, NULL);
        if (p->done_ns < began_ns)
            die("a client did not wait");
        samples_add(&p->took, p->done_ns - began_ns);
    }
    (void)kill(leader_pid, SIGCONT);
}

void silences_measure(const struct silence_service *service)
{
    static const char *const prefixes[SILENCE_PARTS] = {"", "holder_", "waiter_", "watcher_"};
    struct part parts[SILENCE_PARTS];
    uint32_t count = count_or(SILENCES_COUNT);
    for (int i = 0; i < SILENCE_PARTS; i++)
        parts[i] = (struct part){.play = service->parts[i]};
    for (uint32_t i = 0; i < count; i++) {
        silence_once(parts, service->prepare(), IN_LINE_MS + phase_ms(RENEWAL_MS, i, count));
        sleep_ms(RESTARTED_MS);
        service->finish();
    }
    report("\"ops\":%u,", count);
    report_shape(SILENCE_PARTS, 1);
    for (int i = 0; i < SILENCE_PARTS; i++) {
        report_latencies(prefixes[i], &parts[i].took);
        samples_release(&parts[i].took);
    }
}
