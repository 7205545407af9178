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
    BFT_PATIENCE_MS =
        5, /* a COMMIT waits so long for the fifth vote, if the last one was in time */
    BFT_RESEND_MS = 100,     /* what is undecided so long is sent again */
    BFT_FORWARD_MS = 50,     /* an input that waits so long goes to the leader */
    BFT_REPEAT_MS_MAX = 800, /* the pause between two sendings of an input doubles up to this */
    BFT_BYTES_PER_MS = 2048, /* what is large waits longer to be sent again, up to that bound */
    BFT_TIMEOUT_MS = 350,    /* doubles with each view that decides nothing ... */
    BFT_DOUBLINGS_MAX = 6,   /* ... at most so often */
    BFT_TIMEOUT_TRIPS = 5,   /* it is at least so many round trips; an input needs two */
    BFT_TRIP_MS_MAX = 1000,  /* a longer one counts as this */
    /* An open view that times out sooner doubles the timeout for good, at most BFT_SLACK_MAX
     * times. A view that lasts so long takes one such doubling back. */
    BFT_CALM_MS = 10000,
    BFT_SLACK_MAX = 3,
    BFT_VOTE_AHEAD_MS = 10000, /* nobody votes for a block that is further ahead of wall time */
    BFT_TAIL_AHEAD_MS = 20000, /* ... or accepts a NEWVIEW with such a tail */
    BFT_PEAK_MS = 10000, /* a view that opens so long after clocks were set back forgets that */
    BFT_WINDOW = 16,     /* past so many undecided slots, only an opening block gets votes */
    BFT_CHAIN_MAX = 128, /* past so many, no block does */
    BFT_BLOCKS_MAX = 3 * BFT_CHAIN_MAX, /* undecided, on all branches; then it stops voting */
    BFT_WAITING_MAX = 1024,             /* inputs; bft_await refuses more */
    /* An input gives the leader BFT_FORWARD_MS more for each MiB that waits ahead of it, up to this
     * bound. Only short inputs are ahead of a short one, and only long ones of a long one. */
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
    uint64_t time_ms; /* BFT_EVENT_PROPOSE: the block is no older than this */
    bool abstains;    /* it casts no vote in this step */
    uint32_t member;
    struct slice bytes;          /* borrowed for the step */
    const struct slice *entries; /* borrowed for the step; slots rising */
    uint32_t entries_count;
};

/* A write is a row of STORE effects that ends with STORE_RECORD. The host makes it durable as a
 * whole, and then sends BFT_EVENT_STORED. One write is under way at a time. */
enum bft_effect_kind {
    BFT_EFFECT_SEND,           /* .members (a mask), .bytes */
    BFT_EFFECT_STORE_BLOCK,    /* .ref, .bytes: an undecided block */
    BFT_EFFECT_STORE_ENTRY,    /* .ref, .bytes: a decided block and its proof, for the log */
    BFT_EFFECT_STORE_EVIDENCE, /* .member, .bytes */
    BFT_EFFECT_STORE_RECORD,   /* .bytes replace the last; .ref is decided: drop the undecided
                                  blocks for which bft_is_obsolete holds */
    BFT_EFFECT_APPLY,          /* .ref, .time_ms, .bytes (the body): decided and durable */
    BFT_EFFECT_READ,           /* .member wants the entries .first_slot to .last_slot */
    BFT_EFFECT_FORWARDED,      /* .member, .bytes: an unchecked input that waits there */
};

struct bft_effect {
    enum bft_effect_kind kind;
    uint32_t member, members;
    struct bft_ref ref;
    uint64_t time_ms, first_slot, last_slot;
    struct blob *bytes;      /* a reference that the list owns */
    const struct blob *body; /* of STORE_ENTRY's block; borrowed until the next step */
};

/* Starts as zeros. A step clears it first. */
struct bft_effects {
    struct bft_effect *list; /* owned */
    size_t count, capacity;
    int64_t wake_at_ns; /* send BFT_EVENT_TIME then, at the latest */
};

void bft_effects_release(struct bft_effects *e);

static inline bool bft_is_obsolete(const struct bft_ref *block, const struct bft_ref *decided)
{
    return block->slot <= decided->slot || block->view < decided->view;
}

/* What the host has stored for this key set; all empty at its start. */
struct bft_stored {
    struct slice record;
    const struct slice *items; /* undecided blocks and evidence, in any order */
    size_t items_count;
};

struct bft;

/* ERR_INVALID if `stored` is damaged, incomplete or of another key set; *ret_why is then a
 * constant. Such a member has forgotten its votes, and must not take part with this key. */
MUST_USE enum err bft_new(const struct bft_key_set *key_set, uint32_t self,
                          const struct bft_stored *stored, struct bft **ret, const char **ret_why);
void bft_free(struct bft *b);

/* Cannot fail. Malformed and forged messages are dropped. */
void bft_step(struct bft *b, const struct bft_event *event, struct bft_effects *out);

/* Between steps. The leader must get this input decided in time, or is suspected. Only pass inputs
 * that every honest leader would accept now. Takes a reference of its own. False at
 * BFT_WAITING_MAX, or if the input is longer than a body. */
bool bft_await(struct bft *b, uint64_t key, struct blob *input, int64_t now_ns);
/* Between steps. The input is applied, or needs no decision any more. */
void bft_settle(struct bft *b, uint64_t key);
/* Between steps. An excused input causes no suspicion, but its time runs on. */
void bft_excuse(struct bft *b, uint64_t key, bool is_excused);

/* ---- for a host that serves the log of a key set that has ended ---- */

/* Which entries answer a FETCH, given f->after < decided. Returns whether it goes backwards. */
bool bft_fetch_range(const struct bft_fetch *f, uint64_t decided, uint64_t *ret_first,
                     uint64_t *ret_last);
/* The message for these entries, slots rising; or NULL. Resets `scratch`. */
struct blob *bft_fetch_answer(const struct bft_key_set *t, struct arena *scratch,
                              const struct slice *entries, uint32_t count, bool backwards);

/* ---- status ---- */

struct bft_status {
    uint64_t view;
    enum bft_suspicion suspicion;
    bool may_propose;
    struct bft_ref high, decided; /* perhaps not durable yet */
    uint64_t logged;              /* the last slot that is decided and durable */
    uint32_t ahead;               /* a mask: these members say that they have decided more */
    uint32_t convicted;           /* a mask: there is evidence against these members */
};

struct bft_status bft_status(const struct bft *b);
/* A mask: this member, and those whose last ALIVE arrived at that time or later. */
uint32_t bft_heard_since(const struct bft *b, int64_t since_ns);
/* The slot that a peer's last ALIVE called decided. */
uint64_t bft_decided_at(const struct bft *b, uint32_t peer);
/* At the last step: the member's own clock, unless three clocks prove it wrong. */
uint64_t bft_wall_ms(const struct bft *b);
/* A time that three clocks have reached. The own clock stands in for that of a silent member. */
uint64_t bft_passed_ms(const struct bft *b);
/* What a round trip to a quorum has lately taken, or a pause of this member if that was longer. */
int64_t bft_trip_ms(const struct bft *b);
/* An encoded BFT_MESSAGE_EVIDENCE, borrowed until bft_free; or NULL. */
const struct blob *bft_evidence_against(const struct bft *b, uint32_t member);

#endif
