/* flow.c - writes, reads and new nodes, from one thread. The answer to a call begins the next
 * one, until the time is up or enough calls have begun. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "tests/bench/peers/common/peer.h"

enum { READY_MAX = 256, NUDGE_MS = 20, ALTERNATING_INFLIGHT = 100 };

struct plan {
    enum operation what;
    uint32_t clients, inflight;
    void (*name)(struct call *call); /* chooses its path */
    double seconds;                  /* used if count is 0 */
    uint32_t count, pause_ms;
    bool alternates;   /* every second call is a write */
    bool first_writes; /* the first link writes, and only its latencies count */
};

static struct {
    struct plan plan;
    int poller;
    uint64_t until_ns, heard_ns, nudged_ns;
    uint32_t begun, running;
    struct samples latencies;
} flow;

static void any_key(struct call *call)
{
    key_path((uint32_t)rand_r(&call->random) % KEYS, call->path);
}

static void first_key(struct call *call)
{
    key_path(0, call->path);
}

static void next_key(struct call *call)
{
    key_path(flow.begun, call->path);
}

static void next_folder(struct call *call)
{
    (void)snprintf(call->path, sizeof call->path, "/bench%s", flow.begun == 0 ? "" : "/nodes");
}

static void next_node(struct call *call)
{
    (void)snprintf(call->path, sizeof call->path, "/bench/nodes/%u", flow.begun);
}

static void begin(struct call *call)
{
    if (flow.plan.pause_ms > 0)
        sleep_ms(flow.plan.pause_ms);
    call->began_ns = clock_ns();
    if (flow.plan.count > 0 ? flow.begun == flow.plan.count : call->began_ns > flow.until_ns)
        return;
    flow.plan.name(call);
    bool writes = (flow.plan.alternates && flow.begun % 2 == 1) ||
                  (flow.plan.first_writes && call->link == 0);
    call->what = writes ? WRITE : flow.plan.what;
    flow.begun++;
    flow.running++;
    call->progress = 0;
    link_ask(call);
}

void flow_answered(struct call *call)
{
    if (call->paced) {
        steady_answered(call->began_ns);
        free(call);
        return;
    }
    if (!flow.plan.first_writes || call->link == 0)
        samples_add(&flow.latencies, clock_ns() - call->began_ns);
    flow.running--;
    begin(call);
}

static void poll_links(uint32_t count)
{
    flow.poller = epoll_create1(EPOLL_CLOEXEC);
    flow.heard_ns = flow.nudged_ns = clock_ns();
    for (uint32_t link = 0; link < count; link++) {
        struct epoll_event event = {.events = EPOLLIN, .data.u32 = link};
        if (epoll_ctl(flow.poller, EPOLL_CTL_ADD, link_fd(link), &event) != 0)
            die("cannot poll a connection");
    }
}

static void receive(uint32_t timeout_ns)
{
    struct epoll_event ready[READY_MAX];
    int count = epoll_pwait2(flow.poller, ready, READY_MAX,
                             &(struct timespec){.tv_nsec = timeout_ns}, NULL);
    for (int i = 0; i < count; i++) {
        link_receive(ready[i].data.u32);
        link_flush(ready[i].data.u32);
    }
    uint64_t now = clock_ns();
    if (count > 0)
        flow.heard_ns = flow.nudged_ns = now;
    if (now > flow.heard_ns + (uint64_t)PATIENCE_MS * NS_PER_MS ||
        now > flow.until_ns + 600ULL * NS_PER_S)
        die("some calls got no answer");
    if (now < flow.nudged_ns + (uint64_t)NUDGE_MS * NS_PER_MS)
        return;
    flow.nudged_ns = now;
    for (uint32_t i = 0; i < flow.plan.clients && i < servers_count(); i++)
        link_nudge(i);
}

/* Leaves the calls' latencies in flow.latencies. */
static void drive(struct plan plan)
{
    struct call *calls = allocate(plan.inflight, sizeof *calls);
    poll_links(plan.clients);
    samples_release(&flow.latencies);
    flow.plan = plan;
    flow.begun = 0;
    flow.until_ns = clock_ns() + (uint64_t)(plan.seconds * NS_PER_S);
    for (uint32_t link = 0; link < plan.clients; link++) {
        for (uint32_t i = link; i < plan.inflight; i += plan.clients) {
            calls[i] = (struct call){.link = link, .random = i + 1};
            begin(&calls[i]);
        }
        link_flush(link);
    }
    while (flow.running > 0)
        receive(NUDGE_MS * NS_PER_MS);
    (void)close(flow.poller);
    free(calls);
}

static void make(void (*name)(struct call *), uint32_t count, uint32_t clients, uint32_t inflight)
{
    drive((struct plan){MAKE, clients, inflight, name, .count = count});
}

