/* arguments.h - parses a command line by the form that the command declares in table/.
 * Pure but for getopt's
 * own globals: not to be called from two threads. */
#ifndef COORDCTL_CLI_ARGUMENTS_H
#define COORDCTL_CLI_ARGUMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "tools/common/units.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/render/options.h"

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
    char letter; /* 0: none */
    /* An abbreviation needs this many letters, so that those of older options stay unique. */
    uint8_t shortest;
    bool replaces_path; /* with it, the first operand is left out */
    bool own_process;   /* with it, the shell runs the command as a child process */
    enum option_kind kind;
    size_t offset;        /* of the field in struct arguments */
    const char *argument; /* a placeholder; NULL for a switch */
    const char *help;     /* may have several lines */
    int64_t minimum_ms, maximum_ms;
    const struct option_row *needs; /* must be given too; NULL: none */
};

/* The placeholder of an operand or an option's value declares its kind. */
enum word_kind {
    WORD_TEXT,
    WORD_PATH,   /* contains PATH: a node; in the shell, an operand may be relative */
    WORD_FILE,   /* contains FILE or DIR: a local file */
    WORD_CHOICE, /* one|two|three */
    WORD_VALUE,  /* contains VALUE or SEQUENCER: omitted from the history file */
};

struct arguments {
    const char *endpoints, *tls_dir, *server_name; /* NULL: not given */
    int64_t deadline_ms;
    enum output_format format;
    bool help;
    bool version;

    bool details, recursive, parents, ephemeral, sequential, try_once, show_value, contain;
    bool stale, quorum, force, children, follow, shared;
    uint64_t if_generation;   /* 0: none */
    uint64_t from_revision;   /* 0: from now */
    uint64_t to;              /* a member, 0: any */
    const char *if_sequencer; /* NULL: none, and so below */
    const char *value;
    const char *file;
    const char *exec;
    const char *who;
    int64_t wait_ms; /* -1: for ever */
    int64_t delay_ms;
    int64_t ttl_ms;
    int64_t keep_ms; /* 0: not given */
    const char *note;
    bool renew;

    bool no_wait, even, off;
    const char *zone, *priority, *spare; /* NULL: not given */
    int64_t after_ms;                    /* -1: not given */
    struct member_ids without, members;
    uint64_t days; /* 0: not given */

    struct render_options render;
    struct data_options data;

    const char *operands[ARGUMENTS_OPERANDS_MAX];
    uint32_t operands_count;
    bool path_replaced, own_process; /* see struct option_row */
    bool has_own_options;            /* one was given that is not global */
    const char *too_many;            /* the first for which there was no room, or NULL */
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

size_t arguments_options_count(const struct arguments_form *form);
/* The form's options and then the global ones; NULL after the last. `form` may be NULL. */
const struct option_row *arguments_option(const struct arguments_form *form, size_t index);

/* The placeholder of an operand. It ends at a blank. */
const char *arguments_placeholder(const struct arguments_form *form, size_t index);
enum word_kind arguments_kind(const char *placeholder);

#endif
