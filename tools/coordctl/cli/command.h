/* command.h - what every command is, and what it may end with.
 *
 * A file under commands/ has the options, handlers and rows of its commands, and commands/topics.c
 * lists these files. Parsing, help, man pages and completion all read the rows. */
#ifndef COORDCTL_CLI_COMMAND_H
#define COORDCTL_CLI_COMMAND_H

#include "tools/coordctl/cli/arguments.h"
#include "tools/coordctl/cli/cell.h"
#include "tools/coordctl/cli/options.h"

/* Part of the interface: scripts go by them. Otherwise a child's own code. */
enum exit_code {
    EXIT_DONE = 0,
    EXIT_REFUSED = 1,
    EXIT_USAGE = 2,
    EXIT_UNREACHABLE = 69,  /* the cell gave no answer in time */
    EXIT_NOT_SERVING = 70,  /* status: servers answer, but nobody leads */
    EXIT_NOT_ACQUIRED = 75, /* the lock or leadership was not to be had */
    EXIT_LOST = 76,         /* it was lost while we ran */
    EXIT_UNHEALTHY = 77,    /* elect: the leader has resigned, because its check kept failing */
    EXIT_TIME_LIMIT = 124,  /* lock --time-limit has ended the job; as timeout(1) does */
};

/* How the shell treats a command. */
enum {
    /* It runs in the shell's process and session, so it must not exit, leak or handle signals, and
     * may wait only in calls of that session. Other commands run as child processes. */
    SHELL_SESSION = 1,
    SHELL_PAGED = 2,   /* its output is collected, and paged if it is long */
    SHELL_HERE = 4,    /* its last operand defaults to the working directory */
    SHELL_BUILTIN = 8, /* it exists only there */
};

struct command {
    const char *name;    /* one word, or two with a space between */
    const char *summary; /* one line, for the list of commands */
    const char *details; /* for the command's own help; may be "" */
    const char *example; /* a line for a shell, behind "coordctl " */
    struct arguments_form form;
    /* It goes on until INT, TERM or HUP, which it takes from signals.h; otherwise
     * they end the program at once. */
    bool holds;
    bool is_local;  /* it needs no endpoints */
    bool is_span;   /* it waits for nobody, so all its calls are one span (api/span.h) */
    unsigned shell; /* SHELL_ flags */
    int (*run)(struct cell *cell, const struct arguments *a);
};

/* Rows of one file. Neighbours in `topics` that have the same title share a heading. */
struct topic {
    const char *title; /* the overview appends " commands:" */
    const struct command *rows;
    size_t count;
};
#define TOPIC(title, rows)                                \
    {                                                     \
        (title), (rows), sizeof(rows) / sizeof((rows)[0]) \
    }
extern const struct topic *const topics[]; /* ends with NULL */

int command_run(const struct command *c, struct cell *cell, const struct arguments *a);

/* Iterates over the commands of all topics, from NULL to NULL. */
const struct command *command_next(const struct command *c);

/* The command that these words begin with, or NULL; how many of them name it. */
const struct command *command_find(int argc, char **argv, int *ret_words);
/* Also searches `extra`, which may be NULL. A name in both means the extra one if it stands alone.
 */
const struct command *command_find_with(const struct topic *extra, int argc, char **argv,
                                        int *ret_words);
/* The name that was likely meant, or NULL. */
const char *command_nearest(const char *word);

/* How many letters must be put, removed, replaced or swapped with the next to make the one
 * word of the other; much, if one is longer than any command. */
size_t command_distance(const char *a, const char *b);

#endif
