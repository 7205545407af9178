/* skipping.c - continues at a later block when peers no longer have the next one.
 *
 * The later block comes with a proof that it is decided, so its sender need not be trusted. A
 * server that skips must fetch the whole state, so it waits until three peers have cut their logs.
 * Those peers must also have reached the block. A liar may hold the proof of a block after the end
 * of a key set, and no honest server logs such a block. */
#include "coordd/byzantine/replica/inner.h"

enum { ASK_EVERY_MS = 300 }; /* the interval of ASK_TIP while three peers are ahead */

/* ---- the server that is ahead ---- */

/* Begins to answer an ASK_TIP, if the slot after `decided` has been cut. It reads the log's last
 * entry, because an earlier one may carry only the proof of a later block. */
void skipping_answer(struct bft_replica *r, uint32_t member, uint64_t decided)
{
    struct skipping *s = &r->catch_up.skipping;
    struct effect *e;

    if (decided >= r->storing.floor || (s->reading >> member & 1) != 0)
        return;
    s->reading |= 1u << member;
    e = effects_add(r->out, EFFECT_READ_LOG);
    e->token = member << TOKEN_KIND_BITS | TOKEN_TIP;
    e->first_slot = e->last_slot = bft_status(r->bft).logged;
    e->bytes_max = 1;
}

void skipping_read(struct bft_replica *r, uint32_t member, const struct replica_event *e)
{
    struct catch_up_message m = {.kind = CATCH_UP_TIP, .slot = r->storing.floor};

    r->catch_up.skipping.reading &= ~(1u << member);
    if (e->entries_count > 0)
        m.bytes = blob_slice(e->entries[0].value);
    catch_up_send(r, 1u << member, &m);
}

/* ---- the server that lags ---- */

/* Returns the entry's slot if the entry proves that its own block is decided, and otherwise 0. */
static uint64_t proven_slot(struct bft_replica *r, struct slice entry)
{
    struct bft_message m;
    uint64_t slot = 0;

    if (!bft_decode(&r->signing, &r->arena, entry, &m))
        return 0;
    if (m.kind == BFT_MESSAGE_FETCHED && m.fetched.blocks_count == 1 && m.fetched.has_proof &&
        bft_same_ref(&m.fetched.blocks[0].ref, &m.fetched.proof.certificate.ref) &&
        bft_proof_verify(&r->signing, &m.fetched.proof))
        slot = m.fetched.blocks[0].ref.slot;
    bft_message_release(&m);
    return slot;
}

void skipping_take(struct bft_replica *r, uint32_t member, const struct catch_up_message *m)
{
    struct skipping *s = &r->catch_up.skipping;

    if ((s->asked >> member & 1) == 0)
        return;
    s->asked &= ~(1u << member);
    blob_unref(s->tips[member].entry);
    s->tips[member] = (struct tip){m->slot, proven_slot(r, m->bytes), blob_copy(m->bytes)};
}

void skipping_forget(struct bft_replica *r)
{
    struct skipping *s = &r->catch_up.skipping;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        blob_unref(s->tips[m].entry);
    *s = (struct skipping){.reading = s->reading, .ask_at_ns = r->now_ns + ms_to_ns(ASK_EVERY_MS)};
}

/* Returns the highest tip that three peers with cut logs have reached, or NULL. */
static const struct tip *choose(const struct skipping *s, uint64_t decided)
{
    const struct tip *best = NULL;

    for (uint32_t a = 0; a < BFT_MEMBERS; a++) {
        uint32_t count = 0;

        for (uint32_t b = 0; b < BFT_MEMBERS; b++)
            count += s->tips[b].floor > decided && s->tips[b].slot >= s->tips[a].slot;
        if (count >= CONFIRMATIONS_MIN && s->tips[a].slot > (best != NULL ? best->slot : decided))
            best = &s->tips[a];
    }
    return best;
}

/* Continues at the tip. The floor is written first, so that the next entry continues the log. */
static void skip(struct bft_replica *r, const struct tip *tip)
{
    effects_note(r->out, NOTE_WARNING, tip->slot,
                 "the other members have cut the log that this one lacks; going on at this slot, "
                 "and fetching a state");
    storing_cut(r, tip->slot);
    catch_up_lose(r);
    agreement_step(r,
                   (struct bft_event){.kind = BFT_EVENT_INSTALL, .bytes = blob_slice(tip->entry)});
    skipping_forget(r);
}

/* Asks the peers that are ahead for their tips, and skips if it can. A tip is chosen only when the
 * time for answers is over, so that a liar gains nothing by answering first. */
void skipping_step(struct bft_replica *r)
{
    struct skipping *s = &r->catch_up.skipping;
    struct bft_status status = bft_status(r->bft);
    const struct tip *tip;

    if (bft_count(status.ahead) < CONFIRMATIONS_MIN) {
        skipping_forget(r);
    } else if (r->now_ns >= s->ask_at_ns && (tip = choose(s, status.decided.slot)) != NULL) {
        skip(r, tip);
    } else if (r->now_ns >= s->ask_at_ns) {
        s->ask_at_ns = r->now_ns + ms_to_ns(ASK_EVERY_MS);
        s->asked = status.ahead;
        catch_up_send(
            r, s->asked,
            &(struct catch_up_message){.kind = CATCH_UP_ASK_TIP, .slot = status.decided.slot});
    }
}
