/* blocks.h - decided blocks are applied in their order, with bounded work in each round.
 *
 * A block pauses only on a server that serves clients. That server still votes and answers Beats.
 *
 * Invariants: reports do not depend on where a block pauses. While a block is partly applied, the
 * server completes no checkpoint and answers no direct read. It reports the slot, revision and hash
 * that it had before the block. */
#ifndef COORD_BFT_REPLICA_BLOCKS_H
#define COORD_BFT_REPLICA_BLOCKS_H

#include "coordd/byzantine/replica/inputs/body.h"
#include "coordd/byzantine/replica/inputs/input.h"
#include "coordd/service/link.h"

/* Beyond either limit, the oldest waiting block is applied without a pause. */
enum { BLOCKS_WAITING_MAX = 1024, BLOCKS_WAITING_BYTES_MAX = 64 * 1024 * 1024 };

/* An input of a client, while it is applied. */
struct client_input {
    Coord__V1__SessionRequest *request; /* NULL: malformed */
    uint64_t stream;                    /* the id of its link's stream in the service */
    uint64_t session;                   /* 0 unless its requests are being run */
    size_t next;                        /* the index of the next request */
    enum shortage shortage;
    char principal[INPUT_PRINCIPAL_BYTES_MAX + 1];
};

/* The block that is being applied, which follows the applied slot. */
struct applying {
    enum { BLOCK_NONE, BLOCK_INPUTS, BLOCK_LINKS, BLOCK_REPORTS } stage;
    uint64_t slot;
    uint64_t revision_before, hash_before[2];
    struct body body;
    uint32_t next; /* the index of the next input */
    uint64_t work; /* the block's work so far, in the units of apply.c */
    struct client_input message;
    struct link_block links;
};

struct blocks {
    struct list waiting; /* decided blocks; the first may be partly applied */
    size_t count, bytes;
    uint64_t round_work;   /* in the units of service/budget.h */
    struct arena arena;    /* holds applying.message.request */
    struct buffer command; /* scratch space for encoding a command */
};

struct bft_replica;

void blocks_init(struct bft_replica *r);
void blocks_release(struct bft_replica *r);
/* Queues a decided block, with its own reference to `body`. A server that does not serve applies it
 * at once. A serving one begins it now if no other block waits and the round has budget left. */
void blocks_add(struct bft_replica *r, uint64_t slot, uint64_t time_ms, struct blob *body);
void blocks_next_round(struct bft_replica *r);
/* Applies all waiting blocks. Call it before the key set or the service ends. */
void blocks_finish(struct bft_replica *r);

#endif
