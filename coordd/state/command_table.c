/* command_table.c - see command_table.h. */
#include "coordd/state/command_table.h"

const struct command_kind *const command_kinds[] = {
#define ROW(op, field, sender) [COORD__V1__COMMAND__OP_##op] = &command_kind_##field,
    COMMAND_TABLE(ROW)
#undef ROW
};

bool command_is_known(const Coord__V1__Command *c)
{
    return (size_t)c->op_case < sizeof command_kinds / sizeof(const struct command_kind *) &&
           command_kind(c) != NULL;
}

static bool only_deletes(const Coord__V1__Transaction *t)
{
    for (size_t i = 0; i < t->n_changes; i++)
        if (t->changes[i]->op_case != COORD__V1__CHANGE__OP_DELETE)
            return false;
    return true;
}

bool command_allowed_when_full(const Coord__V1__Command *c)
{
    if (command_traits(c)->when_full == FULL_ONLY_DELETES)
        return only_deletes(c->transaction);
    return command_traits(c)->when_full == FULL_ALLOWED;
}

bool command_of_write(Coord__V1__Command *c, const Coord__V1__Write *w)
{
    switch (w->op_case) {
#define FROM_LEADER(op, field)
#define FROM_CLIENT(op, field)                    \
    case COORD__V1__WRITE__OP_##op:               \
        c->op_case = COORD__V1__COMMAND__OP_##op; \
        c->field = w->field;                      \
        return true;
#define ROW(op, field, sender) FROM_##sender(op, field)
        COMMAND_TABLE(ROW)
#undef ROW
    default:
        return false;
    }
}
