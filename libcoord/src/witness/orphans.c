/* orphans.c - see orphans.h. */
#define _GNU_SOURCE
#include "libcoord/src/witness/orphans.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "libcoord/src/guard/process_list.h"

void orphans_describe_origin(char ret[ORPHANS_ORIGIN_BYTES])
{
    struct process_list list;
    process_list_init(&list);
    snprintf(ret, ORPHANS_ORIGIN_BYTES, "%d %d %" PRIu64, list.self.pid, list.self.session,
             process_list_stat(&list.self, STAT_START_TICKS));
    process_list_release(&list);
}

static bool finds_none(const struct process *holder, uint64_t start_ticks)
{
    struct process_list list;
    const struct process *p;
    process_list_init(&list);
    /* The holder may have called setsid since, so its pid counts as a session too. */
    process_list_add_matching(&list, getsid, holder->session, holder->pid);
    bool none = !list.has_gaps && process_list_stat(&list.self, STAT_START_TICKS) != 0;
    for (size_t i = 0; none && (p = process_list_at(&list, i)) != NULL; i++)
        none = p->is_dead || p->listed_parent != list.self.listed_parent ||
               process_list_stat(p, STAT_START_TICKS) < start_ticks;
    process_list_release(&list);
    return none;
}

bool orphans_are_dead(const char *origin)
{
    enum { SCANS = 2 }; /* one scan can miss a process whose parent exits meanwhile */
    struct process holder = {.pid = 0};
    uint64_t start_ticks = 0;
    bool none = sscanf(origin, "%d %d %" SCNu64, &holder.pid, &holder.session, &start_ticks) == 3;
    for (int i = 0; none && i < SCANS; i++)
        none = finds_none(&holder, start_ticks);
    return none;
}
