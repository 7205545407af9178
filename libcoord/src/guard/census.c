/* census.c - see census.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/census.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libcoord/src/guard/guardian.h"
#include "libcoord/src/guard/process.h"

enum { TEXT_BYTES = 1024, NAME_BYTES = 64 };

/* Reads the start of a file. The text is empty after a failure. */
static size_t read_text(pid_t listed, const char *file_name, char text[TEXT_BYTES])
{
    char name[NAME_BYTES];
    snprintf(name, sizeof(name), "/proc/%d/%s", listed, file_name);
    FILE *file = fopen(name, "re");
    size_t length = file != NULL ? fread(text, 1, TEXT_BYTES - 1, file) : 0;
    if (file != NULL)
        fclose(file);
    text[length] = '\0';
    return length;
}

/* False if it is gone. A process whose first thread has ended shows as a zombie, but has other
 * threads (proc_pid_stat(5)). */
static bool describe(pid_t listed, pid_t pid, struct process *p)
{
    char stat[TEXT_BYTES], state;
    long threads;
    *p = (struct process){.listed = listed, .pid = pid};
    read_text(listed, "stat", stat);
    const char *after_name = strrchr(stat, ')');
    if (after_name != NULL &&
        sscanf(
            after_name + 1,
            " %c %d %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %ld %*s %" SCNu64,
            &state, &p->listed_parent, &threads, &p->start_ticks) == 4)
        p->is_dead = (state == 'Z' || state == 'X') && threads <= 1;
    p->group = getpgid(pid); /* first, or a new session's group could pass for one of the old */
    p->session = getsid(pid);
    return p->group >= 0 && p->session >= 0;
}

static void add(struct census *c, pid_t listed, pid_t pid)
{
    struct process p;
    if (pid > 0 && describe(listed, pid, &p))
        buffer_put(&c->list, &p, sizeof(p));
}

void census_init(struct census *c)
{
    pid_t own[PID_LEVELS_MAX] = {getpid()};
    size_t levels = pids_read("/proc/self/status", own);
    *c = (struct census){.depth = levels > 0 ? levels - 1 : 0, .list = BUFFER_INIT};
    describe(own[0], getpid(), &c->self);
}

void census_release(struct census *c)
{
    buffer_release(&c->list);
}

struct process *census_at(const struct census *c, size_t index)
{
    struct process *all = (void *)c->list.data;
    return index < c->list.length / sizeof(*all) ? &all[index] : NULL;
}

/* Takes the result of an open. A process that is gone or hidden is no gap: waiting cannot help. */
static void *opened(struct census *c, void *file)
{
    c->has_gaps |= file == NULL && (errno == EMFILE || errno == ENFILE || errno == ENOMEM);
    return file;
}

/* The next name that is a number. At the end it closes the directory and returns 0. */
static pid_t next_number(DIR *directory)
{
    if (directory == NULL)
        return 0;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (isdigit((unsigned char)entry->d_name[0]))
            return (pid_t)strtol(entry->d_name, NULL, 10);
    closedir(directory);
    return 0;
}

void census_add_either(struct census *c, pid_t (*id_of)(pid_t), pid_t id, pid_t other)
{
    DIR *proc = opened(c, opendir("/proc"));
    for (pid_t listed; (listed = next_number(proc)) != 0;) {
        pid_t pid = pid_at_depth(listed, c->depth);
        if (pid <= 0)
            continue;
        pid_t its = id_of(pid);
        if (its == id || its == other)
            add(c, listed, pid);
    }
}

void census_add_matching(struct census *c, pid_t (*id_of)(pid_t), pid_t id)
{
    census_add_either(c, id_of, id, id);
}

bool census_add_children(struct census *c, pid_t listed)
{
    char name[NAME_BYTES];
    bool is_listed = false;
    snprintf(name, sizeof(name), "/proc/%d/task", listed);
    DIR *threads = opened(c, opendir(name));
    for (pid_t thread; (thread = next_number(threads)) != 0;) {
        snprintf(name, sizeof(name), "/proc/%d/task/%d/children", listed, thread);
        FILE *children = opened(c, fopen(name, "re"));
        if (children == NULL)
            continue;
        for (pid_t child; fscanf(children, "%d", &child) == 1;)
            add(c, child, pid_at_depth(child, c->depth));
        fclose(children);
        is_listed = true;
    }
    return is_listed;
}

bool census_is_guardian(const struct process *p)
{
    char words[TEXT_BYTES];
    size_t length = read_text(p->listed, "cmdline", words), at = 0;
    for (int i = 1; i <= 3; i++) { /* the argument and two descriptors */
        at += strlen(words + at) + 1;
        if (at >= length ||
            (i == 1 ? strcmp(words + at, GUARDIAN_ARGUMENT) != 0 : descriptor_of(words + at) < 0))
            return false;
    }
    return true;
}
