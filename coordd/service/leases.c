/* leases.c - sessions' timers at the leader.
 *
 * A timer starts when a KeepAlive arrives, the client's belief before it left:
 * belief ends first (docs/semantics.md). Every timer starts at its full length
 * when the barrier of a new leader is applied. The clock of the timers stands still while this
 * process stalls, or waits long for its majority: input that waits unread or unanswered must not
 * cost a session its life.
 *
 * Clients do not know the setting rate_ppm. If it exceeds their own bound, the clock of the timers
 * runs slower by the excess. */
#include <stdlib.h>

#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "coordd/service/zookeeper/zookeeper.h"
#include "libcoord/base/check.h"

enum { MILLION = 1000 * 1000 };

/* With a bound rho, a lease needs the margin (1 - rho) / (1 + rho). The client applies that of its
 * own bound, and the timers make up the rest. */
void leases_init(struct service *sv)
{
    int64_t rho = ns_max(sv->config->rate_ppm, CLIENT_RATE_PPM);

    sv->speed_ppm = MILLION * (MILLION - rho) * (MILLION + CLIENT_RATE_PPM) /
                    ((MILLION + rho) * (MILLION - CLIENT_RATE_PPM));
}

/* In two parts, because the product of a clock and a million overflows after three hours. */
static int64_t scale(int64_t ns, int64_t times, int64_t by)
{
    return times == by ? ns : ns / by * times + ns % by * times / by;
}

int64_t leases_stretch_ns(const struct service *sv, int64_t length_ns)
{
    int64_t stretched_ns = scale(length_ns, MILLION, sv->speed_ppm);

    return stretched_ns + (scale(stretched_ns, sv->speed_ppm, MILLION) < length_ns);
}

int64_t leases_clock_ns(const struct service *sv)
{
    return scale(sv->now_ns - sv->stalled_ns, sv->speed_ppm, MILLION);
}

uint64_t leases_ms_until(const struct service *sv, int64_t clock_ns)
{
    return (uint64_t)((ns_max(clock_ns - leases_clock_ns(sv), 0) + NS_PER_MS - 1) / NS_PER_MS);
}

/* A KeepAlive may wait for two round trips and a heartbeat also in a healthy cell. But an earlier
 * silence, too, is measured as a round trip, and two waits must not use up a lease. */
static int64_t patience_ns(const struct service *sv)
{
    int64_t trips_ns =
        2 * status_trip_ns(sv) + (sv->round_awaited != 0 ? ms_to_ns(PAXOS_AWAIT_MS_MAX) : 0);

    trips_ns = ns_min(trips_ns, ms_to_ns(LIMIT_SESSION_TTL_MIN_MS) / 3);
    return ns_max(ms_to_ns(LEASE_STALL_MS), trips_ns);
}

int64_t leases_clock_reaches(const struct service *sv, int64_t clock_ns)
{
    bool stands = confirm_is_awaited(sv) && sv->waited_ns >= patience_ns(sv);

    return stands ? NEVER_NS : leases_stretch_ns(sv, clock_ns) + sv->stalled_ns;
}

/* A holder has half of its lease for a change of leader: a third has passed when it renews, and its
 * work is stopped in the last sixth. With T as the round trip to a majority, the cell pauses for up
 * to 12 T (tests/bench/faults). The lost renewal and the next take 2 T, and the client's search as
 * much. Half a second goes to heartbeats and the pauses of that search. */
enum { FAIL_OVER_TRIPS = 16, FAIL_OVER_MS = 550 };

uint32_t leases_granted_ttl_ms(const struct service *sv, uint32_t ttl_ms)
{
    int64_t least_ms = 2 * (FAIL_OVER_MS + FAIL_OVER_TRIPS * (int64_t)confirm_trip_ms(sv));
    int64_t most_ms = ns_min(epoch_wait_covered_ms(sv), LIMIT_SESSION_TTL_MAX_MS);

    if (ttl_ms < LIMIT_SESSION_TTL_MIN_MS || ttl_ms > LIMIT_SESSION_TTL_MAX_MS)
        return ttl_ms;
    return (uint32_t)ns_min(ns_max(ttl_ms, least_ms), most_ms);
}

