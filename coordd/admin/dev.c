/* dev.c - see dev.h. */
#define _GNU_SOURCE
#include "coordd/admin/dev.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>

#include "coordd/admin/cell_files.h"
#include "coordd/admin/dev_cell.h"
#include "coordd/admin/dev_command.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/clock.h"
#include "coordd/os/relay.h"
#include "coordd/rpc/probe.h"
#include "coordd/storage/positions_file.h"
#include "libcoord/base/units.h"

enum {
    READY_MS_MAX = 60 * 1000,
    PROBE_PAUSE_MS = 20, /* between two rounds of asking */
    STOP_MS_MAX = 8000,  /* for members to end by themselves */
    LOG_TAIL_BYTES = 1024,
};

/* With TLS, it asks with the member's own certificate. */
static bool member_serves(const struct dev_cell *c, const struct dev_member *m, const char *cell)
{
    static const struct tls_members no_names;
    char dir[DEV_PATH_BYTES_MAX + 32], why[TLS_WHY_BYTES];
    (void)snprintf(dir, sizeof dir, "%s/certs/member-%u", c->dir, m->id);
    struct tls *tls = c->tls ? tls_new(dir, &no_names, m->id, true, why) : NULL;
    bool serves = probe_serves(m->address, cell, tls, DEV_PROBE_MS);
    tls_free(tls);
    return serves;
}

static bool anybody_serves(const struct dev_cell *c, const char *cell)
{
    for (uint32_t i = 0; i < c->members_count; i++) {
        if (dev_may_run(&c->members[i]) && member_serves(c, &c->members[i], cell))
            return true;
    }
    return false;
}

static bool all_cells_serve(const struct dev_cell *c, uint32_t *served_count)
{
    while (*served_count < c->names.count && anybody_serves(c, c->names.list[*served_count]))
        ++*served_count;
    return c->names.count > 0 ? *served_count == c->names.count : anybody_serves(c, NULL);
}

static const struct dev_kind paxos = {
    .dir_suffix = "",
    .plan_line = "",
    .other_kind = "a Byzantine cell; give --byzantine",
    .quorum_text = "a majority",
    .serves = all_cells_serve,
};

/* Each kind has its own, so that they can be tried one after the other.
 * The XDG Base Directory Specification says to ignore a relative path. */
static bool default_dir(bool memory, const char *suffix, char *dir, size_t dir_bytes)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    const char *runtime = getenv("XDG_RUNTIME_DIR"), *name = memory ? "dev-memory" : "dev";
    int length = -1;
    if (memory && runtime != NULL && runtime[0] == '/')
        state = runtime; /* usually tmpfs */
    if (state != NULL && state[0] == '/')
        length = snprintf(dir, dir_bytes, "%s/coord/%s%s", state, name, suffix);
    else if (home != NULL && home[0] == '/')
        length = snprintf(dir, dir_bytes, "%s/.local/state/coord/%s%s", home, name, suffix);
    if (length < 0 || (size_t)length >= dir_bytes)
        dir[0] = '\0';
    return dir[0] != '\0';
}

