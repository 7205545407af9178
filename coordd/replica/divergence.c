/* divergence.c - see divergence.h. */
#include "coordd/replica/divergence.h"

#include <string.h>

#include "coordd/replica/inner.h"
#include "coordd/replica/peer_codec.h"

enum {
    COMPARE_MS = 5000,         /* default of the configuration */
    TELL_AGAIN_MS = 500,       /* a message may get lost */
    TELLS_MAX = 20,            /* of one point */
    AGAIN_MS = 60 * 60 * 1000, /* so soon it must not happen twice */
    LINGER_MS = 3000,          /* before it stops, so that the others hear why */
};

static const char no_majority[] = "the members' states differ, and no majority of them agrees: all "
                                  "members stop; keep all data directories";

void divergence_init(struct replica_config *config)
{
    if (config->compare_ms == 0)
        config->compare_ms = COMPARE_MS;
    if (config->state_encoding == 0)
        config->state_encoding = STATE_ENCODING;
}

static bool same(const uint64_t a[2], const uint64_t b[2])
{
    return a[0] == b[0] && a[1] == b[1];
}

static const struct cell_config *list_of(const struct replica *r)
{
    return paxos_members_applied(r->paxos);
}

/* Its place in the applied list, or -1. */
static int place_of(const struct replica *r, uint32_t member)
{
    return cell_place(list_of(r), member);
}

static bool is_majority(const struct replica *r, uint32_t mask)
{
    return member_majority(mask, r->divergence.voters);
}

/* A place is free in at least one list before another member gets it. */
static void follow_list(struct replica *r)
{
    struct divergence *d = &r->divergence;
    uint32_t servers = cell_servers(list_of(r));

    d->voters = cell_mask(list_of(r), MEMBER_VOTER);
    d->alone = mask_count(servers) == 1;
    d->told_mask &= servers;
    d->copies_mask &= servers;
    d->others_mask &= servers;
}

bool divergence_found(const struct replica *r)
{
    return r->divergence.quarantined || r->divergence.halt != NULL;
}

/* A voter that joined after the verdict is trusted: all who were compared may be gone. */
bool divergence_trusts(const struct replica *r, uint32_t member)
{
    const struct divergence *d = &r->divergence;
    const struct cell_config *newest = replica_members(r);
    int place = cell_place(newest, member);

    if (!divergence_found(r))
        return true;
    if (d->halt != NULL || place < 0)
        return false;
    if (newest->members[place].joined_slot > d->wrong_at)
        return newest->members[place].role == MEMBER_VOTER;
    /* So is any voter, once none of the majority is left. */
    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if (member_in(d->trusted_mask & cell_servers(newest), i) &&
            newest->members[i].joined_slot <= d->wrong_at)
            return member_in(d->trusted_mask, place);
    return newest->members[place].role == MEMBER_VOTER;
}

/* ---- judging ---- */

struct verdict {
    uint32_t said_mask, agree_mask; /* those that said something; the most that said the same */
    bool differ, majority, hopeless;
    uint64_t hash[2]; /* of those who agree */
};

static struct verdict judge(const struct replica *r, const struct state_comparison *c)
{
    struct verdict v = {.said_mask = 0};
    uint32_t voters = r->divergence.voters;

    for (uint32_t i = 0; i < c->count; i++) {
        uint32_t mask = 0;

        for (uint32_t k = 0; k < c->count; k++) {
            int place = place_of(r, c->said[k].member);

            if (place >= 0 && same(c->said[i].hash, c->said[k].hash))
                mask |= 1u << (uint32_t)place;
        }
        v.said_mask |= mask;
        if (mask_count(mask & voters) > mask_count(v.agree_mask & voters)) {
            v.agree_mask = mask;
            memcpy(v.hash, c->said[i].hash, sizeof v.hash);
        }
    }
    v.differ = v.said_mask != v.agree_mask;
    v.majority = is_majority(r, v.agree_mask);
    v.hopeless = !is_majority(r, v.agree_mask | ~v.said_mask);
    return v;
}

