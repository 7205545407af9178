/* cell_command.c - see cell_command.h. The wanted state is stored in the directory first, so it
 * also holds for a server that starts later. */
#define _GNU_SOURCE
#include "coordd/admin/cell_command.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/host/exit_codes.h"
#include "coordd/host/host.h"
#include "coordd/os/clock.h"
#include "coordd/os/say.h"
#include "coordd/storage/positions_file.h"
#include "coordd/storage/reserve.h"
#include "libcoord/base/units.h"

enum { LOOK_MS = 20, TIMEOUT_MS_DEFAULT = 30 * 1000, TIMEOUT_MS_MAX = 3600 * 1000 };

enum err cell_command_parse(int argc, char **argv, struct cell_command *c, char *why)
{
    static const char *const verbs[] = {
        [CELL_RUN] = "start", [CELL_STOP] = "stop", [CELL_REMOVE] = "remove"};
    char verb[SETTING_TEXT_BYTES_MAX] = "";
    const struct setting rows[] = {
        {.key = "ACTION", .kind = SETTING_OPERAND, .value = verb},
        {.key = "dir", .kind = SETTING_PATH, .value = c->dir},
        {"timeout", SETTING_DURATION, false, &c->timeout_ms, 100, TIMEOUT_MS_MAX},
    };
    *c = (struct cell_command){.timeout_ms = TIMEOUT_MS_DEFAULT};
    if (settings_take_arguments(rows, sizeof rows / sizeof rows[0], argc, argv, why) != ERR_OK)
        return ERR_INVALID;
    for (; c->wish <= CELL_REMOVE; c->wish++)
        if (strcmp(verb, verbs[c->wish]) == 0)
            return c->dir[0] != '\0' ? ERR_OK : settings_refuse(why, "--dir is missing");
    return settings_refuse(why, "cell: expected start, stop or remove, not '%.64s'", verb);
}

static int fail_to_write(const char *dir)
{
    return say_error(errno == EACCES ? COORDD_EXIT_DENIED : COORDD_EXIT_DISK,
                     "cannot change %s: %s", dir, strerror(errno));
}

static int ask_server(const struct cell_command *c)
{
    char answer[CELL_FILE_BYTES] = "";
    int64_t until_ns = clock_now_ns() + ms_to_ns((uint32_t)c->timeout_ms);
    if (!cell_file_write(c->dir, CELL_FILE_REQUEST, ""))
        return fail_to_write(c->dir);
    while (answer[0] == '\0' && clock_now_ns() < until_ns) {
        (void)poll(NULL, 0, LOOK_MS);
        (void)cell_file_read(c->dir, CELL_FILE_REQUEST, answer);
    }
    (void)cell_file_delete(c->dir, CELL_FILE_REQUEST);
    if (answer[0] == '\0')
        return say_error(COORDD_EXIT_NO_CELL,
                         "no server with several --dir or a cells_dir has answered for %s; the "
                         "cell %s when its server is next started",
                         c->dir, c->wish == CELL_RUN ? "runs" : "stays stopped");
    int status = (int)strtol(answer, NULL, 10);
    return status == COORDD_EXIT_OK
               ? status
               : say_error(status, "the cell in %s is down: %s", c->dir, host_fault_text(status));
}

static int start(const struct cell_command *c)
{
    if (!cell_file_delete(c->dir, CELL_FILE_REMOVED) ||
        !cell_file_delete(c->dir, CELL_FILE_STOPPED))
        return fail_to_write(c->dir);
    return ask_server(c);
}

/* Stops the cell, and waits for an answer if a server may be running it. A free lock does not rule
 * that out, because a seat without a member runs without the directory's lock. */
static int stop(const struct cell_command *c)
{
    bool is_seat = cell_wish_of(c->dir) == CELL_RUN && !cell_file_exists(c->dir, CELL_FILE_MEMBER);
    if (!cell_file_write(c->dir, CELL_FILE_STOPPED, ""))
        return fail_to_write(c->dir);
    return is_seat || cell_is_locked(c->dir) ? ask_server(c) : COORDD_EXIT_OK;
}

/* Moves the member's files into a new subfolder. The directory itself stays with its settings and
 * certificates, because it may be a mount point. log.db goes first, so that an interruption leaves
 * nothing that could be served. */
static int set_aside(const char *dir)
{
    static const char *const files[] = {CELL_FILE_MEMBER, "log.db-wal", "state.db", "state.db-wal",
                                        POSITIONS_FILE};
    struct cell_path kept = cell_file_path(dir, "before-removal.XXXXXX");
    if (cell_is_locked(dir))
        return say_error(COORDD_EXIT_LOCKED,
                         "the cell is stopped, but after its fault the server keeps %s open; "
                         "use another directory, or restart the server and repeat this command",
                         dir);
    if (mkdtemp(kept.text) == NULL)
        return fail_to_write(dir);
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        const struct cell_path to = cell_file_path(kept.text, files[i]);
        if (rename(cell_file_path(dir, files[i]).text, to.text) != 0 && errno != ENOENT)
            return fail_to_write(dir);
    }
    if (rmdir(kept.text) != 0)
        say("The member's files are in %s.", kept.text);
    return cell_file_delete(dir, RESERVE_FILE) && cell_file_write(dir, CELL_FILE_REMOVED, "") &&
                   cell_file_delete(dir, CELL_FILE_STOPPED)
               ? COORDD_EXIT_OK
               : fail_to_write(dir);
}

int cell_command_run(const struct cell_command *c)
{
    static const char *const outcomes[] = {
        [CELL_RUN] = "started", [CELL_STOP] = "stopped", [CELL_REMOVE] = "removed"};
    if (access(c->dir, F_OK) != 0 && errno == ENOENT)
        return say_error(COORDD_EXIT_NOT_INITIALISED, "%s does not exist", c->dir);
    int status = c->wish == CELL_RUN ? start(c) : stop(c);
    if (status == COORDD_EXIT_OK && c->wish == CELL_REMOVE)
        status = set_aside(c->dir);
    if (status == COORDD_EXIT_OK)
        say("The cell in %s is %s.", c->dir, outcomes[c->wish]);
    return status;
}
