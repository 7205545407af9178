/* gains.c - see gains.h.
 *
 * The cell cannot be asked about a right of the past, so this file compares the lists as texts of
 * the form "who=right who=right". Two principals that match the same entries have the same rights,
 * so each pattern of either list stands for all whom it matches. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/past/gains.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/bytes.h"
#include "libcoord/base/principal.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/walk.h"
#include "tools/coordctl/commands/past/changes.h"

#define EVERYBODY "anyone=read" /* where no list covers a path */

/* Lists by path. One that we may not see is `implied`, and "" stands for none. */
struct lists {
    struct cell *cell;
    struct nodes now, changed; /* `changed` has the lists of the moment where they differ */
    struct nodes gainers;
};

static void add_present(struct lists *l, const coord_acl *list)
{
    struct buffer text = BUFFER_INIT;
    for (const coord_acl_entry *e = list->entries; e < list->entries + list->entries_count; e++) {
        const char *right = e->right == COORD_RIGHT_NONE ? "=none " : "=read ";
        buffer_put(&text, e->who, strlen(e->who));
        buffer_put(&text, right, strlen(right));
    }
    nodes_add(&l->now, list->path, text.data, text.length);
    buffer_release(&text);
}

static coord_error read_changed(struct lists *l, const char *path, bool subtree,
                                coord_moment moment)
{
    struct changes c = {0};
    coord_changes_options options = COORD_CHANGES_OPTIONS_INIT;
    options.kinds = 1U << COORD_CHANGE_ACL;
    options.since = moment;
    char *address = walk_address(path);
    coord_error error = changes_read(&c, l->cell, address, subtree, &options);
    for (size_t i = 0; i < c.count; i++) {
        const coord_value *old = &c.list[i]->before;
        struct item *item = nodes_add(&l->changed, c.list[i]->path,
                                      old->data != NULL ? old->data : "", old->length);
        item->implied = old->status > COORD_VALUE_KNOWN;
        item->line = l->changed.count;
    }
    changes_release(&c);
    free(address);
    return error;
}

/* A list that we may not read matters only below a list that has changed. */
static coord_error read_all_changed(struct lists *l, const char *top, coord_moment moment)
{
    char *path = memory_join(top, "", "");
    coord_error error = read_changed(l, top, true, moment);
    while (error == COORD_OK && strcmp(path, "/") != 0) {
        nodes_cut_to_parent(path);
        error = read_changed(l, path, false, moment);
    }
    free(path);
    nodes_sort(&l->changed);
    for (size_t i = 1; i < l->changed.count; i++) /* the first change of a path has its old list */
        l->changed.items[i].unwanted =
            strcmp(l->changed.items[i].path, l->changed.items[i - 1].path) == 0;
    nodes_drop_unwanted(&l->changed);
    return error == COORD_ERR_PERMISSION ? COORD_OK : error;
}

static coord_error read_present(struct lists *l, const char *top)
{
    coord_acl_listing *below = NULL;
    char *path = walk_address(top);
    coord_error error = coord_acls(l->cell->session, path, l->cell->deadline_ms, &below);
    for (size_t i = 0; error == COORD_OK && i < below->count; i++)
        add_present(l, &below->lists[i]);
    coord_acl_listing_free(below);
    free(path);

    for (path = memory_join(top, "", ""); error == COORD_OK && strcmp(path, "/") != 0;) {
        coord_acl_listing *above = NULL;
        nodes_cut_to_parent(path);
        char *address = walk_address(path);
        error = coord_acl_get(l->cell->session, address, NULL, l->cell->deadline_ms, &above);
        if (error == COORD_OK && above->count > 0 && strcmp(above->lists[0].path, path) == 0)
            add_present(l, &above->lists[0]);
        if (error == COORD_ERR_PERMISSION ||
            (error == COORD_OK && above->count == 0 && above->by_list != NULL))
            nodes_add(&l->now, path, "", 0)->implied = true;
        error = error == COORD_ERR_PERMISSION ? COORD_OK : error;
        coord_acl_listing_free(above);
        free(address);
    }
    free(path);
    nodes_sort(&l->now);
    return error;
}

/* Returns the list that covers the path, or NULL. */
static const struct item *covering(const struct lists *l, const char *node, bool at_moment)
{
    char *path = memory_join(node, "", "");
    const struct item *list;
    for (;; nodes_cut_to_parent(path)) {
        list = at_moment ? nodes_find(&l->changed, path) : NULL;
        list = list != NULL ? list : nodes_find(&l->now, path);
        if (list != NULL && list->length == 0 && !list->implied)
            list = NULL;
        if (list != NULL || strcmp(path, "/") == 0)
            break;
    }
    free(path);
    return list;
}

/* Splits the next entry off the text. Returns false at its end. */
static bool next_entry(const char **at, struct slice *ret_who, bool *ret_reads)
{
    *at += strspn(*at, " ");
    size_t length = strcspn(*at, " ");
    const char *sign = memrchr(*at, '=', length);
    if (sign == NULL)
        return false;
    *ret_who = slice_of(*at, (size_t)(sign - *at));
    *ret_reads = strncmp(sign, "=none", strlen("=none")) != 0;
    *at += length;
    return true;
}

static bool may_read(const char *list, struct slice who)
{
    struct slice pattern;
    bool reads, verdict = false;
    for (uint32_t best = 0; next_entry(&list, &pattern, &reads);) {
        if (who_rank(pattern, who) > best) {
            best = who_rank(pattern, who);
            verdict = reads;
        }
    }
    return verdict;
}

static void note_gain(struct lists *l, const char *path, struct slice who)
{
    char *name = memory_copy(who.data, who.length);
    if (nodes_find(&l->gainers, name) == NULL) {
        text_message("%s: %s would gain the right to read its old value, because an access list "
                     "has changed since",
                     path, name);
        nodes_add(&l->gainers, name, "", 0);
        nodes_sort(&l->gainers);
    }
    free(name);
}

static void compare(struct lists *l, const char *path, const struct item *then,
                    const struct item *now)
{
    const char *old = then != NULL ? then->value : EVERYBODY;
    const char *new = now != NULL ? now->value : EVERYBODY;
    struct slice who;
    bool reads;
    if (now != NULL && now->implied)
        note_gain(l, path, slice_of_string("somebody whom you may not see"));
    for (int side = 0; side < 2; side++)
        for (const char *at = side == 0 ? old : new; next_entry(&at, &who, &reads);)
            if (may_read(new, who) && !may_read(old, who))
                note_gain(l, path, who);
}

int gains_check(struct cell *cell, const struct plan *p, coord_moment moment, bool *ret_has_gain)
{
    struct lists l = {.cell = cell};
    const struct item *last_then = NULL, *last_now = NULL;
    coord_error error = read_all_changed(&l, p->top, moment);
    if (error == COORD_OK && l.changed.count > 0)
        error = read_present(&l, p->top);
    int code = error == COORD_OK ? EXIT_DONE : cell_refused(cell, p->top, error);
    for (size_t i = 0; code == EXIT_DONE && l.changed.count > 0 && i < p->source_count; i++) {
        const struct item *item = &p->nodes.items[i];
        if (p->actions[i] > PLAN_UPDATE || item->length == 0)
            continue;
        const struct item *then = covering(&l, item->path, true);
        const struct item *now = covering(&l, item->path, false);
        if (then != now && (then != last_then || now != last_now))
            compare(&l, item->path, then, now);
        last_then = then;
        last_now = now;
    }
    *ret_has_gain = l.gainers.count > 0;
    nodes_release(&l.now);
    nodes_release(&l.changed);
    nodes_release(&l.gainers);
    return code;
}
