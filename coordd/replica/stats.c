/* stats.c - see stats.h. */
#include "coordd/replica/stats.h"

#include "coordd/replica/inner.h"
#include "coordd/state/lock.h"

static void copy_members(const struct replica *r, struct replica_stats *f)
{
    const struct cell_config *list = replica_members(r);
    uint32_t servers = cell_servers(list);
    struct mesh mesh = paxos_mesh(r->paxos);

    f->epoch = list->epoch;
    f->level = list->level;
    for (int i = cell_next_by_id(list, servers, 0); i >= 0;
         i = cell_next_by_id(list, servers, list->members[i].id)) {
        const struct cell_member *m = &list->members[i];
        struct paxos_peer peer;

        paxos_peer(r->paxos, m->id, &peer);
        f->voters_count += m->role == MEMBER_VOTER;
        f->voters_alive += m->role == MEMBER_VOTER && peer.alive;
        if (m->id == r->config.self) {
            f->priority = m->priority;
            f->quorum_trip_ns = m->role == MEMBER_VOTER ? paxos_distance_ns(r->paxos) : 0;
            continue;
        }
        struct peer_stats *to = &f->peers[f->peers_count++];

        *to = (struct peer_stats){.id = m->id,
                                  .linked = peer.linked,
                                  .alive = peer.alive,
                                  .votes = m->role == MEMBER_VOTER,
                                  .counts = (mesh.counting >> i & 1) != 0,
                                  .behind = peer.behind};
        if (peer.round_trips != NULL)
            to->round_trips = *peer.round_trips;
    }
    f->failures_tolerated = mesh_failures_tolerated(&mesh, f->voters_count / 2 + 1);
}

static void copy_requests(const struct service *sv, struct replica_stats *f)
{
    const struct activity *a = &sv->activity;

    f->reads = a->reads;
    f->writes = a->writes;
    /* Each bucket of the activity lies within one bucket of the histogram. */
    for (uint32_t i = 0; i < ACTIVITY_BUCKETS; i++)
        f->write_times.counts[histogram_bucket(activity_bucket_us(i) - 1)] += a->latencies[i];
    f->write_times.sum_us = a->latencies_us;
    f->read_waits = a->read_waits;
    f->read_waits.counts[0] += a->reads - histogram_count(&a->read_waits);
    f->refused_overload = a->throttled - a->throttled_by_quota;
    f->refused_quota = a->throttled_by_quota;
    f->refused_space = a->no_space;
    f->errors = a->errors;
    f->denials = a->denials;
    f->sessions_expired = a->sessions_expired;
}

/* A limit of 0 is left out, because it forbids something and does not fill up. */
static void copy_quotas(const struct service *sv, struct replica_stats *f)
{
    for (uint32_t scope = 0; scope < QUOTA_SCOPES; scope++) {
        for (const struct quota *q = quota_first(sv->state, scope); q != NULL; q = quota_next(q)) {
            uint64_t used[QUOTA_KINDS];

            service_quota_usage(sv, q, scope == QUOTA_WHO ? q->text : "", used);
            for (uint32_t kind = 0; kind < QUOTA_KINDS; kind++) {
                if (q->limits[kind] == QUOTA_NONE || q->limits[kind] == 0)
                    continue;
                double ratio = (double)used[kind] / (double)q->limits[kind];

                if (ratio > f->quota_ratios[kind])
                    f->quota_ratios[kind] = ratio;
            }
        }
    }
}

void stats_of_service(const struct service *sv, struct replica_stats *ret)
{
    const struct backup_status *backups = sv->config->backups;

    *ret = (struct replica_stats){
        .nodes = state_nodes_count(sv->state),
        .sessions = state_sessions_count(sv->state),
        .watches = sv->activity.watches,
        .locks = state_locks(sv->state),
        .oldest_wait_since_ms = lock_oldest_wait_ms(sv->state),
    };
    copy_requests(sv, ret);
    copy_quotas(sv, ret);
    if (backups != NULL) {
        ret->backup_every_ms = backups->every_ms;
        ret->backup_time_ms = backups->time_ms;
        ret->backup_failed = backups->error[0] != '\0';
    }
}

void replica_stats(const struct engine *e, struct replica_stats *ret)
{
    const struct replica *r = replica_of(e);

    stats_of_service(&r->service, ret);
    ret->leads = r->service.leading;
    ret->elections = r->counts.elections;
    ret->leader_changes = r->counts.leader_changes;
    ret->checkpoints = r->counts.checkpoints;
    ret->snapshots = r->counts.snapshots;
    copy_members(r, ret);
}
