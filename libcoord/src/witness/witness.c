/* witness.c - the witness process (witness.h). It has no connection until it has to report. */
#define _GNU_SOURCE
#include "libcoord/src/witness/witness.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "libcoord/src/guard/descendants.h"
#include "libcoord/src/guard/process.h"
#include "libcoord/src/ops/ops.h"
#include "libcoord/src/witness/orphans.h"

enum {
    NOTES_BYTES = 256,
    PAUSE_MS_MIN = 10, /* between two attempts; it doubles */
    PAUSE_MS_MAX = 500,
    GUARDIANS_MAX = 256, /* further ones are not watched */
};

enum text_part { ENDPOINTS, TLS_FOLDER, SERVER_NAME, CELL_NAME, ORIGIN, TEXT_PARTS };

struct watcher {
    int pipe, holder;
    struct witness_brief brief;
    char text[WITNESS_TEXT_BYTES_MAX + TEXT_PARTS]; /* the spare NULs end any missing part */
    int64_t commands_count;                         /* commands that may be alive */
    bool pipe_is_closed;
    char endpoints[PIPE_BUF + 1]; /* from the last WITNESS_ENDPOINTS note, or "" */
    char note[PIPE_BUF + 1];      /* the note that is being read */
    size_t note_length;
    struct {
        pid_t pid;
        int fd; /* a pidfd; -1 if it was gone already */
    } guardians[GUARDIANS_MAX];
    size_t guardians_count;
};

static const char *text_of(const struct watcher *w, enum text_part part)
{
    const char *at = w->text;
    for (int i = 0; i < (int)part; i++)
        at += strlen(at) + 1;
    return at;
}

/* A series of attempts with growing pauses, which ends after one lease. */
struct retry {
    int64_t until_ns, pause_ms;
};

static struct retry retry_for_a_lease(const struct watcher *w)
{
    return (struct retry){deadline_of(w->brief.ttl_ms), PAUSE_MS_MIN};
}

/* Pauses before the next attempt. Returns false if the time is up. */
static bool retry_pause(struct retry *r)
{
    (void)poll(NULL, 0, (int)r->pause_ms);
    r->pause_ms = ns_min(2 * r->pause_ms, PAUSE_MS_MAX);
    return now_ns() < r->until_ns;
}

/* ---- waiting ---- */

/* Reads a part of the brief. Returns false if the holder dies or closes the pipe first. */
static bool read_exactly(const struct watcher *w, void *out, size_t length)
{
    for (uint8_t *at = out; length > 0;) {
        struct pollfd sources[] = {{.fd = w->pipe, .events = POLLIN},
                                   {.fd = w->holder, .events = POLLIN}};
        (void)poll(sources, 2, -1);
        ssize_t got = read(w->pipe, at, length);
        if (got == 0 || (got < 0 && (errno != EAGAIN || sources[1].revents != 0)))
            return false;
        at += got > 0 ? got : 0;
        length -= got > 0 ? (size_t)got : 0;
    }
    return true;
}

static bool read_brief(struct watcher *w)
{
    return read_exactly(w, &w->brief, sizeof w->brief) && w->brief.version == WITNESS_VERSION &&
           w->brief.text_bytes <= WITNESS_TEXT_BYTES_MAX &&
           read_exactly(w, w->text, w->brief.text_bytes);
}

static void watch_guardian(struct watcher *w, pid_t pid)
{
    if (pid <= 1 || w->guardians_count == GUARDIANS_MAX)
        return;
    int fd = (int)syscall(SYS_pidfd_open, pid, 0);
    if (fd < 0 && kill(pid, 0) == 0)
        return;
    w->guardians[w->guardians_count].pid = pid;
    w->guardians[w->guardians_count++].fd = fd;
}

static void take_byte(struct watcher *w, char byte)
{
    if (w->note_length < PIPE_BUF)
        w->note[w->note_length++] = byte;
    char kind = w->note[0];
    if (kind != WITNESS_ENDPOINTS && kind != WITNESS_GUARDIAN)
        w->commands_count += kind == WITNESS_COMMAND_DEAD ? -1 : 1;
    else if (byte != '\0')
        return;
    else if (kind == WITNESS_ENDPOINTS)
        memcpy(w->endpoints, w->note + 1, w->note_length - 1);
    else
        watch_guardian(w, descriptor_of(w->note + 1));
    w->note_length = 0;
}

static void read_notes(struct watcher *w)
{
    char notes[NOTES_BYTES];
    ssize_t got;
    while ((got = read(w->pipe, notes, sizeof notes)) > 0)
        for (ssize_t i = 0; i < got; i++)
            take_byte(w, notes[i]);
    w->pipe_is_closed = got == 0 || errno != EAGAIN;
}

static bool dies_within(int pidfd, int wait_ms)
{
    struct pollfd process = {.fd = pidfd, .events = POLLIN};
    return poll(&process, 1, wait_ms) == 1 && (process.revents & POLLIN) != 0;
}

/* Kills what is left of the commands whose guardians have died. The holder does this too, unless it
 * is stopped or was killed with the guardian. */
