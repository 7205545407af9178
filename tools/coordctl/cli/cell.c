/* cell.c - see cell.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/cell.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/src/api/cause.h"
#include "libcoord/src/io/first_get.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/reader.h"
#include "tools/common/standing.h"
#include "tools/common/text.h"
#include "tools/common/unreadable.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/expiry.h"
#include "tools/coordctl/cli/signals.h"

/* Ending a session is a courtesy: without an answer it ends with its lease. */
enum { CLOSE_MS_MAX = 2000 };

/* So long we ask each server how it is, when the cell gave no answer. */
enum { LOOK_MS_MAX = 500, DETAIL_BYTES = 256 };

/* While connections are refused: a status request waits for no server to start. */
enum { CONNECT_MS_MAX = 2000 };

/* To learn the name of the servers' default cell, which may be down. */
enum { FIRST_CELL_MS_MAX = 2000 };

/* So long nothing is said to a person who waits for the cell. */
enum { SILENT_S = 2 };

void cell_init(struct cell *cell, const struct arguments *a)
{
    *cell = (struct cell){
        .endpoints = a->endpoints, .deadline_ms = a->deadline_ms, .ttl_ms = a->ttl_ms};
    atomic_init(&cell->session_lost, false);
    atomic_init(&cell->lock_taken, false);
    cell->default_name = a->cell != NULL ? a->cell : "";
    cell_choose(cell, "/");
}

void cell_choose(struct cell *cell, const char *path)
{
    if (paths_cell(path, cell->name) == NULL)
        snprintf(cell->name, sizeof(cell->name), "%s", cell->default_name);
}

bool cell_is_default(struct cell *cell)
{
    if (strcmp(cell->name, cell->default_name) == 0 || cell->default_name[0] != '\0')
        return strcmp(cell->name, cell->default_name) == 0;
    if (cell->plain == PLAIN_UNKNOWN) {
        coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
        coord_client *first = NULL;
        options.connect_timeout_ms = FIRST_CELL_MS_MAX;
        options.cell = "";
        bool same = coord_client_open(cell->endpoints, &options, &first) == COORD_OK &&
                    strcmp(coord_client_cell(first), cell->name) == 0;
        cell->plain = same ? PLAIN_HERE : PLAIN_ELSEWHERE;
        coord_client_close(first);
    }
    return cell->plain == PLAIN_HERE;
}

const char *cell_spell(struct cell *cell, const char *path)
{
    if (cell_is_default(cell))
        return path;
    free(cell->spelled);
    char *prefix = memory_join("/ls/", cell->name, "");
    cell->spelled = memory_join(prefix, strcmp(path, "/") == 0 ? "" : path, "");
    free(prefix);
    return cell->spelled;
}

void cell_end_session_within(struct cell *cell, int64_t patience_ms)
{
    if (cell->session != NULL)
        (void)coord_session_close(cell->session,
                                  atomic_load(&cell->session_lost) ? 0 : patience_ms);
    cell->session = NULL;
    cell->is_sessionless = false;
    atomic_store(&cell->session_lost, false);
}

void cell_end_session(struct cell *cell)
{
    cell_end_session_within(cell,
                            cell->deadline_ms < CLOSE_MS_MAX ? cell->deadline_ms : CLOSE_MS_MAX);
}

void cell_release(struct cell *cell)
{
    free(cell->spelled);
    cell->spelled = NULL;
    cell_end_session(cell);
    coord_client_close(cell->client);
    cell->client = NULL;
}

int cell_exit_code(coord_error error)
{
    switch (error) {
    case COORD_OK:
        return EXIT_DONE;
    case COORD_ERR_INVALID:
        return EXIT_USAGE;
    case COORD_ERR_UNAVAILABLE:
    case COORD_ERR_TIMEOUT:
    case COORD_ERR_JEOPARDY:
    case COORD_ERR_MAYBE_APPLIED:
        return EXIT_UNREACHABLE;
    default:
        return EXIT_REFUSED;
    }
}

/* The library and the servers name their own arguments: whoever types a command knows
 * others. What is said of the path is said of the subject. */
static const char *in_our_words(const char *subject, const char *detail, const char **ret_argument)
{
    static const struct {
        const char *theirs, *ours;
    } words[] = {
        {"path: ", ""},
        {"content_generation: ", "--if-gen: "},
        {"options: if_sequencer: ", "--if-seq: "},
        {"known_revision: ", "--from: "},
        {"to: ", "--to: "},
    };
    *ret_argument = "";
    for (size_t i = subject[0] == '\0' ? 1 : 0; i < sizeof(words) / sizeof(words[0]); i++) {
        size_t length = strlen(words[i].theirs);
        if (strncmp(detail, words[i].theirs, length) != 0)
            continue;
        *ret_argument = words[i].ours;
        return detail + length;
    }
    return detail;
}