enum err dev_configure(int argc, char **argv, const struct dev_kind *flagged,
                       struct dev_config *ret, char *why)
{
    char dir[SETTING_TEXT_BYTES_MAX] = "", cells[SETTING_TEXT_BYTES_MAX] = "";
    struct dev_names names;
    uint64_t port = 0, members = 0, zookeeper = 0, http = 0;
    bool tls = false, memory = false, byzantine = false, all_addresses = false;
    const struct setting settings[] = {
        {.key = "dir", .kind = SETTING_PATH, .value = dir},
        {.key = "cells", .kind = SETTING_TEXT, .value = cells},
        {.key = "tls", .kind = SETTING_FLAG, .value = &tls},
        {.key = "memory", .kind = SETTING_FLAG, .value = &memory},
        {.key = "byzantine", .kind = SETTING_FLAG, .value = &byzantine},
        {.key = "all_addresses", .kind = SETTING_FLAG, .value = &all_addresses},
        {"port", SETTING_NUMBER, false, &port, 1, UINT16_MAX - REPLICA_MEMBERS_MAX},
        {"members", SETTING_NUMBER, false, &members, 1, REPLICA_MEMBERS_MAX},
        {"zookeeper", SETTING_NUMBER, false, &zookeeper, 1, UINT16_MAX},
        {"http", SETTING_NUMBER, false, &http, 1, UINT16_MAX},
    };
    enum err e =
        settings_take_arguments(settings, sizeof settings / sizeof settings[0], argc, argv, why);
    if (e != ERR_OK)
        return e;
    const struct dev_kind *kind = byzantine ? flagged : &paxos;
    struct dev_config c = {.kind = kind,
                           .tls = tls || kind->needs_tls,
                           .memory = memory,
                           .all_addresses = all_addresses,
                           .port = (uint16_t)port,
                           .zookeeper_port = (uint16_t)zookeeper,
                           .http_port = (uint16_t)http,
                           .members_count = (uint32_t)members};
    memcpy(c.cells, cells, sizeof cells);
    const char *refusal = kind->refusal != NULL ? kind->refusal(&c) : NULL;
    if (refusal != NULL)
        return settings_refuse(why, "%s", refusal);
    const char *suffix = cells[0] != '\0' ? "-cells" : kind->dir_suffix;
    if (dir[0] == '\0' && !default_dir(memory, suffix, dir, sizeof dir))
        return settings_refuse(
            why, "--dir is missing, and neither XDG_STATE_HOME nor HOME is an absolute path");
    if (memory && members > SEATS_MAX)
        return settings_refuse(why, "--members: a memory cell has at most %d seats", SEATS_MAX);
    if (strlen(dir) >= sizeof ret->dir)
        return settings_refuse(why, "--dir: too long");
    if (dev_names_parse(cells, &names, why) != ERR_OK)
        return ERR_INVALID;
    memcpy(c.dir, dir, strlen(dir) + 1);
    *ret = c;
    return ERR_OK;
}

/* A line for whoever reads our stdout, at once. */
__attribute__((format(printf, 1, 2))) static void say(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vprintf(format, arguments);
    va_end(arguments);
    (void)fflush(stdout);
}

static void say_plan(const struct dev_cell *c)
{
    say("endpoints: ");
    for (uint32_t i = 0; i < c->members_count; i++)
        say("%s%s", i == 0 ? "" : ",", c->members[i].address);
    if (c->names.count > 0)
        say("\ncells: %s", c->cells);
    say("\ndata: %s", c->dir);
    if (c->memory)
        say("\nmemory: founded anew and without data at each start; no wait for earlier leases. To "
            "reboot a member, kill it, delete its log.db and start it again");
    say("\nlogs: %s/log", c->members[0].dir);
    if (c->members_count > 1)
        say(" to %s/log", c->members[c->members_count - 1].dir);
    if (c->zookeeper_port != 0)
        say("\nzookeeper: 127.0.0.1:%u, tree /zk, log %s/zookeeper/log", c->zookeeper_port, c->dir);
    if (c->http_port != 0)
        say("\nhttp: http://127.0.0.1:%u, log %s/http/log", c->http_port, c->dir);
    if (c->http_token[0] != '\0')
        say("\nhttp token: %s, in %s/" DEV_TOKEN_FILE "; clients on other addresses need it",
            c->http_token, c->dir);
    say("\n");
    for (uint32_t i = 0; i < c->processes_count; i++) {
        const struct dev_member *m = &c->members[i];
        if (m->external)
            say("member %" PRIu32 " at %s has no data in %s: start it yourself, or run `coordctl "
                "member replace %" PRIu32 "`\n",
                m->id, m->address, m->dir, m->id);
        else
            say("%s at %s, pid %d, start it again: %s\n", m->name, m->address, (int)m->pid,
                m->command);
    }
}

/* ---- members that end ---- */

static uint32_t running_count(const struct dev_cell *c)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->processes_count; i++)
        count += c->members[i].pid != 0;
    return count;
}

/* The last line that a member wrote says best why it ended. */
static void show_last_line(const struct dev_member *m)
{
    char path[sizeof m->dir + 8], tail[LOG_TAIL_BYTES + 1];
    (void)snprintf(path, sizeof path, "%s/log", m->dir);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return;
    if (fseek(file, -(long)LOG_TAIL_BYTES, SEEK_END) != 0)
        rewind(file);
    size_t length = fread(tail, 1, LOG_TAIL_BYTES, file);
    (void)fclose(file);
    while (length > 0 && tail[length - 1] == '\n')
        length--;
    tail[length] = '\0';
    const char *newline = strrchr(tail, '\n');
    if (length > 0)
        (void)fprintf(stderr, "coordd dev: %s: %s\n", m->name,
                      newline == NULL ? tail : newline + 1);
}

