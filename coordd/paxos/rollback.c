/* rollback.c - see rollback.h. */
#include "coordd/paxos/rollback.h"

#include <string.h>

#include "coordd/paxos/core.h"

enum { ROW_BYTES = 24 };

static bool is_before(struct position a, struct position b)
{
    return a.ballot < b.ballot || (a.ballot == b.ballot && a.slot < b.slot);
}

/* ---- the table ---- */

static bool decode(struct slice bytes, struct rollback_table *table, uint32_t *ret_hold)
{
    struct reader r = reader_of(bytes);
    uint8_t verdict = reader_u8(&r);

    *table = (struct rollback_table){.verdict = (enum rollback_verdict)verdict};
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX && r.left >= ROW_BYTES; i++) {
        table->incarnations[i] = reader_u64(&r);
        table->positions[i].ballot = reader_u64(&r);
        table->positions[i].slot = reader_u64(&r);
    }
    *ret_hold = r.left == 0 ? 0 : reader_u32(&r);
    return reader_done(&r) && bytes.length > ROW_BYTES && verdict <= ROLLBACK_OUTDATED;
}

void rollback_put_hold(struct buffer *table, uint32_t level)
{
    buffer_put_u8(table, ROLLBACK_CURRENT);
    memset(buffer_extend(table, ROW_BYTES), 0, ROW_BYTES);
    buffer_put_u32(table, level);
}

bool rollback_names_peer(struct slice bytes, uint64_t own_incarnation)
{
    struct rollback_table table;
    uint32_t hold;

    if (!decode(bytes, &table, &hold))
        return false;
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++)
        if (table.incarnations[i] != 0 && table.incarnations[i] != own_incarnation)
            return true;
    return false;
}

struct blob *paxos_positions(const struct paxos *p)
{
    const struct rollback_table *table = &p->rollback.table;
    struct buffer b = BUFFER_INIT;
    struct blob *bytes;

    buffer_put_u8(&b, (uint8_t)table->verdict);
    for (uint32_t i = 0; i < p->membership.places; i++) {
        buffer_put_u64(&b, table->incarnations[i]);
        buffer_put_u64(&b, table->positions[i].ballot);
        buffer_put_u64(&b, table->positions[i].slot);
    }
    if (p->hellos.hold != 0)
        buffer_put_u32(&b, p->hellos.hold);
    bytes = blob_copy(buffer_slice(&b));
    buffer_release(&b);
    return bytes;
}

/* Raises a member's position in the table, and returns true if the table has changed. It ignores a
 * directory that is not bound yet, because that may still be replaced. */
static bool record(struct paxos *p, uint32_t index, struct position position)
{
    struct rollback_table *table = &p->rollback.table;

    if (p->membership.bound[index] == 0 ||
        (table->incarnations[index] == p->membership.bound[index] &&
         !is_before(table->positions[index], position)))
        return false;
    table->incarnations[index] = p->membership.bound[index];
    table->positions[index] = position;
    return true;
}

void rollback_clear_place(struct paxos *p, uint32_t place)
{
    p->rollback.heard_mask &= ~(1u << place);
    p->rollback.copies_mask &= ~(1u << place);
}

static void record_self(struct paxos *p)
{
    const struct acceptor *a = &p->acceptor;
    uint64_t held = acceptor_held_durable(a);

    if (acceptor_promise_durable(a))
        (void)record(p, p->membership.self,
                     (struct position){a->promised, acceptor_logged(a, held) ? held : 0});
}

static void send_table(struct paxos *p, uint32_t to_mask, struct paxos_effects *out)
{
    p->rollback.untold_mask &= ~to_mask;
    if (to_mask != 0)
        paxos_effects_send(out, to_mask, MESSAGE_POSITIONS)->positions = paxos_positions(p);
}

/* ---- the verdict on this member ---- */

/* Returns the highest position that this directory's log and promise account for. */
static struct position own_position(const struct paxos *p)
{
    const struct acceptor *a = &p->acceptor;
    uint64_t slot = a->log.last;

    while (slot > a->chosen && log_get(&a->log, slot)->ballot < a->promised)
        slot--;
    /* A damaged log is a known loss, which a snapshot repairs. */
    return (struct position){a->promised, slot > p->mute_through ? slot : p->mute_through};
}

static void halt(struct paxos *p, struct paxos_effects *out)
{
    p->rollback.table.verdict = ROLLBACK_OUTDATED;
    become_follower(p, out);
    send_table(p, p->up_mask, out);
    out->save_positions = true;
    out->halt = "this data directory is an old copy (a snapshot, backup or clone) and lacks "
                "votes that the member has cast: leave it down and run `coordctl member replace`, "
                "or give a seat an empty directory";
}

