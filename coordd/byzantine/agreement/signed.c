/* signed.c - see signed.h. Defines the bytes that are hashed and signed.
 *
 * A signed text has its kind and the hash of view 0 (rule 1 of README.md). So a signature counts
 * for no other kind of statement, and in no other cell, epoch or key set. */
#include "coordd/byzantine/agreement/signed.h"

#include "libcoord/base/check.h"

enum { TEXT_BYTES_MAX = 160 };

struct text {
    uint8_t bytes[TEXT_BYTES_MAX];
    size_t length;
};

static inline void put(struct text *t, const void *data, size_t length)
{
    CHECK(length <= TEXT_BYTES_MAX - t->length);
    memcpy(t->bytes + t->length, data, length);
    t->length += length;
}

static inline void put_u8(struct text *t, uint8_t v)
{
    put(t, &v, 1);
}

static inline void put_u64(struct text *t, uint64_t v)
{
    uint8_t bytes[8] = {(uint8_t)v,         (uint8_t)(v >> 8),  (uint8_t)(v >> 16),
                        (uint8_t)(v >> 24), (uint8_t)(v >> 32), (uint8_t)(v >> 40),
                        (uint8_t)(v >> 48), (uint8_t)(v >> 56)};

    put(t, bytes, sizeof bytes);
}

static void begin(struct text *t, uint8_t tag)
{
    t->length = 0;
    put(t, BFT_DOMAIN, sizeof BFT_DOMAIN - 1);
    put_u8(t, tag);
}

static void begin_ranked(struct text *text, const struct bft_key_set *t, uint8_t tag,
                         const struct bft_ref *ref)
{
    begin(text, tag);
    put(text, &t->genesis.block, BFT_HASH_BYTES);
    put_u64(text, ref->view);
    put_u64(text, ref->slot);
    put_u8(text, ref->opening);
}

void bft_key_set_init(struct bft_key_set *t, const struct bft_functions *functions,
                      const struct bft_origin *origin)
{
    struct text text;

    *t = (struct bft_key_set){*functions, {.slot = origin->slot, .opening = true}};
    begin(&text, BFT_TAG_GENESIS);
    put(&text, origin->cell, sizeof origin->cell);
    put_u64(&text, origin->epoch);
    put_u64(&text, origin->key_set);
    put_u64(&text, origin->slot);
    put(&text, &origin->start, BFT_HASH_BYTES);
    functions->hash(functions->context, slice_of(text.bytes, text.length), &t->genesis.block);
}

/* ---- statements ---- */

static struct slice text_of(const struct bft_key_set *t, const struct bft_statement *s,
                            struct text *text)
{
    begin_ranked(text, t, (uint8_t)s->kind, &s->ref);
    put(text, &s->ref.block, BFT_HASH_BYTES);
    put_u8(text, (uint8_t)s->member);
    if (s->kind == BFT_CHANGE) {
        put_u64(text, s->next_view);
        put(text, &s->end, BFT_HASH_BYTES);
    }
    return slice_of(text->bytes, text->length);
}

void bft_statement_sign(const struct bft_key_set *t, struct bft_statement *s)
{
    struct text text;

    t->functions.sign(t->functions.context, text_of(t, s, &text), &s->signature);
}

bool bft_statement_verify(const struct bft_key_set *t, const struct bft_statement *s)
{
    struct text text;

    return t->functions.verify(t->functions.context, s->member, text_of(t, s, &text),
                               &s->signature);
}

/* ---- blocks ---- */

void bft_block_hash(const struct bft_key_set *t, struct bft_block *block)
{
    const struct bft_functions *f = &t->functions;
    struct text text;

    if (block->body != NULL)
        f->hash(f->context, blob_slice(block->body), &block->body_hash);
    begin_ranked(&text, t, BFT_TAG_BLOCK, &block->ref);
    put(&text, &block->parent, BFT_HASH_BYTES);
    put_u64(&text, block->time_ms);
    put(&text, &block->body_hash, BFT_HASH_BYTES);
    f->hash(f->context, slice_of(text.bytes, text.length), &block->ref.block);
}

struct bft_statement bft_block_statement(const struct bft_block *block)
{
    return (struct bft_statement){.kind = BFT_PROPOSE,
                                  .member = bft_leader_of(block->ref.view),
                                  .ref = block->ref,
                                  .signature = block->signature};
}

void bft_block_sign(const struct bft_key_set *t, struct bft_block *block)
{
    struct bft_statement s;

    bft_block_hash(t, block);
    s = bft_block_statement(block);
    bft_statement_sign(t, &s);
    block->signature = s.signature;
}

