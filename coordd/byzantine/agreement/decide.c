/* decide.c - COMMITs, proofs and decisions (rules 3 and 4 of README.md).
 *
 * A certified block is decided by four COMMITs or, unless it opens a view, by five VOTEs. Four
 * VOTEs are too few: two may be lies, and the next view may hear only one honest voter. A member
 * commits only a durable certificate of its present view, so all its later CHANGEs cover that
 * block. Any four CHANGEs include one of an honest committer. */
#include "coordd/byzantine/agreement/core.h"
#include "libcoord/base/check.h"

/* ---- COMMITs ---- */

/* Sends a COMMIT for the durable certificate, if that is new and of the current view. A COMMIT
 * promises that each later CHANGE of this member has a certificate at least as high. */
static void commit(struct bft *b)
{
    const struct bft_ref *high = &b->durable.high.ref;
    struct bft_statement *own = &b->peers[b->self].commit;
    struct bft_message m;

    if (high->view != b->record.view || !bft_outranks(high, &own->ref))
        return;
    *own = (struct bft_statement){.kind = BFT_COMMIT, .member = b->self, .ref = *high};
    bft_statement_sign(&b->key_set, own);
    m.kind = BFT_MESSAGE_STATEMENT;
    m.statement = *own;
    bft_send(b, bft_others(b), &m);
    b->recount = true;
}

/* True if a peer has committed further than this member in this view. That peer may lack the fifth
 * vote that decided the block here, and then needs our COMMIT. */
static bool is_asked(const struct bft *b)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (b->peers[m].commit.ref.view == b->record.view &&
            bft_outranks(&b->peers[m].commit.ref, &b->peers[b->self].commit.ref))
            return true;
    return false;
}

/* While all five vote in time, only an opening block needs COMMITs. For other blocks, `high` is
 * written with the decision. */
void bft_commit_step(struct bft *b)
{
    const struct bft_ref *high = &b->record.high.ref;
    bool is_new = high->view == b->record.view && bft_outranks(high, &b->peers[b->self].commit.ref);

    if (!is_new || !bft_outranks(high, &b->record.decided))
        b->commit_at_ns = NEVER_NS;
    else if (b->commit_at_ns == NEVER_NS)
        b->commit_at_ns =
            b->now_ns + (b->patient && !high->opening ? ms_to_ns(BFT_PATIENCE_MS) : 0);
    if (!is_new || (b->now_ns < b->commit_at_ns && !is_asked(b)))
        return;
    b->patient &= b->now_ns < b->commit_at_ns;
    b->dirty |= bft_outranks(high, &b->writing.high.ref);
    commit(b);
    bft_decide_step(b);
}

void bft_take_commit(struct bft *b, const struct bft_statement *statement)
{
    struct bft_peer *peer = &b->peers[statement->member];

    bft_compare(b, statement, &peer->last_change);
    if (bft_outranks(&statement->ref, &peer->commit.ref) &&
        bft_statement_verify(&b->key_set, statement)) {
        peer->commit = *statement;
        b->recount = true;
    }
}

/* ---- proofs ---- */

/* Makes the proof's block the target to decide, unless it is decided already or too far ahead. A
 * block whose chain is incomplete replaces only a target with a higher slot, so that a stream of
 * proofs cannot starve the lower target. */
static void aim(struct bft *b, const struct bft_proof *p)
{
    const struct bft_ref *ref = &p->certificate.ref;
    struct bft_fetch ignored;

    if (ref->slot <= b->record.decided.slot || ref->slot > b->record.decided.slot + BFT_CHAIN_MAX)
        return;
    if (b->has_target && b->target.certificate.ref.slot <= ref->slot &&
        bft_pool_walk(b, ref->slot, ref->block, true, &ignored) != BFT_CHAIN_WHOLE)
        return;
    b->has_target = true;
    b->target = *p;
}

void bft_take_proof(struct bft *b, const struct bft_proof *verified)
{
    bft_take_certificate(b, &verified->certificate);
    aim(b, verified);
}

