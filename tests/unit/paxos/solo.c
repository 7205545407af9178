/* solo.c - see solo.h. */
#include "tests/unit/paxos/solo.h"

#include <CUnit/CUnit.h>

#include "libcoord/base/check.h"

enum { SETTLE_MS = 120, FIRST_ROUND = 1000 };

struct solo solo;

static void forget_letters(void)
{
    struct cluster *c = solo.cluster;

    while (c->letters_count > 0)
        message_release(&c->letters[--c->letters_count].message);
}

static void begin(struct cluster *c, int leader)
{
    int first = leader_of(c);

    cluster_run(c, SETTLE_MS);
    if (first != leader)
        cluster_step(
            c, first,
            &(struct paxos_event){.kind = PAXOS_EVENT_HAND_OVER, .from = (uint32_t)leader + 1});
    CU_ASSERT_EQUAL_FATAL(leader_of(c), leader);
    cluster_run(c, SETTLE_MS);
    solo = (struct solo){.cluster = c,
                         .machine = &c->machines[SELF],
                         .ballot = paxos_ballot(c->machines[leader].paxos),
                         .chosen = paxos_chosen(c->machines[leader].paxos),
                         .round = FIRST_ROUND};
    CU_ASSERT_EQUAL_FATAL(paxos_applied(solo_core()), solo.chosen);
    for (int i = 0; i < c->count; i++)
        c->machines[i].paused = i != SELF;
    forget_letters();
}

void solo_follow(struct cluster *c)
{
    begin(c, PEER);
}

void solo_lead(struct cluster *c)
{
    begin(c, SELF);
}

void solo_end(void)
{
    cluster_free(solo.cluster);
}

struct paxos *solo_core(void)
{
    return solo.machine->paxos;
}

/* ---- what the member is told ---- */

void solo_step(struct paxos_event e)
{
    forget_letters();
    cluster_step(solo.cluster, SELF, &e);
}

void solo_say(int from, struct message m)
{
    forget_letters();
    cluster_feed(solo.cluster, from, SELF, &m);
    message_release(&m);
}

void solo_run(int ms)
{
    forget_letters();
    cluster_run(solo.cluster, ms);
}

static void feed_hello(int from, uint32_t level, uint32_t stored, const struct cell_config *list)
{
    struct buffer b = BUFFER_INIT, encoded = BUFFER_INIT;

    if (list != NULL)
        cell_encode(list, &encoded);
    buffer_put_u32(&b, level);
    buffer_put_u32(&b, stored);
    buffer_put_u32(&b, 0); /* no hold */
    buffer_put_u8(&b, !solo.hellos_lack_state);
    buffer_put_u8(&b, 0); /* wants no answer */
    buffer_put_slice(&b, buffer_slice(&encoded));
    struct message m = {.kind = MESSAGE_HELLO, .hello = blob_copy(buffer_slice(&b))};
    cluster_feed(solo.cluster, from, SELF, &m);
    message_release(&m);
    buffer_release(&encoded);
    buffer_release(&b);
}

/* A server ignores a peer that has not greeted it on this link (HE1). */
static void greet(int peer)
{
    const struct machine *m = &solo.cluster->machines[peer];

    feed_hello(peer, m->level, paxos_level_stored(m->paxos), paxos_members(m->paxos));
}

void solo_link_silently(int peer, bool up)
{
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_LINK, .from = (uint32_t)peer + 1, .up = up});
}

void solo_link(int peer, bool up)
{
    solo_link_silently(peer, up);
    if (up)
        greet(peer);
}

void solo_restart(void)
{
    cluster_crash(solo.cluster, SELF);
    cluster_start(solo.cluster, SELF);
    for (int i = 0; i < solo.cluster->count; i++)
        if (i != SELF && solo.cluster->machines[i].paxos != NULL)
            greet(i);
    forget_letters();
}

uint64_t solo_stand(void)
{
    solo_say(PEER, (struct message){
                       .kind = MESSAGE_RELINQUISH, .ballot = solo.ballot, .number = SELF + 1});
    solo_run(1);
    return solo_expect(PEER, MESSAGE_PREPARE)->ballot;
}

void solo_hello(int from, uint32_t level, uint32_t stored, const struct cell_config *list)
{
    forget_letters();
    feed_hello(from, level, stored, list);
}

void solo_acknowledge(int from)
{
    solo_run(1);
    solo_say(from, (struct message){.kind = MESSAGE_ACCEPTED,
                                    .ballot = paxos_ballot(solo_core()),
                                    .held = paxos_last_slot(solo_core()),
                                    .round = paxos_round(solo_core()),
                                    .granted = true});
}

/* ---- what it says ---- */

const struct message *solo_sent(int to, enum message_kind kind)
{
    for (int k = solo.cluster->letters_count; k-- > 0;) {
        const struct letter *l = &solo.cluster->letters[k];

        if (l->from == SELF && l->to == to && l->message.kind == kind)
            return &l->message;
    }
    return NULL;
}

const struct message *solo_expect(int to, enum message_kind kind)
{
    CU_ASSERT_PTR_NOT_NULL_FATAL(solo_sent(to, kind));
    return solo_sent(to, kind);
}

struct member_record solo_record(void)
{
    struct member_record record = {.level = LEVEL_FIRST};

    if (solo.machine->record != NULL)
        CHECK(member_record_decode(blob_slice(solo.machine->record), &record));
    return record;
}

/* ---- messages ---- */

uint64_t solo_ballot(int machine, uint64_t rounds)
{
    return ballot_make(ballot_round(solo.ballot) + rounds, (uint32_t)machine + 1);
}

struct message solo_accept(void)
{
    return (struct message){.kind = MESSAGE_ACCEPT,
                            .ballot = solo.ballot,
                            .previous_slot = solo.chosen,
                            .chosen = solo.chosen,
                            .round = ++solo.round,
                            .healthy = true,
                            .lease_ms = PAXOS_LEASE_MS_DEFAULT};
}

static struct message with_entry(struct message m, struct log_entry entry, struct slice value)
{
    entry.value = blob_copy(value);
    CHECK(message_add(&m, &entry));
    blob_unref(entry.value);
    return m;
}

struct message with_value(struct message m, uint64_t slot, uint64_t ballot, const char *text)
{
    return with_entry(m, (struct log_entry){.slot = slot, .ballot = ballot, .kind = ENTRY_BATCH},
                      slice_of_string(text));
}

struct message with_list(struct message m, uint64_t slot, uint64_t ballot,
                         const struct cell_config *list)
{
    struct buffer b = BUFFER_INIT;

    cell_encode(list, &b);
    m = with_entry(m, (struct log_entry){.slot = slot, .ballot = ballot, .kind = ENTRY_MEMBERS},
                   buffer_slice(&b));
    buffer_release(&b);
    return m;
}

struct cell_config solo_next_list(uint64_t voters_slot)
{
    struct cell_config list = *paxos_members(solo_core());

    list.version++;
    if (voters_slot != 0) {
        list.configuration++;
        list.voters_slot = voters_slot;
        list.members[OTHER].role = MEMBER_LEAVING;
    }
    return list;
}
