/* member_plan.c - decides what the leader does next about the list; see member_policy.h. */
#include <string.h>

#include "coordd/replica/member_policy.h"

/* ---- changes that affect no vote ---- */

/* True if `m` has asked for a seat whose member still answers. A late request of an earlier boot
 * adds such a successor, and so does a second server that asks while the seat's member is briefly
 * silent. */
static bool is_needless(const struct member_survey *s, const struct cell_member *m)
{
    int holder = cell_place(s->list, m->replaces);

    return member_has_rejoined(s->list, m) && holder >= 0 && member_in(s->alive, holder);
}

/* Returns the reason to remove the member from the list now, or NULL. */
static const char *reason_to_drop(const struct member_survey *s, const struct cell_member *m)
{
    int successor = member_successor(s->list, m->id);

    if (m->role == MEMBER_LEAVING)
        return "the new voters have taken over";
    if (is_needless(s, m))
        return "the member in its seat still answers";
    if (m->role == MEMBER_INVITED && !s->list->memory && s->wall_ms >= m->invited_until_ms)
        return "its invitation has expired";
    if (m->role == MEMBER_LEARNER && successor >= 0 && member_in(s->ready, successor))
        return "its successor is ready";
    return NULL;
}

static bool plan_drop(const struct member_survey *s, struct member_edit *edit)
{
    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        const char *reason = reason_to_drop(s, &s->list->members[i]);

        if (reason == NULL)
            continue;
        member_drop(&edit->list, i);
        member_conclude(edit, ERR_OK, "member %u is removed: %s", s->list->members[i].id, reason);
        return true;
    }
    return false;
}

/* ---- requested changes of voters ---- */

/* Every newcomer and a majority of the new voters must be ready. */
static bool can_take_over(const struct member_survey *s, uint32_t voters)
{
    uint32_t newcomers = voters & ~cell_mask(s->list, MEMBER_VOTER);

    return (newcomers & ~s->ready) == 0 && member_majority(s->ready, voters);
}

static uint32_t swapped(const struct cell_config *list, int out, int in)
{
    return (cell_mask(list, MEMBER_VOTER) & ~(1u << out)) | 1u << in;
}

static bool plan_replacement(const struct member_survey *s, struct member_edit *edit)
{
    struct cell_member *members = edit->list.members;

    for (int in = 0; in < CELL_MEMBERS_MAX; in++) {
        int out = cell_place(s->list, members[in].replaces);

        if (out < 0 || members[out].role != MEMBER_VOTER || is_needless(s, &members[in]) ||
            !can_take_over(s, swapped(s->list, out, in)))
            continue;
        members[out].role = MEMBER_LEAVING;
        members[in].role = MEMBER_VOTER;
        members[in].replaces = 0;
        member_conclude(edit, ERR_OK, "member %u takes the vote of member %u", members[in].id,
                        members[out].id);
        return true;
    }
    return false;
}

static bool plan_pending(const struct member_survey *s, struct member_edit *edit)
{
    static const enum member_role roles[] = {[PENDING_PROMOTE] = MEMBER_VOTER,
                                             [PENDING_REMOVE] = MEMBER_LEAVING,
                                             [PENDING_DEMOTE] = MEMBER_LEARNER};
    uint32_t voters = member_future_voters(&edit->list);
    struct member_ids ids;

    if (voters == cell_mask(s->list, MEMBER_VOTER) || !can_take_over(s, voters))
        return false;
    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        struct cell_member *m = &edit->list.members[i];

        if (m->pending != PENDING_NONE)
            m->role = roles[m->pending];
        m->pending = PENDING_NONE;
        if (m->role == MEMBER_VOTER)
            m->invited_until_ms = 0;
    }
    ids = member_ids(s->list, voters);
    member_conclude(edit, ERR_OK, "the voters change to %s", ids.text);
    return true;
}

/* ---- automatic swaps ---- */

/* Returns the mask of the members in the zone. The empty zone has no members. */
static uint32_t zone_mask(const struct cell_config *list, const char *zone)
{
    uint32_t mask = 0;

    for (int i = 0; zone[0] != '\0' && i < CELL_MEMBERS_MAX; i++)
        if (strcmp(list->members[i].zone, zone) == 0)
            mask |= 1u << i;
    return mask;
}

static bool is_spare(const struct cell_config *list, const struct cell_member *m)
{
    return m->role == MEMBER_LEARNER && m->pending == PENDING_NONE && m->replaces == 0 &&
           member_successor(list, m->id) < 0;
}

/* Returns the place of the ready spare whose zone has the fewest voters. It skips spares that are
 * low on disk, or would give their zone a majority. If none fits, it returns -1 and sets *why. */
