/* orphans.c - see orphans.h. */
#define _GNU_SOURCE
#include "libcoord/src/witness/orphans.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "libcoord/src/guard/process_list.h"

void orphans_describe_origin(char ret[ORPHANS_ORIGIN_BYTES])
{
    struct census c;
    process_list_init(&c);
    snprintf(ret, ORPHANS_ORIGIN_BYTES, "%d %d %" PRIu64, c.self.pid, c.self.session,
             process_list_start_ticks(&c.self));
    census_release(&c);
}

static bool finds_none(const struct process *holder, uint64_t start_ticks)
{
    struct census c;
    const struct process *p;
    process_list_init(&c);
    /* It may have called setsid later. */
    process_list_add_either(&c, getsid, holder->session, holder->pid);
    bool none = !c.has_gaps && process_list_start_ticks(&c.self) != 0;
    for (size_t i = 0; none && (p = census_at(&c, i)) != NULL; i++)
        none = p->is_dead || p->listed_parent != c.self.listed_parent ||
               process_list_start_ticks(p) < start_ticks;
    census_release(&c);
    return none;
}

bool orphans_are_dead(const char *origin)
{
    enum { SCANS = 2 }; /* one can miss a process whose parent exits meanwhile */
    struct process holder = {.pid = 0};
    uint64_t start_ticks = 0;
    bool none = sscanf(origin, "%d %d %" SCNu64, &holder.pid, &holder.session, &start_ticks) == 3;
    for (int i = 0; none && i < SCANS; i++)
        none = finds_none(&holder, start_ticks);
    return none;
}
