/* catalog.c - see catalog.h. */
#include "coordd/metrics/catalog.h"

#include "coordd/daemon/page.h"
#include "coordd/daemon/usage.h"
#include "coordd/os/clock.h"
#include "coordd/os/skew.h"
#include "libcoord/base/units.h"

enum { MS_PER_S = 1000 };

static void gauge(struct page *p, const char *name, uint64_t value, const char *help)
{
    page_gauge(p, name, (double)value, help);
}

static void counter(struct page *p, const char *name, uint64_t value, const char *help)
{
    page_counter(p, name, (double)value, help);
}

static void describe_process(struct page *p, const struct sample *s)
{
    gauge(page_with(p, "version", COORD_VERSION), "coord_build_info", 1, "The version of coordd.");
    page_gauge(p, "process_start_time_seconds", (double)s->start_ms / MS_PER_S,
               "Unix time of the start.");
    usage_describe(p);
    page_gauge(p, "coord_clock_skew_ratio", skew_ppm() / 1e6,
               "How much faster the raw clock runs than the one that a time daemon corrects.");
    gauge(p, "coord_connections", s->connections, "Open connections of clients.");
    gauge(p, "coord_connections_limit", s->connections_max, "The setting `connections`.");
    page_histogram(p, "coord_round_duration_seconds", &s->rounds,
                   "Rounds of the network thread, without its waits for input.");
    page_histogram(p, "coord_cpu_wait_seconds", &s->cpu_waits,
                   "Time that the network thread waited for a processor, at random moments.");
    if (s->certificate_end_s == 0)
        return;
    page_gauge(p, "coord_certificate_start_timestamp_seconds", (double)s->certificate_start_s,
               "Unix time from which the certificate that expires first is valid.");
    gauge(p, "coord_certificate_expiry_timestamp_seconds", (uint64_t)s->certificate_end_s,
          "Unix time at which the first certificate of this server's chain expires.");
}

static void describe_role(struct page *p, const struct cell_sample *c)
{
    const struct replica_view *v = &c->host.view;
    const struct replica_stats *f = &c->stats;
    gauge(p, "coord_member_id", c->host.self, "The id of this member.");
    gauge(p, "coord_is_leader", v->serving, "1 if this member leads and serves requests.");
    gauge(p, "coord_has_leader", v->led, "1 if it leads, or follows a leader with a majority.");
    gauge(p, "coord_ready", v->fitness == FITNESS_COUNTS && !c->host.awaits_vote && !c->has_expired,
          "1 if /readyz answers 200 for this cell.");
    gauge(p, "coord_quarantined", v->quarantined, "1 if its state differs from the majority's.");
    counter(p, "coord_elections_total", f->elections, "Times that this member became a candidate.");
    counter(p, "coord_leader_changes_total", f->leader_changes,
            "Leaders' terms that this member has seen begin.");
    gauge(p, "coord_epoch", f->epoch, "The epoch, which rises with each restore or recovery.");
    gauge(p, "coord_feature_level", f->level, "The feature level of the cell.");
    gauge(p, "coord_voters", f->voters_count, "Voters in the member list.");
    gauge(p, "coord_member_priority", f->priority, "The priority of this member as a leader.");
    if (f->quorum_trip_ns != 0)
        page_gauge(p, "coord_quorum_round_trip_seconds", (double)f->quorum_trip_ns / NS_PER_S,
                   "The network's round trip from this voter to its nearest majority.");
    if (!f->leads)
        return;
    gauge(p, "coord_failures_tolerated",
          f->failures_tolerated > 0 ? (uint64_t)f->failures_tolerated : 0,
          "Further members that may fail without stopping the cell.");
    gauge(p, "coord_voters_alive", f->voters_alive, "Voters that answer this leader, with itself.");
}

