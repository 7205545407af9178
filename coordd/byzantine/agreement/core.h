/* core.h - struct bft and the functions that the files of this folder share; private.
 *
 * Each peer's votes, COMMITs and CHANGEs are stored separately, so a liar counts only once and
 * cannot displace those of an honest member. */
#ifndef COORD_BFT_CORE_H
#define COORD_BFT_CORE_H

#include "coordd/byzantine/agreement/bft.h"
#include "libcoord/base/units.h"

enum { BFT_UNAPPLIED_MAX = 2 * BFT_CHAIN_MAX }; /* further decisions wait for the disk */

/* The longest delay of the current period, which began at since_ns, and of the previous period. */
struct bft_delay {
    int64_t since_ns, longest_ms, before_ms;
};

/* What this member knows of a peer.
 *
 * Arrays of BFT_WINDOW are indexed by slot modulo that size, and a higher rank replaces a lower. So
 * a liar can displace only what it signed itself. */
struct bft_peer {
    struct bft_statement votes[BFT_WINDOW];
    struct bft_statement commit;      /* its highest COMMIT */
    struct bft_statement last_change; /* its CHANGE that was verified last, for evidence */
    struct bft_change change;         /* its latest CHANGE for a view that this member leads */
    uint64_t view;                    /* the highest view that it has entered */
    /* The highest view that it has entered, or wants because it suspects the previous one's
     * leader. */
    uint64_t wants;
    bool heard;
    int64_t heard_ns;
    struct bft_alive alive;  /* its last ALIVE */
    uint64_t age_ms;         /* the most that this ALIVE can have aged in transit */
    struct bft_delay delay;  /* round trips; for the member itself, how late its steps come */
    uint64_t decided_before; /* alive.decided when this member sent its own last ALIVE */
    bool reading;            /* the host is reading the log for its FETCH */
    bool read_backwards;
    struct blob *evidence; /* owned; the evidence against it, or NULL */
};

struct bft_pooled {
    struct bft_block block;
    bool stored;
};

struct bft_own_vote {
    struct bft_ref ref;
    uint64_t write; /* the number of the write that records it; 0: sent, or none */
};

struct bft_decision {
    struct bft_ref ref;
    uint64_t time_ms;
    struct blob *body, *entry; /* owned */
};

enum { BFT_LANES = 2 }; /* one lane for short inputs, and one for long ones */

struct bft_input {
    uint64_t key;
    int64_t since_ns;   /* the start of the leader's timer; may be in the future */
    struct blob *bytes; /* owned */
    int64_t forward_at_ns, pause_ms;
    bool is_excused;
};

enum bft_chain { BFT_CHAIN_WHOLE, BFT_CHAIN_LACKING, BFT_CHAIN_FOREIGN };

struct bft {
    struct bft_key_set key_set;
    uint32_t self;
    struct arena scratch;
    struct bft_effects *out; /* the effects of the current step */
    int64_t now_ns, wall_ms;
    bool started;
    struct bft_peer peers[BFT_MEMBERS]; /* includes this member */

    /* store.c */
    struct bft_record record, writing, durable;
    bool dirty;                   /* a write is due; a rise of `high` alone need not set it */
    uint64_t writes, writes_done; /* serial numbers: the last write begun, and the last durable */
    struct bft_decision decisions[BFT_UNAPPLIED_MAX];
    uint32_t decisions_count, decisions_writing;
    uint64_t installed; /* no slot up to here is applied any more; see BFT_EVENT_INSTALL */

    /* pool.c: undecided blocks, on all branches */
    struct bft_pooled pool[BFT_BLOCKS_MAX];
    uint32_t pool_count;

    /* vote.c */
    /* Valid proposals. A decision drops the bodies of the obsolete ones. */
    struct bft_block proposals[BFT_WINDOW];
    struct bft_own_vote own_votes[BFT_WINDOW];
    struct bft_certificate certificates[BFT_WINDOW];
    struct bft_ref proposed; /* the last block that this member proposed as the leader */

    /* decide.c */
    bool has_target;
    struct bft_proof target; /* if has_target: the proof of the block to decide next */
    bool recount;            /* certificates and COMMITs must be counted again */
    bool patient;            /* the fifth vote has lately come in time */
    int64_t certified_ns;    /* when `high` rose */
    /* When the wait for the fifth vote ends; NEVER_NS: no COMMIT waits for one. */
    int64_t commit_at_ns;

    /* view.c */
    enum bft_suspicion suspicion;
    uint32_t doublings, slack;
    int64_t calm_ns;      /* when the view was entered, or `slack` last fell */
    int64_t view_ns;      /* when four members were known to have reached the view, or NEVER_NS */
    uint64_t opened_view; /* the last view that decided a block while this member was in it */
    int64_t opened_ns;    /* when this member first saw that view decide, or else started */
    /* The time of the last decision, or the last moment with nothing undecided. */
    int64_t progress_ns;
    uint64_t peak_ms; /* the latest wall time that three clocks had reached at once; 0: none */
    int64_t peak_ns;  /* when three clocks were last at peak_ms */
    int64_t alive_at_ns, resend_at_ns;
    /* The view at the restart; the member must not lead it, because it may have proposed in it
     * before. */
    uint64_t restarted_in;

    /* new_view.c */
    uint64_t changed_to;      /* the view of its last CHANGE */
    struct bft_block opening; /* the opening block of a verified NEWVIEW */
    struct blob *new_view;    /* owned; this leader's NEWVIEW, until the view has a certificate */

