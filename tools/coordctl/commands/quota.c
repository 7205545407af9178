/* quota.c - quota set, get, ls and rm. */
#include <inttypes.h>
#include <string.h>

#include "tools/common/json_forms.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/typed.h"

static const struct option_row option_who = {
    .name = "who",
    .kind = OPTION_TEXT,
    .argument = "WHO",
    .help = "instead of PATH: a name, prefix*, known or anyone",
    .replaces_path = true};

static const struct unit {
    const char *name;
    uint64_t bytes;
} units[] = {
    {"TiB", UINT64_C(1) << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"", 1}};

static const char *path_of(const struct arguments *a)
{
    return option_text(a, &option_who) == NULL && a->operands_count > 0 ? a->operands[0] : NULL;
}

static const char *subject_of(const struct arguments *a)
{
    if (option_text(a, &option_who) != NULL)
        return option_text(a, &option_who);
    return a->operands_count > 0 ? a->operands[0] : "quota ls";
}

static bool has_one_subject(const struct arguments *a, const char *command)
{
    if ((option_text(a, &option_who) != NULL) != (a->operands_count > 0))
        return true;
    text_message("%s: give either PATH or --who", command);
    return false;
}

static bool fits_subject(const struct arguments *a, uint32_t kind)
{
    return (kind <= COORD_QUOTA_BYTES || kind == COORD_QUOTA_LISTS) ==
           (option_text(a, &option_who) == NULL);
}

static bool is_size(uint32_t kind)
{
    return kind == COORD_QUOTA_BYTES || kind == COORD_QUOTA_MEMORY;
}

/* ---- output ---- */

/* Each principal that matches a pattern has its own usage. */
static bool has_usage(const struct arguments *a, const coord_quota *q)
{
    const char *who = option_text(a, &option_who) != NULL ? option_text(a, &option_who) : q->who;
    return who == NULL ||
           (strchr(who, '*') == NULL && strcmp(who, "known") != 0 && strcmp(who, "anyone") != 0);
}

/* NULL if it has no row. Few subtrees have lists of their own, so these are shown only if limited.
 */
static const coord_quota_limit *row_of(const coord_quota *q, uint32_t kind)
{
    const coord_quota_limit *l = coord_quota_limit_of(q, kind);
    return l != NULL && kind == COORD_QUOTA_LISTS && l->limit == COORD_QUOTA_NONE ? NULL : l;
}

static void print_json(struct cell *cell, const struct arguments *a,
                       const coord_quota_listing *listing)
{
    cJSON *object = cJSON_CreateObject(), *array = cJSON_AddArrayToObject(object, "quotas");
    for (const coord_quota *q = listing->quotas; q < listing->quotas + listing->count; q++) {
        cJSON *item = cJSON_CreateObject();
        json_add_text(item, q->who != NULL ? "who" : "path",
                      q->who != NULL ? q->who : cell_spell(cell, q->path));
        cJSON *limits = cJSON_AddObjectToObject(item, "limits");
        cJSON *used = cJSON_AddObjectToObject(item, "used");
        for (uint32_t kind = 0; kind < QUOTA_KINDS_COUNT; kind++) {
            const coord_quota_limit *l = row_of(q, kind);
            if (l == NULL)
                continue;
            if (l->limit != COORD_QUOTA_NONE)
                json_add_u64(limits, quota_kind_word(l->kind), l->limit);
            if (has_usage(a, q))
                json_add_u64(used, quota_kind_word(l->kind), l->used);
        }
        cJSON_AddItemToArray(array, item);
    }
    json_add_u64(object, "revision", listing->revision);
    json_finish(object, false, stdout);
}

static void add_limit(struct table *t, const coord_quota_limit *l, bool with_unit)
{
    const struct unit *unit = units;
    while (unit->bytes > 1 && !(with_unit && l->limit > 0 && l->limit % unit->bytes == 0))
        unit++;
    if (l->limit == COORD_QUOTA_NONE)
        table_add(t, "none");
    else
        table_add(t, "%" PRIu64 "%s", l->limit / unit->bytes, unit->name);
}

