/* diff.c - compares a node with a file, or a subtree with a folder, an export or a subtree of any
 * cell. For a subtree it prints the plan of `import --overwrite --delete`. */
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
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/data/plan.h"
#include "tools/coordctl/commands/past/earlier.h"

enum { TEXT_BYTES_MAX = 4 << 20 }; /* a larger file is compared like a binary one */

struct comparison {
    const struct arguments *a;
    const char *ours, *file; /* the names of the two sides */
    cJSON *changes;          /* owned */
    bool differs;
    size_t skipped_count;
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
    uint64_t revision;
    int code = moment_is_given(c->a)
                   ? earlier_fetch(cell, c->a, 0, false, &n, &revision)
                   : fetch_nodes(cell, (struct source){.path = c->a->operands[0]}, &n, NULL);
    if (code == EXIT_DONE && !item_has_value(n.items, file->value, file->length)) {
        if (option_is_set(c->a, &option_bytes) || !has_lines(n.items))
            report(c, n.items->path, n.items, file);
        else
            compare_texts(c, n.items, file);
    }
    nodes_release(&n);
    return code;
}

static void report_step(struct comparison *c, const struct plan *p, size_t index,
                        const struct nodes *ours)
{
    const struct item *item = &p->nodes.items[index];
    enum plan_action action = p->actions[index];
    if (action == PLAN_OWNED)
        text_message("%s: exists as an ephemeral node, so import would refuse", item->path);
    if (action == PLAN_SKIP && p->skips[index] == LIVE_LEADER)
        text_message("%s: skipped, because it has the value of a present leader", item->path);
    if (action == PLAN_CREATE || action == PLAN_OWNED)
        report(c, item->path, NULL, item);
    else if (action == PLAN_UPDATE || action == PLAN_DELETE)
        report(c, item->path, nodes_find(ours, item->path), action == PLAN_UPDATE ? item : NULL);
}

/* Merges the source and the deletions, which the plan has in reverse order. */
static void report_plan(struct comparison *c, const struct plan *p, const struct nodes *ours)
{
    const struct item *items = p->nodes.items;
    struct problem why;
    for (size_t next = 0, end = p->nodes.count; next < p->source_count || end > p->source_count;) {
        bool is_deletion =
            next == p->source_count ||
            (end > p->source_count && nodes_compare(items[end - 1].path, items[next].path) < 0);
        report_step(c, p, is_deletion ? --end : next++, ours);
    }
    c->skipped_count = live_report(&p->skipped);
    if (p->folder != NULL && !plan_check_deletions(p, &why))
        text_message("import would refuse: %s", why.text);
}

/* `p` has only its source. A folder may be compared with a missing node. */
static int compare_subtree(struct cell *cell, struct comparison *c, struct plan *p)
{
    const char *path = c->a->operands[0];
    struct nodes ours = {0};
    struct tree unreadable = {0};
    uint64_t revision;
    coord_stat stat = {0};
    int code = p->folder != NULL ? fetch_stat(cell, path, &stat) : EXIT_DONE;
    if (code == EXIT_DONE && moment_is_given(c->a))
        code = earlier_fetch(cell, c->a, COORD_ANY_DEPTH, true, &ours, &revision);
    else if (code == EXIT_DONE && (p->folder == NULL || stat.size != 0))
        code = fetch_snapshot(cell, path, &ours, &unreadable, &revision);
    code = unreadable_finish(&unreadable, code);
    p->overwrites = p->deletes = true;
    if (code == EXIT_DONE) {
        if (p->nodes.count > 0)
            plan_move(p, paths_inside(path));
        code = plan_make(p, cell, &ours);
    }
    if (code == EXIT_DONE)
        report_plan(c, p, &ours);
    nodes_release(&ours);
    return code;
}

static int finish(struct comparison *c, int code)
{
    if (code == EXIT_DONE && c->a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "path", c->a->operands[0]);
        json_add_bool(object, "equal", !c->differs);
        json_add_u64(object, "skipped", c->skipped_count);
        cJSON_AddItemReferenceToObject(object, "changes", c->changes);
        json_finish(object, false, stdout);
    }
    cJSON_Delete(c->changes);
    return c->differs ? EXIT_REFUSED : code;
}

/* The second operand is /ls/CELL/..., and stands for its export. Without one, the past of the first
 * is compared with its present, which may be missing. */
