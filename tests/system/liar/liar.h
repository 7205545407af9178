/* liar.h - a member that runs the honest replica, and changes what that sends. README.md describes
 * each lie. */
#ifndef TESTS_LIAR_LIAR_H
#define TESTS_LIAR_LIAR_H

#include "coordd/byzantine/host/server.h"
#include "libcoord/base/prng.h"

#define LIES(X)                                   \
    X(LIE_TWINS, "twins")                         \
    X(LIE_EQUIVOCATE, "equivocate")               \
    X(LIE_TWO_BLOCKS, "two-blocks")               \
    X(LIE_TWO_NEW_VIEWS, "two-new-views")         \
    X(LIE_INVALID_BLOCK, "invalid-block")         \
    X(LIE_SHORT_CERTIFICATE, "short-certificate") \
    X(LIE_STALE_HIGH, "stale-high")               \
    X(LIE_FALSE_TIME, "false-time")               \
    X(LIE_SLANDER, "slander")                     \
    X(LIE_SILENCE, "silence")                     \
    X(LIE_DELAY, "delay")                         \
    X(LIE_REPLAY, "replay")                       \
    X(LIE_GARBAGE, "garbage")                     \
    X(LIE_FLOOD, "flood")                         \
    X(LIE_FORGED_INPUT, "forged-input")           \
    X(LIE_OVER_AT_ONCE, "over-at-once")           \
    X(LIE_OVER_NEVER, "over-never")               \
    X(LIE_FALSE_REPORT, "false-report")           \
    X(LIE_STALE_REPORT, "stale-report")           \
    X(LIE_MISSING_REPORT, "missing-report")       \
    X(LIE_SURPLUS_REPORT, "surplus-report")       \
    X(LIE_BEATS_ONLY, "beats-only")               \
    X(LIE_FALSE_ROOT, "false-root")               \
    X(LIE_FALSE_STATE, "false-state")             \
    X(LIE_FALSE_BACKUP, "false-backup")           \
    X(LIE_FALSE_STATUS, "false-status")

enum lie {
#define X(id, name) id,
    LIES(X)
#undef X
        LIES_COUNT
};

extern const char *const lie_names[LIES_COUNT];
/* By member id: a mask of lies. Set before liar_new. */
extern uint32_t liar_plan[BFT_MEMBERS + 1];

enum {
    LIAR_HEARD_MAX = 64,     /* frames kept for replays; a new one replaces any */
    LIAR_LATE_MAX = 4096,    /* delayed frames; further ones are lost */
    LIAR_STREAMS_MAX = 1024, /* a new stream may take the place of another */
};

struct late_frame {
    int64_t at_ns;
    uint32_t peer;
    struct blob *bytes; /* owned */
};

struct liar_stream {
    uint64_t id;
    enum replica_stream_kind kind;
    uint64_t acquire_seq; /* of its last Acquire */
    struct blob *last;    /* owned: the reply before this one */
    uint64_t replies_count;
};

struct liar {
    struct engine honest; /* the functions that the liar has replaced */
    struct bft_replica *replica;
    uint32_t self; /* 0 to 4, as in coordd/byzantine/agreement */
    uint32_t lies, told;
    struct prng random;
    struct arena scratch;
    struct effects asked;                   /* by the honest replica */
    uint8_t header[BFT_FRAME_HEADER_BYTES]; /* of its last frame */

    /* During a step. */
    const struct replica_event *event;
    struct effects *out;

    struct engine *twin; /* owned; NULL: none */
    struct effects twin_asked;
    struct blob *heard[LIAR_HEARD_MAX]; /* owned */
    struct late_frame late[LIAR_LATE_MAX];
    uint32_t late_first, late_count;
    int64_t forge_at_ns;
    struct liar_stream streams[LIAR_STREAMS_MAX];
};

engine_new liar_new;

static inline bool liar_has(const struct liar *l, enum lie lie)
{
    return (l->lies >> lie & 1) != 0;
}

/* To be called when the lie would be told now. The first time, it is logged for the tests. */
bool liar_tells(struct liar *l, enum lie lie);
/* 0 to 3: the place of a peer among the others. */
uint32_t liar_rank(const struct liar *l, uint32_t peer);
/* Both take `bytes` over. */
void liar_send_frame(struct liar *l, uint32_t peer, enum bft_frame_kind kind, struct blob *bytes);
void liar_send_stream(struct liar *l, uint64_t stream, struct blob *bytes);

/* Each gets what the honest replica sends, and returns whether that is to leave unchanged. */
bool liar_agree(struct liar *l, uint32_t peer, struct slice body);
bool liar_of_state(struct liar *l, uint32_t peer, struct slice body);
bool liar_receipt(struct liar *l);
bool liar_reply(struct liar *l, uint64_t stream, struct blob *bytes);

/* In each step. */
void liar_forge(struct liar *l);
void liar_hear_client(struct liar *l);
void twin_step(struct liar *l);

/* A body with an input that only the liar has attested to. */
struct blob *liar_forged_body(struct liar *l);
/* A client has shown that this session lives. */
void liar_end_lease(struct liar *l, uint64_t session);
/* May change an EFFECT_CHECKPOINT_PUT or EFFECT_CHECKPOINT_COMMIT. */
void liar_saves(struct liar *l, struct effect *e);
bool liar_has_over(struct slice body);

#endif