/* What it told of its state; NULL: nothing, or of one that it has no more. */
static const uint64_t *told_hash(const struct replica *r, const struct state_comparison *c)
{
    for (uint32_t i = 0; i < c->count && c->slot > r->divergence.installed; i++)
        if (c->said[i].member == r->config.self)
            return c->said[i].hash;
    return NULL;
}

static const uint64_t *noted_hash(const struct replica *r, const struct state_comparison *c)
{
    const struct divergence *d = &r->divergence;

    for (uint32_t i = 0; i < DIVERGENCE_POINTS_MAX; i++)
        if (d->points[i].slot == c->slot)
            return d->points[i].hash;
    return NULL;
}

/* Nothing more is applied, and in a while this process ends. A leader tells the others
 * first that the entry is chosen, for without it they may not be enough to find out. */
static void stop(struct replica *r, const char *why)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_ROUND, .now_ns = r->now_ns};

    r->divergence.halt = why;
    if (paxos_role(r->paxos) == PAXOS_LEADER)
        paxos_step(r->paxos, &e, &r->owed);
    paxos_lose_state(r->paxos, &r->owed);
}

static void quarantine(struct replica *r, uint32_t trusted_mask)
{
    struct divergence *d = &r->divergence;

    if (d->last_ns != 0 && r->now_ns - d->last_ns < ms_to_ns(AGAIN_MS)) {
        stop(r, "this member's state differs from the majority's again, soon after it installed a "
                "snapshot: check its memory and its version");
        return;
    }
    d->quarantined = d->quarantine_due = true;
    d->marked = false;
    d->wrong_at = d->shown_at;
    d->trusted_mask = trusted_mask;
    paxos_lose_state(r->paxos, &r->owed);
}

static void agreed(struct divergence *d, uint64_t slot)
{
    d->compared = slot;
    if (slot > d->installed)
        d->copied = false;
}

/* A member that was restarted from a state behind the slot has no note, and goes by what
 * it told. One that told what the majority told, and has noted something else when its log
 * was replayed, runs a program now that does not do what the one before it did: how good its
 * state is the next comparison shows, in which all say what they have now. */
static void compare(struct replica *r, const struct state_comparison *c)
{
    struct divergence *d = &r->divergence;
    const uint64_t *noted = noted_hash(r, c), *told = told_hash(r, c);
    const uint64_t *own = noted != NULL ? noted : told;
    struct verdict v;

    if (c->encoding != r->config.state_encoding || c->slot < list_of(r)->voters_slot)
        return;
    v = judge(r, c);
    d->shown_at = c->slot;
    d->undecided = v.differ && !v.majority;
    d->others_mask = v.majority ? v.said_mask & ~v.agree_mask : 0;
    if (v.hopeless)
        stop(r, no_majority);
    if (!v.majority || own == NULL)
        return;
    if (same(own, v.hash))
        agreed(d, c->slot);
    else if (told != NULL && same(told, v.hash))
        d->replayed_at = c->slot;
    else
        quarantine(r, v.agree_mask);
}

/* ---- points ---- */

static void add_point(struct replica *r, uint64_t slot, bool fresh)
{
    struct divergence *d = &r->divergence;
    struct divergence_point *p = &d->points[0];
    int self = place_of(r, r->config.self);

    memmove(p + 1, p, (DIVERGENCE_POINTS_MAX - 1) * sizeof *p);
    p->slot = slot;
    p->fresh = fresh;
    state_hash(r->state, p->hash);
    d->told_mask = 0;
    if (self >= 0) { /* a newcomer may apply entries from before it joined */
        d->told_mask = 1u << (uint32_t)self;
        d->told[self][0] = p->hash[0];
        d->told[self][1] = p->hash[1];
    }
    d->copies_mask = d->copied ? d->told_mask : 0;
    d->tell_at_ns = r->now_ns;
    d->tells_left = TELLS_MAX;
    d->due_ns = r->now_ns + ms_to_ns((int64_t)r->config.compare_ms);
    d->changed = false;
}

