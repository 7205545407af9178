/* process_list.c - see process_list.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/process_list.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/guard/pid_set.h"
#include "libcoord/src/guard/process.h"

enum { TEXT_BYTES = 1024, NAME_BYTES = 64 };
enum { ROUNDS_MAX = 3 }; /* of looking for new orphans; later ones are left to the next search */

/* Takes the result of an open. A process that is gone or hidden is no gap: waiting cannot help. */
static void *opened(struct census *c, void *file)
{
    c->has_gaps |= file == NULL && (errno == EMFILE || errno == ENFILE || errno == ENOMEM);
    return file;
}

bool census_has_time(struct census *c)
{
    bool is_late = kernel_clock_ns(CLOCK_BOOTTIME) >= c->until_ns;
    c->has_gaps |= is_late;
    return !is_late;
}

static FILE *open_file(const struct process *p, const char *file_name)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof(name), "/proc/%d/%s", p->listed, file_name);
    return fopen(name, "re");
}

/* A process whose first thread has ended shows as a zombie, but has other threads. */
static void read_status(struct census *c, struct process *p)
{
    char line[TEXT_BYTES], state = '?';
    int threads = 0;
    FILE *file = opened(c, open_file(p, "status"));
    if (file == NULL)
        return;
    while (fgets(line, sizeof(line), file) != NULL && sscanf(line, "Threads: %d", &threads) != 1) {
        (void)sscanf(line, "Name: %15[^\n]", p->name);
        (void)sscanf(line, "State: %c", &state);
        (void)sscanf(line, "PPid: %d", &p->listed_parent);
    }
    fclose(file);
    p->is_dead = (state == 'Z' || state == 'X') && threads <= 1;
}

/* False if it is gone. */
static bool describe(struct census *c, pid_t listed, pid_t pid, struct process *p)
{
    *p = (struct process){.listed = listed, .pid = pid, .parent = SIZE_MAX};
    read_status(c, p);
    p->group = getpgid(pid); /* first, or a new session's group could pass for one of the old */
    p->session = getsid(pid);
    return p->group >= 0 && p->session >= 0;
}

static void add(struct census *c, pid_t listed, pid_t pid)
{
    struct process p;
    if (pid > 0 && describe(c, listed, pid, &p))
        buffer_put(&c->list, &p, sizeof(p));
}

void process_list_init(struct census *c)
{
    pid_t own[PID_LEVELS_MAX] = {getpid()};
    size_t levels = pids_read("/proc/self/status", own);
    *c = (struct census){
        .depth = levels > 0 ? levels - 1 : 0, .list = BUFFER_INIT, .until_ns = NEVER_NS};
    describe(c, own[0], getpid(), &c->self);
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

/* The next name that is a number. At the end it closes the directory and returns 0. */
static pid_t next_number(struct census *c, DIR *directory)
{
    if (directory == NULL)
        return 0;
    for (const struct dirent *entry; census_has_time(c) && (entry = readdir(directory)) != NULL;)
        if (isdigit((unsigned char)entry->d_name[0]))
            return (pid_t)strtol(entry->d_name, NULL, 10);
    closedir(directory);
    return 0;
}

void process_list_add_either(struct census *c, pid_t (*id_of)(pid_t), pid_t id, pid_t other)
{
    DIR *proc = opened(c, opendir("/proc"));
    for (pid_t listed; (listed = next_number(c, proc)) != 0;) {
        pid_t pid = pid_at_depth(listed, c->depth);
        if (pid <= 0)
            continue;
        pid_t its = id_of(pid);
        if (its == id || its == other)
            add(c, listed, pid);
    }
}

void process_list_add_matching(struct census *c, pid_t (*id_of)(pid_t), pid_t id)
{
    process_list_add_either(c, id_of, id, id);
}

static void add_children(struct census *c, pid_t listed)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof(name), "/proc/%d/task", listed);
    DIR *threads = opened(c, opendir(name));
    for (pid_t thread; (thread = next_number(c, threads)) != 0;) {
        snprintf(name, sizeof(name), "/proc/%d/task/%d/children", listed, thread);
        FILE *children = opened(c, fopen(name, "re"));
        if (children == NULL)
            continue;
        for (pid_t child; census_has_time(c) && fscanf(children, "%d", &child) == 1;)
            add(c, child, pid_at_depth(child, c->depth));
        fclose(children);
    }
}

static void add_all(struct census *c)
{
    DIR *proc = opened(c, opendir("/proc"));
    for (pid_t listed; (listed = next_number(c, proc)) != 0;)
        add(c, listed, pid_at_depth(listed, c->depth));
}

static void move_children(struct census *c, const struct census *all, pid_t listed)
{
    struct process *p;
    for (size_t i = 0; (p = census_at(all, i)) != NULL; i++) {
        if (p->listed_parent == listed) {
            buffer_put(&c->list, p, sizeof(*p));
            p->listed_parent = 0; /* a reused pid must not close a cycle */
        }
    }
}

/* If a parent dies during the walk, its children move to us, whose list was read before. */
static void add_adopted(struct census *c)
{
    struct census own = *c;
    struct pid_set known = {BUFFER_INIT};
    const struct process *p;
    own.list = (struct buffer)BUFFER_INIT;
    add_children(&own, c->self.listed);
    for (size_t i = 0; (p = census_at(c, i)) != NULL; i++)
        pid_set_add(&known, p->pid);
    for (size_t i = 0; (p = census_at(&own, i)) != NULL; i++)
        if (!pid_set_has(&known, p->pid))
            buffer_put(&c->list, p, sizeof(*p));
    c->has_gaps |= own.has_gaps;
    pid_set_release(&known);
    census_release(&own);
}

/* A kernel without CONFIG_PROC_CHILDREN lists no children. Then all processes are read once. */
void process_list_add_descendants(struct census *c)
{
    struct census all = *c;
    add_children(c, c->self.listed);
    int rounds_left = ROUNDS_MAX;
    bool lists_children = c->list.length > 0;
    if (!lists_children) {
        add_all(&all);
        move_children(c, &all, c->self.listed);
    }
    for (size_t i = 0; census_at(c, i) != NULL && census_has_time(c); i++) {
        size_t added = c->list.length / sizeof(struct process);
        if (lists_children)
            add_children(c, census_at(c, i)->listed);
        else
            move_children(c, &all, census_at(c, i)->listed);
        for (; census_at(c, added) != NULL; added++)
            census_at(c, added)->parent = i;
        if (lists_children && census_at(c, i + 1) == NULL && rounds_left-- > 0)
            add_adopted(c);
    }
    c->has_gaps |= all.has_gaps || c->list.length == 0;
    census_release(&all);
}

uint64_t process_list_start_ticks(const struct process *p)
{
    enum { FIELDS_AFTER_NAME = 20 }; /* proc_pid_stat(5) */
    char stat[TEXT_BYTES];
    FILE *file = open_file(p, "stat");
    if (file == NULL)
        return 0;
    stat[fread(stat, 1, sizeof(stat) - 1, file)] = '\0';
    fclose(file);
    const char *at = strrchr(stat, ')');
    for (int i = 0; at != NULL && i < FIELDS_AFTER_NAME; i++)
        at = strchr(at + 1, ' ');
    return at != NULL ? strtoull(at, NULL, 10) : 0;
}
