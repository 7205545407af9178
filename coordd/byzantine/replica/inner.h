/* inner.h - struct bft_replica and the functions that the files of this folder share; private.
 *
 *   replica.c    the step
 *   loading.c    the start: key set, checkpoint, log and items
 *   agreement.c  connects coordd/byzantine/agreement and inputs.h with the peers
 *   storing.c    writes, checkpoints and cutting the log
 *   view.c       the server's status and metrics
 *   inputs/      collects inputs and their receipts, and builds blocks of them
 *   serving/     applies decided blocks, runs the timers of leases, and talks to clients
 *   catch_up/    compares state roots, and transfers the state to a lagging member
 *   members/     changes the key set, replaces a machine, and raises the feature level */
#ifndef COORD_BFT_REPLICA_INNER_H
#define COORD_BFT_REPLICA_INNER_H

#include "coordd/byzantine/replica/bft_replica.h"
#include "coordd/byzantine/replica/catch_up/catch_up.h"
#include "coordd/byzantine/replica/inputs/input.h"
#include "coordd/byzantine/replica/members/reconfiguration.h"
#include "coordd/byzantine/replica/members/upgrade.h"
#include "coordd/byzantine/replica/serving/blocks.h"
#include "coordd/byzantine/replica/serving/kept.h"
#include "coordd/replica/engine.h"
#include "coordd/service/link.h"
#include "coordd/snapshot/snapshots.h"
#include "coordd/state/revocations.h"
#include "libcoord/base/units.h"

enum {
    /* A link's reports wait this long for the client's stream. At either of the next two bounds,
     * the oldest waiting link is dropped. */
    BACKLOG_MS = 10000,
    BACKLOGS_MAX = 16384,
    BACKLOGS_BYTES_MAX = 64 * 1024 * 1024,
    OWN_SIGNATURES_KEPT = 32,
    /* The byte limit of a log read. It has room for a FETCH's entries at their largest. */
    LOG_READ_BYTES = BFT_FETCH_BLOCKS_MAX * (BFT_BODY_BYTES_MAX + 4096),
};

/* Keys of stored items. members/reconfiguration.h has the others. */
enum {
    ITEM_RECORD = 1,
    ITEM_NO_LEASE_OVER = 15,
    ITEM_EVIDENCE = 16, /* plus the index of the accused member */
    ITEM_BLOCKS = 1024, /* undecided blocks have the keys above this one */
};

struct own_signature {
    struct bft_hash text;
    struct bft_signature signature;
};

struct stored_block {
    uint64_t key;
    struct bft_ref ref;
};

/* The server's writes. Only one is in progress at a time, and `next` collects the following one. */
struct storing {
    struct effects next, writing;
    /* Whether `next` and `writing` have a BFT_EFFECT_STORE_RECORD of the current key set. */
    bool next_agrees, writing_agrees;
    bool is_key_set_unwritten; /* a state fetched now could be ahead of the stored key set */
    uint64_t sequence, written_count;
    int64_t retry_at_ns; /* when to repeat `writing`, which found no space; otherwise NEVER_NS */
    uint64_t floor;
    struct stored_block *blocks; /* owned */
    size_t blocks_count;
    uint64_t last_key;
    uint64_t checkpoints_count;
};

struct served_link;

/* A client's stream. */
struct caller {
    struct avl_node by_stream;
    uint64_t stream;
    enum replica_stream_kind kind;
    char principal[INPUT_PRINCIPAL_BYTES_MAX + 1];
    uint32_t party;
    struct served_link *link; /* set from the stream's first LinkMessage on */
    uint8_t tag[LINK_TAG_BYTES];
    uint64_t waiting_count, waiting_bytes; /* its unapplied inputs; the bytes are an estimate */
};

/* A link at this server. It exists from when its Open or Attach arrives here, or is applied. */
struct served_link {
    struct avl_node by_input, by_id; /* in by_id only once the link has begun */
    struct list in_backlogs;         /* while it has no client */
    struct list in_news;
    struct bft_hash input; /* the hash of its Open or Attach */
    struct caller *client; /* NULL: its stream has not arrived */
    uint64_t id, session;  /* 0 until the link has begun; a refused link has no session */
    uint64_t number, reported_number, reports_count;
    struct blob *reply; /* owned; for the next report */
    bool over;
    char *why; /* owned; or NULL */
    int64_t begun_ns;
    struct buffer backlog; /* a SessionReply */
};

