/* arguments.h - parses a command line by the form that the command declares.
 * Pure but for getopt's
 * own globals: not to be called from two threads. */
#ifndef COORDCTL_CLI_ARGUMENTS_H
#define COORDCTL_CLI_ARGUMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "tools/common/units.h"

enum {
    ARGUMENTS_OPERANDS_MAX = 257, /* a path and the longest access list */
    ARGUMENTS_OPTIONS_MAX = 24,   /* of one command; more do not compile */
    ARGUMENTS_WHY_BYTES = 256,
    ARGUMENTS_DEADLINE_MS_DEFAULT = 10000,
    ARGUMENTS_TTL_MS_DEFAULT = 12000,
};

enum output_format { OUTPUT_TABLE, OUTPUT_JSON, OUTPUT_RAW };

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
    const char *name;
    char letter;        /* 0: none */
    bool replaces_path; /* with it, the first operand is left out */
    bool own_process;   /* with it, the shell runs the command as a child process */
    bool extends_path;  /* with it, the path is a prefix, and the shell leaves a final slash */
    bool runs_command;  /* its value is a command for sh */
    enum option_kind kind;
    size_t offset; /* of a global option's field in struct arguments; 0 for a command's own */
    const char *argument; /* a placeholder; NULL for a switch */
    const char *help;     /* may have several lines */
    int64_t minimum_ms, maximum_ms, default_ms;
    const struct option_row *needs; /* must be given too; NULL: none */
    const char *excludes; /* the name of an option that must not be given too; NULL: none */
};

/* The placeholder of an operand or an option's value declares its kind. */
enum word_kind {
    WORD_TEXT,
    WORD_PATH,   /* contains PATH: a node; in the shell, an operand may be relative */
    WORD_FILE,   /* contains FILE or DIR: a local file */
    WORD_CHOICE, /* one|two|three */
    WORD_VALUE,  /* contains VALUE or SEQUENCER: omitted from the history file */
};

/* A command's own option that was given. */
struct given_option {
    const struct option_row *row;
    union {
        bool on;
        const char *text;
        uint64_t number;
        int64_t ms;
        struct member_ids ids;
    } value;
};

struct arguments {
    struct given_option given[ARGUMENTS_OPTIONS_MAX]; /* first, so that no field has offset 0 */
    uint32_t given_count;

    const char *endpoints, *cell, *tls_dir, *server_name; /* NULL: not given */
    int64_t deadline_ms;
    int64_t ttl_ms;
    enum output_format format;
    bool has_endpoints; /* the user gave --endpoints */
    bool has_deadline;  /* the user gave --deadline */
    bool help;
    bool version;

    const char *operands[ARGUMENTS_OPERANDS_MAX];
    uint32_t operands_count;
    bool path_replaced, path_extended, own_process, runs_command; /* see struct option_row */
    bool has_own_options; /* one was given that is not global */
    const char *too_many; /* the first for which there was no room, or NULL */
    /* A word after PATH that may have been meant as the value, as in "put /a -p"; else NULL. */
    const char *instead;
    char **child; /* what stands behind --, NULL-terminated; NULL if there is no -- */
};

/* What a command line must look like. */
struct arguments_form {
    const char *operands; /* one placeholder for each; the last one repeats */
    uint32_t operands_min, operands_max;
    bool takes_child;
    const struct option_row *options[ARGUMENTS_OPTIONS_MAX]; /* besides the global ones */
    /* Optional. Returns NULL, or a phrase that says what is wrong. */
    const char *(*check)(const struct arguments *a);
};
extern const struct arguments_form arguments_global, arguments_shell;

void arguments_init(struct arguments *a);

/* The global options before the command's name. *ret_index is where the name
 * stands, or argc. False, with a phrase in `why`, on an option that is none. */
bool arguments_parse_global(struct arguments *a, int argc, char **argv, int *ret_index,
                            char why[ARGUMENTS_WHY_BYTES]);

/* The rest; argv[0] is the command's name. argv may be put into another order.
 * With --help given nothing is demanded of the operands. */
bool arguments_parse(struct arguments *a, const struct arguments_form *form, int argc, char **argv,
                     char why[ARGUMENTS_WHY_BYTES]);

/* The value of a command's own option. Rows of the same name are the same option, so commands that
 * share a handler may each have their own help. If the option was not given, the value is false,
 * NULL, 0, the row's default_ms or an empty list. */
bool option_is_set(const struct arguments *a, const struct option_row *row);
const char *option_text(const struct arguments *a, const struct option_row *row);
uint64_t option_number(const struct arguments *a, const struct option_row *row);
int64_t option_ms(const struct arguments *a, const struct option_row *row);
const struct member_ids *option_ids(const struct arguments *a, const struct option_row *row);
/* Makes it as if the option had not been given. */
void option_forget(struct arguments *a, const struct option_row *row);

size_t arguments_options_count(const struct arguments_form *form);
/* The form's options and then the global ones; NULL after the last. `form` may be NULL. */
const struct option_row *arguments_option(const struct arguments_form *form, size_t index);

/* The placeholder of an operand. It ends at a blank. */
const char *arguments_placeholder(const struct arguments_form *form, size_t index);
/* The first operand that is a node's path, or NULL. */
const char *arguments_path(const struct arguments *a, const struct arguments_form *form);
enum word_kind arguments_kind(const char *placeholder);

#endif
