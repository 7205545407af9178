/* testimony.c - see testimony.h. */
#include "libcoord/src/session/jury/testimony.h"

#include <string.h>

typedef Coord__V1__MemberStatus status;

bool testimony_add(struct testimony *t, uint32_t member, const Coord__V1__Answer *answer)
{
    if (member < 1 || member > JURY_MEMBERS || answer == NULL ||
        answer->body_case != COORD__V1__ANSWER__BODY_MEMBER)
        return false;
    if (t->of[member - 1] == NULL)
        t->of[member - 1] = answer->member;
    return true;
}

uint32_t testimony_count(const struct testimony *t)
{
    uint32_t count = 0;
    for (int i = 0; i < JURY_MEMBERS; i++)
        count += t->of[i] != NULL;
    return count;
}

/* Whether `other` backs what `one` says about a member. */
typedef bool backing(const status *one, const status *other, uint32_t member);

static const status *backed(const struct testimony *t, backing *backs, uint32_t member)
{
    for (int i = 0; i < JURY_MEMBERS; i++) {
        int count = 0;
        for (int k = 0; t->of[i] != NULL && k < JURY_MEMBERS; k++)
            count += t->of[k] != NULL && backs(t->of[i], t->of[k], member);
        if (count >= TESTIMONY_QUORUM)
            return t->of[i];
    }
    return NULL;
}

bool testimony_same_cell(const status *a, const status *b)
{
    return slice_equal(slice_of(a->cell.data, a->cell.len), slice_of(b->cell.data, b->cell.len)) &&
           strcmp(a->cell_name, b->cell_name) == 0 && a->epoch == b->epoch;
}

static bool backs_cell(const status *one, const status *other, uint32_t member)
{
    (void)member;
    return testimony_same_cell(one, other);
}

const status *testimony_cell(const struct testimony *t)
{
    return backed(t, backs_cell, 0);
}

static const char *address_in(const status *m, uint32_t member)
{
    for (size_t i = 0; i < m->n_list; i++)
        if (m->list[i]->id == member)
            return m->list[i]->address;
    return NULL;
}

static bool backs_address(const status *one, const status *other, uint32_t member)
{
    const char *a = address_in(one, member), *b = address_in(other, member);
    return a != NULL && b != NULL && strcmp(a, b) == 0;
}

const char *testimony_address(const struct testimony *t, uint32_t member)
{
    const status *m = backed(t, backs_address, member);
    return m != NULL ? address_in(m, member) : NULL;
}

static bool backs_leader(const status *one, const status *other, uint32_t member)
{
    (void)member;
    return one->leader == other->leader;
}

uint32_t testimony_leader(const struct testimony *t)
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

bool testimony_convicts(const struct testimony *t, uint32_t member)
{
    return backed(t, accuses, member) != NULL;
}

uint64_t testimony_reached(const struct testimony *t, testimony_figure *figure)
{
    uint64_t values[JURY_MEMBERS];
    for (int i = 0; i < JURY_MEMBERS; i++)
        values[i] = t->of[i] != NULL ? figure(t->of[i]) : 0;
    return jury_reached(values, TESTIMONY_QUORUM);
}
