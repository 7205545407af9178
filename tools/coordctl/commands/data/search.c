/* search.c - find and grep. Patterns match UTF-8 characters, whatever the user's locale is. */
#define _GNU_SOURCE
#include <fnmatch.h>
#include <locale.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/utf8.h"
#include "libcoord/clock/lease_clock.h"
#include "tools/common/memory.h"
#include "tools/common/mirror.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/options.h"

static const struct option_row option_name = {.name = "name",
                                              .kind = OPTION_TEXT,
                                              .argument = "GLOB",
                                              .help = "only names that match, such as '*.conf'"};
static const struct option_row option_ignore_case = {.name = "ignore-case",
                                                     .letter = 'i',
                                                     .kind = OPTION_SWITCH,
                                                     .help = "match upper and lower case alike"};
static const struct option_row option_only_ephemeral = {
    .name = "ephemeral", .kind = OPTION_SWITCH, .help = "only ephemeral nodes"};
static const struct option_row option_locked = {
    .name = "locked", .kind = OPTION_SWITCH, .help = "only nodes whose lock is held"};
static const struct option_row option_newer = {.name = "newer",
                                               .kind = OPTION_DURATION,
                                               .argument = "DURATION",
                                               .help = "only nodes modified within this time",
                                               .minimum_ms = 1,
                                               .maximum_ms = UNITS_DURATION_MS_MAX};
static const struct option_row option_fixed = {
    .name = "fixed-strings", .letter = 'F', .kind = OPTION_SWITCH, .help = "PATTERN is plain text"};
static const struct option_row option_paths = {.name = "paths-only",
                                               .letter = 'l',
                                               .kind = OPTION_SWITCH,
                                               .help = "print only the paths of matching nodes"};
static const struct option_row option_numbers = {
    .name = "line-number", .letter = 'n', .kind = OPTION_SWITCH, .help = "print line numbers"};

enum { NO_MATCH = -1 }; /* a result of a search, besides the exit codes */

/* Runs a search in the locale C.UTF-8 if the system has it. It adds its results to a JSON array. */
static int run(int (*search)(struct cell *, const struct arguments *, cJSON *, struct tree *),
               const char *name, struct cell *cell, const struct arguments *a)
{
    cJSON *object = cJSON_CreateObject();
    struct tree unreadable = {0};
    locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0), before = uselocale(utf8);
    int code = search(cell, a, cJSON_AddArrayToObject(object, name), &unreadable);
    uselocale(before);
    if (utf8 != (locale_t)0)
        freelocale(utf8);
    if (code <= EXIT_DONE && a->format == OUTPUT_JSON)
        json_finish(object, false, stdout);
    else
        cJSON_Delete(object);
    return unreadable_finish(&unreadable, code == NO_MATCH ? EXIT_REFUSED : code);
}

/* ---- find ---- */

/* The value of each item is its coord_stat. */
static void collect_stat(void *context, const struct walk_node *node)
{
    nodes_add(context, node->path, node->stat, sizeof(*node->stat));
}

static bool is_wanted(const struct arguments *a, const char *path, const coord_stat *stat,
                      int64_t now_ms)
{
    const char *name = option_text(a, &option_name);
    int64_t newer_ms = option_ms(a, &option_newer);
    return (!option_is_set(a, &option_only_ephemeral) || stat->owner_session != 0) &&
           (!option_is_set(a, &option_locked) || stat->lock_holders_count > 0) &&
           (newer_ms == 0 || (int64_t)stat->modified_ms >= now_ms - newer_ms) &&
           (name == NULL || fnmatch(name, strrchr(path, '/') + 1,
                                    option_is_set(a, &option_ignore_case) ? FNM_CASEFOLD : 0) == 0);
}

static int find(struct cell *cell, const struct arguments *a, cJSON *results,
                struct tree *unreadable)
{
    const struct source top = {a->operands_count > 0 ? a->operands[0] : "/", true};
    struct nodes n = {0};
    const struct walk w = {.skips_values = true,
                           .bytes_max = MIRROR_BYTES_MAX,
                           .visit = collect_stat,
                           .context = &n,
                           .unreadable = unreadable};
    coord_stat stat;
    int64_t now_ms = kernel_unix_ms();
    int code = fetch_existing(cell, top.path, &stat);
    if (code == EXIT_DONE)
        code = fetch_walk(cell, w, &top, 1);
    nodes_sort(&n);
    for (size_t i = 0; code == EXIT_DONE && i < n.count; i++) {
        const char *path = n.items[i].path;
        memcpy(&stat, n.items[i].value, sizeof(stat));
        if (!is_wanted(a, path, &stat, now_ms))
            continue;
        path = cell_spell(cell, path);
        if (a->format == OUTPUT_JSON) {
            cJSON *entry = json_append_object(results);
            json_add_text(entry, "path", path);
            json_add_stat(entry, &stat);
        } else if (a->format == OUTPUT_RAW) {
            puts(path);
        } else {
            text_line("%s", path);
        }
    }
    nodes_release(&n);
    return code;
}