static uint32_t committers(const struct bft *b, const struct bft_ref *ref)
{
    uint32_t members = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        members |= (uint32_t)bft_commit_covers(&b->peers[m].commit, ref) << m;
    return members;
}

/* Aims at the highest block that the known votes and COMMITs decide. */
static void recount(struct bft *b)
{
    const struct bft_certificate *best = NULL;
    struct bft_proof p;
    uint32_t members;

    b->recount = false;
    for (uint32_t i = 0; i < BFT_WINDOW; i++) {
        const struct bft_certificate *c = &b->certificates[i];

        if (bft_outranks(&c->ref, best != NULL ? &best->ref : &b->record.decided) &&
            (bft_decides_alone(c) || bft_count(committers(b, &c->ref)) >= BFT_QUORUM))
            best = c;
    }
    if (best == NULL)
        return;
    p.certificate = *best;
    p.commits_count = 0;
    members = bft_decides_alone(best) ? 0 : committers(b, &best->ref);
    for (uint32_t m = 0; m < BFT_MEMBERS && p.commits_count < BFT_QUORUM; m++)
        if ((members >> m & 1) != 0)
            p.commits[p.commits_count++] = b->peers[m].commit;
    aim(b, &p);
}

/* ---- decisions ---- */

static void set_decided(struct bft *b, const struct bft_ref *ref)
{
    b->record.decided = *ref;
    b->dirty = b->recount = true;
    b->has_target = false;
    b->commit_at_ns = NEVER_NS;
    bft_pool_prune(b);
    bft_view_progress(b);
}

/* Decides the target and its ancestors, which are `count` blocks. Every log entry carries the proof
 * that decided it, so any part of a log can be served. */
static void decide(struct bft *b, uint32_t count)
{
    const struct bft_ref *last = &b->target.certificate.ref;
    struct bft_hash hash = last->block;
    struct bft_message m;

    m.kind = BFT_MESSAGE_FETCHED;
    m.fetched.blocks_count = 1;
    m.fetched.has_proof = true;
    m.fetched.proof = b->target;
    for (uint32_t i = 0; i < count; i++) {
        const struct bft_block *block = bft_pool_find(b, last->slot - i, &hash);

        m.fetched.blocks[0] = *block;
        b->decisions[b->decisions_count + count - 1 - i] = (struct bft_decision){
            block->ref, block->time_ms, blob_ref(block->body), bft_encode(&b->scratch, &m)};
        hash = block->parent;
    }
    b->decisions_count += count;
    set_decided(b, last);
}

void bft_decide_step(struct bft *b)
{
    for (;;) {
        const struct bft_ref *ref = &b->target.certificate.ref;
        enum bft_chain chain;
        uint32_t count;

        if (b->recount)
            recount(b);
        if (!b->has_target)
            return;
        chain = bft_pool_walk(b, ref->slot, ref->block, true, &b->want);
        count = (uint32_t)(ref->slot - b->record.decided.slot);
        if (chain == BFT_CHAIN_FOREIGN) /* impossible with at most two liars */
            b->has_target = false;
        if (chain != BFT_CHAIN_WHOLE || b->decisions_count + count > BFT_UNAPPLIED_MAX)
            return;
        decide(b, count);
    }
}

/* The proof raises `high` to the installed block or beyond. Otherwise the tail would refer to
 * blocks that the pool has dropped. */
void bft_install(struct bft *b, struct slice entry)
{
    struct bft_message m;
    const struct bft_ref *ref = &m.fetched.blocks[0].ref;

    if (!bft_decode(&b->key_set, &b->scratch, entry, &m))
        return;
    if (m.kind == BFT_MESSAGE_FETCHED && m.fetched.blocks_count == 1 && m.fetched.has_proof &&
        !bft_outranks(ref, &m.fetched.proof.certificate.ref) &&
        bft_proof_verify(&b->key_set, &m.fetched.proof)) {
        if (ref->slot > b->record.decided.slot) {
            bft_take_certificate(b, &m.fetched.proof.certificate);
            set_decided(b, ref);
        }
        b->installed = ref->slot > b->installed ? ref->slot : b->installed;
    }
    bft_message_release(&m);
}
