/* command_table.c - see command_table.h. */
#include "coordd/state/command_table.h"

const struct command_traits command_traits_by_op[] = {
#define ROW(op, field, check, apply, write_set, authorize, sender, level, session, killed, full, \
            queue, ends)                                                                         \
    [COORD__V1__COMMAND__OP_##op] = {level, session, killed, full, queue, ends},
    COMMAND_TABLE(ROW)
#undef ROW
};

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
#define ROW(op, field, check, apply, write_set, authorize, sender, ...) FROM_##sender(op, field)
        COMMAND_TABLE(ROW)
#undef ROW
    default:
        return false;
    }
}
