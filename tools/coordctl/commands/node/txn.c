/* txn.c - txn: checks and changes from a file, all or none. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/files/text_file.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/node/txn_script.h"

static const struct option_row option_file = {.name = "file",
                                              .letter = 'f',
                                              .kind = OPTION_TEXT,
                                              .argument = "FILE",
                                              .help =
                                                  "the transaction script; - is standard input"};

_Static_assert((int)TXN_PARTS_MAX == (int)COORD_TXN_PARTS_MAX, "as many as the library takes");

/* Four times what a transaction can hold: each byte may be written as \xHH. */
enum { FILE_BYTES_MAX = 20 * 1024 * 1024 };

static coord_error add_change(coord_txn *txn, const struct txn_part *p)
{
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.if_content_generation = p->generation;
    options.if_sequencer = p->sequencer;
    options.flags = (p->parents ? COORD_PARENTS : 0) | (p->sequential ? COORD_SEQUENTIAL : 0);
    switch (p->verb) {
    case TXN_PUT: /* a node that is not there has no generation that could be met */
        options.flags |= p->generation == 0 ? COORD_CREATE : 0;
        return coord_txn_set(txn, p->path, p->value, p->value_length, &options);
    case TXN_CREATE:
        return coord_txn_create(txn, p->path, p->value, p->value_length, &options);
    default:
        return coord_txn_delete(txn, p->path, &options);
    }
}

static coord_error add(coord_txn *txn, const struct txn_part *p)
{
    switch (p->verb) {
    case TXN_CHECK_EXISTS:
        return coord_txn_check_exists(txn, p->path, 0);
    case TXN_CHECK_ABSENT:
        return coord_txn_check_absent(txn, p->path);
    case TXN_CHECK_GENERATION:
        return coord_txn_check_generation(txn, p->path, p->generation);
    case TXN_CHECK_SEQUENCER:
        return coord_txn_check_sequencer(txn, p->sequencer);
    default:
        return add_change(txn, p);
    }
}

/* "FILE:LINE: put /a: why". */
static int refused_at(const struct cell *cell, const char *name, const struct txn_part *p,
                      coord_error error)
{
    char line[32];
    snprintf(line, sizeof(line), ":%" PRIu32 ": ", p->line);
    char *place = memory_join(name, line, txn_verb_words(p->verb));
    char *subject = memory_join(place, " ", p->path != NULL ? p->path : p->sequencer);
    int code = cell_refused_write(cell, subject, p->path, error);
    free(subject);
    free(place);
    return code;
}

/* The part of that place: from 1, checks first. */
static const struct txn_part *part_at(const struct txn_script *s, uint32_t place)
{
    for (int pass = 0; pass < 2; pass++)
        for (uint32_t i = 0; i < s->count; i++)
            if (txn_is_check(s->parts[i].verb) == (pass == 0) && --place == 0)
                return &s->parts[i];
    return NULL;
}

static uint32_t checks_count(const struct txn_script *s)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->count; i++)
        count += txn_is_check(s->parts[i].verb);
    return count;
}

static void report_json(struct cell *cell, const struct txn_script *s,
                        const coord_txn_result *result)
{
    cJSON *object = cJSON_CreateObject(), *nodes = cJSON_CreateArray();
    json_add_u64(object, "revision", result->revision);
    for (size_t i = 0; i < result->count; i++) {
        const coord_txn_node *n = &result->nodes[i];
        const struct txn_part *p = part_at(s, checks_count(s) + (uint32_t)i + 1);
        cJSON *node = cJSON_CreateObject();
        json_add_text(node, "path", cell_spell(cell, n->path));
        json_add_u64(node, "line", p != NULL ? p->line : 0);
        json_add_text(node, "change", p != NULL ? txn_verb_words(p->verb) : "");
        if (n->stat.size != 0)
            json_add_stat(node, &n->stat);
        cJSON_AddItemToArray(nodes, node);
    }
    cJSON_AddItemToObject(object, "nodes", nodes);
    json_finish(object, false, stdout);
}

static void report(struct cell *cell, const struct arguments *a, const struct txn_script *s,
                   const coord_txn_result *result)
{
    if (a->format == OUTPUT_JSON) {
        report_json(cell, s, result);
        return;
    }
    printf("%s%" PRIu64 "\n", a->format == OUTPUT_RAW ? "" : "revision  ", result->revision);
    for (size_t i = 0; i < result->count && a->format == OUTPUT_TABLE; i++) {
        const coord_txn_node *n = &result->nodes[i];
        if (n->stat.size != 0)
            text_line("%s  generation %" PRIu64, cell_spell(cell, n->path),
                      n->stat.content_generation);
        else
            text_line("%s  deleted", cell_spell(cell, n->path));
    }
}

