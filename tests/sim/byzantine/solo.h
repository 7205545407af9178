/* solo.h - one real server of a Byzantine cell, for scripts and fuzzers. The caller plays its
 * clients, and decides blocks with all five keys. The disk is instant. */
#ifndef TESTS_SIM_BYZANTINE_SOLO_H
#define TESTS_SIM_BYZANTINE_SOLO_H

#include "coordd/byzantine/replica/inputs/input.h"
#include "tests/sim/byzantine/keys.h"
#include "tests/sim/disk.h"
#include "tests/sim/saver.h"

enum { SOLO_STREAMS_MAX = 32 };

struct solo_stream {
    struct buffer received; /* all its messages, joined */
    bool closed;
    enum stream_status status;
    char why[160];
};

struct solo {
    struct keys keys[BFT_MEMBERS];
    struct bft_replica *replica; /* owned; member 1 */
    struct disk disk;
    struct saver saver;
    struct arena memory; /* for the caller's decoding, too; kept until solo_free */
    int64_t now_ns, wake_at_ns;
    int64_t skew_ms;     /* of all five wall clocks */
    struct bft_ref last; /* decided */
    uint64_t streams_count;
    struct solo_stream streams[SOLO_STREAMS_MAX + 1]; /* by id */
    uint32_t
        relayed; /* a mask of the kinds of input that it has sent to all; the caller clears it */
    struct input over;                    /* the last OVER among them, without its path */
    enum shortage shortages[BFT_MEMBERS]; /* for solo_body */
};

/* Its first view is open. */
struct solo *solo_new(void);
void solo_free(struct solo *s);
void solo_restart(struct solo *s, bool from_checkpoint);
void solo_step(struct solo *s, struct replica_event event);
void solo_pass(struct solo *s, uint32_t ms);
uint64_t solo_wall_ms(const struct solo *s);
uint64_t solo_receipt_ms(const struct solo *s); /* the time that its next receipt would have */
uint64_t solo_work(const struct solo *s);       /* of its service so far (service/budget.h) */

/* Returns the stream's id. */
uint64_t solo_open(struct solo *s, enum replica_stream_kind kind, const char *principal);
void solo_send(struct solo *s, uint64_t stream, struct slice bytes);
/* What the stream was sent since the last call, decoded. */
void *solo_take(struct solo *s, uint64_t stream, const ProtobufCMessageDescriptor *type);
/* Packed into s->memory. */
struct slice solo_pack(struct solo *s, const ProtobufCMessage *m);

/* A body with one receipt of each of these members, who had applied this slot. */
struct blob *solo_body(struct solo *s, struct slice input, uint32_t members, uint64_t applied);
/* Decides the body as the next block, valid or not. Takes its reference. */
void solo_decide(struct solo *s, struct blob *body);
/* A message of a peer. */
void solo_tell(struct solo *s, uint32_t peer, uint8_t kind, struct slice body);

#endif