static void open_with_keys(uint32_t clients)
{
    links_open(clients);
    if (peer.has_keys)
        return;
    make(next_folder, 1, 1, 1);
    make(next_key, KEYS, 1, MADE_AT_ONCE);
}

static void measure(struct plan plan)
{
    struct plan lead_in = plan;
    lead_in.seconds = LEAD_IN_MS / 1000.0;
    lead_in.count = plan.count > 0 ? LATENCY_UNCOUNTED : 0;
    lead_in.pause_ms = 0;
    drive(lead_in);
    meter_start();
    drive(plan);
    meter_stop(flow.begun, true);
    report_shape(plan.clients, plan.inflight);
    report_latencies("", &flow.latencies);
    links_close(plan.clients);
}

void many(enum operation what, uint32_t clients, uint32_t inflight)
{
    open_with_keys(clients);
    measure((struct plan){what, clients, inflight, any_key, .seconds = options.seconds});
}

void alternating(void)
{
    open_with_keys(1);
    measure((struct plan){READ_STALE, 1, ALTERNATING_INFLIGHT, any_key, .seconds = options.seconds,
                          .alternates = true});
}

void beside_readers(void)
{
    open_with_keys(READERS + 1);
    measure((struct plan){READ_STALE, READERS + 1, READERS + 1, any_key, .seconds = options.seconds,
                          .first_writes = true});
}

void one_by_one(enum operation what, uint32_t count, uint32_t pause_ms)
{
    open_with_keys(1);
    measure((struct plan){what, 1, 1, first_key, .count = count, .pause_ms = pause_ms});
}

/* Runs each operation with full and with shallow queues, which take different paths in a JVM. */
void warm_up(void)
{
    enum { CLIENTS = 10, TURN_S = 5 };
    static const struct plan plans[] = {
        /* with their shares of a turn */
        {WRITE, CLIENTS, 1000, any_key, .seconds = 0.4},
        {READ, CLIENTS, 1000, any_key, .seconds = 0.15},
        {READ_STALE, CLIENTS, 1000, any_key, .seconds = 0.15},
        {WRITE, CLIENTS, CLIENTS, any_key, .seconds = 0.15},
        {READ, CLIENTS, CLIENTS, any_key, .seconds = 0.15},
    };
    uint32_t turns = (uint32_t)(options.warmup_s / TURN_S) + 1;
    open_with_keys(CLIENTS);
    for (uint32_t turn = 0; turn < turns; turn++)
        for (size_t i = 0; i < sizeof plans / sizeof plans[0]; i++) {
            struct plan plan = plans[i];
            plan.seconds *= options.warmup_s / turns;
            drive(plan);
        }
    links_close(CLIENTS);
}

void make_nodes(uint32_t count)
{
    links_open(MAKERS);
    make(next_folder, 2, 1, 1);
    uint64_t before_kib = servers_rss_kib();
    meter_start();
    make(next_node, count, MAKERS, MAKERS * MADE_AT_ONCE);
    sleep_ms(REST_MS);
    meter_stop(flow.latencies.count, false);
    report_shape(MAKERS, MAKERS * MADE_AT_ONCE);
    report("\"nodes\":%u,\"servers_bytes_per_node\":%.0f,", count,
           ((double)servers_rss_kib() - (double)before_kib) * 1024 / count);
    links_close(MAKERS);
}

void fill(void)
{
    links_open(1);
    make(next_folder, 2, 1, 1);
    make(next_node, count_or(KEYS), 1, FILLED_AT_ONCE);
    links_close(1);
}

void make_keys(uint32_t count)
{
    open_with_keys(MAKERS);
    make(next_key, count, MAKERS, MAKERS * MADE_AT_ONCE);
    links_close(MAKERS);
    sleep_ms(REST_MS);
}

static void write_due(uint32_t client, uint32_t key, uint64_t due_ns)
{
    struct call *call = allocate(1, sizeof *call);
    *call = (struct call){.what = WRITE, .link = client, .paced = true, .began_ns = due_ns};
    key_path(key, call->path);
    link_ask(call);
    link_flush(client);
    if (client % 10 == 0) /* a generator that is behind must not leave answers unread */
        receive(0);
}

void steady(uint32_t per_second)
{
    flow.plan.clients = STEADY_CLIENTS;
    flow.until_ns = clock_ns() + (uint64_t)(options.seconds * NS_PER_S);
    links_open(STEADY_CLIENTS);
    poll_links(STEADY_CLIENTS);
    steady_measure(&(struct steady_service){write_due, receive}, per_second);
    (void)close(flow.poller);
    links_close(STEADY_CLIENTS);
}
