/* vote.c - proposals, votes and certificates (rules 2, 3 and 5 of README.md).
 *
 * Within a view a member's votes have rising slots. Unless a vote is for the opening block, it is
 * for the child of the member's last vote or of a certified block. So the certified blocks of a
 * view form one line. */
#include "coordd/byzantine/agreement/core.h"
#include "libcoord/base/check.h"

static const struct bft_ref *line_end(const struct bft_record *r)
{
    return r->tail_count > 0 ? &r->tail[r->tail_count - 1] : &r->high.ref;
}

/* ---- proposals ---- */

static void keep_proposal(struct bft *b, const struct bft_block *block)
{
    struct bft_block *place = &b->proposals[block->ref.slot % BFT_WINDOW];

    blob_unref(place->body);
    *place = *block;
    (void)blob_ref(block->body);
}

bool bft_may_propose(const struct bft *b)
{
    const struct bft_record *r = &b->record;

    return b->proposed.view == r->view && r->high.ref.view == r->view && r->view > 0 &&
           b->proposed.slot < r->high.ref.slot + BFT_TAIL_MAX &&
           b->proposed.slot < r->decided.slot + BFT_WINDOW;
}

/* The proposal leaves before it is durable. So a leader gives up its view when it restarts. */
void bft_propose(struct bft *b, struct slice body, uint64_t time_ms_min)
{
    uint64_t wall_ms = bft_wall_ms(b);
    struct bft_message m;

    CHECK(bft_may_propose(b) && body.length <= BFT_BODY_BYTES_MAX);
    m.kind = BFT_MESSAGE_PROPOSE;
    m.propose = (struct bft_block){.ref = {.view = b->record.view, .slot = b->proposed.slot + 1},
                                   .parent = b->proposed.block,
                                   .time_ms = wall_ms > time_ms_min ? wall_ms : time_ms_min,
                                   .body = blob_copy(body)};
    bft_block_sign(&b->key_set, &m.propose);
    b->proposed = m.propose.ref;
    keep_proposal(b, &m.propose);
    bft_send(b, bft_others(b), &m);
    bft_message_release(&m);
}

void bft_take_proposal(struct bft *b, const struct bft_block *block)
{
    const struct bft_block *known = &b->proposals[block->ref.slot % BFT_WINDOW];

    bft_compare_blocks(b, known, block);
    if (block->ref.view == b->record.view && !block->ref.opening &&
        bft_outranks(&block->ref, &known->ref) && bft_block_verify(&b->key_set, block) &&
        bft_judge_body(b, block))
        keep_proposal(b, block);
}

/* ---- casting votes ---- */

/* Makes `c` the highest certificate. The tail keeps only the blocks after it, and becomes empty if
 * it does not contain the certified block. */
static void raise_high(struct bft *b, const struct bft_certificate *c)
{
    struct bft_record *r = &b->record;
    uint32_t passed = 0;

    while (passed < r->tail_count && !bft_same_ref(&r->tail[passed++], &c->ref))
        continue;
    r->tail_count -= passed;
    memmove(r->tail, r->tail + passed, r->tail_count * sizeof *r->tail);
    r->high = *c;
    b->certified_ns = b->now_ns;
    b->dirty |= c->ref.view != r->view; /* otherwise a COMMIT or decision writes it */
    bft_enter_view(b, c->ref.view);
}

static const struct bft_block *proposal_behind(const struct bft *b, const struct bft_ref *parent)
{
    const struct bft_block *block = &b->proposals[(parent->slot + 1) % BFT_WINDOW];

    if (block->body == NULL || parent->view != b->record.view || !bft_is_child(block, parent) ||
        !bft_outranks(&block->ref, &b->record.voted) ||
        block->ref.slot > b->record.decided.slot + BFT_WINDOW)
        return NULL;
    return block;
}

static const struct bft_block *candidate(const struct bft *b)
{
    const struct bft_record *r = &b->record;
    const struct bft_block *block;

    if (r->high.ref.view < r->view)
        return b->opening.ref.view == r->view && r->voted.view < r->view ? &b->opening : NULL;
    /* A block that four others have certified still gets the fifth vote, which decides it. */
    if (r->voted.slot < r->high.ref.slot && r->voted.slot >= r->decided.slot &&
        (block = proposal_behind(b, &r->voted)) != NULL)
        return block;
    return r->tail_count < BFT_TAIL_MAX ? proposal_behind(b, line_end(r)) : NULL;
}

static bool cast(struct bft *b, const struct bft_block *block)
{
    struct bft_record *r = &b->record;
    struct bft_fetch ignored;

    if (block->ref.slot > r->decided.slot + BFT_CHAIN_MAX ||
        block->time_ms > bft_wall_ms(b) + BFT_VOTE_AHEAD_MS ||
        bft_pool_walk(b, block->ref.slot - 1, block->parent, false,
                      b->want.slot == 0 ? &b->want : &ignored) != BFT_CHAIN_WHOLE ||
        !bft_pool_add(b, block, false))
        return false;
    if (!block->ref.opening && bft_is_child(block, line_end(r)))
        r->tail[r->tail_count++] = block->ref;
    r->voted = block->ref;
    b->own_votes[block->ref.slot % BFT_WINDOW] = (struct bft_own_vote){block->ref, b->writes + 1};
    b->dirty = true;
    return true;
}

