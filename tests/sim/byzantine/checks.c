/* checks.c - judges what honest members store, send and apply.
 *
 * A block is final as soon as the liars could complete its proof, whether they do or not. So a
 * choice that drops it fails the run although nobody has applied it yet. */
#include "tests/sim/byzantine/world.h"

enum { CALM_INPUT_MS_MAX = 2000, HEALED_MS_MAX = 60000 };

#define RANK         "(%" PRIu64 ", %" PRIu64 ")"
#define RANK_OF(ref) (ref).view, (ref).slot

struct known *known_find(struct world *w, const struct bft_hash *hash)
{
    for (uint32_t i = w->known_count; i-- > 0;)
        if (bft_same_hash(&w->known[i].block.ref.block, hash))
            return &w->known[i];
    return NULL;
}

static bool descends(struct world *w, struct known *k, const struct known *ancestor)
{
    while (k != NULL && k->block.ref.slot > ancestor->block.ref.slot) {
        if (k->parent == NULL)
            k->parent = known_find(w, &k->block.parent);
        k = k->parent;
    }
    return k == ancestor;
}

/* With three liars every block is final, so only what members apply is compared. */
static void check_choice(struct world *w, struct known *opening, const struct known *final)
{
    if (opening->block.ref.opening && opening->votes.voters != 0 && final->final &&
        opening->block.ref.view > final->block.ref.view && bft_count(w->plan.liars) < 3 &&
        !descends(w, opening, final))
        world_fail(w, VERDICT_SAFETY,
                   "the opening block " RANK " got an honest vote, but drops the decided " RANK,
                   RANK_OF(opening->block.ref), RANK_OF(final->block.ref));
}

static void make_final(struct world *w, struct known *k)
{
    if (k->final)
        return;
    k->final = true;
    for (uint32_t i = 0; i < w->known_count; i++)
        check_choice(w, &w->known[i], k);
}

static void count_signatures(struct world *w, struct known *k)
{
    uint32_t voters = k->votes.voters | w->plan.liars;

    if ((voters == BFT_ALL && !k->block.ref.opening) ||
        (bft_count(voters) >= 4 && bft_count(k->committers | w->plan.liars) >= 4))
        make_final(w, k);
}

/* ---- the disk ---- */

void check_stored_block(struct world *w, const struct bft_block *block)
{
    struct known *k = &w->known[w->known_count];

    if (known_find(w, &block->ref.block) != NULL)
        return;
    CHECK(w->known_count++ < KNOWN_MAX);
    *k = (struct known){.block = *block, .votes.ref = block->ref};
    k->block.body = NULL;
    if (w->known_count > KNOWN_MAX / 2 || block->ref.slot > SLOTS_MAX / 2)
        world_fail(w, bft_count(w->plan.liars) < 2 ? VERDICT_LIVENESS : VERDICT_OK,
                   "blocks are made without end");
}

void check_stored_record(struct node *n, const struct bft_record *next)
{
    const struct bft_record *old = &n->disk.record;

    if (next->view < old->view || bft_outranks(&old->high.ref, &next->high.ref) ||
        bft_outranks(&old->voted, &next->voted) || next->decided.slot < old->decided.slot)
        world_fail(n->world, VERDICT_SAFETY, "the stored record of member %u goes back", n->member);
}

/* ---- messages ---- */

static void check_vote(struct node *n, const struct bft_statement *vote)
{
    struct world *w = n->world;
    struct known *k = known_find(w, &vote->ref.block);

    /* A block is not stored if the write of its vote also has a decision that rules it out. */
    if (bft_outranks(&vote->ref, &n->disk.record.voted) ||
        (k == NULL && !bft_is_obsolete(&vote->ref, &n->disk.record.decided))) {
        world_fail(w, VERDICT_SAFETY, "member %u votes for " RANK " before that is durable",
                   n->member, RANK_OF(vote->ref));
        return;
    }
    if (k == NULL)
        return;
    k->votes.voters |= 1u << n->member;
    k->votes.signatures[n->member] = vote->signature;
    for (uint32_t i = 0; i < w->known_count; i++) {
        const struct known *other = &w->known[i];
        const struct bft_ref *ref = &other->block.ref;

        if (other != k && ref->view == vote->ref.view && has(other->votes.voters, n->member) &&
            (ref->slot == vote->ref.slot || (ref->opening && vote->ref.opening)))
            world_fail(w, VERDICT_SAFETY, "member %u votes twice at " RANK, n->member,
                       RANK_OF(vote->ref));
        if (vote->ref.opening)
            check_choice(w, k, other);
    }
    count_signatures(w, k);
}

