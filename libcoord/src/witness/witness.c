/* witness.c - the witness process (witness.h). It has no connection until it has to report. */
#define _GNU_SOURCE
#include "libcoord/src/witness/witness.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "libcoord/src/guard/process.h"
#include "libcoord/src/ops/ops.h"

enum {
    NOTES_BYTES = 256,
    PAUSE_MS_MIN = 10, /* before it asks again whether the session is gone; doubles */
    PAUSE_MS_MAX = 500,
};

struct watcher {
    int pipe, holder;
    struct witness_brief brief;
    char text[WITNESS_TEXT_BYTES_MAX + 4]; /* ends with four NULs, whatever was read */
    int64_t commands_count;                /* that may be alive */
    bool pipe_is_closed;
    char endpoints[PIPE_BUF + 1]; /* of the last note, or "" */
    size_t endpoints_length;
    bool reads_endpoints;
};

/* ---- waiting ---- */

/* The holder writes the brief in one go, and keeps the pipe open. */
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

static void take_byte(struct watcher *w, char byte)
{
    if (w->reads_endpoints) {
        if (w->endpoints_length < PIPE_BUF)
            w->endpoints[w->endpoints_length++] = byte;
        w->reads_endpoints = byte != '\0';
    } else if (byte == WITNESS_ENDPOINTS) {
        w->reads_endpoints = true;
        w->endpoints_length = 0;
    } else {
        w->commands_count += byte == WITNESS_COMMAND_DEAD ? -1 : 1;
    }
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

static bool holder_dies_within(const struct watcher *w, int wait_ms)
{
    struct pollfd holder = {.fd = w->holder, .events = POLLIN};
    return poll(&holder, 1, wait_ms) == 1 && (holder.revents & POLLIN) != 0;
}

/* True when the holder and its commands are dead; false if that will never be known. */
static bool await_death(struct watcher *w)
{
    for (;;) {
        bool dead = holder_dies_within(w, 0); /* first: then all its notes are in the pipe */
        read_notes(w);
        if (dead && w->commands_count == 0)
            return true;
        /* A dying process closes its descriptors first, but so does one that calls exec. */
        if (w->pipe_is_closed)
            return w->commands_count == 0 && holder_dies_within(w, (int)w->brief.ttl_ms);
        struct pollfd sources[] = {{.fd = w->pipe, .events = POLLIN},
                                   {.fd = dead ? -1 : w->holder, .events = POLLIN}};
        (void)poll(sources, 2, -1);
    }
}

/* ---- reporting ---- */

static coord_error report_once(struct watcher *w, coord_client *client, int64_t deadline_ms)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__ReportDeath death = COORD__V1__REPORT_DEATH__INIT;
    death.session = w->brief.session;
    death.secret = (ProtobufCBinaryData){sizeof w->brief.secret, w->brief.secret};
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_DEATH;
    request.death = &death;
    struct call c = {.is_async = false};
    coord_error e = call_begin_client(&c, client, deadline_ms);
    return call_run(&c, e != COORD_OK ? e : op_ask_leader(&c, &request, false));
}

/* Until the session is gone, since the leader may die before the expiry is chosen. After one lease
 * the cell needs no report any more. */
static void report(struct watcher *w)
{
    int64_t until_ns = deadline_of(w->brief.ttl_ms), left_ms;
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    coord_client *client;
    options.connect_timeout_ms = w->brief.ttl_ms;
    options.tls_dir = w->text + strlen(w->text) + 1;
    const char *server_name = options.tls_dir + strlen(options.tls_dir) + 1;
    if (options.tls_dir[0] != '\0')
        options.server_name = server_name;
    options.cell = server_name + strlen(server_name) + 1;
    const char *endpoints = w->endpoints[0] != '\0' ? w->endpoints : w->text;
    if (coord_client_open(endpoints, &options, &client) != COORD_OK ||
        memcmp(client->cell, w->brief.cell, sizeof client->cell) != 0)
        return;
    for (int pause_ms = PAUSE_MS_MIN; (left_ms = (until_ns - now_ns()) / NS_PER_MS) > 0 &&
                                      report_once(w, client, left_ms) == COORD_OK;
         pause_ms = (int)ns_min(2 * (int64_t)pause_ms, PAUSE_MS_MAX))
        (void)poll(NULL, 0, pause_ms);
}

/* ---- the process ---- */

/* It must not keep the holder's files, sockets or file system busy. */
static void let_go_of_the_rest(const struct watcher *w)
{
    unsigned low = (unsigned)ns_min(w->pipe, w->holder),
             high = (unsigned)ns_max(w->pipe, w->holder);
    (void)close_range(STDERR_FILENO + 1, low - 1, 0); /* an empty range is refused */
    (void)close_range(low + 1, high - 1, 0);
    (void)close_range(high + 1, UINT_MAX, 0);
    if (chdir("/") != 0)
        return; /* all its paths are absolute */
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
    if (read_brief(&w) && await_death(&w))
        report(&w);
    _exit(0);
}