struct links_here {
    struct avl clients, by_input, by_id;
    struct list backlogs; /* the oldest first */
    size_t backlogs_count, backlogs_bytes;
    struct list news; /* links that are owed a report for this block */
};

/* For status answers. */
struct status_room {
    Coord__V1__ByzantineStatus message;
    uint32_t lied[BFT_MEMBERS];
    ProtobufCBinaryData keys[BFT_MEMBERS];
};

struct bft_replica {
    struct engine engine; /* must be first */
    struct replica_config config;
    struct bft_replica_config bft_config;
    uint32_t self;        /* this member's index, from 0 */
    uint32_t first_level; /* that of the list in its member record, or 0; see loading.c */
    const char *halt;

    struct effects *out; /* the effects of the current step */
    int64_t now_ns, wall_ms;

    struct key_set key_set;
    struct bft_key_set signing;
    struct own_signature signed_lately[OWN_SIGNATURES_KEPT];
    uint64_t signed_count;
    struct bft *bft; /* NULL until all is loaded */
    struct bft_effects owed;
    struct inputs *inputs;
    int64_t inputs_wake_at_ns;
    uint32_t strangers; /* peers that view_tell_of_peer has logged since their link came up */

    struct state *state;
    struct state_output said;
    uint64_t applied, commands_count;
    struct blocks blocks;
    struct applying applying;
    bool lost; /* the state is missing, wrong or behind; no sessions until it has caught up */
    struct arena arena;
    struct buffer scratch;

    struct stored_item *items; /* owned; until all is loaded */
    size_t items_count;
    struct checkpoint_about loading;
    struct storing storing;
    struct snapshots snapshots;
    struct budget checkpoint_budget;
    struct catch_up catch_up;
    struct reconfiguration reconfiguration;
    struct upgrade upgrade;

    struct link_host host;
    struct service service;
    struct effects served; /* the effects of the service's current step */
    int64_t lease_note_at_ns;
    bool no_lease_is_over; /* ITEM_NO_LEASE_OVER is stored, or about to be */
    struct kept_timers kept;
    struct links_here links;

    struct revocations revocations;
    struct status_room status;
    uint64_t view_told, suspected_told, views_count;
    struct pace paces[BFT_MEMBERS];
    uint32_t convicted_told;
};

static inline bool is_serving(const struct bft_replica *r)
{
    return r->service.leading;
}

static inline bool is_applying(const struct bft_replica *r)
{
    return r->applying.stage != BLOCK_NONE;
}

/* agreement.c */
void agreement_functions(struct bft_replica *r, struct bft_functions *ret);
/* Starts agreement from the stored votes. Returns NULL, or the reason why it cannot start. */
const char *agreement_begin(struct bft_replica *r, const struct bft_stored *stored);
void agreement_end(struct bft_replica *r);
/* Restarts agreement for a new r->key_set. Unless the server has been replaced, it attests to its
 * waiting inputs again. */
void agreement_restart(struct bft_replica *r);
void agreement_step(struct bft_replica *r, struct bft_event event);
void agreement_frame(struct bft_replica *r, uint32_t member, struct slice frame);
void agreement_log_read(struct bft_replica *r, const struct replica_event *e);
/* Sends receipts and proposes blocks. Call it when all input that has arrived has been read. */
void agreement_end_round(struct bft_replica *r);
int64_t agreement_wake_at(const struct bft_replica *r, bool round_has_ended);
struct blob *frame_new(const struct bft_replica *r, enum bft_frame_kind kind, struct slice body);
void frame_send(struct bft_replica *r, uint32_t members, enum bft_frame_kind kind,
                struct slice body);