void divergence_applied(struct replica *r, const struct log_entry *entry)
{
    struct divergence *d = &r->divergence;
    const struct state_comparison *c = &r->said.comparison;

    if (entry->kind != ENTRY_BATCH) {
        follow_list(r);
        d->changed = true;
        return;
    }
    if (!c->asked) {
        d->changed = true;
        return;
    }
    d->proposed_ballot = 0;
    follow_list(r);
    compare(r, c);
    if (d->halt == no_majority)
        d->verdict_slot = entry->slot;
    if (!divergence_found(r))
        add_point(r, entry->slot, d->changed || !c->alone);
}

void divergence_installed(struct replica *r, uint64_t slot)
{
    struct divergence *d = &r->divergence;

    if (d->quarantined)
        replica_note(r, NOTE_WARNING, slot,
                     "quarantine ended: this member has the state of the majority again");
    memset(d->points, 0, sizeof d->points);
    d->tells_left = d->told_mask = d->trusted_mask = 0;
    d->installed = slot;
    d->quarantined = d->quarantine_due = false;
    d->copied = d->changed = true;
}

void divergence_loaded(struct replica *r, const struct checkpoint_about *about)
{
    struct divergence *d = &r->divergence;

    d->installed = about->copied;
    d->copied = about->copied != 0;
    if (about->wrong_at == 0)
        return;
    d->quarantined = d->quarantine_due = d->marked = true;
    d->wrong_at = d->shown_at = about->wrong_at;
    d->trusted_mask = about->trusted_mask;
    paxos_lose_state(r->paxos, &r->owed);
}

uint64_t divergence_quarantined(const struct replica *r, uint32_t *ret_trusted_mask)
{
    *ret_trusted_mask = r->divergence.trusted_mask;
    return r->divergence.quarantined ? r->divergence.wrong_at : 0;
}

bool divergence_tells_quarantine(const struct replica *r)
{
    return r->divergence.quarantined && (!r->snapshots.checkpoint.marking ||
                                         r->snapshots.checkpoint.phase == CHECKPOINT_TAKEN_OVER);
}

bool divergence_owes_mark(const struct replica *r)
{
    return r->divergence.quarantined && !r->divergence.marked;
}

void divergence_marked(struct replica *r)
{
    r->divergence.marked = true;
}

uint64_t divergence_copied(const struct replica *r)
{
    return r->divergence.copied ? r->divergence.installed : 0;
}

/* ---- the leader ---- */

/* The members in `mask` that reported this hash. */
static uint32_t reporting(const struct divergence *d, uint32_t mask, const uint64_t hash[2])
{
    for (int i = 0; mask >> i != 0; i++)
        if (member_in(mask, i) && !same(d->told[i], hash))
            mask &= ~(1u << i);
    return mask;
}

static bool told_differ(const struct replica *r)
{
    const struct divergence *d = &r->divergence;

    return reporting(d, d->told_mask, d->points[0].hash) != d->told_mask;
}

/* The members whose hash is listed; divergence.h says when a copy's is. */
static uint32_t listed_mask(const struct replica *r)
{
    const struct divergence *d = &r->divergence;
    uint32_t copies = d->copies_mask & d->voters, originals = d->voters & ~copies;
    uint32_t listed = d->told_mask & ~copies, agreeing;

    if (copies == 0 || (d->voters & ~d->told_mask) != 0)
        return listed;
    if (reporting(d, d->voters, d->points[0].hash) == d->voters)
        return d->told_mask;
    if (list_of(r)->configuration == 0)
        return listed;
    if (originals == 0)
        return d->told_mask;
    agreeing = reporting(d, d->voters, d->told[cell_next_by_id(list_of(r), originals, 0)]);
    return (originals & ~agreeing) == 0 ? listed | agreeing : listed;
}

/* A member that has applied the entry has its own verdict. */
static void hear_verdict(struct replica *r, const struct message *m)
{
    if (r->divergence.halt != NULL || m->number != r->config.state_encoding ||
        m->first_slot <= paxos_applied(r->paxos))
        return;
    r->divergence.shown_at = m->first_slot;
    stop(r, no_majority);
}

