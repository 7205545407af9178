/* catch_up.c - see catch_up.h. This file passes the messages on, and applies the server's own log
 * after a fetched state. */
#include <stdlib.h>

#include "coordd/byzantine/replica/inner.h"

enum { REPLAY_SLOTS_MAX = 256, REPLAY_BYTES_MAX = 256 * 1024 }; /* limits for one log read */

/* ---- life ---- */

void catch_up_init(struct bft_replica *r)
{
    roots_init(r);
    fetching_init(r);
}

static void forget_recent(struct catch_up *c)
{
    for (uint32_t i = 0; i < RECENT_BLOCKS_MAX; i++) {
        blob_unref(c->recent[i].body);
        c->recent[i] = (struct recent_block){0};
    }
}

void catch_up_release(struct bft_replica *r)
{
    forget_recent(&r->catch_up);
    free(r->catch_up.roots.kept);
    skipping_forget(r);
    blob_unref(r->catch_up.fetching.first);
}

void catch_up_lose(struct bft_replica *r)
{
    blocks_finish(r);
    r->lost = true;
    serving_release(r);
    serving_init(r);
    checkpoint_abandon(&r->snapshots);
    forget_recent(&r->catch_up);
    fetching_begin(r);
}

bool catch_up_needs_state(const struct bft_replica *r)
{
    return r->lost && (r->catch_up.is_useless || r->applied < r->storing.floor);
}

/* ---- messages ---- */

void catch_up_send(struct bft_replica *r, uint32_t members, const struct catch_up_message *m)
{
    buffer_clear(&r->scratch);
    catch_up_encode(m, &r->scratch);
    frame_send(r, members, BFT_FRAME_CATCH_UP, buffer_slice(&r->scratch));
}

void catch_up_frame(struct bft_replica *r, uint32_t member, struct slice body)
{
    struct catch_up_message m;

    if (!catch_up_decode(body, &m))
        return;
    switch (m.kind) {
    case CATCH_UP_ASK_ROOT:
        roots_answer(r, member, m.slot);
        break;
    case CATCH_UP_ROOT:
        root_poll_take(&r->catch_up.roots.comparison, member, &m);
        root_poll_take(&r->catch_up.fetching.poll, member, &m);
        break;
    case CATCH_UP_ASK_TIP:
        skipping_answer(r, member, m.slot);
        break;
    case CATCH_UP_TIP:
        skipping_take(r, member, &m);
        break;
    case CATCH_UP_ASK_CHUNK:
    case CATCH_UP_CHUNK:
        fetching_take(r, member, &m);
        break;
    }
}

/* ---- the server's own log ---- */

/* Keeps a newly decided block in memory, unless a state must be fetched first. Reads of the log
 * alone would not catch up under steady load, because each would end before the latest
 * decision. */
void catch_up_decided(struct bft_replica *r, const struct bft_effect *e)
{
    struct recent_block *recent = &r->catch_up.recent[e->ref.slot % RECENT_BLOCKS_MAX];

    if (catch_up_needs_state(r))
        return;
    blob_unref(recent->body);
    *recent = (struct recent_block){e->ref.slot, e->time_ms, blob_ref(e->bytes)};
}

static void replay(struct bft_replica *r, uint64_t first, const struct replica_event *e)
{
    bool good = e->entries_count > 0;

    r->catch_up.is_reading = false;
    if (!r->lost || catch_up_needs_state(r) || first != r->applied + 1)
        return;
    for (uint32_t i = 0; good && i < e->entries_count; i++)
        good = apply_entry(r, &e->entries[i]);
    if (!good) {
        effects_note(r->out, NOTE_WARNING, r->applied + 1,
                     "this slot of the log cannot be read; fetching another member's state");
        r->catch_up.is_useless = true;
        catch_up_lose(r);
    }
}

bool catch_up_log_read(struct bft_replica *r, const struct replica_event *e)
{
    uint64_t kind = e->token & ((1u << TOKEN_KIND_BITS) - 1), about = e->token >> TOKEN_KIND_BITS;

    if (kind == TOKEN_REPLAY)
        replay(r, about, e);
    else if (kind == TOKEN_TIP)
        skipping_read(r, (uint32_t)about, e);
    return kind == TOKEN_REPLAY || kind == TOKEN_TIP;
}

static void follow_log(struct bft_replica *r)
{
    struct catch_up *c = &r->catch_up;
    const struct recent_block *next;
    uint64_t logged;
    struct effect *e;

    while ((next = &c->recent[(r->applied + 1) % RECENT_BLOCKS_MAX])->slot == r->applied + 1 &&
           r->applied < bft_status(r->bft).logged)
        blocks_add(r, next->slot, next->time_ms, next->body);
    logged = bft_status(r->bft).logged;
    if (r->applied >= logged) {
        forget_recent(c);
        r->lost = false;
        effects_note(r->out, NOTE_WARNING, r->applied,
                     "has caught up at this slot, and serves again");
    } else if (!c->is_reading) {
        c->is_reading = true;
        e = effects_add(r->out, EFFECT_READ_LOG);
        e->first_slot = r->applied + 1;
        e->last_slot =
            logged - r->applied > REPLAY_SLOTS_MAX ? r->applied + REPLAY_SLOTS_MAX : logged;
        e->bytes_max = REPLAY_BYTES_MAX;
        e->token = e->first_slot << TOKEN_KIND_BITS | TOKEN_REPLAY;
    }
}

void catch_up_step(struct bft_replica *r)
{
    skipping_step(r);
    roots_compare(r);
    fetching_step(r);
    if (r->lost && !catch_up_needs_state(r) && r->key_set.number != 0)
        follow_log(r);
}