/* storing.c */
void storing_init(struct bft_replica *r, const struct replica_durable *durable);
void storing_release(struct bft_replica *r);
void storing_remember_block(struct bft_replica *r, uint64_t key, const struct bft_ref *ref);
/* Adds an item to the next write, with its own reference to `bytes`. NULL deletes the item. */
void storing_item(struct bft_replica *r, uint64_t key, struct blob *bytes);
/* True if a change of the item is not durable yet. */
bool storing_is_pending(const struct bft_replica *r, uint64_t key);
/* Adds the member_record to the next write, and takes over the caller's reference. */
void storing_level(struct bft_replica *r, uint32_t level, struct blob *record);
void storing_take(struct bft_replica *r, const struct bft_effect *e); /* BFT_EFFECT_STORE_* */
void storing_cut(struct bft_replica *r, uint64_t floor);              /* raises the log's floor */
void storing_forget_votes(struct bft_replica *r); /* also deletes undecided blocks and evidence */
void storing_event(struct bft_replica *r, const struct replica_event *e);
void storing_step(struct bft_replica *r);
enum shortage storing_shortage(const struct bft_replica *r);
int64_t storing_wake_at(const struct bft_replica *r);

/* apply.c */
void apply_time(struct bft_replica *r, uint64_t time_ms);
/* Applies the next input or request of r->applying. Returns false if none is left. */
bool apply_next(struct bft_replica *r);
/* Applies a log entry. Call it only while the server does not serve. Returns false if the entry is
 * damaged, or not the next one. */
bool apply_entry(struct bft_replica *r, const struct log_entry *entry);
/* Decodes a message into r->arena. Returns NULL if the bytes are malformed, or have a string that
 * is not text. */
void *apply_unpack(struct bft_replica *r, const ProtobufCMessageDescriptor *type,
                   struct slice bytes);

/* serving.c */
void serving_init(struct bft_replica *r);
/* Closes all streams. serving_init may follow, for another state. */
void serving_release(struct bft_replica *r);
void serving_begin(struct bft_replica *r);
/* These two begin and end a step of the service. serving_leave passes its effects on. */
void serving_enter(struct bft_replica *r);
void serving_leave(struct bft_replica *r);
/* Replaces serving_leave while the stream LINK_STREAM is open, and appends that stream's output to
 * `reply`. */
void serving_leave_direct(struct bft_replica *r, struct buffer *reply);
void serving_forget(struct bft_replica *r, uint64_t stream);
/* Passes an input that this server made to inputs_offer. The caller repeats the call while the
 * input is due. */
void serving_offer(struct bft_replica *r, const struct input *in);
void serving_tick(struct bft_replica *r, int64_t unread_ns);

/* lease_note.c */
/* Deletes the stored note which says that this server has declared no lease expired. Returns true
 * once that is durable; only then may the server attest to the end of a lease. */
bool lease_note_withdraw(struct bft_replica *r);
void lease_note_tick(struct bft_replica *r);

/* clients.c */
void clients_event(struct bft_replica *r, const struct replica_event *e);
/* Ends the stream, and frees the client with its link. */
void clients_close(struct bft_replica *r, struct caller *c, enum stream_status status,
                   const char *why);
void clients_send(struct bft_replica *r, const struct caller *c, const ProtobufCMessage *m);
void clients_confirmed(struct caller *c);

/* reports.c */
/* Joins the client to the link of its Open or Attach, whose hash is `input`. Returns false if the
 * link has begun already or is another client's; the client may then have been closed. */
bool reports_join(struct bft_replica *r, struct caller *c, const struct bft_hash *input);
/* Begins the link when its Open or Attach is applied. Returns false if this server has begun it
 * already. */
bool reports_begin(struct bft_replica *r, const struct bft_hash *input, uint64_t id);
/* These four ignore a link that this server lacks. */
void reports_set_session(struct bft_replica *r, uint64_t id, uint64_t session);
void reports_confirm(struct bft_replica *r, uint64_t id, uint64_t number);
void reports_add(struct bft_replica *r, uint64_t id, struct blob *reply);
void reports_end(struct bft_replica *r, uint64_t id, const char *why);
/* Sends one link its last report of the block. Returns false if no link is left that needs one. */
bool reports_send_last(struct bft_replica *r);
void reports_expire(struct bft_replica *r);
void reports_drop(struct bft_replica *r, struct served_link *l);

/* execute.c */
void execute_request(struct bft_replica *r, struct caller *c, struct slice bytes);

/* view.c */
Coord__V1__ByzantineStatus *view_status(void *replica);
void view_tell_changes(struct bft_replica *r);
/* Logs a note about a peer, at most once for each connection to it, so that a liar cannot fill the
 * log. */
void view_tell_of_peer(struct bft_replica *r, uint32_t member, const char *text);

#endif
