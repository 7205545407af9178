/* truth_members.c - derives the voters of each configuration from the chosen lists; see truth.h. */
#include <inttypes.h>

#include "coordd/paxos/ballot.h"
#include "libcoord/base/check.h"
#include "tests/sim/truth.h"

/* ---- configurations ---- */

static uint32_t voters_of(const struct cell_config *list)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        if (list->members[i].role != MEMBER_VOTER)
            continue;
        CHECK(list->members[i].id <= TRUTH_MEMBERS_MAX);
        mask |= UINT32_C(1) << list->members[i].id;
    }
    return mask;
}

static void begin_configuration(struct truth *t)
{
    uint32_t number = t->list.configuration;
    t->configurations =
        check_realloc(t->configurations, (number + 1) * sizeof(t->configurations[0]));
    t->configurations[number] = (struct truth_configuration){voters_of(&t->list), UINT64_MAX};
    if (number > 0)
        t->configurations[number - 1].last_slot = t->prefix;
}

void truth_found(struct truth *t, uint32_t founders)
{
    for (uint32_t i = 0; i < founders; i++)
        t->list.members[i] = (struct cell_member){.id = i + 1, .role = MEMBER_VOTER};
    t->list.next_id = founders + 1;
    begin_configuration(t);
}

struct truth_configuration truth_configuration(const struct truth *t, uint64_t ballot)
{
    uint32_t number = ballot_configuration(ballot);
    return number <= t->list.configuration ? t->configurations[number]
                                           : (struct truth_configuration){0};
}

bool truth_is_quorum(const struct truth *t, uint64_t ballot, uint32_t members_mask)
{
    uint32_t voters = truth_configuration(t, ballot).voters_mask;
    return 2 * mask_count(members_mask & voters) > mask_count(voters);
}

bool truth_is_removed(const struct truth *t, uint32_t id)
{
    return id < t->list.next_id && cell_find(&t->list, id) == NULL;
}

bool truth_is_settled(const struct truth *t)
{
    return ballot_configuration(t->barrier) == t->list.configuration;
}

/* ---- chosen lists ---- */

/* T13 and T14. NULL if `next` may follow the list in force. */
static const char *error_of(const struct truth *t, const struct cell_config *next)
{
    bool other_voters = voters_of(next) != voters_of(&t->list);
    if (next->configuration != t->list.configuration + other_voters)
        return "has the wrong configuration number";
    if (next->next_id < t->list.next_id)
        return "frees an id";
    if (!truth_is_settled(t))
        return "precedes the first barrier of its configuration";
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *was = &t->list.members[i], *is = &next->members[i];
        if (is->id != was->id && is->id != 0 && is->id < t->list.next_id)
            return "reuses an id";
        if (is->id != was->id && was->role == MEMBER_VOTER)
            return "drops a voter before its successors have taken over";
        if (is->id == was->id && was->incarnation != 0 && is->incarnation != was->incarnation)
            return "binds a member to a second directory";
    }
    return NULL;
}

static void count_changes(struct truth *t, const struct cell_config *next)
{
    uint64_t *counts = t->journal->counts;
    counts[COUNT_LISTS]++;
    counts[COUNT_VOTER_CHANGES] += next->configuration - t->list.configuration;
    counts[COUNT_LEVEL_RISES] += t->open && next->level > t->list.level;
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *was = &t->list.members[i], *is = &next->members[i];
        if (was->role == MEMBER_VOTER && is->role == MEMBER_LEARNER)
            counts[COUNT_AUTOMATIC_SWAPS] += was->pending == PENDING_NONE;
        if (was->role == MEMBER_INVITED && is->role == MEMBER_LEARNER)
            counts[COUNT_PLACES_REUSED] += t->vacated_places >> i & 1;
        if (was->incarnation != 0 && is->id != was->id) {
            counts[COUNT_REMOVALS]++;
            t->vacated_places |= UINT32_C(1) << i;
        }
    }
}

static void trace_list(const struct truth *t)
{
    char text[CELL_MEMBERS_MAX * sizeof(" 65535V")] = "";
    size_t length = 0;
    for (uint32_t i = 0; t->journal->tells && i < CELL_MEMBERS_MAX; i++)
        if (t->list.members[i].id != 0)
            length += (size_t)snprintf(text + length, sizeof(text) - length, " %" PRIu32 "%c",
                                       t->list.members[i].id, "-ILVX"[t->list.members[i].role]);
    journal_trace(t->journal, "list %" PRIu64 " in slot %" PRIu64 ", configuration %" PRIu32 ":%s",
                  t->list.version, t->prefix, t->list.configuration, text);
}

void truth_take_list(struct truth *t, const struct log_entry *entry)
{
    struct cell_config next;
    bool readable = cell_decode(blob_slice(entry->value), &next);
    if (readable && next.version != t->list.version + 1)
        return; /* it builds on another list, and is void */
    const char *error = readable ? error_of(t, &next) : "is malformed";
    if (error != NULL) {
        journal_fail(t->journal, VERDICT_SAFETY, "the list in slot %" PRIu64 " %s", entry->slot,
                     error);
        return;
    }
    bool other_voters = next.configuration != t->list.configuration;
    count_changes(t, &next);
    t->list = next;
    if (other_voters)
        begin_configuration(t);
    trace_list(t);
}

/* ---- what members do ---- */

void truth_applied(struct truth *t, uint32_t id, uint64_t slot)
{
    if (slot > t->applied[id])
        t->applied[id] = slot;
}

/* T10. */
void truth_check_promise(struct truth *t, uint32_t id, uint64_t ballot)
{
    uint32_t number = ballot_configuration(ballot);
    if (number > t->list.configuration ||
        (number > 0 && t->applied[id] < t->configurations[number - 1].last_slot))
        journal_fail(t->journal, VERDICT_SAFETY,
                     "member %" PRIu32 " promises in configuration %" PRIu32
                     ", which it has never applied",
                     id, number);
}

/* T11. */
void truth_leads(struct truth *t, uint32_t id, uint64_t ballot)
{
    if ((truth_configuration(t, ballot).voters_mask >> id & 1) == 0)
        journal_fail(t->journal, VERDICT_SAFETY,
                     "member %" PRIu32 " leads in configuration %" PRIu32 " without a vote", id,
                     ballot_configuration(ballot));
}

/* T15. */
void truth_check_level(struct truth *t, uint32_t id, const struct disk *d,
                       const struct disk_job *job)
{
    uint32_t level = job->record != NULL ? job->level : d->level;
    if (level < d->level)
        journal_fail(t->journal, VERDICT_SAFETY, "member %" PRIu32 " lowers the level of its disk",
                     id);
    for (uint32_t stated = LEVEL_MEMBERS; stated <= level && stated <= LEVEL_LATEST; stated++)
        t->stored_masks[stated] |= UINT32_C(1) << id;
    for (uint32_t i = 0; i < job->entries_count; i++) {
        const struct log_entry *row = &job->entries[i];
        if (row->kind != ENTRY_MEMBERS)
            continue;
        uint32_t needed = cell_encoded_level(blob_slice(row->value));
        if (needed <= level && needed > t->quorum_level &&
            truth_is_quorum(t, row->ballot, t->stored_masks[needed]))
            t->quorum_level = needed;
        if (needed > level || needed > t->quorum_level)
            journal_fail(t->journal, VERDICT_SAFETY,
                         "member %" PRIu32 " writes a list to slot %" PRIu64
                         " before %s states its level",
                         id, row->slot, needed > level ? "its disk" : "a majority");
    }
}
