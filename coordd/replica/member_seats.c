/* member_seats.c - the leader's rules for seats and for memory cells; see member_policy.h. */
#include <string.h>

#include "coordd/replica/member_policy.h"
#include "libcoord/base/check.h"

enum err member_take_seat(const struct member_survey *s, struct member_edit *edit,
                          struct cell_member *m, uint32_t seat)
{
    if (seat == 0)
        seat = m->id;
    if (seat > CELL_ID_MAX)
        return member_conclude(edit, ERR_INVALID, "seat: must be at most %d", CELL_ID_MAX);
    if (seat != m->id && s->list->level < LEVEL_BOUNDS)
        return member_conclude(edit, ERR_UNSUPPORTED,
                               "a seat other than the member's id needs feature level %d, and the "
                               "cell is at level %u; run `coordctl level raise`",
                               LEVEL_BOUNDS, s->list->level);
    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *other = &edit->list.members[i];

        if (member_in(cell_servers(s->list), i) && other != m && other->id != m->replaces &&
            member_seat(other) == seat)
            return member_conclude(edit, ERR_INVALID,
                                   "seat %u is taken by member %u (%s); replace that member, or "
                                   "give another --seat",
                                   seat, other->id, other->address);
    }
    m->seat = seat == m->id ? 0 : seat;
    return ERR_OK;
}

/* ---- memory cells ---- */

void member_open_seats(struct cell_config *list, const struct replica_member *seats, uint32_t count,
                       uint32_t own)
{
    struct cell_member *next = &list->members[1];

    list->memory = true;
    list->level = list->level > LEVEL_BOUNDS ? list->level : LEVEL_BOUNDS;
    list->auto_after_ms = 0;
    list->members[0].id = own;
    list->next_id = 0;
    for (const struct replica_member *seat = seats; seat < seats + count; seat++) {
        if (seat->id >= list->next_id)
            list->next_id = seat->id + 1;
        if (seat->id == own)
            continue;
        CHECK(next < list->members + CELL_MEMBERS_MAX);
        *next = (struct cell_member){
            .id = seat->id, .role = MEMBER_INVITED, .pending = PENDING_PROMOTE};
        memcpy(next->address, seat->address, strlen(seat->address));
        next++;
    }
}

/* The place of the member that has the seat or is invited to it, not of a successor; or -1. */
static int find_holder(const struct cell_config *list, uint32_t seat)
{
    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *m = &list->members[i];

        if (m->id != 0 && member_seat(m) == seat && m->replaces == 0 && m->role != MEMBER_LEAVING)
            return i;
    }
    return -1;
}

static enum err check_room(const struct cell_config *list, struct member_edit *edit)
{
    if (list->next_id > CELL_ID_MAX)
        return member_conclude(edit, ERR_QUOTA,
                               "the cell has used all member ids up to %d, one for each reboot; a "
                               "new epoch starts them again: stop all servers, run `coordd recover "
                               "--force` on one, and empty the others",
                               CELL_ID_MAX);
    if (cell_mask(list, MEMBER_NONE) == 0)
        return member_conclude(edit, ERR_UNAVAILABLE, "the member list is full");
    return member_check_configurations(edit);
}

/* The newcomer replaces a voter. It takes the place of a member of its seat that has no vote. */
static struct cell_member *add_newcomer(struct cell_config *list, int holder, int successor)
{
    const struct cell_member old = list->members[holder];
    bool votes = old.role == MEMBER_VOTER;
    int place = votes ? successor : holder;

    if (place < 0)
        for (place = 0; list->members[place].id != 0;)
            place++;
    list->members[place] = (struct cell_member){.id = list->next_id++,
                                                .seat = member_seat(&old),
                                                .pending = old.pending,
                                                .replaces = votes ? old.id : 0,
                                                .priority = old.priority};
    memcpy(list->members[place].zone, old.zone, sizeof old.zone);
    return &list->members[place];
}

enum err member_rejoin(const struct member_survey *s, const Coord__V1__MemberRejoin *q,
                       struct member_edit *edit)
{
    int holder = find_holder(s->list, q->seat);

    if (!s->list->memory)
        return member_conclude(edit, ERR_INVALID, "this cell is on disk, not a memory cell");
    if (holder < 0)
        return member_conclude(edit, ERR_NO_NODE, "the cell has no seat %u", q->seat);
    if (q->incarnation == 0)
        return member_conclude(edit, ERR_INVALID, "incarnation: must not be 0");
    if (member_check_program(s, q->level, edit) != ERR_OK)
        return ERR_UNSUPPORTED;

    struct cell_member *m = &edit->list.members[holder];
    int successor = member_successor(s->list, m->id), last = successor >= 0 ? successor : holder;

    if (s->list->members[last].incarnation == q->incarnation &&
        s->list->members[last].role == MEMBER_LEARNER)
        return ERR_OK;
    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if ((i == holder || i == successor) && member_in(s->alive, i))
            return member_conclude(edit, ERR_UNAVAILABLE,
                                   "seat %u is taken: member %u (%s) still answers", q->seat,
                                   s->list->members[i].id, s->list->members[i].address);
    if (m->role != MEMBER_INVITED) {
        enum err e = check_room(s->list, edit);

        if (e != ERR_OK)
            return e;
        m = add_newcomer(&edit->list, holder, successor);
    }
    if (member_set_address(edit, m, q->address) != ERR_OK)
        return ERR_INVALID;
    m->role = MEMBER_LEARNER;
    m->incarnation = q->incarnation;
    return member_conclude(edit, ERR_OK, "member %u has joined in seat %u at %s", m->id, q->seat,
                           m->address);
}