static int data_find(struct cell *cell, const struct arguments *a)
{
    return run(find, "nodes", cell, a);
}

/* ---- grep ---- */

static bool compile(regex_t *regex, const char *pattern, const struct arguments *a)
{
    char why[ARGUMENTS_WHY_BYTES];
    char *escaped = memory_resize(NULL, strlen(pattern) + 1, 2), *out = escaped;
    for (const char *in = pattern; *in != '\0'; in++) {
        if (option_is_set(a, &option_fixed) && strchr("\\^$.[|()*+?{", *in) != NULL)
            *out++ = '\\';
        *out++ = *in;
    }
    *out = '\0';
    int error =
        regcomp(regex, escaped,
                REG_EXTENDED | REG_NOSUB | (option_is_set(a, &option_ignore_case) ? REG_ICASE : 0));
    free(escaped);
    if (error != 0) {
        regerror(error, regex, why, sizeof(why));
        text_message("grep: '%s' is not a regular expression: %s; -F searches for plain text",
                     pattern, why);
    }
    return error == 0;
}

/* `line` is NULL if only the path is shown. */
static void print_match(const struct arguments *a, const char *path, size_t number,
                        const char *line, cJSON *results)
{
    if (a->format == OUTPUT_JSON) {
        cJSON *match = json_append_object(results);
        json_add_text(match, "path", path);
        if (line != NULL) {
            json_add_u64(match, "line", number);
            json_add_text(match, "text", line);
        }
    } else if (line == NULL) {
        text_line("%s%s", path, option_is_set(a, &option_paths) ? "" : ": binary content matches");
    } else if (option_is_set(a, &option_numbers)) {
        text_line("%s:%zu:%s", path, number, line);
    } else {
        text_line("%s:%s", path, line);
    }
}

/* Cuts the value into lines, which end at LF, CRLF or NUL. */
static bool grep_node(struct cell *cell, const struct arguments *a, const regex_t *regex,
                      struct item *node, cJSON *results)
{
    bool found = false,
         shows_lines = !option_is_set(a, &option_paths) && utf8_is_text(node->value, node->length);
    for (size_t at = 0, number = 1; at < node->length && (shows_lines || !found); number++) {
        char *line = node->value + at;
        size_t length = strcspn(line, "\n");
        at += length + 1;
        line[length - (length > 0 && line[length - 1] == '\r')] = '\0';
        if (regexec(regex, line, 0, NULL, 0) == 0) {
            print_match(a, cell_spell(cell, node->path), number, shows_lines ? line : NULL,
                        results);
            found = true;
        }
    }
    return found;
}

static int grep(struct cell *cell, const struct arguments *a, cJSON *results,
                struct tree *unreadable)
{
    regex_t regex;
    struct nodes n = {0};
    bool found = false;
    if (!compile(&regex, a->operands[0], a))
        return EXIT_USAGE;
    int code = fetch_nodes(
        cell, (struct source){a->operands_count > 1 ? a->operands[1] : "/", true}, &n, unreadable);
    for (size_t i = 0; code == EXIT_DONE && i < n.count; i++)
        found |= grep_node(cell, a, &regex, &n.items[i], results);
    nodes_release(&n);
    regfree(&regex);
    return code == EXIT_DONE && !found ? NO_MATCH : code;
}

static int data_grep(struct cell *cell, const struct arguments *a)
{
    return run(grep, "matches", cell, a);
}

static const struct command rows[] = {
    {.name = "find",
     .summary = "find nodes by name, kind or age",
     .details = "Prints the paths at PATH and below that meet all conditions. Exits with 1 if a\n"
                "node is unreadable.\n",
     .example = "find /app --name '*.conf'",
     .form = {.operands = "[PATH]",
              .operands_max = 1,
              .options = {&option_name, &option_ignore_case, &option_only_ephemeral, &option_locked,
                          &option_newer}},
     .shell = SHELL_PAGED | SHELL_HERE,
     .is_span = true,
     .run = data_find},
    {.name = "grep",
     .summary = "search the contents of a subtree",
     .details = "PATTERN is a POSIX extended regular expression. Prints each matching line with\n"
                "its path, and exits with 1 if there is none or a node is unreadable.\n",
     .example = "grep -i 'colou?r' /app",
     .form = {.operands = "PATTERN [PATH]",
              .operands_min = 1,
              .operands_max = 2,
              .options = {&option_ignore_case, &option_fixed, &option_paths, &option_numbers,
                          &option_always_subtree}},
     .shell = SHELL_PAGED | SHELL_HERE,
     .is_span = true,
     .run = data_grep},
};

const struct topic topic_search = TOPIC("Data", rows);
