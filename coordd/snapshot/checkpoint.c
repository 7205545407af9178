/* checkpoint.c - the state, saved piece by piece while it goes on changing.
 *
 * In each step some of what changed is handed to the checkpoint's thread, and
 * counts as saved; what changes again is handed over again. As soon as nothing is
 * left, what was handed over is the state as it is at that moment, and the
 * transaction is committed under the slot applied last. So nothing is copied, no
 * step does more than a little, and the work grows with what changed. Should
 * changes come faster than they are written, the rest is handed over as fast as the budget
 * of a round allows, without waiting for the checkpoint's thread.
 *
 * Behind a durable checkpoint the log is cut, but for what those who were away
 * for a moment may ask for, and not above a checkpoint that is being sent.
 *
 * When this member is quarantined the last one is marked: committed again as it is, but
 * that it says so. A start may not know yet that the entry is chosen which would tell, or
 * have the state of another that was wrong too. The mark goes with the state, when that
 * of another takes its place. */
#include "coordd/snapshot/checkpoint.h"

#include "coordd/contract/chunk.h"
#include "coordd/snapshot/snapshots.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    CHECKPOINT_SLOTS = 50000,            /* defaults of the configuration */
    CHECKPOINT_BYTES = 32 * 1024 * 1024, /* twice that must fit LOG_UNAPPLIED_BYTES_MAX */
    PHASES = 5, /* members begin a fifth of the period apart, so a majority is not writing one */
    LOG_KEEP_SLOTS = 20000,
    STEP_BYTES = 64 * 1024,
    RECORD_BYTES_GUESSED = 32, /* so few changes as fill a step are handed over at once */
    PATIENCE_TURNS = 3,        /* what there was at first, so often over: hand all over */
    RECORD_WORK = 3,           /* see service/budget.h */
    BYTES_PER_WORK = 128,
    RETRY_MS = 5000,       /* when there was no space */
    LOW_EVERY_MS = 5000,   /* while the disk is full: so that what was deleted gives way */
    LOW_KEEP_SLOTS = 1000, /* in the log, then, with so many */
    LOW_KEEP_BYTES = 4 * 1024 * 1024,
    CHANGE_BYTES = 4096,  /* that a change may take: a page */
    ROOM_SHARE = 4,       /* of the space that there is, by which one is begun */
    ROOM_SHARE_WHILE = 2, /* ... and by which it takes all there is, and ends */
    BYTES_FACTOR = 4,     /* what values need: in the -wal, in the database, in the log */
    NEEDS_STEPS_MIN = 16, /* of what a step hands over: less is not worth one */
};

void checkpoint_init(struct checkpointer *c, struct replica_config *config)
{
    *c = (struct checkpointer){.phase = CHECKPOINT_IDLE, .whole = true, .room = UINT64_MAX};
    bool has_defaults = config->checkpoint_slots == 0 && config->checkpoint_bytes == 0;
    c->due_phases = has_defaults ? PHASES - (config->self - 1) % PHASES : PHASES;
    if (config->checkpoint_slots == 0)
        config->checkpoint_slots = CHECKPOINT_SLOTS;
    if (config->checkpoint_bytes == 0)
        config->checkpoint_bytes = CHECKPOINT_BYTES;
    if (config->checkpoint_step_bytes == 0)
        config->checkpoint_step_bytes = STEP_BYTES;
    if (config->log_keep_slots == 0)
        config->log_keep_slots = LOG_KEEP_SLOTS;
}

/* ---- what is kept beside the records ---- */

struct blob *checkpoint_about_copy(const struct snapshots *s, struct slice theirs)
{
    struct checkpoint_about about;

    CHECK(checkpoint_read_about(theirs, &about));
    about.copied = about.slot;
    if (about.encoding == 0) /* it was judged by this one's */
        about.encoding = s->config->state_encoding;
    return checkpoint_write_about(&about);
}

/* One of an earlier version is judged like one of this encoding. */
static bool is_comparable(const struct snapshots *s, const struct checkpoint_about *about)
{
    return about->encoding == 0 || about->encoding == s->config->state_encoding;
}

