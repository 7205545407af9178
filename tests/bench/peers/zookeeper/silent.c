/* silent.c - the clients of tools/bench/silence.c.
 *
 * They are at a follower, which spares them their own timeout. It hangs up when it has lost its
 * leader, and takes them back after the election. */
#define _GNU_SOURCE
#include <unistd.h>

#include "tests/bench/peers/zookeeper/load.h"

/* The second stands for the node of the waiter's predecessor in the lock recipe. */
static const char watched_path[] = "/bench/silent-value", held_path[] = "/bench/silent-held";

static void come_back(struct conn *c)
{
    uint64_t until_ns = clock_ns() + (uint64_t)PATIENCE_MS * NS_PER_MS;
    do {
        if (c->session == 0 || clock_ns() > until_ns)
            die("a session did not survive the election");
        (void)close(c->fd);
        sleep_ms(AGAIN_MS);
    } while (!conn_try_open(c));
}

static struct reply insist(struct conn *c, void (*ask)(struct conn *, const char *),
                           const char *path)
{
    struct reply r;
    for (ask(c, path); !conn_try_reply(c, &r) || (r.error != 0 && r.error != NO_NODE); ask(c, path))
        come_back(c);
    return r;
}

static void ask_watch(struct conn *c, const char *path)
{
    c->events = 0;
    ask_get(c, path, true);
}

/* Until the empty node is written or deleted. */
static void await_change(struct conn *c, const char *path)
{
    for (;; come_back(c)) {
        struct reply r = insist(c, ask_watch, path);
        if (r.error == NO_NODE || reply_number(&r) == VALUE_BYTES || conn_try_await_event(c))
            return;
    }
}

static int prepare(void)
{
    uint32_t leader = server_leading();
    for (int i = 0; i < SILENCE_PARTS; i++)
        conn_open(&conns[i], leader % servers_count() + 1, LEASE_MS);
    struct conn *holder = &conns[SILENCE_HOLDER];
    ask_create(holder, "/bench", 0, 0);
    (void)conn_reply(holder, NODE_EXISTS);
    ask_create(holder, watched_path, 0, EPHEMERAL);
    (void)conn_reply(holder, 0);
    ask_create(holder, held_path, 0, EPHEMERAL);
    (void)conn_reply(holder, 0);
    process_named(server_pid(leader), "java");
    return server_pid(leader);
}

static void write_value(void)
{
    (void)insist(&conns[SILENCE_WRITER], ask_set, watched_path);
}

static void release(void)
{
    (void)insist(&conns[SILENCE_HOLDER], ask_delete, held_path);
}

static void acquire(void)
{
    await_change(&conns[SILENCE_WAITER], held_path);
}

static void watch(void)
{
    await_change(&conns[SILENCE_WATCHER], watched_path);
}

static void finish(void)
{
    enum { REJOINS_MS = 2000 }; /* a tick: until then the old leader may claim to lead */
    links_close(SILENCE_PARTS);
    sleep_ms(REJOINS_MS);
}

void leader_silent(void)
{
    static const struct silence_service service = {
        prepare, {write_value, release, acquire, watch}, finish};
    silences_measure(&service);
}