static int diff_cells(struct cell *cell, const struct arguments *a)
{
    bool is_alone = a->operands_count == 1;
    const char *theirs = a->operands[!is_alone];
    struct comparison c = {.a = a,
                           .ours = is_alone ? "the past" : a->operands[0],
                           .file = is_alone ? "the present" : theirs,
                           .changes = cJSON_CreateArray()};
    coord_stat stat = {.size = sizeof(stat)};
    struct cell other, *second;
    struct plan p = {0};
    struct tree unreadable = {0};
    uint64_t revision;
    int code = cell_need_second(cell, theirs, &other, &second);
    if (code == EXIT_DONE && is_alone)
        code = fetch_stat(second, theirs, &stat);
    if (code == EXIT_DONE && stat.size != 0)
        code = fetch_snapshot(second, theirs, &p.nodes, &unreadable, &revision);
    code = unreadable_finish(&unreadable, code);
    nodes_drop_ephemerals(&p.nodes);
    nodes_drop_transients(&p.nodes);
    if (code == EXIT_DONE)
        code = live_drop(second, &p.nodes, true, &p.skipped);
    if (code == EXIT_DONE)
        code = compare_subtree(cell, &c, &p);
    plan_release(&p);
    cell_release(&other);
    return finish(&c, code);
}

static int diff_folder(struct cell *cell, const struct arguments *a)
{
    struct comparison c = {
        .a = a, .ours = "the cell", .file = a->operands[1], .changes = cJSON_CreateArray()};
    struct plan p = {.folder = c.file};
    const struct files_options options = {.trims = option_is_set(a, &option_trim),
                                          .takes_stand_ins = option_is_set(a, &option_bytes)};
    int code = files_read(c.file, options, &p.nodes) ? compare_subtree(cell, &c, &p) : EXIT_USAGE;
    plan_release(&p);
    return finish(&c, code);
}

static int data_diff(struct cell *cell, const struct arguments *a)
{
    if (a->operands_count == 1)
        return diff_cells(cell, a);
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
    struct plan p = {0};
    struct problem why = {""};
    int code = EXIT_USAGE;
    struct foreign_notes notes = {0};
    /* Without -r, another JSON document is a node's content. */
    if (option_is_set(a, &option_subtree)
            ? foreign_or_jsonl_parse(file.value, file.length, &p.nodes, &notes, &why) &&
                  foreign_choose_top(&p.nodes, &notes, option_text(a, &option_prefix),
                                     paths_inside(a->operands[0]), &why)
            : !option_is_set(a, &option_bytes) &&
                  jsonl_parse(file.value, file.length, &p.nodes, &why))
        code = compare_subtree(cell, &c, &p);
    else if (option_is_set(a, &option_subtree) || p.nodes.count > 0)
        text_message("%s: %s", c.file, why.text);
    else
        code = compare_node(cell, &c, &file);
    if (notes.lacks_keys)
        text_message("%s: " FOREIGN_LACKS_KEYS ", so import --delete would refuse it", c.file);
    plan_release(&p);
    free(file.value);
    return finish(&c, code);
}

static const char *check_diff(const struct arguments *a)
{
    if (a->operands_count == 1 && !moment_is_given(a))
        return "FILE or FOLDER is missing";
    return option_is_set(a, &option_prefix) && !option_is_set(a, &option_subtree)
               ? "--prefix needs --recursive"
               : NULL;
}

static const struct command rows[] = {
    {.name = "diff",
     .summary = "compare a node with a file, or a subtree with a folder or an export",
     .details = "Prints a unified diff, and exits with 1 if they differ. FILE is read as an\n"
                "export if it starts like one, or with -r. The encoding and line endings of\n"
                "another text file count only with --bytes. FILE may be - for standard input.\n"
                "To compare two subtrees, write the second as /ls/CELL/PATH or /ls/local/PATH.\n"
                "For a subtree, shows what 'import --overwrite --delete' would change, and counts\n"
                "on standard error what that would skip. With --at or --before, the past of PATH\n"
                "is compared, and without FILE the other side is its present.\n" MOMENT_HELP,
     .example = "diff /app app.jsonl",
     .form = {.operands = "PATH [FILE|FOLDER]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_subtree, &option_bytes, &option_trim, &option_prefix, &option_at,
                          &option_before},
              .check = check_diff},
     .shell = SHELL_PAGED,
     .is_span = true,
     .run = data_diff},
};

const struct topic topic_diff = TOPIC("Data", rows);
