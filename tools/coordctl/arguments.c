/* arguments.c - see arguments.h. */
#define _GNU_SOURCE
#include "tools/coordctl/arguments.h"

#include <getopt.h>
#include <stdarg.h>
#include <string.h>

#include "tools/coordctl/units.h"

enum option_kind {
    OPTION_SWITCH,   /* bool */
    OPTION_TEXT,     /* const char * */
    OPTION_NUMBER,   /* uint64_t, at least 1 */
    OPTION_DURATION, /* int64_t, minimum_ms to maximum_ms */
    OPTION_FORMAT,   /* enum output_format */
    OPTION_JSON,     /* the same, without a value */
    OPTION_IDS,      /* struct member_ids; may be repeated */
};

struct option_row {
    uint64_t takes;
    const char *name;
    char letter; /* 0: none */
    enum option_kind kind;
    size_t offset; /* of the field in struct arguments */
    const char *argument;
    const char *help;
    int64_t minimum_ms, maximum_ms;
};

#define FIELD(name) offsetof(struct arguments, name)

static const struct option_row rows[] = {
    {TAKES_LONG, "long", 'l', OPTION_SWITCH, FIELD(details), NULL, "show details of each node", 0,
     0},
    {TAKES_RECURSIVE_LIST, "recursive", 'R', OPTION_SWITCH, FIELD(recursive), NULL,
     "also list all descendants", 0, 0},
    {TAKES_RECURSIVE, "recursive", 'r', OPTION_SWITCH, FIELD(recursive), NULL,
     "also delete all descendants (not atomic)", 0, 0},
    {TAKES_SUBTREE, "recursive", 'r', OPTION_SWITCH, FIELD(recursive), NULL,
     "also report changes of all descendants", 0, 0},
    {TAKES_CHILDREN, "children", 0, OPTION_SWITCH, FIELD(children), NULL,
     "also report added and removed children", 0, 0},
    {TAKES_FROM, "from", 0, OPTION_NUMBER, FIELD(from_revision), "REVISION",
     "replay all events after REVISION; reports resync if\n"
     "                            the cell no longer has them",
     0, 0},
    {TAKES_EXEC, "exec", 0, OPTION_TEXT, FIELD(exec), "CMD",
     "run CMD with sh for each event, one at a time", 0, 0},
    {TAKES_RENDER, "render", 0, OPTION_TEXT, FIELD(render.target), "FILE",
     "keep FILE equal to the node; with -r, a folder", 0, 0},
    {TAKES_RENDER, "template", 0, OPTION_TEXT, FIELD(render.template_file), "FILE",
     "render this template; PATH is not needed", 0, 0},
    {TAKES_RENDER, "quote", 0, OPTION_TEXT, FIELD(render.quote), "none|json|shell|html",
     "how values are quoted (default none)", 0, 0},
    {TAKES_RENDER, "check", 0, OPTION_TEXT, FIELD(render.check), "CMD",
     "take a version only if CMD accepts the draft in $1", 0, 0},
    {TAKES_RENDER, "signal", 0, OPTION_TEXT, FIELD(render.signal), "SIGNAL",
     "send SIGNAL, such as HUP, after each new version", 0, 0},
    {TAKES_RENDER, "pidfile", 0, OPTION_TEXT, FIELD(render.pidfile), "FILE",
     "the file with the process id for --signal", 0, 0},
    {TAKES_RENDER, "settle", 0, OPTION_DURATION, FIELD(render.settle_ms), "DURATION",
     "render when changes pause this long (default 200ms)", 0, UNITS_DURATION_MS_MAX},
    {TAKES_RENDER, "timeout", 0, OPTION_DURATION, FIELD(render.timeout_ms), "DURATION",
     "kill a check or reload after this long (default 60s)", 1, UNITS_DURATION_MS_MAX},
    {TAKES_RENDER, "once", 0, OPTION_SWITCH, FIELD(render.once), NULL,
     "render one version and exit", 0, 0},
    {TAKES_FRESHNESS, "stale", 0, OPTION_SWITCH, FIELD(stale), NULL,
     "read from any server; works without a leader", 0, 0},
    {TAKES_FRESHNESS, "quorum", 0, OPTION_SWITCH, FIELD(quorum), NULL,
     "confirm the read with a majority instead of the lease", 0, 0},
    {TAKES_FILE, "file", 'f', OPTION_TEXT, FIELD(file), "FILE",
     "the transaction script; - is standard input", 0, 0},
    {TAKES_PARENTS, "parents", 'p', OPTION_SWITCH, FIELD(parents), NULL, "create missing ancestors",
     0, 0},
    {TAKES_EPHEMERAL, "ephemeral", 'e', OPTION_SWITCH, FIELD(ephemeral), NULL,
     "delete the node when this command exits", 0, 0},
    {TAKES_SEQUENTIAL, "sequential", 's', OPTION_SWITCH, FIELD(sequential), NULL,
     "append an increasing 20-digit number to the name", 0, 0},
    {TAKES_IF_GENERATION, "if-gen", 0, OPTION_NUMBER, FIELD(if_generation), "N",
     "only if the content generation is N", 0, 0},
    {TAKES_IF_SEQUENCER, "if-seq", 0, OPTION_TEXT, FIELD(if_sequencer), "SEQUENCER",
     "only if the sequencer's lock is still held", 0, 0},
    {TAKES_SHARED, "shared", 0, OPTION_SWITCH, FIELD(shared), NULL,
     "acquire the lock in shared mode", 0, 0},
    {TAKES_DELAY, "delay", 0, OPTION_DURATION, FIELD(delay_ms), "DURATION",
     "keep the lock unavailable this long if the session expires,\n"
     "                            0s to 60s (default 0s)",
     0, 60000},
    {TAKES_FORCE, "force", 0, OPTION_SWITCH, FIELD(force), NULL, "revoke the lock from its holders",
     0, 0},
    {TAKES_FOLLOW, "follow", 0, OPTION_SWITCH, FIELD(follow), NULL,
     "print every leader change, until INT or TERM", 0, 0},
    {TAKES_TO, "to", 0, OPTION_NUMBER, FIELD(to), "ID", "the new leader (default: any)", 0, 0},
    {TAKES_TRY, "try", 0, OPTION_SWITCH, FIELD(try_once), NULL, "fail at once if the lock is held",
     0, 0},
    {TAKES_WAIT, "wait", 0, OPTION_DURATION, FIELD(wait_ms), "DURATION",
     "maximum wait for the lock (default: no limit)", 0, UNITS_DURATION_MS_MAX},
    {TAKES_WAIT_FORCE, "wait", 0, OPTION_DURATION, FIELD(wait_ms), "DURATION",
     "maximum wait for completion (default: no limit; it\n"
     "                            takes at most one lease)",
     0, UNITS_DURATION_MS_MAX},
    {TAKES_TTL, "ttl", 0, OPTION_DURATION, FIELD(ttl_ms), "DURATION",
     "lease of the session, 2s to 60s (default 12s): how long a\n"
     "                            crash of this command goes unnoticed",
     2000, 60000},
    {TAKES_CONTAIN, "contain", 0, OPTION_SWITCH, FIELD(contain), NULL,
     "run CMD in a PID namespace, if the system allows it", 0, 0},
    {TAKES_VALUE_TEXT, "value", 0, OPTION_TEXT, FIELD(value), "VALUE",
     "the node's content while leading, such as an address", 0, 0},
    {TAKES_VALUE_SHOWN, "value", 0, OPTION_SWITCH, FIELD(show_value), NULL, "include the content",
     0, 0},
    {TAKES_SUCCESSOR, "with", 0, OPTION_TEXT, FIELD(spare), "ID",
     "use this spare instead of a new machine", 0, 0},
    {TAKES_SUCCESSOR, "force", 0, OPTION_SWITCH, FIELD(force), NULL,
     "replace the member although it still answers", 0, 0},
    {TAKES_WHO, "who", 0, OPTION_TEXT, FIELD(who), "WHO",
     "instead of PATH: a name, prefix*, known or anyone", 0, 0},
    {TAKES_ZONE, "zone", 0, OPTION_TEXT, FIELD(zone), "ZONE",
     "the member's failure domain, such as a rack", 0, 0},
    {TAKES_PRIORITY, "priority", 0, OPTION_TEXT, FIELD(priority), "N",
     "preference for leadership (initially 0)", 0, 0},
    {TAKES_EVEN, "even", 0, OPTION_SWITCH, FIELD(even), NULL, "allow an even number of voters", 0,
     0},
    {TAKES_AFTER, "after", 0, OPTION_DURATION, FIELD(after_ms), "DURATION",
     "replace a voter that has not answered for this long", 0, UNITS_DURATION_MS_MAX},
    {TAKES_AFTER, "off", 0, OPTION_SWITCH, FIELD(off), NULL, "stop replacing voters", 0, 0},
    {TAKES_WITHOUT, "without", 0, OPTION_IDS, FIELD(without), "ID,...",
     "lost members; they can return only with a new program", 0, 0},
    {TAKES_WAIT_CHANGE, "no-wait", 0, OPTION_SWITCH, FIELD(no_wait), NULL,
     "return as soon as the cell has accepted the change", 0, 0},
    {TAKES_WAIT_CHANGE, "wait", 0, OPTION_DURATION, FIELD(wait_ms), "DURATION",
     "maximum wait for completion (default: no limit)", 0, UNITS_DURATION_MS_MAX},
    {TAKES_MEMBERS, "members", 0, OPTION_IDS, FIELD(members), "ID,...",
     "the ids of the cell's members", 0, 0},
    {TAKES_DAYS, "days", 0, OPTION_NUMBER, FIELD(days), "N",
     "days of validity (default 400), at most the CA's", 0, 0},
    {TAKES_GLOBAL, "endpoints", 0, OPTION_TEXT, FIELD(endpoints), "HOST:PORT,...",
     "one or more servers of the cell (default $COORD_ENDPOINTS)", 0, 0},
    {TAKES_GLOBAL, "tls-dir", 0, OPTION_TEXT, FIELD(tls_dir), "DIR",
     "connect with TLS and these files (default $COORD_TLS)", 0, 0},
    {TAKES_GLOBAL, "tls-server-name", 0, OPTION_TEXT, FIELD(server_name), "NAME",
     "in the members' certificates (default $COORD_SERVER_NAME)", 0, 0},
    {TAKES_GLOBAL, "deadline", 0, OPTION_DURATION, FIELD(deadline_ms), "DURATION",
     "timeout of each request, such as 250ms, 5s, 2m (default 10s)", 1, UNITS_DURATION_MS_MAX},
    {TAKES_GLOBAL, "output", 'o', OPTION_FORMAT, FIELD(format), "table|json|raw",
     "output format (default table)", 0, 0},
    {TAKES_GLOBAL, "json", 0, OPTION_JSON, FIELD(format), NULL, "the same as -o json", 0, 0},
    {TAKES_GLOBAL, "help", 'h', OPTION_SWITCH, FIELD(help), NULL, "print help", 0, 0},
    {TAKES_GLOBAL, "version", 0, OPTION_SWITCH, FIELD(version), NULL, "print the version", 0, 0},
};
enum { ROWS_COUNT = sizeof(rows) / sizeof(rows[0]) };

