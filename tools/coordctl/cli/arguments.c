/* arguments.c - see arguments.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/arguments.h"

#include <ctype.h>
#include <getopt.h>
#include <stdarg.h>
#include <string.h>

#include "tools/common/units.h"
#include "tools/coordctl/cli/typed.h"

enum { ROWS_MAX = 2 * ARGUMENTS_OPTIONS_MAX }; /* own and global options */

size_t arguments_options_count(const struct arguments_form *form)
{
    size_t count = 0;
    while (count < ARGUMENTS_OPTIONS_MAX && form->options[count] != NULL)
        count++;
    return count;
}

const struct option_row *arguments_option(const struct arguments_form *form, size_t index)
{
    size_t own = form != NULL ? arguments_options_count(form) : 0;
    return index < own ? form->options[index] : arguments_global.options[index - own];
}

const char *arguments_placeholder(const struct arguments_form *form, size_t index)
{
    const char *at = form->operands;
    for (const char *blank; index > 0 && (blank = strchr(at, ' ')) != NULL; index--)
        at = blank + 1;
    return at;
}

static bool mentions(const char *placeholder, const char *word)
{
    return memmem(placeholder, strcspn(placeholder, " "), word, strlen(word)) != NULL;
}

enum word_kind arguments_kind(const char *placeholder)
{
    if (mentions(placeholder, "PATH"))
        return WORD_PATH;
    if (mentions(placeholder, "FILE") || mentions(placeholder, "DIR"))
        return WORD_FILE;
    if (mentions(placeholder, "VALUE") || mentions(placeholder, "SEQUENCER"))
        return WORD_VALUE;
    return islower((unsigned char)placeholder[0]) ? WORD_CHOICE : WORD_TEXT;
}

void arguments_init(struct arguments *a)
{
    *a = (struct arguments){
        .deadline_ms = ARGUMENTS_DEADLINE_MS_DEFAULT,
        .ttl_ms = ARGUMENTS_TTL_MS_DEFAULT,
    };
}

static const struct given_option *find_given(const struct arguments *a, const char *name)
{
    for (uint32_t i = 0; i < a->given_count; i++)
        if (strcmp(a->given[i].row->name, name) == 0)
            return &a->given[i];
    return NULL;
}

bool option_is_set(const struct arguments *a, const struct option_row *row)
{
    return find_given(a, row->name) != NULL;
}

/* NULL if it was not given, or if the command takes another kind of value under this name. */
static const struct given_option *find_value(const struct arguments *a,
                                             const struct option_row *row)
{
    const struct given_option *given = find_given(a, row->name);
    return given != NULL && given->row->kind == row->kind ? given : NULL;
}

const char *option_text(const struct arguments *a, const struct option_row *row)
{
    const struct given_option *given = find_value(a, row);
    const char *text = given != NULL ? given->value.text : NULL;
    if (row->offset != 0)
        memcpy(&text, (const char *)a + row->offset, sizeof(text));
    return text;
}

uint64_t option_number(const struct arguments *a, const struct option_row *row)
{
    const struct given_option *given = find_value(a, row);
    return given != NULL ? given->value.number : 0;
}

int64_t option_ms(const struct arguments *a, const struct option_row *row)
{
    const struct given_option *given = find_value(a, row);
    return given != NULL ? given->value.ms : row->default_ms;
}

const struct member_ids *option_ids(const struct arguments *a, const struct option_row *row)
{
    static const struct member_ids none;
    const struct given_option *given = find_value(a, row);
    return given != NULL ? &given->value.ids : &none;
}

void option_forget(struct arguments *a, const struct option_row *row)
{
    const struct given_option *given = find_given(a, row->name);
    if (given != NULL)
        a->given[given - a->given] = a->given[--a->given_count];
}

/* Where the value of the option goes. A form has no more options than `given` has room for. */
static void *field_of(struct arguments *a, const struct option_row *row)
{
    if (row->offset != 0)
        return (char *)a + row->offset;
    const struct given_option *given = find_given(a, row->name);
    if (given != NULL)
        return &a->given[given - a->given].value;
    struct given_option *added = memset(&a->given[a->given_count++], 0, sizeof(*added));
    added->row = row;
    return &added->value;
}

__attribute__((format(printf, 2, 3))) static bool refuse(char *why, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(why, ARGUMENTS_WHY_BYTES, format, list);
    va_end(list);
    return false;
}

static bool parse_format(const char *text, enum output_format *ret)
{
    static const char *const names[] = {"table", "json", "raw"};
    for (uint32_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(text, names[i]) == 0) {
            *ret = (enum output_format)i;
            return true;
        }
    }
    return false;
}

static bool out_of_range(const struct option_row *row, const char *text, char *why)
{
    enum { DAY_MS = 24 * 60 * 60 * 1000 };
    bool in_days = row->maximum_ms % DAY_MS == 0;
    return refuse(why, "--%s: '%.64s' is not between %lldms and %lld%s", row->name, text,
                  (long long)row->minimum_ms,
                  (long long)row->maximum_ms / (in_days ? DAY_MS : 1000), in_days ? "d" : "s");
}

