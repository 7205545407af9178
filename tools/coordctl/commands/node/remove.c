/* remove.c - rm.
 *
 * `rm -r` lists the whole tree first, and refuses if it sees a node that it could not delete. A
 * small tree then goes in one transaction, and a larger one in many (prune.h). Single deletes
 * remove what those have left, or name the obstacle. */

#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/node/options.h"
#include "tools/coordctl/commands/node/prune.h"
#include "tools/coordctl/commands/past/undo.h"

static const struct option_row option_remove_all = {.name = "recursive",
                                                    .letter = 'r',
                                                    .kind = OPTION_SWITCH,
                                                    .help = "also delete all descendants"};

/* Listings omit unreadable children. One empty listing of a node that had children may be a race;
 * after this many in a row, rm gives up. */
enum { EMPTY_LISTINGS_MAX = 16 };

/* A small tree that changes so often between its listing and its transaction goes piece by piece.
 */
enum { LISTINGS_MAX = 8 };
#define HAS_CHILDREN   "the node has children; -r deletes them too"
#define HIDES_CHILDREN "the node has children that you may not read"

/* ---- single deletes ---- */

/* Paths still to be deleted. A node whose children have been pushed is met again
 * after them. */
struct removal {
    struct cell *cell;
    const struct arguments *a;
    char **paths; /* owned, and each of them; a stack */
    size_t count, capacity;
    size_t deleted_count; /* of the deletes that the cell has confirmed */
    size_t leaves_max;    /* of prune_tree */
};

static void push(struct removal *r, char *path)
{
    if (r->count == r->capacity) {
        r->capacity = r->capacity > 0 ? 2 * r->capacity : 16;
        r->paths = memory_resize(r->paths, r->capacity, sizeof(*r->paths));
    }
    r->paths[r->count++] = path;
}

/* Or deletes some of them at once, and sets *pruned. */
static coord_error push_children(struct removal *r, const char *path, bool *pruned)
{
    size_t pruned_count = prune_tree(r->cell, path, &r->leaves_max);
    r->deleted_count += pruned_count;
    *pruned = pruned_count > 0;
    if (*pruned)
        return COORD_OK;
    /* One page at a time: when these are gone the node is met again. */
    coord_listing *page;
    coord_error error = coord_list(r->cell->session, path, NULL, 0, r->a->deadline_ms, &page);
    if (error != COORD_OK) /* if it has just been deleted, the next attempt finds that out */
        return error == COORD_ERR_NO_NODE ? COORD_OK : error;
    for (size_t i = 0; i < page->count; i++)
        push(r, memory_join(path, strcmp(path, "/") == 0 ? "" : "/", page->entries[i].name));
    coord_listing_free(page);
    return COORD_OK;
}

static int remove_all(struct removal *r)
{
    int empty_listings = 0;
    while (r->count > 0) {
        size_t top = r->count - 1;
        bool is_first = top == 0, pruned = false;
        char *path = r->paths[top];
        coord_write_options options = COORD_WRITE_OPTIONS_INIT;
        options.if_content_generation = is_first ? option_number(r->a, &option_if_gen) : 0;
        coord_error error = coord_delete(r->cell->session, path, &options, r->a->deadline_ms);
        r->deleted_count += error == COORD_OK;
        if (error == COORD_ERR_NOT_EMPTY) {
            error = push_children(r, path, &pruned);
        } else if (error == COORD_OK || (error == COORD_ERR_NO_NODE && !is_first)) {
            error = COORD_OK; /* below the first, it may have been somebody else's doing */
            r->count--;
            free(path);
        }
        empty_listings =
            error == COORD_OK && r->count == top + 1 && !pruned ? empty_listings + 1 : 0;
        if (empty_listings == EMPTY_LISTINGS_MAX)
            return cell_refused_with(r->cell, r->paths[top], COORD_ERR_NOT_EMPTY, HIDES_CHILDREN);
        if (error != COORD_OK)
            return cell_refused_write(r->cell, path, path, error);
    }
    return EXIT_DONE;
}

/* ---- the listing ---- */

struct survey {
    struct stats stats;
    size_t count;
    char *locked; /* owned; the first locked node, or NULL */
};

