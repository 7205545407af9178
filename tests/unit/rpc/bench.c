/* bench.c - see bench.h. */
#define _GNU_SOURCE
#include "tests/unit/rpc/bench.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "coordd/os/clock.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/support/ports.h"

enum {
    MEMBERS = 3,
    ROUND_MS = 1,
    TARGET_BYTES = 32,
};
#define SCHEME "ipv4:"

static void on_event(void *context, struct replica_event *event)
{
    struct server *s = context;
    CHECK(s->seen_count < BENCH_EVENTS_MAX);
    s->seen[s->seen_count++] = (struct seen){
        .kind = event->kind,
        .link = event->link,
        .peer = event->peer,
        .stream = event->stream,
        .length = event->bytes.length,
        .first = event->bytes.length > 0 ? event->bytes.data[0] : 0,
    };
    if (event->principal != NULL)
        (void)snprintf(s->principal, sizeof s->principal, "%s", event->principal);
    if (event->kind == REPLICA_EVENT_PEER_MESSAGE && s->peer_cpu_ms > 0) {
        s->peer_pause_ns = s->peer_served_ns == 0
                               ? INT64_MAX
                               : ns_min(s->peer_pause_ns, rpc_now_ns() - s->peer_served_ns);
        for (int64_t end_ns = clock_thread_ns() + s->peer_cpu_ms * 1000000L;
             clock_thread_ns() < end_ns;)
            continue;
        s->peer_served_ns = rpc_now_ns();
    } else if (event->kind == REPLICA_EVENT_STREAM_OPENED) {
        s->stream = event->stream;
        s->opened++;
    } else if (event->kind == REPLICA_EVENT_STREAM_CLOSED) {
        s->closed++;
    } else if (event->kind == REPLICA_EVENT_STREAM_LAGS) {
        s->lagged++;
    } else if (event->kind == REPLICA_EVENT_STREAM_DRAINED) {
        s->drained++;
    } else if (event->kind == REPLICA_EVENT_STREAM_MESSAGE) {
        s->messages++;
        if (s->message_ms > 0)
            (void)nanosleep(&(struct timespec){.tv_nsec = s->message_ms * 1000000L}, NULL);
        struct blob *copy = blob_copy(event->bytes);
        if (s->echoes)
            rpc_send_stream(s->rpc, event->stream, copy);
        blob_unref(copy);
    }
}

static void on_note(void *context, enum rpc_note note, uint32_t peer, const char *text)
{
    (void)peer;
    struct server *s = context;
    s->note = note;
    s->notes++;
    (void)snprintf(s->noted, sizeof s->noted, "%s", text);
}

uint16_t bench_port(uint32_t member)
{
    static int base;
    if (base == 0)
        base = ports_free(BENCH_NOBODY);
    CHECK(base != 0 && member >= 1 && member <= BENCH_NOBODY);
    return (uint16_t)(base + (int)member - 1);
}

const char *bench_address(uint32_t member)
{
    return bench_target(member) + strlen(SCHEME);
}

const char *bench_target(uint32_t member)
{
    static char targets[BENCH_NOBODY][TARGET_BYTES];
    char *target = targets[member - 1];
    (void)snprintf(target, TARGET_BYTES, SCHEME "127.0.0.1:%u", bench_port(member));
    return target;
}

struct cell_config bench_members(void)
{
    struct cell_config list = {.epoch = CELL_EPOCH_FIRST};
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct cell_member *m = &list.members[i];
        m->id = i + 1;
        m->role = MEMBER_VOTER;
        (void)snprintf(m->address, sizeof m->address, "%s", bench_address(m->id));
    }
    return list;
}

void server_open(struct server *s, uint32_t self, uint8_t cell)
{
    struct cell_config members = bench_members();
    server_open_with(s, self, cell, &members);
}

void server_open_with(struct server *s, uint32_t self, uint8_t cell,
                      const struct cell_config *members)
{
    server_open_as(s, cell, (struct port_options){.self = self}, members);
}

static void open_cell(struct server *s, uint32_t self, uint8_t cell, const char *name,
                      const struct cell_config *members)
{
    uint8_t id[REPLICA_CELL_ID_BYTES];
    memset(id, cell, sizeof id);
    s->cell = port_add_cell(s->port, id, name);
    s->rpc = rpc_new(s->cell, &(struct rpc_options){.self = self,
                                                    .incarnation = 1000 + self,
                                                    .members = members,
                                                    .take_event = on_event,
                                                    .take_note = on_note,
                                                    .context = s});
}

static void on_warning(void *context, const char *text)
{
    struct server *s = context;
    s->notes++;
    (void)snprintf(s->noted, sizeof s->noted, "%s", text);
}

void server_open_as(struct server *s, uint8_t cell, struct port_options port,
                    const struct cell_config *members)
{
    port.listen = cell_find(members, port.self)->address;
    port.take_warning = on_warning;
    port.context = s;
    memset(s, 0, sizeof *s);
    char why[RPC_WHY_BYTES] = "";
    uint32_t self = port.self;
    port.self = cell_seat(members, self);
    enum rpc_result result = port_new(&port, &s->port, why);
    if (result != RPC_OK)
        (void)fprintf(stderr, "server_open: %s\n", why);
    CHECK(result == RPC_OK);
    open_cell(s, self, cell, "first", members);
}

void server_open_beside(struct server *s, const struct server *first, uint32_t self, uint8_t cell,
                        const char *name)
{
    struct cell_config members = bench_members();
    memset(s, 0, sizeof *s);
    s->port = first->port;
    s->borrows_port = true;
    open_cell(s, self, cell, name, &members);
}

void server_close(struct server *s)
{
    rpc_free(s->rpc, "the test is over");
    if (!s->borrows_port)
        port_free(s->port);
    s->rpc = NULL;
    s->port = NULL;
}

enum replica_link server_link(const struct server *s, uint32_t peer)
{
    for (unsigned i = s->seen_count; i > 0; i--) {
        const struct seen *e = &s->seen[i - 1];
        if (e->kind == REPLICA_EVENT_PEER_LINK && e->peer == peer)
            return e->link;
    }
    return REPLICA_LINK_DOWN;
}

static void bench_round(struct bench *b)
{
    for (unsigned i = 0; i < b->servers_count; i++) {
        if (b->servers[i]->port != NULL)
            port_poll(b->servers[i]->port, clock_now_ns() + ms_to_ns(ROUND_MS));
    }
    for (unsigned i = 0; i < b->clients_count; i++)
        client_pump(b->clients[i]);
}

bool bench_until(struct bench *b, bool (*done)(void *context), void *context)
{
    int64_t end_ns = clock_now_ns() + ms_to_ns(BENCH_WAIT_MS_MAX);
    while (!done(context)) {
        if (clock_now_ns() > end_ns)
            return false;
        bench_round(b);
    }
    return true;
}

void bench_for_ms(struct bench *b, int ms)
{
    int64_t end_ns = clock_now_ns() + ms_to_ns(ms);
    while (clock_now_ns() < end_ns)
        bench_round(b);
}