static int choose_spare(const struct member_survey *s, int out, const char **why)
{
    uint32_t voters = cell_mask(s->list, MEMBER_VOTER), fewest = UINT32_MAX;
    int best = -1;

    *why = "no spare is ready";
    for (int in = 0; in < CELL_MEMBERS_MAX; in++) {
        const struct cell_member *m = &s->list->members[in];
        uint32_t next = swapped(s->list, out, in), zone = zone_mask(s->list, m->zone);
        uint32_t neighbours = mask_count(zone & next & voters);

        if (!is_spare(s->list, m) || member_in(s->disk_low, in) || !can_take_over(s, next))
            continue;
        if (member_majority(zone, next) && !member_majority(zone, voters)) {
            *why = "every ready spare would put a majority of the voters in one zone";
        } else if (neighbours < fewest) {
            fewest = neighbours;
            best = in;
        }
    }
    return best;
}

static enum member_plan plan_swap(const struct member_survey *s, struct member_edit *edit)
{
    struct cell_member *members = edit->list.members;
    enum member_plan plan = PLAN_NOTHING;

    for (int out = 0; s->list->auto_after_ms != 0 && out < CELL_MEMBERS_MAX; out++) {
        const char *why;
        int in;

        if (members[out].role != MEMBER_VOTER || members[out].pending != PENDING_NONE ||
            member_in(s->alive, out) || s->silent_ms[out] < s->list->auto_after_ms ||
            s->silent_ms[out] < s->answer_ms)
            continue;
        in = choose_spare(s, out, &why);
        if (in >= 0) {
            members[out].role = MEMBER_LEARNER;
            members[in].role = MEMBER_VOTER;
            member_conclude(edit, ERR_OK,
                            "spare %u takes the vote of member %u, which does not answer",
                            members[in].id, members[out].id);
            return PLAN_VOTERS;
        }
        member_conclude(edit, ERR_UNAVAILABLE, "member %u does not answer and keeps its vote: %s",
                        members[out].id, why);
        plan = PLAN_NO_SPARE;
    }
    return plan;
}

/* ---- added seats ---- */

/* Returns the mask of the spares in listed seats that are to be promoted. It is 0 while a voter has
 * no listed seat, or a promotion, demotion or removal is pending. Without `regrow`, the number of
 * seats must also be odd, and each seat needs a voter or a spare. */
static uint32_t added_seats(const struct member_survey *s)
{
    uint32_t voters = cell_mask(s->list, MEMBER_VOTER), seated = 0;

    for (uint32_t i = 0; i < s->seats.count; i++) {
        int place = member_seat_holder(s->list, s->seats.numbers[i]);

        if (place >= 0 && (member_in(voters, place) || is_spare(s->list, &s->list->members[place])))
            seated |= 1u << place;
    }
    bool is_whole = mask_count(seated) == s->seats.count && s->seats.count % 2 != 0;

    if ((!is_whole && !s->seats.regrow) || (voters & ~seated) != 0)
        return 0;
    return member_future_voters(s->list) == voters ? seated & ~voters : 0;
}

static bool plan_growth(const struct member_survey *s, struct member_edit *edit)
{
    uint32_t added = added_seats(s);

    if (s->seats.regrow) {
        added &= s->ready;
        if (mask_count(added | cell_mask(s->list, MEMBER_VOTER)) % 2 == 0)
            added &= added - 1;
    }
    if (added == 0 || ((added | cell_mask(s->list, MEMBER_VOTER)) & ~s->ready) != 0)
        return false;
    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if (member_in(added, i))
            edit->list.members[i].pending = PENDING_PROMOTE;
    return plan_pending(s, edit);
}

/* ---- the plan ---- */

enum member_plan member_plan_voters(const struct member_survey *s, struct member_edit *edit)
{
    member_edit_init(edit, s->list);
    if (s->list->configuration >= CELL_CONFIGURATION_MAX)
        return PLAN_NOTHING;
    if (plan_replacement(s, edit) || plan_pending(s, edit) || plan_growth(s, edit))
        return PLAN_VOTERS;
    return plan_swap(s, edit);
}

enum member_plan member_plan(const struct member_survey *s, struct member_edit *edit)
{
    member_edit_init(edit, s->list);
    return plan_drop(s, edit) ? PLAN_LIST : member_plan_voters(s, edit);
}

uint32_t member_preferred_leader(const struct member_survey *s)
{
    const struct cell_member *best = cell_find(s->list, s->self);

    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *m = &s->list->members[i];

        if (m->priority > best->priority && m->role == MEMBER_VOTER && m->pending == PENDING_NONE &&
            member_in(s->ready & ~s->disk_low & ~s->lagging, i) &&
            member_successor(s->list, m->id) < 0)
            best = m;
    }
    return best->id == s->self ? 0 : best->id;
}

bool member_plan_is_idle(const struct member_survey *s)
{
    const struct cell_config *list = s->list;

    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        const struct cell_member *m = &list->members[i];

        if (m->role == MEMBER_INVITED || m->role == MEMBER_LEAVING || m->pending != PENDING_NONE ||
            m->replaces != 0 || m->priority != 0)
            return false;
    }
    return list->auto_after_ms == 0 && added_seats(s) == 0;
}
