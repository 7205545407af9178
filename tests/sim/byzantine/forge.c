/* forge.c - messages that the liars make up, from their own keys and the honest signatures that
 * they overheard. */
#include "coordd/byzantine/agreement/choice.h"
#include "tests/sim/byzantine/world.h"

uint32_t forge_liar(struct world *w)
{
    uint32_t member = between(&w->random, 0, BFT_MEMBERS - 1);

    while (!has(w->plan.liars, member))
        member = (member + 1) % BFT_MEMBERS;
    return member;
}

uint32_t forge_audience(struct world *w)
{
    switch (between(&w->random, 0, 3)) {
    case 0:
        return w->gang.side;
    case 1:
        return BFT_ALL & ~w->gang.side;
    case 2:
        return 1u << between(&w->random, 0, BFT_MEMBERS - 1);
    default:
        return BFT_ALL;
    }
}

uint64_t forge_time_ms(struct world *w)
{
    return (uint64_t)(world_wall_ms(w) + w->gang.clock_ms);
}

static struct bft_statement sign(struct world *w, uint32_t liar, enum bft_statement_kind kind,
                                 const struct bft_ref *ref)
{
    struct bft_statement s = {.kind = kind, .member = liar, .ref = *ref};

    CHECK(has(w->plan.liars, liar));
    bft_statement_sign(&w->keys[liar].key_set, &s);
    return s;
}

void forge_votes(struct world *w, const struct bft_ref *ref, uint32_t members)
{
    struct bft_message m;

    m.kind = BFT_MESSAGE_STATEMENT;
    for (uint32_t liar = 0; liar < BFT_MEMBERS; liar++) {
        if (!has(w->plan.liars, liar) || !liar_tells(w, LIE_DOUBLE_VOTE))
            continue;
        m.statement = sign(w, liar, BFT_VOTE, ref);
        liar_say(w, liar, members, &m);
        m.statement = sign(w, liar, BFT_COMMIT, ref);
        liar_say(w, liar, members, &m);
    }
}

/* Mostly one of the latest. */
static const struct known *some_block(struct world *w)
{
    uint32_t back = spread(&w->random, 1, 64);

    return back > w->known_count ? NULL : &w->known[w->known_count - back];
}

/* The honest votes and the gang's; they may be too few. */
static struct bft_certificate certificate_of(struct world *w, const struct known *k)
{
    struct bft_certificate c = k->votes;

    c.voters |= w->plan.liars;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (has(w->plan.liars, m))
            c.signatures[m] = sign(w, m, BFT_VOTE, &c.ref).signature;
    return c;
}

/* The leader of `view` is a liar. */
static struct bft_block child_of(struct world *w, const struct bft_ref *parent, uint64_t view)
{
    struct bft_block block = {.ref = {view, parent->slot + 1, view != parent->view, {{0}}},
                              .parent = parent->block,
                              .time_ms = forge_time_ms(w)};

    if (often(&w->random, 20) && liar_tells(w, LIE_INVALID_BLOCK))
        block.body = keys_body(0);
    else if (w->plan.witnessed && !block.ref.opening)
        block.body = often(&w->random, 50) ? witnessed_forge(w) : blob_new(0);
    else
        block.body = block.ref.opening ? blob_new(0) : keys_body(NOISE + ++w->gang.noise);
    CHECK(has(w->plan.liars, bft_leader_of(view)));
    bft_block_sign(&w->keys[bft_leader_of(view)].key_set, &block);
    return block;
}

/* ---- view changes ---- */

/* The certificate that an honest member has brought into `view`, if there is one. */
static bool borrow_high(struct world *w, uint64_t view, struct bft_certificate *ret)
{
    const struct node *n = &w->nodes[between(&w->random, 0, BFT_MEMBERS - 1)];

    if (n->lies || n->disk.record.view == 0 || n->disk.record.high.ref.view >= view)
        return false;
    *ret = n->disk.record.high;
    return true;
}

/* A stale, borrowed or short certificate, and a tail that nobody has voted for. */
void forge_change(struct world *w, uint32_t liar, uint64_t view, struct bft_change *ret)
{
    const struct known *k = some_block(w);
    const struct bft_ref *end = &ret->high.ref;

    *ret =
        (struct bft_change){.member = liar, .view = view, .high.ref = w->keys[0].key_set.genesis};
    if ((often(&w->random, 40) || !borrow_high(w, view, &ret->high)) && k != NULL &&
        k->block.ref.view < view &&
        (bft_count(k->votes.voters | w->plan.liars) >= 4 || liar_tells(w, LIE_SHORT_CERTIFICATE)))
        ret->high = certificate_of(w, k);
    if (end->view > 0 && has(w->plan.liars, bft_leader_of(end->view))) {
        for (uint32_t left = between(&w->random, 0, BFT_TAIL_MAX); left > 0; left--) {
            ret->tail[ret->tail_count] = child_of(w, end, end->view);
            end = &ret->tail[ret->tail_count++].ref;
        }
    }
    bft_change_sign(&w->keys[liar].key_set, ret);
}

