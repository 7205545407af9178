/* keeper.h - a client that keeps what it reads, on a bench: the test says what it says. */
#ifndef COORD_TESTS_REPLICA_KEEPER_H
#define COORD_TESTS_REPLICA_KEEPER_H

#include "tests/unit/replica/bench.h"

/* What came on a session's stream. */
struct keeper_said {
    int answers, cached, invalidated, leases;
    uint64_t number; /* of the last Invalidate */
    int status;      /* of the last answer; -1: none */
    char content[16], path[32];
};
/* Since the last call. */
struct keeper_said keeper_hear(struct bench *b, const struct bench_session *s);
/* A CacheRequest, with the present as stamp. */
void keeper_say(struct bench *b, const struct bench_session *s, uint64_t invalidated, bool renew,
                bool flush);
/* Reads it, to be kept if that may be. */
struct keeper_said keeper_get(struct bench *b, const struct bench_session *s, const char *path);
/* A session that may keep what it reads from now on. */
struct bench_session keeper_new(struct bench *b, uint8_t nonce);
/* The same session on a stream of its own: it says no more than that. */
void keeper_attach(struct bench *b, struct bench_session *s);

/* A write that nothing waits for here. */
void keeper_put(struct bench *b, const struct bench_session *s, uint64_t seq, const char *path,
                const char *content);

#endif
