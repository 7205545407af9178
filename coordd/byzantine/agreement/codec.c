/* codec.c - see codec.h.
 *
 * A message is taken whole or not at all, so no rule acts on a count or a member that is out of
 * range. */
#include "coordd/byzantine/agreement/codec.h"

#include "coord/v1/bft.pb-c.h"
#include "libcoord/base/check.h"
#include "libcoord/base/unpack.h"

/* ---- encoding ---- */

static void *make(struct arena *a, const ProtobufCMessageDescriptor *type)
{
    void *message = arena_take(a, type->sizeof_message);

    type->message_init(message);
    return message;
}

static void *make_list(struct arena *a, size_t count)
{
    return arena_take(a, (count + 1) * sizeof(void *));
}

ProtobufCBinaryData bft_binary(const void *data, size_t length)
{
    union {
        const void *given;
        uint8_t *taken;
    } pointer = {data};

    return (ProtobufCBinaryData){length, pointer.taken};
}

static Coord__V1__Bft__Ref *put_ref(struct arena *a, const struct bft_ref *ref)
{
    Coord__V1__Bft__Ref *p = make(a, &coord__v1__bft__ref__descriptor);

    p->view = ref->view;
    p->slot = ref->slot;
    p->opening = ref->opening;
    p->block = bft_binary(&ref->block, BFT_HASH_BYTES);
    return p;
}

static Coord__V1__Bft__Block *put_block(struct arena *a, const struct bft_block *block)
{
    Coord__V1__Bft__Block *p = make(a, &coord__v1__bft__block__descriptor);

    p->view = block->ref.view;
    p->slot = block->ref.slot;
    p->opening = block->ref.opening;
    p->parent = bft_binary(&block->parent, BFT_HASH_BYTES);
    p->time_ms = block->time_ms;
    p->signature = bft_binary(&block->signature, BFT_SIGNATURE_BYTES);
    if (block->body != NULL)
        p->body = bft_binary(block->body->data, block->body->length);
    else
        p->body_hash = bft_binary(&block->body_hash, BFT_HASH_BYTES);
    return p;
}

static Coord__V1__Bft__Block **put_blocks(struct arena *a, const struct bft_block *blocks,
                                          uint32_t count)
{
    Coord__V1__Bft__Block **list = (Coord__V1__Bft__Block **)make_list(a, count);

    for (uint32_t i = 0; i < count; i++)
        list[i] = put_block(a, &blocks[i]);
    return list;
}

static Coord__V1__Bft__Statement *put_statement(struct arena *a, const struct bft_statement *s)
{
    Coord__V1__Bft__Statement *p = make(a, &coord__v1__bft__statement__descriptor);

    p->kind = s->kind;
    p->member = s->member;
    p->ref = put_ref(a, &s->ref);
    if (s->kind == BFT_CHANGE) {
        p->next_view = s->next_view;
        p->end = bft_binary(&s->end, BFT_HASH_BYTES);
    }
    p->signature = bft_binary(&s->signature, BFT_SIGNATURE_BYTES);
    return p;
}

static Coord__V1__Bft__Certificate *put_certificate(struct arena *a,
                                                    const struct bft_certificate *c)
{
    Coord__V1__Bft__Certificate *p = make(a, &coord__v1__bft__certificate__descriptor);

    p->ref = put_ref(a, &c->ref);
    p->voters = c->voters;
    p->signatures.data = arena_take(a, sizeof c->signatures);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if ((c->voters >> m & 1) != 0) {
            memcpy(p->signatures.data + p->signatures.len, &c->signatures[m], BFT_SIGNATURE_BYTES);
            p->signatures.len += BFT_SIGNATURE_BYTES;
        }
    }
    return p;
}

static Coord__V1__Bft__Alive *put_alive(struct arena *a, const struct bft_alive *alive)
{
    Coord__V1__Bft__Alive *p = make(a, &coord__v1__bft__alive__descriptor);

    p->view = alive->view;
    p->suspicion = alive->suspicion;
    p->decided = alive->decided;
    p->wall_ms = alive->wall_ms;
    p->convicted = alive->convicted;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (alive->stamps_ms[m] != 0)
            p->n_stamps_ms = BFT_MEMBERS;
    p->stamps_ms = (uint64_t *)(uintptr_t)alive->stamps_ms;
    return p;
}