AVL_BY_NUMBER(by_session, struct lease, by_session, session)

static int by_deadline(const void *key, const struct avl_node *node)
{
    const struct lease *a = key, *b = container_of(node, struct lease, by_deadline);

    if (a->deadline_ns != b->deadline_ns)
        return a->deadline_ns < b->deadline_ns ? -1 : 1;
    return (a->session > b->session) - (a->session < b->session);
}

struct lease *leases_find(const struct service *sv, uint64_t session)
{
    return container_of_or_null(avl_find(&sv->leases, &session, by_session), struct lease,
                                by_session);
}

static void set_deadline(struct service *sv, struct lease *l)
{
    l->deadline_ns = l->promised_ns = leases_clock_ns(sv) + ms_to_ns(l->ttl_ms);
    avl_insert(&sv->deadlines, &l->by_deadline, l, by_deadline);
}

void leases_opened(struct service *sv, uint64_t session, uint32_t ttl_ms)
{
    struct lease *l;

    if (leases_find(sv, session) != NULL)
        return;
    l = check_calloc(1, sizeof *l);
    l->session = session;
    l->ttl_ms = ttl_ms;
    avl_insert(&sv->leases, &l->by_session, &l->session, by_session);
    set_deadline(sv, l);
}

void leases_renew(struct service *sv, struct lease *l)
{
    CHECK(!l->expiring);
    avl_remove(&sv->deadlines, &l->by_deadline);
    set_deadline(sv, l);
    l->extended = false;
}

uint64_t leases_released_by(const Coord__V1__Command *command)
{
    if (command->op_case == COORD__V1__COMMAND__OP_ACKNOWLEDGE_REVOKED)
        return command->acknowledge_revoked->handle;
    return command->op_case == COORD__V1__COMMAND__OP_RELEASE ? command->release->handle : 0;
}

/* KeepAlives renew nothing until that command is applied, and the wait is not the holder's fault.
 * The client is not told, so its belief does not grow. */
void leases_on_release(struct service *sv, uint64_t session, uint64_t handle)
{
    struct lease *l = leases_find(sv, session);

    if (l == NULL || l->expiring || l->extended || handle == 0 ||
        !state_is_revoked(sv->state, session, handle))
        return;
    l->extended = true;
    avl_remove(&sv->deadlines, &l->by_deadline);
    l->deadline_ns += ms_to_ns(CACHE_LEASE_MS);
    avl_insert(&sv->deadlines, &l->by_deadline, l, by_deadline);
}

void leases_ordered(struct service *sv, uint64_t session, uint64_t seq, uint64_t slot)
{
    struct lease *l = leases_find(sv, session);

    if (l == NULL)
        return;
    l->last_seq = l->last_seq > seq ? l->last_seq : seq;
    l->last_slot = slot;
}

/* What leaders before this one have ordered is applied, or never will be. */
uint64_t leases_last_seq(const struct service *sv, const struct lease *l)
{
    uint64_t applied = state_session_last_seq(sv->state, l->session);

    return l->last_seq > applied ? l->last_seq : applied;
}

static void drop(struct service *sv, struct lease *l)
{
    avl_remove(&sv->leases, &l->by_session);
    if (!l->expiring)
        avl_remove(&sv->deadlines, &l->by_deadline);
    free(l);
}

void leases_ended(struct service *sv, uint64_t session)
{
    struct lease *l = leases_find(sv, session);

    struct client_stream *s;

    if (l == NULL)
        return;
    s = streams_find(sv, l->stream);
    drop(sv, l);
    if (s != NULL)
        streams_end(sv, s, STREAM_STATUS_OK, "the session has ended");
}

