/* member.c - a server of the cell: the real replica. Honest ones must have the same state behind
 * each slot, and send each link the same reports. */
#include <inttypes.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/base/unpack.h"
#include "tests/sim/byzantine/cell/cell.h"
#include "tests/sim/limit.h"

enum { HELD_ONE_IN = 7 /* runs stay at their first level */, LEVEL_AFTER_MS = 1000 };

struct first_report {
    struct avl_node by_place;
    uint64_t place[2]; /* the link, and how many came before */
    uint64_t hash;
};

/* ---- life ---- */

static bool load(struct server *n, struct bft_replica *r)
{
    const struct image *image = n->saver.durable;
    const char *why;
    bool good = true;

    if (image != NULL) {
        good = bft_replica_load_checkpoint(bft_replica_engine(r), image->slot,
                                           blob_slice(image->about), &why) == ERR_OK;
        for (struct avl_node *at = avl_first(&image->records); good && at; at = avl_next(at)) {
            const struct image_record *record = container_of(at, struct image_record, by_key);

            good = bft_replica_load_record(bft_replica_engine(r), record->key, record->value) ==
                   ERR_OK;
        }
        good = good && bft_replica_load_checkpoint_end(bft_replica_engine(r)) == ERR_OK;
    } else if (n->sim->swarm.history_bytes != 0) {
        limit_history(bft_replica_state(r), n->sim->swarm.history_bytes);
    }
    for (uint64_t slot = saver_slot(&n->saver) + 1; good && slot <= n->disk.rows_count; slot++)
        good = slot <= n->disk.durable.floor ||
               bft_replica_load_entry(bft_replica_engine(r), disk_row(&n->disk, slot)) == ERR_OK;
    return good;
}

bool member_start(struct server *n)
{
    struct bft_replica_config config = keys_replica_config(&cell_of(n->sim)->keys[n->index]);
    struct replica_config own = n->config;
    struct bft_replica *r;
    const char *why;

    own.level = LEVEL_LATEST;
    own.level_hold = n->sim->seed % HELD_ONE_IN == 0;
    own.level_after_ms = LEVEL_AFTER_MS;
    CHECK(bft_replica_new(&own, &config, &n->disk.durable, &r, &why) == ERR_OK);
    n->other = r;
    if (!load(n, r)) {
        journal_fail(&n->sim->journal, VERDICT_SAFETY, "member %u cannot load its disk", n->id);
        return false;
    }
    n->flipped = n->flipped && limit_is_flipped(bft_replica_state(r));
    journal_trace(&n->sim->journal, "%u starts, %" PRIu64 " slots", n->id, n->disk.rows_count);
    bft_replica_loaded(r, clock_local(&n->clock, n->sim->now_ns));
    return true;
}

void member_stop(struct server *n)
{
    bft_replica_free(n->other);
}

const struct state *member_state(const struct server *n)
{
    return bft_replica_state(n->other);
}

void members_release(struct cell *c)
{
    for (struct avl_node *first; (first = avl_first(&c->reports)) != NULL;) {
        avl_remove(&c->reports, first);
        free(container_of(first, struct first_report, by_place));
    }
    free(c->told);
}

/* ---- checks ---- */

static void check_state(struct cell *c, const struct server *n)
{
    struct judged_slot *slot;

    if (n->view.applied == 0 || n->view.lost || n->flipped)
        return;
    if (n->view.applied > c->sim.truth.prefix) {
        journal_fail(&c->sim.journal, VERDICT_SAFETY,
                     "member %u applies slot %" PRIu64 " before it is durable", n->id,
                     n->view.applied);
        return;
    }
    slot = &c->judge.slots[n->view.applied];
    if (slot->has_state &&
        memcmp(slot->state_hash, n->view.state_hash, sizeof slot->state_hash) != 0)
        journal_fail(&c->sim.journal, VERDICT_SAFETY,
                     "member %u has another state behind slot %" PRIu64, n->id, n->view.applied);
    if (n->view.applied == c->sim.truth.prefix && n->view.revision != c->sim.model.revision)
        journal_fail(&c->sim.journal, VERDICT_SAFETY,
                     "member %u has revision %" PRIu64 " behind slot %" PRIu64
                     "; the log says %" PRIu64,
                     n->id, n->view.revision, n->view.applied, c->sim.model.revision);
    slot->has_state = true;
    memcpy(slot->state_hash, n->view.state_hash, sizeof slot->state_hash);
}

static int by_place(const void *key, const struct avl_node *node)
{
    return memcmp(key, container_of(node, struct first_report, by_place)->place, 16);
}

static struct told *told_on(struct cell *c, uint64_t channel)
{
    if (channel >= c->told_count) {
        c->told = check_realloc(c->told, 2 * channel * sizeof *c->told);
        memset(c->told + c->told_count, 0, (2 * channel - c->told_count) * sizeof *c->told);
        c->told_count = 2 * channel;
    }
    return &c->told[channel];
}

struct jury_speaker member_speaker(struct cell *c, const struct host_input *input)
{
    return (struct jury_speaker){input->server + 1, told_on(c, input->channel)->machine + 1};
}