static bool take_option(struct arguments *a, const struct option_row *row, const char *text,
                        char *why)
{
    void *field = field_of(a, row);
    uint64_t number;
    int64_t duration_ms;
    a->own_process |= row->own_process;
    a->path_replaced |= row->replaces_path;
    a->path_extended |= row->extends_path;
    a->runs_command |= row->runs_command;
    a->has_deadline |= field == &a->deadline_ms;
    switch (row->kind) {
    case OPTION_SWITCH:
        *(bool *)field = true;
        return true;
    case OPTION_TEXT:
        *(const char **)field = text;
        return true;
    case OPTION_NUMBER:
        if (!units_parse_u64(text, &number) || number == 0)
            return refuse(why, "--%s: '%.64s' is not a positive integer", row->name, text);
        *(uint64_t *)field = number;
        return true;
    case OPTION_DURATION:
        if (!units_parse_duration_up_to(text, INT64_MAX, &duration_ms))
            return refuse(why, "--%s: '%.64s' is not a duration such as 250ms, 5s or 2m", row->name,
                          text);
        if (duration_ms < row->minimum_ms || duration_ms > row->maximum_ms)
            return out_of_range(row, text, why);
        *(int64_t *)field = duration_ms;
        return true;
    case OPTION_IDS:
        if (!units_parse_ids(text, field))
            return refuse(why, "--%s: '%.64s' is not a list of distinct member ids", row->name,
                          text);
        return true;
    case OPTION_JSON:
        return parse_format("json", field);
    case OPTION_FORMAT:
        if (!parse_format(text, field))
            return refuse(why, "-o: '%.64s' is not table, json or raw", text);
        return true;
    }
    return false;
}

/* getopt's two descriptions of the options. A long option's value is its
 * row's number above the letters. */
enum { ROW_BASE = 256 };
struct getopt_form {
    char letters[2 + 2 * ROWS_MAX + 1];
    struct option names[ROWS_MAX + 1];
};

static void describe(const struct arguments_form *form, const char *prefix, struct getopt_form *ret)
{
    memset(ret, 0, sizeof(*ret));
    char *letter = ret->letters;
    for (; *prefix != '\0'; prefix++)
        *letter++ = *prefix;
    uint32_t count = 0;
    const struct option_row *row;
    for (size_t i = 0; (row = arguments_option(form, i)) != NULL; i++) {
        int has_argument = row->argument == NULL ? no_argument : required_argument;
        ret->names[count++] = (struct option){row->name, has_argument, NULL, ROW_BASE + (int)i};
        if (row->letter != 0) {
            *letter++ = row->letter;
            if (has_argument == required_argument)
                *letter++ = ':';
        }
    }
}

/* The index of the option that getopt found; for none, the index after the last. */
static size_t index_of(const struct arguments_form *form, int found)
{
    size_t i = 0;
    if (found >= ROW_BASE)
        return (size_t)(found - ROW_BASE);
    for (const struct option_row *row; (row = arguments_option(form, i)) != NULL; i++)
        if (row->letter == found)
            break;
    return i;
}

static bool check_needs(const struct arguments_form *form, const bool given[ROWS_MAX], char *why)
{
    size_t count = arguments_options_count(form);
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; given[i] && k < count; k++)
            if (form->options[i]->needs == form->options[k] && !given[k])
                return refuse(why, "--%s is missing", form->options[k]->name);
    return true;
}

static void take_operand(struct arguments *a, const char *text)
{
    if (a->operands_count < ARGUMENTS_OPERANDS_MAX)
        a->operands[a->operands_count] = text;
    else if (a->operands_count == ARGUMENTS_OPERANDS_MAX)
        a->too_many = text;
    a->operands_count++;
    a->instead = NULL;
}

/* Whether `word` is a long option with one dash, as in find's -name. */
static bool lacks_a_dash(const struct arguments_form *form, const char *word)
{
    const struct option_row *row;
    for (size_t i = 0; (row = arguments_option(form, i)) != NULL; i++)
        if (word[0] == '-' && strcmp(word + 1, row->name) == 0)
            return true;
    return false;
}

/* Word processors turn - and -- into other dashes, and the option would become a value. */
static bool is_option_with_wrong_dash(const struct arguments_form *form, const char *word)
{
    const char *name = typed_after_dashes(word);
    size_t length = name != NULL ? strcspn(name, "=") : 0;
    const struct option_row *row;
    for (size_t i = 0; length > 0 && (row = arguments_option(form, i)) != NULL; i++)
        if ((name[0] == row->letter && name[1] == '\0') ||
            (strlen(row->name) == length && strncmp(name, row->name, length) == 0))
            return true;
    return false;
}

/* What getopt gives for an operand, with the prefix "-:". */
enum { FOUND_OPERAND = 1 };