void arguments_init(struct arguments *a)
{
    *a = (struct arguments){
        .deadline_ms = ARGUMENTS_DEADLINE_MS_DEFAULT,
        .ttl_ms = ARGUMENTS_TTL_MS_DEFAULT,
        .wait_ms = -1,
        .after_ms = -1,
        .render = {.settle_ms = RENDER_SETTLE_MS_DEFAULT, .timeout_ms = RENDER_TIMEOUT_MS_DEFAULT},
    };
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

static bool take_option(struct arguments *a, const struct option_row *row, const char *text,
                        char *why)
{
    void *field = (char *)a + row->offset;
    uint64_t number;
    int64_t duration_ms;
    a->render.is_used |= row->takes == TAKES_RENDER;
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
        if (!units_parse_duration_ms(text, &duration_ms))
            return refuse(why, "--%s: '%.64s' is not a duration such as 250ms, 5s or 2m", row->name,
                          text);
        if (duration_ms < row->minimum_ms || duration_ms > row->maximum_ms)
            return refuse(why, "--%s: '%.64s' is not between %lldms and %llds", row->name, text,
                          (long long)row->minimum_ms, (long long)row->maximum_ms / 1000);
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

/* getopt's two descriptions of the rows in `takes`. A long option's value is its
 * row's number above the letters. */
enum { ROW_BASE = 256 };
struct getopt_form {
    char letters[2 + 2 * ROWS_COUNT + 1];
    struct option names[ROWS_COUNT + 1];
};

/* TLS and render options need three letters, so that --t abbreviates a command's own. */
static bool is_offered(const struct option_row *row, int argc, char **argv)
{
    bool offered = row->offset != FIELD(tls_dir) && row->offset != FIELD(server_name) &&
                   row->takes != TAKES_RENDER;
    for (int i = 1; !offered && i < argc; i++)
        offered = strncmp(argv[i], "--", 2) == 0 && strncmp(argv[i] + 2, row->name, 3) == 0;
    return offered;
}

static void describe(uint64_t takes, const char *prefix, int argc, char **argv,
                     struct getopt_form *ret)
{
    memset(ret, 0, sizeof(*ret));
    char *letter = ret->letters;
    for (; *prefix != '\0'; prefix++)
        *letter++ = *prefix;
    uint32_t count = 0;
    for (int i = 0; i < ROWS_COUNT; i++) {
        if ((rows[i].takes & takes) == 0 || !is_offered(&rows[i], argc, argv))
            continue;
        int has_argument = rows[i].argument == NULL ? no_argument : required_argument;
        ret->names[count++] = (struct option){rows[i].name, has_argument, NULL, ROW_BASE + i};
        if (rows[i].letter != 0) {
            *letter++ = rows[i].letter;
            if (has_argument == required_argument)
                *letter++ = ':';
        }
    }
}

static const struct option_row *row_of(uint64_t takes, int found)
{
    if (found >= ROW_BASE)
        return &rows[found - ROW_BASE];
    for (int i = 0; i < ROWS_COUNT; i++)
        if ((rows[i].takes & takes) != 0 && rows[i].letter == found)
            return &rows[i];
    return NULL;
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

/* What getopt gives for an operand, with the prefix "-:". */
enum { FOUND_OPERAND = 1 };

/* Options up to the first operand (prefix "+:") or among operands (prefix "-:"). */
static bool parse_options(struct arguments *a, uint64_t takes, const char *prefix, int argc,
                          char **argv, char *why)
{
    struct getopt_form form;
    describe(takes, prefix, argc, argv, &form);
    opterr = 0;
    optind = 0; /* a GNU extension: forget the last run altogether */
    for (;;) {
        int word = optind;
        int found = getopt_long(argc, argv, form.letters, form.names, NULL);
        if (found == -1)
            return true;
        if (found == FOUND_OPERAND) {
            take_operand(a, optarg);
            continue;
        }
        if (found == ':')
            return refuse(why, "%.64s needs a value", argv[optind - 1]);
        const struct option_row *row = found == '?' ? NULL : row_of(takes, found);
        if (row == NULL) {
            if (optopt >= '0' && optopt <= '9')
                return refuse(why, "unknown option -%c; write a negative value after --", optopt);
            if (optopt > 0 && optopt < ROW_BASE)
                return refuse(why, "unknown option -%c", optopt);
            return refuse(why, "unknown option %.64s", argv[optind - 1]);
        }
        if (!take_option(a, row, optarg, why))
            return false;
        if (a->operands_count == 1 && optind <= word + 1) /* two words cannot be one value */
            a->instead = argv[word];
    }
}

bool arguments_parse_global(struct arguments *a, int argc, char **argv, int *ret_index,
                            char why[ARGUMENTS_WHY_BYTES])
{
    if (!parse_options(a, TAKES_GLOBAL, "+:", argc, argv, why))
        return false;
    *ret_index = optind;
    return true;
}

/* Names the operand behind `count` others. */
static bool missing(const struct arguments_form *form, uint32_t count, char *why)
{
    const char *at = form->operands;
    for (uint32_t i = 0; i < count; i++) {
        at += strcspn(at, " ");
        at += strspn(at, " ");
    }
    return refuse(why, "%.*s is missing", (int)strcspn(at, " ."), at);
}

static bool check_together(const struct arguments_form *form, const struct arguments *a, char *why)
{
    const char *wrong = (form->takes & TAKES_RENDER) != 0 ? render_options_check(a) : NULL;
    if (wrong != NULL)
        return refuse(why, "%s", wrong);
    if ((form->takes & TAKES_VALUE_TEXT) != 0 && a->value == NULL)
        return refuse(why, "--value is missing");
    if ((form->takes & TAKES_FILE) != 0 && a->file == NULL)
        return refuse(why, "-f is missing");
    if ((form->takes & TAKES_FORCE) != 0 && !a->force)
        return refuse(why, "--force is missing: unlock revokes the lock of another session");
    if ((form->takes & TAKES_PRIORITY) != 0 && a->priority == NULL && a->zone == NULL)
        return refuse(why, "--zone or --priority is missing");
    if ((form->takes & TAKES_AFTER) != 0 && a->off == (a->after_ms >= 0))
        return refuse(why, "give either --after or --off");
    if (a->spare != NULL && a->zone != NULL)
        return refuse(why, "--with and --zone exclude each other: a spare keeps its zone");
    if (a->no_wait && a->wait_ms >= 0)
        return refuse(why, "--no-wait and --wait exclude each other");
    if (a->stale && a->quorum)
        return refuse(why, "--stale and --quorum exclude each other");
    if (a->try_once && a->wait_ms >= 0)
        return refuse(why, "--try and --wait exclude each other");
    if (a->recursive && a->children)
        return refuse(why, "-r and --children exclude each other: -r includes the children");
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
    if (!parse_options(a, form->takes | TAKES_GLOBAL, "-:", argc, argv, why))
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

bool arguments_next_option(uint64_t takes, size_t *cursor, struct option_words *ret)
{
    while (*cursor < ROWS_COUNT) {
        const struct option_row *row = &rows[(*cursor)++];
        if ((row->takes & takes) != 0) {
            *ret = (struct option_words){row->name, row->argument, row->letter};
            return true;
        }
    }
    return false;
}

void arguments_print_options(FILE *out, uint64_t takes)
{
    for (int i = 0; i < ROWS_COUNT; i++) {
        if ((rows[i].takes & takes) == 0)
            continue;
        char left[64];
        snprintf(left, sizeof(left), "%s%s%s", rows[i].name, rows[i].argument ? " " : "",
                 rows[i].argument ? rows[i].argument : "");
        if (rows[i].letter != 0)
            fprintf(out, "  -%c, --%-19s %s\n", rows[i].letter, left, rows[i].help);
        else
            fprintf(out, "      --%-19s %s\n", left, rows[i].help);
    }
}
