/* command.h - what every command is, and what it may end with. */
#ifndef COORDCTL_CLI_COMMAND_H
#define COORDCTL_CLI_COMMAND_H

#include "tools/coordctl/cli/arguments.h"
#include "tools/coordctl/cli/cell.h"

/* Part of the interface: scripts go by them. Otherwise a child's own code. */
enum exit_code {
    EXIT_DONE = 0,
    EXIT_REFUSED = 1,
    EXIT_USAGE = 2,
    EXIT_UNREACHABLE = 69,  /* the cell gave no answer in time */
    EXIT_NOT_SERVING = 70,  /* status: servers answer, but nobody leads */
    EXIT_NOT_ACQUIRED = 75, /* the lock or leadership was not to be had */
    EXIT_LOST = 76,         /* it was lost while we ran */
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
    unsigned shell; /* SHELL_ flags */
    int (*run)(struct cell *cell, const struct arguments *a);
};

struct topic {
    const char *title; /* the overview appends " commands:" */
    const struct command *rows;
    size_t count;
};
extern const struct topic *const topics[]; /* ends with NULL */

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

int node_get(struct cell *cell, const struct arguments *a);
int node_stat(struct cell *cell, const struct arguments *a);
int node_list(struct cell *cell, const struct arguments *a);
int node_put(struct cell *cell, const struct arguments *a);
int node_create(struct cell *cell, const struct arguments *a);
int node_make_directory(struct cell *cell, const struct arguments *a);
int node_remove(struct cell *cell, const struct arguments *a);
int node_tree(struct cell *cell, const struct arguments *a);
int backup_save(struct cell *cell, const struct arguments *a);
int certs_new(struct cell *cell, const struct arguments *a);
int certs_user(struct cell *cell, const struct arguments *a);
int certs_member(struct cell *cell, const struct arguments *a);
int certs_renew(struct cell *cell, const struct arguments *a);
int certs_revoke(struct cell *cell, const struct arguments *a);
int certs_show(struct cell *cell, const struct arguments *a);
int txn_run(struct cell *cell, const struct arguments *a);
int watch_node(struct cell *cell, const struct arguments *a);
int lock_hold(struct cell *cell, const struct arguments *a);
int lock_elect(struct cell *cell, const struct arguments *a);
int force_unlock(struct cell *cell, const struct arguments *a);
int force_resign(struct cell *cell, const struct arguments *a);
int force_session_kill(struct cell *cell, const struct arguments *a);
int force_step_down(struct cell *cell, const struct arguments *a);
int member_show(struct cell *cell, const struct arguments *a);
int member_add(struct cell *cell, const struct arguments *a);
int member_replace(struct cell *cell, const struct arguments *a);
int member_promote(struct cell *cell, const struct arguments *a);
int member_demote(struct cell *cell, const struct arguments *a);
int member_remove(struct cell *cell, const struct arguments *a);
int member_move(struct cell *cell, const struct arguments *a);
int member_cancel(struct cell *cell, const struct arguments *a);
int member_set(struct cell *cell, const struct arguments *a);
int member_auto(struct cell *cell, const struct arguments *a);
int acl_set(struct cell *cell, const struct arguments *a);
int acl_get(struct cell *cell, const struct arguments *a);
int acl_list(struct cell *cell, const struct arguments *a);
int quota_set(struct cell *cell, const struct arguments *a);
int quota_get(struct cell *cell, const struct arguments *a);
int quota_list(struct cell *cell, const struct arguments *a);
int quota_remove(struct cell *cell, const struct arguments *a);
int level_hold(struct cell *cell, const struct arguments *a);
int level_raise(struct cell *cell, const struct arguments *a);
int level_show(struct cell *cell, const struct arguments *a);
int leader_show(struct cell *cell, const struct arguments *a);
int locks_show(struct cell *cell, const struct arguments *a);
int locks_tree(struct cell *cell, const struct arguments *a);
int locks_check(struct cell *cell, const struct arguments *a);
int locks_sessions(struct cell *cell, const struct arguments *a);
int status_show(struct cell *cell, const struct arguments *a);
int status_hash(struct cell *cell, const struct arguments *a);

#endif