static Coord__V1__Bft__Change *put_change(struct arena *a, const struct bft_change *c)
{
    Coord__V1__Bft__Change *p = make(a, &coord__v1__bft__change__descriptor);

    p->member = c->member;
    p->view = c->view;
    p->high = put_certificate(a, &c->high);
    p->n_tail = c->tail_count;
    p->tail = put_blocks(a, c->tail, c->tail_count);
    p->signature = bft_binary(&c->signature, BFT_SIGNATURE_BYTES);
    return p;
}

static Coord__V1__Bft__NewView *put_new_view(struct arena *a, const struct bft_new_view *v)
{
    Coord__V1__Bft__NewView *p = make(a, &coord__v1__bft__new_view__descriptor);

    p->changes = (Coord__V1__Bft__Change **)make_list(a, v->changes_count);
    for (; p->n_changes < v->changes_count; p->n_changes++)
        p->changes[p->n_changes] = put_change(a, &v->changes[p->n_changes]);
    p->opening = put_block(a, &v->opening);
    return p;
}

static Coord__V1__Bft__Fetch *put_fetch(struct arena *a, const struct bft_fetch *f)
{
    Coord__V1__Bft__Fetch *p = make(a, &coord__v1__bft__fetch__descriptor);

    p->after = f->after;
    p->slot = f->slot;
    p->block = bft_binary(&f->block, BFT_HASH_BYTES);
    p->decided = f->decided;
    return p;
}

static Coord__V1__Bft__Fetched *put_fetched(struct arena *a, const struct bft_fetched *f)
{
    Coord__V1__Bft__Fetched *p = make(a, &coord__v1__bft__fetched__descriptor);

    p->n_blocks = f->blocks_count;
    p->blocks = put_blocks(a, f->blocks, f->blocks_count);
    if (!f->has_proof)
        return p;
    p->proof = make(a, &coord__v1__bft__proof__descriptor);
    p->proof->certificate = put_certificate(a, &f->proof.certificate);
    p->proof->n_commits = f->proof.commits_count;
    p->proof->commits = (Coord__V1__Bft__Statement **)make_list(a, f->proof.commits_count);
    for (uint32_t i = 0; i < f->proof.commits_count; i++)
        p->proof->commits[i] = put_statement(a, &f->proof.commits[i]);
    return p;
}

static Coord__V1__Bft__Evidence *put_evidence(struct arena *a, const struct bft_evidence *e)
{
    Coord__V1__Bft__Evidence *p = make(a, &coord__v1__bft__evidence__descriptor);

    if (e->block.body != NULL) {
        p->block = put_block(a, &e->block);
        return p;
    }
    p->n_statements = 2;
    p->statements = (Coord__V1__Bft__Statement **)make_list(a, 2);
    p->statements[0] = put_statement(a, &e->first);
    p->statements[1] = put_statement(a, &e->second);
    return p;
}

static Coord__V1__Bft__Record *put_record(struct arena *a, const struct bft_record *r)
{
    Coord__V1__Bft__Record *p = make(a, &coord__v1__bft__record__descriptor);

    p->genesis = bft_binary(&r->genesis, BFT_HASH_BYTES);
    p->view = r->view;
    p->high = put_certificate(a, &r->high);
    p->tail = (Coord__V1__Bft__Ref **)make_list(a, r->tail_count);
    for (; p->n_tail < r->tail_count; p->n_tail++)
        p->tail[p->n_tail] = put_ref(a, &r->tail[p->n_tail]);
    p->voted = put_ref(a, &r->voted);
    p->decided = put_ref(a, &r->decided);
    return p;
}

struct blob *bft_encode(struct arena *scratch, const struct bft_message *m)
{
    Coord__V1__Bft__Message p = COORD__V1__BFT__MESSAGE__INIT;
    struct blob *bytes;