static void set_left(struct service *sv, struct lease *l, uint32_t left_ms)
{
    avl_remove(&sv->deadlines, &l->by_deadline);
    l->deadline_ns = l->promised_ns = leases_clock_ns(sv) + ms_to_ns(left_ms);
    avl_insert(&sv->deadlines, &l->by_deadline, l, by_deadline);
}

void leases_begin(struct service *sv, const struct state_session *session)
{
    uint32_t left_ms;

    leases_opened(sv, session->session, session->ttl_ms);
    if (session->zookeeper)
        left_ms = zookeeper_return_ms(session->ttl_ms);
    else if (!state_lease_handed_over(sv->state, session->session, &left_ms) ||
             left_ms > session->ttl_ms)
        return;
    set_left(sv, leases_find(sv, session->session), left_ms);
}

bool leases_end(struct service *sv)
{
    struct avl_node *node;

    while ((node = avl_first(&sv->leases)) != NULL && budget_take(&sv->budget, WORK_ITEM))
        drop(sv, container_of(node, struct lease, by_session));
    return node == NULL;
}

void leases_step(struct service *sv)
{
    int64_t passed_ns = sv->now_ns - sv->last_step_ns;
    int64_t late_ns = sv->now_ns - ns_max(sv->wake_at_ns, sv->last_step_ns);
    int64_t stood_ns = 0;

    sv->waited_ns = confirm_is_awaited(sv) ? sv->waited_ns + passed_ns : 0;
    if (sv->term == TERM_BEGINS) /* no KeepAlive is answered yet */
        stood_ns = passed_ns;
    /* Later than it asked to be woken: it was this process, or its machine. */
    else if (sv->wake_at_ns != NEVER_NS && late_ns > ms_to_ns(LEASE_STALL_MS))
        stood_ns = late_ns;
    if (sv->waited_ns > 0)
        stood_ns = ns_max(stood_ns, ns_min(passed_ns, sv->waited_ns - patience_ns(sv)));
    sv->stalled_ns += stood_ns;
}

/* No room for its Expire now: it is looked at again a slack later. No KeepAlive
 * of it was answered in between. */
void leases_expire_later(struct service *sv, uint64_t session)
{
    struct lease *l = leases_find(sv, session);

    CHECK(l != NULL && l->expiring);
    l->expiring = false;
    l->deadline_ns = leases_clock_ns(sv);
    avl_insert(&sv->deadlines, &l->by_deadline, l, by_deadline);
}

void leases_expire(struct service *sv, struct lease *l)
{
    avl_remove(&sv->deadlines, &l->by_deadline);
    l->expiring = true;
    requests_expire(sv, l);
}

void leases_tick(struct service *sv)
{
    struct avl_node *node;

    while ((node = avl_first(&sv->deadlines)) != NULL) {
        struct lease *l = container_of(node, struct lease, by_deadline);

        if (l->deadline_ns + ms_to_ns(LEASE_SLACK_MS) > leases_clock_ns(sv) - sv->unread_ns ||
            !timers_may_fire(sv))
            break;
        leases_expire(sv, l);
    }
}

int64_t leases_wake_at(const struct service *sv)
{
    const struct avl_node *node = avl_first(&sv->deadlines);

    if (node == NULL)
        return NEVER_NS;
    return leases_clock_reaches(sv, container_of(node, struct lease, by_deadline)->deadline_ns +
                                        ms_to_ns(LEASE_SLACK_MS));
}

uint64_t leases_left_ms(void *service, uint64_t session)
{
    const struct service *sv = service;
    const struct lease *l = leases_find(sv, session);

    if (sv->link_host != NULL)
        return link_lease_ms(sv, session);
    if (l == NULL)
        return keeps_left_ms(sv, session);
    return l->expiring ? 0 : leases_ms_until(sv, l->deadline_ns);
}
