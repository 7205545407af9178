/* bft.h - one member's part in Byzantine agreement on a log of opaque blocks, for one key set.
 *
 * Five members stay safe with two liars, and decide with one liar or one member down. README.md has
 * the rules. The host authenticates the sender of each message; the network may lose, repeat and
 * reorder them.
 *
 * Pure: no clock, randomness, threads, I/O or logging. */
#ifndef COORD_BFT_BFT_H
#define COORD_BFT_BFT_H

#include "coordd/byzantine/agreement/codec.h"
#include "libcoord/base/err.h"

enum {
    BFT_ALIVE_MS = 50,
    BFT_PATIENCE_MS = 5,     /* a COMMIT's wait for the fifth vote; a decision restarts it */
    BFT_RESEND_MS = 100,     /* the least pause between resends of an undecided block's messages */
    BFT_FORWARD_MS = 50,     /* the least wait before an input is forwarded to the leader */
    BFT_REPEAT_MS_MAX = 800, /* the pause before an input is forwarded again doubles up to this */
    /* The assumed speed of a link. Large blocks and inputs are resent less often, according to
     * their transit time at this speed, which counts up to BFT_REPEAT_MS_MAX. */
    BFT_BYTES_PER_MS = 2048,
    BFT_TIMEOUT_MS = 350,   /* the base timeout; it doubles with each view that decides nothing */
    BFT_DOUBLINGS_MAX = 6,  /* the timeout doubles at most this often */
    BFT_TIMEOUT_TRIPS = 5,  /* the timeout is at least this many round trips; an input needs two */
    BFT_TRIP_MS_MAX = 1000, /* a longer round trip counts as this */
    /* If an open view times out sooner than this, the timeout also doubles for later views, at most
     * BFT_SLACK_MAX times. A view that lasts this long undoes one such doubling. */
    BFT_CALM_MS = 10000,
    BFT_SLACK_MAX = 3,
    /* A block whose time is further ahead of the wall time gets no vote. */
    BFT_VOTE_AHEAD_MS = 10000,
    /* A NEWVIEW is refused if a tail is further ahead of both the wall time and its peak. */
    BFT_TAIL_AHEAD_MS = 20000,
    /* A view that opens this long after the clocks were set back forgets their peak. */
    BFT_PEAK_MS = 10000,
    BFT_WINDOW = 16,     /* beyond this many undecided slots, only an opening block gets votes */
    BFT_CHAIN_MAX = 128, /* beyond this many undecided slots, no block gets votes */
    /* The most undecided blocks on all branches. The last BFT_CHAIN_MAX places are not available
     * for blocks to vote on. */
    BFT_BLOCKS_MAX = 3 * BFT_CHAIN_MAX,
    BFT_WAITING_MAX = 1024, /* the most waiting inputs; bft_await refuses more */
    /* The leader gets BFT_FORWARD_MS more time for an input for each MiB that waits ahead of that
     * input, up to this bound. Short and long inputs wait in separate lanes. */
    BFT_QUEUED_MS_MAX = 3200,
    BFT_SHORT_BYTES_MAX = 24 * 1024,
};

enum bft_event_kind {
    BFT_EVENT_TIME,
    BFT_EVENT_MESSAGE,   /* .member, .bytes */
    BFT_EVENT_STORED,    /* the last write is durable */
    BFT_EVENT_READ,      /* .member, .entries: answers BFT_EFFECT_READ; none if the log is cut */
    BFT_EVENT_PROPOSE,   /* .bytes: a valid body; only if bft_status says may_propose */
    BFT_EVENT_STEP_DOWN, /* suspect the leader */
    BFT_EVENT_INSTALL,   /* .bytes: a log entry whose block the host knows to be decided. Nothing up
                            to its slot is applied any more: the host gets that state elsewhere. */
};

struct bft_event {
    enum bft_event_kind kind;
    int64_t now_ns;   /* monotonic */
    int64_t wall_ms;  /* this member's own clock */
    uint64_t time_ms; /* BFT_EVENT_PROPOSE: the earliest time that the block may have */
    bool abstains;    /* the member casts no vote in this step */
    uint32_t member;
    struct slice bytes;          /* borrowed for the step */
    const struct slice *entries; /* borrowed for the step; slots rising */
    uint32_t entries_count;
};

/* A write is a series of STORE effects that ends with STORE_RECORD. The host makes it durable as a
 * whole, and then sends BFT_EVENT_STORED. Only one write is in progress at a time. */
enum bft_effect_kind {
    BFT_EFFECT_SEND,           /* .members (a mask), .bytes */
    BFT_EFFECT_STORE_BLOCK,    /* .ref, .bytes: an undecided block */
    BFT_EFFECT_STORE_ENTRY,    /* .ref, .bytes: a decided block and its proof, for the log */
    BFT_EFFECT_STORE_EVIDENCE, /* .member, .bytes */
    BFT_EFFECT_STORE_RECORD,   /* .bytes replace the last; .ref is decided: drop the undecided
                                  blocks for which bft_is_obsolete holds */
    BFT_EFFECT_APPLY,          /* .ref, .time_ms, .bytes (the body): decided and durable */
    BFT_EFFECT_READ,           /* .member wants the entries .first_slot to .last_slot */
    BFT_EFFECT_FORWARDED,      /* .member, .bytes: an unchecked input that waits at that member */
};