static void check_self(struct paxos *p, const struct rollback_table *table,
                       struct paxos_effects *out)
{
    struct rollback *r = &p->rollback;
    struct position known = table->positions[p->membership.self];

    if (table->incarnations[p->membership.self] != p->config.incarnation ||
        !is_before(known.ballot < r->first_promise ? r->before_first_promise : own_position(p),
                   known))
        return;
    if (p->barrier <= known.ballot) {
        halt(p, out);
    } else if (!r->late_told) {
        /* A later leader has settled those slots. Halting would undo nothing, and would take a
         * vote from the majority that agrees on the state. */
        r->late_told = true;
        paxos_effects_note(out, PAXOS_NOTE_ROLLBACK_LATE, p->config.self);
    }
}

/* True if all other voters have been heard, or if every quorum includes a peer that has been heard
 * and is not a copy. A copy may have forgotten the same votes as this member. */
static bool heard_enough(const struct paxos *p)
{
    const struct membership *m = &p->membership;
    struct quorums quorums = membership_quorums(m, &m->list);
    uint32_t unheard = (quorums.voters | 1u << m->self) & ~p->rollback.heard_mask;
    uint32_t rest = unheard | p->rollback.copies_mask;

    return unheard == 1u << m->self ||
           (!quorum_accepted(&quorums, rest) && !quorum_prepared(&quorums, rest));
}

/* True if this member is the only voter, and has not heard all its spares. No other voter knows its
 * votes. Its spares do, and they may have become voters since the copy was made. */
static bool awaits_spares(const struct paxos *p)
{
    const struct membership *m = &p->membership;

    return cell_mask(&m->list, MEMBER_VOTER) == 1u << m->self &&
           (membership_others(m) & ~p->rollback.heard_mask) != 0;
}

void paxos_load_positions(struct paxos *p, struct slice bytes, bool copied)
{
    struct rollback_table table;
    uint32_t hold;

    if (decode(bytes, &table, &hold)) {
        p->rollback.table = table;
        p->hellos.hold = hold;
    }
    if (copied && rollback_may_vote(p) && (!heard_enough(p) || awaits_spares(p)))
        p->rollback.table.verdict = ROLLBACK_UNCONFIRMED;
}

void rollback_start(struct paxos *p, struct paxos_effects *out)
{
    struct rollback *r = &p->rollback;

    if (r->table.verdict == ROLLBACK_OUTDATED)
        halt(p, out);
    else
        check_self(p, &r->table, out); /* log.db may be older than the table */
    if (r->table.verdict == ROLLBACK_UNCONFIRMED)
        paxos_effects_note(out, PAXOS_NOTE_COPY, p->config.self);
}

void rollback_before_promise(struct paxos *p, uint64_t ballot)
{
    if (p->rollback.first_promise != 0)
        return;
    p->rollback.first_promise = ballot;
    p->rollback.before_first_promise = own_position(p);
}

/* ---- what peers say ---- */

void rollback_on_link(struct paxos *p, uint32_t peer, bool up, struct paxos_effects *out)
{
    bool empty = rollback_may_vote(p);

    p->rollback.heard_mask &= ~(1u << peer);
    p->rollback.leader_heard = false;
    if (!up)
        return;
    for (uint32_t i = 0; i < p->membership.places; i++)
        empty &= p->rollback.table.incarnations[i] == 0;
    if (!empty)
        send_table(p, 1u << peer, out);
    if (p->rollback.table.verdict == ROLLBACK_UNCONFIRMED)
        (void)paxos_effects_send(out, 1u << peer, MESSAGE_PROBE);
}

void rollback_on_positions(struct paxos *p, uint32_t from, const struct message *m,
                           struct paxos_effects *out)
{
    struct rollback_table table;
    uint32_t hold;

    if (p->rollback.table.verdict == ROLLBACK_OUTDATED ||
        !decode(blob_slice(m->positions), &table, &hold))
        return;
    if (table.verdict == ROLLBACK_OUTDATED)
        paxos_effects_note(out, PAXOS_NOTE_ROLLBACK, p->membership.ids[from]);
    if (table.verdict == ROLLBACK_CURRENT)
        p->rollback.copies_mask &= ~(1u << from);
    else
        p->rollback.copies_mask |= 1u << from;
    check_self(p, &table, out);
    for (uint32_t i = 0; i < p->membership.places; i++) {
        if (table.incarnations[i] != p->membership.bound[i] || !record(p, i, table.positions[i]))
            continue;
        out->save_positions = true;
        if (i != from)
            p->rollback.untold_mask |= 1u << i;
    }
}