static void print_table(struct cell *cell, const struct arguments *a,
                        const coord_quota_listing *listing)
{
    static const char *const titles[] = {"QUOTA", "RESOURCE", "USED", "LIMIT"};
    struct table t;
    if (a->format == OUTPUT_RAW)
        table_init(&t, sizeof titles / sizeof titles[0]);
    else
        table_begin(&t, titles, sizeof titles / sizeof titles[0]);
    for (const coord_quota *q = listing->quotas; q < listing->quotas + listing->count; q++) {
        for (uint32_t kind = 0; kind < QUOTA_KINDS_COUNT; kind++) {
            const coord_quota_limit *l = row_of(q, kind);
            if (l == NULL)
                continue;
            table_add(&t, "%s", q->who != NULL ? q->who : cell_spell(cell, q->path));
            table_add(&t, "%s", quota_kind_word(l->kind));
            table_add_number(&t, l->used, has_usage(a, q));
            add_limit(&t, l, is_size(l->kind) && a->format != OUTPUT_RAW);
        }
    }
    table_print(&t, stdout);
    table_release(&t);
}

static int fetch(struct cell *cell, const struct arguments *a, coord_quota_listing **ret)
{
    *ret = NULL;
    int code = cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error =
        coord_quotas(cell->session, path_of(a), option_text(a, &option_who), a->deadline_ms, ret);
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, subject_of(a), error);
}

static int quota_list(struct cell *cell, const struct arguments *a)
{
    coord_quota_listing *listing;
    int code = fetch(cell, a, &listing);
    if (code != EXIT_DONE)
        return code;
    if (a->format == OUTPUT_JSON)
        print_json(cell, a, listing);
    else if (listing->count > 0)
        print_table(cell, a, listing);
    else if (a->format == OUTPUT_TABLE)
        text_line("no quota");
    coord_quota_listing_free(listing);
    return EXIT_DONE;
}

static int quota_get(struct cell *cell, const struct arguments *a)
{
    return has_one_subject(a, "quota get") ? quota_list(cell, a) : EXIT_USAGE;
}

/* ---- changes ---- */

static bool parse_amount(const char *text, bool with_unit, uint64_t *ret)
{
    *ret = COORD_QUOTA_NONE;
    if (strcmp(text, "none") == 0)
        return true;
    return with_unit ? units_parse_size(text, ret)
                     : units_parse_u64(text, ret) && *ret != COORD_QUOTA_NONE;
}

/* Returns what is wrong with NAME=VALUE, or NULL. */
static const char *parse_limit(const struct arguments *a, const char *text, uint32_t *given,
                               coord_quota_limit *ret)
{
    for (uint32_t kind = 0; kind < QUOTA_KINDS_COUNT; kind++) {
        size_t length = strlen(quota_kind_word(kind));
        if (!fits_subject(a, kind) || strncmp(text, quota_kind_word(kind), length) != 0 ||
            text[length] != '=')
            continue;
        if ((*given >> kind & 1) != 0)
            return "this limit is given twice";
        *given |= 1u << kind;
        ret->kind = kind;
        if (!parse_amount(text + length + 1, is_size(kind), &ret->limit))
            return is_size(kind) ? "expected a size such as 4096 or 64MiB, or none"
                                 : "expected a whole number, or none";
        return kind == COORD_QUOTA_RATE && ret->limit == 0 ? "expected at least 1, or none" : NULL;
    }
    return option_text(a, &option_who) == NULL
               ? "a path takes nodes=N, bytes=SIZE and lists=N; other limits need --who"
               : "--who takes sessions=N, watches=N, rate=N, connections=N, waits=N and "
                 "memory=SIZE";
}

