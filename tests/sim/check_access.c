/* check_access.c - see check_access.h. */
#include "tests/sim/check_access.h"

#include <inttypes.h>

#include "tests/sim/paths.h"
#include "tests/sim/sim.h"

const char *access_principal(const struct sim *s, uint64_t owner)
{
    if (s->swarm.set_list_ppm == 0)
        return "sim";
    if (s->variant != NULL) /* a host's KeepAlives need the principal of its sessions */
        return owner % s->swarm.hosts == 0 ? MODEL_OPERATOR
                                           : model_users[owner % s->swarm.hosts - 1];
    return owner == OPERATOR_OWNER ? MODEL_OPERATOR : model_users[owner % MODEL_USERS];
}

static void compare(struct sim *s, uint32_t client, const char *path, int needed,
                    const Coord__V1__Answer *a)
{
    const char *who = access_principal(s, client);
    int right = model_right(&s->model, who, path, a->revision);
    if ((right < needed) != (a->status == COORD__V1__STATUS__PERMISSION))
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "client %" PRIu32
                     " (%s) has right %d at %s and needs %d, but gets %s at revision %" PRIu64,
                     client, who, right, path, needed, err_name((enum err)a->status), a->revision);
}

void check_access_answer(struct sim *s, uint32_t client, const struct call *call,
                         const Coord__V1__Answer *a)
{
    s->journal.counts[COUNT_DENIALS] += a->status == COORD__V1__STATUS__PERMISSION;
    if (a->status == COORD__V1__STATUS__CANCELLED)
        return;
    if (call->op == OP_GET || call->op == OP_STAT || call->op == OP_WATCH)
        compare(s, client, path_text(call->path), RIGHT_READ, a);
    else if (call->op == OP_PUT || call->op == OP_FORCE)
        compare(s, client, path_text(call->path), call->op == OP_PUT ? RIGHT_WRITE : RIGHT_ADMIN,
                a);
    else if (call->op == OP_LIST)
        compare(s, client, "/dir", RIGHT_READ, a);
    else if (a->body_case == COORD__V1__ANSWER__BODY_LOCKS)
        for (size_t i = 0; i < a->locks->n_locks; i++)
            compare(s, client, a->locks->locks[i]->path, RIGHT_READ, a);
}

void check_access_shown(struct sim *s, uint32_t client, const char *what, const char *path,
                        uint64_t since)
{
    const char *who = access_principal(s, client);
    if (!model_ever_reads(&s->model, who, path, since, true))
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "client %" PRIu32
                     " (%s) gets %s of %s, which it may not read since revision %" PRIu64,
                     client, who, what, path, since);
}