    arena_reset(scratch);
    p.body_case = (Coord__V1__Bft__Message__BodyCase)m->kind;
    switch (m->kind) {
    case BFT_MESSAGE_ALIVE:
        p.alive = put_alive(scratch, &m->alive);
        break;
    case BFT_MESSAGE_PROPOSE:
        p.propose = put_block(scratch, &m->propose);
        break;
    case BFT_MESSAGE_STATEMENT:
        p.statement = put_statement(scratch, &m->statement);
        break;
    case BFT_MESSAGE_CERTIFICATE:
        p.certificate = put_certificate(scratch, &m->certificate);
        break;
    case BFT_MESSAGE_CHANGE:
        p.change = put_change(scratch, &m->change);
        break;
    case BFT_MESSAGE_NEW_VIEW:
        p.new_view = put_new_view(scratch, &m->new_view);
        break;
    case BFT_MESSAGE_FETCH:
        p.fetch = put_fetch(scratch, &m->fetch);
        break;
    case BFT_MESSAGE_FETCHED:
        p.fetched = put_fetched(scratch, &m->fetched);
        break;
    case BFT_MESSAGE_FORWARD:
        p.forward = bft_binary(m->forward->data, m->forward->length);
        break;
    case BFT_MESSAGE_EVIDENCE:
        p.evidence = put_evidence(scratch, &m->evidence);
        break;
    case BFT_MESSAGE_RECORD:
        p.record = put_record(scratch, &m->record);
        break;
    }
    bytes = blob_new(coord__v1__bft__message__get_packed_size(&p));
    CHECK(coord__v1__bft__message__pack(&p, bytes->data) == bytes->length);
    return bytes;
}

/* ---- decoding ----
 * Each take_ function leaves its target fit for release, also when it fails. */

static bool take_exactly(void *to, size_t length, ProtobufCBinaryData from)
{
    if (from.len != length)
        return false;
    memcpy(to, from.data, length);
    return true;
}

static bool take_ref(struct bft_ref *ref, const Coord__V1__Bft__Ref *p)
{
    if (p == NULL)
        return false;
    ref->view = p->view;
    ref->slot = p->slot;
    ref->opening = p->opening;
    return (p->view | p->slot) < BFT_NUMBER_MAX &&
           take_exactly(&ref->block, BFT_HASH_BYTES, p->block);
}

enum body { BODY_NEEDED, BODY_OPTIONAL };

static bool take_block(const struct bft_key_set *t, struct bft_block *block,
                       const Coord__V1__Bft__Block *p, enum body body)
{
    block->body = NULL;
    if (p == NULL || (p->view | p->slot | p->time_ms) >= BFT_NUMBER_MAX ||
        p->body.len > BFT_BODY_BYTES_MAX ||
        !take_exactly(&block->parent, BFT_HASH_BYTES, p->parent) ||
        !take_exactly(&block->signature, BFT_SIGNATURE_BYTES, p->signature))
        return false;
    if (p->body_hash.len == 0)
        block->body = blob_copy(slice_of(p->body.data, p->body.len));
    else if (body == BODY_NEEDED || p->body.len > 0 ||
             !take_exactly(&block->body_hash, BFT_HASH_BYTES, p->body_hash))
        return false;
    block->ref = (struct bft_ref){.view = p->view, .slot = p->slot, .opening = p->opening};
    block->time_ms = p->time_ms;
    bft_block_hash(t, block);
    return true;
}

static bool take_statement(struct bft_statement *s, const Coord__V1__Bft__Statement *p)
{
    if (p == NULL || p->kind < BFT_PROPOSE || p->kind > BFT_CHANGE || p->member >= BFT_MEMBERS)
        return false;
    *s = (struct bft_statement){.kind = (enum bft_statement_kind)p->kind, .member = p->member};
    if (s->kind == BFT_CHANGE) {
        s->next_view = p->next_view;
        if (p->next_view >= BFT_NUMBER_MAX || !take_exactly(&s->end, BFT_HASH_BYTES, p->end))
            return false;
    }
    return take_ref(&s->ref, p->ref) &&
           take_exactly(&s->signature, BFT_SIGNATURE_BYTES, p->signature);
}