/* From any CHANGEs at hand. Sometimes there are too few, or the opening block ignores them. */
bool forge_new_view(struct world *w, uint64_t view, uint32_t members)
{
    const struct bft_change *changes[BFT_MEMBERS] = {0};
    uint32_t left_out = between(&w->random, 0, BFT_MEMBERS + 1);
    const struct known *k = some_block(w);
    const struct bft_ref *parent = NULL;
    struct bft_message m, heard;
    struct bft_new_view *v = &m.new_view;
    struct bft_choice choice;

    m.kind = BFT_MESSAGE_NEW_VIEW;
    v->changes_count = 0;
    v->opening.body = NULL;
    for (uint32_t i = 0; i < BFT_MEMBERS; i++) {
        struct bft_change *c = &v->changes[v->changes_count];

        if (i == left_out || (!has(w->plan.liars, i) && w->gang.changes[i] == NULL))
            continue;
        if (has(w->plan.liars, i)) {
            forge_change(w, i, view, c);
        } else {
            CHECK(world_decode(w, w->gang.changes[i], &heard));
            *c = heard.change;
        }
        if (c->view == view || often(&w->random, 10))
            changes[i] = &v->changes[v->changes_count++];
        else
            bft_change_release(c);
    }
    if (k != NULL && k->block.ref.view < view && often(&w->random, 20))
        parent = &k->block.ref;
    else if (bft_choose(changes, &choice) && choice.block->view < view)
        parent = choice.block;
    if (parent != NULL) {
        v->opening = child_of(w, parent, view);
        liar_say(w, bft_leader_of(view), members, &m);
        forge_votes(w, &v->opening.ref, members);
    }
    bft_message_release(&m);
    return parent != NULL;
}

/* ---- unprompted ---- */

/* A certificate that nobody else has, a short one, or a proof that is none. */
static void show_votes(struct world *w, const struct known *k)
{
    struct bft_message m = {.kind = BFT_MESSAGE_CERTIFICATE, .certificate = certificate_of(w, k)};
    struct bft_proof proof = {.certificate = m.certificate};

    if (!liar_tells(w, bft_count(m.certificate.voters) < 4 ? LIE_SHORT_CERTIFICATE
                                                           : LIE_HIDDEN_CERTIFICATE))
        return;
    if (often(&w->random, 50)) {
        for (uint32_t i = often(&w->random, 50) ? BFT_QUORUM : 0; i > 0; i--)
            proof.commits[proof.commits_count++] =
                sign(w, forge_liar(w), BFT_COMMIT, &k->block.ref);
        m.kind = BFT_MESSAGE_FETCHED;
        m.fetched = (struct bft_fetched){.has_proof = true, .proof = proof};
    }
    uint32_t audience = forge_audience(w);
    liar_say(w, forge_liar(w), audience, &m);
}

/* Two statements of an honest member: genuine ones that agree, or one with a wrong signature. */
static void slander(struct world *w, const struct known *k, const struct known *other)
{
    uint32_t victim = between(&w->random, 0, BFT_MEMBERS - 1);
    struct bft_message m = {.kind = BFT_MESSAGE_EVIDENCE};

    if (!has(k->votes.voters, victim) || other == NULL || !liar_tells(w, LIE_EVIDENCE))
        return;
    m.evidence.first = bft_certificate_vote(&k->votes, victim);
    m.evidence.second = bft_certificate_vote(&other->votes, victim);
    if (often(&w->random, 50)) {
        m.evidence.second.ref.view = k->block.ref.view;
        m.evidence.second.ref.slot = k->block.ref.slot;
    }
    liar_say(w, forge_liar(w), BFT_ALL, &m);
}

static void extend(struct world *w, const struct known *k)
{
    uint32_t leader = bft_leader_of(k->block.ref.view), members = forge_audience(w);
    struct bft_message m;

    if (!has(w->plan.liars, leader) || !liar_tells(w, LIE_TWO_BLOCKS))
        return;
    m.kind = BFT_MESSAGE_PROPOSE;
    m.propose = child_of(w, &k->block.ref, k->block.ref.view);
    liar_say(w, leader, members, &m);
    forge_votes(w, &m.propose.ref, forge_audience(w));
    bft_message_release(&m);
}

void forge_something(struct world *w)
{
    const struct known *k = some_block(w);

    if (w->plan.witnessed && often(&w->random, 20) && liar_tells(w, LIE_INVALID_BLOCK)) {
        struct blob *bytes = witnessed_forge(w);
        uint32_t audience = forge_audience(w);

        liar_transmit(w, forge_liar(w), NULL, audience, KIND_INPUTS, bytes);
        blob_unref(bytes);
    }
    if (k == NULL)
        return;
    switch (between(&w->random, 0, 3)) {
    case 0:
        show_votes(w, k);
        break;
    case 1:
        forge_votes(w, &k->block.ref, forge_audience(w));
        break;
    case 2:
        slander(w, k, some_block(w));
        break;
    default:
        extend(w, &w->known[w->known_count - 1]);
    }
}