/* If states differ it is worth waiting for all. */
void divergence_message(struct replica *r, uint32_t from, const struct message *m)
{
    struct divergence *d = &r->divergence;
    int place = place_of(r, from);

    if (m->no_majority) {
        hear_verdict(r, m);
        return;
    }
    if (place < 0 || m->number != r->config.state_encoding || m->first_slot != d->points[0].slot ||
        (d->told_mask >> (uint32_t)place & 1) != 0)
        return; /* of another point; who tells too early tells again */
    d->told_mask |= 1u << (uint32_t)place;
    d->copies_mask |= m->copied ? 1u << (uint32_t)place : 0;
    memcpy(d->told[place], m->hash, sizeof m->hash);
    if (!told_differ(r))
        return;
    if ((d->voters & ~listed_mask(r)) == 0)
        d->due_ns = ns_min(d->due_ns, r->now_ns);
    else
        d->due_ns = ns_max(d->due_ns, r->now_ns + ms_to_ns((int64_t)r->config.compare_ms));
}

/* What was told is worth saying. */
static bool can_compare(const struct replica *r)
{
    return is_majority(r, listed_mask(r)) &&
           r->divergence.points[0].slot >= list_of(r)->voters_slot;
}

/* Something happened since the last point; or before it, and nobody said yet what
 * became of it; or it is known that states differ, and not yet whose is wrong. */
static bool is_wanted(const struct replica *r)
{
    const struct divergence *d = &r->divergence;

    return !d->alone && !r->service.handing_over &&
           d->proposed_ballot != r->service.leading_ballot &&
           (d->changed || ((d->points[0].fresh || told_differ(r)) && can_compare(r)));
}

/* The member with the lowest id above `after` among those whose word counts, by place; or -1. */
static int next_listed(const struct replica *r, uint32_t after)
{
    return cell_next_by_id(list_of(r), listed_mask(r), after);
}

void divergence_tick(struct replica *r)
{
    struct divergence *d = &r->divergence;
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__CompareStates states = COORD__V1__COMPARE_STATES__INIT;
    Coord__V1__MemberHash hashes[REPLICA_MEMBERS_MAX], *pointers[REPLICA_MEMBERS_MAX];
    uint8_t bytes[REPLICA_MEMBERS_MAX][STATE_HASH_BYTES];

    if (r->now_ns < d->due_ns || !is_wanted(r))
        return;
    states.hashes = pointers;
    states.encoding = r->config.state_encoding;
    if (can_compare(r)) {
        states.slot = d->points[0].slot;
    } else if (list_of(r)->configuration != 0 && told_differ(r)) {
        d->undecided = true;
        d->shown_at = d->points[0].slot;
    }
    for (int i = next_listed(r, 0); i >= 0 && states.slot != 0;
         i = next_listed(r, list_of(r)->members[i].id)) {
        size_t n = states.n_hashes++;

        coord__v1__member_hash__init(&hashes[n]);
        state_hash_put(d->told[i], bytes[n]);
        hashes[n].member = list_of(r)->members[i].id;
        hashes[n].hash.data = bytes[n];
        hashes[n].hash.len = STATE_HASH_BYTES;
        pointers[n] = &hashes[n];
    }
    command.op_case = COORD__V1__COMMAND__OP_COMPARE_STATES;
    command.compare_states = &states;
    if (service_queue_own(&r->service, &command)) /* else in a later step */
        d->proposed_ballot = r->service.leading_ballot;
}

/* ---- everybody, in each step ---- */

static void send_to(struct replica *r, uint32_t member, const struct message *m)
{
    struct effect *e = effects_add(r->out, EFFECT_SEND_PEER);

    e->peer = member;
    e->bytes = peer_encode(&r->config, m);
}

/* Nobody leads after the verdict, so a member that missed the entry would never get it. */
static void tell_verdict(struct replica *r)
{
    struct divergence *d = &r->divergence;
    const struct cell_config *list = list_of(r);
    const struct message m = {.kind = MESSAGE_STATE_HASH,
                              .first_slot = d->verdict_slot,
                              .number = r->config.state_encoding,
                              .no_majority = true};

    d->tell_at_ns = r->now_ns + ms_to_ns(TELL_AGAIN_MS);
    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if (member_in(cell_servers(list), i) && list->members[i].id != r->config.self)
            send_to(r, list->members[i].id, &m);
}