static void check_commit(struct node *n, const struct bft_statement *commit)
{
    struct world *w = n->world;

    if (bft_outranks(&commit->ref, &n->disk.record.high.ref))
        world_fail(w, VERDICT_SAFETY,
                   "member %u commits " RANK " before its certificate is durable", n->member,
                   RANK_OF(commit->ref));
    if (bft_outranks(&commit->ref, &n->committed))
        n->committed = commit->ref;
    for (uint32_t i = 0; i < w->known_count; i++) {
        struct known *k = &w->known[i];

        if (!k->final && k->block.ref.view == commit->ref.view &&
            k->block.ref.slot <= commit->ref.slot) {
            k->committers |= 1u << n->member;
            count_signatures(w, k);
        }
    }
}

static void check_change(struct node *n, const struct bft_change *c)
{
    if (c->view > n->disk.record.view || bft_outranks(&n->committed, &c->high.ref))
        world_fail(n->world, VERDICT_SAFETY,
                   "the CHANGE of member %u for view %" PRIu64
                   " is not durable, or below its COMMIT",
                   n->member, c->view);
    n->changed_to = c->view;
}

static void count_new_view(struct world *w, const struct bft_new_view *v)
{
    const struct bft_ref *high = &v->changes[0].high.ref;
    const struct bft_block *first = NULL;
    bool rivals = false;

    for (uint32_t i = 0; i < v->changes_count; i++)
        high = bft_outranks(&v->changes[i].high.ref, high) ? &v->changes[i].high.ref : high;
    for (uint32_t i = 0; i < v->changes_count; i++) {
        const struct bft_change *c = &v->changes[i];

        if (c->tail_count > 0 && bft_same_ref(&c->high.ref, high)) {
            rivals |= first != NULL && !bft_same_ref(&first->ref, &c->tail[0].ref);
            first = c->tail;
        }
    }
    if (v->opening.ref.slot > high->slot + 1)
        tally(w, TALLY_TAIL_CHOSEN);
    if (rivals)
        tally(w, TALLY_RIVALS);
}

void check_sent(struct node *n, const struct bft_message *m)
{
    struct world *w = n->world;

    if (m->kind == BFT_MESSAGE_STATEMENT) {
        if (m->statement.ref.view < n->changed_to)
            world_fail(w, VERDICT_SAFETY,
                       "member %u signs for " RANK " after its CHANGE to view %" PRIu64, n->member,
                       RANK_OF(m->statement.ref), n->changed_to);
        if (m->statement.kind == BFT_VOTE)
            check_vote(n, &m->statement);
        else
            check_commit(n, &m->statement);
    } else if (m->kind == BFT_MESSAGE_CHANGE) {
        check_change(n, &m->change);
    } else if (m->kind == BFT_MESSAGE_NEW_VIEW) {
        count_new_view(w, &m->new_view);
    } else if (m->kind == BFT_MESSAGE_FETCHED) {
        tally(w, TALLY_FETCHED);
    } else if (m->kind == BFT_MESSAGE_PROPOSE && w->plan.weather == WEATHER_TIMED) {
        check_stored_block(w, &m->propose);
        known_find(w, &m->propose.ref.block)->proposed_ns = w->now_ns;
    }
}

/* ---- decisions ---- */