bool checkpoint_is_of(const struct snapshots *s, const struct checkpoint_about *about,
                      const struct state *state)
{
    uint64_t hash[2];

    state_hash(state, hash);
    return !is_comparable(s, about) || about->wrong_at != 0 ||
           (hash[0] == about->hash[0] && hash[1] == about->hash[1]);
}

/* What another encoding made is written anew as a whole, with the hash of this one. */
void checkpoint_loaded(struct snapshots *s, const struct checkpoint_about *about)
{
    struct checkpointer *c = &s->checkpoint;

    c->slot = c->slot_before = c->slot_owed = about->slot;
    c->past_count = 0;
    c->phase = CHECKPOINT_IDLE;
    c->slots = c->bytes = c->bytes_under_way = 0;
    c->whole = false;
    if (!is_comparable(s, about))
        checkpoint_forget(s);
}

/* ---- writing ---- */

void checkpoint_applied(struct snapshots *s, const struct log_entry *entry)
{
    s->checkpoint.slots++;
    s->checkpoint.bytes += entry->value->length;
}

static void put(void *chunk, struct slice key, struct slice value)
{
    if (value.data == NULL)
        chunk_remove(chunk, key);
    else
        chunk_put(chunk, key, value);
}

static void hand_over(struct snapshots *s, size_t bytes)
{
    struct checkpointer *c = &s->checkpoint;
    struct buffer chunk = BUFFER_INIT;
    size_t before = state_changes(s->state);

    state_take_changes(s->state, bytes, put, &chunk);
    c->handed_over += before - state_changes(s->state);
    budget_spend(s->budget,
                 (before - state_changes(s->state)) * RECORD_WORK + chunk.length / BYTES_PER_WORK);
    effects_add(s->out, EFFECT_CHECKPOINT_PUT)->bytes = blob_copy(buffer_slice(&chunk));
    c->puts++;
    buffer_release(&chunk);
}

/* The reference moves. */
void checkpoint_complete(struct snapshots *s, uint64_t slot, struct blob *about)
{
    struct effect *e = effects_add(s->out, EFFECT_CHECKPOINT_COMMIT);

    e->last_slot = s->checkpoint.slot_owed = slot;
    e->bytes = about;
}

void checkpoint_finish(struct snapshots *s, uint64_t slot, struct blob *about)
{
    struct checkpointer *c = &s->checkpoint;

    checkpoint_complete(s, slot, about);
    c->bytes_under_way += c->bytes;
    c->bytes = 0;
    c->phase = CHECKPOINT_COMMITTING;
}

/* The last one is whole, or will be before the storage gets to the mark. The state of one who
 * is trusted is none to be marked: it is to be installed. */
bool checkpoint_can_mark(const struct snapshots *s, bool source_trusted)
{
    if (s->checkpoint.marking || s->now_ns < s->checkpoint.retry_at_ns)
        return false;
    switch (s->checkpoint.phase) {
    case CHECKPOINT_IDLE:
    case CHECKPOINT_COMMITTING:
        return s->checkpoint.slot_owed != 0;
    case CHECKPOINT_TAKEN_OVER:
        return s->transfers.in.phase == TRANSFER_SAVING && !source_trusted;
    case CHECKPOINT_WRITING:
        break;
    }
    return false;
}

void checkpoint_mark(struct snapshots *s, struct blob *about)
{
    struct checkpointer *c = &s->checkpoint;

    effects_add(s->out, EFFECT_CHECKPOINT_BEGIN)->whole = false;
    checkpoint_complete(s, c->slot_owed, about);
    c->marking = true;
}

static void begin(struct snapshots *s)
{
    struct checkpointer *c = &s->checkpoint;

    effects_add(s->out, EFFECT_CHECKPOINT_BEGIN)->whole = c->whole;
    state_changes_begin(s->state, !c->whole);
    c->whole = c->wanted = false;
    c->phase = CHECKPOINT_WRITING;
    c->bytes_under_way += c->bytes;
    c->slots = c->bytes = 0;
    c->room_at_first = c->room;
    c->low_at_ns = s->now_ns + ms_to_ns(LOW_EVERY_MS);
    c->due_phases = PHASES;
    c->handed_over = 0;
    c->at_first = state_changes(s->state);
}