static int change(struct cell *cell, const struct arguments *a, const coord_quota_limit *limits,
                  size_t count)
{
    int code = cell_need_session_or_none(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = coord_quota_set(cell->session, path_of(a), option_text(a, &option_who),
                                        limits, count, a->deadline_ms);
    if (error == COORD_ERR_NO_NODE)
        return text_fail(EXIT_REFUSED, "%s: no such quota", subject_of(a));
    if (error != COORD_OK)
        return cell_refused(cell, subject_of(a), error);
    return a->format == OUTPUT_JSON ? quota_list(cell, a) : EXIT_DONE;
}

static int quota_set(struct cell *cell, const struct arguments *a)
{
    coord_quota_limit limits[ARGUMENTS_OPERANDS_MAX] = {0};
    const char *who = option_text(a, &option_who);
    const char *space, *stray = who != NULL ? typed_stray_blank(who, &space) : NULL;
    uint32_t count = 0, given = 0;
    if (stray != NULL)
        return text_fail(EXIT_USAGE, "quota set: --who contains %s; retype it", stray);
    for (uint32_t i = who == NULL; i < a->operands_count; i++) {
        const char *why = parse_limit(a, a->operands[i], &given, &limits[count++]);
        if (why != NULL)
            return text_fail(EXIT_USAGE, "quota set: '%.64s': %s", a->operands[i], why);
    }
    if (count > 0)
        return change(cell, a, limits, count);
    return text_fail(EXIT_USAGE, "quota set: give PATH or --who, and a limit such as nodes=10000");
}

static bool has_limit(const coord_quota_listing *listing, uint32_t kind)
{
    const coord_quota_limit *l =
        listing->count == 0 ? NULL
                            : coord_quota_limit_of(&listing->quotas[listing->count - 1], kind);
    return l != NULL && l->limit != COORD_QUOTA_NONE;
}

/* A cell below feature level 4 refuses the later kinds, so these are named only if they are set. */
static int quota_remove(struct cell *cell, const struct arguments *a)
{
    coord_quota_limit limits[QUOTA_KINDS_COUNT];
    coord_quota_listing *listing;
    size_t count = 0;
    int code = has_one_subject(a, "quota rm") ? fetch(cell, a, &listing) : EXIT_USAGE;
    if (code != EXIT_DONE)
        return code;
    for (uint32_t kind = 0; kind < QUOTA_KINDS_COUNT; kind++) {
        if (fits_subject(a, kind) && (kind <= COORD_QUOTA_RATE || has_limit(listing, kind)))
            limits[count++] = (coord_quota_limit){.kind = kind, .limit = COORD_QUOTA_NONE};
    }
    coord_quota_listing_free(listing);
    return change(cell, a, limits, count);
}

static const struct command rows[] = {
    {.name = "quota set",
     .summary = "limit a subtree or a principal",
     .details = "A path takes nodes=N, bytes=SIZE and lists=N. --who takes sessions=N,\n"
                "watches=N, rate=N (requests per second), connections=N, waits=N and\n"
                "memory=SIZE, which apply to each matching principal. Limits that are not\n"
                "named stay as they are; the value 'none' removes one.\n",
     .example = "quota set /shop nodes=10000 bytes=64MiB",
     .form = {.operands = "PATH LIMIT...",
              .operands_min = 1,
              .operands_max = ARGUMENTS_OPERANDS_MAX,
              .options = {&option_who}},
     .shell = SHELL_SESSION,
     .run = quota_set},
    {.name = "quota get",
     .summary = "show the quotas that apply to a path or a principal",
     .details = "Shows their usage too. All quotas at and above a path apply to it.\n",
     .example = "quota get /shop",
     .form = {.operands = "[PATH]", .operands_max = 1, .options = {&option_who}},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .run = quota_get},
    {.name = "quota ls",
     .summary = "list all quotas with their usage",
     .details = "For the usage under a pattern, run 'quota get --who NAME'.\n",
     .example = "quota ls",
     .form = {.operands = ""},
     .shell = SHELL_SESSION | SHELL_PAGED,
     .run = quota_list},
    {.name = "quota rm",
     .summary = "remove the quota of a path or a principal",
     .details = "Exits with 1 if there is none.\n",
     .example = "quota rm /shop",
     .form = {.operands = "[PATH]", .operands_max = 1, .options = {&option_who}},
     .shell = SHELL_SESSION,
     .run = quota_remove},
};

const struct topic topic_quota = TOPIC("Quota", rows);
