/* descendants.c - see descendants.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/descendants.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/src/guard/process.h"

static bool has_children(void)
{
    siginfo_t info;
    return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0 || errno != ECHILD;
}

/* A process that forks and exits during the walk hides its child, but stays as our zombie. So a
 * dead child counts until it is reaped, and its group is still signalled. */
void descendants_find(struct descendants *d, pid_t session, pid_t spared_group, bool is_ending)
{
    struct census *c = &d->census;
    *d = (struct descendants){.census.list = BUFFER_INIT, .are_dead = true};
    if (!has_children())
        return;
    census_init(c);
    if (!census_add_children(c, c->self.listed) && session == c->self.pid)
        census_add_matching(c, getsid, session);
    size_t kept = 0;
    for (size_t i = 0; census_at(c, i) != NULL; i++) {
        struct process p = *census_at(c, i);
        bool is_child = p.listed_parent == c->self.listed;
        if (p.pid == c->self.pid || p.group == spared_group || (p.is_dead && !is_child))
            continue;
        if (census_is_guardian(&p)) {
            if (is_child && is_ending)
                kill(p.pid, SIGCONT);
            d->are_dead &= !is_child;
            p.is_guardian = true;
            if (getsid(pid_at_depth(p.listed_parent, c->depth)) == session) /* not a daemon's */
                *census_at(c, kept++) = p;
            continue;
        }
        if (p.session == session)
            *census_at(c, kept++) = p;
        d->are_dead &= p.session != session && !p.is_dead;
        (void)census_add_children(c, p.listed); /* it may have had some before its setsid */
    }
    c->list.length = kept * sizeof(struct process);
    d->are_dead &= !c->has_gaps;
}

/* Only a signal to a group also reaches a child that is being forked. */
void descendants_signal(const struct descendants *d, int number, pid_t skipped)
{
    const struct process *p;
    for (size_t i = 0; (p = census_at(&d->census, i)) != NULL; i++) {
        if (p->is_guardian || p->group == skipped || p->pid == skipped)
            continue;
        if (number == SIGKILL && descendant_owns_group(p))
            kill(-p->group, number);
        kill(p->pid, number);
    }
}

bool descendant_owns_group(const struct process *p)
{
    if (p->group <= 1 || p->group == getpgrp() || p->group == getpgid(getppid()))
        return false;
    return p->group == p->pid || p->session == getpid() || getpgid(p->group) < 0;
}

bool descendants_kill_session(pid_t guardian)
{
    struct census c;
    const struct process *p;
    census_init(&c);
    census_add_matching(&c, getsid, guardian);
    bool are_dead = !c.has_gaps, is_reused = false;
    for (size_t i = 0; (p = census_at(&c, i)) != NULL; i++)
        is_reused |= p->pid == guardian && !p->is_dead;
    for (size_t i = 0; !is_reused && (p = census_at(&c, i)) != NULL; i++) {
        if (p->session == guardian && p->group > 1)
            kill(-p->group, SIGKILL);
        are_dead &= p->is_dead;
    }
    census_release(&c);
    return are_dead;
}
