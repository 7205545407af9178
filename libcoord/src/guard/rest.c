/* rest.c - see rest.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/rest.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"

enum { REMEMBER_MS = 1000, LINK_BYTES = 64 };

/* ---- before the command exits ---- */

static void note_ancestor(struct rest *r, struct rest_ancestor seen)
{
    size_t i = 0;
    while (i < r->ancestors_count &&
           (r->ancestors[i].pid != seen.pid || r->ancestors[i].session != seen.session))
        i++;
    if (i == REST_ANCESTORS_MAX)
        return;
    r->ancestors[i] = seen;
    r->ancestors_count += i == r->ancestors_count;
}

void rest_note_ancestors(struct rest *r, const struct process_list *list, const struct job *job)
{
    int64_t now = kernel_clock_ns(CLOCK_BOOTTIME);
    const struct process *p;
    for (size_t i = r->ancestors_count; i-- > 0;)
        if (now - r->ancestors[i].seen_ns > ms_to_ns(REMEMBER_MS))
            r->ancestors[i] = r->ancestors[--r->ancestors_count];
    for (size_t i = 0; (p = process_list_at(list, i)) != NULL; i++) {
        const struct process *above = process_list_at(list, p->parent);
        if (p->session == job->session || above == NULL || above->session != job->session)
            continue;
        for (; above != NULL; above = process_list_at(list, above->parent))
            note_ancestor(r, (struct rest_ancestor){above->pid, p->session, now});
    }
}

/* ---- afterwards ---- */

/* What a process of the list has to do with daemons. */
struct role {
    bool is_excused;       /* it does not keep the job going */
    bool excuses_children; /* nor do its descendants */
    bool is_filter;        /* it reads from a daemon, or from an excused process */
    unsigned long input;   /* see pipe_at */
};

struct survey {
    struct process_list *list;
    struct role *roles; /* owned; one for each process */
    size_t count;
    bool has_readers; /* a process of the job reads a pipe */
};

/* Returns the inode of the pipe that a link in /proc names, or 0 if it is none or is hidden. */
static unsigned long pipe_at(int directory, const char *name)
{
    static const char prefix[] = "pipe:[";
    char target[LINK_BYTES] = "";
    if (readlinkat(directory, name, target, sizeof(target) - 1) < 0 ||
        strncmp(target, prefix, strlen(prefix)) != 0)
        return 0;
    return strtoul(target + strlen(prefix), NULL, 10);
}

static bool is_daemon(const struct process *p)
{
    return !p->is_in_job && !p->is_exempt && !p->is_dead && !p->is_guardian && !p->is_nested;
}

static void excuse(struct survey *s, size_t index, bool with_children);

/* The link of a descriptor has the mode in which that was opened. */
static bool is_open_for_writing(DIR *descriptors, const char *name)
{
    struct stat link;
    return fstatat(dirfd(descriptors), name, &link, AT_SYMLINK_NOFOLLOW) == 0 &&
           (link.st_mode & S_IWUSR) != 0;
}

static void excuse_readers(struct survey *s, const struct process *writer)
{
    char name[LINK_BYTES];
    snprintf(name, sizeof(name), "/proc/%d/fd", writer->listed);
    DIR *descriptors = s->has_readers && process_list_has_time(s->list) ? opendir(name) : NULL;
    if (descriptors == NULL)
        return;
    struct pid_set readers = {BUFFER_INIT}; /* their indexes, plus 1 */
    const struct dirent *entry;
    for (int n = 0; n < REST_DESCRIPTORS_MAX && (entry = readdir(descriptors)) != NULL; n++) {
        unsigned long output = pipe_at(dirfd(descriptors), entry->d_name);
        for (size_t i = 0; output != 0 && i < s->count; i++)
            if (s->roles[i].input == output && is_open_for_writing(descriptors, entry->d_name))
                pid_set_add(&readers, (pid_t)i + 1);
    }
    closedir(descriptors);
    for (size_t i = 0; pid_set_at(&readers, i) != 0; i++) {
        size_t reader = (size_t)pid_set_at(&readers, i) - 1;
        s->roles[reader].is_filter = true;
        excuse(s, reader, true);
    }
    pid_set_release(&readers);
}

