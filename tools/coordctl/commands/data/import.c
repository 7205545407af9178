/* import.c - parses a whole export, compares it with the cell, and then writes the difference.
 *
 * Each write is conditional on what the comparison saw, so no concurrent change is overwritten.
 * Equal nodes are not written, so a repeated import continues an interrupted one. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/foreign.h"
#include "tools/coordctl/commands/data/jsonl.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/node/ensure.h"

static const struct option_row option_skip = {
    .name = "skip-existing", .kind = OPTION_SWITCH, .help = "leave existing nodes as they are"};

enum {
    BATCH_BYTES = 256 << 10,  /* a transaction ends with the node that reaches it */
    CONFLICTS_SHOWN_MAX = 10, /* the others are counted */
};

enum action { CREATE, UPDATE, UNCHANGED, SKIP, CONFLICT, OWNED, ACTIONS_COUNT };

struct import {
    struct cell *cell;
    const struct arguments *a;
    struct nodes nodes;
    enum action *actions; /* owned; one for each node */
    size_t counts[ACTIONS_COUNT];
    size_t next, written;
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

static int load(struct import *m)
{
    const char *file = m->a->operands_count > 0 ? m->a->operands[0] : "-";
    struct problem why;
    size_t length;
    if (m->a->operands_count == 0 && isatty(STDIN_FILENO))
        return text_fail(EXIT_USAGE, "import: FILE is missing");
    char *data = input_read(file, JSONL_FILE_BYTES_MAX, &length);
    if (data == NULL) {
        if (file[0] == '/')
            text_message("the file comes first: import FILE [PATH]; - is standard input");
        return EXIT_REFUSED;
    }
    struct foreign_notes notes;
    bool ok = foreign_or_jsonl_parse(data, length, &m->nodes, &notes, &why);
    free(data);
    if (ok)
        warn(&notes);
    else
        text_message("%s: %s", input_name(file), why.text);
    return ok ? EXIT_DONE : EXIT_USAGE;
}

static int relocate(struct import *m, const char *to)
{
    coord_stat stat;
    int code = fetch_stat(m->cell, to, &stat);
    if (code == EXIT_DONE)
        nodes_move(&m->nodes, paths_inside(to));
    return code;
}

static void compare(void *context, const struct walk_node *found)
{
    struct import *m = context;
    struct item *item = &m->nodes.items[found->source];
    enum action *action = &m->actions[found->source];
    bool is_parent = found->source + 1 < m->nodes.count && nodes_within(item[1].path, item->path);
    item->generation = found->stat->content_generation;
    if (found->stat->owner_session != 0)
        *action = option_is_set(m->a, &option_skip) && !is_parent ? SKIP : OWNED;
    else if (item->implied || item_has_value(item, found->value, found->length))
        *action = UNCHANGED;
    else if (option_is_set(m->a, &option_skip))
        *action = SKIP;
    else
        *action = option_is_set(m->a, &option_overwrite) ? UPDATE : CONFLICT;
    /* A child or new content keeps it anyway. */
    item->transient =
        found->stat->transient && !is_parent && (*action != UPDATE || item->length == 0);
}

/* Reading every target also makes the cell check its path. */
static int plan(struct import *m)
{
    m->counts[SKIP] = nodes_drop_ephemerals(&m->nodes);
    if (m->counts[SKIP] > 0)
        text_message("ephemeral nodes skipped: %zu", m->counts[SKIP]);
    size_t count = m->nodes.count;
    struct source *targets = memory_resize(NULL, count, sizeof(*targets));
    m->actions = memory_resize(NULL, count, sizeof(*m->actions));
    for (size_t i = 0; i < count; i++) {
        targets[i] = (struct source){.path = walk_address(m->nodes.items[i].path)};
        m->actions[i] = CREATE;
    }
    const struct walk w = {.bytes_max = SIZE_MAX, .visit = compare, .context = m};
    int code = fetch_walk(m->cell, w, targets, count);
    for (size_t i = 0; i < count; i++) {
        free((char *)targets[i].path);
        m->counts[m->actions[i]]++;
    }
    free(targets);
    return code;
}

static int check_sizes(const struct import *m)
{
    for (size_t i = 0; i < m->nodes.count; i++) {
        const struct item *item = &m->nodes.items[i];
        if (m->actions[i] > UPDATE || item->length <= NODES_CONTENT_BYTES_MAX)
            continue;
        return text_fail(EXIT_USAGE, "%s: the content has %zu bytes; the limit is %d", item->path,
                         item->length, NODES_CONTENT_BYTES_MAX);
    }
    return EXIT_DONE;
}

static int check_conflicts(const struct import *m)
{
    size_t conflicts = 0;
    for (size_t i = 0; i < m->nodes.count; i++)
        if (m->actions[i] >= CONFLICT && conflicts++ < CONFLICTS_SHOWN_MAX)
            text_message("%s: exists %s", m->nodes.items[i].path,
                         m->actions[i] == OWNED ? "as an ephemeral node" : "with other content");
    if (conflicts == 0)
        return EXIT_DONE;
    return text_fail(EXIT_REFUSED, "%zu conflict%s; nothing was written%s", conflicts,
                     conflicts == 1 ? "" : "s",
                     m->counts[CONFLICT] > 0 ? "; use --overwrite or --skip-existing" : "");
}

static coord_error add_write(coord_txn *txn, const struct item *item, bool is_top)
{
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.if_content_generation = item->generation;
    options.flags = is_top && item->generation == 0 ? COORD_PARENTS : 0;
    char *path = walk_address(item->path);
    coord_error error = (item->generation == 0 ? coord_txn_create : coord_txn_set)(
        txn, path, item->value, item->length, &options);
    free(path);
    return error;
}

static int write_batch(struct import *m)
{
    const char *paths[COORD_TXN_PARTS_MAX];
    size_t count = 0, bytes = 0;
    coord_txn *txn = NULL;
    coord_txn_result *result = NULL;
    coord_error error = coord_txn_new(m->cell->session, &txn);
    for (; error == COORD_OK && m->next < m->nodes.count && count < COORD_TXN_PARTS_MAX &&
           bytes < BATCH_BYTES;
         m->next++) {
        const struct item *item = &m->nodes.items[m->next];
        if (m->actions[m->next] > UPDATE)
            continue;
        error = add_write(txn, item, m->next == 0);
        paths[count++] = item->path;
        bytes += item->length;
    }
    if (error == COORD_OK)
        error = coord_txn_commit(txn, m->a->deadline_ms, &result);
    if (error == COORD_OK) {
        m->written += count;
    } else {
        size_t part = result != NULL ? result->failed : 0;
        progress_end(&m->progress);
        cell_refused(m->cell, part > 0 && part <= count ? paths[part - 1] : "import", error);
    }
    coord_txn_result_free(result);
    coord_txn_free(txn);
    return cell_exit_code(error);
}

static int pin_transients(const struct import *m)
{
    int code = EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < m->nodes.count; i++) {
        if (!m->nodes.items[i].transient)
            continue;
        coord_stat stat;
        char *path = walk_address(m->nodes.items[i].path);
        code = ensure_node(m->cell, path, NULL, &stat);
        free(path);
    }
    return code;
}

