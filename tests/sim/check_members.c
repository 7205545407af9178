/* check_members.c - see check_members.h. */
#include "tests/sim/check_members.h"

#include <inttypes.h>

#include "coordd/paxos/ballot.h"
#include "tests/sim/said.h"
#include "tests/sim/sim.h"

void check_members_write(struct server *n, const struct disk_job *job)
{
    if (job->promise <= n->disk.durable.promised)
        return;
    const struct server *candidate = &n->sim->servers[ballot_member(job->promise) - 1];
    if (candidate == n && server_is_old(n))
        n->old_ballot = job->promise;
    if (job->promise == candidate->old_ballot && n->disk.level > SERVER_OLD_LEVEL)
        journal_fail(&n->sim->journal, VERDICT_SAFETY,
                     "member %" PRIu32 " has stored level %" PRIu32
                     ", and promises to the old program of member %" PRIu32,
                     n->id, n->disk.level, candidate->id);
}

bool check_members_readable(struct server *n, struct slice envelope)
{
    uint32_t level = said_list_level(envelope);
    if (level > n->config.level)
        journal_fail(&n->sim->journal, VERDICT_SAFETY,
                     "member %" PRIu32 " runs a program of level %" PRIu32
                     ", and is sent a list of level %" PRIu32,
                     n->id, n->config.level, level);
    return level <= n->config.level;
}

/* Promotions, demotions and removals are one change, which waits for all its newcomers. */
static bool newcomers_are_sound(const struct sim *s)
{
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *m = &s->truth.list.members[i];
        if (m->pending == PENDING_PROMOTE && !server_is_sound(s, m->id))
            return false;
    }
    return true;
}

static bool has_successor(const struct cell_config *list, uint32_t id)
{
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        if (list->members[i].replaces == id)
            return true;
    return false;
}

/* One without a zone can take any vote. */
static bool has_free_spare(const struct sim *s)
{
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *m = &s->truth.list.members[i];
        if (m->role == MEMBER_LEARNER && m->pending == PENDING_NONE && m->zone[0] == '\0' &&
            server_is_sound(s, m->id) && !has_successor(&s->truth.list, m->id))
            return true;
    }
    return false;
}

static const char *unfinished_change(const struct sim *s, const struct cell_member *m)
{
    if (m->role == MEMBER_LEAVING)
        return "is voted out and still listed";
    if (m->replaces != 0 && server_is_sound(s, m->id))
        return "has not replaced its predecessor";
    if (m->pending != PENDING_NONE)
        return newcomers_are_sound(s) ? "still waits for its new role" : NULL;
    if (m->role == MEMBER_VOTER && s->truth.list.auto_after_ms != 0 &&
        !server_is_up(&s->servers[m->id - 1]) && has_free_spare(s))
        return "is down, and no spare has taken its vote";
    return NULL;
}

static bool reaches_the_cell(const struct sim *s, const struct server *n)
{
    for (uint32_t i = 0; i < s->servers_count; i++)
        if (n->peer_ports[i] == s->servers[i].port && server_is_sound(s, s->servers[i].id))
            return true;
    return false;
}

/* A founder that knows neither the founding entry nor any listed directory cannot tell its cell
 * from another with the same id, and must not let that remove it. */
static bool recognizes_the_cell(const struct sim *s, const struct server *n)
{
    for (size_t at = 0; n->positions != NULL && at < n->positions->length; at++) {
        struct reader r = reader_of(slice_of(n->positions->data + at, n->positions->length - at));
        uint64_t word = reader_u64(&r);
        for (uint32_t i = 0; word != 0 && i < CELL_MEMBERS_MAX; i++)
            if (s->truth.list.members[i].incarnation == word)
                return true;
    }
    return replica_members(n->replica)->origin != 0;
}

static const char *unfinished_server(const struct sim *s, const struct server *n)
{
    if (n->is_sick || !server_is_up(n))
        return NULL;
    if (truth_is_removed(&s->truth, n->id))
        return reaches_the_cell(s, n) && recognizes_the_cell(s, n) ? "is removed and still runs"
                                                                   : NULL;
    if (n->disk.level != s->truth.list.level)
        return "has stored another level than the cell has";
    if (replica_members(n->replica)->version != s->truth.list.version)
        return "does not have the latest list";
    return NULL;
}

bool check_members_done(const struct sim *s, char *why, size_t why_bytes)
{
    for (uint32_t id = 1; id <= s->servers_count; id++) {
        const struct cell_member *m = cell_find(&s->truth.list, id);
        const char *left = unfinished_server(s, &s->servers[id - 1]);
        if (left == NULL && m != NULL)
            left = unfinished_change(s, m);
        if (left != NULL) {
            snprintf(why, why_bytes, "member %" PRIu32 " %s", id, left);
            return false;
        }
    }
    for (uint32_t i = 0; i < OPERATOR_REQUESTS_MAX; i++) {
        if (s->operations.requests[i].length != 0) {
            snprintf(why, why_bytes, "the operator's request #%" PRIu32 " has no answer", i);
            return false;
        }
    }
    return true;
}
