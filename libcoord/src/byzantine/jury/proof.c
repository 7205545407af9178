/* proof.c - see proof.h. */
#include "libcoord/src/byzantine/jury/proof.h"

#include <string.h>

#include "coord/v1/bft.pb-c.h"
#include "libcoord/base/unpack.h"
#include "libcoord/src/byzantine/jury/jury.h"

enum { TAG_BLOCK = 16, NUMBER_BYTES = 32, DECODED_BYTES_MAX = 8 * 1024 * 1024 };

struct reading {
    uint32_t member; /* from 0 */
    const uint8_t *genesis;
    struct buffer text;
};

/* ---- DER ---- */

void proof_key(const uint8_t point[PROOF_POINT_BYTES], uint8_t ret[PROOF_KEY_BYTES])
{
    /* RFC 5480: id-ecPublicKey, prime256v1, and the head of a BIT STRING. */
    static const uint8_t head[PROOF_KEY_BYTES - PROOF_POINT_BYTES] = {
        0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01,
        0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00};

    memcpy(ret, head, sizeof head);
    memcpy(ret + sizeof head, point, PROOF_POINT_BYTES);
}

static uint8_t *put_integer(uint8_t *at, const uint8_t *number)
{
    size_t length = NUMBER_BYTES;

    for (; length > 1 && *number == 0; length--)
        number++;
    *at++ = 0x02;
    *at++ = (uint8_t)(length + (*number >> 7));
    if (*number >> 7 != 0)
        *at++ = 0;
    memcpy(at, number, length);
    return at + length;
}

static void set_signature(struct proof_statement *s, const uint8_t *r_and_s)
{
    uint8_t *end = put_integer(put_integer(s->signature + 2, r_and_s), r_and_s + NUMBER_BYTES);

    s->signature_bytes = (size_t)(end - s->signature);
    s->signature[0] = 0x30;
    s->signature[1] = (uint8_t)(s->signature_bytes - 2);
}

/* ---- statements ---- */

static void begin_text(struct reading *r, uint8_t tag, const struct proof_statement *s)
{
    buffer_clear(&r->text);
    buffer_put(&r->text, "coord-bft", strlen("coord-bft"));
    buffer_put_u8(&r->text, tag);
    buffer_put(&r->text, r->genesis, PROOF_HASH_BYTES);
    buffer_put_u64(&r->text, s->view);
    buffer_put_u64(&r->text, s->slot);
    buffer_put_u8(&r->text, s->opening);
}

/* Fills in a statement's signature and its signed text. `end` is NULL except for a CHANGE. */
static bool finish(struct reading *r, struct proof_statement *s, const uint8_t *end,
                   ProtobufCBinaryData signature)
{
    if (signature.len != (size_t)2 * NUMBER_BYTES)
        return false;
    set_signature(s, signature.data);
    begin_text(r, (uint8_t)s->kind, s);
    buffer_put(&r->text, s->block, sizeof s->block);
    buffer_put_u8(&r->text, (uint8_t)r->member);
    if (end != NULL) {
        buffer_put_u64(&r->text, s->next_view);
        buffer_put(&r->text, end, PROOF_HASH_BYTES);
    }
    s->text_bytes = r->text.length;
    memcpy(s->text, r->text.data, r->text.length);
    return true;
}

static bool read_statement(struct reading *r, const Coord__V1__Bft__Statement *m,
                           struct proof_statement *s)
{
    bool changes = m->kind == PROOF_CHANGE;

    if (m->kind < PROOF_PROPOSE || m->kind > PROOF_CHANGE || m->member != r->member ||
        m->ref == NULL || m->ref->block.len != PROOF_HASH_BYTES ||
        (changes && m->end.len != PROOF_HASH_BYTES))
        return false;
    *s = (struct proof_statement){.kind = (enum proof_kind)m->kind,
                                  .view = m->ref->view,
                                  .slot = m->ref->slot,
                                  .next_view = changes ? m->next_view : 0,
                                  .opening = m->ref->opening != 0};
    memcpy(s->block, m->ref->block.data, sizeof s->block);
    return finish(r, s, changes ? m->end.data : NULL, m->signature);
}

static bool read_block(struct reading *r, const Coord__V1__Bft__Block *m,
                       const struct lthash_crypto *crypto, struct proof_statement *s)
{
    uint8_t body[PROOF_HASH_BYTES];

    if (m->view % JURY_MEMBERS != r->member || m->parent.len != PROOF_HASH_BYTES)
        return false;
    *s = (struct proof_statement){
        .kind = PROOF_PROPOSE, .view = m->view, .slot = m->slot, .opening = m->opening != 0};
    crypto->hash(crypto->context, slice_of(m->body.data, m->body.len), body);
    begin_text(r, TAG_BLOCK, s);
    buffer_put(&r->text, m->parent.data, m->parent.len);
    buffer_put_u64(&r->text, m->time_ms);
    buffer_put(&r->text, body, sizeof body);
    crypto->hash(crypto->context, buffer_slice(&r->text), s->block);
    return finish(r, s, NULL, m->signature);
}

static bool contradict(const struct proof_statement *a, const struct proof_statement *b)
{
    bool are_equal = a->slot == b->slot && a->opening == b->opening &&
                     memcmp(a->block, b->block, sizeof a->block) == 0;

    if (a->kind == PROOF_COMMIT && b->kind == PROOF_CHANGE)
        return b->next_view > a->view &&
               (a->view != b->view ? a->view > b->view : a->slot > b->slot);
    return a->kind == b->kind && a->kind <= PROOF_VOTE && a->view == b->view &&
           (a->slot == b->slot || (a->opening && b->opening)) && !are_equal;
}

static bool read_evidence(struct reading *r, const Coord__V1__Bft__Evidence *e,
                          const struct lthash_crypto *crypto, struct proof *p)
{
    p->count = e->block != NULL ? 1 : 2;
    if (e->block != NULL)
        return read_block(r, e->block, crypto, &p->statements[0]);
    return e->n_statements == 2 && read_statement(r, e->statements[0], &p->statements[0]) &&
           read_statement(r, e->statements[1], &p->statements[1]) &&
           contradict(&p->statements[0], &p->statements[1]);
}

bool proof_read(struct slice bytes, uint32_t member, const uint8_t genesis[PROOF_HASH_BYTES],
                const struct lthash_crypto *crypto, struct proof *ret)
{
    struct reading r = {.member = member - 1, .genesis = genesis};
    const Coord__V1__Bft__Message *m;
    struct proof p = {0};
    struct arena arena;
    bool good;

    arena_init(&arena, DECODED_BYTES_MAX);
    m = unpack_message(&arena, &coord__v1__bft__message__descriptor, bytes);
    good = m != NULL && m->body_case == COORD__V1__BFT__MESSAGE__BODY_EVIDENCE &&
           read_evidence(&r, m->evidence, crypto, &p);
    if (good)
        *ret = p;
    arena_release(&arena);
    buffer_release(&r.text);
    return good;
}
