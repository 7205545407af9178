/* agreement.c - lies in the messages of coordd/byzantine/agreement. */
#include "tests/system/liar/liar.h"

enum { HOUR_MS = 3600 * 1000 };

static const struct bft_key_set *key_set_of(const struct liar *l)
{
    return bft_replica_key_set(l->replica);
}

static void say(struct liar *l, uint32_t peer, const struct bft_message *m)
{
    liar_send_frame(l, peer, BFT_FRAME_AGREEMENT, bft_encode(&l->scratch, m));
}

static struct bft_statement sign(struct liar *l, enum bft_statement_kind kind,
                                 const struct bft_ref *ref)
{
    struct bft_statement s = {.kind = kind, .member = l->self, .ref = *ref};
    bft_statement_sign(key_set_of(l), &s);
    return s;
}

static void support(struct liar *l, uint32_t peer, const struct bft_ref *ref)
{
    struct bft_message m = {.kind = BFT_MESSAGE_STATEMENT, .statement = sign(l, BFT_VOTE, ref)};
    say(l, peer, &m);
    m.statement = sign(l, BFT_COMMIT, ref);
    say(l, peer, &m);
}

static struct bft_ref rival_of(const struct bft_ref *ref)
{
    struct bft_ref rival = *ref;
    rival.block.bytes[0] ^= 1;
    return rival;
}

/* In turn one peer is misled, so that the others can decide, and two, so that nobody can. */
static bool is_misled(const struct liar *l, uint32_t peer, const struct bft_ref *ref)
{
    return liar_rank(l, peer) < (ref->slot % 4 == 3 ? 2 : 1);
}

/* `block` is part of *m, and was changed. */
static void say_other_block(struct liar *l, uint32_t peer, struct bft_message *m,
                            struct bft_block *block)
{
    bft_block_sign(key_set_of(l), block);
    say(l, peer, m);
    support(l, peer, &block->ref);
}

static bool propose(struct liar *l, uint32_t peer, struct bft_message *m)
{
    struct bft_block *block = &m->propose;
    if (bft_leader_of(block->ref.view) != l->self || block->ref.opening)
        return true;
    if (liar_has(l, LIE_OVER_NEVER) && liar_has_over(blob_slice(block->body)))
        return false;
    if (liar_tells(l, LIE_INVALID_BLOCK)) {
        blob_unref(block->body);
        block->body = liar_forged_body(l);
    } else if (liar_tells(l, LIE_FALSE_TIME)) {
        block->time_ms += HOUR_MS;
    } else if (is_misled(l, peer, &block->ref) &&
               (liar_tells(l, LIE_TWO_BLOCKS) || liar_tells(l, LIE_EQUIVOCATE))) {
        block->time_ms++;
    } else {
        return true;
    }
    say_other_block(l, peer, m, block);
    return false;
}

static bool open_view(struct liar *l, uint32_t peer, struct bft_message *m)
{
    struct bft_block *opening = &m->new_view.opening;
    if (bft_leader_of(opening->ref.view) != l->self || liar_rank(l, peer) >= 2 ||
        !liar_tells(l, LIE_TWO_NEW_VIEWS))
        return true;
    opening->time_ms++;
    say_other_block(l, peer, m, opening);
    return false;
}

/* The liar's own vote stands in for the missing ones, or they are left out. */
static void show_short_certificate(struct liar *l, uint32_t peer, const struct bft_ref *ref)
{
    const struct bft_ref rival = rival_of(ref);
    const struct bft_statement vote = sign(l, BFT_VOTE, &rival);
    struct bft_proof proof = {
        .certificate = {.ref = rival, .voters = ref->slot % 2 == 0 ? BFT_ALL : 1u << l->self},
        .commits_count = BFT_QUORUM};
    for (uint32_t i = 0; i < BFT_MEMBERS; i++)
        proof.certificate.signatures[i] = vote.signature;
    proof.commits[0] = sign(l, BFT_COMMIT, &rival);
    for (uint32_t i = 1; i < BFT_QUORUM; i++)
        proof.commits[i] = proof.commits[0];
    struct bft_message m = {.kind = BFT_MESSAGE_CERTIFICATE, .certificate = proof.certificate};
    say(l, peer, &m);
    m = (struct bft_message){.kind = BFT_MESSAGE_FETCHED,
                             .fetched = {.has_proof = true, .proof = proof}};
    say(l, peer, &m);
}

/* Two votes in the name of the next member, which the liar has signed. */
static void slander(struct liar *l, uint32_t peer, const struct bft_statement *own)
{
    struct bft_message m = {.kind = BFT_MESSAGE_EVIDENCE, .evidence.first = *own};
    m.evidence.first.member = (l->self + 1) % BFT_MEMBERS;
    m.evidence.second = m.evidence.first;
    m.evidence.second.ref = rival_of(&own->ref);
    bft_statement_sign(key_set_of(l), &m.evidence.first);
    bft_statement_sign(key_set_of(l), &m.evidence.second);
    say(l, peer, &m);
}

static void vote(struct liar *l, uint32_t peer, const struct bft_statement *own)
{
    const struct bft_ref rival = rival_of(&own->ref);
    if (liar_tells(l, LIE_EQUIVOCATE))
        support(l, peer, &rival);
    if (liar_tells(l, LIE_SHORT_CERTIFICATE))
        show_short_certificate(l, peer, &own->ref);
    if (liar_tells(l, LIE_SLANDER))
        slander(l, peer, own);
}

static bool change_view(struct liar *l, uint32_t peer, struct bft_message *m)
{
    const struct bft_change *own = &m->change;
    if (own->high.ref.view == 0 || !liar_tells(l, LIE_STALE_HIGH))
        return true;
    struct bft_message stale = {
        .kind = BFT_MESSAGE_CHANGE,
        .change = {.member = l->self, .view = own->view, .high.ref = key_set_of(l)->genesis}};
    bft_change_sign(key_set_of(l), &stale.change);
    say(l, peer, &stale);
    return false;
}

static bool show_alive(struct liar *l, uint32_t peer, struct bft_message *m)
{
    if (!liar_tells(l, LIE_FALSE_TIME))
        return true;
    m->alive.wall_ms += liar_rank(l, peer) % 2 == 0 ? HOUR_MS : -HOUR_MS;
    say(l, peer, m);
    return false;
}

bool liar_agree(struct liar *l, uint32_t peer, struct slice body)
{
    struct bft_message m;
    bool is_unchanged = true;
    if (!bft_decode(key_set_of(l), &l->scratch, body, &m))
        return true;
    if (m.kind == BFT_MESSAGE_PROPOSE)
        is_unchanged = propose(l, peer, &m);
    else if (m.kind == BFT_MESSAGE_NEW_VIEW)
        is_unchanged = open_view(l, peer, &m);
    else if (m.kind == BFT_MESSAGE_CHANGE)
        is_unchanged = change_view(l, peer, &m);
    else if (m.kind == BFT_MESSAGE_ALIVE)
        is_unchanged = show_alive(l, peer, &m);
    else if (m.kind == BFT_MESSAGE_STATEMENT && m.statement.kind == BFT_VOTE)
        vote(l, peer, &m.statement);
    else if (m.kind == BFT_MESSAGE_FORWARD) /* it has receipts too */
        is_unchanged = liar_receipt(l);
    else if (m.kind == BFT_MESSAGE_EVIDENCE)
        is_unchanged = bft_evidence_accused(&m.evidence) != l->self;
    bft_message_release(&m);
    return is_unchanged;
}
