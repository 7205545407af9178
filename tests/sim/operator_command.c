/* operator_command.c - draws the operator's commands; see operator.h.
 *
 * The operator sees the chosen list, but does not wait for one change before it asks for the next.
 * Many commands therefore conflict and are refused. */
#include "tests/sim/draw.h"
#include "tests/sim/sim.h"

enum { IDS_MAX = 4 };

#define SEND(s, kind, field, body)                       \
    do {                                                 \
        Coord__V1__Admin admin = COORD__V1__ADMIN__INIT; \
        admin.op_case = COORD__V1__ADMIN__OP_##kind;     \
        admin.field = (body);                            \
        operator_send((s), &admin);                      \
    } while (0)

/* ---- choosing members ---- */

static uint32_t places_of(const struct sim *s, enum member_role role)
{
    return cell_mask(&s->truth.list, role);
}

static uint32_t listed(const struct sim *s)
{
    return cell_servers(&s->truth.list) | places_of(s, MEMBER_INVITED);
}

/* Up to `most` different members of these places. Returns their number. */
static uint32_t draw_ids(struct sim *s, uint32_t places, uint32_t most, uint32_t *ids)
{
    uint32_t count = 0;
    while (places != 0 && count < most) {
        uint32_t place = between(&s->member_random, 0, CELL_MEMBERS_MAX - 1);
        if ((places >> place & 1) != 0)
            ids[count++] = s->truth.list.members[place].id;
        places &= ~(UINT32_C(1) << place);
    }
    return count;
}

/* 0 if there is none. */
static uint32_t draw_id(struct sim *s, uint32_t places)
{
    uint32_t id = 0;
    (void)draw_ids(s, places, 1, &id);
    return id;
}

static char *draw_zone(struct sim *s)
{
    static const char *const zones[] = {"", "", "a", "b"};
    return (char *)zones[prng_below(&s->member_random, sizeof(zones) / sizeof(zones[0]))];
}

static bool may_invite(const struct sim *s)
{
    return s->truth.list.next_id <= NET_NOBODY && mask_count(listed(s)) < s->swarm.listed_max;
}

static bool keeps_its_vote(const struct cell_member *m)
{
    return m != NULL && m->role == MEMBER_VOTER && m->pending == PENDING_NONE;
}

/* Permanent faults are budgeted for swarm.voters_min. */
static uint32_t surplus_votes(const struct sim *s)
{
    uint32_t staying = 0;
    if (s->swarm.voters_min == 1)
        return IDS_MAX; /* the cell itself must keep its last voter */
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        staying += keeps_its_vote(&s->truth.list.members[i]);
    return staying > s->swarm.voters_min ? staying - s->swarm.voters_min : 0;
}

/* How many votes a new command may take away. */
static uint32_t votes_to_take(const struct sim *s)
{
    bool is_taking = operator_awaits(s, COORD__V1__ADMIN__OP_REMOVE) ||
                     operator_awaits(s, COORD__V1__ADMIN__OP_DEMOTE);
    return is_taking && s->swarm.voters_min > 1 ? 0 : surplus_votes(s);
}

bool operator_takes_too_many(const struct sim *s, const Coord__V1__Admin *admin)
{
    const Coord__V1__MemberIds *named =
        admin->op_case == COORD__V1__ADMIN__OP_DEMOTE   ? admin->demote
        : admin->op_case == COORD__V1__ADMIN__OP_REMOVE ? admin->remove
                                                        : NULL;
    uint32_t taken = 0;
    for (size_t i = 0; named != NULL && i < named->n_ids; i++)
        taken += keeps_its_vote(cell_find(&s->truth.list, named->ids[i]));
    return taken > surplus_votes(s);
}

/* ---- commands ---- */

static void add(struct sim *s)
{
    Coord__V1__MemberAdd m = COORD__V1__MEMBER_ADD__INIT;
    uint8_t secret[OPERATOR_SECRET_BYTES];
    prng_fill(&s->member_random, secret, sizeof(secret));
    m.secret = (ProtobufCBinaryData){sizeof(secret), secret};
    m.zone = draw_zone(s);
    if (may_invite(s))
        SEND(s, ADD, add, &m);
}

void operator_replace(struct sim *s, uint32_t id)
{
    Coord__V1__MemberReplace m = COORD__V1__MEMBER_REPLACE__INIT;
    uint8_t secret[OPERATOR_SECRET_BYTES];
    prng_fill(&s->member_random, secret, sizeof(secret));
    m.id = id;
    m.force = often(&s->member_random, 80);
    if (!may_invite(s) || often(&s->member_random, 40))
        m.spare = draw_id(s, places_of(s, MEMBER_LEARNER));
    if (m.spare == 0)
        m.secret = (ProtobufCBinaryData){sizeof(secret), secret};
    if (m.spare != 0 || may_invite(s))
        SEND(s, REPLACE, replace, &m);
}