static void print_reason(const char *subject, const char *text, const char *detail)
{
    const char *argument;
    detail = in_our_words(subject, detail, &argument);
    const char *colon = subject[0] != '\0' ? ": " : "";
    if (strstr(text, detail) != NULL) /* the detail adds nothing */
        text_message("%s%s%s", subject, colon, text);
    else if (strstr(detail, text) != NULL)
        text_message("%s%s%s%s", subject, colon, argument, detail);
    else
        text_message("%s%s%s (%s%s)", subject, colon, text, argument, detail);
}

/* Why the cell gave no answer, as far as its servers tell. If none was ever reached, that
 * was said. */
static void print_standing(const struct cell *cell)
{
    char standing[STANDING_BYTES];
    coord_status *status;
    if (cell->client == NULL)
        return;
    if (coord_status_get(cell->client, LOOK_MS_MAX, &status) != COORD_OK) {
        text_message("no server answered a status request within %d ms", LOOK_MS_MAX);
        return;
    }
    standing_text(status, standing);
    text_message("%s", standing);
    coord_status_free(status);
}

int cell_refused_with(const struct cell *cell, const char *subject, coord_error error,
                      const char *detail)
{
    int code = cell_exit_code(error);
    if (error == COORD_ERR_PERMISSION && strstr(detail, coord_error_text(error)) == NULL)
        text_message("%s%s%s: %s", subject, subject[0] != '\0' ? ": " : "", coord_error_text(error),
                     detail);
    else if (error == COORD_ERR_UNAVAILABLE && cell->client == NULL &&
             (detail_cause() & CAUSE_CERTIFICATE) != 0)
        print_reason(subject, "cannot connect to the cell", detail);
    else
        print_reason(subject, coord_error_text(error), detail);
    if (code == EXIT_UNREACHABLE)
        print_standing(cell);
    return code;
}

int cell_refused(const struct cell *cell, const char *subject, coord_error error)
{
    return cell_refused_with(cell, subject, error, coord_error_detail());
}

int cell_refused_write(const struct cell *cell, const char *subject, const char *path,
                       coord_error error)
{
    char detail[DETAIL_BYTES];
    coord_stat stat;
    snprintf(detail, sizeof(detail), "%s", coord_error_detail());
    if (error == COORD_ERR_BAD_GENERATION && path != NULL &&
        coord_stat_get(cell->session, path, cell->deadline_ms, &stat) == COORD_OK)
        snprintf(detail, sizeof(detail), "it is %" PRIu64 " now", stat.content_generation);
    return cell_refused_with(cell, subject, error, detail);
}

static coord_error open_client(struct cell *cell, int64_t connect_ms)
{
    if (cell->client != NULL)
        return COORD_OK;
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    options.connect_timeout_ms = connect_ms;
    options.cell = cell->name;
    options.flags = cell->is_short_lived ? COORD_CLIENT_SHORT_LIVED : 0;
    coord_error error =
        client_open_to_get(cell->endpoints, &options, cell->first_get, &cell->client);
    if (error == COORD_ERR_UNAVAILABLE && connect_ms < cell->deadline_ms &&
        (detail_cause() & CAUSE_NO_ANSWER) != 0) { /* it may be far away */
        options.connect_timeout_ms = cell->deadline_ms - connect_ms;
        error = client_open_to_get(cell->endpoints, &options, cell->first_get, &cell->client);
    }
    if (error == COORD_OK)
        expiry_warn_of_own();
    return error;
}

int cell_need_client_within(struct cell *cell, int64_t connect_ms)
{
    coord_error error = open_client(cell, connect_ms);
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, "", error);
}

int cell_need_client(struct cell *cell)
{
    return cell_need_client_within(cell, cell->deadline_ms);
}

int cell_ask_all(struct cell *cell, coord_status **ret)
{
    int64_t connect_ms = cell->deadline_ms < CONNECT_MS_MAX ? cell->deadline_ms : CONNECT_MS_MAX;
    int code = cell_need_client_within(cell, connect_ms);
    if (code != EXIT_DONE)
        return code;
    coord_error error = coord_status_get(cell->client, cell->deadline_ms, ret);
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, "", error);
}

static void session_changed(void *context, coord_session *session, coord_session_state state)
{
    (void)session;
    struct cell *cell = context;
    if (state == COORD_SESSION_EXPIRED) {
        atomic_store(&cell->session_lost, true);
        signals_wake();
    }
}

static void lock_taken(void *context, coord_session *session, const coord_loss *loss)
{
    (void)session;
    (void)loss;
    struct cell *cell = context;
    atomic_store(&cell->lock_taken, true);
    signals_wake();
}

static coord_error open_session(struct cell *cell)
{
    if (cell->is_sessionless)
        cell_end_session(cell);
    coord_error error = open_client(cell, cell->deadline_ms);
    if (error != COORD_OK || cell->session != NULL)
        return error;
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.ttl_ms = (uint32_t)cell->ttl_ms;
    options.deadline_ms = cell->deadline_ms;
    options.callback = session_changed;
    options.context = cell;
    options.on_loss = lock_taken;
    options.flags = cell->witnessed ? COORD_WITNESS | COORD_IGNORE_SUBPROCESSES : 0;
    error = coord_session_open(cell->client, &options, &cell->session);
    if (error != COORD_ERR_UNSUPPORTED || !cell->witnessed)
        return error;
    options.flags = 0; /* no pidfd, no /proc or no further process: the lease decides */
    return coord_session_open(cell->client, &options, &cell->session);
}

