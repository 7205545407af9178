/* member_policy.c - see member_policy.h. */
#include "coordd/replica/member_policy.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct member_ids member_ids(const struct cell_config *list, uint32_t mask)
{
    struct member_ids ids = {"none"};
    size_t length = 0;

    for (int i = cell_next_by_id(list, mask, 0); i >= 0 && length < sizeof ids.text;
         i = cell_next_by_id(list, mask, list->members[i].id))
        length += (size_t)snprintf(ids.text + length, sizeof ids.text - length, "%s%u",
                                   length == 0 ? "" : ",", list->members[i].id);
    return ids;
}

bool member_majority(uint32_t mask, uint32_t voters)
{
    return 2 * mask_count(mask & voters) > mask_count(voters);
}

uint32_t member_pending(const struct cell_config *list, enum member_pending pending)
{
    uint32_t mask = 0;

    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if (list->members[i].pending == pending)
            mask |= 1u << i;
    return mask;
}

uint32_t member_future_voters(const struct cell_config *list)
{
    return (cell_mask(list, MEMBER_VOTER) & member_pending(list, PENDING_NONE)) |
           member_pending(list, PENDING_PROMOTE);
}

int member_successor(const struct cell_config *list, uint32_t id)
{
    for (int i = 0; id != 0 && i < CELL_MEMBERS_MAX; i++)
        if (list->members[i].replaces == id)
            return i;
    return -1;
}

void member_withdraw(struct cell_config *list, int place)
{
    struct cell_member *m = &list->members[place];
    int successor = member_successor(list, m->id);

    m->replaces = 0;
    if (successor >= 0)
        list->members[successor].replaces = 0;
    if (m->pending == PENDING_NONE)
        return;
    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        list->members[i].pending = PENDING_NONE;
}

void member_drop(struct cell_config *list, int place)
{
    member_withdraw(list, place);
    memset(&list->members[place], 0, sizeof list->members[place]);
}

void member_edit_init(struct member_edit *edit, const struct cell_config *list)
{
    edit->list = *list;
    edit->changed = false;
    edit->invited = 0;
    edit->text[0] = '\0';
}

enum err member_conclude(struct member_edit *edit, enum err outcome, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(edit->text, sizeof edit->text, format, arguments);
    va_end(arguments);
    edit->changed = outcome == ERR_OK;
    return outcome;
}

enum err member_unknown(struct member_edit *edit, uint32_t id)
{
    return member_conclude(edit, ERR_NO_NODE, "the cell has no member %u", id);
}
