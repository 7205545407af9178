/* agreed_status.c - see agreed_status.h. */
#include "libcoord/src/byzantine/jury/agreed_status.h"

#include <string.h>

typedef Coord__V1__MemberStatus status;

bool agreed_status_add(struct agreed_status *t, uint32_t member, const Coord__V1__Answer *answer)
{
    if (member < 1 || member > JURY_MEMBERS || answer == NULL ||
        answer->body_case != COORD__V1__ANSWER__BODY_MEMBER)
        return false;
    if (t->of[member - 1] == NULL)
        t->of[member - 1] = answer->member;
    return true;
}

uint32_t agreed_status_count(const struct agreed_status *t)
{
    uint32_t count = 0;
    for (int i = 0; i < JURY_MEMBERS; i++)
        count += t->of[i] != NULL;
    return count;
}

/* Returns whether `other` counts as one of the three statuses that a finding needs. */
typedef bool backing(const status *one, const status *other, uint32_t member);

static bool is_backed(const struct agreed_status *t, const status *one, backing *backs,
                      uint32_t member)
{
    int count = 0;
    for (int k = 0; k < JURY_MEMBERS; k++)
        count += t->of[k] != NULL && backs(one, t->of[k], member);
    return count >= AGREED_QUORUM;
}

static const status *backed(const struct agreed_status *t, backing *backs, uint32_t member)
{
    for (int i = 0; i < JURY_MEMBERS; i++)
        if (t->of[i] != NULL && is_backed(t, t->of[i], backs, member))
            return t->of[i];
    return NULL;
}

bool agreed_same_cell(const status *a, const status *b)
{
    return slice_equal(slice_of(a->cell.data, a->cell.len), slice_of(b->cell.data, b->cell.len)) &&
           strcmp(a->cell_name, b->cell_name) == 0 && a->epoch == b->epoch;
}

static bool backs_cell(const status *one, const status *other, uint32_t member)
{
    (void)member;
    return agreed_same_cell(one, other);
}

const status *agreed_cell(const struct agreed_status *t)
{
    return backed(t, backs_cell, 0);
}

static const Coord__V1__MemberInfo *entry_in(const status *m, uint32_t member)
{
    for (size_t i = 0; i < m->n_list; i++)
        if (m->list[i]->id == member)
            return m->list[i];
    return NULL;
}

static const char *address_in(const status *m, uint32_t member)
{
    const Coord__V1__MemberInfo *entry = entry_in(m, member);
    return entry != NULL ? entry->address : NULL;
}

static bool backs_address(const status *one, const status *other, uint32_t member)
{
    const char *a = address_in(one, member), *b = address_in(other, member);
    return a != NULL && b != NULL && strcmp(a, b) == 0;
}

const char *agreed_address(const struct agreed_status *t, uint32_t member)
{
    const status *m = backed(t, backs_address, member);
    return m != NULL ? address_in(m, member) : NULL;
}

static bool backs_leader(const status *one, const status *other, uint32_t member)
{
    (void)member;
    return one->leader == other->leader;
}

uint32_t agreed_leader(const struct agreed_status *t)
{
    const status *m = backed(t, backs_leader, 0);
    return m != NULL ? m->leader : 0;
}

static bool accuses(const status *one, const status *other, uint32_t member)
{
    (void)one;
    for (size_t i = 0; other->byzantine != NULL && i < other->byzantine->n_lied; i++)
        if (other->byzantine->lied[i] == member)
            return true;
    return false;
}

bool agreed_liar(const struct agreed_status *t, uint32_t member)
{
    return backed(t, accuses, member) != NULL;
}

/* Returns whether the server with status `m` sees `member` as alive. A server reports anybody as
 * alive, itself included, only while it has a state to serve. */
static bool is_alive_for(const status *m, uint32_t member)
{
    const Coord__V1__MemberInfo *entry = entry_in(m, member);
    return entry != NULL && entry->alive;
}

static bool misses(const status *one, const status *other, uint32_t member)
{
    (void)one;
    return is_alive_for(other, other->id) && !is_alive_for(other, member);
}

/* Returns whether two members began from different geneses. Only the first key set is compared,
 * because every later one follows from the log. */
static bool started_otherwise(const status *one, const status *other, uint32_t member)
{
    const Coord__V1__ByzantineStatus *a = one->byzantine, *b = other->byzantine;
    (void)member;
    return a != NULL && b != NULL && a->term == 1 && b->term == 1 &&
           !slice_equal(slice_of(a->genesis.data, a->genesis.len),
                        slice_of(b->genesis.data, b->genesis.len));
}

enum agreed_absence agreed_absence(const struct agreed_status *t, uint32_t member)
{
    const status *own = t->of[member - 1], *cell = agreed_cell(t);
    if (own == NULL || cell == NULL)
        return ABSENCE_NONE;
    if (!agreed_same_cell(own, cell))
        return ABSENCE_OTHER_CELL;
    if (!is_alive_for(own, member))
        return ABSENCE_NO_STATE;
    if (is_backed(t, own, started_otherwise, member))
        return ABSENCE_OTHER_START;
    return is_backed(t, own, misses, member) ? ABSENCE_CUT_OFF : ABSENCE_NONE;
}

uint64_t agreed_floor(const struct agreed_status *t, agreed_number *figure)
{
    uint64_t values[JURY_MEMBERS];
    for (int i = 0; i < JURY_MEMBERS; i++)
        values[i] = t->of[i] != NULL ? figure(t->of[i]) : 0;
    return jury_reached(values, AGREED_QUORUM);
}