/* Each process recurses at most once, so the depth is at most the length of a pipeline. */
static void excuse(struct survey *s, size_t index, bool with_children)
{
    struct role *role = &s->roles[index];
    role->excuses_children |= with_children;
    if (role->is_excused)
        return;
    role->is_excused = true;
    excuse_readers(s, process_list_at(s->list, index));
}

static void excuse_launchers(struct survey *s, const struct process *daemon)
{
    for (size_t i = daemon->parent; i != SIZE_MAX; i = process_list_at(s->list, i)->parent)
        excuse(s, i, i == daemon->parent);
}

static bool was_ancestor(const struct rest *r, pid_t pid, const struct pid_set *sessions)
{
    for (size_t i = 0; i < r->ancestors_count; i++)
        if (r->ancestors[i].pid == pid && pid_set_has(sessions, r->ancestors[i].session))
            return true;
    return false;
}

static void excuse_all(struct survey *s, const struct rest *r, const struct pid_set *sessions)
{
    const struct process *p;
    char input[LINK_BYTES];
    for (size_t i = 0; (p = process_list_at(s->list, i)) != NULL; i++) {
        snprintf(input, sizeof(input), "/proc/%d/fd/0", p->listed);
        s->roles[i].input = p->is_in_job ? pipe_at(AT_FDCWD, input) : 0;
        s->has_readers |= s->roles[i].input != 0;
    }
    for (size_t i = 0; (p = process_list_at(s->list, i)) != NULL; i++) {
        if (is_daemon(p)) {
            excuse_launchers(s, p);
            excuse_readers(s, p);
        } else if (was_ancestor(r, p->pid, sessions)) {
            excuse(s, i, true);
        }
    }
    for (size_t i = 0; (p = process_list_at(s->list, i)) != NULL; i++)
        if (p->parent != SIZE_MAX && s->roles[p->parent].excuses_children)
            excuse(s, i, true);
}

static void note_launched(struct rest *r, const struct process_list *list)
{
    const struct process *p;
    pid_set_release(&r->launched);
    for (size_t i = 0; (p = process_list_at(list, i)) != NULL; i++)
        if (is_daemon(p) && p->parent != SIZE_MAX && process_list_at(list, p->parent)->is_in_job)
            pid_set_add(&r->launched, p->pid);
}

const struct process *rest_survey(struct rest *r, struct process_list *list, const struct job *job,
                                  pid_t skipped)
{
    struct survey s = {.list = list};
    struct pid_set sessions = {BUFFER_INIT}; /* of the daemons */
    struct process *p, *first = NULL;
    for (; (p = process_list_at(list, s.count)) != NULL; s.count++)
        if (is_daemon(p))
            pid_set_add(&sessions, p->session);
    s.roles = check_calloc(s.count + 1, sizeof(*s.roles));
    if (pid_set_at(&sessions, 0) != 0)
        excuse_all(&s, r, &sessions);
    r->is_busy = false;
    for (size_t i = 0; (p = process_list_at(list, i)) != NULL; i++) {
        if (!p->is_in_job || p->is_dead || p->pid == skipped ||
            (p->session != job->session && pid_set_has(&job->pinned, p->session)))
            continue;
        p->is_awaited = !s.roles[i].is_excused;
        if (p->is_awaited && first == NULL)
            first = p;
        if (!p->is_awaited && !s.roles[i].is_filter && !r->is_busy && process_list_has_time(list))
            r->is_busy = !process_list_waits_for_child(p);
    }
    note_launched(r, list);
    free(s.roles);
    pid_set_release(&sessions);
    return first;
}

bool rest_has_lost_daemon(const struct rest *r)
{
    pid_t pid;
    for (size_t i = 0; (pid = pid_set_at(&r->launched, i)) != 0; i++)
        if (getsid(pid) < 0)
            return true;
    return false;
}
