/* bft.c - the step: an event changes what the member knows, then each rule acts on that.
 *
 * The rules run in every step, and what is undecided is sent again. So a lost or reordered message
 * only delays a decision. The write comes last, so that it holds all changes of the step. */
#include <stdlib.h>

#include "coordd/byzantine/agreement/core.h"
#include "libcoord/base/check.h"

/* ---- life ---- */

enum err bft_new(const struct bft_key_set *key_set, uint32_t self, const struct bft_stored *stored,
                 struct bft **ret, const char **ret_why)
{
    struct bft *b = check_calloc(1, sizeof *b);
    const char *why;

    CHECK(self < BFT_MEMBERS);
    b->key_set = *key_set;
    b->self = b->fetch_from = self;
    b->view_ns = b->commit_at_ns = NEVER_NS;
    arena_init(&b->scratch, BFT_ARENA_BYTES_MAX);
    if ((why = bft_store_load(b, stored)) != NULL) {
        bft_free(b);
        *ret_why = why;
        return ERR_INVALID;
    }
    *ret = b;
    return ERR_OK;
}

void bft_free(struct bft *b)
{
    if (b == NULL)
        return;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        bft_change_release(&b->peers[m].change);
        blob_unref(b->peers[m].evidence);
    }
    for (uint32_t i = 0; i < b->pool_count; i++)
        blob_unref(b->pool[i].block.body);
    for (uint32_t i = 0; i < BFT_WINDOW; i++)
        blob_unref(b->proposals[i].body);
    for (uint32_t i = 0; i < b->inputs_count; i++)
        blob_unref(b->inputs[i].bytes);
    for (uint32_t i = 0; i < b->decisions_count; i++) {
        blob_unref(b->decisions[i].body);
        blob_unref(b->decisions[i].entry);
    }
    blob_unref(b->opening.body);
    blob_unref(b->new_view);
    arena_release(&b->scratch);
    free(b);
}

struct bft_status bft_status(const struct bft *b)
{
    return (struct bft_status){.view = b->record.view,
                               .suspicion = b->suspicion,
                               .may_propose = bft_may_propose(b),
                               .high = b->record.high.ref,
                               .decided = b->record.decided,
                               .logged = b->durable.decided.slot,
                               .ahead = bft_ahead(b),
                               .convicted = b->convicted};
}

uint32_t bft_heard_since(const struct bft *b, int64_t since_ns)
{
    uint32_t members = 1u << b->self;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (b->peers[m].heard && b->peers[m].heard_ns >= since_ns)
            members |= 1u << m;
    return members;
}

uint64_t bft_decided_at(const struct bft *b, uint32_t peer)
{
    return b->peers[peer].alive.decided;
}

/* ---- effects ---- */

static void clear(struct bft_effects *e)
{
    while (e->count > 0)
        blob_unref(e->list[--e->count].bytes);
}

void bft_effects_release(struct bft_effects *e)
{
    clear(e);
    free(e->list);
    *e = (struct bft_effects){0};
}

struct bft_effect *bft_emit(struct bft *b, enum bft_effect_kind kind)
{
    struct bft_effects *e = b->out;

    if (e->count == e->capacity) {
        e->capacity = 2 * e->capacity + 16;
        e->list = check_realloc(e->list, e->capacity * sizeof *e->list);
    }
    e->list[e->count] = (struct bft_effect){.kind = kind};
    return &e->list[e->count++];
}

void bft_send_bytes(struct bft *b, uint32_t members, struct blob *bytes)
{
    struct bft_effect *e = bft_emit(b, BFT_EFFECT_SEND);

    e->members = members;
    e->bytes = blob_ref(bytes);
}

void bft_send(struct bft *b, uint32_t members, const struct bft_message *m)
{
    struct blob *bytes = bft_encode(&b->scratch, m);

    bft_send_bytes(b, members, bytes);
    blob_unref(bytes);
}

/* ---- the step ---- */