static void tell_leader(struct replica *r)
{
    struct divergence *d = &r->divergence;
    struct message m = {.kind = MESSAGE_STATE_HASH,
                        .first_slot = d->points[0].slot,
                        .number = r->config.state_encoding,
                        .copied = d->copied};
    uint32_t leader = paxos_leader(r->paxos);

    if (d->tells_left == 0 || r->now_ns < d->tell_at_ns || leader == 0 || leader == r->config.self)
        return;
    d->tells_left--;
    d->tell_at_ns = r->now_ns + ms_to_ns(TELL_AGAIN_MS);
    memcpy(m.hash, d->points[0].hash, sizeof m.hash);
    send_to(r, leader, &m);
}

static void warn(struct replica *r)
{
    struct divergence *d = &r->divergence;

    if (d->undecided)
        replica_note(r, NOTE_WARNING, d->shown_at,
                     "the members' states differ at this slot, and too few members reported a hash "
                     "to determine which is correct");
    for (uint32_t i = 0; d->others_mask >> i != 0; i++)
        if ((d->others_mask >> i & 1) != 0 && list_of(r)->members[i].id != r->config.self)
            replica_note(r, NOTE_PEER, list_of(r)->members[i].id,
                         "this peer's state differs from the majority's; it is quarantined");
    if (d->replayed_at != 0)
        replica_note(r, NOTE_WARNING, d->replayed_at,
                     "replaying the log gave a different state at this slot than this member and "
                     "the majority had, perhaps after a version change; the mismatch is ignored");
    d->undecided = false;
    d->others_mask = 0;
    d->replayed_at = 0;
}

/* No checkpoint may be of a slot behind the comparison: what it showed must be found
 * again after a start. And this state is nothing to give away. */
static void withdraw(struct replica *r)
{
    r->divergence.tells_left = 0;
    saving_withdraw(r);
}

static void begin_stop(struct replica *r)
{
    r->divergence.halt_at_ns = r->now_ns + ms_to_ns(LINGER_MS);
    replica_note(r, NOTE_WARNING, r->divergence.shown_at, r->divergence.halt);
    withdraw(r);
}

static void linger(struct replica *r)
{
    struct divergence *d = &r->divergence;

    if (d->halt_at_ns == 0)
        begin_stop(r);
    if (d->verdict_slot != 0 && r->now_ns >= d->tell_at_ns)
        tell_verdict(r);
    if (r->now_ns >= d->halt_at_ns)
        effect_say(effects_add(r->out, EFFECT_HALT), d->halt);
}

static void begin_quarantine(struct replica *r)
{
    struct divergence *d = &r->divergence;

    d->quarantine_due = false;
    d->last_ns = r->now_ns;
    replica_note(r, NOTE_WARNING, d->shown_at,
                 "this member's state at this slot differs from the majority's: quarantined until "
                 "it installs a snapshot from another member");
    withdraw(r);
}

void divergence_step(struct replica *r)
{
    struct divergence *d = &r->divergence;

    warn(r);
    if (d->halt != NULL)
        linger(r);
    if (d->quarantine_due)
        begin_quarantine(r);
    tell_leader(r);
}

int64_t divergence_wake_at(const struct replica *r)
{
    const struct divergence *d = &r->divergence;
    int64_t at = NEVER_NS;
    uint32_t leader = paxos_leader(r->paxos);

    if (d->halt != NULL)
        at = ns_max(ns_min(d->halt_at_ns, d->verdict_slot != 0 ? d->tell_at_ns : at), r->now_ns);
    if (d->tells_left > 0 && leader != 0 && leader != r->config.self)
        at = d->tell_at_ns;
    if (r->service.leading && is_wanted(r))
        at = ns_min(at, ns_max(d->due_ns, r->now_ns + ms_to_ns(1)));
    return at;
}