static void replace(struct sim *s)
{
    operator_replace(s, draw_id(s, listed(s)));
}

/* False if it names nobody. */
static bool draw_group(struct sim *s, uint32_t places, uint32_t most, uint32_t ids[IDS_MAX],
                       Coord__V1__MemberIds *ret)
{
    uint32_t wanted = spread(&s->member_random, 1, IDS_MAX);
    coord__v1__member_ids__init(ret);
    if (often(&s->member_random, 20))
        places = listed(s);
    ret->ids = ids;
    ret->n_ids = draw_ids(s, places, wanted < most ? wanted : most, ids);
    ret->even = often(&s->member_random, 60);
    return ret->n_ids > 0;
}

static void promote(struct sim *s)
{
    Coord__V1__MemberIds m;
    uint32_t ids[IDS_MAX];
    if (draw_group(s, places_of(s, MEMBER_LEARNER), IDS_MAX, ids, &m))
        SEND(s, PROMOTE, promote, &m);
}

static void demote(struct sim *s)
{
    Coord__V1__MemberIds m;
    uint32_t ids[IDS_MAX];
    if (draw_group(s, places_of(s, MEMBER_VOTER), votes_to_take(s), ids, &m))
        SEND(s, DEMOTE, demote, &m);
}

static void remove_members(struct sim *s)
{
    Coord__V1__MemberIds m;
    uint32_t ids[IDS_MAX];
    if (draw_group(s, listed(s), votes_to_take(s), ids, &m))
        SEND(s, REMOVE, remove, &m);
}

static void cancel(struct sim *s)
{
    Coord__V1__MemberCancel m = COORD__V1__MEMBER_CANCEL__INIT;
    m.id = draw_id(s, listed(s));
    SEND(s, CANCEL, cancel, &m);
}

static void move(struct sim *s)
{
    Coord__V1__MemberMove m = COORD__V1__MEMBER_MOVE__INIT;
    const struct server *n = server_draw_member(s, &s->member_random);
    char address[SERVER_ADDRESS_BYTES];
    server_format_address(address, n->port + SERVER_PORT_STEP);
    m.id = n->id;
    m.address = address;
    if (!operator_awaits(s, COORD__V1__ADMIN__OP_MOVE) && often(&s->member_random, 40))
        SEND(s, MOVE, move, &m);
}

static void set(struct sim *s)
{
    Coord__V1__MemberSet m = COORD__V1__MEMBER_SET__INIT;
    m.id = draw_id(s, listed(s));
    m.new_priority_case = COORD__V1__MEMBER_SET__NEW_PRIORITY_PRIORITY;
    m.priority = between(&s->member_random, 0, 2);
    m.new_zone_case = COORD__V1__MEMBER_SET__NEW_ZONE_ZONE;
    m.zone = draw_zone(s);
    SEND(s, SET, set, &m);
}

static void set_auto(struct sim *s)
{
    Coord__V1__MemberAuto m = COORD__V1__MEMBER_AUTO__INIT;
    m.after_ms = maybe(&s->member_random, 80, 100, 3000);
    SEND(s, AUTOMATIC, automatic, &m);
}

static void hold_level(struct sim *s)
{
    Coord__V1__LevelHold m = COORD__V1__LEVEL_HOLD__INIT;
    SEND(s, HOLD, hold, &m);
}

static void raise_level(struct sim *s)
{
    Coord__V1__LevelRaise m = COORD__V1__LEVEL_RAISE__INIT;
    uint32_t ids[IDS_MAX];
    m.without = ids;
    m.n_without = draw_ids(s, listed(s), between(&s->member_random, 0, IDS_MAX), ids);
    SEND(s, RAISE_LEVEL, raise_level, &m);
}

void operator_command(struct sim *s)
{
    /* Repeated by weight. swarm.commands_mask has one bit for each. */
    static void (*const commands[])(struct sim *) = {
        add,     add,     add,      replace,    replace,        promote,
        promote, promote, demote,   demote,     remove_members, cancel,
        move,    set,     set_auto, hold_level, raise_level};
    uint64_t at = prng_below(&s->member_random, sizeof(commands) / sizeof(commands[0]));
    if (s->truth.list.version == 0 && often(&s->member_random, 10))
        raise_level(s);
    else if ((s->swarm.commands_mask >> at & 1) != 0)
        commands[at](s);
}