void bft_vote_step(struct bft *b)
{
    const struct bft_block *block;

    while ((block = candidate(b)) != NULL && cast(b, block))
        continue;
}

/* ---- counting votes ---- */

static void keep_certificate(struct bft *b, const struct bft_certificate *c)
{
    struct bft_certificate *place = &b->certificates[c->ref.slot % BFT_WINDOW];

    if (bft_outranks(&c->ref, &place->ref) ||
        (bft_same_ref(&c->ref, &place->ref) && c->voters == BFT_ALL))
        *place = *c;
    if (bft_outranks(&c->ref, &b->record.high.ref))
        raise_high(b, c);
    b->recount = true;
}

static void count_vote(struct bft *b, const struct bft_statement *vote)
{
    uint32_t at = (uint32_t)(vote->ref.slot % BFT_WINDOW);
    struct bft_certificate c;

    b->peers[vote->member].votes[at] = *vote;
    c.voters = 0;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        c.voters |= (uint32_t)bft_same_ref(&b->peers[m].votes[at].ref, &vote->ref) << m;
    if (bft_count(c.voters) < BFT_QUORUM)
        return;
    if (c.voters == BFT_ALL)
        b->patient = b->now_ns <= b->certified_ns + ms_to_ns(BFT_PATIENCE_MS);
    c.ref = vote->ref;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        c.signatures[m] = b->peers[m].votes[at].signature;
    keep_certificate(b, &c);
}

void bft_take_vote(struct bft *b, const struct bft_statement *vote)
{
    const struct bft_statement *known = &b->peers[vote->member].votes[vote->ref.slot % BFT_WINDOW];

    bft_compare(b, known, vote);
    if (vote->ref.view > 0 && bft_outranks(&vote->ref, &known->ref) &&
        bft_statement_verify(&b->key_set, vote))
        count_vote(b, vote);
}

void bft_take_certificate(struct bft *b, const struct bft_certificate *verified)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        struct bft_statement vote = bft_certificate_vote(verified, m);

        if ((verified->voters >> m & 1) != 0)
            bft_compare(b, &b->peers[m].votes[vote.ref.slot % BFT_WINDOW], &vote);
    }
    keep_certificate(b, verified);
}

/* ---- sending ---- */

void bft_send_durable_votes(struct bft *b)
{
    struct bft_message m;

    m.kind = BFT_MESSAGE_STATEMENT;
    for (uint64_t i = 1; i <= BFT_WINDOW; i++) { /* the lowest slot first */
        struct bft_own_vote *own = &b->own_votes[(b->record.voted.slot + i) % BFT_WINDOW];

        if (own->write == 0 || own->write > b->writes_done)
            continue;
        own->write = 0;
        m.statement = (struct bft_statement){.kind = BFT_VOTE, .member = b->self, .ref = own->ref};
        bft_statement_sign(&b->key_set, &m.statement);
        bft_send(b, bft_others(b), &m);
        count_vote(b, &m.statement);
    }
}

static bool is_uncertified(const struct bft *b, const struct bft_ref *ref)
{
    return ref->view == b->record.view && bft_outranks(ref, &b->record.high.ref);
}

static uint32_t lacking_voters(const struct bft *b, const struct bft_ref *ref)
{
    uint32_t members = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        members |= (uint32_t)!bft_same_ref(&b->peers[m].votes[ref->slot % BFT_WINDOW].ref, ref)
                   << m;
    return members & bft_others(b);
}

void bft_vote_resend(struct bft *b)
{
    const struct bft_peer *self = &b->peers[b->self];
    struct bft_message m;

    if (b->record.high.ref.view == b->record.view) {
        m.kind = BFT_MESSAGE_CERTIFICATE;
        m.certificate = b->record.high;
        bft_send(b, bft_others(b), &m);
    }
    m.kind = BFT_MESSAGE_STATEMENT;
    if (self->commit.ref.view == b->record.view) {
        m.statement = self->commit;
        bft_send(b, bft_others(b), &m);
    }
    for (uint32_t i = 0; i < BFT_WINDOW; i++) {
        const struct bft_block *block = &b->proposals[i];

        if (b->proposed.view == b->record.view && block->body != NULL &&
            is_uncertified(b, &block->ref)) {
            m.kind = BFT_MESSAGE_PROPOSE;
            m.propose = *block;
            bft_send(b, lacking_voters(b, &block->ref), &m);
        }
        if (is_uncertified(b, &self->votes[i].ref)) {
            m.kind = BFT_MESSAGE_STATEMENT;
            m.statement = self->votes[i];
            bft_send(b, bft_others(b), &m);
        }
    }
}