static void survey_release(struct survey *s)
{
    tree_release(&s->stats.nodes);
    tree_release(&s->stats.unreadable);
    free(s->locked);
}

static bool count_unless_locked(void *context, const char *path, const coord_stat *stat)
{
    struct survey *s = context;
    s->count++;
    if (walk_lock(stat) >= TREE_LOCKED)
        s->locked = memory_join(path, "", "");
    return s->locked == NULL;
}

static int refuse_hidden(const struct cell *cell, const struct tree *unreadable)
{
    const struct tree *parent = unreadable;
    while (parent->hidden == 0)
        parent = parent->children;
    char *path = tree_locate(unreadable, parent);
    int code = cell_refused_with(cell, path, COORD_ERR_NOT_EMPTY, HIDES_CHILDREN);
    free(path);
    return code;
}

/* Lists the tree, and refuses what the cell would refuse. The caller releases `s` in any case. */
static int survey_take(struct survey *s, struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    uint64_t generation = option_number(a, &option_if_gen);
    int code = stats_fetch(cell, path, COORD_LEASE, &s->stats);
    if (code != EXIT_DONE)
        return code;
    const coord_stat top = stats_of(&s->stats.nodes);
    if (generation != 0 && generation != top.content_generation)
        return cell_refused_write(cell, path, path, COORD_ERR_BAD_GENERATION);
    if (top.children_count > 0 && !option_is_set(a, &option_remove_all))
        return cell_refused_with(cell, path, COORD_ERR_NOT_EMPTY, HAS_CHILDREN);
    if (tree_hidden(&s->stats.unreadable) > 0)
        return refuse_hidden(cell, &s->stats.unreadable);
    if (!stats_visit(&s->stats.nodes, path, count_unless_locked, s))
        return cell_refused_with(cell, s->locked, COORD_ERR_LOCK_HELD,
                                 "the node is locked; nothing was deleted");
    return EXIT_DONE;
}

/* `changes` is a JSON array, or NULL for text. */
static bool show_deletion(void *changes, const char *path, const coord_stat *stat)
{
    (void)stat;
    if (changes == NULL) {
        text_line("delete  %s", path);
        return true;
    }
    cJSON *change = json_append_object(changes);
    json_add_text(change, "path", path);
    json_add_text(change, "action", "delete");
    return true;
}

static void show_survey(const struct survey *s, const struct arguments *a)
{
    if (a->format != OUTPUT_JSON) {
        stats_visit(&s->stats.nodes, a->operands[0], show_deletion, NULL);
        text_line("%zu deleted (dry run: nothing was deleted)", s->count);
        return;
    }
    cJSON *object = cJSON_CreateObject();
    json_add_bool(object, "dry_run", true);
    json_add_u64(object, "deleted", s->count);
    stats_visit(&s->stats.nodes, a->operands[0], show_deletion,
                cJSON_AddArrayToObject(object, "changes"));
    json_finish(object, false, stdout);
}

static int preview(struct cell *cell, const struct arguments *a)
{
    struct survey s = {0};
    if (strcmp(paths_inside(a->operands[0]), "/") == 0)
        return text_fail(EXIT_USAGE, "%s: the root cannot be deleted", a->operands[0]);
    int code = cell_need_reader(cell);
    if (code == EXIT_DONE)
        code = survey_take(&s, cell, a);
    if (code == EXIT_DONE)
        show_survey(&s, a);
    survey_release(&s);
    return code;
}

/* ---- one transaction ---- */

struct whole {
    const struct arguments *a;
    coord_txn *txn;                   /* owned */
    char *paths[COORD_TXN_PARTS_MAX]; /* owned; of the parts */
    size_t count;
    coord_error error;
};

static bool add_part(void *context, const char *path, const coord_stat *stat)
{
    struct whole *w = context;
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    (void)stat;
    if (strcmp(path, w->a->operands[0]) == 0)
        options.if_content_generation = option_number(w->a, &option_if_gen);
    w->paths[w->count++] = memory_join(path, "", "");
    w->error = coord_txn_delete(w->txn, path, &options);
    return w->error == COORD_OK;
}

