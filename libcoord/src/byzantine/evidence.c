/* evidence.c - coord_evidence_get: fetches the proof that a member has lied, and checks it.
 *
 * The key and the key set come from three equal answers. Two contradicting statements are then a
 * proof, whichever member supplies them. An invalid block counts only if three members hold a
 * proof. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/byzantine/byzantine.h"
#include "libcoord/src/byzantine/crypto.h"
#include "libcoord/src/byzantine/jury/agreed_status.h"
#include "libcoord/src/byzantine/jury/proof.h"

struct inquiry {
    uint32_t member;
    struct address_list addresses;
    uint64_t key_set;
    uint8_t genesis[PROOF_HASH_BYTES], key[PROOF_KEY_BYTES];
    struct proof proofs[JURY_MEMBERS]; /* indexed by the member that holds it; count 0: none */
};

static coord_error ask_all(struct call *c, const Coord__V1__ExecuteRequest *request,
                           call_step *next)
{
    const struct inquiry *q = c->state;
    return call_ask_all(c, request, &q->addresses, 0,
                        unary_wait_ms(c->deadline_ns, client_patience_ms(c->client)), next);
}

/* ---- the result ---- */

static const char *summary_of(const struct proof *p)
{
    const struct proof_statement *first = &p->statements[0];
    if (p->count == 1)
        return "proposed an invalid block";
    if (first->kind == PROOF_COMMIT)
        return "committed a block, and hid it in a later change of view";
    if (first->slot != p->statements[1].slot)
        return first->kind == PROOF_VOTE ? "voted for two blocks to open one view"
                                         : "proposed two blocks to open one view";
    return first->kind == PROOF_VOTE ? "voted for two blocks in one slot and view"
                                     : "proposed two blocks for one slot and view";
}

static coord_evidence *evidence_of(const struct inquiry *q, const struct proof *p, uint32_t holders)
{
    static const char *const kinds[] = {"", "PROPOSE", "VOTE", "COMMIT", "CHANGE"};
    coord_evidence *e = check_calloc(1, sizeof *e);
    _Static_assert(sizeof e->key > 2 * sizeof q->key &&
                       sizeof e->statements[0].text > 2 * sizeof p->statements[0].text &&
                       sizeof e->statements[0].signature > 2 * sizeof p->statements[0].signature,
                   "they fit in hexadecimal");
    e->member = q->member;
    e->holders_count = holders;
    e->term = q->key_set;
    e->summary = summary_of(p);
    hex_encode(q->key, sizeof q->key, e->key);
    for (; e->statements_count < p->count; e->statements_count++) {
        const struct proof_statement *from = &p->statements[e->statements_count];
        coord_statement *to = &e->statements[e->statements_count];
        to->kind = kinds[from->kind];
        to->view = from->view;
        to->slot = from->slot;
        to->next_view = from->next_view;
        hex_encode(from->block, sizeof from->block, to->block);
        hex_encode(from->text, from->text_bytes, to->text);
        hex_encode(from->signature, from->signature_bytes, to->signature);
    }
    return e;
}

/* ---- the proofs ---- */

static bool is_signed(const struct inquiry *q, const struct proof *p)
{
    for (uint32_t i = 0; i < p->count; i++) {
        const struct proof_statement *s = &p->statements[i];
        if (!crypto_verify(slice_of(q->key, sizeof q->key), slice_of(s->text, s->text_bytes),
                           slice_of(s->signature, s->signature_bytes)))
            return false;
    }
    return true;
}

/* Ranks a proof. A contradiction ranks highest, and then the invalid block that most members
 * name. */
static uint32_t weight_of(const struct inquiry *q, const struct proof *p)
{
    uint32_t weight = 0;
    for (uint32_t i = 0; p->count == 1 && i < JURY_MEMBERS; i++)
        weight += q->proofs[i].count == 1 && memcmp(q->proofs[i].statements[0].block,
                                                    p->statements[0].block, PROOF_HASH_BYTES) == 0;
    return p->count == 2 ? JURY_MEMBERS + 1 : weight;
}

static coord_error choose_proof(struct call *c, uint32_t answered)
{
    const struct inquiry *q = c->state;
    const struct proof *best = &q->proofs[0];
    uint32_t holders = 0;
    for (uint32_t i = 0; i < JURY_MEMBERS; i++) {
        holders += q->proofs[i].count > 0;
        if (weight_of(q, &q->proofs[i]) > weight_of(q, best))
            best = &q->proofs[i];
    }
    if (best->count == 2 || holders >= AGREED_QUORUM) {
        c->result.evidence = evidence_of(q, best, holders);
        return COORD_OK;
    }
    if (answered < AGREED_QUORUM)
        return fail(COORD_ERR_UNAVAILABLE, "fewer than three members answered");
    return fail(COORD_ERR_NO_NODE, "there is no valid proof that member %u has lied in term %llu",
                q->member, (unsigned long long)q->key_set);
}