static int commit(struct cell *cell, const struct arguments *a, const struct txn_script *s,
                  coord_txn *txn)
{
    for (uint32_t i = 0; i < s->count; i++) {
        coord_error error = add(txn, &s->parts[i]);
        if (error != COORD_OK)
            return refused_at(cell, option_text(a, &option_file), &s->parts[i], error);
    }
    coord_txn_result *result = NULL;
    coord_error error = coord_txn_commit(txn, a->deadline_ms, &result);
    const struct txn_part *failed =
        result != NULL && result->failed != 0 ? part_at(s, result->failed) : NULL;
    int code = EXIT_DONE;
    if (failed != NULL)
        code = refused_at(cell, option_text(a, &option_file), failed, error);
    else if (error != COORD_OK)
        code = cell_refused(cell, option_text(a, &option_file), error);
    else if (result != NULL) /* which it always is then */
        report(cell, a, s, result);
    coord_txn_result_free(result);
    return code;
}

/* If plain paths stand beside /ls/NAME/..., the library checks that NAME is their cell. */
static int choose_cell(struct cell *cell, const char *file, const struct txn_script *s)
{
    char first[PATHS_CELL_NAME_BYTES], name[PATHS_CELL_NAME_BYTES];
    const char *naming = NULL;
    bool has_plain = false;
    for (const struct txn_part *p = s->parts; p < s->parts + s->count; p++) {
        if (p->path == NULL || paths_cell(p->path, naming == NULL ? first : name) == NULL) {
            has_plain |= p->path != NULL;
        } else if (naming == NULL) {
            naming = p->path;
        } else if (strcmp(name, first) != 0) {
            return text_fail(EXIT_USAGE,
                             "%s:%" PRIu32 ": a transaction cannot span two cells, %s and %s", file,
                             p->line, first, name);
        }
    }
    if (naming != NULL && !has_plain && cell->client == NULL)
        cell_choose(cell, naming);
    return EXIT_DONE;
}

static int run(struct cell *cell, const struct arguments *a, const struct txn_script *s)
{
    coord_txn *txn;
    int code = choose_cell(cell, option_text(a, &option_file), s);
    if (code == EXIT_DONE)
        code = cell_need_session(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = coord_txn_new(cell->session, &txn);
    if (error != COORD_OK)
        return cell_refused(cell, option_text(a, &option_file), error);
    code = commit(cell, a, s, txn);
    coord_txn_free(txn);
    return code;
}

static int txn_run(struct cell *cell, const struct arguments *a)
{
    struct txn_script script;
    char why[TXN_WHY_BYTES];
    uint32_t line;
    size_t length;
    char *saved = input_read(option_text(a, &option_file), FILE_BYTES_MAX, &length);
    if (saved == NULL)
        return EXIT_REFUSED;
    const struct text_file file = text_file_of(saved, length);
    if (file.bad_line != 0) {
        free(saved);
        return text_fail(EXIT_USAGE, "%s:%zu: " TEXT_FILE_ERROR,
                         input_name(option_text(a, &option_file)), file.bad_line);
    }
    int code = EXIT_USAGE;
    if (txn_script_parse(&script, file.text, file.length, &line, why))
        code = run(cell, a, &script);
    else
        text_message("%s:%" PRIu32 ": %s", option_text(a, &option_file), line, why);
    txn_script_release(&script);
    free(saved);
    return code;
}

static const char *check_txn(const struct arguments *a)
{
    if (option_text(a, &option_file) == NULL)
        return "-f is missing";
    return NULL;
}

static const struct command rows[] = {
    {.name = "txn",
     .summary = "run checks and changes atomically",
     .details =
         "FILE has one check or change per line. Spaces separate words. 'Single quotes'\n"
         "keep text literal; \"double quotes\" allow \\\\ \\\" \\n \\t \\r and \\xHH. # starts a\n"
         "comment.\n"
         "\n"
         "  check exists PATH\n"
         "  check absent PATH\n"
         "  check generation PATH N\n"
         "  check sequencer SEQUENCER\n"
         "  put PATH VALUE [--parents] [--if-gen N] [--if-seq SEQUENCER]\n"
         "  create PATH [VALUE] [--parents] [--sequential] [--if-seq SEQUENCER]\n"
         "  delete PATH [--if-gen N] [--if-seq SEQUENCER]\n"
         "\n"
         "All checks run first, then the changes in order. Each change sees the earlier\n"
         "ones. If a line fails, coordctl names it, changes nothing and exits with 1. The\n"
         "limit is 128 checks and changes.\n",
     .example = "txn -f - <<'END'\ncheck absent /app/owner\nput /app/owner \"me\"\nEND",
     .form = {.operands = "", .options = {&option_file}, .check = check_txn},
     .shell = SHELL_SESSION,
     .run = txn_run},
};

const struct topic topic_txn = TOPIC("Node", rows);
