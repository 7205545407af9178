/* inner.h - the state of the shell, shared by the files of this folder.
 *
 * The main thread does all the work; the library's callbacks only store a result and wake it.
 * Functions that return int return an exit code, and have printed the reason for a failure. */
#ifndef COORDCTL_SHELL_INNER_H
#define COORDCTL_SHELL_INNER_H

#include <pthread.h>
#include <stdatomic.h>

#include "tools/coordctl/shell/process.h"
#include "tools/coordctl/shell/statement.h"

enum {
    SHELL_JOBS_MAX = 64,              /* one more is refused */
    SHELL_INPUT_BYTES_MAX = 20 << 20, /* a longer line or here-document is refused */
    SHELL_NAME_BYTES = 256,
    SHELL_OTHERS_MAX = 31, /* cells beside the shell's own; one more is refused */
};

#define COLOUR_RED   "\033[1;31m"
#define COLOUR_GREEN "\033[32m"
#define COLOUR_BLUE  "\033[1;34m"
#define COLOUR_OFF   "\033[0m"

/* The results of the calls in the background. */
struct link_news {
    bool opening, naming;
    coord_session *opened; /* owned, until the main thread takes it */
    coord_error error;     /* of the last attempt to open a session */
    char detail[4 * SHELL_NAME_BYTES];
    char cell_name[SHELL_NAME_BYTES];
};

struct shell_link {
    pthread_mutex_t mutex; /* guards `news` */
    struct link_news news;
    int64_t retry_ms; /* no call starts by itself before this time */
    bool has_expired, said_failure, said_jeopardy;
    atomic_bool stopped_in_jeopardy; /* by jobs_on_jeopardy */
};

struct shell {
    struct cell cell; /* first: built-in commands find the shell through it */
    struct arguments defaults;
    char *directory, *previous; /* owned */
    bool interactive, colours;
    bool needs_input;      /* an empty script is a usage error */
    struct editor *editor; /* owned; NULL in a script */
    struct script *script; /* owned; NULL on a terminal */
    int wake_fd;
    struct shell_link link;
    struct cell *others[SHELL_OTHERS_MAX]; /* owned */
    size_t others_count;
    struct held *held; /* owned; a list, bounded by the cell's limit for a session */
    size_t held_count;
    struct job *jobs[SHELL_JOBS_MAX]; /* owned; a job's number is its index plus 1 */
    bool exits;
    int failure; /* in a script: the code of a loss or a failed job, which stops it */
};

/* ---- shell.c ---- */

/* Whether the current command must end. */
bool shell_is_cancelled(const struct shell *sh);
/* Stops a script. */
void shell_fail(struct shell *sh, int code);
/* Prints a message above the prompt, in red. */
void shell_alarm(struct shell *sh, const char *subject, const char *text);
/* Waits for news, at most timeout_ms (-1: no limit), and reports it; `with_jobs` includes the
 * output of jobs. Returns whether `fd` (-1: none) is readable. */
bool shell_wait(struct shell *sh, int fd, int64_t timeout_ms, bool with_jobs);
/* Forwards signals, and terminates the child if the script fails. coordctl stops its own programs;
 * sh does not, so with `is_sh` its descendants get the signals too. */
int shell_wait_for_child(struct shell *sh, pid_t pid, bool is_sh);
/* Waits until a script certainly holds its locks. False if it must stop. */
bool shell_may_continue(struct shell *sh);
/* The next line, which the caller frees; NULL at the end or if cancelled. */
char *shell_read(struct shell *sh, bool continues);

/* ---- link.c ---- */

int link_open(struct shell *sh);
/* Reports losses and changes of the session. On a terminal, replaces an expired session. */
void link_update(struct shell *sh);
int link_need_session(struct shell *sh, int64_t deadline_ms);
struct link_news link_news(struct shell *sh);
/* The options of a session of this shell. */
coord_session_options link_session_options(struct shell *sh, int64_t deadline_ms);
/* Whether the session in the shell's own cell is safe. */
bool link_is_safe(const struct shell *sh);
const char *link_state(const struct shell *sh);
void link_close(struct shell *sh);

