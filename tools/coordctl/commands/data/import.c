/* import.c - reads a whole export or folder, has it compared with the cell (plan.h), and then has
 * the difference written (apply.h). */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/apply.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/files.h"
#include "tools/coordctl/commands/data/foreign.h"
#include "tools/coordctl/commands/data/jsonl.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/data/plan.h"
#include "tools/coordctl/commands/data/report.h"
#include "tools/coordctl/commands/past/undo.h"

static const struct option_row option_skip = {
    .name = "skip-existing", .kind = OPTION_SWITCH, .help = "leave existing nodes as they are"};
static const struct option_row option_delete = {
    .name = "delete", .kind = OPTION_SWITCH, .help = "delete the nodes that the source lacks"};
static const struct option_row option_stand_ins = {
    .name = "bytes",
    .kind = OPTION_SWITCH,
    .help = "also store git-crypt's ciphertext and pointers of Git LFS"};

#define IS_THE_ROOT \
    "is the root, as after a variable that is not set; import each subtree on its own"

struct import {
    struct cell *cell;
    const struct arguments *a;
    struct plan plan;
    size_t transactions;
    uint64_t undo_revision;
    char *undo_top; /* owned, or NULL */
};

static void warn(const struct foreign_notes *notes)
{
    if (notes->leased > 0)
        text_message("keys with a lease count as ephemeral nodes: %zu", notes->leased);
    if (notes->flagged > 0)
        text_message("keys whose flags are not imported: %zu", notes->flagged);
    if (notes->lacks_values)
        text_message("all values are empty; was the file made with --keys-only?");
}

static bool check_file(struct import *m, const struct foreign_notes *notes, struct problem *why)
{
    const char *prefix = option_text(m->a, &option_prefix);
    const char *to = m->a->operands_count > 1 ? paths_inside(m->a->operands[1]) : NULL;
    const struct item *top = m->plan.nodes.items;
    if (notes->lacks_values && m->plan.overwrites)
        return problem_set(why, "has keys without any value, so --overwrite would empty their "
                                "nodes; run etcdctl without --keys-only");
    if (m->plan.deletes && to == NULL && prefix == NULL && (top->implied || notes->is_foreign))
        return problem_set(why, "does not say of which subtree it is a copy, and --delete needs "
                                "that; give it with --prefix");
    if (notes->lacks_keys && m->plan.deletes)
        return problem_set(why, FOREIGN_LACKS_KEYS ", so --delete would delete the others; run "
                                                   "etcdctl without the filter");
    if (!foreign_choose_top(&m->plan.nodes, notes, prefix, to, why))
        return false;
    if (m->plan.deletes && to == NULL && prefix != NULL &&
        strcmp(m->plan.nodes.items[0].path, "/") == 0)
        return problem_set(why, "--delete: --prefix " IS_THE_ROOT);
    return true;
}

static int load_file(struct import *m, const char *file)
{
    struct problem why;
    size_t length;
    char *data = input_read_large(file, JSONL_FILE_BYTES_MAX, JSONL_STREAM_BYTES_MAX, &length);
    if (data == NULL) {
        if (file[0] == '/')
            text_message("the file comes first: import FILE [PATH]; - is standard input");
        return EXIT_REFUSED;
    }
    struct foreign_notes notes;
    bool ok = foreign_or_jsonl_parse(data, length, &m->plan.nodes, &notes, &why) &&
              check_file(m, &notes, &why);
    free(data);
    if (ok)
        warn(&notes);
    else
        text_message("%s: %s", input_name(file), why.text);
    return ok ? EXIT_DONE : EXIT_USAGE;
}

static int load(struct import *m)
{
    const char *name = m->a->operands_count > 0 ? m->a->operands[0] : "-";
    if (m->a->operands_count == 0 && isatty(STDIN_FILENO))
        return text_fail(EXIT_USAGE, "import: FILE is missing");
    if (!files_is_folder(name))
        return load_file(m, name);
    if (m->a->operands_count < 2)
        return text_fail(EXIT_USAGE, "%s: a folder needs a path: import FOLDER PATH", name);
    if (option_is_set(m->a, &option_prefix))
        return text_fail(EXIT_USAGE, "%s: a folder takes no --prefix", name);
    m->plan.folder = name;
    const struct files_options options = {.trims = option_is_set(m->a, &option_trim),
                                          .takes_stand_ins =
                                              option_is_set(m->a, &option_stand_ins)};
    return files_read(name, options, &m->plan.nodes) ? EXIT_DONE : EXIT_USAGE;
}

static int relocate(struct import *m, const char *to)
{
    coord_stat stat;
    int code = fetch_stat(m->cell, to, &stat);
    if (code == EXIT_DONE)
        plan_move(&m->plan, paths_inside(to));
    return code;
}