static void check_report(struct cell *c, const struct server *n, uint64_t channel,
                         const Coord__V1__Report *report)
{
    struct first_report *own = check_calloc(1, sizeof *own);
    uint64_t fields[] = {report->session, report->slot, report->number, report->last};
    struct avl_node *first;

    own->place[0] = report->link;
    own->place[1] = told_on(c, channel)->count++;
    own->hash = hash_bytes(hash_bytes(0, slice_of(fields, sizeof fields)),
                           slice_of(report->reply.data, report->reply.len));
    journal_trace(&c->sim.journal,
                  "%u reports to link %" PRIu64 " of session %" PRIu64 ": #%" PRIu64
                  ", number %" PRIu64 "%s",
                  n->id, report->link, report->session, own->place[1], report->number,
                  report->last ? ", the last" : "");
    if ((first = avl_insert(&c->reports, &own->by_place, own->place, by_place)) == NULL)
        return;
    if (container_of(first, struct first_report, by_place)->hash != own->hash)
        journal_fail(&c->sim.journal, VERDICT_SAFETY,
                     "honest members differ in report %" PRIu64 " of link %" PRIu64, own->place[1],
                     report->link);
    free(own);
}

static void check_sent(struct cell *c, const struct server *n, const struct effect *e)
{
    const struct channel *channel = channel_find(&c->sim, e->stream);
    const Coord__V1__SessionReply *m;

    if (channel == NULL || channel->kind != REPLICA_STREAM_SESSION)
        return;
    arena_reset(&c->scratch);
    m = unpack_message(&c->scratch, &coord__v1__session_reply__descriptor, blob_slice(e->bytes));
    CHECK(m != NULL);
    for (size_t i = 0; i < m->n_reports; i++) {
        if (m->reports[i]->direct == 0) {
            check_report(c, n, e->stream, m->reports[i]);
        } else if (m->reports[i]->slot != 0) {
            c->tallies[CELL_DIRECT_READS]++;
            liar_echo(c, channel, e->bytes);
        }
    }
}

/* ---- the step ---- */

/* False: it is dropped. */
static bool review(struct cell *c, struct server *n, struct effect *e)
{
    bool lies = is_liar(c, n->index);

    if (e->kind == EFFECT_MEMBERS || e->stream >= OPERATOR_STREAM)
        return false; /* a new machine has the address of the old one */
    if (e->kind == EFFECT_SEND_PEER && lies)
        liar_of_state(n, e);
    if (e->kind == EFFECT_SEND_PEER && c->gang.members != 0 && !lies &&
        e->bytes->data[0] == BFT_FRAME_INPUTS && is_liar(c, e->peer - 1)) {
        struct slice relay = slice_of(e->bytes->data + BFT_FRAME_HEADER_BYTES,
                                      e->bytes->length - BFT_FRAME_HEADER_BYTES);

        liar_remember(c, &c->gang.relayed, relay);
        giving_up_overhear(c, n, relay);
    }
    if (e->kind == EFFECT_SEND_STREAM && !lies && !n->flipped)
        check_sent(c, n, e);
    if (e->kind == EFFECT_SEND_STREAM && lies)
        return liar_to_client(n, e);
    return e->kind != EFFECT_SEND_PEER || (lies ? liar_to_peer(n, e) : !distance_delays(c, n, e));
}

void member_step(struct server *n, struct replica_event *event)
{
    struct cell *c = cell_of(n->sim);
    uint32_t kept = 0;

    event->wall_ms =
        INT64_C(1700000000000) + c->sim.now_ns / NS_PER_MS + distance_skew_ms(c, n->index);
    if (is_liar(c, n->index) && event->kind == REPLICA_EVENT_STREAM_MESSAGE &&
        event->stream < OPERATOR_STREAM)
        liar_hears_client(n, event);
    if (is_liar(c, n->index) && event->kind == REPLICA_EVENT_PEER_MESSAGE)
        liar_hears_peer(n, event);
    if (event->kind == REPLICA_EVENT_STREAM_OPENED && event->stream < OPERATOR_STREAM)
        told_on(c, event->stream)->machine = c->machines[n->index];
    if (is_liar(c, n->index) || n->flipped)
        c->faulty[n->index] |= 1u << c->machines[n->index];
    bft_replica_step(n->other, event, &n->effects);
    if (event->kind == REPLICA_EVENT_TIME && n->effects.wake_at_ns < event->now_ns)
        journal_fail(&c->sim.journal, VERDICT_LIVENESS,
                     "member %u spins: it leaves a timer overdue", n->id);
    if (is_liar(c, n->index) && event->kind == REPLICA_EVENT_TIME)
        liar_propose(n);
    for (uint32_t i = 0; i < n->effects.count; i++) {
        if (review(c, n, &n->effects.list[i]))
            n->effects.list[kept++] = n->effects.list[i];
        else
            blob_unref(n->effects.list[i].bytes);
    }
    n->effects.count = kept;
    bft_replica_view(n->other, event->now_ns, &n->view);
    if (!is_liar(c, n->index)) {
        replacing_see(c, n);
        giving_up_check(c, n, event);
        catching_up_check(c, n);
        check_state(c, n);
        if (event->kind == REPLICA_EVENT_TIME)
            distance_check(c, n);
    }
    n->view.serving = n->view.leader == n->id; /* faults aim at it */
    if (bft_count(c->gang.members) < 3 &&
        (bft_replica_agreement(n->other).convicted & ~c->gang.members) != 0)
        journal_fail(&c->sim.journal, VERDICT_SAFETY, "member %u accuses an honest one", n->id);
}