/* ---- others.c ---- */

/* Sets *ret to the cell of the path, which may be NULL. Opens no session. */
int others_find(struct shell *sh, const char *path, int64_t deadline_ms, struct cell **ret);
/* For the shell's own cell or another. */
int others_need_session(struct shell *sh, struct cell *cell, int64_t deadline_ms);
/* The cell that others_find has given for this path, or the shell's own. NULL: it is neither. */
struct cell *others_known(struct shell *sh, const char *path);
void others_close(struct shell *sh);

/* ---- held.c ---- */

/* A lock, or with --value the leadership of an election. */
int held_acquire(struct shell *sh, struct cell *cell, const struct arguments *a);
bool held_has(struct shell *sh, const char *path);
/* A NULL path means the only lock. */
int held_release(struct shell *sh, const char *path);
void held_report_losses(struct shell *sh, const struct cell *cell, bool expired);
/* The sessions of all its locks are safe. */
bool held_are_safe(const struct shell *sh);
void held_release_all(struct shell *sh);

/* ---- jobs.c ---- */

struct pollfd;
/* Starts a child process, or a watch if `launch` is NULL. A job takes *s and sets it to NULL. */
int jobs_start(struct shell *sh, struct statement **s, struct launch *launch);
/* Fills SHELL_JOBS_MAX entries. */
void jobs_poll(const struct shell *sh, struct pollfd *fds);
void jobs_report(struct shell *sh);
/* Closes the watches; jobs_report opens them again in the next session. */
void jobs_suspend(struct shell *sh);
void jobs_list(const struct shell *sh);
/* If a script has a running process that it started under a lock, sends TERM to all its jobs and
 * returns true. For any thread: the main one may be waiting in an unlock, which nothing cancels. */
bool jobs_on_jeopardy(struct shell *sh);
/* Fails a script in jeopardy if a process that it started under a lock is running. Once a script
 * has failed, signals all its processes. Does not wait. */
void jobs_supervise(struct shell *sh);
/* Tells a person which processes go on although the shell's locks may be lost. */
void jobs_warn(const struct shell *sh);
void jobs_stop(struct shell *sh, size_t index);
void jobs_stop_all(struct shell *sh);

/* ---- streams.c ---- */

struct streams {
    int saved[2]; /* the original standard input and output; -1: not redirected */
    int capture;  /* the output for the pager, or -1 */
    pid_t filter; /* or -1 */
};
/* Redirects the shell's own descriptors. streams_end follows in any case. */
int streams_begin(struct shell *sh, const struct statement *s, struct streams *ret);
int streams_end(struct shell *sh, struct streams *streams, int code);
/* Skips the pasted here-document of a refused line, so that no line of it runs as a command. */
void streams_skip(struct shell *sh, const char *refused);

/* ---- execute.c, builtins.c ---- */

int execute_line(struct shell *sh, const char *line);
extern const struct topic shell_builtins;

/* ---- script.c ---- */

int script_open(struct shell *sh);
char *script_read(struct shell *sh);
bool script_uses_stdin(const struct shell *sh);
/* Names the line of a failure, and returns the shell's exit code. */
int script_close(struct shell *sh, int code);

/* ---- editor.c ---- */

int editor_open(struct shell *sh);
char *editor_read(struct editor *e, bool continues);
/* Erases the prompt before other output; it returns by itself. Accepts NULL. */
void editor_hide(struct editor *e);
/* Whether typed or pasted text waits to be read. Accepts NULL. */
bool editor_has_input(const struct editor *e);
/* Drops the rest of a bracketed paste. */
void editor_drop_pasted(struct editor *e);
/* Restores the terminal's own modes until the next prompt, for a command that may read it. Accepts
 * NULL. */
void editor_lend_terminal(struct editor *e);
void editor_close(struct editor *e);

#endif