static void check_delays(struct world *w, const struct known *k)
{
    int64_t delay_ns = (int64_t)w->plan.delay_us_max * 1000, wanted = w->plan.absent == 0 ? 2 : 3;

    tally(w, w->plan.absent == 0 ? TALLY_TWO_DELAYS : TALLY_THREE_DELAYS);
    if (w->now_ns - k->proposed_ns != wanted * delay_ns)
        world_fail(w, VERDICT_LIVENESS, "block " RANK " took %.2f message delays, not %" PRId64,
                   RANK_OF(k->block.ref), (double)(w->now_ns - k->proposed_ns) / (double)delay_ns,
                   wanted);
}

void check_applied(struct node *n, const struct bft_effect *e)
{
    struct world *w = n->world;
    struct known *k = known_find(w, &e->ref.block);
    struct bft_block block = {.ref = e->ref, .time_ms = e->time_ms, .body = e->bytes};

    world_trace(w, "%u applies " RANK, n->member, RANK_OF(e->ref));
    tally(w, TALLY_APPLIED);
    if (k == NULL || e->ref.slot != n->applied_slot + 1 || n->disk.log[e->ref.slot] == NULL) {
        world_fail(w, VERDICT_SAFETY,
                   "member %u applies " RANK " out of order, or before it is durable", n->member,
                   RANK_OF(e->ref));
        return;
    }
    if (w->applied[e->ref.slot] != NULL && w->applied[e->ref.slot] != k)
        world_fail(w, VERDICT_SAFETY, "honest members applied different blocks in slot %" PRIu64,
                   e->ref.slot);
    w->applied[e->ref.slot] = k;
    if (bft_count(w->plan.liars) >= 3)
        return;
    if (!bft_block_is_valid(&w->keys[n->member].key_set, &block))
        world_fail(w, VERDICT_SAFETY, "member %u applies the invalid block " RANK, n->member,
                   RANK_OF(e->ref));
    if (e->time_ms > (uint64_t)world_wall_ms(w) + w->plan.skew_ms + BFT_TAIL_AHEAD_MS)
        world_fail(w, VERDICT_SAFETY, "member %u applies " RANK ", whose time is far ahead",
                   n->member, RANK_OF(e->ref));
    if (bft_same_ref(&e->ref, &n->disk.record.decided)) /* a later view may decide an ancestor */
        make_final(w, k);
    if (w->plan.weather == WEATHER_TIMED && !e->ref.opening)
        check_delays(w, k);
}

void check_status(struct node *n, const struct bft_status *status)
{
    struct world *w = n->world;

    if ((status->convicted & ~w->plan.liars) != 0)
        world_fail(w, VERDICT_SAFETY, "member %u holds evidence against an honest member",
                   n->member);
    if (status->view != n->view)
        world_trace(w, "%u is in view %" PRIu64, n->member, status->view);
    if (status->view <= w->view)
        return;
    tally(w, TALLY_VIEWS);
    if (w->plan.weather != WEATHER_ROUGH && w->view > 0 &&
        !has(w->plan.liars | w->plan.absent, bft_leader_of(w->view)))
        world_fail(w, VERDICT_LIVENESS, "an honest leader lost view %" PRIu64 " without any fault",
                   w->view);
    w->view = status->view;
}

/* Ends the run when every honest member has applied every input. */
void check_progress(struct world *w)
{
    uint64_t applied = UINT64_MAX;
    uint32_t first = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (!has(w->plan.liars | w->plan.absent, m))
            applied &= w->nodes[m].applied;
    while (first < w->inputs_count && (applied >> first & 1) != 0)
        first++;
    if (first == w->plan.inputs_count && w->healed_ns != NEVER_NS)
        w->over = true;
    else if (first < w->inputs_count && w->plan.weather != WEATHER_ROUGH &&
             w->now_ns - w->submitted_ns[first] > ms_to_ns(CALM_INPUT_MS_MAX))
        world_fail(w, VERDICT_LIVENESS, "input %u waits for %d ms without any fault", first + 1,
                   CALM_INPUT_MS_MAX);
    else if (w->healed_ns != NEVER_NS && w->now_ns - w->healed_ns > ms_to_ns(HEALED_MS_MAX))
        world_fail(w, VERDICT_LIVENESS, "input %u is not applied %d s after the faults ended",
                   first + 1, HEALED_MS_MAX / 1000);
}
