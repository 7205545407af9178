/* import.c - reads a whole export or folder, has it compared with the cell (plan.h), and then
 * writes the difference.
 *
 * Each write is conditional on what the comparison saw, so no concurrent change is overwritten.
 * Equal nodes are not written, so a repeated import continues an interrupted one. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/commits.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/files.h"
#include "tools/coordctl/commands/data/foreign.h"
#include "tools/coordctl/commands/data/jsonl.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/data/plan.h"
#include "tools/coordctl/commands/node/ensure.h"

static const struct option_row option_skip = {
    .name = "skip-existing", .kind = OPTION_SWITCH, .help = "leave existing nodes as they are"};
static const struct option_row option_delete = {
    .name = "delete", .kind = OPTION_SWITCH, .help = "delete the nodes that the source lacks"};
static const struct option_row option_exact = {
    .name = "bytes", .kind = OPTION_SWITCH, .help = "keep the line break of a file of one line"};

enum {
    WHOLE_BYTES_MAX = 2 << 20,   /* the content of a transaction (N13); more takes several */
    BATCH_BYTES_MAX = 128 << 10, /* of each of those, so that a slow link keeps up */
    CONFLICTS_SHOWN_MAX = 10,    /* the others are counted */
};

/* The nodes whose changes form one transaction. */
struct batch {
    size_t first, end; /* in the plan */
    size_t count, deletes_count;
    size_t content_bytes, path_bytes;
};

struct import {
    struct cell *cell;
    const struct arguments *a;
    struct plan plan;
    size_t next, transactions;
    struct commits commits;
    struct progress progress;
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
    return foreign_choose_top(&m->plan.nodes, notes, prefix, to, why);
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
    m->plan.empties_implied = m->plan.deletes;
    return files_read(name, option_is_set(m->a, &option_exact), &m->plan.nodes) ? EXIT_DONE
                                                                                : EXIT_USAGE;
}

static int relocate(struct import *m, const char *to)
{
    coord_stat stat;
    int code = fetch_stat(m->cell, to, &stat);
    if (code == EXIT_DONE)
        nodes_move(&m->plan.nodes, paths_inside(to));
    return code;
}

static int check_sizes(const struct plan *p)
{
    for (size_t i = 0; i < p->nodes.count; i++) {
        const struct item *item = &p->nodes.items[i];
        if (p->actions[i] > PLAN_UPDATE || item->length <= NODES_CONTENT_BYTES_MAX)
            continue;
        return text_fail(EXIT_USAGE, "%s: the content has %zu bytes; the limit is %d", item->path,
                         item->length, NODES_CONTENT_BYTES_MAX);
    }
    return EXIT_DONE;
}

static int check_conflicts(const struct plan *p)
{
    size_t conflicts = 0;
    for (size_t i = 0; i < p->nodes.count; i++)
        if (p->actions[i] >= PLAN_CONFLICT && conflicts++ < CONFLICTS_SHOWN_MAX)
            text_message("%s: exists %s", p->nodes.items[i].path,
                         p->actions[i] == PLAN_OWNED ? "as an ephemeral node"
                                                     : "with other content");
    if (conflicts == 0)
        return EXIT_DONE;
    return text_fail(EXIT_REFUSED, "%zu conflict%s; nothing was written%s", conflicts,
                     conflicts == 1 ? "" : "s",
                     p->counts[PLAN_CONFLICT] > 0 ? "; use --overwrite or --skip-existing" : "");
}

static coord_error add_change(coord_txn *txn, const struct plan *p, size_t index)
{
    const struct item *item = &p->nodes.items[index];
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.if_content_generation = item->generation;
    options.flags = index == 0 && item->generation == 0 ? COORD_PARENTS : 0;
    char *path = walk_address(item->path);
    coord_error error = p->actions[index] == PLAN_DELETE
                            ? coord_txn_delete(txn, path, &options)
                            : (item->generation == 0 ? coord_txn_create : coord_txn_set)(
                                  txn, path, item->value, item->length, &options);
    free(path);
    return error;
}

/* Returns the longest batch from `first` on. Only a batch of one change may exceed bytes_max. */
static struct batch batch_at(const struct plan *p, size_t first, size_t bytes_max)
{
    struct batch b = {.first = first, .end = first};
    for (; b.end < p->nodes.count; b.end++) {
        if (p->actions[b.end] > PLAN_DELETE)
            continue;
        size_t length = p->nodes.items[b.end].length;
        if (b.count == COORD_TXN_PARTS_MAX || (b.count > 0 && b.content_bytes + length > bytes_max))
            break;
        b.count++;
        b.deletes_count += p->actions[b.end] == PLAN_DELETE;
        b.content_bytes += length;
        b.path_bytes += strlen(p->nodes.items[b.end].path);
    }
    return b;
}