    /* fetch.c */
    struct bft_fetch want; /* the block to fetch; slot 0: no particular one */
    uint32_t fetch_from;
    int64_t fetch_at_ns;

    /* evidence.c */
    uint32_t convicted, convicted_stored;
    int64_t evidence_at_ns;

    /* waiting.c */
    struct bft_input inputs[BFT_WAITING_MAX]; /* the oldest first */
    uint32_t inputs_count;
    size_t lane_bytes[BFT_LANES];
    int64_t forward_at_ns;
};

static inline uint32_t bft_others(const struct bft *b)
{
    return BFT_ALL & ~(1u << b->self);
}

static inline uint32_t bft_leader(const struct bft *b)
{
    return bft_leader_of(b->record.view);
}

/* Returns the transit time that is assumed for this many bytes. It delays resending, because the
 * first copy may still be on its way. */
static inline int64_t bft_bulk_ms(size_t bytes)
{
    return ns_min((int64_t)(bytes / BFT_BYTES_PER_MS), BFT_REPEAT_MS_MAX);
}

/* bft.c */
struct bft_effect *bft_emit(struct bft *b, enum bft_effect_kind kind);
void bft_send(struct bft *b, uint32_t members, const struct bft_message *m);
void bft_send_bytes(struct bft *b, uint32_t members, struct blob *bytes); /* borrows `bytes` */

/* store.c */
/* Returns an error or NULL. */
const char *bft_store_load(struct bft *b, const struct bft_stored *stored);
void bft_store_step(struct bft *b);
void bft_store_done(struct bft *b);

/* pool.c */
const struct bft_block *bft_pool_find(const struct bft *b, uint64_t slot,
                                      const struct bft_hash *hash);
/* Adds the block with its own reference to the body, and returns false if the pool is full. Only
 * `decided` blocks may use the last BFT_CHAIN_MAX places. */
bool bft_pool_add(struct bft *b, const struct bft_block *block, bool decided);
/* Follows the parents from this block down to the last decided one. Sets *ret_want if a block is
 * missing. */
enum bft_chain bft_pool_walk(struct bft *b, uint64_t slot, struct bft_hash hash, bool decided,
                             struct bft_fetch *ret_want);
void bft_pool_prune(struct bft *b);

/* vote.c */
bool bft_may_propose(const struct bft *b);
void bft_propose(struct bft *b, struct slice body, uint64_t time_ms_min);
void bft_take_proposal(struct bft *b, const struct bft_block *block);
void bft_take_vote(struct bft *b, const struct bft_statement *vote);
void bft_take_certificate(struct bft *b, const struct bft_certificate *verified);
void bft_vote_step(struct bft *b);
void bft_send_durable_votes(struct bft *b);
void bft_vote_resend(struct bft *b);

/* decide.c */
void bft_commit_step(struct bft *b);
void bft_take_commit(struct bft *b, const struct bft_statement *commit);
void bft_take_proof(struct bft *b, const struct bft_proof *verified);
void bft_decide_step(struct bft *b);
void bft_install(struct bft *b, struct slice entry);

/* view.c */
bool bft_is_undecided(const struct bft *b);
void bft_enter_view(struct bft *b, uint64_t view); /* ignores a view that is not later */
void bft_suspect(struct bft *b, enum bft_suspicion why);
void bft_take_alive(struct bft *b, uint32_t from, const struct bft_alive *alive);
void bft_view_progress(struct bft *b); /* call it when a block was decided */
void bft_view_step(struct bft *b);
void bft_send_alive(struct bft *b);
int64_t bft_view_wake_at(const struct bft *b);

/* clocks.c */
void bft_sort(uint64_t values[BFT_MEMBERS]);
void bft_note_step(struct bft *b);
void bft_put_clocks(const struct bft *b, struct bft_alive *alive);
void bft_take_clocks(struct bft *b, uint32_t from); /* from that peer's last ALIVE */
bool bft_is_linked(const struct bft *b, uint32_t member);

/* new_view.c */
void bft_send_change(struct bft *b);
void bft_take_change(struct bft *b, const struct bft_change *c);
void bft_take_new_view(struct bft *b, const struct bft_new_view *v);
void bft_new_view_step(struct bft *b);

/* fetch.c */
uint32_t bft_ahead(const struct bft *b); /* a mask of members */
void bft_take_fetch(struct bft *b, uint32_t from, const struct bft_fetch *f);
void bft_take_entries(struct bft *b, const struct bft_event *e);
void bft_take_fetched(struct bft *b, const struct bft_fetched *f);
void bft_fetch_step(struct bft *b);

/* evidence.c */
void bft_take_evidence(struct bft *b, const struct bft_evidence *e);
/* Convicts the signer if both statements are genuine and contradict each other. */
void bft_compare(struct bft *b, const struct bft_statement *first,
                 const struct bft_statement *second);
void bft_compare_blocks(struct bft *b, const struct bft_block *first,
                        const struct bft_block *second);
/* Returns whether the block's body is valid, and convicts its leader if not. The block's signature
 * must have been verified. */
bool bft_judge_body(struct bft *b, const struct bft_block *block);
void bft_evidence_resend(struct bft *b);

/* waiting.c */
void bft_forward_step(struct bft *b);
void bft_forward_anew(struct bft *b); /* restarts forwarding for a new leader */
int64_t bft_forward_wake_at(const struct bft *b);
int64_t bft_waiting_since(const struct bft *b); /* NEVER_NS if no unexcused input waits */

#endif
