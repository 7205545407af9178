/* liar_peer.c - what liars tell other members about inputs. ../liar.c has the lies about agreement.
 *
 * A liar runs the honest replica. To propose what that never would, this file reaches into it. */
#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"
#include "tests/sim/byzantine/cell/cell.h"

enum {
    MOOD_MS = 1500,
    SCHEME_MS = 100,
    SLOW_MS = 300,
    SOURCES_MAX = 12,
    CHOSEN_MAX = 16,
};

static const char forged_path[] = "/forged";

/* ---- what they know ---- */

/* Of the relays they keep the latest, and of the decided bodies any. */
void liar_remember(struct cell *c, struct heard *h, struct slice body)
{
    uint64_t at = h == &c->gang.relayed || h->count < HEARD_MAX
                      ? h->count % HEARD_MAX
                      : between(&c->random, 4, HEARD_MAX - 1);

    if (c->gang.members == 0)
        return;
    blob_unref(h->bodies[at]);
    h->bodies[at] = blob_copy(body);
    h->count++;
}

void gang_release(struct gang *g)
{
    for (uint32_t i = 0; i < HEARD_MAX; i++) {
        blob_unref(g->relayed.bodies[i]);
        blob_unref(g->decided.bodies[i]);
    }
}

/* It claims to have applied everything. */
static struct receipt attest(struct cell *c, const struct bft_replica *r, uint32_t liar,
                             const struct bft_hash *input)
{
    struct bft_key_set key_set = r->signing;
    struct receipt w = {
        .member = liar, .applied = r->applied + 1000000, .hashes = slice_of(input, sizeof *input)};

    key_set.functions = c->keys[liar].key_set.functions;
    receipt_sign(&key_set, &w);
    return w;
}

/* ---- proposals ---- */

struct scheme {
    struct body sources[SOURCES_MAX];
    uint32_t sources_count;
    struct slice inputs[CHOSEN_MAX];
    struct bft_hash hashes[CHOSEN_MAX];
    struct receipt receipts[CHOSEN_MAX * BFT_MEMBERS];
    struct body body;
    uint64_t time_ms;
};

static void add_source(struct scheme *s, const struct blob *body)
{
    if (body != NULL)
        CHECK(body_decode(blob_slice(body), &s->sources[s->sources_count++]));
}

/* Adds the input if the liars and the sources give enough receipts. */
static void add_input(struct cell *c, const struct bft_replica *r, struct scheme *s,
                      struct slice input)
{
    struct bft_hash *hash = &s->hashes[s->body.inputs_count];
    uint32_t count = s->body.receipts_count, members = c->gang.members;
    struct input_class class;

    input_hash(&r->signing, input, hash);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (is_liar(c, m))
            s->receipts[count++] = attest(c, r, m, hash);
    for (uint32_t i = 0; i < s->sources_count; i++) {
        for (uint32_t k = 0; k < s->sources[i].receipts_count; k++) {
            const struct receipt *w = &s->sources[i].receipts[k];

            if ((members >> w->member & 1) != 0 || !receipt_names(w, hash) ||
                !receipt_verify(&r->signing, w))
                continue;
            members |= 1u << w->member;
            s->receipts[count++] = *w;
            s->time_ms = w->wall_ms > s->time_ms ? w->wall_ms : s->time_ms;
        }
    }
    CHECK(input_class_of(input, &class));
    if (bft_count(members & class.among) < class.receipts)
        return;
    /* A replica that has voted for an invalid block reports it in each view change, and is not
     * heard. Two such liars could not stop lying after the faults, so only the first does this. */
    if (class.view != 0 && class.view != bft_status(r->bft).view &&
        (c->gang.members & ((1u << r->self) - 1)) != 0)
        return;
    s->inputs[s->body.inputs_count++] = input;
    s->body.receipts_count = count;
}

