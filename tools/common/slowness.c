/* slowness.c - see slowness.h. */
#include "tools/common/slowness.h"

#include <inttypes.h>

#include "libcoord/base/fitness.h"
#include "tools/common/roster.h"

static uint64_t less(uint64_t us, uint64_t part_us)
{
    return us > part_us ? us - part_us : 0;
}

static uint64_t without_cpu(const coord_member_info *m, uint64_t took_us)
{
    return less(took_us, fitness_stall_us(m->cpu_wait_us));
}

bool slowness_of_disk(const coord_member_info *m)
{
    return without_cpu(m, m->vitals.sync_us) > FINDINGS_SYNC_US;
}

/* A round trip may include a commit. */
bool slowness_of_link(const coord_member_info *leader, const coord_member_info *m)
{
    if (leader == NULL || m == NULL || !m->alive || leader->lease_ms == 0)
        return false;
    uint64_t trip_us = without_cpu(leader, without_cpu(m, m->round_trip_us));
    return less(trip_us, m->vitals.sync_us) >
           (uint64_t)leader->lease_ms * 1000 / FINDINGS_TRIPS_PER_LEASE;
}

/* ---- the CPU ---- */

static bool is_compared(const coord_member_info *other, const coord_member_info *m)
{
    return other != m && other->cpu_wait_us != 0;
}

/* The median wait of the other members, or the higher of two; 0 if none of them reports one. */
static uint64_t usual_wait_us(const coord_member_list *list, const coord_member_info *m)
{
    uint64_t usual_us = 0;
    for (size_t i = 0; i < list->count; i++) {
        const uint64_t own_us = list->members[i]->cpu_wait_us;
        size_t others = 0, shorter = 0;
        for (size_t k = 0; k < list->count; k++) {
            others += is_compared(list->members[k], m);
            shorter += is_compared(list->members[k], m) && list->members[k]->cpu_wait_us < own_us;
        }
        if (is_compared(list->members[i], m) && 2 * shorter <= others && own_us > usual_us)
            usual_us = own_us;
    }
    return usual_us;
}

static bool is_starved(const coord_member_list *list, const coord_member_info *m)
{
    uint64_t usual_us = usual_wait_us(list, m);
    return usual_us != 0 && less(m->cpu_wait_us, SLOWNESS_CPU_US) / SLOWNESS_CPU_FACTOR >= usual_us;
}

static void check_cpu(struct findings *f, const coord_status *s, const coord_member_info *m)
{
    char how[SLOWNESS_COMMAND_BYTES];
    if (!is_starved(s->list, m))
        return;
    const bool leads = m->id == s->leader;
    struct finding *found = findings_add(f, false, "cpu", m->id,
                                         "member %u %sis short of CPU time: it waits %" PRIu64
                                         " ms for a processor, and the others %.1f ms",
                                         m->id, leads ? "leads, but " : "", m->cpu_wait_us / 1000,
                                         (double)usual_wait_us(s->list, m) / 1000);
    found->remark = true;
    findings_remedy(found, "%s",
                    leads && slowness_hand_over(s, how) != NULL
                        ? how
                        : "raise its CPU limit, or move other work off its machine; under systemd: "
                          "systemctl set-property coordd CPUQuota= CPUWeight=1000");
}

/* ---- a better leader ---- */

/* An unknown round trip counts as the longest. */
static bool is_nearer(const coord_member_info *a, const coord_member_info *b)
{
    return a->quorum_trip_us != 0 &&
           (b->quorum_trip_us == 0 || a->quorum_trip_us < b->quorum_trip_us);
}

/* True if every majority has a voter whose commits take longer than a lease. The leader then
 * refuses a step-down. */
static bool most_disks_are_slow(const coord_status *s)
{
    const coord_member_info *leader = roster_find(s->list, s->leader);
    size_t voters = 0, slow = 0;
    if (leader == NULL || leader->lease_ms == 0 || s->list->byzantine)
        return false;
    for (size_t i = 0; i < s->list->count; i++) {
        const coord_member_info *m = s->list->members[i];
        if (m->role != COORD_ROLE_VOTER)
            continue;
        voters++;
        slow += without_cpu(m, m->vitals.sync_us) > (uint64_t)leader->lease_ms * 1000;
    }
    return 2 * slow >= voters;
}

/* The nearest of the followers that could lead well and have at least this priority, or NULL. */
static const coord_member_info *best_follower(const coord_status *s, uint32_t priority)
{
    const coord_member_info *best = NULL;
    if (most_disks_are_slow(s))
        return NULL;
    for (size_t i = 0; i < s->list->count; i++) {
        const coord_member_info *m = s->list->members[i];
        if (m->id != s->leader && m->role == COORD_ROLE_VOTER && m->ready && m->unfit == NULL &&
            m->priority >= priority && !slowness_of_disk(m) && !is_starved(s->list, m) &&
            (best == NULL || is_nearer(m, best)))
            best = m;
    }
    return best;
}

const char *slowness_hand_over(const coord_status *s, char ret[SLOWNESS_COMMAND_BYTES])
{
    const coord_member_info *leader = roster_find(s->list, s->leader), *any = best_follower(s, 0);
    if (leader == NULL || any == NULL)
        return NULL;
    const coord_member_info *equal = best_follower(s, leader->priority);
    if (s->list->byzantine) /* its members lead in turn */
        snprintf(ret, SLOWNESS_COMMAND_BYTES, "coordctl step-down");
    else if (equal != NULL)
        snprintf(ret, SLOWNESS_COMMAND_BYTES, "coordctl step-down --to %u", equal->id);
    else /* the leader's priority would move the leadership back */
        snprintf(ret, SLOWNESS_COMMAND_BYTES,
                 "coordctl member set %u --priority %u && coordctl step-down --to %u", any->id,
                 leader->priority, any->id);
    return ret;
}

/* A lower priority is the operator's choice: the clients may be near the leader. */
static void check_distance(struct findings *f, const coord_status *s)
{
    const coord_member_info *leader = roster_find(s->list, s->leader);
    const coord_member_info *best = leader != NULL ? best_follower(s, leader->priority) : NULL;
    if (best == NULL || best->quorum_trip_us == 0)
        return;
    const uint64_t own_us = without_cpu(leader, leader->quorum_trip_us);
    if (own_us / 2 < best->quorum_trip_us ||
        less(own_us, FINDINGS_NEARER_US) < best->quorum_trip_us)
        return;
    struct finding *found = findings_add(
        f, false, "leader-distance", leader->id,
        "member %u leads, but its network is slow: the leader needs %.1f ms to reach a majority; "
        "member %u would need %.1f ms",
        leader->id, (double)leader->quorum_trip_us / 1000, best->id,
        (double)best->quorum_trip_us / 1000);
    found->remark = true;
    findings_remedy(found, "coordctl step-down --to %u", best->id);
}

void slowness_find(struct findings *f, const coord_status *s)
{
    for (size_t i = 0; i < s->list->count; i++)
        check_cpu(f, s, s->list->members[i]);
    check_distance(f, s);
}
