/* cluster.c - see cluster.h. */
#include "tests/unit/paxos/cluster.h"

#include <CUnit/CUnit.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/base/units.h"

static uint64_t hash_of(uint32_t kind, struct slice value)
{
    return hash_bytes(kind, value);
}

/* ---- the world's side of a step ---- */

static void write_down(struct machine *m, struct paxos_persist *p)
{
    if (p->kind == PAXOS_PERSIST_PROMISE) {
        m->promised = p->ballot;
    } else if (p->kind == PAXOS_PERSIST_LEASE) {
        m->longest_lease_ms = p->lease_ms;
    } else if (p->kind == PAXOS_PERSIST_FLOOR) {
        m->floor = p->floor;
    } else if (p->kind == PAXOS_PERSIST_RECORD) {
        blob_unref(m->record);
        m->record = p->entry.value;
    } else {
        struct log_entry *at = &m->log[p->entry.slot - 1];

        CHECK(p->entry.slot <= CLUSTER_TAKEN_MAX);
        blob_unref(at->value);
        *at = p->entry;
    }
}

void cluster_sync(struct cluster *c, int i)
{
    struct machine *m = &c->machines[i];
    struct paxos_event e = {.kind = PAXOS_EVENT_PERSISTED};

    if (m->waiting_count == 0 || m->paxos == NULL)
        return;
    if (m->disk_full) {
        e.kind = PAXOS_EVENT_FULL;
        e.sequence = m->waiting[0].sequence;
        for (int k = 0; k < m->waiting_count; k++)
            blob_unref(m->waiting[k].entry.value);
        m->waiting_count = 0;
        cluster_step(c, i, &e);
        return;
    }
    for (int k = 0; k < m->waiting_count; k++)
        write_down(m, &m->waiting[k]);
    e.sequence = m->waiting[m->waiting_count - 1].sequence;
    m->waiting_count = 0;
    cluster_step(c, i, &e);
}

static void take_chosen(struct cluster *c, int i, struct paxos_effects *out)
{
    struct machine *m = &c->machines[i];
    const struct log_entry *entry;

    while ((entry = paxos_next_chosen(m->paxos, out)) != NULL) {
        uint64_t hash = hash_of(entry->kind, blob_slice(entry->value));

        CHECK(entry->slot == m->applied_count + 1 && entry->slot <= CLUSTER_TAKEN_MAX);
        m->applied_hash[m->applied_count++] = hash;
        /* One value for each slot, whoever applies it. */
        for (int k = 0; k < c->count; k++)
            if (c->machines[k].applied_count >= entry->slot)
                CU_ASSERT_EQUAL_FATAL(c->machines[k].applied_hash[entry->slot - 1], hash);
    }
}

/* The codec sends only the first slot of these messages, and numbers the entries from there. */
static void check_send(const struct paxos_send *send)
{
    const struct message *m = &send->message;
    uint64_t first = m->kind == MESSAGE_ACCEPT ? m->previous_slot + 1 : m->first_slot;

    CU_ASSERT_EQUAL_FATAL(send->to_mask >> PAXOS_MEMBERS_MAX, 0);
    if (m->kind != MESSAGE_ACCEPT && m->kind != MESSAGE_FETCHED)
        return;
    for (uint32_t n = 0; n < m->entries_count; n++)
        CU_ASSERT_EQUAL_FATAL(m->entries[n].slot, first + n);
}

static void carry_out(struct cluster *c, int i, struct paxos_effects *out)
{
    struct machine *m = &c->machines[i];

    if (out->halt != NULL)
        m->halted = out->halt;
    m->members_changed |= out->members_changed;
    for (uint32_t k = 0; k < out->notes_count; k++)
        m->notes_mask |= UINT64_C(1) << out->notes[k].kind;
    if (out->save_positions) {
        blob_unref(m->positions);
        m->positions = paxos_positions(m->paxos);
        m->copied = false;
    }
    for (uint32_t k = 0; k < out->persists_count; k++) {
        CHECK(m->waiting_count < CLUSTER_QUEUE_MAX);
        m->waiting[m->waiting_count++] = out->persists[k];
        out->persists[k].entry.value = NULL;
    }
    for (uint32_t k = 0; k < out->sends_count; k++) {
        check_send(&out->sends[k]);
        for (int to = 0; to < c->count; to++) {
            struct letter *l = &c->letters[c->letters_count];
            const struct message *sent = &out->sends[k].message;

            if ((out->sends[k].to_mask >> to & 1) == 0 && out->sends[k].to_id != (uint32_t)to + 1)
                continue;
            CHECK(c->letters_count < CLUSTER_QUEUE_MAX);
            l->from = i;
            l->to = to;
            l->due_ns = c->now_ns + c->delay_ms * NS_PER_MS;
            l->message = *sent;
            l->message.entries = NULL;
            l->message.entries_count = 0;
            if (sent->positions != NULL)
                blob_ref(sent->positions);
            if (sent->hello != NULL)
                blob_ref(sent->hello);
            for (uint32_t n = 0; n < sent->entries_count; n++)
                CHECK(message_add(&l->message, &sent->entries[n]));
            c->letters_count++;
        }
    }
}