void liar_propose(struct server *n)
{
    struct cell *c = cell_of(n->sim);
    struct bft_replica *r = n->other;
    const struct gang *g = &c->gang;
    struct scheme s = {.body = {.inputs = s.inputs, .receipts = s.receipts}};

    if (!bft_status(r->bft).may_propose || !often(&c->random, 15) || !tells(c, CELL_REPLAY))
        return;
    for (uint32_t i = between(&c->random, 0, 2); i > 0; i--)
        add_source(&s, g->decided.bodies[between(&c->random, 0, HEARD_MAX - 1)]);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        const struct attested *v = &c->replacing.attested[m];

        if (v->key_set == r->key_set.number && v->view < bft_status(r->bft).view)
            add_source(&s, v->relay);
    }
    for (uint64_t back = 1; s.sources_count < SOURCES_MAX && back <= HEARD_MAX; back++)
        if (often(&c->random, 60))
            add_source(&s, g->relayed.bodies[(g->relayed.count - back) % HEARD_MAX]);
    for (uint32_t i = 0; i < s.sources_count; i++)
        for (uint32_t k = s.sources[i].inputs_count; k-- > 0 && s.body.inputs_count < CHOSEN_MAX;)
            if (often(&c->random, 70))
                add_input(c, r, &s, s.sources[i].inputs[k]);
    if (s.body.inputs_count > 0) {
        struct blob *body = body_encode(&s.body);

        r->out = r->snapshots.out = &n->effects;
        agreement_step(r, (struct bft_event){.kind = BFT_EVENT_PROPOSE,
                                             .bytes = blob_slice(body),
                                             .time_ms = s.time_ms});
        storing_step(r);
        r->out = r->snapshots.out = NULL;
        blob_unref(body);
    }
    while (s.sources_count > 0)
        body_release(&s.sources[--s.sources_count]);
}

/* ---- inputs of their own ---- */

static void spread_input(struct cell *c, const struct server *n, const struct input *in)
{
    const struct bft_replica *r = n->other;
    struct receipt receipts[BFT_MEMBERS];
    struct buffer bytes = BUFFER_INIT;
    struct slice input;
    struct body b = {.inputs_count = 1, .inputs = &input, .receipts = receipts};
    struct bft_hash hash;
    struct blob *body, *frame;

    input_encode(in, &bytes);
    input = buffer_slice(&bytes);
    input_hash(&r->signing, input, &hash);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (is_liar(c, m))
            receipts[b.receipts_count++] = attest(c, r, m, &hash);
    body = body_encode(&b);
    buffer_clear(&bytes);
    buffer_put_u8(&bytes, BFT_FRAME_INPUTS);
    buffer_put(&bytes, &r->signing.genesis.block, BFT_FRAME_HEADER_BYTES - 1);
    buffer_put(&bytes, body->data, body->length);
    frame = blob_copy(buffer_slice(&bytes));
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (m != n->index)
            link_send(&c->sim, n->index, m, frame);
    blob_unref(frame);
    blob_unref(body);
    buffer_release(&bytes);
}

bool liar_has_forged(const Coord__V1__SessionRequest *m)
{
    return m->n_requests == 1 && m->requests[0]->kind_case == COORD__V1__REQUEST__KIND_WRITE &&
           m->requests[0]->write->op_case == COORD__V1__WRITE__OP_CREATE &&
           strcmp(m->requests[0]->write->create->path, forged_path) == 0;
}

/* The next message of a link, right in all but its origin. */
static void forge(struct cell *c, const struct server *n, const struct state_link *l)
{
    const struct state *state = member_state(n);
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests[] = {&request};
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    uint8_t bytes[64];
    struct input in = {.kind = INPUT_MESSAGE,
                       .principal = slice_of_string(state_session_principal(state, l->session)),
                       .session = l->session,
                       .link = l->id,
                       .number = l->number + 1};

    create.path = (char *)(uintptr_t)forged_path;
    write.op_case = COORD__V1__WRITE__OP_CREATE;
    write.create = &create;
    request.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    request.write = &write;
    request.seq = state_session_last_seq(state, l->session) + 1;
    m.requests = requests;
    m.n_requests = 1;
    in.request = slice_of(bytes, coord__v1__session_request__pack(&m, bytes));
    memcpy(in.tag, l->tag, sizeof in.tag);
    spread_input(c, n, &in);
}

static void forge_replacement(struct cell *c, const struct server *n)
{
    static const struct bft_key key = {{4, 0xff}};

    spread_input(c, n,
                 &(struct input){.kind = INPUT_REPLACE,
                                 .key_set = ((const struct bft_replica *)n->other)->key_set.number,
                                 .member = between(&c->random, 0, BFT_MEMBERS - 1),
                                 .incarnation = 1,
                                 .key = slice_of(&key, sizeof key),
                                 .address = slice_of_string("sim:99")});
}

