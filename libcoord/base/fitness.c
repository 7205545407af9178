/* fitness.c - see fitness.h. */
#include "libcoord/base/fitness.h"

#include <stddef.h>

#include "libcoord/base/units.h"

const char *fitness_objection(uint32_t fitness)
{
    static const char *const texts[] = {
        [FITNESS_COUNTS] = NULL,
        [FITNESS_NO_LEADER] = "it has no leader with a majority",
        [FITNESS_NO_STATE] = "it is fetching the state",
        [FITNESS_DISK_FULL] = "its disk is full",
        [FITNESS_DISK_HUNG] = "its disk does not respond",
        [FITNESS_BEHIND] = "it has not caught up with the leader",
        [FITNESS_STARTING] = "it has just started, or is stopping",
    };
    return fitness < sizeof texts / sizeof *texts ? texts[fitness] : "it is not ready";
}

void pace_note(struct pace *p, uint64_t stored, uint64_t chosen, int64_t now_ns, int64_t lag_ms)
{
    if (stored >= chosen)
        *p = (struct pace){.kept = true};
    else if (stored >= p->goal)
        *p = (struct pace){.goal = chosen,
                           .due_ns = now_ns + ms_to_ns(lag_ms),
                           .kept = p->goal == 0 ? p->kept : now_ns <= p->due_ns};
}

bool pace_is_kept(const struct pace *p, int64_t now_ns)
{
    return p->kept && (p->goal == 0 || now_ns <= p->due_ns);
}

bool mesh_is_cut(const struct mesh *m, uint32_t a, uint32_t b)
{
    return a != b && (m->unlinked[a] >> b & m->unlinked[b] >> a & 1) != 0;
}

static bool can_elect(const struct mesh *m, uint32_t among, uint32_t quorum)
{
    for (uint32_t a = 0; among >> a != 0; a++) {
        uint32_t votes = 0;
        for (uint32_t b = 0; among >> b != 0; b++)
            votes += (among >> a & among >> b & 1) != 0 && !mesh_is_cut(m, a, b);
        if (votes >= quorum)
            return true;
    }
    return false;
}

int mesh_failures_tolerated(const struct mesh *m, uint32_t quorum)
{
    int fatal = __builtin_popcount(m->counting);
    for (uint32_t left = m->counting; left != 0; left = (left - 1) & m->counting) {
        int failed = __builtin_popcount(m->counting & ~left);
        if (failed < fatal && !can_elect(m, left, quorum))
            fatal = failed;
    }
    return fatal - 1;
}