static coord_error take_proofs(struct call *c, coord_error e)
{
    struct inquiry *q = c->state;
    struct lthash_crypto crypto;
    uint32_t answered = 0, answered_count = 0;
    if (e != COORD_OK)
        return e;
    if (!crypto_begin(&crypto))
        return fail(COORD_ERR_CANCELLED, "the process is exiting");
    for (uint32_t i = 0; i < q->addresses.count; i++) {
        const char *why;
        const Coord__V1__Answer *a = call_reply(c, i, &why);
        uint32_t from = call_reply_member(c, i);
        struct proof p;
        if (a == NULL || from == 0 || (answered >> from & 1) != 0)
            continue;
        answered |= 1u << from;
        answered_count++;
        if (a->body_case == COORD__V1__ANSWER__BODY_LIE &&
            proof_read(slice_of(a->lie->evidence.data, a->lie->evidence.len), q->member, q->genesis,
                       &crypto, &p) &&
            is_signed(q, &p))
            q->proofs[from - 1] = p;
    }
    crypto_end(&crypto);
    return choose_proof(c, answered_count);
}

/* ---- the key ---- */

static const Coord__V1__ByzantineStatus *key_set_of(const Coord__V1__MemberStatus *m,
                                                    uint32_t member)
{
    const Coord__V1__ByzantineStatus *b = m != NULL ? m->byzantine : NULL;
    return b != NULL && b->genesis.len == PROOF_HASH_BYTES && b->n_keys == JURY_MEMBERS &&
                   b->keys[member - 1].len == PROOF_POINT_BYTES
               ? b
               : NULL;
}

static bool learn_key(struct inquiry *q, const struct agreed_status *t)
{
    for (uint32_t i = 0; i < JURY_MEMBERS; i++) {
        const Coord__V1__ByzantineStatus *a = key_set_of(t->of[i], q->member), *b;
        uint32_t equal = 0;
        for (uint32_t k = 0; a != NULL && k < JURY_MEMBERS; k++)
            equal += (b = key_set_of(t->of[k], q->member)) != NULL && a->term == b->term &&
                     memcmp(a->genesis.data, b->genesis.data, PROOF_HASH_BYTES) == 0 &&
                     memcmp(a->keys[q->member - 1].data, b->keys[q->member - 1].data,
                            PROOF_POINT_BYTES) == 0;
        if (equal >= AGREED_QUORUM) {
            q->key_set = a->term;
            memcpy(q->genesis, a->genesis.data, sizeof q->genesis);
            proof_key(a->keys[q->member - 1].data, q->key);
            return true;
        }
    }
    return false;
}

static coord_error take_statuses(struct call *c, coord_error e)
{
    Coord__V1__GetEvidence get = COORD__V1__GET_EVIDENCE__INIT;
    struct inquiry *q = c->state;
    struct agreed_status t = {0};
    const char *why;
    if (e != COORD_OK)
        return e;
    for (uint32_t i = 0; i < q->addresses.count; i++)
        (void)agreed_status_add(&t, call_reply_member(c, i), call_reply(c, i, &why));
    if (!learn_key(q, &t))
        return fail(COORD_ERR_UNAVAILABLE, "no three members name the same key of member %u",
                    q->member);
    get.member = q->member;
    return ask_all(c, EXECUTE_OF(EVIDENCE, evidence, &get), take_proofs);
}

static coord_error inquire(struct call *c, coord_client *client, uint32_t member,
                           int64_t deadline_ms)
{
    coord_error e = call_begin_client(c, client, deadline_ms);
    if (e != COORD_OK)
        return e;
    if (member < 1 || member > JURY_MEMBERS)
        return fail(COORD_ERR_INVALID, "member: a Byzantine cell has the members 1 to 5");
    if (!client_is_byzantine(client))
        return fail(COORD_ERR_UNSUPPORTED, "only a Byzantine cell keeps proofs of lies");
    struct inquiry *q = call_state(c, sizeof *q);
    q->member = member;
    client_endpoints(client, &q->addresses);
    return ask_all(c, unary_status_request(), take_statuses);
}

coord_error coord_evidence_get(coord_client *client, uint32_t member, int64_t deadline_ms,
                               coord_evidence **ret_evidence)
{
    if (ret_evidence == NULL)
        return fail_null("ret_evidence");
    struct call c = {.ret = RETURNS(.evidence = ret_evidence)};
    return call_run(&c, inquire(&c, client, member, deadline_ms));
}

coord_error coord_evidence_get_async(coord_client *client, uint32_t member, int64_t deadline_ms,
                                     coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, inquire(c, client, member, deadline_ms));
}

void coord_evidence_free(coord_evidence *evidence)
{
    free(evidence);
}
