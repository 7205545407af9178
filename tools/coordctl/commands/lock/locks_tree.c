/* locks_tree.c - locks --tree: who waits for whom, and deadlocks. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/common/waits.h"
#include "tools/coordctl/cli/proc.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/lock/locks.h"

enum {
    ANCESTORS_MAX = 64,  /* of a process; higher ones are not examined */
    WAITS_SHOWN_MAX = 8, /* below one holder; the others are counted */
    PROC_BYTES_MAX = 4096,
    NAME_BYTES = 1100,
};

struct listing {
    coord_lock_listing **pages; /* owned */
    coord_lock_info *locks;     /* owned; the fields point into the pages */
    size_t pages_count, count;
};

static coord_error read_locks(struct cell *cell, const char *path, struct listing *l)
{
    for (bool more = true; more;) {
        coord_lock_listing *page;
        const char *after = l->count > 0 ? l->locks[l->count - 1].path : NULL;
        coord_error error = coord_locks(cell->session, path, after, 0, cell->deadline_ms, &page);
        if (error != COORD_OK)
            return error;
        l->pages = memory_grow(l->pages, l->pages_count, sizeof(coord_lock_listing *));
        l->pages[l->pages_count++] = page;
        for (size_t i = 0; i < page->count; i++) {
            l->locks = memory_grow(l->locks, l->count, sizeof(*l->locks));
            l->locks[l->count++] = page->locks[i];
        }
        if (page->claims_omitted > 0)
            text_message("the listing omits %" PRIu64
                         " holders and waiters, so it may miss a deadlock",
                         page->claims_omitted);
        more = page->more && page->count > 0;
    }
    return COORD_OK;
}

/* ---- nested commands ---- */

/* Whether the process is the guardian of a command under a lock (coord_guardian_main). */
static bool is_guardian(uint32_t pid)
{
    char name[sizeof("/proc/4294967295/cmdline")], words[PROC_BYTES_MAX] = "";
    snprintf(name, sizeof(name), "/proc/%" PRIu32 "/cmdline", pid);
    int fd = open(name, O_RDONLY | O_CLOEXEC);
    bool has_words = fd >= 0 && read(fd, words, sizeof(words) - 2) > 0;
    disk_close(fd);
    return has_words && strcmp(words + strlen(words) + 1, "--guard") == 0;
}

/* In `lock /a -- coordctl lock /b ...`, the outer session waits for the inner one. The cell does
 * not know that, but the processes of this host show it. */
static void link_to_outer(struct waits *w, size_t inner)
{
    const coord_claim *s = w->sessions;
    uint32_t pid = s[inner].pid;
    for (int level = 0; pid > 1 && level < ANCESTORS_MAX; level++) {
        bool guards = is_guardian(pid);
        pid = (uint32_t)proc_stat_field(pid, PROC_PARENT);
        for (size_t i = 0; guards && i < w->sessions_count; i++)
            if (s[i].pid == pid && strcmp(s[i].host, s[inner].host) == 0)
                graph_link(&w->graph, w->locks_count + i, w->locks_count + inner);
    }
}

static void link_nested(struct waits *w)
{
    char host[HOST_NAME_MAX + 1] = "";
    (void)gethostname(host, sizeof(host));
    for (size_t i = 0; i < w->sessions_count; i++)
        if (w->graph.vertices[w->locks_count + i].edges_count > 0 &&
            strcmp(w->sessions[i].host, host) == 0)
            link_to_outer(w, i);
}

/* ---- output ---- */

static const char *name_of(struct cell *cell, const struct waits *w, size_t vertex,
                           char name[NAME_BYTES])
{
    if (vertex < w->locks_count)
        return cell_spell(cell, w->locks[vertex].path);
    const coord_claim *s = &w->sessions[vertex - w->locks_count];
    snprintf(name, NAME_BYTES, "session %" PRIu64 " (%s, pid %" PRIu32 ")", s->session, s->host,
             s->pid);
    return name;
}

static const char *verb_of(const struct waits *w, size_t from, size_t to)
{
    if (from < w->locks_count)
        return w->locks[from].holders_count > 0 ? "is held by" : "is reserved for";
    return to < w->locks_count ? "waits for" : "runs";
}

static const char *branch(bool is_last)
{
    return is_last ? "└──" : "├──";
}

/* `index` counts the holders and then the waiters. */
static void print_claim(struct cell *cell, const struct waits *w, const coord_lock_info *l,
                        size_t index)
{
    bool holds = index < l->holders_count,
         is_last = index + 1 == l->holders_count + l->waiters_count;
    const coord_claim *c = holds ? &l->holders[index] : &l->waiters[index - l->holders_count];
    const coord_kept *kept = holds ? coord_lock_info_kept(l, index) : NULL;
    char name[NAME_BYTES], since[UNITS_TIME_BYTES], until[UNITS_TIME_BYTES];
    size_t at = waits_vertex(w, c);
    const struct vertex *v = &w->graph.vertices[at];
    const char *indent = is_last ? "    " : "│   ";
    units_format_time(c->since_ms, since);
    text_line("%s %s  %s, %s, since %s%s", branch(is_last), holds ? "holds" : "waits",
              name_of(cell, w, at, name), c->exclusive ? "exclusive" : "shared", since,
              c->revoking ? ", revoking" : "");
    if (kept != NULL) {
        units_format_time(kept->until_ms, until);
        text_line("%s%s kept by %s until %s%s%s", indent, branch(true), kept->principal, until,
                  kept->note[0] != '\0' ? ": " : "", kept->note);
    }
    for (size_t i = 0; holds && i < v->edges_count && i < WAITS_SHOWN_MAX; i++)
        text_line("%s%s %s %s", indent, branch(i + 1 == v->edges_count),
                  verb_of(w, at, v->edges[i]), name_of(cell, w, v->edges[i], name));
    if (holds && v->edges_count > WAITS_SHOWN_MAX)
        text_line("%s%s and %zu more", indent, branch(true), v->edges_count - WAITS_SHOWN_MAX);
}

