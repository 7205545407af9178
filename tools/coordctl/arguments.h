/* arguments.h - the options of all commands: one table says how each is
 * written, and each command says which of them it takes. Pure but for getopt's
 * own globals: not to be called from two threads. */
#ifndef COORDCTL_ARGUMENTS_H
#define COORDCTL_ARGUMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "tools/coordctl/render/options.h"
#include "tools/coordctl/units.h"

enum {
    ARGUMENTS_OPERANDS_MAX = UNITS_IDS_MAX,
    ARGUMENTS_WHY_BYTES = 256,
    ARGUMENTS_DEADLINE_MS_DEFAULT = 10000,
    ARGUMENTS_TTL_MS_DEFAULT = 12000,
};

enum output_format { OUTPUT_TABLE, OUTPUT_JSON, OUTPUT_RAW };

/* Which options a command takes besides the global ones. */
#define TAKES_LONG           (UINT64_C(1) << 0) /* -l */
#define TAKES_RECURSIVE_LIST (UINT64_C(1) << 1) /* -R */
#define TAKES_RECURSIVE      (UINT64_C(1) << 2) /* -r, of rm */
#define TAKES_PARENTS        (UINT64_C(1) << 3)
#define TAKES_EPHEMERAL      (UINT64_C(1) << 4)
#define TAKES_IF_GENERATION  (UINT64_C(1) << 5)
#define TAKES_IF_SEQUENCER   (UINT64_C(1) << 6)
#define TAKES_TRY            (UINT64_C(1) << 7)
#define TAKES_WAIT           (UINT64_C(1) << 8)
#define TAKES_TTL            (UINT64_C(1) << 9)
#define TAKES_VALUE_TEXT     (UINT64_C(1) << 10) /* --value V */
#define TAKES_VALUE_SHOWN    (UINT64_C(1) << 11) /* --value, of watch */
#define TAKES_GLOBAL         (UINT64_C(1) << 12)
#define TAKES_CONTAIN        (UINT64_C(1) << 13)
#define TAKES_FRESHNESS      (UINT64_C(1) << 14) /* --stale, --quorum */
#define TAKES_FILE           (UINT64_C(1) << 15)
#define TAKES_FORCE          (UINT64_C(1) << 16)
#define TAKES_SUBTREE        (UINT64_C(1) << 17) /* -r, of watch */
#define TAKES_FROM           (UINT64_C(1) << 18)
#define TAKES_CHILDREN       (UINT64_C(1) << 19)
#define TAKES_EXEC           (UINT64_C(1) << 20)
#define TAKES_TO             (UINT64_C(1) << 21)
#define TAKES_FOLLOW         (UINT64_C(1) << 22)
#define TAKES_SHARED         (UINT64_C(1) << 23)
#define TAKES_DELAY          (UINT64_C(1) << 24)
#define TAKES_SEQUENTIAL     (UINT64_C(1) << 25)
#define TAKES_WAIT_FORCE     (UINT64_C(1) << 26) /* --wait, of what takes something away */
#define TAKES_WAIT_CHANGE    (UINT64_C(1) << 27) /* --wait, --no-wait */
#define TAKES_EVEN           (UINT64_C(1) << 28)
#define TAKES_ZONE           (UINT64_C(1) << 29)
#define TAKES_PRIORITY       (UINT64_C(1) << 30)
#define TAKES_SUCCESSOR      (UINT64_C(1) << 31) /* --with, --force */
#define TAKES_AFTER          (UINT64_C(1) << 32) /* --after, --off */
#define TAKES_WITHOUT        (UINT64_C(1) << 33)
#define TAKES_MEMBERS        (UINT64_C(1) << 40)
#define TAKES_DAYS           (UINT64_C(1) << 41)
#define TAKES_NO_CELL        (UINT64_C(1) << 42) /* no option: the command needs no endpoints */
#define TAKES_WHO            (UINT64_C(1) << 43)
#define TAKES_RENDER         (UINT64_C(1) << 44)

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

    bool no_wait, even, off;
    const char *zone, *priority, *spare; /* NULL: not given */
    int64_t after_ms;                    /* -1: not given */
    struct member_ids without, members;
    uint64_t days; /* 0: not given */

    struct render_options render;

    const char *operands[ARGUMENTS_OPERANDS_MAX];
    uint32_t operands_count;
    const char *too_many; /* the first for which there was no room, or NULL */
    /* A word after PATH that may have been meant as the value, as in "put /a -p"; else NULL. */
    const char *instead;
    char **child; /* what stands behind --, NULL-terminated; NULL if there is no -- */
};

/* What a command line must look like. */
struct arguments_form {
    const char *operands; /* for a person, one word for each */
    uint64_t takes;       /* TAKES_* bits */
    uint32_t operands_min, operands_max;
    bool takes_child;
};

void arguments_init(struct arguments *a);

/* The global options before the command's name. *ret_index is where the name
 * stands, or argc. False, with a phrase in `why`, on an option that is none. */
bool arguments_parse_global(struct arguments *a, int argc, char **argv, int *ret_index,
                            char why[ARGUMENTS_WHY_BYTES]);

/* The rest; argv[0] is the command's name. argv may be put into another order.
 * With --help given nothing is demanded of the operands. */
bool arguments_parse(struct arguments *a, const struct arguments_form *form, int argc, char **argv,
                     char why[ARGUMENTS_WHY_BYTES]);

struct option_words {
    const char *name, *argument; /* argument NULL: a switch */
    char letter;                 /* 0: none */
};
/* Iterates over the options of the set. *cursor starts at 0; false at the end. */
bool arguments_next_option(uint64_t takes, size_t *cursor, struct option_words *ret);

/* One line for each option of the set. */
void arguments_print_options(FILE *out, uint64_t takes);

#endif
