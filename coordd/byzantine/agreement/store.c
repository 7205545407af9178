/* store.c - what is written, and what is read back at a start.
 *
 * `record` runs ahead of `durable`. A vote, a COMMIT's certificate, a CHANGE's view and a decision
 * are durable before they leave: a member that forgot one in a crash could contradict it, and would
 * be one more liar. Changes that are made during one write go into the next. */
#include "coordd/byzantine/agreement/core.h"
#include "libcoord/base/check.h"

/* ---- writing ---- */

static struct bft_effect *put(struct bft *b, enum bft_effect_kind kind, const struct bft_ref *ref,
                              struct blob *bytes)
{
    struct bft_effect *e = bft_emit(b, kind);

    e->ref = *ref;
    e->bytes = bytes;
    return e;
}

void bft_store_step(struct bft *b)
{
    struct bft_message m;

    if (!b->dirty || b->writes != b->writes_done)
        return;
    for (uint32_t i = 0; i < b->decisions_count; i++)
        put(b, BFT_EFFECT_STORE_ENTRY, &b->decisions[i].ref, blob_ref(b->decisions[i].entry))
            ->body = b->decisions[i].body;
    m.kind = BFT_MESSAGE_PROPOSE;
    for (uint32_t i = 0; i < b->pool_count; i++) {
        if (b->pool[i].stored)
            continue;
        b->pool[i].stored = true;
        m.propose = b->pool[i].block;
        put(b, BFT_EFFECT_STORE_BLOCK, &m.propose.ref, bft_encode(&b->scratch, &m));
    }
    for (uint32_t member = 0; member < BFT_MEMBERS; member++) {
        if (((b->convicted & ~b->convicted_stored) >> member & 1) != 0) {
            struct bft_effect *e = bft_emit(b, BFT_EFFECT_STORE_EVIDENCE);

            e->member = member;
            e->bytes = blob_ref(b->peers[member].evidence);
        }
    }
    m.kind = BFT_MESSAGE_RECORD;
    m.record = b->writing = b->record;
    put(b, BFT_EFFECT_STORE_RECORD, &b->record.decided, bft_encode(&b->scratch, &m));
    b->convicted_stored = b->convicted;
    b->decisions_writing = b->decisions_count;
    b->dirty = false;
    b->writes++;
}

void bft_store_done(struct bft *b)
{
    CHECK(b->writes == b->writes_done + 1);
    b->writes_done++;
    b->durable = b->writing;
    for (uint32_t i = 0; i < b->decisions_writing; i++) {
        struct bft_decision *d = &b->decisions[i];

        if (d->ref.slot > b->installed)
            put(b, BFT_EFFECT_APPLY, &d->ref, blob_ref(d->body))->time_ms = d->time_ms;
        blob_unref(d->body);
        blob_unref(d->entry);
    }
    b->decisions_count -= b->decisions_writing;
    memmove(b->decisions, b->decisions + b->decisions_writing,
            b->decisions_count * sizeof *b->decisions);
    b->decisions_writing = 0;
}

/* ---- loading ---- */

static bool load_record(struct bft *b, struct slice bytes)
{
    struct bft_message m;
    bool good;

    if (!bft_decode(&b->key_set, &b->scratch, bytes, &m))
        return false;
    good = m.kind == BFT_MESSAGE_RECORD && m.record.high.ref.view <= m.record.view &&
           m.record.voted.view <= m.record.view &&
           !bft_outranks(&m.record.decided, &m.record.high.ref);
    if (good)
        b->record = m.record;
    bft_message_release(&m);
    return good;
}

static bool load_item(struct bft *b, struct slice bytes)
{
    struct bft_message m;
    bool good = false;

    if (!bft_decode(&b->key_set, &b->scratch, bytes, &m))
        return false;
    if (m.kind == BFT_MESSAGE_PROPOSE) {
        good = bft_is_obsolete(&m.propose.ref, &b->record.decided) ||
               bft_pool_add(b, &m.propose, true);
    } else if (m.kind == BFT_MESSAGE_EVIDENCE) {
        uint32_t accused = bft_evidence_accused(&m.evidence);

        blob_unref(b->peers[accused].evidence);
        b->peers[accused].evidence = blob_copy(bytes);
        b->convicted_stored = b->convicted |= 1u << accused;
        good = true;
    }
    bft_message_release(&m);
    return good;
}

/* Schedules a stored vote of the current view to be signed and sent again, because it may not have
 * left before the crash. */
static void repeat_vote(struct bft *b, const struct bft_ref *ref)
{
    if (ref->view == b->record.view)
        b->own_votes[ref->slot % BFT_WINDOW] = (struct bft_own_vote){*ref, b->writes_done};
}

const char *bft_store_load(struct bft *b, const struct bft_stored *stored)
{
    const struct bft_ref *genesis = &b->key_set.genesis;
    struct bft_record *r = &b->record;

    *r = (struct bft_record){
        .genesis = genesis->block, .high.ref = *genesis, .voted = *genesis, .decided = *genesis};
    b->writes = b->writes_done = 1;
    if ((stored->record.length > 0 || stored->items_count > 0) && !load_record(b, stored->record))
        return "the record of votes is damaged";
    if (!bft_same_hash(&r->genesis, &genesis->block))
        return "the record of votes belongs to another cell, epoch or term";
    for (size_t i = 0; i < stored->items_count; i++)
        if (!load_item(b, stored->items[i]))
            return "a stored block or piece of evidence is damaged";
    for (uint32_t i = 0; i < b->pool_count; i++)
        b->pool[i].stored = true;
    for (uint32_t i = 0; i < r->tail_count; i++) {
        if (bft_pool_find(b, r->tail[i].slot, &r->tail[i].block) == NULL)
            return "a block that this member voted for is missing";
        repeat_vote(b, &r->tail[i]);
    }
    if (r->voted.view > 0)
        repeat_vote(b, &r->voted);
    b->certificates[r->high.ref.slot % BFT_WINDOW] = r->high;
    b->restarted_in = r->view;
    b->durable = b->writing = *r;
    return NULL;
}