static coord_error add_batch(struct import *m, struct batch b)
{
    coord_txn *txn = NULL;
    coord_error error = coord_txn_new(m->cell->session, &txn);
    for (size_t i = b.first; error == COORD_OK && i < b.end; i++)
        if (m->plan.actions[i] <= PLAN_DELETE)
            error = add_change(txn, &m->plan, i);
    if (error == COORD_OK)
        commits_add(&m->commits, txn, b.count, b.content_bytes + b.path_bytes);
    else
        coord_txn_free(txn);
    return error;
}

/* `part` counts from 1, and 0 stands for the whole transaction. */
static const char *subject_of(const struct plan *p, struct batch b, size_t part)
{
    for (size_t i = b.first; part > 0 && i < b.end; i++)
        if (p->actions[i] <= PLAN_DELETE && --part == 0)
            return p->nodes.items[i].path;
    return "import";
}

/* Deletes follow only other deletes in a round, so nothing is deleted before all earlier writes are
 * confirmed. */
static int write_round(struct import *m, size_t batch_bytes_max)
{
    struct commits *c = &m->commits;
    struct batch round[COMMITS_MAX] = {{0}};
    for (bool has_writes = false; m->next < m->plan.nodes.count;) {
        struct batch b = batch_at(&m->plan, m->next, batch_bytes_max);
        if (!commits_have_room(c, b.content_bytes + b.path_bytes) ||
            (b.deletes_count > 0 && has_writes))
            break;
        round[c->count] = b;
        coord_error error = add_batch(m, b);
        if (error != COORD_OK && c->count > 0)
            break; /* the next round begins with it */
        if (error != COORD_OK) {
            progress_end(&m->progress);
            return cell_refused(m->cell, "import", error);
        }
        has_writes |= b.deletes_count < b.count;
        m->next = b.end;
    }
    coord_error error = commits_run(c);
    if (error == COORD_OK)
        return EXIT_DONE;
    if (error == COORD_ERR_TOO_LARGE && batch_bytes_max > BATCH_BYTES_MAX) {
        m->next = 0; /* a Byzantine cell takes less */
        return EXIT_DONE;
    }
    progress_end(&m->progress);
    return cell_refused_with(m->cell,
                             subject_of(&m->plan, round[c->failure.index], c->failure.part), error,
                             c->failure.detail);
}

static int pin_transients(const struct import *m)
{
    int code = EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < m->plan.nodes.count; i++) {
        if (!m->plan.nodes.items[i].transient)
            continue;
        coord_stat stat;
        char *path = walk_address(m->plan.nodes.items[i].path);
        code = ensure_node(m->cell, path, NULL, &stat);
        free(path);
    }
    return code;
}

static int say_how_far(const struct import *m, size_t total, int code)
{
    return text_fail(code,
                     "the cell confirmed %zu of %zu writes; the same command continues the import",
                     m->commits.done_parts_count, total);
}

static int write_all(struct import *m)
{
    const struct plan *p = &m->plan;
    size_t total = p->counts[PLAN_CREATE] + p->counts[PLAN_UPDATE] + p->counts[PLAN_DELETE];
    size_t bytes_max =
        batch_at(p, 0, WHOLE_BYTES_MAX).count == total ? WHOLE_BYTES_MAX : BATCH_BYTES_MAX;
    if (option_is_set(m->a, &option_dry_run)) {
        for (; total > 0 && m->next < p->nodes.count; m->transactions++)
            m->next = batch_at(p, m->next, bytes_max).end;
        return EXIT_DONE;
    }
    int code = EXIT_DONE;
    progress_begin(&m->progress, "import", PROGRESS_RECORDS);
    for (; code == EXIT_DONE && m->commits.done_parts_count < total; bytes_max = BATCH_BYTES_MAX) {
        code = write_round(m, bytes_max);
        if (code == EXIT_DONE)
            progress_update(&m->progress, m->commits.done_parts_count, total);
    }
    progress_end(&m->progress);
    m->transactions = m->commits.done_count;
    if (code == EXIT_DONE)
        code = pin_transients(m);
    return code == EXIT_DONE ? code : say_how_far(m, total, code);
}

