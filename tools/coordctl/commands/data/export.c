/* export.c - writes a subtree as JSON lines. The same data always gives the same bytes. */
#define _GNU_SOURCE
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/stream.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/new_file.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/jsonl.h"
#include "tools/coordctl/commands/data/live.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/past/earlier.h"

static const struct option_row option_with_ephemeral = {
    .name = "ephemeral",
    .kind = OPTION_SWITCH,
    .help = "include ephemeral nodes; import skips them"};

static bool write_nodes(const struct nodes *n, FILE *out)
{
    for (size_t i = 0; i < n->count && !ferror(out); i++) {
        char *line = jsonl_format(&n->items[i]);
        fprintf(out, "%s\n", line);
        free(line);
    }
    return fflush(out) == 0 && !ferror(out);
}

/* Returns 0 or an errno. */
static int fill(const struct new_file *file, const struct nodes *n)
{
    FILE *out = fdopen(dup(file->fd), "w");
    if (out == NULL)
        return errno;
    int error = write_nodes(n, out) ? 0 : errno;
    return fclose(out) == 0 ? error : errno;
}

static int save(const struct nodes *n, const char *name)
{
    struct new_file file;
    int error = new_file_begin(&file, name);
    if (error == 0)
        error = fill(&file, n);
    if (error == 0)
        error = new_file_commit(&file);
    new_file_release(&file);
    if (error != 0)
        text_message("cannot write %s: %s", name, strerror(error));
    return error == 0 ? EXIT_DONE : EXIT_REFUSED;
}

static void report(const struct arguments *a, size_t count, size_t skipped, uint64_t revision)
{
    if (a->format != OUTPUT_JSON) {
        char moment[48] = ""; /* the revision of a past time is unknown */
        if (revision != 0)
            snprintf(moment, sizeof(moment), " at revision %" PRIu64, revision);
        text_line("%s: %s %zu node%s%s", a->operands[0],
                  option_is_set(a, &option_dry_run) ? "would export" : "exported", count,
                  count == 1 ? "" : "s", moment);
        return;
    }
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", a->operands[0]);
    json_add_u64(object, "nodes", count);
    json_add_u64(object, "skipped", skipped);
    json_add_u64(object, "revision", revision);
    json_add_bool(object, "dry_run", option_is_set(a, &option_dry_run));
    json_finish(object, false, stdout);
}

static void warn_of_size(const struct nodes *n)
{
    for (const struct item *item = n->items; item < n->items + n->count; item++) {
        if (item->length <= NODES_CONTENT_BYTES_MAX)
            continue;
        text_message("warning: %s has %zu bytes, and import writes at most %d to a node; "
                     "use a backup",
                     item->path, item->length, NODES_CONTENT_BYTES_MAX);
        return;
    }
}

static int data_export(struct cell *cell, const struct arguments *a)
{
    bool to_file = a->operands_count > 1 && !stream_is_standard_output(a->operands[1]);
    if (to_file && !new_file_check_name(a->operands[1]))
        return EXIT_USAGE;
    struct nodes n = {0};
    struct tree unreadable = {0};
    uint64_t revision = 0;
    int code = moment_is_given(a)
                   ? earlier_fetch(cell, a, COORD_ANY_DEPTH, false, &n, &revision)
                   : fetch_snapshot(cell, a->operands[0], &n, &unreadable, &revision);
    size_t skipped = option_is_set(a, &option_with_ephemeral) ? 0 : nodes_drop_ephemerals(&n);
    if (skipped > 0)
        text_message("ephemeral nodes skipped: %zu; --ephemeral includes them", skipped);
    size_t transients = nodes_drop_transients(&n);
    if (transients > 0)
        text_message("transient nodes skipped: %zu", transients);
    struct live_counts live = {0};
    if (code == EXIT_DONE)
        code = live_drop(cell, &n, true, &live);
    skipped += transients + live_report(&live);
    if (code == EXIT_DONE && n.count == 0)
        code = EXIT_REFUSED;
    if (code == EXIT_DONE && to_file && tree_hidden(&unreadable) > 0 &&
        !stream_is_named(a->operands[1]))
        code = text_fail(EXIT_REFUSED, "%s: not written, because the export would be incomplete",
                         a->operands[1]);
    if (code == EXIT_DONE)
        warn_of_size(&n);
    if (code == EXIT_DONE && to_file && !option_is_set(a, &option_dry_run))
        code = save(&n, a->operands[1]);
    if (code == EXIT_DONE && (to_file || option_is_set(a, &option_dry_run)))
        report(a, n.count, skipped, revision);
    else if (code == EXIT_DONE)
        (void)write_nodes(&n, stdout); /* the caller checks standard output */
    nodes_release(&n);
    return unreadable_finish(&unreadable, code);
}

static const struct command rows[] = {
    {.name = "export",
     .summary = "write a subtree as JSON lines",
     .details =
         "Each line has a node's \"path\" and its \"content\", or \"content_base64\" if that is\n"
         "not text. All nodes are from one revision. Locks, access lists, quotas and\n"
         "leaders' values are not exported. Replaces FILE; without it, or with -, writes\n"
         "to standard output. If a node is unreadable, exits with 1 and leaves FILE as it\n"
         "is.\n" MOMENT_HELP,
     .example = "export /app app.jsonl",
     .form = {.operands = "PATH [FILE]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_dry_run, &option_with_ephemeral, &option_at, &option_before}},
     .is_span = true,
     .run = data_export},
};

const struct topic topic_export = TOPIC("Data", rows);