static void clear_after_guardians(struct watcher *w)
{
    for (size_t i = w->guardians_count; i-- > 0;) {
        int fd = w->guardians[i].fd;
        if (fd >= 0 && !dies_within(fd, 0))
            continue;
        struct retry retry = retry_for_a_lease(w);
        while (w->commands_count > 0 && !descendants_kill_session(w->guardians[i].pid) &&
               retry_pause(&retry))
            continue;
        if (fd >= 0)
            close(fd);
        w->guardians[i] = w->guardians[--w->guardians_count];
    }
}

/* Waits until the holder and its commands are dead, and returns true. Once the pipe is closed and
 * no guardian is watched, it returns false if a command may be alive or the holder lives for
 * another lease. */
static bool await_death(struct watcher *w)
{
    for (;;) {
        bool dead = dies_within(w->holder, 0); /* first: then all its notes are in the pipe */
        read_notes(w);
        if (dead && w->commands_count == 0)
            return true;
        clear_after_guardians(w);
        /* A closed pipe is not enough: a dying process closes its descriptors first, but so does
         * one that calls exec. */
        if (w->pipe_is_closed && w->guardians_count == 0)
            return w->commands_count == 0 && dies_within(w->holder, (int)w->brief.ttl_ms);
        struct pollfd sources[2 + GUARDIANS_MAX] = {
            {.fd = w->pipe_is_closed ? -1 : w->pipe, .events = POLLIN},
            {.fd = dead ? -1 : w->holder, .events = POLLIN}};
        for (size_t i = 0; i < w->guardians_count; i++)
            sources[2 + i] = (struct pollfd){.fd = w->guardians[i].fd, .events = POLLIN};
        (void)poll(sources, 2 + w->guardians_count, -1);
    }
}

static bool await_orphans(const struct watcher *w)
{
    const char *origin = text_of(w, ORIGIN);
    for (struct retry retry = retry_for_a_lease(w); origin[0] != '\0' && !orphans_are_dead(origin);)
        if (!retry_pause(&retry))
            return false;
    return true;
}

/* ---- reporting ---- */

static coord_error report_once(struct watcher *w, coord_client *client, int64_t deadline_ms)
{
    Coord__V1__ReportDeath death = COORD__V1__REPORT_DEATH__INIT;
    death.session = w->brief.session;
    death.secret = (ProtobufCBinaryData){sizeof w->brief.secret, w->brief.secret};
    struct call c = {.is_async = false};
    coord_error e = call_begin_client(&c, client, deadline_ms);
    return call_run(&c,
                    e != COORD_OK ? e : op_ask_leader(&c, EXECUTE_OF(DEATH, death, &death), false));
}

/* Reports the death repeatedly, because the leader may die before the expiry is chosen. It stops
 * after one lease, or at the first error, which normally says that the session is gone. */
static void report(struct watcher *w)
{
    struct retry retry = retry_for_a_lease(w);
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    coord_client *client;
    options.connect_timeout_ms = w->brief.ttl_ms;
    options.tls_dir = text_of(w, TLS_FOLDER);
    if (options.tls_dir[0] != '\0')
        options.server_name = text_of(w, SERVER_NAME);
    options.cell = text_of(w, CELL_NAME);
    const char *endpoints = w->endpoints[0] != '\0' ? w->endpoints : text_of(w, ENDPOINTS);
    if (coord_client_open(endpoints, &options, &client) != COORD_OK ||
        memcmp(client->cell, w->brief.cell, sizeof client->cell) != 0)
        return;
    while (report_once(w, client, ns_max((retry.until_ns - now_ns()) / NS_PER_MS, 1)) == COORD_OK &&
           retry_pause(&retry))
        continue;
}

/* ---- the process ---- */

/* Closes the other descriptors and leaves the working directory, so that the witness does not keep
 * the holder's files, sockets or file system busy. */
static void let_go_of_the_rest(const struct watcher *w)
{
    unsigned low = (unsigned)ns_min(w->pipe, w->holder),
             high = (unsigned)ns_max(w->pipe, w->holder);
    (void)close_range(STDERR_FILENO + 1, low - 1, 0); /* an empty range is refused */
    (void)close_range(low + 1, high - 1, 0);
    (void)close_range(high + 1, UINT_MAX, 0);
    if (chdir("/") != 0)
        return; /* harmless: the old directory merely stays busy */
}

void witness_main(int argc, char **argv)
{
    if (argc != WITNESS_ARGUMENTS || strcmp(argv[1], WITNESS_ARGUMENT) != 0)
        return;
    struct watcher w = {.pipe = descriptor_of(argv[2]), .holder = descriptor_of(argv[3])};
    if (!is_own_pipe(w.pipe) || w.holder <= STDERR_FILENO)
        refuse_internal_use(WITNESS_ARGUMENT);
    (void)prctl(PR_SET_NAME, WITNESS_PROGRAM);
    let_go_of_the_rest(&w);
    if (read_brief(&w) && await_death(&w) && await_orphans(&w))
        report(&w);
    _exit(0);
}
