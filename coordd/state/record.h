/* record.h - the state as a set of (key, value) records.
 *
 * Every object of the state that is to outlive the process has one `struct
 * record` in it, and one canonical encoding. Keys sort so that whatever a record
 * refers to comes before it: reading them in key order builds the state.
 *
 *   kind      key behind the kind's byte              value
 *   META      -                                       the cell's counters and limits
 *   SESSION   id                                      who, lease, window
 *   NODE      path                                    generations, times, owner
 *   CONTENT   path                                    the bytes; none if empty
 *   CLAIM     path, 0x00, ticket                      a lock's holder or waiter
 *   ANSWER    session, order of answering             seq, the packed Answer
 *   DELAY     path                                    of a lock whose holder died
 *   PAST      revision                                its events, and those of some after it
 *   HAND_OVER -                                       what a leader left to the next
 *   ACL       path                                    revision, entries
 *   QUOTA     path, or 0x02 and a pattern             the limits
 *   CLOCK     -                                       the clock of kept locks
 *   REVOCATION  series                                a revocation list (revocations.h)
 *   ZNODE     path                                    what a node of a ZooKeeper tree has besides
 *   LINK      -, or session                           of a Byzantine cell (links.h)
 *   VERSION   -, or serial                            of the history (past/versions.h)
 *
 * Numbers in keys are 64 bits big-endian, so that they sort; in values they are
 * little-endian of fixed width. Paths: see path.h. A node's content has a record
 * of its own so that a lock changing hands writes no content.
 *
 * The text of a refusal can differ between releases (answer.h).
 *
 * Invariant: one state has one set of records, byte for byte. */
#ifndef COORD_STATE_RECORD_H
#define COORD_STATE_RECORD_H

#include <stdint.h>

#include "libcoord/base/bytes.h"

struct state;

enum record_kind {
    RECORD_META = 1,
    RECORD_SESSION = 2,
    RECORD_NODE = 3,
    RECORD_CONTENT = 4,
    RECORD_CLAIM = 5,
    RECORD_ANSWER = 6,
    RECORD_DELAY = 7,
    RECORD_PAST = 8,
    RECORD_HAND_OVER = 9,
    RECORD_ACL = 10,
    RECORD_QUOTA = 11,
    RECORD_CLOCK = 12,
    RECORD_REVOCATION = 13,
    RECORD_ZNODE = 14,
    RECORD_LINK = 15,
    RECORD_VERSION = 16,
};
enum { RECORD_FORMAT = 1 }; /* stands in the META record */
/* The flags of a SESSION record. From SESSION_WITNESSED on they need feature level 4. */
enum {
    SESSION_KILLED = 1,
    SESSION_CACHES = 2,
    SESSION_KEEPS = 4,
    SESSION_WITNESSED = 8,
    SESSION_ZOOKEEPER = 16,
    SESSION_RUNS = 32, /* level 8 */
};
/* The flags of a CLAIM record. */
enum {
    CLAIM_SETS_CONTENT = 1,
    CLAIM_STOPS = 2,   /* feature level 5 */
    CLAIM_APPLIES = 4, /* level 5 */
    CLAIM_RESIGNS = 8, /* level 6 */
    CLAIM_DRAINS = 16, /* level 7 */
    CLAIM_WAITED = 32, /* level 8 */
};
/* A claim's byte `revoked` is 0, 1 or, from level 8 on, this value. */
enum { CLAIM_ACKNOWLEDGED = 2 };
/* The flags of a NODE record. It lacks that byte if none is set. */
enum {
    NODE_TRANSIENT = 1, /* level 5 */
    NODE_HAS_PAST = 2,  /* level 8 */
    NODE_HAS_HOLE = 4,  /* level 8 */
};

/* Part of the object that the record is of; ledger.h writes all but `kind`. */
struct record {
    uint64_t hash[2];      /* as it is counted in the ledger's sums */
    uint32_t touched : 29; /* 1 + place among what this batch changed, 0: unchanged */
    uint32_t counted : 1;  /* `hash` is in the sums */
    uint32_t stored : 1;   /* the last checkpoint has a record of this key */
    uint32_t handed : 1;   /* `dirty` is its place among what was handed over instead */
    uint32_t dirty : 27;   /* 1 + place among what changed since the last checkpoint */
    uint32_t kind : 5;
};
enum { RECORD_PLACE_MASK = (1 << 27) - 1, RECORDS_MAX = RECORD_PLACE_MASK - 1 };

void record_init(struct record *r, enum record_kind kind);
/* Append the key, or the value, of the object that `r` is part of. */
void record_put_key(const struct state *s, const struct record *r, struct buffer *key);
void record_put_value(const struct state *s, const struct record *r, struct buffer *value);

/* What the object takes in memory, about. Whatever changes that calls ledger_count_out before. */
uint64_t record_bytes(const struct record *r);

/* Every record, in the order of the keys. */
void records_walk(const struct state *s, void (*see)(void *context, const struct record *r),
                  void *context);

/* Numbers in keys. */
void record_put_number(struct buffer *key, uint64_t number);
uint64_t record_number(struct slice eight_bytes);

#endif