/* Returns an exit code. It sets *ret_is_left, and prints nothing, if the tree has changed since its
 * listing, or if this cell takes no transaction of that size. */
static int remove_whole(const struct removal *r, const struct survey *s, bool *ret_is_left)
{
    const char *top = r->a->operands[0];
    struct whole w = {.a = r->a};
    coord_txn_result *result = NULL;
    w.error = coord_txn_new(r->cell->session, &w.txn);
    if (w.error == COORD_OK && stats_visit(&s->stats.nodes, top, add_part, &w))
        w.error = coord_txn_commit(w.txn, r->a->deadline_ms, &result);
    *ret_is_left = w.error == COORD_ERR_NO_NODE || w.error == COORD_ERR_NOT_EMPTY ||
                   w.error == COORD_ERR_TOO_LARGE;
    size_t part = result != NULL ? result->failed : 0;
    const char *path = part > 0 && part <= w.count ? w.paths[part - 1] : top;
    int code = w.error == COORD_OK || *ret_is_left
                   ? EXIT_DONE
                   : cell_refused_write(r->cell, path, path, w.error);
    while (w.count > 0)
        free(w.paths[--w.count]);
    coord_txn_result_free(result);
    coord_txn_free(w.txn);
    return code;
}

static int remove_tree(struct removal *r)
{
    const char *top = r->a->operands[0];
    int code = EXIT_DONE;
    bool is_left = true, is_small = true;
    for (int i = 0; i < LISTINGS_MAX && code == EXIT_DONE && is_left && is_small; i++) {
        struct survey s = {0};
        code = survey_take(&s, r->cell, r->a);
        is_small = s.count <= COORD_TXN_PARTS_MAX;
        if (code == EXIT_DONE && is_small)
            code = remove_whole(r, &s, &is_left);
        else if (code == EXIT_DONE)
            r->deleted_count = prune_listed(r->cell, top, &s.stats, &r->leaves_max);
        survey_release(&s);
    }
    if (code != EXIT_DONE || !is_left)
        return code;
    push(r, memory_join(top, "", ""));
    return remove_all(r);
}

static int node_remove(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    if (option_is_set(a, &option_dry_run))
        return preview(cell, a);
    int code = cell_need_session(cell);
    if (code != EXIT_DONE)
        return code;
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.if_content_generation = option_number(a, &option_if_gen);
    uint64_t revision =
        option_is_set(a, &option_remove_all) ? undo_begin(cell, a, paths_inside(path)) : 0;
    coord_error error = coord_delete(cell->session, path, &options, a->deadline_ms);
    if (error == COORD_OK)
        undo_tell(cell, a, revision, paths_inside(path), NULL);
    if (error != COORD_ERR_NOT_EMPTY)
        return error == COORD_OK ? EXIT_DONE : cell_refused_write(cell, path, path, error);
    if (!option_is_set(a, &option_remove_all))
        return cell_refused_with(cell, path, error, HAS_CHILDREN);
    struct removal r = {.cell = cell, .a = a};
    code = remove_tree(&r);
    if (code != EXIT_DONE && r.deleted_count > 0)
        text_message("%s: rm -r is not atomic here, and has already deleted %zu node%s below it",
                     path, r.deleted_count, r.deleted_count == 1 ? "" : "s");
    if (code == EXIT_DONE || r.deleted_count > 0)
        undo_tell(cell, a, revision, paths_inside(path), NULL);
    while (r.count > 0)
        free(r.paths[--r.count]);
    free(r.paths);
    return code;
}

static const struct command rows[] = {
    {.name = "rm",
     .summary = "delete a node",
     .details = "A node with children requires -r. A locked node can be deleted only by the lock\n"
                "holder. With -r, nothing is deleted if the listing shows a locked node, or hides\n"
                "an unreadable one. Up to 128 nodes go in one transaction; more are not atomic.\n",
     .example = "rm -r /app",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_remove_all, &option_dry_run, &option_if_gen}},
     .shell = SHELL_SESSION,
     .run = node_remove},
};

const struct topic topic_remove = TOPIC("Node", rows);