bool bft_block_verify(const struct bft_key_set *t, const struct bft_block *block)
{
    struct bft_statement s = bft_block_statement(block);

    return block->ref.view > 0 && bft_statement_verify(t, &s);
}

bool bft_block_is_valid(const struct bft_key_set *t, const struct bft_block *block)
{
    if (block->ref.opening)
        return block->body->length == 0;
    return t->functions.valid(t->functions.context, block);
}

/* ---- certificates and proofs ---- */

struct bft_statement bft_certificate_vote(const struct bft_certificate *c, uint32_t member)
{
    return (struct bft_statement){
        .kind = BFT_VOTE, .member = member, .ref = c->ref, .signature = c->signatures[member]};
}

bool bft_certificate_verify(const struct bft_key_set *t, const struct bft_certificate *c)
{
    if (c->ref.view == 0)
        return c->voters == 0 && bft_same_ref(&c->ref, &t->genesis);
    if (bft_count(c->voters) < BFT_QUORUM)
        return false;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        struct bft_statement vote = bft_certificate_vote(c, m);

        if ((c->voters >> m & 1) != 0 && !bft_statement_verify(t, &vote))
            return false;
    }
    return true;
}

/* Five votes do not decide an opening block, because no tail holds such a block and the next view
 * could miss it. */
bool bft_decides_alone(const struct bft_certificate *c)
{
    return bft_count(c->voters) == BFT_MEMBERS && !c->ref.opening;
}

bool bft_commit_covers(const struct bft_statement *commit, const struct bft_ref *certified)
{
    return commit->kind == BFT_COMMIT && commit->ref.view == certified->view &&
           commit->ref.slot >= certified->slot;
}

bool bft_proof_verify(const struct bft_key_set *t, const struct bft_proof *p)
{
    uint32_t committers = 0;

    for (uint32_t i = 0; i < p->commits_count; i++) {
        if (!bft_commit_covers(&p->commits[i], &p->certificate.ref) ||
            !bft_statement_verify(t, &p->commits[i]))
            return false;
        committers |= 1u << p->commits[i].member;
    }
    return (bft_count(committers) >= BFT_QUORUM || bft_decides_alone(&p->certificate)) &&
           bft_certificate_verify(t, &p->certificate);
}

/* ---- changes ---- */

/* The hash of the last block covers the whole tail. */
struct bft_statement bft_change_statement(const struct bft_change *c)
{
    const struct bft_ref *end = c->tail_count > 0 ? &c->tail[c->tail_count - 1].ref : &c->high.ref;

    return (struct bft_statement){.kind = BFT_CHANGE,
                                  .member = c->member,
                                  .ref = c->high.ref,
                                  .next_view = c->view,
                                  .end = end->block,
                                  .signature = c->signature};
}

void bft_change_sign(const struct bft_key_set *t, struct bft_change *c)
{
    struct bft_statement s = bft_change_statement(c);

    bft_statement_sign(t, &s);
    c->signature = s.signature;
}

bool bft_change_verify(const struct bft_key_set *t, const struct bft_change *c)
{
    struct bft_statement s = bft_change_statement(c);
    const struct bft_ref *parent = &c->high.ref;

    if (c->high.ref.view >= c->view || !bft_statement_verify(t, &s))
        return false;
    for (uint32_t i = 0; i < c->tail_count; i++) {
        const struct bft_block *block = &c->tail[i];

        if (block->ref.opening || !bft_is_child(block, parent) || !bft_block_verify(t, block))
            return false;
        parent = &block->ref;
    }
    return bft_certificate_verify(t, &c->high);
}

/* ---- evidence ---- */

bool bft_contradict(const struct bft_statement *first, const struct bft_statement *second)
{
    const struct bft_ref *a = &first->ref, *b = &second->ref;

    if (first->member != second->member)
        return false;
    if (first->kind == BFT_COMMIT && second->kind == BFT_CHANGE)
        return second->next_view > a->view && bft_outranks(a, b);
    return first->kind == second->kind && (first->kind == BFT_PROPOSE || first->kind == BFT_VOTE) &&
           a->view == b->view && (a->slot == b->slot || (a->opening && b->opening)) &&
           !bft_same_ref(a, b);
}

uint32_t bft_evidence_accused(const struct bft_evidence *e)
{
    return e->block.body != NULL ? bft_leader_of(e->block.ref.view) : e->first.member;
}

bool bft_evidence_verify(const struct bft_key_set *t, const struct bft_evidence *e)
{
    if (e->block.body != NULL)
        return bft_block_verify(t, &e->block) && !bft_block_is_valid(t, &e->block);
    return bft_contradict(&e->first, &e->second) && bft_statement_verify(t, &e->first) &&
           bft_statement_verify(t, &e->second);
}