static void say_all_is_over(struct cell *c, const struct server *n)
{
    const struct state *state = member_state(n);
    const struct keep_end *end = state_keep_after(state, (struct keep_end){0});
    struct state_delay delay;

    for (struct state_session s = {0}; state_session_next(state, s.session, &s);)
        spread_input(c, n,
                     &(struct input){.kind = INPUT_LEASE_OVER,
                                     .session = s.session,
                                     .renewal = state_link(state, s.session)->renewal});
    for (struct state_session s = {0}; state_session_next(state, s.session, &s);)
        for (struct state_revoked r = {0}; state_revoked_next(state, s.session, r.handle, &r);)
            spread_input(c, n,
                         &(struct input){.kind = INPUT_REVOKED_OVER,
                                         .session = s.session,
                                         .handle = r.handle,
                                         .generation = r.generation});
    if (state_delay_next(state, slice_of(NULL, 0), &delay))
        spread_input(c, n,
                     &(struct input){.kind = INPUT_DELAY_OVER,
                                     .path = delay.path,
                                     .instance = delay.instance,
                                     .generation = delay.generation});
    if (end != NULL)
        spread_input(c, n,
                     &(struct input){.kind = INPUT_KEPT_OVER,
                                     .session = end->session,
                                     .ends_ms = end->ends_ms});
}

static void on_scheme(void *object, const struct queue_item *item)
{
    struct cell *c = object;
    const struct server *n = &c->sim.servers[between(&c->random, 0, BFT_MEMBERS - 1)];
    const struct state_link *l;

    (void)item;
    sim_after(&c->sim, sim_around_ms(&c->random, SCHEME_MS), on_scheme, c, 0, 0, 0, NULL);
    if (!is_liar(c, n->index) || !server_is_up(n))
        return;
    l = state_link(member_state(n),
                   c->sim.clients[between(&c->random, 0, c->sim.swarm.clients - 1)].id);
    if (l != NULL && !l->ended && tells(c, CELL_FORGE))
        forge(c, n, l);
    if (tells(c, CELL_FORGE))
        forge_replacement(c, n);
    if (tells(c, CELL_OVER_AT_ONCE))
        say_all_is_over(c, n);
}

/* ---- sending ---- */

/* a: from, b: to */
static void on_delayed(void *object, const struct queue_item *item)
{
    link_send(object, (uint32_t)item->a, (uint32_t)item->b, item->bytes);
}

void liar_send_later(struct server *n, uint32_t peer, int64_t after_ms, struct blob *frame)
{
    sim_after(n->sim, ms_to_ns(after_ms), on_delayed, n->sim, n->index, peer - 1, 0, frame);
}

bool liar_to_peer(struct server *n, const struct effect *e)
{
    struct cell *c = cell_of(n->sim);
    bool to_victim = (c->gang.victims >> (e->peer - 1) & 1) != 0;

    if ((to_victim && tells(c, CELL_MUTE)) ||
        (e->bytes->data[0] == BFT_FRAME_INPUTS && tells(c, CELL_NO_RECEIPT)))
        return false;
    if (!to_victim || !tells(c, CELL_SLOW))
        return true;
    liar_send_later(n, e->peer, SLOW_MS, blob_ref(e->bytes));
    return false;
}

/* ---- moods ---- */

/* One liar goes on after the faults. More could stop the cell, so they tell the truth then, and
 * often before, so that there is something to judge. */
static void on_mood(void *object, const struct queue_item *item)
{
    struct cell *c = object;
    struct gang *g = &c->gang;
    uint32_t harmless = 1u << CELL_REPLAY | 1u << CELL_FORGE | 1u << CELL_OVER_AT_ONCE |
                        1u << CELL_ECHO | 1u << CELL_BEAT_OK | 1u << CELL_FALSE_STATE |
                        1u << CELL_FALSE_TIP | 1u << CELL_FLOOD;

    (void)item;
    sim_after(&c->sim, sim_around_ms(&c->random, MOOD_MS), on_mood, c, 0, 0, 0, NULL);
    g->victims = between(&c->random, 0, BFT_ALL);
    g->mood = g->repertoire & (between(&c->random, 0, (1u << CELL_LIES) - 1) | harmless);
    if (bft_count(g->members) > 1 && c->sim.phase == PHASE_HEALED)
        g->mood = 0;
    else if (bft_count(g->members) > 1 && often(&c->random, 60))
        g->mood &= harmless;
    journal_trace(&c->sim.journal, "the liars' mood is %#x, towards %#x", g->mood, g->victims);
}

void liar_begin(struct cell *c)
{
    if (c->gang.members == 0)
        return;
    sim_after(&c->sim, 0, on_mood, c, 0, 0, 0, NULL);
    sim_after(&c->sim, 0, on_scheme, c, 0, 0, 0, NULL);
}
