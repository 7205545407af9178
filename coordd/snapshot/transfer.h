/* transfer.h - state for a replica whose peers have cut the log that it lacks.
 *
 * The one that lacks it asks, chunk by chunk, and loads the records into a state
 * of its own beside the present one, while the same records go into a checkpoint
 * of its own, in one transaction. Only when all are there, their hash is what the
 * sender's state had, and the checkpoint is durable, the new state takes the place
 * of the old one. Whatever interrupts it leaves the old one as it was.
 *
 * A request also allows some chunks after the one that it names: as many as arrived in the last
 * TRANSFER_QUEUE_MS. So a long link stays full, and a narrow one carries one chunk at a time.
 *
 * The sender reads its last durable checkpoint, so it sends one state however
 * long that takes, and keeps its log from there on for as long as it is asked. */
#ifndef COORD_SNAPSHOT_TRANSFER_H
#define COORD_SNAPSHOT_TRANSFER_H

#include "coordd/contract/checkpoint_about.h"
#include "coordd/contract/config.h"
#include "coordd/contract/effects.h"

enum {
    TRANSFER_QUEUE_MS = 250,
    TRANSFER_FLIGHT_MAX = 16, /* chunks */
};

struct snapshots;
struct state;

/* A request for a chunk, or the answer. */
struct transfer_message {
    bool answer;
    uint64_t number; /* of the attempt */
    uint32_t chunk;
    uint32_t ahead; /* request: so many further chunks may follow at once */
    uint64_t slot;  /* request: the lowest of use; answer: of the checkpoint, 0 for a refusal */
    bool done;      /* answer: the last chunk */
    struct blob *records, *about; /* answer: borrowed for the call */
};

/* Returns the bytes that a peer is sent. */
typedef struct blob *transfer_encoder(const struct replica_config *config,
                                      const struct transfer_message *m);

/* What the replica knows at the moment of a call. */
struct transfer_view {
    const struct cell_config *members; /* borrowed for the call */
    uint32_t linked, trusted;          /* masks by place in `members` */
    uint32_t ahead;                    /* the member to ask first, or 0 */
    uint64_t applied;
    uint64_t needs; /* a snapshot of a lower slot is of no use */
    bool withheld;  /* this replica's state is wrong and must not be sent */
};

enum transfer_phase {
    TRANSFER_NONE,
    TRANSFER_ASKING,
    TRANSFER_SAVING,  /* all is here and handed to the storage */
    TRANSFER_ARRIVED, /* ... and durable: to be installed as soon as possible */
};

/* What this replica gets. */
struct transfer_in {
    enum transfer_phase phase;
    uint32_t source; /* member id */
    uint64_t number; /* of this attempt */
    uint32_t next_chunk;
    uint32_t allowed_chunk;                      /* the last that was asked for */
    int64_t arrived_ns[TRANSFER_FLIGHT_MAX - 1]; /* of the last chunks, in any order */
    uint32_t repeats;                            /* of the question for this chunk */
    uint32_t refusals;                           /* by this source */
    int64_t wait_ms; /* for an answer: it rises while none comes, over a narrow link */
    bool owed;       /* the next question waits until the storage has room */
    uint64_t slot;
    struct state *state;  /* owned: being loaded */
    struct buffer about;  /* of the sender's checkpoint */
    int64_t ask_again_ns; /* or, while there is none, when to try the next member */
};

/* What it sends to one other. */
struct transfer_out {
    uint32_t peer; /* member id; 0: free */
    uint64_t number, token;
    uint32_t next_chunk;
    uint32_t asked_chunk, allowed_chunk; /* the range of the latest request */
    uint32_t repeats;                    /* of that request */
    bool reading;
    bool done;     /* the last chunk was sent */
    uint64_t slot; /* of the checkpoint; 0: not known yet */
    /* Owned: the messages from asked_chunk on, by chunk modulo the size, to be sent again ... */
    struct blob *sent[TRANSFER_FLIGHT_MAX];
    int64_t again_ns; /* ... but not before: they may be on their way */
    int64_t until_ns; /* not asked for that long: given up */
    int64_t begun_ns;
};

struct transfers {
    struct transfer_in in;
    struct transfer_out out[CHECKPOINT_READERS_MAX];
    uint64_t last_token;
};

void transfer_release(struct snapshots *s);
void transfer_receive(struct snapshots *s, const struct transfer_view *v, uint32_t from,
                      const struct transfer_message *m);
/* Whether transfer_receive would take this answer. */
bool transfer_awaits(const struct snapshots *s, uint32_t from, const struct transfer_message *m);
/* TRANSFER_ASKING: drops what has arrived, and turns to the next member. `why` is for the log. */
void transfer_give_up(struct snapshots *s, const struct transfer_view *v, const char *why);
void transfer_read(struct snapshots *s, const struct replica_event *e);
/* A link was made, or broke: what was on its way there is lost. */
void transfer_link(struct snapshots *s, uint32_t peer);
void transfer_room(struct snapshots *s,
                   const struct transfer_view *v); /* the storage has written some */
/* True if the checkpoint that is durable now is that of a transfer. */
bool transfer_saved(struct snapshots *s, uint64_t slot);
void transfer_lost(struct snapshots *s); /* no space */
/* In each step while the replica is behind or TRANSFER_ASKING: starts or repeats a request. */
void transfer_fetch(struct snapshots *s, const struct transfer_view *v);
void transfer_expire(struct snapshots *s); /* in each step */
/* TRANSFER_ARRIVED: returns the new state, which the caller owns from now on. *ret_about points
 * into the transfer until transfer_end. */
struct state *transfer_install(struct snapshots *s, struct checkpoint_about *ret_about);
/* TRANSFER_ARRIVED: ends the transfer, whether its state was installed or not. */
void transfer_end(struct snapshots *s);
uint64_t transfer_received_bytes(const struct snapshots *s); /* as state_bytes counts them */
int64_t transfer_wake_at(const struct snapshots *s, bool behind);
/* This member's state turned out to be wrong: nothing of it is sent any more, and what is
 * being got may be too old. */
void transfer_withdraw(struct snapshots *s, const struct transfer_view *v);
/* The log must not be cut above this slot. */
uint64_t transfer_holds(const struct snapshots *s);

#endif