coord_error cell_try_session(struct cell *cell)
{
    return open_session(cell);
}

/* An address may be wrong, or the cell about to start: we cannot know, but a person may. */
struct patience {
    pthread_t thread;
    sem_t over;
    const char *endpoints;
};

static void *say_what_we_wait_for(void *context)
{
    struct patience *p = context;
    struct timespec until;
    int result;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += SILENT_S;
    do
        result = sem_timedwait(&p->over, &until);
    while (result != 0 && errno == EINTR);
    if (result == 0)
        return NULL;
    text_message("still waiting for an answer from %s", p->endpoints);
    return NULL;
}

static bool patience_begins(struct patience *p, const struct cell *cell)
{
    p->endpoints = cell->endpoints;
    return isatty(STDERR_FILENO) && sem_init(&p->over, 0, 0) == 0 &&
           pthread_create(&p->thread, NULL, say_what_we_wait_for, p) == 0;
}

static void patience_ends(struct patience *p)
{
    sem_post(&p->over);
    pthread_join(p->thread, NULL);
    sem_destroy(&p->over);
}

enum need { NEED_SESSION, NEED_SESSION_OR_NONE, NEED_READER };

/* A Byzantine cell serves only sessions. */
static coord_error open_reader(struct cell *cell)
{
    coord_error error = open_client(cell, cell->deadline_ms);
    if (error != COORD_OK || cell->session != NULL)
        return error;
    cell->is_sessionless = coord_sessionless_open(cell->client, &cell->session) == COORD_OK;
    return cell->is_sessionless ? COORD_OK : open_session(cell);
}

/* To find the cell and a leader may take until the deadline. Who is told to end meanwhile
 * has nothing yet; the session, if there is one, ends with its lease. */
static int need_session(struct cell *cell, enum need need, int told_to_end)
{
    if (cell->in_shell)
        return EXIT_DONE;
    cell->is_short_lived = told_to_end != EXIT_DONE; /* else it runs until it is told to end */
    signals_end_with(told_to_end);
    struct patience patience;
    bool begun = patience_begins(&patience, cell);
    coord_error error = need == NEED_READER ? open_reader(cell) : open_session(cell);
    if (error == COORD_ERR_QUOTA && need == NEED_SESSION_OR_NONE)
        error = reader_open(cell->client, cell->deadline_ms, &cell->session);
    int code = error == COORD_OK ? EXIT_DONE : cell_refused(cell, "", error);
    if (begun)
        patience_ends(&patience);
    signals_end_no_more();
    return code;
}

int cell_need_session(struct cell *cell)
{
    return need_session(cell, NEED_SESSION, EXIT_NOT_ACQUIRED);
}

int cell_need_second(struct cell *cell, const char *path, struct cell *other, struct cell **ret)
{
    *other = (struct cell){.endpoints = cell->endpoints,
                           .default_name = cell->default_name,
                           .deadline_ms = cell->deadline_ms,
                           .ttl_ms = cell->ttl_ms};
    *ret = cell;
    cell_choose(other, path);
    int code = cell_need_reader(cell);
    if (code != EXIT_DONE || strcmp(other->name, cell->name) == 0)
        return code;
    code = cell_need_client(other);
    if (code != EXIT_DONE ||
        strcmp(coord_client_cell(other->client), coord_client_cell(cell->client)) == 0)
        return code;
    *ret = other;
    return cell_need_reader(other);
}

int cell_need_reader(struct cell *cell)
{
    return need_session(cell, NEED_READER, EXIT_NOT_ACQUIRED);
}

int cell_need_reader_to_get(struct cell *cell, const char *path, coord_freshness freshness)
{
    const struct first_get get = {paths_inside(path), freshness};
    cell->first_get = &get;
    int code = cell_need_reader(cell);
    cell->first_get = NULL;
    return code;
}

int cell_need_session_or_none(struct cell *cell)
{
    return need_session(cell, NEED_SESSION_OR_NONE, EXIT_NOT_ACQUIRED);
}

int cell_need_session_to_follow(struct cell *cell)
{
    return need_session(cell, NEED_SESSION, EXIT_DONE);
}

int cell_need_holding_session(struct cell *cell, bool witnessed)
{
    cell->witnessed = witnessed;
    return need_session(cell, NEED_SESSION, EXIT_NOT_ACQUIRED);
}

int unreadable_finish(struct tree *nodes, int code)
{
    struct problem why;
    if (!unreadable_check(nodes, "/", &why)) {
        text_message("%s; unreadable subtrees skipped: %zu", why.text, tree_hidden(nodes));
        code = code == EXIT_DONE ? EXIT_REFUSED : code;
    }
    tree_release(nodes);
    return code;
}
