/* operator_rejoin.c - a server that has lost its directory asks for its seat with the real request.
 * This file stands in for coordd/seats/seating.c, on that server and on the leader. */
#include <inttypes.h>

#include "coordd/replica/member_admin.h"
#include "tests/sim/sim.h"

enum {
    STRANGER_ONE_IN = 4,
    /* This bit of an incarnation marks a stranger: a server that claims the seat's address, but
     * does not answer there. */
    STRANGER_BIT = 2,
    RETIRED_PORTS = 1000000, /* no member list has a port from here on */
};

static bool is_stranger(const Coord__V1__MemberRejoin *q)
{
    return (q->incarnation & STRANGER_BIT) != 0;
}

static void send_rejoin(const struct server *lost, uint64_t incarnation)
{
    Coord__V1__Admin admin = COORD__V1__ADMIN__INIT;
    Coord__V1__MemberRejoin q = COORD__V1__MEMBER_REJOIN__INIT;
    char address[SERVER_ADDRESS_BYTES];
    server_format_address(address, lost->port);
    q.seat = cell_seat(&lost->sim->truth.list, lost->id);
    q.incarnation = incarnation;
    q.address = address;
    q.level = LEVEL_LATEST;
    q.on_disk = true;
    admin.op_case = COORD__V1__ADMIN__OP_REJOIN;
    admin.rejoin = &q;
    operator_send(lost->sim, &admin);
}

void operator_rejoin(const struct server *lost)
{
    struct prng *random = &lost->sim->member_random;
    uint64_t incarnation = (prng_next(random) | 1) & ~(uint64_t)STRANGER_BIT;
    send_rejoin(lost, incarnation);
    if (prng_chance(random, 1, STRANGER_ONE_IN))
        send_rejoin(lost, incarnation | STRANGER_BIT);
}

void operator_show_seat(struct server *to, const Coord__V1__MemberRejoin *q)
{
    const struct listed_seats seats = {.count = 1,
                                       .numbers = {q->seat},
                                       .addresses = {"sim"},
                                       .answering = {q->incarnation & ~(uint64_t)STRANGER_BIT}};
    if (to->replica != NULL)
        member_admin_set_seats(replica_engine(to->replica), &seats);
}

static const struct cell_member *find_incarnation(const struct cell_config *list,
                                                  uint64_t incarnation)
{
    for (const struct cell_member *m = list->members; m < list->members + CELL_MEMBERS_MAX; m++)
        if (m->id != 0 && m->incarnation == incarnation)
            return m;
    return NULL;
}

/* Returns what is wrong with the admission of `m`, or NULL. */
static const char *judge(const struct sim *s, const Coord__V1__MemberRejoin *q,
                         const struct cell_member *m)
{
    if (is_stranger(q))
        return "although the leader has not reached it (SD6)";
    if (m == NULL || member_seat(m) != q->seat)
        return "but is not listed in that seat (MC1)";
    if (s->servers[m->id - 1].life != 0)
        return "under an earlier id (MC1)";
    return m->role == MEMBER_VOTER ? "and votes before it has caught up" : NULL;
}

void operator_take_seat(struct sim *s, const Coord__V1__MemberRejoin *q,
                        const struct cell_config *list)
{
    const struct cell_member *m = find_incarnation(list, q->incarnation);
    const char *wrong = judge(s, q, m);
    if (wrong != NULL) {
        journal_fail(&s->journal, VERDICT_SAFETY, "an empty server gets seat %" PRIu32 " %s",
                     q->seat, wrong);
        return;
    }
    uint32_t port = server_parse_port(q->address), former = server_at(s, port);
    if (former != NET_NOBODY)
        s->servers[former].port = RETIRED_PORTS + former;
    while (s->servers_count < m->id)
        sim_add_server(s);
    s->servers[m->id - 1].port = port;
    s->journal.counts[COUNT_REJOINS]++;
    server_join(s, m->id, list);
}
