/* replacing.c - an operator replaces machines while the clients work.
 *
 * The old machine runs until the honest stayers have the state of the next key set. Its successor
 * then takes its place in the network, with an empty disk, and is honest. ../machines.h has both at
 * once. */
#include <inttypes.h>

#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"
#include "tests/sim/byzantine/cell/cell.h"

enum { ROUND_MS = 200, BEGINS_PERCENT = 15, KEY_FORM = 4 /* its first byte */ };
enum { REFUSED_PERCENT = 30, PATIENCE_MS = 1000 };

/* ---- key sets ---- */

static uint64_t key_for(uint64_t key_set)
{
    return KEY_FORM | key_set << 8;
}

static uint64_t incarnation_for(uint64_t key_set)
{
    return 1000 + key_set;
}

const struct bft_key_set *replacing_key_set_of(struct cell *c, uint64_t slot)
{
    const struct replacing *p = &c->replacing;
    uint64_t ended = 0;

    while (ended < p->ends_count && p->ends[ended] < slot)
        ended++;
    return ended < p->key_sets_count ? &p->key_sets[ended] : NULL;
}

bool replacing_voids(const struct cell *c, const struct server *n, uint64_t slot)
{
    uint64_t key_set = ((const struct bft_replica *)n->other)->key_set.number;

    return key_set >= 1 && key_set <= c->replacing.ends_count &&
           slot > c->replacing.ends[key_set - 1];
}

void replacing_see(struct cell *c, const struct server *n)
{
    const struct bft_replica *r = n->other;
    struct replacing *p = &c->replacing;

    if (r->key_set.number > p->ends_count + 1 ||
        (r->key_set.number > 1 && r->key_set.slot != p->ends[r->key_set.number - 2]))
        journal_fail(&c->sim.journal, VERDICT_SAFETY, "member %u is in a term that the log lacks",
                     n->id);
    else if (r->key_set.number == p->key_sets_count + 1)
        p->key_sets[p->key_sets_count++] =
            (struct bft_key_set){c->keys[0].key_set.functions, r->signing.genesis};
}

bool replacing_judge(struct cell *c, const struct input *in, uint64_t view)
{
    struct replacing *p = &c->replacing;

    if (in->key_set != p->ends_count + 1)
        return false;
    if (p->key_set != in->key_set || in->member != p->member ||
        in->incarnation != incarnation_for(in->key_set + 1)) {
        journal_fail(&c->sim.journal, VERDICT_SAFETY, "a term ends without the operator");
        return false;
    }
    if (in->view != 0 && in->view != view)
        journal_fail(&c->sim.journal, VERDICT_SAFETY, "a term ends by receipts that were void");
    p->ends[p->ends_count++] = c->sim.truth.prefix;
    return true;
}

/* ---- the operator ---- */

static void ask_all(struct cell *c)
{
    struct replacing *p = &c->replacing;
    struct keys keys = {.members = {key_for(p->key_set + 1)}};
    struct bft_replica_config config = keys_replica_config(&keys);
    Coord__V1__ReplaceKey m = COORD__V1__REPLACE_KEY__INIT;
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    struct server_input in = {.stream_kind = REPLICA_STREAM_EXECUTE, .principal = "operator:root"};
    struct blob *bytes;

    m.member = p->member + 1;
    m.term = p->key_set;
    m.key = bft_binary(&config.founders[0], BFT_KEY_BYTES);
    m.address = c->sim.servers[0].config.members[p->member].address;
    m.incarnation = incarnation_for(p->key_set + 1);
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_REPLACE_KEY;
    request.replace_key = &m;
    bytes = blob_new(coord__v1__execute_request__get_packed_size(&request));
    (void)coord__v1__execute_request__pack(&request, bytes->data);
    for (struct server *n = c->sim.servers; n < c->sim.servers + BFT_MEMBERS; n++) {
        if (p->gives_up_ns != NEVER_NS && is_liar(c, n->index))
            continue;
        in.stream = OPERATOR_STREAM + ++p->streams_count;
        in.kind = REPLICA_EVENT_STREAM_OPENED;
        in.bytes = NULL;
        server_take(n, &in);
        in.kind = REPLICA_EVENT_STREAM_MESSAGE;
        in.bytes = bytes;
        server_take(n, &in);
    }
    blob_unref(bytes);
}

static bool stayers_are_ready(const struct cell *c)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        const struct bft_replica *r = c->sim.servers[m].other;

        if (m != c->replacing.member && !is_liar(c, m) &&
            (r == NULL || r->reconfiguration.peers.number <= c->replacing.key_set))
            return false;
    }
    return true;
}

static void exchange(struct cell *c, struct server *n)
{
    struct replacing *p = &c->replacing;
    const struct disk old = n->disk;

    journal_trace(&c->sim.journal, "%u gets its new machine", n->id);
    server_die(n, SERVER_CRASH, -1);
    disk_release(&n->disk);
    disk_init(&n->disk, old.on_write, old.context);
    saver_lose(&n->saver);
    n->config.incarnation = incarnation_for(p->key_set + 1);
    disk_mark_joining(&n->disk, n->id, n->config.incarnation);
    c->keys[n->index].own = c->keys[n->index].members[n->index] = key_for(p->key_set + 1);
    c->machines[n->index]++;
    c->tallies[CELL_REPLACED]++;
    c->tallies[CELL_LIARS_REPLACED] += is_liar(c, n->index);
    c->gang.members &= ~(1u << n->index);
    p->key_set = 0;
    server_start(n);
}

/* Returns whether a replacement begins. */
static bool choose(struct cell *c, uint32_t *ret_member)
{
    if (c->succession.is_on)
        return succession_round(c, ret_member);
    if (!often(&c->random, BEGINS_PERCENT))
        return false;
    *ret_member = between(&c->random, 0, BFT_MEMBERS - 1);
    return true;
}

static void on_round(void *object, const struct queue_item *item)
{
    struct cell *c = object;
    struct replacing *p = &c->replacing;
    struct server *old = &c->sim.servers[p->member];

    (void)item;
    sim_after(&c->sim, sim_around_ms(&c->random, ROUND_MS), on_round, c, 0, 0, 0, NULL);
    if (p->key_set == 0 && c->sim.phase == PHASE_FAULTS && p->ends_count + 1 < KEY_SETS_MAX &&
        catching_up_can_spare(c) && choose(c, &p->member)) {
        p->key_set = p->ends_count + 1;
        bool is_refused =
            (c->gang.members & ~(1u << p->member)) != 0 && often(&c->random, REFUSED_PERCENT);

        p->gives_up_ns = is_refused ? c->sim.now_ns + ms_to_ns(PATIENCE_MS) : NEVER_NS;
        c->tallies[CELL_GIVEN_UP] += is_refused;
    } else if (p->key_set > p->ends_count && c->sim.phase == PHASE_FAULTS &&
               c->sim.now_ns < p->gives_up_ns) {
        ask_all(c);
    } else if (p->key_set != 0 && p->key_set == p->ends_count && server_is_up(old) &&
               stayers_are_ready(c)) {
        exchange(c, old);
    }
}

/* A dead member, or one with a wrong state, would be a second fault. */
void replacing_begin(struct cell *c)
{
    if (c->sim.swarm.dead_at_end == 0 && c->sim.swarm.flip_every_ms == 0 &&
        (c->succession.is_on || often(&c->random, 50)))
        sim_after(&c->sim, 0, on_round, c, 0, 0, 0, NULL);
}