static bool take_certificate(struct bft_certificate *c, const Coord__V1__Bft__Certificate *p)
{
    size_t at = 0;

    if (p == NULL || p->voters > BFT_ALL ||
        p->signatures.len != (size_t)bft_count(p->voters) * BFT_SIGNATURE_BYTES)
        return false;
    *c = (struct bft_certificate){.voters = p->voters};
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if ((c->voters >> m & 1) != 0) {
            memcpy(&c->signatures[m], p->signatures.data + at, BFT_SIGNATURE_BYTES);
            at += BFT_SIGNATURE_BYTES;
        }
    }
    return take_ref(&c->ref, p->ref);
}

static bool take_alive(struct bft_alive *a, const Coord__V1__Bft__Alive *p)
{
    if (p == NULL || (p->view | p->decided | p->wall_ms) >= BFT_NUMBER_MAX ||
        p->suspicion > BFT_SUSPICION_MAX || p->convicted > BFT_ALL)
        return false;
    *a = (struct bft_alive){
        p->view, (enum bft_suspicion)p->suspicion, p->decided, p->wall_ms, p->convicted, {0}};
    for (size_t m = 0; m < p->n_stamps_ms; m++)
        if (p->n_stamps_ms != BFT_MEMBERS || (a->stamps_ms[m] = p->stamps_ms[m]) >= BFT_NUMBER_MAX)
            return false;
    return true;
}

static bool take_change(const struct bft_key_set *t, struct bft_change *c,
                        const Coord__V1__Bft__Change *p, enum body body)
{
    c->tail_count = 0;
    if (p == NULL || p->member >= BFT_MEMBERS || p->view >= BFT_NUMBER_MAX ||
        p->n_tail > BFT_TAIL_MAX)
        return false;
    c->member = p->member;
    c->view = p->view;
    for (; c->tail_count < p->n_tail; c->tail_count++)
        if (!take_block(t, &c->tail[c->tail_count], p->tail[c->tail_count], body))
            return false;
    return take_certificate(&c->high, p->high) &&
           take_exactly(&c->signature, BFT_SIGNATURE_BYTES, p->signature);
}

static bool take_new_view(const struct bft_key_set *t, struct bft_new_view *v,
                          const Coord__V1__Bft__NewView *p)
{
    v->changes_count = 0;
    v->opening.body = NULL;
    if (p == NULL || p->n_changes > BFT_MEMBERS)
        return false;
    for (size_t i = 0; i < p->n_changes; i++)
        if (!take_change(t, &v->changes[v->changes_count++], p->changes[i], BODY_OPTIONAL))
            return false;
    return take_block(t, &v->opening, p->opening, BODY_NEEDED);
}

static bool take_fetch(struct bft_fetch *f, const Coord__V1__Bft__Fetch *p)
{
    if (p == NULL || (p->after | p->slot) >= BFT_NUMBER_MAX)
        return false;
    *f = (struct bft_fetch){.after = p->after, .slot = p->slot, .decided = p->decided};
    return take_exactly(&f->block, BFT_HASH_BYTES, p->block);
}

static bool take_proof(struct bft_proof *proof, const Coord__V1__Bft__Proof *p)
{
    if (p->n_commits > BFT_QUORUM)
        return false;
    for (proof->commits_count = 0; proof->commits_count < p->n_commits; proof->commits_count++)
        if (!take_statement(&proof->commits[proof->commits_count],
                            p->commits[proof->commits_count]))
            return false;
    return take_certificate(&proof->certificate, p->certificate);
}

static bool take_fetched(const struct bft_key_set *t, struct bft_fetched *f,
                         const Coord__V1__Bft__Fetched *p)
{
    f->blocks_count = 0;
    if (p == NULL || p->n_blocks > BFT_FETCH_BLOCKS_MAX)
        return false;
    for (; f->blocks_count < p->n_blocks; f->blocks_count++)
        if (!take_block(t, &f->blocks[f->blocks_count], p->blocks[f->blocks_count], BODY_NEEDED))
            return false;
    f->has_proof = p->proof != NULL;
    return !f->has_proof || take_proof(&f->proof, p->proof);
}

static bool take_evidence(const struct bft_key_set *t, struct bft_evidence *e,
                          const Coord__V1__Bft__Evidence *p)
{
    *e = (struct bft_evidence){0};
    if (p == NULL)
        return false;
    if (p->block != NULL)
        return p->n_statements == 0 && take_block(t, &e->block, p->block, BODY_NEEDED);
    return p->n_statements == 2 && take_statement(&e->first, p->statements[0]) &&
           take_statement(&e->second, p->statements[1]);
}

