/* diff.c - compares a node with a file, or a subtree with a folder, an export or a subtree of any
 * cell. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libcoord/base/utf8.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/decode.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/files.h"
#include "tools/coordctl/commands/data/foreign.h"
#include "tools/coordctl/commands/data/hunks.h"
#include "tools/coordctl/commands/data/jsonl.h"
#include "tools/coordctl/commands/data/live.h"
#include "tools/coordctl/commands/data/options.h"

enum { TEXT_BYTES_MAX = 4 << 20 }; /* a larger file is compared like a binary one */

struct comparison {
    const struct arguments *a;
    const char *ours, *file; /* the names of the two sides */
    cJSON *changes;          /* owned */
    bool differs;
    bool is_folder; /* the differences are those that import --overwrite --delete removes */
};

static bool has_lines(const struct item *item)
{
    return item == NULL ||
           (item->length <= TEXT_BYTES_MAX && utf8_is_text(item->value, item->length));
}

/* One of `ours`, in the cell, and `theirs`, in the file, may be NULL. */
static void report(struct comparison *c, const char *path, const struct item *ours,
                   const struct item *theirs)
{
    char *hunks = NULL;
    c->differs = true;
    if (has_lines(ours) && has_lines(theirs))
        hunks = hunks_format(ours != NULL ? ours->value : "", theirs != NULL ? theirs->value : "");
    if (c->a->format == OUTPUT_JSON) {
        cJSON *change = json_append_object(c->changes);
        json_add_text(change, "path", path);
        json_add_text(change, "change",
                      ours == NULL     ? "added"
                      : theirs == NULL ? "removed"
                                       : "changed");
        if (hunks != NULL)
            json_add_text(change, "diff", hunks);
    } else if (ours == NULL || theirs == NULL) {
        text_line("Only in %s: %s", ours == NULL ? c->file : c->ours, path);
    } else if (hunks == NULL) {
        text_line("Binary contents of %s and %s differ", path, c->file);
    } else {
        text_line("--- %s", path);
        text_line("+++ %s", c->file);
        if (c->a->format == OUTPUT_RAW)
            fputs(hunks, stdout);
        else
            text_write_lines(stdout, hunks, strlen(hunks));
    }
    free(hunks);
}

static void compare_texts(struct comparison *c, const struct item *node, const struct item *file)
{
    struct problem why;
    struct item ours = {0}, theirs = {0};
    ours.value = decode_lines(node->value, node->length, &ours.length, &why);
    theirs.value = decode_lines(file->value, file->length, &theirs.length, &why);
    if (ours.value != NULL && theirs.value == NULL)
        text_message("%s: %s", c->file, why.text);
    if (ours.value == NULL || theirs.value == NULL)
        report(c, node->path, node, file);
    else if (item_has_value(&ours, theirs.value, theirs.length))
        text_message(
            "only a byte order mark or the line endings differ; --bytes compares them too");
    else
        report(c, node->path, &ours, &theirs);
    free(ours.value);
    free(theirs.value);
}

static int compare_node(struct cell *cell, struct comparison *c, const struct item *file)
{
    struct nodes n = {0};
    int code = fetch_nodes(cell, (struct source){.path = c->a->operands[0]}, &n, NULL);
    if (code == EXIT_DONE && !item_has_value(n.items, file->value, file->length)) {
        if (option_is_set(c->a, &option_bytes) || !has_lines(n.items))
            report(c, n.items->path, n.items, file);
        else
            compare_texts(c, n.items, file);
    }
    nodes_release(&n);
    return code;
}

static void merge(struct comparison *c, const struct nodes *ours, const struct nodes *theirs)
{
    for (size_t i = 0, k = 0; i < ours->count || k < theirs->count;) {
        const struct item *a = i < ours->count ? &ours->items[i] : NULL;
        const struct item *b = k < theirs->count ? &theirs->items[k] : NULL;
        int order = a == NULL ? 1 : b == NULL ? -1 : nodes_compare(a->path, b->path);
        if (order < 0 && !a->unwanted)
            report(c, a->path, a, NULL);
        else if (order > 0 && !b->unwanted)
            report(c, b->path, NULL, b);
        else if (order == 0 && !b->unwanted && !item_has_value(a, b->value, b->length) &&
                 (!b->implied || (c->is_folder && a->lock < TREE_LOCKED)) &&
                 live_of_target(a->value, a->length, a->lock, b) == LIVE_NOT)
            report(c, a->path, a, b);
        i += order <= 0;
        k += order >= 0;
    }
}

/* Marks the nodes that an export lacks as unwanted. With `also_locked`, it marks all that
 * import --delete leaves. */
static void mark_live(struct nodes *n, bool also_locked)
{
    const char *below = NULL; /* the marked node that was met last */
    for (size_t i = n->count; i-- > 0;) {
        struct item *item = &n->items[i];
        bool is_live = live_of(item->value, item->length, item->lock) != LIVE_NOT;
        item->unwanted = also_locked ? is_live || item->ephemeral || item->lock >= TREE_LOCKED ||
                                           (below != NULL && nodes_within(below, item->path))
                                     : is_live;
        below = item->unwanted ? item->path : below;
    }
}