static int say_how_far(const struct import *m, size_t total, int code)
{
    return text_fail(code,
                     "the cell confirmed %zu of %zu writes; the same command continues the import",
                     m->written, total);
}

static int write_all(struct import *m)
{
    size_t total = m->counts[CREATE] + m->counts[UPDATE];
    progress_begin(&m->progress, "import", PROGRESS_RECORDS);
    while (m->written < total) {
        int code = write_batch(m);
        if (code != EXIT_DONE)
            return say_how_far(m, total, code);
        progress_update(&m->progress, m->written, total);
    }
    progress_end(&m->progress);
    int code = pin_transients(m);
    return code == EXIT_DONE ? code : say_how_far(m, total, code);
}

static void report(const struct import *m)
{
    static const char *const verbs[] = {"create", "update"};
    static const char *const totals[] = {"created", "updated", "unchanged", "skipped"};
    bool dry_run = option_is_set(m->a, &option_dry_run);
    if (m->a->format != OUTPUT_JSON) {
        for (size_t i = 0; dry_run && i < m->nodes.count; i++)
            if (m->actions[i] <= UPDATE)
                text_line("%s  %s", verbs[m->actions[i]], m->nodes.items[i].path);
        text_line("%zu created, %zu updated, %zu unchanged, %zu skipped%s", m->counts[CREATE],
                  m->counts[UPDATE], m->counts[UNCHANGED], m->counts[SKIP],
                  dry_run ? " (dry run: nothing was written)" : "");
        return;
    }
    cJSON *object = cJSON_CreateObject();
    json_add_bool(object, "dry_run", dry_run);
    for (size_t i = CREATE; i <= SKIP; i++)
        json_add_u64(object, totals[i], m->counts[i]);
    cJSON *changes = dry_run ? cJSON_AddArrayToObject(object, "changes") : NULL;
    for (size_t i = 0; dry_run && i < m->nodes.count; i++) {
        if (m->actions[i] > UPDATE)
            continue;
        cJSON *change = json_append_object(changes);
        json_add_text(change, "path", m->nodes.items[i].path);
        json_add_text(change, "action", verbs[m->actions[i]]);
    }
    json_finish(object, false, stdout);
}

static int data_import(struct cell *cell, const struct arguments *a)
{
    struct import m = {.cell = cell, .a = a};
    int code = load(&m);
    if (code == EXIT_DONE && !option_is_set(a, &option_dry_run))
        code = cell_need_session(cell);
    if (code == EXIT_DONE && a->operands_count > 1)
        code = relocate(&m, a->operands[1]);
    if (code == EXIT_DONE)
        code = plan(&m);
    if (code == EXIT_DONE)
        code = check_sizes(&m);
    if (code == EXIT_DONE)
        code = check_conflicts(&m);
    if (code == EXIT_DONE && !option_is_set(a, &option_dry_run))
        code = write_all(&m);
    if (code == EXIT_DONE)
        report(&m);
    free(m.actions);
    nodes_release(&m.nodes);
    return code;
}

static const char *check_import(const struct arguments *a)
{
    return option_is_set(a, &option_overwrite) && option_is_set(a, &option_skip)
               ? "--overwrite and --skip-existing exclude each other"
               : NULL;
}

static const struct command rows[] = {
    {.name = "import",
     .summary = "create the nodes of an export, also of etcd or Consul",
     .details = "With NEW_PATH, the top node of the export gets that path. Nothing is written if\n"
                "a line is invalid or a node exists with other content. No node is deleted.\n"
                "A large import is not atomic; if it stops, run it again. Without FILE, or with\n"
                "-, reads standard input.\n"
                "FILE may also be the output of 'etcdctl get --prefix -w json' or of\n"
                "'consul kv export'. Keys with a lease are skipped, like ephemeral nodes.\n",
     .example = "import --dry-run app.jsonl /staging/app",
     .form = {.operands = "[FILE [NEW_PATH]]",
              .operands_max = 2,
              .options = {&option_dry_run, &option_overwrite, &option_skip},
              .check = check_import},
     .run = data_import},
};

const struct topic topic_import = TOPIC("Data", rows);