static void report_death(const struct dev_member *m, int status)
{
    bool killed = WIFSIGNALED(status);
    if (!killed && WEXITSTATUS(status) == COORDD_EXIT_REMOVED) {
        say("member %" PRIu32 " (pid %d) was removed from the cell\n", m->id, (int)m->pid);
        return;
    }
    say("%s (pid %d) died: %s %d; start it again: %s\n", m->name, (int)m->pid,
        killed ? "signal" : "exit status", killed ? WTERMSIG(status) : WEXITSTATUS(status),
        m->command);
    if (!killed && WEXITSTATUS(status) != COORDD_EXIT_OK)
        show_last_line(m);
}

/* Collects all that ended. Returns the exit status of one that could not get its
 * port, else COORDD_EXIT_OK. */
static int reap(struct dev_cell *c, bool report)
{
    int result = COORDD_EXIT_OK, status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        for (uint32_t i = 0; i < c->processes_count; i++) {
            struct dev_member *m = &c->members[i];
            if (m->pid != pid)
                continue;
            if (report)
                report_death(m, status);
            m->pid = 0;
            if (WIFEXITED(status) && (WEXITSTATUS(status) == COORDD_EXIT_PORT_TAKEN ||
                                      WEXITSTATUS(status) == COORDD_EXIT_LOCKED))
                result = WEXITSTATUS(status);
        }
    }
    return result;
}

static void signal_all(const struct dev_cell *c, int signal_number)
{
    for (uint32_t i = 0; i < c->processes_count; i++) {
        if (c->members[i].pid != 0)
            (void)kill(c->members[i].pid, signal_number);
    }
}

/* ---- waiting ---- */

static void add_unless_ignored(sigset_t *set, int number)
{
    struct sigaction now;
    if (sigaction(number, NULL, &now) != 0 || now.sa_handler != SIG_IGN)
        (void)sigaddset(set, number);
}

/* nohup, and scripts in what they run in the background, ignore some for all that follows. */
static sigset_t all_signals(void)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGCHLD);
    add_unless_ignored(&set, SIGINT);
    add_unless_ignored(&set, SIGHUP);
    return set;
}

/* One of all_signals, or 0 if none came in time; wait_ms < 0: as long as it takes. */
static int wait_signal(int wait_ms)
{
    sigset_t set = all_signals();
    struct timespec wait = {.tv_sec = wait_ms / 1000, .tv_nsec = wait_ms % 1000 * NS_PER_MS};
    int signal_number;
    do
        signal_number = wait_ms < 0 ? sigwaitinfo(&set, NULL) : sigtimedwait(&set, NULL, &wait);
    while (signal_number < 0 && errno == EINTR);
    return signal_number < 0 ? 0 : signal_number;
}

/* Ctrl-C reaches the members too, so one that has ended by then did not die. */
static bool asks_to_stop(int signal_number)
{
    return signal_number != 0 && signal_number != SIGCHLD;
}

static void stop_all(struct dev_cell *c)
{
    int64_t end_ns = clock_now_ns() + ms_to_ns(STOP_MS_MAX);
    /* The gateway, which is last, would wait for its holders and for the cell. */
    if (c->http_port != 0 && c->processes_count > c->members_count &&
        c->members[c->processes_count - 1].pid != 0)
        (void)kill(c->members[c->processes_count - 1].pid, SIGKILL);
    signal_all(c, SIGTERM);
    signal_all(c, SIGCONT); /* one that somebody stopped could not end */
    while (running_count(c) > 0 && clock_now_ns() < end_ns) {
        (void)wait_signal(PROBE_PAUSE_MS);
        (void)reap(c, false);
    }
    signal_all(c, SIGKILL);
    while (running_count(c) > 0) {
        (void)wait_signal(PROBE_PAUSE_MS);
        (void)reap(c, false);
    }
}

static uint32_t quorum(const struct dev_cell *c)
{
    return c->kind->quorum != 0 ? c->kind->quorum : c->members_count / 2 + 1;
}