static void describe_peer(struct page *p, const struct peer_stats *peer, bool leads)
{
    char id[16];
    (void)snprintf(id, sizeof id, "%u", peer->id);
    gauge(page_with(p, "peer", id), "coord_peer_connected", peer->linked,
          "1 if this member has a link to the peer.");
    if (!leads)
        return;
    gauge(page_with(p, "peer", id), "coord_peer_alive", peer->alive,
          "1 if the peer has answered this leader within two leases.");
    if (peer->votes)
        gauge(page_with(p, "peer", id), "coord_peer_in_quorum", peer->counts,
              "1 if this voter counts towards the quorum.");
    gauge(page_with(p, "peer", id), "coord_peer_lag_slots", peer->behind,
          "Chosen slots that the peer has not confirmed to this leader.");
    page_histogram(page_with(p, "peer", id), "coord_peer_round_trip_seconds", &peer->round_trips,
                   "Time from a message of this leader to the peer's answer.");
}

static void describe_byzantine(struct page *p, const struct replica_stats *f)
{
    gauge(p, "coord_byzantine_view", f->view, "The view, which rises with each change of leader.");
    for (uint32_t i = 0; i < f->voters_count; i++) {
        char id[16];
        (void)snprintf(id, sizeof id, "%u", i + 1);
        gauge(page_with(p, "peer", id), "coord_byzantine_peer_lied", f->liars >> i & 1,
              "1 if this member holds proof that the peer has lied.");
    }
}

static void describe_log(struct page *p, const struct cell_sample *c)
{
    const struct replica_view *v = &c->host.view;
    gauge(p, "coord_log_slots", v->last_slot > v->floor ? v->last_slot - v->floor : 0,
          "Slots that this member keeps in its log.");
    gauge(p, "coord_log_last_slot", v->last_slot, "The last slot of this member's log.");
    gauge(p, "coord_log_chosen_slot", v->chosen, "The last slot that it knows to be chosen.");
    gauge(p, "coord_log_applied_slot", v->applied, "The last slot that it has applied.");
    page_histogram(p, "coord_fsync_duration_seconds", &c->disk.commit_times,
                   "Commits of the log, each a write and an fsync.");
    gauge(p, "coord_checkpoint_slot", v->checkpoint, "The slot of the last saved state.");
    counter(p, "coord_checkpoints_total", c->stats.checkpoints, "Times that the state was saved.");
    counter(p, "coord_snapshots_installed_total", c->stats.snapshots,
            "Snapshots that this member has taken from a peer.");
    gauge(p, "coord_snapshot_receiving_bytes", v->transfer_bytes,
          "The part of a snapshot that has arrived; 0 if none is under way.");
}

static void count_refused(struct page *p, const char *reason, uint64_t count)
{
    counter(page_with(p, "reason", reason), "coord_requests_shed_total", count,
            "Requests that were refused before they reached the log or the state.");
}

static void describe_requests(struct page *p, const struct cell_sample *c)
{
    static const char requests[] = "Reads that were served, and writes that were received.";
    const struct replica_stats *f = &c->stats;
    counter(page_with(p, "kind", "read"), "coord_requests_total", f->reads, requests);
    counter(page_with(p, "kind", "write"), "coord_requests_total", f->writes, requests);
    page_histogram(p, "coord_write_duration_seconds", &f->write_times,
                   "Time from a command's arrival at this leader until it is applied.");
    page_histogram(p, "coord_read_wait_seconds", &f->read_waits,
                   "Time that a read waited for earlier writes, the lease or a quorum.");
    count_refused(p, "overload", f->refused_overload);
    count_refused(p, "quota", f->refused_quota);
    count_refused(p, "no_space", f->refused_space);
    counter(p, "coord_request_errors_total", f->errors, "Answers with another status than OK.");
    counter(p, "coord_requests_denied_total", f->denials, "Requests that lacked a right.");
    gauge(p, "coord_streams", c->host.rpc.streams_count, "Open streams and calls of clients.");
    counter(p, "coord_streams_refused_total", c->host.rpc.streams_refused,
            "Streams and calls that were refused.");
    gauge(p, "coord_send_waiting_bytes", c->host.rpc.waiting_bytes,
          "Bytes of messages to clients that wait for their turn.");
    gauge(p, "coord_forwarded_streams", c->host.rpc.forwarded_count,
          "Open streams and calls that this member forwards.");
    counter(p, "coord_forwarded_streams_total", c->host.rpc.forwarded_total,
            "Streams and calls that this member has forwarded.");
    gauge(p, "coord_standby_connections", c->host.rpc.standbys_count,
          "Connections that clients keep to this member for the next change of leader.");
}