void cluster_read(struct cluster *c, int i, struct paxos_read read)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_LOG_READ, .token = read.token};

    CU_ASSERT_TRUE_FATAL(read.first_slot > 0 && read.first_slot <= read.last_slot &&
                         read.bytes_max > 0);
    e.entries = &c->machines[i].log[read.first_slot - 1];
    e.entries_count = (uint32_t)(read.last_slot - read.first_slot + 1);
    cluster_step(c, i, &e);
}

static void answer_reads(struct cluster *c, int i, const struct paxos_effects *out)
{
    for (uint32_t k = 0; k < out->reads_count; k++) {
        c->machines[i].last_read = out->reads[k];
        if (!c->machines[i].reads_stuck)
            cluster_read(c, i, out->reads[k]);
    }
}

void cluster_step(struct cluster *c, int i, struct paxos_event *e)
{
    struct machine *m = &c->machines[i];
    struct paxos_effects out;

    if (m->paxos == NULL)
        return;
    paxos_effects_init(&out);
    e->now_ns = c->now_ns;
    paxos_step(m->paxos, e, &out);
    take_chosen(c, i, &out);
    CU_ASSERT_PTR_NULL_FATAL(paxos_check(m->paxos));
    carry_out(c, i, &out);
    answer_reads(c, i, &out);
    paxos_effects_release(&out);
}

/* ---- machines ---- */

static void links(struct cluster *c, int i, int other, bool up)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_LINK, .from = (uint32_t)other + 1, .up = up};

    cluster_step(c, i, &e);
}

void cluster_start(struct cluster *c, int i)
{
    struct machine *m = &c->machines[i];
    struct paxos_config config = {.members_count = (uint32_t)c->founders,
                                  .trusts_clocks = true,
                                  .level = m->level,
                                  .level_oldest = m->level_oldest,
                                  .floor = m->floor,
                                  .self = (uint32_t)i + 1,
                                  .incarnation = m->incarnation,
                                  .seed = (uint64_t)i + 77,
                                  .state_bytes_max = m->state_bytes_max,
                                  .aligns_heartbeats = m->aligns_heartbeats,
                                  .promised = m->promised,
                                  .longest_lease_ms = m->longest_lease_ms};
    struct paxos_event e = {.kind = PAXOS_EVENT_TIME};
    struct paxos_effects out;
    const char *why;

    for (int k = 0; k < c->count; k++)
        config.ids[k] = (uint32_t)k + 1;
    if (m->record != NULL)
        config.record = blob_slice(m->record);
    if (c->configure != NULL)
        c->configure(&config);
    CHECK(paxos_new(&config, &m->paxos, &why) == ERR_OK);
    paxos_effects_init(&out);
    if (m->floor != 0 && m->membership.length > 0)
        CHECK(paxos_load_checkpoint(m->paxos, m->floor, buffer_slice(&m->membership), &why) ==
              ERR_OK);
    m->applied_count = m->floor;
    for (uint64_t slot = m->floor;
         slot < CLUSTER_TAKEN_MAX && m->log[slot].value != NULL && !config.log_damaged; slot++) {
        CHECK(paxos_load(m->paxos, &m->log[slot]) == ERR_OK);
        take_chosen(c, i, &out);
    }
    paxos_effects_release(&out);
    m->halted = NULL;
    paxos_load_positions(
        m->paxos, m->positions == NULL ? slice_of(NULL, 0) : blob_slice(m->positions), m->copied);
    paxos_loaded(m->paxos, c->now_ns);
    cluster_step(c, i, &e);
    for (int k = 0; k < c->count; k++) {
        if (k == i || c->machines[k].paxos == NULL)
            continue;
        links(c, i, k, true);
        links(c, k, i, true);
    }
}