static bool take_record(struct bft_record *r, const Coord__V1__Bft__Record *p)
{
    if (p == NULL || p->view >= BFT_NUMBER_MAX || p->n_tail > BFT_TAIL_MAX)
        return false;
    *r = (struct bft_record){.view = p->view};
    for (; r->tail_count < p->n_tail; r->tail_count++)
        if (!take_ref(&r->tail[r->tail_count], p->tail[r->tail_count]))
            return false;
    return take_exactly(&r->genesis, BFT_HASH_BYTES, p->genesis) &&
           take_certificate(&r->high, p->high) && take_ref(&r->voted, p->voted) &&
           take_ref(&r->decided, p->decided);
}

static bool take_message(const struct bft_key_set *t, struct bft_message *m,
                         const Coord__V1__Bft__Message *p)
{
    m->kind = (enum bft_message_kind)p->body_case;
    switch (m->kind) {
    case BFT_MESSAGE_ALIVE:
        return take_alive(&m->alive, p->alive);
    case BFT_MESSAGE_PROPOSE:
        return take_block(t, &m->propose, p->propose, BODY_NEEDED);
    case BFT_MESSAGE_STATEMENT:
        return take_statement(&m->statement, p->statement);
    case BFT_MESSAGE_CERTIFICATE:
        return take_certificate(&m->certificate, p->certificate);
    case BFT_MESSAGE_CHANGE:
        return take_change(t, &m->change, p->change, BODY_NEEDED);
    case BFT_MESSAGE_NEW_VIEW:
        return take_new_view(t, &m->new_view, p->new_view);
    case BFT_MESSAGE_FETCH:
        return take_fetch(&m->fetch, p->fetch);
    case BFT_MESSAGE_FETCHED:
        return take_fetched(t, &m->fetched, p->fetched);
    case BFT_MESSAGE_FORWARD:
        m->forward = p->forward.len > BFT_BODY_BYTES_MAX
                         ? NULL
                         : blob_copy(slice_of(p->forward.data, p->forward.len));
        return m->forward != NULL;
    case BFT_MESSAGE_EVIDENCE:
        return take_evidence(t, &m->evidence, p->evidence);
    case BFT_MESSAGE_RECORD:
        return take_record(&m->record, p->record);
    }
    return false;
}

bool bft_decode(const struct bft_key_set *t, struct arena *scratch, struct slice bytes,
                struct bft_message *ret)
{
    const Coord__V1__Bft__Message *p;

    arena_reset(scratch);
    if (bytes.length > BFT_MESSAGE_BYTES_MAX ||
        (p = unpack_message(scratch, &coord__v1__bft__message__descriptor, bytes)) == NULL)
        return false;
    if (take_message(t, ret, p))
        return true;
    bft_message_release(ret);
    return false;
}

void bft_change_release(struct bft_change *c)
{
    while (c->tail_count > 0)
        blob_unref(c->tail[--c->tail_count].body);
}

void bft_message_release(struct bft_message *m)
{
    if (m->kind == BFT_MESSAGE_PROPOSE) {
        blob_unref(m->propose.body);
    } else if (m->kind == BFT_MESSAGE_CHANGE) {
        bft_change_release(&m->change);
    } else if (m->kind == BFT_MESSAGE_NEW_VIEW) {
        for (uint32_t i = 0; i < m->new_view.changes_count; i++)
            bft_change_release(&m->new_view.changes[i]);
        blob_unref(m->new_view.opening.body);
    } else if (m->kind == BFT_MESSAGE_FETCHED) {
        for (uint32_t i = 0; i < m->fetched.blocks_count; i++)
            blob_unref(m->fetched.blocks[i].body);
    } else if (m->kind == BFT_MESSAGE_FORWARD) {
        blob_unref(m->forward);
    } else if (m->kind == BFT_MESSAGE_EVIDENCE) {
        blob_unref(m->evidence.block.body);
    }
    m->kind = BFT_MESSAGE_ALIVE; /* this kind holds no references */
}