static bool majority_may_run(const struct dev_cell *c)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->members_count; i++)
        count += dev_may_run(&c->members[i]);
    return count >= quorum(c);
}

static bool all_serve(const struct dev_cell *c, uint32_t *served_count)
{
    bool serves = c->kind->serves(c, served_count);
    for (uint32_t i = c->members_count; serves && i < c->processes_count; i++)
        serves = dev_front_serves(&c->members[i], DEV_PROBE_MS);
    return serves;
}

/* *ret_stop: a signal asked for the end. */
static int wait_ready(struct dev_cell *c, bool *ret_stop)
{
    int64_t end_ns = clock_now_ns() + ms_to_ns(READY_MS_MAX);
    for (uint32_t served_count = 0; !all_serve(c, &served_count);) {
        int signal_number = wait_signal(PROBE_PAUSE_MS);
        *ret_stop = asks_to_stop(signal_number);
        if (*ret_stop)
            return COORDD_EXIT_OK;
        int status = reap(c, true);
        if (status != COORDD_EXIT_OK)
            return status;
        for (uint32_t i = c->members_count; i < c->processes_count; i++)
            if (c->members[i].pid == 0)
                return COORDD_EXIT_OTHER;
        if (!majority_may_run(c)) {
            (void)fprintf(stderr, "coordd dev: fewer than %s of the members are running\n",
                          c->kind->quorum_text);
            return COORDD_EXIT_OTHER;
        }
        if (clock_now_ns() > end_ns) {
            (void)fprintf(stderr, "coordd dev: the cell is not ready after %d s; see %s/*/log\n",
                          READY_MS_MAX / 1000, c->dir);
            return COORDD_EXIT_OTHER;
        }
    }
    return COORDD_EXIT_OK;
}

static void supervise(struct dev_cell *c)
{
    while (!asks_to_stop(wait_signal(-1)))
        (void)reap(c, true);
}

/* The folder has all members, so a copy of it is a move of the whole cell. Without its file
 * `positions`, a member counts as an original. One is enough, except in a Byzantine cell. */
static void accept_copies(const struct dev_cell *c)
{
    for (uint32_t m = 0; m < (c->kind->byzantine ? c->members_count : 1); m++) {
        for (uint32_t i = 0; i < dev_cells_count(c); i++) {
            char *dir = dev_data_dir(c, &c->members[m], i);
            (void)cell_file_delete(dir, POSITIONS_FILE);
            free(dir);
        }
    }
}

int dev_run(const struct dev_config *config, const struct store_options *storage)
{
    static struct dev_cell c; /* large */
    bool stop = false;
    (void)setenv("GRPC_VERBOSITY", "NONE", 0);
    /* The fronts are clients, and these may be meant for another cell. */
    (void)unsetenv("COORD_CELL");
    (void)unsetenv("COORD_TLS");
    (void)unsetenv("COORD_SERVER_NAME");
    (void)signal(SIGCHLD, SIG_DFL); /* if it is ignored nobody hears how a member ended */
    sigset_t signals = all_signals();
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    /* Who watches over others must not wait for who reads what it says. */
    if (!relay_begin(STDOUT_FILENO) || !relay_begin(STDERR_FILENO)) {
        (void)fprintf(stderr, "coordd dev: cannot create a thread or a file descriptor\n");
        return COORDD_EXIT_OTHER;
    }
    int status = dev_cell_plan(&c, config);
    if (status == COORDD_EXIT_OK && !c.founded)
        status = dev_cell_initialise(&c, storage);
    if (status == COORDD_EXIT_OK)
        accept_copies(&c);
    if (status == COORDD_EXIT_OK && c.tls)
        status = dev_cell_secure(&c);
    /* All processes are started before gRPC is touched here: it must not be forked. */
    for (uint32_t i = 0; status == COORDD_EXIT_OK && i < c.processes_count; i++)
        if (!c.members[i].external)
            status = dev_cell_start(&c, &c.members[i]);
    if (status == COORDD_EXIT_OK) {
        say_plan(&c);
        status = wait_ready(&c, &stop);
    }
    if (status == COORDD_EXIT_OK && !stop) {
        say("ready\n");
        supervise(&c);
    }
    stop_all(&c);
    relay_end();
    return status;
}