void cluster_crash(struct cluster *c, int i)
{
    struct machine *m = &c->machines[i];

    for (int k = 0; k < m->waiting_count; k++)
        blob_unref(m->waiting[k].entry.value);
    m->waiting_count = 0;
    paxos_free(m->paxos);
    m->paxos = NULL;
    for (int k = 0; k < c->count; k++)
        if (k != i)
            links(c, k, i, false);
}

static void forget(struct machine *m)
{
    for (int slot = 0; slot < CLUSTER_TAKEN_MAX; slot++) {
        blob_unref(m->log[slot].value);
        m->log[slot] = (struct log_entry){0};
    }
    m->promised = 0;
    m->longest_lease_ms = 0;
    blob_unref(m->positions);
    m->positions = NULL;
    blob_unref(m->record);
    m->record = NULL;
    m->floor = 0;
    buffer_release(&m->membership);
}

void cluster_back_up(const struct cluster *c, int i, struct backup *ret)
{
    const struct machine *m = &c->machines[i];

    ret->promised = m->promised;
    ret->longest_lease_ms = m->longest_lease_ms;
    ret->positions = m->positions == NULL ? NULL : blob_ref(m->positions);
    ret->record = m->record == NULL ? NULL : blob_ref(m->record);
    memcpy(ret->log, m->log, sizeof ret->log);
    for (int slot = 0; slot < CLUSTER_TAKEN_MAX && m->log[slot].value != NULL; slot++)
        blob_ref(m->log[slot].value);
}

void cluster_restore(struct cluster *c, int i, const struct backup *backup)
{
    struct machine *m = &c->machines[i];

    cluster_crash(c, i);
    cluster_run(c, c->delay_ms + 1); /* letters on the old links are lost */
    forget(m);
    m->promised = backup->promised;
    m->longest_lease_ms = backup->longest_lease_ms;
    m->positions = backup->positions;
    m->record = backup->record;
    memcpy(m->log, backup->log, sizeof m->log);
}

void cluster_wipe(struct cluster *c, int i)
{
    cluster_crash(c, i);
    forget(&c->machines[i]);
    c->machines[i].incarnation += 1000;
    cluster_start(c, i);
}

struct cluster *cluster_new(int count)
{
    return cluster_new_at(count, LEVEL_LATEST);
}

struct cluster *cluster_new_at(int count, uint32_t level)
{
    return cluster_new_with(count, level, NULL);
}

struct cluster *cluster_new_with(int count, uint32_t level,
                                 void (*configure)(struct paxos_config *))
{
    struct cluster *c = check_calloc(1, sizeof *c);

    c->configure = configure;
    c->count = c->founders = count;
    c->now_ns = NS_PER_S;
    for (int i = 0; i < count; i++) {
        c->machines[i].incarnation = (uint64_t)i + 1;
        c->machines[i].level = c->machines[i].level_oldest = level;
    }
    for (int i = 0; i < count; i++)
        cluster_start(c, i);
    return c;
}

void cluster_propose_list(struct cluster *c, int leader, const struct cell_config *list)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_MEMBERS, .members = list};

    CU_ASSERT_TRUE_FATAL(paxos_can_change(c->machines[leader].paxos));
    cluster_step(c, leader, &e);
}

int cluster_join(struct cluster *c, int leader)
{
    const struct machine *source = &c->machines[leader];
    struct member_record record = {.level = paxos_members(source->paxos)->level,
                                   .list = *paxos_members(source->paxos)};
    struct paxos_event install = {.kind = PAXOS_EVENT_INSTALL};
    int i = c->count++;
    struct machine *m = &c->machines[i];

    m->level = LEVEL_LATEST;
    m->incarnation = (uint64_t)i + 1;
    record.list.members[i] = (struct cell_member){
        .id = record.list.next_id++, .role = MEMBER_LEARNER, .incarnation = m->incarnation};
    cluster_propose_list(c, leader, &record.list);
    cluster_run(c, 10);
    record.list = *paxos_members(source->paxos);
    m->record = member_record_encode(&record);
    cluster_start(c, i);
    paxos_put_membership(source->paxos, &m->membership);
    install.slot = m->applied_count = source->applied_count;
    install.bytes = buffer_slice(&m->membership);
    memcpy(m->applied_hash, source->applied_hash, sizeof m->applied_hash);
    CU_ASSERT_TRUE_FATAL(paxos_lost(m->paxos) && paxos_can_install(m->paxos, install.slot));
    cluster_step(c, i, &install);
    cluster_run(c, 100);
    return i;
}