static int carry_out(struct import *m, bool dry_run)
{
    struct problem why;
    int code = plan_check_deletions(&m->plan, &why)
                   ? report_obstacles(&m->plan)
                   : text_fail(EXIT_REFUSED, "%s; nothing was written", why.text);
    if (code == EXIT_DONE && !dry_run && plan_changes_count(&m->plan) > 0) {
        m->undo_top = plan_changed_top(&m->plan);
        m->undo_revision = undo_begin(m->cell, m->a, m->undo_top);
    }
    if (code == EXIT_DONE && dry_run)
        m->transactions = apply_count_transactions(&m->plan);
    else if (code == EXIT_DONE)
        code = apply_plan(&m->plan, m->cell, "import", &m->transactions);
    if (code == EXIT_DONE)
        live_report(&m->plan.skipped);
    return code;
}

static void report_text(const struct import *m, bool dry_run)
{
    const struct plan *p = &m->plan;
    char deleted[48] = "";
    if (dry_run)
        report_changes(p);
    if (p->deletes)
        snprintf(deleted, sizeof(deleted), "%zu deleted, ", p->counts[PLAN_DELETE]);
    text_line("%zu created, %zu updated, %s%zu unchanged, %zu skipped%s", p->counts[PLAN_CREATE],
              p->counts[PLAN_UPDATE], deleted, p->counts[PLAN_UNCHANGED], p->counts[PLAN_SKIP],
              dry_run ? " (dry run: nothing was written)" : "");
    if (m->transactions > 1)
        text_line("not atomic: the import %s several transactions (%zu)",
                  dry_run ? "would take" : "took", m->transactions);
}

static int data_import(struct cell *cell, const struct arguments *a)
{
    struct import m = {.cell = cell,
                       .a = a,
                       .plan = {.overwrites = option_is_set(a, &option_overwrite),
                                .skips_existing = option_is_set(a, &option_skip),
                                .deletes = option_is_set(a, &option_delete)}};
    bool dry_run = option_is_set(a, &option_dry_run);
    int code = load(&m);
    if (code == EXIT_DONE && !dry_run)
        code = cell_need_session(cell);
    if (code == EXIT_DONE && a->operands_count > 1)
        code = relocate(&m, a->operands[1]);
    if (code == EXIT_DONE)
        code = plan_make(&m.plan, cell, NULL);
    if (code == EXIT_DONE)
        code = carry_out(&m, dry_run);
    if (code == EXIT_DONE && a->format == OUTPUT_JSON)
        json_finish(report_json(&m.plan, dry_run, m.transactions), false, stdout);
    else if (code == EXIT_DONE)
        report_text(&m, dry_run);
    if (m.transactions > 0)
        undo_tell(cell, a, m.undo_revision, m.undo_top, NULL);
    free(m.undo_top);
    plan_release(&m.plan);
    return code;
}

static const char *check_import(const struct arguments *a)
{
    const char *path = a->operands_count > 1 ? a->operands[1] : "";
    if (option_is_set(a, &option_delete) && strlen(path) > 1 && path[strlen(path) - 1] == '/')
        return "--delete: NEW_PATH ends with a slash, as after a variable that is not set";
    if (option_is_set(a, &option_delete) && strcmp(paths_inside(path), "/") == 0)
        return "--delete: NEW_PATH " IS_THE_ROOT;
    return option_is_set(a, &option_overwrite) && option_is_set(a, &option_skip)
               ? "--overwrite and --skip-existing exclude each other"
               : NULL;
}

static const struct command rows[] = {
    {.name = "import",
     .summary = "create the nodes of a folder or an export, also of etcd or Consul",
     .details =
         "With NEW_PATH, the folder or the top node of the export gets that path. Nothing\n"
         "is written if the source is invalid or a node exists with other content. Up to\n"
         "128 changes and 2 MiB are one transaction. A larger import deletes last; if it\n"
         "stops, run it again. A job record or a present leader's value is never replaced,\n"
         "and --delete also leaves ephemeral and locked nodes.\n"
         "The files of a FOLDER are stored exactly; give --trim if programs expect values\n"
         "without a line break. .git, .gitkeep and coordctl's marker files are skipped, and\n"
         ".coordctl-value is the content of a directory.\n"
         "Without FILE, or with -, reads standard input. FILE may also be the output of\n"
         "'etcdctl get --prefix -w json' or of 'consul kv export'. Keys with a lease are\n"
         "skipped, like ephemeral nodes.\n",
     .example = "import --dry-run app.jsonl /staging/app",
     .form = {.operands = "[FILE|FOLDER [NEW_PATH]]",
              .operands_max = 2,
              .options = {&option_dry_run, &option_overwrite, &option_skip, &option_delete,
                          &option_trim, &option_stand_ins, &option_prefix},
              .check = check_import},
     .is_span = true,
     .run = data_import},
};

const struct topic topic_import = TOPIC("Data", rows);