/* Options up to the first operand (prefix "+:") or among operands (prefix "-:"). */
static bool parse_options(struct arguments *a, const struct arguments_form *form,
                          const char *prefix, int argc, char **argv, char *why)
{
    struct getopt_form described;
    bool given[ROWS_MAX] = {false};
    describe(form, prefix, &described);
    opterr = 0;
    optind = 0; /* a GNU extension: forget the last run altogether */
    for (;;) {
        int word = optind;
        int found = getopt_long(argc, argv, described.letters, described.names, NULL);
        if (found == -1)
            return a->help || check_needs(form, given, why);
        if (found == FOUND_OPERAND) {
            if (is_option_with_wrong_dash(form, optarg))
                return refuse(
                    why, "'%.64s': write an option with ASCII hyphens, and such a value after --",
                    optarg);
            take_operand(a, optarg);
            continue;
        }
        if (found == ':')
            return refuse(why, "%.64s needs a value", argv[optind - 1]);
        size_t index = index_of(form, found);
        const struct option_row *row = arguments_option(form, index);
        if (row == NULL) {
            const char *typed = argv[word > 0 ? word : 1];
            if (lacks_a_dash(form, typed))
                return refuse(why, "unknown option %s; write -%s", typed, typed);
            if (optopt >= '0' && optopt <= '9')
                return refuse(why, "unknown option -%c; write a negative value after --", optopt);
            if (optopt > 0 && optopt < ROW_BASE)
                return refuse(why, "unknown option -%c", optopt);
            return refuse(why, "unknown option %.64s", argv[optind - 1]);
        }
        given[index] = true;
        a->has_own_options |= index < arguments_options_count(form);
        if (!take_option(a, row, optarg, why))
            return false;
        if (a->operands_count == 1 && optind <= word + 1) /* two words cannot be one value */
            a->instead = argv[word];
    }
}

bool arguments_parse_global(struct arguments *a, int argc, char **argv, int *ret_index,
                            char why[ARGUMENTS_WHY_BYTES])
{
    if (!parse_options(a, &arguments_shell, "+:", argc, argv, why))
        return false;
    if (a->has_own_options && optind < argc && strcmp(argv[optind], "shell") != 0)
        return refuse(why, "%s before a command is not allowed",
                      a->given_count > 0 ? "-f" : "--ttl");
    *ret_index = optind;
    return true;
}

/* Names the operand behind `count` others. */
static bool missing(const struct arguments_form *form, uint32_t count, char *why)
{
    const char *at = arguments_placeholder(form, count);
    return refuse(why, "%.*s is missing", (int)strcspn(at, " ."), at);
}

static bool check_together(const struct arguments_form *form, const struct arguments *a, char *why)
{
    const char *wrong = form->check != NULL ? form->check(a) : NULL;
    if (wrong != NULL)
        return refuse(why, "%s", wrong);
    for (uint32_t i = 0; i < a->given_count; i++) {
        const struct option_row *row = a->given[i].row;
        if (row->excludes != NULL && find_given(a, row->excludes) != NULL)
            return refuse(why, "--%s and --%s exclude each other", row->name, row->excludes);
    }
    return true;
}

/* After getopt: "--" and "-- -" may be values from a variable. */
static void note_dashes(struct arguments *a, int argc, char **argv)
{
    const char *last = argv[argc - 1];
    if (a->operands_count == 2 && optind < argc && strcmp(last, "-") == 0)
        a->instead = last;
    if (a->operands_count == 1 && strcmp(last, "--") == 0)
        a->instead = last;
}

bool arguments_parse(struct arguments *a, const struct arguments_form *form, int argc, char **argv,
                     char why[ARGUMENTS_WHY_BYTES])
{
    if (form->takes_child) {
        /* Nothing behind -- is ours, whatever it looks like. */
        for (int i = 1; i < argc; i++) {
            if (strcmp(argv[i], "--") != 0)
                continue;
            if (i + 1 == argc)
                return refuse(why, "the command is missing after --");
            a->child = argv + i + 1;
            argc = i;
        }
    }
    if (!parse_options(a, form, "-:", argc, argv, why))
        return false;
    for (int i = optind; i < argc; i++)
        take_operand(a, argv[i]);
    note_dashes(a, argc, argv);
    if (a->help || a->version)
        return true;

    uint32_t count = a->operands_count;
    if (count < form->operands_min)
        return missing(form, count, why);
    if (count > form->operands_max)
        return refuse(why,
                      form->takes_child
                          ? "unexpected argument '%.64s'; write the command to run after --"
                          : "unexpected argument '%.64s'",
                      form->operands_max < ARGUMENTS_OPERANDS_MAX ? a->operands[form->operands_max]
                                                                  : a->too_many);
    return check_together(form, a, why);
}

const char *arguments_path(const struct arguments *a, const struct arguments_form *form)
{
    for (uint32_t i = 0; i < a->operands_count; i++)
        if (arguments_kind(arguments_placeholder(form, i + a->path_replaced)) == WORD_PATH)
            return a->operands[i];
    return NULL;
}
