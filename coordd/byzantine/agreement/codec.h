/* codec.h - the messages of proto/coord/v1/bft.proto, decoded.
 *
 * The decoder reads a liar's bytes. It bounds every count, length and number, and computes the
 * hash of every block. It checks no signature. */
#ifndef COORD_BFT_CODEC_H
#define COORD_BFT_CODEC_H

#include "coordd/byzantine/agreement/signed.h"
#include "libcoord/base/arena.h"

enum {
    BFT_FETCH_BLOCKS_MAX = 32,
    /* The most bytes of bodies that an honest member puts in one message. */
    BFT_BODIES_BYTES_MAX = BFT_TAIL_MAX * BFT_BODY_BYTES_MAX,
    BFT_MESSAGE_BYTES_MAX = BFT_BODIES_BYTES_MAX + 64 * 1024, /* a longer message is malformed */
    BFT_ARENA_BYTES_MAX = BFT_MESSAGE_BYTES_MAX + 1024 * 1024,
};

/* Why a member suspects its leader. The numbers are sent in messages. */
enum bft_suspicion {
    BFT_TRUSTS = 0,
    BFT_SILENT = 1,    /* the leader's ALIVE is missing */
    BFT_STALLED = 2,   /* the view does not open, or a block stays undecided */
    BFT_IGNORED = 3,   /* an input waits too long */
    BFT_LIED = 4,      /* there is evidence against the leader */
    BFT_JOINED = 5,    /* two members suspect the leader, or the leader suspects itself */
    BFT_RESTARTED = 6, /* the sender is the leader, and has forgotten what it proposed */
    BFT_ASKED = 7,     /* the host asked for another leader, or clocks were set back */
    BFT_SUSPICION_MAX = BFT_ASKED,
};

struct bft_alive {
    uint64_t view;
    enum bft_suspicion suspicion;
    uint64_t decided, wall_ms;
    uint32_t convicted;
    uint64_t stamps_ms[BFT_MEMBERS]; /* see clocks.c; 0 if the message has none */
};

struct bft_new_view {
    uint32_t changes_count;
    struct bft_change changes[BFT_MEMBERS];
    struct bft_block opening;
};

struct bft_fetch {
    uint64_t after, slot;
    struct bft_hash block;
    bool decided;
};

struct bft_fetched {
    uint32_t blocks_count;
    /* All blocks have bodies. An honest sender lists them by falling slot. */
    struct bft_block blocks[BFT_FETCH_BLOCKS_MAX];
    bool has_proof;
    struct bft_proof proof;
};

/* What a member must remember across a crash, besides the blocks. */
struct bft_record {
    struct bft_hash genesis;
    uint64_t view;
    struct bft_certificate high;
    uint32_t tail_count;
    /* The blocks that it voted for and that continue `high` in the view of `high`. */
    struct bft_ref tail[BFT_TAIL_MAX];
    struct bft_ref voted;   /* its last vote */
    struct bft_ref decided; /* never outranks `high` */
};

/* The field numbers of Message. */
enum bft_message_kind {
    BFT_MESSAGE_ALIVE = 1,
    BFT_MESSAGE_PROPOSE,
    BFT_MESSAGE_STATEMENT,
    BFT_MESSAGE_CERTIFICATE,
    BFT_MESSAGE_CHANGE,
    BFT_MESSAGE_NEW_VIEW,
    BFT_MESSAGE_FETCH,
    BFT_MESSAGE_FETCHED,
    BFT_MESSAGE_FORWARD,
    BFT_MESSAGE_EVIDENCE,
    BFT_MESSAGE_RECORD,
};

/* A decoded message. The struct is large, so set only `kind` and that member of the union instead
 * of clearing it. */
struct bft_message {
    enum bft_message_kind kind;
    union {
        struct bft_alive alive;
        struct bft_block propose;
        struct bft_statement statement;
        struct bft_certificate certificate;
        struct bft_change change;
        struct bft_new_view new_view;
        struct bft_fetch fetch;
        struct bft_fetched fetched;
        struct blob *forward;
        struct bft_evidence evidence;
        struct bft_record record;
    };
};

/* Encodes a message, whose blobs it only borrows. Like bft_decode, it resets `scratch`, whose bound
 * must be at least BFT_ARENA_BYTES_MAX. */
struct blob *bft_encode(struct arena *scratch, const struct bft_message *m);
/* Decodes a message. On success *ret holds references until bft_message_release. On failure it
 * holds none. */
bool bft_decode(const struct bft_key_set *t, struct arena *scratch, struct slice bytes,
                struct bft_message *ret);
void bft_message_release(struct bft_message *m);
void bft_change_release(struct bft_change *c);

/* Wraps constant bytes for protobuf-c, which has no const. Use the result only for packing. */
ProtobufCBinaryData bft_binary(const void *data, size_t length);

#endif