static bool may_begin(const struct snapshots *s, bool has_state)
{
    return s->checkpoint.phase == CHECKPOINT_IDLE && s->transfers.in.phase == TRANSFER_NONE &&
           has_state;
}

static uint64_t needs_min(const struct snapshots *s)
{
    return (uint64_t)s->config->checkpoint_step_bytes * NEEDS_STEPS_MIN;
}

/* What a checkpoint of so many changes would take at most, about: its -wal, and what the
 * database grows by. It must begin, and end, while there is room for it. */
static bool fills(const struct snapshots *s, uint64_t changes, uint64_t room)
{
    uint64_t bytes = s->checkpoint.bytes + s->checkpoint.bytes_under_way;
    uint64_t needs = changes * CHANGE_BYTES + 2 * bytes;

    return needs >= needs_min(s) && needs >= room;
}

static bool is_due(const struct snapshots *s, bool has_state)
{
    const struct checkpointer *c = &s->checkpoint;

    return may_begin(s, has_state) && s->now_ns >= c->retry_at_ns &&
           (c->wanted || c->slots * PHASES >= s->config->checkpoint_slots * c->due_phases ||
            c->bytes * PHASES >= s->config->checkpoint_bytes * c->due_phases ||
            (c->low && c->slots > 0 && s->now_ns >= c->low_at_ns) ||
            (c->slots > 0 && fills(s, state_changes(s->state), c->room / ROOM_SHARE)));
}

/* The disk counts as full while what is not saved, were it more, might not find room. */
bool checkpoint_judge_space(struct snapshots *s)
{
    struct checkpointer *c = &s->checkpoint;
    uint64_t needs = (c->bytes + c->bytes_under_way) * BYTES_FACTOR;
    bool low;

    c->outgrown = needs >= needs_min(s) && needs >= (c->outgrown ? c->room / 2 : c->room);
    low = c->disk_low || c->outgrown;
    if (low == c->low)
        return false;
    c->low = low;
    c->low_at_ns = s->now_ns; /* save it while there is room for that */
    effects_note(s->out, NOTE_WARNING, s->config->self,
                 low ? "the disk is full: continuing on the reserved space"
                     : "there is space on the disk again");
    return true;
}

/* What the last checkpoint has left behind. False if some of it remains for the next round. */
static bool tidy(struct snapshots *s)
{
    if (state_is_tidy(s->state))
        return true;
    budget_next_turn(s->budget);
    while (!state_is_tidy(s->state) && budget_left(s->budget))
        budget_spend(s->budget, state_tidy(s->state) * RECORD_WORK);
    return state_is_tidy(s->state);
}

bool checkpoint_step(struct snapshots *s, bool has_state)
{
    struct checkpointer *c = &s->checkpoint;
    size_t left;

    if (!tidy(s))
        return false;
    if (is_due(s, has_state))
        begin(s);
    if (c->phase != CHECKPOINT_WRITING || s->transfers.in.phase != TRANSFER_NONE)
        return false;
    left = state_changes(s->state);
    if (left > s->config->checkpoint_step_bytes / RECORD_BYTES_GUESSED &&
        c->handed_over <= c->at_first * PATIENCE_TURNS &&
        !fills(s, c->handed_over + left, c->room_at_first / ROOM_SHARE_WHILE)) {
        if (c->puts < CHECKPOINT_PUTS_MAX)
            hand_over(s, s->config->checkpoint_step_bytes);
        return false;
    }
    budget_next_turn(s->budget);
    while (state_changes(s->state) > 0) {
        if (!budget_left(s->budget))
            return false;
        hand_over(s, CHUNK_BYTES);
    }
    return true;
}

void checkpoint_want(struct snapshots *s, uint64_t slot, uint64_t applied)
{
    struct checkpointer *c = &s->checkpoint;

    if (c->slot < slot && applied >= slot)
        c->wanted = true;
}