void cluster_free(struct cluster *c)
{
    for (int i = 0; i < c->count; i++) {
        if (c->machines[i].paxos != NULL)
            cluster_crash(c, i);
        forget(&c->machines[i]);
    }
    for (int k = 0; k < c->letters_count; k++)
        message_release(&c->letters[k].message);
    free(c);
}

void cluster_isolate(struct cluster *c, int i)
{
    c->machines[i].cut_mask = ~0u;
}

void cluster_heal(struct cluster *c)
{
    for (int i = 0; i < c->count; i++)
        c->machines[i].cut_mask = 0;
}

void cluster_full(struct cluster *c, int i, bool full)
{
    c->machines[i].disk_full = full;
}

void cluster_disk(struct cluster *c, int i, bool stuck)
{
    c->machines[i].disk_stuck = stuck;
}

/* ---- the course of things ---- */

void cluster_feed(struct cluster *c, int from, int to, const struct message *m)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_MESSAGE,
                            .from = (uint32_t)from + 1,
                            .incarnation = c->machines[from].incarnation,
                            .message = m};

    cluster_step(c, to, &e);
}

static void deliver_all(struct cluster *c)
{
    static struct letter mail[CLUSTER_QUEUE_MAX];
    int count = c->letters_count;

    memcpy(mail, c->letters, (size_t)count * sizeof *mail);
    c->letters_count = 0;
    for (int k = 0; k < count; k++) {
        struct letter *l = &mail[k];
        bool cut = (c->machines[l->from].cut_mask >> l->to & 1) != 0 ||
                   (c->machines[l->to].cut_mask >> l->from & 1) != 0;

        if (c->machines[l->to].paused || c->now_ns < l->due_ns) {
            CHECK(c->letters_count < CLUSTER_QUEUE_MAX);
            c->letters[c->letters_count++] = *l;
            continue;
        }
        if (!cut && (c->intercept == NULL || !c->intercept(c, l)))
            cluster_feed(c, l->from, l->to, &l->message);
        message_release(&l->message);
    }
}

/* As the replica does. The value names the ballot. */
static void propose_trial(struct cluster *c, int i)
{
    const struct paxos *p = c->machines[i].paxos;
    char value[32];

    if (p == NULL || !paxos_wants_trial(p))
        return;
    (void)snprintf(value, sizeof value, "%" PRIu64 " trial", paxos_ballot(p));
    CHECK(cluster_propose(c, i, value));
}

void cluster_run(struct cluster *c, int ms)
{
    for (int t = 0; t < ms; t++) {
        c->now_ns += NS_PER_MS;
        deliver_all(c);
        for (int i = 0; i < c->count; i++) {
            struct paxos_event e = {.kind = PAXOS_EVENT_TIME};

            if (c->machines[i].paused)
                continue;
            if (!c->machines[i].disk_stuck)
                cluster_sync(c, i);
            if (c->machines[i].paxos != NULL && paxos_wake_at(c->machines[i].paxos) <= c->now_ns)
                cluster_step(c, i, &e);
            propose_trial(c, i);
        }
    }
}

int cluster_leader(struct cluster *c, int ms)
{
    for (int t = 0; t < ms; t++) {
        for (int i = 0; i < c->count; i++)
            if (c->machines[i].paxos != NULL && paxos_can_propose(c->machines[i].paxos) &&
                paxos_lease_valid(c->machines[i].paxos, c->now_ns))
                return i;
        cluster_run(c, 1);
    }
    return -1;
}

bool cluster_propose(struct cluster *c, int i, const char *value)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_PROPOSE};

    if (!paxos_can_propose(c->machines[i].paxos))
        return false;
    e.value = blob_copy(slice_of_string(value));
    cluster_step(c, i, &e);
    blob_unref(e.value);
    return true;
}

bool cluster_applied(const struct cluster *c, int i, const char *value)
{
    uint64_t hash = hash_of(ENTRY_BATCH, slice_of_string(value));

    for (uint64_t k = 0; k < c->machines[i].applied_count; k++)
        if (c->machines[i].applied_hash[k] == hash)
            return true;
    return false;
}

int cluster_applied_by(const struct cluster *c, const char *value)
{
    int count = 0;

    for (int i = 0; i < c->count; i++)
        count += cluster_applied(c, i, value);
    return count;
}

int leader_of(struct cluster *c)
{
    int leader = cluster_leader(c, 5000);

    CU_ASSERT_TRUE_FATAL(leader >= 0);
    return leader;
}
