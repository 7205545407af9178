/* checks.c - what must hold in a run: promises S30 to S32, and that no job is ended. */
#include <inttypes.h>

#include "libcoord/src/session/session_internal.h"
#include "tests/sim/search/fleet.h"

enum {
    SEARCH_MS = 6000,           /* S31 */
    TIMED_CLIENTS_MAX = 20000,  /* likewise */
    TIMED_BALANCED_MAX = 10000, /* likewise, behind a balancer */
    TERM_PART = 6, /* of the lease: with so much left, libcoord/src/guard ends the job */
};

static bool is_within_s31(const struct fleet *f)
{
    return f->plan.clients_count <= (f->plan.has_balancer ? TIMED_BALANCED_MAX : TIMED_CLIENTS_MAX);
}

/* Counts a failed check. Returns whether it fails the run. */
static bool fails(struct fleet *f, enum fleet_tally tally)
{
    f->tallies[tally]++;
    return !f->plan.only_counts;
}

/* SR4. A server that has never failed this client is ready as soon as its connection is. */
void fleet_check_route(struct holder *h)
{
    const struct remote *used = h->route.server;
    if (used->is_proxy || used->connections[0].state == DIAL_READY)
        return;
    for (const struct remote *r = NULL; (r = search_next(&h->search, r)) != NULL;)
        if (r != h->route.target && r->member != 0 && r->connections[0].state == DIAL_READY &&
            r->failed_ns == 0 && !r->is_doubted && fails(h->fleet, TALLY_OTHER_FAILURES))
            journal_fail(&h->fleet->journal, VERDICT_LIVENESS,
                         "client %" PRIu32 " waits for a handshake with %s, although %s is ready",
                         h->index, used->address, r->address);
}

void fleet_check_attached(struct holder *h)
{
    struct fleet *f = h->fleet;
    int64_t took_ms = (f->now_ns - ns_max(h->left_ns, f->changed_ns)) / NS_PER_MS;
    journal_trace(&f->journal, "c%" PRIu32 " is attached after %" PRId64 " ms", h->index, took_ms);
    if (h->may_lose || f->is_unchecked || !is_within_s31(f))
        return;
    f->tallies[TALLY_SLOW_SEARCHES] += took_ms > SEARCH_MS / 2;
    if (took_ms > SEARCH_MS && fails(f, TALLY_LATE_SEARCHES))
        journal_fail(&f->journal, VERDICT_LIVENESS,
                     "client %" PRIu32 " has searched for %" PRId64 " ms", h->index, took_ms);
}

/* Only a step of the session renews its lease, so a check before each step sees every low.
 * A new leader needs 6 s to serve 40,000 sessions once, which leaves no margin. So beyond the size
 * of S31, the check is only that no lease runs out. */
void fleet_check_job(struct holder *h)
{
    struct fleet *f = h->fleet;
    int64_t least_ns = is_within_s31(f) ? ms_to_ns(MODEL_TTL_MS) / TERM_PART : 0;
    if (h->may_lose || h->has_lost_job || client_session_safe_ns(h->session, f->now_ns) > least_ns)
        return;
    h->has_lost_job = true;
    journal_trace(&f->journal, "c%" PRIu32 " has lost its job", h->index);
    if (f->is_unchecked)
        f->tallies[TALLY_UNCHECKED_ENDED]++;
    else if (fails(f, TALLY_ENDED_JOBS))
        journal_fail(&f->journal, VERDICT_LIVENESS, "the job of client %" PRIu32 " was ended",
                     h->index);
}

/* Returns whether the client reaches a server that hears the leader. */
static bool can_be_served(const struct holder *h)
{
    const struct model_member *leader = consensus_leader(h->fleet);
    for (uint32_t id = 1; leader != NULL && id <= h->fleet->plan.members_count; id++)
        if (holder_reaches(h, &h->fleet->members[id]) &&
            members_are_linked(&h->fleet->members[id], leader))
            return true;
    return false;
}

void fleet_check_served(struct fleet *f, const char *when)
{
    for (struct holder *h = f->holders; h < f->holders + f->plan.clients_count; h++) {
        bool is_moving = h->left_ns != 0 && f->now_ns - h->left_ns < ms_to_ns(SEARCH_MS);
        h->may_lose = !can_be_served(h);
        if (!h->may_lose && !f->is_unchecked && !holder_is_served(h) && !is_moving &&
            fails(f, TALLY_OTHER_FAILURES))
            journal_fail(&f->journal, VERDICT_LIVENESS, "client %" PRIu32 " is not attached %s",
                         h->index, when);
    }
}

/* SR5 */
static void check_timeouts(struct holder *h)
{
    struct fleet *f = h->fleet;
    const struct client_session *s = h->session;
    if (h->may_lose || !holder_is_served(h))
        return;
    if (s->cell_sessions_count != f->sessions_count && fails(f, TALLY_OTHER_FAILURES))
        journal_fail(&f->journal, VERDICT_LIVENESS,
                     "client %" PRIu32 " counts %" PRIu64 " of %" PRIu64 " sessions (SR5)",
                     h->index, s->cell_sessions_count, f->sessions_count);
    if (s->expects_queue && fails(f, TALLY_OTHER_FAILURES))
        journal_fail(&f->journal, VERDICT_LIVENESS,
                     "client %" PRIu32 " keeps its longer timeouts in a healthy cell (SR5)",
                     h->index);
}

/* Without faults, each client uses the leader's own address, and has one more connection. */
void fleet_check_settled(struct fleet *f)
{
    fleet_check_served(f, "in a healthy cell");
    for (struct holder *h = f->holders; h < f->holders + f->plan.clients_count; h++) {
        check_timeouts(h);
        uint32_t count = 0;
        for (const struct holder_server *s = h->servers; s < h->servers + ADDRESSES_COUNT; s++) {
            count += s->lines[0] != NULL;
            if (s->beats != NULL && &s->remote != h->route.server && !s->remote.is_proxy &&
                fails(f, TALLY_OTHER_FAILURES))
                journal_fail(&f->journal, VERDICT_LIVENESS,
                             "client %" PRIu32 " has left a stream of KeepAlives at %s", h->index,
                             s->remote.address);
        }
        if (!f->plan.has_balancer && h->kind != HOLDER_WAITS &&
            (h->route.server != h->route.target || count != 2) && fails(f, TALLY_OTHER_FAILURES))
            journal_fail(&f->journal, VERDICT_LIVENESS,
                         "client %" PRIu32 " ends with %" PRIu32 " connections, and uses %s",
                         h->index, count,
                         h->route.server != NULL ? h->route.server->address : "no server");
    }
}