int64_t checkpoint_wake_at(const struct snapshots *s, bool has_state)
{
    const struct checkpointer *c = &s->checkpoint;

    if (c->phase == CHECKPOINT_WRITING && c->puts < CHECKPOINT_PUTS_MAX &&
        s->transfers.in.phase == TRANSFER_NONE)
        return s->now_ns;
    if (may_begin(s, has_state) && c->low && c->slots > 0)
        return ns_max(c->low_at_ns, c->retry_at_ns);
    return NEVER_NS;
}

/* ---- what the storage says ---- */

/* The earliest of the last checkpoints behind which no more than that is kept. While the
 * disk is full they come often: up to the one before the last would be next to nothing, and
 * who restarts would need a whole state, for which there may be no space. */
static uint64_t low_keeps_from(const struct checkpointer *c, uint64_t keep)
{
    uint64_t from = c->slot_before, bytes = 0;

    for (uint64_t k = 1; k <= c->past_count && k <= CHECKPOINT_PAST_MAX; k++) {
        uint64_t at = (c->past_count - k) % CHECKPOINT_PAST_MAX;

        bytes += c->past[at].bytes;
        if (c->slot - c->past[at].slot > keep || bytes > LOW_KEEP_BYTES)
            break;
        from = c->past[at].slot;
    }
    return from;
}

uint64_t checkpoint_log_floor(const struct snapshots *s)
{
    const struct checkpointer *c = &s->checkpoint;
    uint64_t keep = s->config->log_keep_slots, least = c->slot_before, slot;

    if (c->low && keep > LOW_KEEP_SLOTS)
        keep = LOW_KEEP_SLOTS;
    if (c->low)
        least = low_keeps_from(c, keep);
    slot = c->slot > keep ? c->slot - keep : 0;
    if (slot < least)
        slot = least;
    return slot < transfer_holds(s) ? slot : transfer_holds(s);
}

bool checkpoint_saved(struct snapshots *s, uint64_t slot)
{
    struct checkpointer *c = &s->checkpoint;

    if (c->marking && c->phase != CHECKPOINT_COMMITTING) {
        c->marking = false;
        return false;
    }
    c->phase = CHECKPOINT_IDLE;
    c->past[c->past_count % CHECKPOINT_PAST_MAX].slot = c->slot;
    c->past[c->past_count++ % CHECKPOINT_PAST_MAX].bytes = c->bytes_under_way;
    c->slot_before = c->slot;
    c->slot = slot;
    c->bytes_under_way = 0;
    state_changes_saved(s->state);
    return true;
}

void checkpoint_taken(struct snapshots *s)
{
    if (s->checkpoint.puts > 0)
        s->checkpoint.puts--;
}

static void unsaved(struct checkpointer *c)
{
    c->bytes += c->bytes_under_way;
    c->bytes_under_way = 0;
    c->phase = CHECKPOINT_IDLE;
}

void checkpoint_forget(struct snapshots *s)
{
    state_unclean(s->state);
    s->checkpoint.whole = true;
    unsaved(&s->checkpoint);
}

void checkpoint_abandon(struct snapshots *s)
{
    if (s->checkpoint.phase == CHECKPOINT_WRITING) {
        effects_add(s->out, EFFECT_CHECKPOINT_ABORT);
        checkpoint_forget(s);
    }
}

void checkpoint_space(struct snapshots *s, bool low, uint64_t room)
{
    s->checkpoint.disk_low = low;
    s->checkpoint.room = room;
}

void checkpoint_lost(struct snapshots *s)
{
    struct checkpointer *c = &s->checkpoint;
    bool kept = c->phase != CHECKPOINT_TAKEN_OVER && state_changes_lost(s->state);

    effects_note(s->out, NOTE_WARNING, c->slot,
                 "no space for a checkpoint; the last checkpoint is at this slot");
    if (kept)
        unsaved(c);
    else
        checkpoint_forget(s);
    c->marking = false;
    c->slot_owed = c->slot;
    c->puts = 0;
    c->slots = s->config->checkpoint_slots; /* it stays due */
    c->retry_at_ns = s->now_ns + ms_to_ns(RETRY_MS);
}
