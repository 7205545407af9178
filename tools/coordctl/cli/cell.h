/* cell.h - the way to the cell: the client and its one session, opened when
 * first needed; and how its errors become messages and exit codes. */
#ifndef COORDCTL_CLI_CELL_H
#define COORDCTL_CLI_CELL_H

#include <coord/coord.h>
#include <stdatomic.h>

#include "tools/common/paths.h"
#include "tools/coordctl/cli/arguments.h"

struct cell {
    const char *endpoints;
    const char *default_name;         /* borrowed; the cell of plain paths. "": the default */
    char name[PATHS_CELL_NAME_BYTES]; /* of this one; likewise */
    int64_t deadline_ms;
    int64_t ttl_ms;
    coord_client *client;              /* owned; NULL until needed */
    coord_session *session;            /* owned; NULL until needed */
    bool in_shell;                     /* the session outlives the command */
    bool is_short_lived;               /* the client is opened with COORD_CLIENT_SHORT_LIVED */
    bool is_sessionless;               /* `session` is of coord_sessionless_open */
    const struct first_get *first_get; /* borrowed; set only within cell_need_reader_to_get */
    bool witnessed; /* the session is to have a witness, if the system allows it */
    enum { PLAIN_UNKNOWN, PLAIN_HERE, PLAIN_ELSEWHERE } plain; /* see cell_is_default */
    char *spelled; /* owned; the last result of cell_spell */
    /* Set by the library's thread, which then wakes signals_wait. */
    atomic_bool session_lost;
    atomic_bool lock_taken; /* by force; we have one lock at most */
};

void cell_init(struct cell *cell, const struct arguments *a);
/* Before it connects: makes it the cell that the path names, or the default one. */
void cell_choose(struct cell *cell, const char *path);
/* Whether plain paths lead to this connected cell. The first call may ask a server. */
bool cell_is_default(struct cell *cell);
/* Spells a path that the cell has sent so that the next command finds the same node: with /ls/NAME
 * unless this is the default cell. The result is valid until the next call. */
const char *cell_spell(struct cell *cell, const char *path);
/* Opens a reader in `cell`, and sets *ret to the cell of `path`: `cell` itself, or `other`, with a
 * reader as well. The caller releases `other` in any case. */
int cell_need_second(struct cell *cell, const char *path, struct cell *other, struct cell **ret);
/* Ends the session at the servers too, so that nothing of it lingers. */
void cell_release(struct cell *cell);

/* EXIT_DONE, or they have said why not and the code is the command's. */
int cell_need_client(struct cell *cell);
/* Gives up after connect_ms, unless a server is silent: then at the deadline. */
int cell_need_client_within(struct cell *cell, int64_t connect_ms);
/* Connects, and asks every server for its status. */
int cell_ask_all(struct cell *cell, coord_status **ret);
/* For a command that only reads: cell->session is then no session in the cell, which would cost two
 * log entries. A later cell_need_session replaces it. */
int cell_need_reader(struct cell *cell);
/* The same, for a command whose first call is a get of `path`. A new client sends that ahead. */
int cell_need_reader_to_get(struct cell *cell, const char *path, coord_freshness freshness);
int cell_need_session(struct cell *cell);
/* The same, or a handle of coord_sessionless_open if the principal may have no more sessions. */
int cell_need_session_or_none(struct cell *cell);
/* As cell_need_session, for what goes on until it is told to end, and is done then. */
int cell_need_session_to_follow(struct cell *cell);
/* The same, for a lock. */
int cell_need_holding_session(struct cell *cell, bool witnessed);
/* Opens a session if there is none, and prints no error. */
coord_error cell_try_session(struct cell *cell);
/* Closes the session, so that a new one can be opened. */
void cell_end_session(struct cell *cell);
/* The same, but it waits so long for the cell to confirm the end. */
void cell_end_session_within(struct cell *cell, int64_t patience_ms);

/* Say on standard error what went wrong with `subject` (a path, say); the exit
 * code that the error means. */
int cell_refused(const struct cell *cell, const char *subject, coord_error error);
/* The same, with the detail that the library gave to another thread. */
int cell_refused_with(const struct cell *cell, const char *subject, coord_error error,
                      const char *detail);
/* The same, of a write at `path` that may have missed the present generation, which is told
 * then. */
int cell_refused_write(const struct cell *cell, const char *subject, const char *path,
                       coord_error error);
/* The same without saying it. */
int cell_exit_code(coord_error error);

struct tree;
/* Prints a message unless nothing is hidden (unreadable.h), and releases the tree. Returns `code`,
 * or a failure in place of a success. */
int unreadable_finish(struct tree *nodes, int code);

#endif
