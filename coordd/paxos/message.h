/* message.h - what replicas say to each other, decoded.
 *
 * Field by field the messages of proto/coord/v1/replica.proto; the codec stands
 * in coordd/replica. Which fields a kind uses is written there. */
#ifndef COORD_PAXOS_MESSAGE_H
#define COORD_PAXOS_MESSAGE_H

#include <stdbool.h>

#include "coordd/contract/entry.h"

enum message_kind {
    MESSAGE_PREPARE = 1,
    MESSAGE_PROMISE,
    MESSAGE_ACCEPT, /* without entries: the heartbeat */
    MESSAGE_ACCEPTED,
    MESSAGE_REFUSED,
    MESSAGE_PROBE,
    MESSAGE_PROBED,
    MESSAGE_FETCH,
    MESSAGE_FETCHED,
    MESSAGE_RELINQUISH,
    MESSAGE_POSITIONS, /* rollback.h */
    MESSAGE_HELLO,     /* hello.h */
    /* Not of consensus (coordd/replica): state for one whose log the others have cut. */
    MESSAGE_TRANSFER,
    MESSAGE_TRANSFERRED,
    MESSAGE_STATE_HASH,  /* what the state is there, to be compared */
    MESSAGE_REVOCATIONS, /* coordd/replica/sharing.h; the entry is in `records` */
};

/* A message carries at most this many entries, and at most this many bytes of
 * values unless its first entry alone is larger. */
enum {
    MESSAGE_ENTRIES_MAX = 64,
    MESSAGE_VALUES_BYTES_MAX = 2 * 1024 * 1024,
};

/* The kind of an entry without its value: of a Prepare, whose sender has it; and of a Promise to
 * that sender, if what it has is as good. */
enum { MESSAGE_ENTRY_NAMED = 0 };

struct message {
    enum message_kind kind;
    uint64_t ballot;
    uint64_t first_slot, last_slot;
    uint64_t previous_slot;
    uint64_t chosen, checkpoint;
    uint64_t held;
    uint64_t round;
    uint64_t number;
    uint64_t hash[2]; /* of STATE_HASH */
    uint64_t state_bytes_max;
    uint32_t chunk, ahead;
    uint32_t lease_ms, firm_ms;
    uint32_t fitness, unlinked;
    bool done, healthy, granted, gap, low, lease, stranger, happy, copied, unlogged, no_majority;
    bool bid;                  /* of PROBE */
    struct log_entry *entries; /* each with a reference; who holds the struct owns them */
    uint32_t entries_count;
    struct blob *records, *about; /* of TRANSFERRED: references, or NULL */
    struct blob *positions;       /* of POSITIONS: a reference, or NULL */
    struct blob *hello;           /* of HELLO: likewise */
};

/* Frees the entries. */
void message_release(struct message *m);
/* Appends an entry with a reference of its own. False when the message is full. */
bool message_add(struct message *m, const struct log_entry *entry);
/* The same, without its value. */
bool message_name(struct message *m, uint64_t slot, uint64_t ballot);

#endif
