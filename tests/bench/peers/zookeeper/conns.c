/* conns.c - connections: opening them, waiting on them, and keeping their sessions alive.
 *
 * ZooKeeper 3.8.0 sometimes holds a reply back until its next message arrives. A client whose
 * reply is late therefore sends a ping. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "tests/bench/peers/zookeeper/load.h"

enum {
    OPENED_AT_ONCE = 32, /* below the server's listen backlog of 50 */
    LATE_MS = 100,
};

struct conn conns[LINKS_MAX];

static uint64_t ms_since(uint64_t then_ns)
{
    return (clock_ns() - then_ns) / NS_PER_MS;
}

static void must_hold(bool held)
{
    if (!held)
        die("a connection was refused or lost");
}

static bool greet(struct conn *c)
{
    struct timeval late = {.tv_usec = LATE_MS * 1000L};
    c->in.start = c->in.end = c->out.end = 0;
    c->fd = server_dial(c->server);
    ask_session(c);
    return c->fd >= 0 && setsockopt(c->fd, SOL_SOCKET, SO_RCVTIMEO, &late, sizeof late) == 0 &&
           wire_send(c);
}

static bool await_session(struct conn *c)
{
    while (!wire_session(c))
        if (!wire_receive(c) || ms_since(c->sent_ns) > PATIENCE_MS)
            return false;
    return c->session != 0;
}

bool conn_try_open(struct conn *c)
{
    return greet(c) && await_session(c);
}

void conn_open(struct conn *c, uint32_t server, uint32_t lease_ms)
{
    *c = (struct conn){.server = server, .lease_ms = lease_ms};
    must_hold(conn_try_open(c));
}

bool conn_try_reply(struct conn *c, struct reply *ret)
{
    uint64_t began = clock_ns();
    while (!wire_reply(c, ret)) {
        if (ms_since(began) >= LATE_MS && ms_since(c->sent_ns) >= LATE_MS)
            ask_ping(c);
        if (!wire_send(c) || !wire_receive(c) || ms_since(began) > PATIENCE_MS)
            return false;
    }
    return true;
}

static void check_error(const struct reply *r, int32_t tolerated)
{
    if (r->error != 0 && r->error != tolerated)
        die("a request failed with error %d", r->error);
}

struct reply conn_reply(struct conn *c, int32_t tolerated)
{
    struct reply r;
    must_hold(conn_try_reply(c, &r));
    check_error(&r, tolerated);
    return r;
}

static bool keep_alive(struct conn *c)
{
    if (ms_since(c->sent_ns) >= c->lease_ms / 3)
        ask_ping(c);
    return wire_send(c);
}

void conns_keep_alive(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        must_hold(keep_alive(&conns[i]));
}

bool conn_try_await_event(struct conn *c)
{
    struct reply none;
    while (!wire_reply(c, &none) && c->events == 0)
        if (!keep_alive(c) || !wire_receive(c))
            return false;
    return true;
}

void conn_await_event(struct conn *c)
{
    must_hold(conn_try_await_event(c));
}

static void await_close(struct conn *c)
{
    struct reply ignored; /* the server may hang up before it replies */
    (void)conn_try_reply(c, &ignored);
    (void)close(c->fd);
    free(c->in.bytes);
    free(c->out.bytes);
    samples_release(&c->latencies);
}

void conn_close(struct conn *c)
{
    ask_close(c);
    await_close(c);
}

void node_make(struct conn *c, const char *path)
{
    ask_create(c, "/bench", VALUE_BYTES, 0);
    ask_create(c, path, VALUE_BYTES, 0);
    (void)conn_reply(c, NODE_EXISTS);
    (void)conn_reply(c, NODE_EXISTS);
}

/* ---- as links ---- */

void links_open(uint32_t count)
{
    for (uint32_t first = 0; first < count; first += OPENED_AT_ONCE) {
        uint32_t end = count - first > OPENED_AT_ONCE ? first + OPENED_AT_ONCE : count;
        for (uint32_t i = first; i < end; i++) {
            conns[i] = (struct conn){.server = server_placed(i), .lease_ms = LEASE_MS};
            must_hold(greet(&conns[i]));
        }
        for (uint32_t i = first; i < end; i++)
            must_hold(await_session(&conns[i]));
        conns_keep_alive(end);
    }
}

void links_close(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        ask_close(&conns[i]);
        link_flush(i);
    }
    for (uint32_t i = 0; i < count; i++)
        await_close(&conns[i]);
}

int link_fd(uint32_t link)
{
    return conns[link].fd;
}

/* A read that sees earlier writes is a sync and a get, sent together. */
void link_ask(struct call *call)
{
    struct conn *c = &conns[call->link];
    if (call->what == READ)
        ask_sync(c, call->path);
    if (call->what == WRITE)
        ask_set(c, call->path);
    else if (call->what == MAKE)
        ask_create(c, call->path, options.value_bytes, 0);
    else
        ask_get(c, call->path, false);
    call->next = NULL;
    *(c->first == NULL ? &c->first : &c->last->next) = call;
    c->last = call;
}

void link_flush(uint32_t link)
{
    must_hold(wire_send(&conns[link]));
}

void link_receive(uint32_t link)
{
    struct conn *c = &conns[link];
    must_hold(wire_receive(c));
    for (struct reply r; wire_reply(c, &r);) {
        struct call *call = c->first;
        if (call == NULL)
            die("a reply came without a request");
        check_error(&r, call->what == MAKE ? NODE_EXISTS : 0);
        if (call->what == READ && call->progress++ == 0)
            continue; /* that was the sync */
        if ((call->what == READ || call->what == READ_STALE) && reply_number(&r) != VALUE_BYTES)
            die("%s is not what was written", call->path);
        c->first = call->next;
        flow_answered(call);
    }
}

void link_nudge(uint32_t link)
{
    ask_ping(&conns[link]);
    link_flush(link);
}