static int compare_subtree(struct cell *cell, struct comparison *c, struct nodes *theirs)
{
    const char *path = c->a->operands[0];
    struct nodes ours = {0};
    struct tree unreadable = {0};
    uint64_t revision;
    coord_stat stat = {0};
    int code = c->is_folder ? fetch_stat(cell, path, &stat) : EXIT_DONE;
    if (code == EXIT_DONE && (!c->is_folder || stat.size != 0))
        code = fetch_snapshot(cell, path, &ours, &unreadable, &revision);
    code = unreadable_finish(&unreadable, code);
    if (code == EXIT_DONE)
        code = live_settle_all(cell, &ours);
    if (code == EXIT_DONE) {
        nodes_move(theirs, paths_inside(path));
        nodes_drop_ephemerals(theirs);
        nodes_drop_transients(theirs);
        if (!c->is_folder) {
            nodes_drop_ephemerals(&ours);
            nodes_drop_transients(&ours);
        }
        mark_live(theirs, false);
        mark_live(&ours, c->is_folder);
        merge(c, &ours, theirs);
    }
    nodes_release(&ours);
    return code;
}

static int finish(struct comparison *c, int code)
{
    if (code == EXIT_DONE && c->a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "path", c->a->operands[0]);
        json_add_bool(object, "equal", !c->differs);
        cJSON_AddItemReferenceToObject(object, "changes", c->changes);
        json_finish(object, false, stdout);
    }
    cJSON_Delete(c->changes);
    return c->differs ? EXIT_REFUSED : code;
}

/* The second operand is /ls/CELL/... */
static int diff_cells(struct cell *cell, const struct arguments *a)
{
    struct comparison c = {
        .a = a, .ours = a->operands[0], .file = a->operands[1], .changes = cJSON_CreateArray()};
    struct cell other, *second;
    struct nodes theirs = {0};
    struct tree unreadable = {0};
    uint64_t revision;
    int code = cell_need_second(cell, c.file, &other, &second);
    if (code == EXIT_DONE)
        code = fetch_snapshot(second, c.file, &theirs, &unreadable, &revision);
    code = unreadable_finish(&unreadable, code);
    if (code == EXIT_DONE)
        code = live_settle_all(second, &theirs);
    if (code == EXIT_DONE)
        code = compare_subtree(cell, &c, &theirs);
    nodes_release(&theirs);
    cell_release(&other);
    return finish(&c, code);
}

static int diff_folder(struct cell *cell, const struct arguments *a)
{
    struct comparison c = {.a = a,
                           .ours = "the cell",
                           .file = a->operands[1],
                           .changes = cJSON_CreateArray(),
                           .is_folder = true};
    struct nodes theirs = {0};
    int code = files_read(c.file, option_is_set(a, &option_bytes), &theirs)
                   ? compare_subtree(cell, &c, &theirs)
                   : EXIT_USAGE;
    nodes_release(&theirs);
    return finish(&c, code);
}

static int data_diff(struct cell *cell, const struct arguments *a)
{
    if (files_is_folder(a->operands[1]))
        return diff_folder(cell, a);
    if (option_is_set(a, &option_subtree) && option_is_set(a, &option_bytes))
        return text_fail(EXIT_USAGE, "diff: --recursive and --bytes exclude each other");
    if (paths_inside(a->operands[1]) != a->operands[1] && access(a->operands[1], F_OK) != 0)
        return diff_cells(cell, a);
    struct item file = {0};
    file.value = input_read_large(a->operands[1], JSONL_FILE_BYTES_MAX, JSONL_STREAM_BYTES_MAX,
                                  &file.length);
    if (file.value == NULL) {
        if (a->operands[1][0] == '/')
            text_message("FILE is a local file; for two subtrees: "
                         "coordctl export /b | coordctl diff /a -");
        return EXIT_USAGE; /* 1 would mean "different" */
    }
    struct comparison c = {.a = a,
                           .ours = "the cell",
                           .file = input_name(a->operands[1]),
                           .changes = cJSON_CreateArray()};
    struct nodes exported = {0};
    struct problem why = {""};
    int code = EXIT_USAGE;
    struct foreign_notes notes;
    /* Without -r, another JSON document is a node's content. */
    if (option_is_set(a, &option_subtree)
            ? foreign_or_jsonl_parse(file.value, file.length, &exported, &notes, &why) &&
                  foreign_choose_top(&exported, &notes, option_text(a, &option_prefix),
                                     paths_inside(a->operands[0]), &why)
            : !option_is_set(a, &option_bytes) &&
                  jsonl_parse(file.value, file.length, &exported, &why))
        code = compare_subtree(cell, &c, &exported);
    else if (option_is_set(a, &option_subtree) || exported.count > 0)
        text_message("%s: %s", c.file, why.text);
    else
        code = compare_node(cell, &c, &file);
    nodes_release(&exported);
    free(file.value);
    return finish(&c, code);
}

static const char *check_diff(const struct arguments *a)
{
    return option_is_set(a, &option_prefix) && !option_is_set(a, &option_subtree)
               ? "--prefix needs --recursive"
               : NULL;
}

static const struct command rows[] = {
    {.name = "diff",
     .summary = "compare a node with a file, or a subtree with a folder or an export",
     .details =
         "Prints a unified diff, and exits with 1 if they differ. FILE is read as an\n"
         "export if it starts like one, or with -r. The encoding and line endings of\n"
         "another text file count only with --bytes. FILE may be - for standard input.\n"
         "To compare two subtrees, write the second as /ls/CELL/PATH or /ls/local/PATH.\n"
         "For a FOLDER, shows what 'import FOLDER PATH --overwrite --delete' would change.\n",
     .example = "diff /app app.jsonl",
     .form = {.operands = "PATH FILE|FOLDER",
              .operands_min = 2,
              .operands_max = 2,
              .options = {&option_subtree, &option_bytes, &option_prefix},
              .check = check_diff},
     .shell = SHELL_PAGED,
     .run = data_diff},
};

const struct topic topic_diff = TOPIC("Data", rows);