/* Records that the peer has been heard. Any consensus message counts, because a peer that has a
 * table sends it on each link right after its Hello. */
void rollback_on_heard(struct paxos *p, uint32_t from, const struct message *m)
{
    p->rollback.heard_mask |= 1u << from;
    p->rollback.leader_heard |= m->kind == MESSAGE_ACCEPT;
}

/* Returns how long a copy waits before it votes. A running original takes its links back within
 * ROLLBACK_CONFIRM_MS. If the peers can elect a leader without the copy, they get time for that,
 * because their logs may hold votes that their tables lack. */
static int64_t confirm_delay_ms(const struct paxos *p)
{
    const struct rollback *r = &p->rollback;

    if (awaits_spares(p))
        return ROLLBACK_ELECTION_MS; /* a dead spare must not stop the cell for good */
    if (r->leader_heard ||
        !quorum_prepared(&p->membership.quorums, r->heard_mask & ~r->copies_mask))
        return ROLLBACK_CONFIRM_MS;
    return (int64_t)p->config.lease_ms + ROLLBACK_ELECTION_MS;
}

static void confirm(struct paxos *p, struct paxos_effects *out)
{
    struct rollback *r = &p->rollback;

    if (r->table.verdict != ROLLBACK_UNCONFIRMED || !heard_enough(p)) {
        r->confirm_at_ns = NEVER_NS;
        return;
    }
    r->confirm_at_ns = ns_min(r->confirm_at_ns, p->now_ns + ms_to_ns(confirm_delay_ms(p)));
    if (p->now_ns < r->confirm_at_ns)
        return;
    r->confirm_at_ns = NEVER_NS;
    r->table.verdict = ROLLBACK_CURRENT;
    send_table(p, p->up_mask, out);
    out->save_positions = true;
    paxos_effects_note(out, PAXOS_NOTE_COPY_CONFIRMED, p->config.self);
}

void rollback_on_promised(struct paxos *p, uint32_t from, uint64_t ballot,
                          struct paxos_effects *out)
{
    out->save_positions |= record(p, from, (struct position){.ballot = ballot});
}

void rollback_on_accepted(struct paxos *p, uint32_t from, const struct message *m)
{
    /* Below the barrier, a follower may hold rows of older ballots. */
    bool logged = !m->unlogged && m->held >= p->leader.barrier_slot;

    if (record(p, from, (struct position){m->ballot, logged ? m->held : 0}))
        rollback_share_soon(p);
}

/* ---- sharing ---- */

void rollback_share_soon(struct paxos *p)
{
    struct rollback *r = &p->rollback;

    if (r->share_at_ns == NEVER_NS && p->membership.founded_slot != 0 &&
        membership_others(&p->membership) != 0)
        r->share_at_ns = ns_max(p->now_ns + ms_to_ns(ROLLBACK_SHARE_DELAY_MS),
                                r->shared_ns + ms_to_ns(ROLLBACK_SHARE_EVERY_MS));
}

static void broadcast(struct paxos *p, struct paxos_effects *out)
{
    p->rollback.share_at_ns = NEVER_NS;
    record_self(p);
    send_table(p, p->up_mask, out);
    out->save_positions = true;
}

void rollback_share(struct paxos *p, struct paxos_effects *out)
{
    struct rollback *r = &p->rollback;

    if (r->share_at_ns == NEVER_NS)
        return;
    r->shared_ns = p->now_ns;
    broadcast(p, out);
}

/* The positions of the first write after a pause are shared before the client is answered. Even a
 * very old copy of a directory may lack only that write. */
void rollback_on_chosen(struct paxos *p, struct paxos_effects *out)
{
    struct rollback *r = &p->rollback;

    if (p->now_ns - r->chosen_ns >= ms_to_ns(ROLLBACK_PAUSE_MS) && r->share_at_ns != NEVER_NS)
        broadcast(p, out);
    r->chosen_ns = p->now_ns;
}

/* Confirms a copy, and sends the tables that are due. The members in `untold_mask` wait while this
 * member follows a leader. That is early enough, because its Prepare or Promise waits for the disk,
 * and so leaves in a later step. */
void rollback_tick(struct paxos *p, struct paxos_effects *out)
{
    uint32_t untold = p->rollback.untold_mask & p->up_mask;

    if (!rollback_may_vote(p))
        confirm(p, out);
    if (p->now_ns >= p->rollback.share_at_ns)
        rollback_share(p, out);
    else if (untold != 0 && !paxos_follows(p, p->now_ns))
        send_table(p, untold, out);
}
