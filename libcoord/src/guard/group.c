/* group.c - see group.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/group.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "libcoord/src/guard/process_list.h"

enum { SPARE_DESCRIPTORS = 8 }; /* for reading /proc */

static bool is_gone(pid_t group)
{
    return kill(-group, 0) != 0 && errno == ESRCH;
}

/* Raising the limit does not affect the command, which has already inherited its own. */
bool descriptors_spare_above(int descriptor)
{
    struct rlimit files;
    rlim_t needed = (rlim_t)descriptor + SPARE_DESCRIPTORS;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || needed <= files.rlim_cur)
        return true;
    files.rlim_cur = needed;
    return setrlimit(RLIMIT_NOFILE, &files) == 0;
}

static struct group_tie *tie_for(struct group_ties *ties, pid_t group)
{
    struct group_tie *end = ties->list + ties->count;
    for (struct group_tie *t = ties->list; t < end; t++)
        if (t->group == group)
            return t;
    for (struct group_tie *t = ties->list; t < end; t++)
        if (t->group == 0 || is_gone(t->group))
            return t;
    if (ties->count == GROUP_TIES_MAX || pipe2(end->ends, O_CLOEXEC) != 0)
        return NULL;
    if (ties->count > 0 && !descriptors_spare_above(end->ends[1])) {
        close(end->ends[0]);
        close(end->ends[1]);
        return NULL;
    }
    (void)fcntl(end->ends[0], F_SETPIPE_SZ, 1); /* a user's pipes share a budget */
    ties->count++;
    return end;
}

/* When we die, the kernel closes one end of the pipe, and signals the owner of the other. The
 * owner is the group itself, never a later one with its number. */
bool group_tie_to_us(struct group_ties *ties, pid_t group, int signal_number)
{
    struct group_tie *t = tie_for(ties, group);
    if (t == NULL)
        return false;
    t->group = group;
    bool ok = true;
    for (int i = 0; ok && i < 2; i++)
        ok = fcntl(t->ends[i], F_SETSIG, signal_number) == 0 &&
             fcntl(t->ends[i], F_SETFL, O_ASYNC) == 0;
    /* The owner comes last, because gVisor signals it at once when a ready pipe gets O_ASYNC. */
    for (int i = 0; ok && i < 2; i++)
        ok = fcntl(t->ends[i], F_SETOWN, -group) == 0;
    return ok;
}

void group_untie(struct group_ties *ties, pid_t group)
{
    for (struct group_tie *t = ties->list; t < ties->list + ties->count; t++) {
        if (t->group != group && group != GROUP_ALL)
            continue;
        for (int i = 0; i < 2; i++) {
            (void)fcntl(t->ends[i], F_SETFL, 0);
            (void)fcntl(t->ends[i], F_SETOWN, 0); /* the next tie must not arm it again */
        }
        t->group = 0;
    }
}

bool group_is_dead(pid_t group)
{
    if (is_gone(group))
        return true;
    struct process_list list;
    process_list_init(&list);
    process_list_add_matching(&list, getpgid, group, group);
    bool shows_all = access("/proc/1/stat", R_OK) == 0; /* /proc may hide other users' processes */
    bool is_dead = shows_all && process_list_at(&list, 0) != NULL;
    for (size_t i = 0; is_dead && process_list_at(&list, i) != NULL; i++)
        is_dead = process_list_at(&list, i)->is_dead;
    process_list_release(&list);
    return is_dead;
}