static const char *const verbs[] = {"create", "update", "delete"};

static void report_text(const struct import *m, bool dry_run)
{
    const struct plan *p = &m->plan;
    char deleted[48] = "";
    for (size_t i = 0; dry_run && i < p->nodes.count; i++)
        if (p->actions[i] <= PLAN_DELETE)
            text_line("%s  %s", verbs[p->actions[i]], p->nodes.items[i].path);
    if (p->deletes)
        snprintf(deleted, sizeof(deleted), "%zu deleted, ", p->counts[PLAN_DELETE]);
    text_line("%zu created, %zu updated, %s%zu unchanged, %zu skipped%s", p->counts[PLAN_CREATE],
              p->counts[PLAN_UPDATE], deleted, p->counts[PLAN_UNCHANGED], p->counts[PLAN_SKIP],
              dry_run ? " (dry run: nothing was written)" : "");
    if (m->transactions > 1)
        text_line("not atomic: the import %s several transactions (%zu)",
                  dry_run ? "would take" : "took", m->transactions);
}

static void report_json(const struct import *m, bool dry_run)
{
    static const char *const totals[] = {"created", "updated", "deleted", "unchanged", "skipped"};
    const struct plan *p = &m->plan;
    cJSON *object = cJSON_CreateObject();
    json_add_bool(object, "dry_run", dry_run);
    for (size_t i = PLAN_CREATE; i <= PLAN_SKIP; i++)
        json_add_u64(object, totals[i], p->counts[i]);
    json_add_u64(object, "transactions", m->transactions);
    cJSON *changes = dry_run ? cJSON_AddArrayToObject(object, "changes") : NULL;
    for (size_t i = 0; dry_run && i < p->nodes.count; i++) {
        if (p->actions[i] > PLAN_DELETE)
            continue;
        cJSON *change = json_append_object(changes);
        json_add_text(change, "path", p->nodes.items[i].path);
        json_add_text(change, "action", verbs[p->actions[i]]);
    }
    json_finish(object, false, stdout);
}

static int data_import(struct cell *cell, const struct arguments *a)
{
    struct import m = {.cell = cell,
                       .a = a,
                       .commits.deadline_ms = a->deadline_ms,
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
        code = plan_make(&m.plan, cell);
    if (code == EXIT_DONE)
        code = check_sizes(&m.plan);
    if (code == EXIT_DONE)
        code = check_conflicts(&m.plan);
    if (code == EXIT_DONE)
        code = write_all(&m);
    if (code == EXIT_DONE)
        (a->format == OUTPUT_JSON ? report_json : report_text)(&m, dry_run);
    plan_release(&m.plan);
    return code;
}

static const char *check_import(const struct arguments *a)
{
    const char *path = a->operands_count > 1 ? a->operands[1] : "";
    if (option_is_set(a, &option_delete) && strlen(path) > 1 && path[strlen(path) - 1] == '/')
        return "--delete: NEW_PATH ends with a slash, as after a variable that is not set";
    return option_is_set(a, &option_overwrite) && option_is_set(a, &option_skip)
               ? "--overwrite and --skip-existing exclude each other"
               : NULL;
}

static const struct command rows[] = {
    {.name = "import",
     .summary = "create the nodes of a folder or an export, also of etcd or Consul",
     .details = "With NEW_PATH, the folder or the top node of the export gets that path. Nothing\n"
                "is written if the source is invalid or a node exists with other content. Up to\n"
                "128 changes and 2 MiB are one transaction. A larger import deletes last; if it\n"
                "stops, run it again. Job records and leaders' values are skipped, and --delete\n"
                "also leaves ephemeral and locked nodes.\n"
                "In a FOLDER, .git and coordctl's marker files are skipped, .coordctl-value is\n"
                "the content of a directory, and a text file of one line loses its line break.\n"
                "Without FILE, or with -, reads standard input. FILE may also be the output of\n"
                "'etcdctl get --prefix -w json' or of 'consul kv export'. Keys with a lease are\n"
                "skipped, like ephemeral nodes.\n",
     .example = "import --dry-run app.jsonl /staging/app",
     .form = {.operands = "[FILE|FOLDER [NEW_PATH]]",
              .operands_max = 2,
              .options = {&option_dry_run, &option_overwrite, &option_skip, &option_delete,
                          &option_exact, &option_prefix},
              .check = check_import},
     .run = data_import},
};

const struct topic topic_import = TOPIC("Data", rows);
