/* confirm.c - how a leader makes certain that it still leads, before it answers from its state.
 *
 * By default a quorum must answer a round that began after the request arrived. A read or an attach
 * starts such a round. A renewal takes the next one that goes out anyway, at the latest a
 * heartbeat. With trusts_clocks, the leader's lease is enough. The round 0 stands for that.
 * The later reads of a command name the term that was confirmed for it, and need no round.
 *
 * Invariant CF1: unless confirm_by_lease holds, no answer about the present rests on the lease. */
#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "coordd/service/wire.h"
#include "libcoord/base/check.h"

enum { GATHER_MS_MAX = 2 };
enum { ANSWER_CONFIRMED_TERM = 41 }; /* a field of proto/coord/v1/command.proto */

bool confirm_by_lease(const struct service *sv)
{
    return sv->config->trusts_clocks || sv->link_host != NULL ||
           (!sv->config->distrusts_clocks && status_leads_alone(sv));
}

uint32_t confirm_trip_ms(const struct service *sv)
{
    return (uint32_t)(status_distance_ns(sv) / NS_PER_MS);
}

/* While one is under way, all that come share the next. */
uint64_t confirm_by_round(struct service *sv)
{
    if (sv->askers.count++ == 0)
        sv->askers.since_ns = sv->now_ns;
    return status_round(sv) + 1;
}

uint64_t confirm_now(struct service *sv)
{
    if (!confirm_by_lease(sv))
        return confirm_by_round(sv);
    service_want_lease(sv);
    return 0;
}

uint64_t confirm_soon(struct service *sv)
{
    if (sv->config->distrusts_clocks)
        return confirm_by_round(sv);
    if (!confirm_by_lease(sv)) {
        sv->round_awaited_last = status_round(sv) + 1;
        if (sv->round_awaited == 0)
            sv->round_awaited = sv->round_awaited_last;
        return sv->round_awaited_last;
    }
    if (!status_lease_valid(sv)) {
        sv->lease_awaited = true;
        if (status_heartbeat_at(sv) - sv->now_ns > ms_to_ns(RENEWAL_WAIT_MS))
            service_want_lease(sv);
    }
    return 0;
}

bool confirm_is_done(const struct service *sv, uint64_t round)
{
    if (round != 0)
        return status_round_answered(sv, round);
    CHECK(!sv->leading || confirm_by_lease(sv)); /* CF1 */
    return status_lease_valid(sv);
}

/* A lease needs no round anyway. A Byzantine cell counts as one, so its answers stay equal. */
static bool shares_rounds(const struct service *sv, const Coord__V1__Read *read)
{
    return read->confirmation != NULL && read->freshness == COORD__V1__FRESHNESS__LEASE &&
           !read->cache && !confirm_by_lease(sv);
}

/* Contact is not needed for CF2. It sends a command away from a leader that is cut off. */
bool confirm_is_shown(const struct service *sv, const Coord__V1__Request *q)
{
    const Coord__V1__Confirmation *shown = NULL;

    if (q->kind_case == COORD__V1__REQUEST__KIND_READ && shares_rounds(sv, q->read))
        shown = q->read->confirmation;
    else if (q->kind_case == COORD__V1__REQUEST__KIND_WATCH && !confirm_by_lease(sv))
        shown = q->watch->confirmation;
    if (shown == NULL || !status_in_contact(sv))
        return false;
    return shown->term == sv->leading_ballot && shown->revision <= state_revision(sv->state);
}

void confirm_put_term(const struct service *sv, const Coord__V1__Read *read, struct buffer *answer)
{
    if (shares_rounds(sv, read))
        wire_put_varint(answer, ANSWER_CONFIRMED_TERM, sv->leading_ballot);
}

static bool is_open(const struct service *sv, uint64_t round)
{
    return round != 0 && !status_round_answered(sv, round);
}

bool confirm_is_awaited(const struct service *sv)
{
    if (confirm_by_lease(sv))
        return (sv->lease_wanted || sv->lease_awaited) && !status_lease_valid(sv);
    return is_open(sv, sv->round_asked) || is_open(sv, sv->round_awaited);
}

/* A round costs as much as many reads. So a busy leader first takes the input that has arrived: it
 * waits until a pass of the network thread brings no further request. */
static bool gathers(struct service *sv)
{
    struct askers *a = &sv->askers;
    bool has_grown = a->count > a->seen_count;

    if ((a->count == 1 && !a->were_several) || sv->now_ns - a->since_ns >= ms_to_ns(GATHER_MS_MAX))
        return false;
    if (!sv->budget.ends_round)
        return true;
    a->seen_count = a->count;
    return has_grown;
}

/* Every message of the round leaves after the requests that wait for it arrived. */
bool service_take_round(struct service *sv)
{
    if (sv->round_asked != 0 && status_round_answered(sv, sv->round_asked)) {
        sv->round_asked = 0;
        if (!confirm_by_lease(sv)) /* else only a grant ends the wait */
            sv->waited_ns = 0;
    }
    if (sv->round_awaited != 0 && status_round_answered(sv, sv->round_awaited)) {
        sv->round_awaited = is_open(sv, sv->round_awaited_last) ? sv->round_awaited_last : 0;
        sv->waited_ns = 0;
    }
    if (sv->round_asked != 0 || sv->askers.count == 0 || gathers(sv))
        return false;
    sv->askers = (struct askers){.were_several = sv->askers.count > 1};
    return true;
}

void service_round_begun(struct service *sv, uint64_t round)
{
    sv->round_asked = round;
}

uint64_t service_awaited_round(const struct service *sv)
{
    uint64_t round =
        sv->round_asked > sv->round_awaited_last ? sv->round_asked : sv->round_awaited_last;

    return sv->leading && is_open(sv, round) ? round : 0;
}

bool service_take_lease_round(struct service *sv)
{
    bool wanted = sv->lease_wanted;

    if (status_lease_valid(sv))
        sv->lease_wanted = sv->lease_awaited = false;
    return wanted && sv->now_ns >= status_lease_round_at(sv);
}