static void describe_client(struct page *p, const struct cell_sample *c)
{
    if (c->client_end_s == 0)
        return;
    page_gauge(p, "coord_client_certificate_start_timestamp_seconds", (double)c->client_start_s,
               "Unix time from which the client's certificate that most needs renewal is valid.");
    page_gauge(p, "coord_client_certificate_expiry_timestamp_seconds", (double)c->client_end_s,
               "Unix time at which the client's certificate that most needs renewal expires.");
}

static void describe_state(struct page *p, const struct cell_sample *c)
{
    const struct replica_stats *f = &c->stats;
    gauge(p, "coord_sessions", f->sessions, "Sessions, including those of kept locks.");
    counter(p, "coord_sessions_expired_total", f->sessions_expired,
            "Sessions that expired while this member served them.");
    gauge(p, "coord_watches", f->watches, "Watches that this member serves.");
    gauge(p, "coord_nodes", f->nodes, "Nodes in the tree.");
    gauge(p, "coord_lock_holders", f->locks.holders, "Holders of all locks.");
    gauge(p, "coord_lock_waiters", f->locks.waiters, "Waiters for all locks.");
    int64_t waited_ms =
        f->oldest_wait_since_ms == 0 ? 0 : clock_wall_ms() - (int64_t)f->oldest_wait_since_ms;
    page_gauge(p, "coord_lock_oldest_wait_seconds",
               waited_ms > 0 ? (double)waited_ms / MS_PER_S : 0,
               "The age of the oldest wait for a lock or permit, apart from elections.");
    gauge(p, "coord_locks_delayed", f->locks.delayed, "Locks in the delay after a holder's death.");
    gauge(p, "coord_state_bytes", c->host.view.state_bytes, "The size of the state in memory.");
    if (c->host.view.state_bytes_max != 0)
        gauge(p, "coord_state_limit_bytes", c->host.view.state_bytes_max,
              "The size of the state at which writes are refused.");
    for (enum quota_kind kind = QUOTA_NODES; f->leads && (int)kind < QUOTA_KINDS; kind++)
        page_gauge(page_with(p, "kind", quota_kind_name(kind)), "coord_quota_usage_ratio",
                   f->quota_ratios[kind],
                   "Usage divided by limit, of the fullest quota of a kind.");
}

static void describe_disk(struct page *p, const struct cell_sample *c)
{
    const struct replica_stats *f = &c->stats;
    gauge(p, "coord_disk_full", c->disk.low, "1 if this member counts its disk as full.");
    if (c->disk.bytes != 0) {
        gauge(p, "coord_disk_free_bytes", c->disk.free_bytes, "Free space for the data directory.");
        gauge(p, "coord_disk_size_bytes", c->disk.bytes, "The size of its file system.");
    }
    if (f->backup_every_ms == 0)
        return;
    page_gauge(p, "coord_backup_interval_seconds", (double)f->backup_every_ms / MS_PER_S,
               "The setting `backup_every`.");
    gauge(p, "coord_backup_failing", f->backup_failed, "1 if the last scheduled backup failed.");
    if (f->backup_time_ms != 0)
        page_gauge(p, "coord_backup_last_success_timestamp_seconds",
                   (double)f->backup_time_ms / MS_PER_S,
                   "Unix time of the newest scheduled backup.");
}

void catalog_print(const struct sample *s, FILE *out)
{
    struct page p = {0};
    describe_process(&p, s);
    for (const struct cell_sample *c = s->cells; c < s->cells + s->cells_count; c++) {
        p.cell = c->name;
        gauge(&p, "coord_cell_failed", c->host.fault != 0,
              "1 if a fault has ended this cell, while the process serves others.");
        gauge(&p, "coord_epoch_conflicts", c->host.rivals_count,
              "Servers of another epoch of this cell that answer.");
        if (!c->host.open)
            continue;
        describe_role(&p, c);
        for (uint32_t i = 0; i < c->stats.peers_count; i++)
            describe_peer(&p, &c->stats.peers[i], c->stats.leads);
        if (c->stats.byzantine)
            describe_byzantine(&p, &c->stats);
        describe_log(&p, c);
        describe_requests(&p, c);
        describe_client(&p, c);
        describe_state(&p, c);
        describe_disk(&p, c);
    }
    page_finish(&p, out);
}
