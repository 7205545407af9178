/* heirs.c - see heirs.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/heirs.h"

#include <signal.h>
#include <sys/wait.h>

#include "libcoord/base/units.h"
#include "libcoord/src/guard/launchers.h"
#include "libcoord/src/guard/process.h"

static struct heir *find(struct heirs *all, pid_t pid)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->list[i].pid == pid)
            return &all->list[i];
    return NULL;
}

void heirs_note(struct heirs *all, const struct process_list *list, const struct job *job,
                bool takes_all, int64_t now_ns)
{
    const struct process *p;
    bool takes_new = takes_all || all->has_vacancy || all->count == 0;
    all->has_vacancy = false;
    for (size_t i = 0; (p = process_list_at(list, i)) != NULL; i++) {
        if (p->is_dead || p->parent != SIZE_MAX)
            continue;
        struct heir *h = find(all, p->pid);
        if (!p->is_awaited) {
            if (h != NULL) /* it has become a daemon or a launcher */
                *h = all->list[--all->count];
            continue;
        }
        if (h == NULL && takes_new && all->count < HEIRS_MAX) {
            h = &all->list[all->count++];
            *h = (struct heir){.pid = p->pid, .first_seen_ns = now_ns};
        }
        if (h != NULL) {
            h->is_detached = p->session != job->session;
            h->handled = p->handled;
            h->last_seen_ns = now_ns;
        }
    }
}

static bool may_be_from_parent(const struct heir *h, int number)
{
    if (h->is_detached || (number != SIGKILL && signal_is_crash(number)))
        return false;
    bool is_handled = (h->handled >> (number - 1) & 1) != 0;
    return h->last_seen_ns - h->first_seen_ns < ms_to_ns(is_handled ? HEIR_STOPS_MS : HEIR_DIES_MS);
}

static bool has_daemon(const struct heirs *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->list[i].is_detached)
            return true;
    return false;
}

/* Returns the job's code after this end, or 0 if the job goes on. */
static int judge(const struct heirs *all, const struct heir *h, int status, bool is_service)
{
    int code = child_code(status);
    if (code == CODE_SIGNAL + SIGPIPE)
        return 0;
    /* For `cd DIR && upload &`, a subshell is the heir, and reports the signal in its code. */
    if (signal_of_status(status) != 0 || code == CODE_SIGNAL + SIGTERM)
        return may_be_from_parent(h, code - CODE_SIGNAL) ? 0 : code;
    /* Beside a daemon, a process in the command's session is a side step, and not the service. */
    return is_service && (h->is_detached || !has_daemon(all)) ? code : 0;
}

int heirs_reap(struct heirs *all, bool is_service)
{
    int code = 0, status;
    pid_t pid;
    for (int i = 0; i < REAPED_MAX && (pid = waitpid(-1, &status, WNOHANG)) > 0; i++) {
        struct heir *h = find(all, pid);
        if (h == NULL)
            continue;
        if (code == 0)
            code = judge(all, h, status, is_service);
        *h = all->list[--all->count];
        all->has_vacancy = true;
    }
    return code;
}