struct bft_effect {
    enum bft_effect_kind kind;
    uint32_t member, members;
    struct bft_ref ref;
    uint64_t time_ms, first_slot, last_slot;
    struct blob *bytes;      /* a reference that the list owns */
    const struct blob *body; /* the body of STORE_ENTRY's block; borrowed until the next step */
};

/* The effects of a step. Initialize it with zeros. Each step clears it first. */
struct bft_effects {
    struct bft_effect *list; /* owned */
    size_t count, capacity;
    int64_t wake_at_ns; /* the latest time for the next BFT_EVENT_TIME */
};

void bft_effects_release(struct bft_effects *e);

static inline bool bft_is_obsolete(const struct bft_ref *block, const struct bft_ref *decided)
{
    return block->slot <= decided->slot || block->view < decided->view;
}

/* What the host has stored for this key set. All fields are empty when the key set is new. */
struct bft_stored {
    struct slice record;
    const struct slice *items; /* undecided blocks and evidence, in any order */
    size_t items_count;
};

struct bft;

/* Creates the member from its stored data. Returns ERR_INVALID, with a constant in *ret_why, if
 * it finds `stored` damaged, incomplete or of another key set. Such a member has forgotten its
 * votes, and must not take part with this key. */
MUST_USE enum err bft_new(const struct bft_key_set *key_set, uint32_t self,
                          const struct bft_stored *stored, struct bft **ret, const char **ret_why);
void bft_free(struct bft *b);

/* Handles one event. A step cannot fail: malformed and forged messages are dropped. */
void bft_step(struct bft *b, const struct bft_event *event, struct bft_effects *out);

/* Starts a timer within which the leader must get this input decided, or be suspected. Call it
 * between steps, and only for inputs that every honest leader would accept now. It takes its own
 * reference to `input`. Returns false at BFT_WAITING_MAX, or if the input is longer than a body. */
bool bft_await(struct bft *b, uint64_t key, struct blob *input, int64_t now_ns);
/* Stops waiting for an input that is applied or needs no decision any more. Call it between
 * steps. */
void bft_settle(struct bft *b, uint64_t key);
/* Marks a waiting input as excused, or not. An excused input causes no suspicion, but its timer
 * keeps running. Call it between steps. */
void bft_excuse(struct bft *b, uint64_t key, bool is_excused);

/* ---- for a host that serves the log of a key set that has ended ---- */

/* Computes the range of log entries that answers a FETCH, given f->after < decided. Returns true
 * for a backward fetch, whose range ends at the block that the FETCH names. */
bool bft_fetch_range(const struct bft_fetch *f, uint64_t decided, uint64_t *ret_first,
                     uint64_t *ret_last);
/* Returns the FETCHED message for these entries, whose slots rise. Returns NULL if there are none,
 * or the last one is damaged. Resets `scratch`. */
struct blob *bft_fetch_answer(const struct bft_key_set *t, struct arena *scratch,
                              const struct slice *entries, uint32_t count, bool backwards);

/* ---- status ---- */

struct bft_status {
    uint64_t view;
    enum bft_suspicion suspicion;
    bool may_propose;
    /* The highest certified and decided blocks; perhaps not durable yet. */
    struct bft_ref high, decided;
    uint64_t logged;    /* the last slot that is decided and durable */
    uint32_t ahead;     /* a mask: these members say that they have decided more */
    uint32_t convicted; /* a mask: there is evidence against these members */
};

struct bft_status bft_status(const struct bft *b);
/* Returns a mask of this member and the peers whose last ALIVE arrived at `since_ns` or later. */
uint32_t bft_heard_since(const struct bft *b, int64_t since_ns);
/* Returns the decided slot that the peer reported in its last ALIVE. */
uint64_t bft_decided_at(const struct bft *b, uint32_t peer);
/* Returns the wall time of the last step. That is the member's own clock, unless three clocks prove
 * it wrong. */
uint64_t bft_wall_ms(const struct bft *b);
/* Returns a wall time that three clocks have reached. The member's own clock stands in for that of
 * a silent peer. */
uint64_t bft_passed_ms(const struct bft *b);
/* Returns the recent round trip to a quorum, or this member's longest recent pause if that is
 * longer. The result is at most BFT_TRIP_MS_MAX. */
int64_t bft_trip_ms(const struct bft *b);
/* Returns the encoded BFT_MESSAGE_EVIDENCE against the member, or NULL. It is borrowed until
 * bft_free. */
const struct blob *bft_evidence_against(const struct bft *b, uint32_t member);

#endif