static void print_lock(struct cell *cell, const struct waits *w, size_t at)
{
    const coord_lock_info *l = &w->locks[at];
    text_line("%s%s%s", cell_spell(cell, l->path), l->delay_left_ms > 0 ? "  (delayed)" : "",
              waits_is_deadlocked(w, at) ? "  (deadlock)" : "");
    for (size_t i = 0; i < l->holders_count + l->waiters_count; i++)
        print_claim(cell, w, l, i);
}

static void add_deadlock(struct cell *cell, const struct waits *w, const size_t *vertices,
                         size_t count, cJSON *object)
{
    cJSON *locks = cJSON_AddArrayToObject(object, "locks");
    cJSON *sessions = cJSON_AddArrayToObject(object, "sessions");
    for (size_t i = 0; i < count; i++) {
        char id[sizeof("18446744073709551615")];
        if (vertices[i] < w->locks_count) {
            cJSON_AddItemToArray(locks,
                                 cJSON_CreateString(cell_spell(cell, w->locks[vertices[i]].path)));
            continue;
        }
        snprintf(id, sizeof(id), "%" PRIu64, w->sessions[vertices[i] - w->locks_count].session);
        cJSON_AddItemToArray(sessions, cJSON_CreateRaw(id));
    }
}

/* Follows the edges of one deadlock from `first`. It is printed if `list` is NULL. */
static void show_deadlock(struct cell *cell, const struct waits *w, size_t first, bool *seen,
                          cJSON *list)
{
    char from[NAME_BYTES], to[NAME_BYTES];
    const struct vertex *all = w->graph.vertices;
    size_t *queue = memory_grow(NULL, 0, sizeof(*queue)), count = 1;
    queue[0] = first;
    seen[first] = true;
    if (list == NULL)
        puts("\ndeadlock:");
    for (size_t i = 0; i < count; i++) {
        for (size_t at = queue[i], k = 0; k < all[at].edges_count; k++) {
            size_t next = all[at].edges[k];
            if (all[next].component != all[first].component)
                continue;
            if (list == NULL)
                text_line("  %s %s %s", name_of(cell, w, at, from), verb_of(w, at, next),
                          name_of(cell, w, next, to));
            if (!seen[next]) {
                seen[next] = true;
                queue = memory_grow(queue, count, sizeof(*queue));
                queue[count++] = next;
            }
        }
    }
    if (list != NULL)
        add_deadlock(cell, w, queue, count, json_append_object(list));
    free(queue);
}

static void show(struct cell *cell, const struct waits *w, const char *path, bool as_json)
{
    const char *top = paths_inside(path);
    bool *seen =
        memset(memory_resize(NULL, w->graph.count, sizeof(bool)), 0, w->graph.count * sizeof(bool));
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", path);
    cJSON *locks = cJSON_AddArrayToObject(object, "locks");
    cJSON *deadlocks = cJSON_AddArrayToObject(object, "deadlocks");
    for (size_t i = 0; i < w->locks_count; i++) {
        if (!nodes_within(w->locks[i].path, top))
            continue;
        if (as_json)
            cJSON_AddItemToArray(locks,
                                 lock_json(cell_spell(cell, w->locks[i].path), &w->locks[i]));
        else
            print_lock(cell, w, i);
    }
    for (size_t i = 0; i < w->locks_count; i++)
        if (!seen[i] && waits_is_deadlocked(w, i) && nodes_within(w->locks[i].path, top))
            show_deadlock(cell, w, i, seen, as_json ? deadlocks : NULL);
    if (as_json)
        json_finish(object, false, stdout);
    else
        cJSON_Delete(object);
    free(seen);
}

int locks_tree(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands_count > 0 ? a->operands[0] : "/";
    struct listing l = {0};
    coord_stat stat;
    int code = fetch_stat(cell, path, &stat);
    if (code != EXIT_DONE)
        return code;
    coord_error error = read_locks(cell, "/", &l); /* a cycle may leave the subtree */
    if (error == COORD_ERR_PERMISSION)
        error = read_locks(cell, path, &l);
    if (error == COORD_OK) {
        struct waits w;
        waits_init(&w, l.locks, l.count);
        link_nested(&w);
        waits_find_deadlocks(&w);
        show(cell, &w, path, a->format == OUTPUT_JSON);
        waits_release(&w);
    } else {
        code = cell_refused(cell, path, error);
    }
    for (size_t i = 0; i < l.pages_count; i++)
        coord_lock_listing_free(l.pages[i]);
    free(l.pages);
    free(l.locks);
    return code;
}