static void take_message(struct bft *b, uint32_t from, const struct bft_message *m)
{
    struct bft_effect *e;

    switch (m->kind) {
    case BFT_MESSAGE_ALIVE:
        bft_take_alive(b, from, &m->alive);
        break;
    case BFT_MESSAGE_PROPOSE:
        bft_take_proposal(b, &m->propose);
        break;
    case BFT_MESSAGE_STATEMENT:
        if (m->statement.kind == BFT_VOTE && m->statement.member == from)
            bft_take_vote(b, &m->statement);
        else if (m->statement.kind == BFT_COMMIT && m->statement.member == from)
            bft_take_commit(b, &m->statement);
        break;
    case BFT_MESSAGE_CERTIFICATE:
        if (bft_outranks(&m->certificate.ref, &b->record.high.ref) &&
            bft_certificate_verify(&b->key_set, &m->certificate))
            bft_take_certificate(b, &m->certificate);
        break;
    case BFT_MESSAGE_CHANGE:
        if (m->change.member == from)
            bft_take_change(b, &m->change);
        break;
    case BFT_MESSAGE_NEW_VIEW:
        bft_take_new_view(b, &m->new_view);
        break;
    case BFT_MESSAGE_FETCH:
        bft_take_fetch(b, from, &m->fetch);
        break;
    case BFT_MESSAGE_FETCHED:
        bft_take_fetched(b, &m->fetched);
        break;
    case BFT_MESSAGE_FORWARD:
        e = bft_emit(b, BFT_EFFECT_FORWARDED);
        e->member = from;
        e->bytes = blob_ref(m->forward);
        break;
    case BFT_MESSAGE_EVIDENCE:
        bft_take_evidence(b, &m->evidence);
        break;
    case BFT_MESSAGE_RECORD:
        break;
    }
}

static void dispatch(struct bft *b, const struct bft_event *e)
{
    struct bft_message m;

    switch (e->kind) {
    case BFT_EVENT_TIME:
        break;
    case BFT_EVENT_MESSAGE:
        CHECK(e->member < BFT_MEMBERS && e->member != b->self);
        if (bft_decode(&b->key_set, &b->scratch, e->bytes, &m)) {
            take_message(b, e->member, &m);
            bft_message_release(&m);
        }
        break;
    case BFT_EVENT_STORED:
        bft_store_done(b);
        bft_send_durable_votes(b);
        break;
    case BFT_EVENT_READ:
        bft_take_entries(b, e);
        break;
    case BFT_EVENT_PROPOSE:
        bft_propose(b, e->bytes, e->time_ms);
        break;
    case BFT_EVENT_STEP_DOWN:
        bft_suspect(b, BFT_ASKED);
        break;
    case BFT_EVENT_INSTALL:
        bft_install(b, e->bytes);
        break;
    }
}

static void start(struct bft *b)
{
    b->started = true;
    b->alive_at_ns = b->fetch_at_ns = b->evidence_at_ns = b->forward_at_ns = b->now_ns;
    b->progress_ns = b->opened_ns = b->now_ns;
    b->resend_at_ns = b->now_ns + ms_to_ns(BFT_RESEND_MS);
    bft_enter_view(b, 1); /* view 0 is only the genesis block */
    bft_send_durable_votes(b);
}

/* Returns when to resend. The wait grows with the size of what is resent: the NEWVIEW, and the
 * bodies of the blocks after `high`. */
static int64_t resend_at(const struct bft *b)
{
    size_t bytes = b->new_view == NULL ? 0 : b->new_view->length;

    for (uint32_t i = 0; i < b->pool_count; i++)
        if (bft_outranks(&b->pool[i].block.ref, &b->record.high.ref))
            bytes += b->pool[i].block.body->length;
    return b->resend_at_ns + ms_to_ns(ns_max(bft_bulk_ms(bytes), bft_trip_ms(b) - BFT_RESEND_MS));
}

static void resend(struct bft *b)
{
    b->resend_at_ns = b->now_ns + ms_to_ns((int64_t)BFT_RESEND_MS << b->slack);
    bft_send_change(b);
    if (b->new_view != NULL)
        bft_send_bytes(b, bft_others(b), b->new_view);
    bft_vote_resend(b);
}

void bft_step(struct bft *b, const struct bft_event *event, struct bft_effects *out)
{
    clear(out);
    b->out = out;
    b->now_ns = b->started ? ns_max(b->now_ns, event->now_ns) : event->now_ns;
    b->wall_ms = event->wall_ms;
    if (!b->started)
        start(b);
    bft_note_step(b);
    if (!bft_is_undecided(b)) {
        b->progress_ns = b->now_ns;
        b->resend_at_ns = b->now_ns + ms_to_ns(BFT_RESEND_MS);
    }
    dispatch(b, event);

    b->want.slot = 0;
    bft_decide_step(b);
    bft_commit_step(b);
    bft_view_step(b);
    bft_new_view_step(b);
    if (!event->abstains)
        bft_vote_step(b);
    bft_fetch_step(b);
    bft_forward_step(b);
    if (b->now_ns >= resend_at(b))
        resend(b);
    if (b->now_ns >= b->alive_at_ns) {
        bft_send_alive(b);
        bft_evidence_resend(b);
    }
    bft_store_step(b);

    out->wake_at_ns = ns_min(ns_min(b->alive_at_ns, resend_at(b)),
                             ns_min(bft_view_wake_at(b), bft_forward_wake_at(b)));
    if (b->commit_at_ns > b->now_ns)
        out->wake_at_ns = ns_min(out->wake_at_ns, b->commit_at_ns);
    b->out = NULL;
}
