/* fetch_rule.h - what a client does with the answer of a server that it has asked for a large
 * value.
 *
 * The leader decides what a copy shows. It names each large value by its content generation, and
 * any server may supply those bytes. Design:
 * docs/internals/decisions/0081-stale-reads-share-a-stream.md.
 *
 * Invariant: only the bytes of the named generation are taken, so a copy never goes back in time,
 * and shows a transaction whole, whatever state the other server has.
 *
 * Pure. */
#ifndef LIBCOORD_SESSION_FETCH_RULE_H
#define LIBCOORD_SESSION_FETCH_RULE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    FETCH_INLINE_BYTES_MAX = 60 * 1024, /* the leader sends a value up to this size itself */
    FETCH_BEHIND_MS = 500,              /* how long a server may lack the revision */
};

/* One content of a node. A missing node has the generation 0. */
struct fetch_value {
    uint64_t generation;
    size_t length;
};

enum fetch_verdict { FETCH_TAKE, FETCH_AGAIN, FETCH_FROM_LEADER };

/* Judges the answer of a server at `revision`. `waited_ns` counts from the first question. */
enum fetch_verdict fetch_judge(struct fetch_value wanted, struct fetch_value got, uint64_t revision,
                               int64_t waited_ns);
/* Values are fetched one at a time. Returns false if the leader is to be asked for these instead,
 * because they are many, or their server is this far away. */
bool fetch_is_worthwhile(size_t values_count, int64_t round_trip_ns);
/* Returns the pause after FETCH_AGAIN. */
int64_t fetch_pause_ms(int64_t waited_ns);

#endif
