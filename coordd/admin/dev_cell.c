/* dev_cell.c - see dev_cell.h. */
#define _GNU_SOURCE
#include "coordd/admin/dev_cell.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/admin/dev_command.h"
#include "coordd/daemon/address.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/memory.h"
#include "coordd/os/random.h"
#include "coordd/storage/memory_mark.h"
#include "libcoord/base/check.h"
#include "libcoord/base/endpoints.h"
#include "libcoord/base/units.h"
#include "libcoord/files/durable.h"

_Static_assert(DEV_PATH_BYTES_MAX >= PATH_MAX, "realpath writes as much");

enum { EXEC_FAILED = 127 }; /* what shells say */

static int complain(const char *what, const char *why)
{
    (void)fprintf(stderr, "coordd dev: %s: %s\n", what, why);
    return COORDD_EXIT_OTHER;
}

static int complain_errno(const char *path)
{
    int error = errno;
    int status = complain(path, strerror(error));
    return error == EACCES ? COORDD_EXIT_DENIED : status;
}

bool dev_quote(const char *word, char *out, size_t out_bytes)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+:,@%";
    size_t length = 0;
    bool quote = word[0] == '\0' || word[strspn(word, plain)] != '\0';
    if (!quote) {
        if (strlen(word) >= out_bytes)
            return false;
        memcpy(out, word, strlen(word) + 1);
        return true;
    }
    if (out_bytes < 3)
        return false;
    out[length++] = '\'';
    for (const char *c = word; *c != '\0'; c++) {
        const char *piece = *c == '\'' ? "'\\''" : NULL;
        size_t needs = piece == NULL ? 1 : strlen(piece);
        if (length + needs + 2 > out_bytes)
            return false;
        memcpy(out + length, piece == NULL ? c : piece, needs);
        length += needs;
    }
    out[length++] = '\'';
    out[length] = '\0';
    return true;
}

enum err dev_names_parse(const char *text, struct dev_names *ret, char *why)
{
    char copy[SETTING_TEXT_BYTES_MAX];
    (void)snprintf(copy, sizeof copy, "%s", text);
    ret->count = 0;
    for (char *rest = copy[0] != '\0' ? copy : NULL, *name; (name = strsep(&rest, ",")) != NULL;) {
        const char *wrong = NULL;
        if (config_check_name("--cells", name, why) != ERR_OK)
            return ERR_INVALID;
        for (uint32_t i = 0; i < ret->count; i++)
            wrong = strcmp(ret->list[i], name) == 0 ? "a name is given twice" : wrong;
        if (name[0] == '\0')
            wrong = "a name is empty";
        else if (wrong == NULL && ret->count > 0 && strcmp(name, "local") == 0)
            wrong = "the cell named local must be the first";
        else if (ret->count == CONFIG_CELLS_MAX)
            wrong = "a process serves at most 32 cells";
        if (wrong != NULL)
            return settings_refuse(why, "--cells: %s", wrong);
        memcpy(ret->list[ret->count++], name, strlen(name) + 1);
    }
    return ERR_OK;
}

static const struct dev_front zookeeper_front = {.name = "ZooKeeper relay",
                                                 .option = "--zookeeper",
                                                 .program = "coord-zookeeper",
                                                 .command = "serve",
                                                 .flag = "--init",
                                                 .probe = "isro",
                                                 .ready = "rw",
                                                 .usual_port = 2181};
static const struct dev_front http_front = {.name = "HTTP gateway",
                                            .option = "--http",
                                            .program = "coordctl",
                                            .command = "gateway",
                                            .flag = "--no-token",
                                            .probe = "GET /readyz HTTP/1.0\r\n\r\n",
                                            .ready = "HTTP/1.1 200",
                                            .usual_port = 7470,
                                            .needs_token = true};

/* ---- the plan: DIR/cell ---- */

static int write_plan(const struct dev_cell *c, const char *path)
{
    char cell[2 * REPLICA_CELL_ID_BYTES + 1], text[2 * SETTING_TEXT_BYTES_MAX];
    const bool has_cells = c->cells[0] != '\0';
    hex_encode(c->id, sizeof c->id, cell);
    (void)snprintf(text, sizeof text,
                   "# Written by `coordd dev`. The members are in the directories 1, 2, ...\n"
                   "cell = %s\nport = %u\nmembers = %" PRIu32 "\n%s%s%s%s%s",
                   cell, c->port, c->members_count, c->memory ? "memory = 1\n" : "",
                   c->kind->plan_line, has_cells ? "cells = " : "", c->cells,
                   has_cells ? "\n" : "");
    return durable_write(path, 0600, text) ? COORDD_EXIT_OK : complain_errno(path);
}

static int read_plan(struct dev_cell *c, const char *path, bool *ret_found)
{
    char cell[SETTING_TEXT_BYTES_MAX] = "", cells[SETTING_TEXT_BYTES_MAX] = "",
         why[SETTINGS_WHY_BYTES];
    uint64_t port = 0, members = 0;
    bool memory = false, byzantine = false;
    const struct setting settings[] = {
        {.key = "memory", .kind = SETTING_FLAG, .in_file = true, .value = &memory},
        {.key = "byzantine", .kind = SETTING_FLAG, .in_file = true, .value = &byzantine},
        {.key = "cell", .kind = SETTING_TEXT, .in_file = true, .value = cell},
        {.key = "cells", .kind = SETTING_TEXT, .in_file = true, .value = cells},
        {"port", SETTING_NUMBER, true, &port, 1, UINT16_MAX},
        {"members", SETTING_NUMBER, true, &members, 1, REPLICA_MEMBERS_MAX},
    };
    enum err e = settings_take_file(settings, sizeof settings / sizeof settings[0], path, why);
    *ret_found = e != ERR_NO_NODE;
    if (c->port == 0)
        c->port = port != 0 ? (uint16_t)port : ENDPOINTS_DEV_PORT;
    if (c->members_count == 0)
        c->members_count = members != 0 ? (uint32_t)members : DEV_MEMBERS_DEFAULT;
    if (c->cells[0] == '\0')
        memcpy(c->cells, cells, sizeof cells);
    if ((e == ERR_OK || e == ERR_NO_NODE) && dev_names_parse(c->cells, &c->names, why) != ERR_OK)
        e = ERR_INVALID;
    if (e == ERR_NO_NODE)
        return COORDD_EXIT_OK;
    if (e != ERR_OK) {
        (void)fprintf(stderr, "coordd dev: %s\n", why);
        return COORDD_EXIT_OTHER;
    }
    if (!config_parse_cell(cell, c->id))
        return complain(path, "cell: expected 32 hexadecimal digits");
    if (byzantine != c->kind->byzantine) {
        (void)fprintf(stderr, "coordd dev: %s holds %s, or use another directory\n", c->dir,
                      c->kind->other_kind);
        return COORDD_EXIT_MISMATCH;
    }
    if (memory != c->memory) {
        (void)fprintf(stderr, "coordd dev: %s holds a %s --memory, or use another directory\n",
                      c->dir, memory ? "memory cell; give" : "cell on disk; leave out");
        return COORDD_EXIT_MISMATCH;
    }
    if (strcmp(cells, c->cells) != 0) {
        (void)fprintf(
            stderr,
            "coordd dev: %s holds %s%s; %s%s, delete that directory, or give another --dir\n",
            c->dir, cells[0] != '\0' ? "the cells " : "one cell", cells,
            cells[0] != '\0' ? "give --cells " : "leave out --cells", cells);
        return COORDD_EXIT_MISMATCH;
    }
    if (port != c->port || members != c->members_count) {
        (void)fprintf(stderr,
                      "coordd dev: %s holds a cell of %" PRIu64 " members starting at port %" PRIu64
                      "; use --port %" PRIu64 " --members %" PRIu64 ", or another directory\n",
                      c->dir, members, port, port, members);
        return COORDD_EXIT_MISMATCH;
    }
    return COORDD_EXIT_OK;
}

static int write_command(const struct dev_cell *c, struct dev_member *m)
{
    struct words w = dev_member_words(c, m);
    size_t length = 0;
    bool fits = true;
    for (uint32_t i = 0; i < w.count && fits; i++) {
        if (i > 0)
            m->command[length++] = ' ';
        fits = dev_quote(w.list[i], m->command + length, sizeof m->command - length);
        length += fits ? strlen(m->command + length) : 0;
    }
    dev_words_release(&w);
    return fits ? COORDD_EXIT_OK : complain(c->dir, "the name is too long");
}

static int name_member(const struct dev_cell *c, struct dev_member *m, uint32_t id)
{
    m->id = id;
    (void)snprintf(m->name, sizeof m->name, "member %" PRIu32, id);
    (void)snprintf(m->address, sizeof m->address, "127.0.0.1:%" PRIu32, c->port + id - 1);
    (void)snprintf(m->dir, sizeof m->dir, "%s/%" PRIu32, c->dir, id);
    return write_command(c, m);
}

static int add_front(struct dev_cell *c, const struct dev_front *front, uint16_t port)
{
    char text[128];
    struct dev_member *m = memset(&c->members[c->processes_count++], 0, sizeof *m);
    m->front = front;
    (void)snprintf(m->name, sizeof m->name, "%s", front->name);
    (void)snprintf(m->address, sizeof m->address, "127.0.0.1:%u", port);
    (void)snprintf(m->dir, sizeof m->dir, "%s/%s", c->dir, front->option + strlen("--"));
    for (const struct dev_member *other = c->members; other < m; other++) {
        if (strcmp(other->address, m->address) == 0) {
            (void)snprintf(text, sizeof text, "%s has this port; choose another, such as %u",
                           other->id != 0 ? "a member" : other->front->option, front->usual_port);
            (void)complain(front->option, text);
            return COORDD_EXIT_USAGE;
        }
    }
    struct words w = dev_front_words(c, m);
    (void)snprintf(text, sizeof text, "%s needs this program; install it", front->option);
    int status = access(w.list[0], X_OK) == 0 ? write_command(c, m) : complain(w.list[0], text);
    dev_words_release(&w);
    return status;
}

/* A later start keeps the token, so that the clients' copies stay valid. */
static int provide_token(struct dev_cell *c, const struct dev_member *gateway)
{
    char path[FILE_NAME_BYTES_MAX];
    uint8_t secret[DEV_TOKEN_BYTES];
    const ssize_t length = sizeof c->http_token - 1;
    (void)snprintf(path, sizeof path, "%s/" DEV_TOKEN_FILE, c->dir);
    (void)mkdir(gateway->dir, 0700); /* opening the file reports a failure */
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return complain_errno(path);
    if (read(fd, c->http_token, (size_t)length) != length ||
        !hex_decode(c->http_token, secret, sizeof secret)) {
        random_fill(secret, sizeof secret);
        hex_encode(secret, sizeof secret, c->http_token);
    }
    (void)fchmod(fd, 0600); /* the gateway refuses a file that has been opened to others */
    bool is_written =
        pwrite(fd, c->http_token, (size_t)length, 0) == length && ftruncate(fd, length) == 0;
    int status = is_written ? COORDD_EXIT_OK : complain_errno(path);
    (void)close(fd);
    return status;
}

/* ---- members that changed since the founding ---- */

/* A directory that does not open is skipped; its server reports why. */
static void take_newer_list(const struct dev_cell *c, const char *name, struct cell_config *list)
{
    char path[DEV_PATH_BYTES_MAX + NAME_MAX + 2];
    struct store *store = NULL;
    struct member_record record;
    (void)snprintf(path, sizeof path, "%s/%s", c->dir, name);
    if (store_open(path, NULL, &store, NULL, 0) != STORE_OK)
        return;
    store_record(store, &record);
    bool newer = record.list.epoch != list->epoch ? record.list.epoch > list->epoch
                                                  : record.list.version > list->version;
    if (newer && store_expect(store, c->id, 0) == STORE_OK)
        *list = record.list;
    store_close(store);
}

/* Replaces the founders by the servers of the newest list in DIR/1, DIR/2, ... */
static int follow_member_list(struct dev_cell *c)
{
    struct cell_config list = {.version = 0};
    DIR *entries = opendir(c->dir);
    if (entries == NULL)
        return complain_errno(c->dir);
    for (const struct dirent *e; (e = readdir(entries)) != NULL;)
        if (e->d_name[strspn(e->d_name, "0123456789")] == '\0')
            take_newer_list(c, e->d_name, &list);
    (void)closedir(entries);
    c->founded = list.version != 0;
    if (!c->founded)
        return COORDD_EXIT_OK;
    c->members_count = 0;
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        char path[FILE_NAME_BYTES_MAX];
        if ((cell_servers(&list) >> i & 1) == 0)
            continue;
        struct dev_member *m = &c->members[c->members_count++];
        int status = name_member(c, m, list.members[i].id);
        if (status != COORDD_EXIT_OK)
            return status;
        memcpy(m->address, list.members[i].address, sizeof m->address);
        (void)snprintf(path, sizeof path, "%s/log.db", m->dir);
        m->external = access(path, F_OK) != 0 && errno == ENOENT;
    }
    return COORDD_EXIT_OK;
}

/* ---- the directory ---- */

/* With its parents. made[i]: what the first i bytes of the path name was not there; to be all
 * false before. */
static bool make_directory(const char *path, bool made[DEV_PATH_BYTES_MAX])
{
    char part[DEV_PATH_BYTES_MAX];
    size_t length = strlen(path);
    for (size_t end = 1; end <= length; end++) {
        if (end < length && path[end] != '/')
            continue;
        (void)snprintf(part, sizeof part, "%.*s", (int)end, path);
        made[end] = mkdir(part, 0700) == 0;
        if (!made[end] && errno != EEXIST)
            return false;
    }
    return true;
}

/* What make_directory made, unless something is in it now. */
static void remove_directory(const char *path, const bool made[DEV_PATH_BYTES_MAX])
{
    char part[DEV_PATH_BYTES_MAX];
    for (size_t end = strlen(path); end > 0; end--) {
        if (!made[end])
            continue;
        (void)snprintf(part, sizeof part, "%.*s", (int)end, path);
        (void)rmdir(part);
    }
}

/* The lock lasts as long as this process. A file system without locks is left to the members. */
static int claim(const struct dev_cell *c)
{
    int fd = open(c->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return complain_errno(c->dir);
    if (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
        return COORDD_EXIT_OK;
    (void)close(fd);
    (void)fprintf(stderr,
                  "coordd dev: the cell in %s is already running on port %u; use that one, or "
                  "start a second cell with --dir and --port\n",
                  c->dir, c->port);
    return COORDD_EXIT_PORT_TAKEN;
}

/* In the directory, which is there. */
static int plan(struct dev_cell *c, const char *dir)
{
    char path[FILE_NAME_BYTES_MAX];
    bool found = false;
    if (realpath(dir, c->dir) == NULL)
        return complain_errno(dir);
    (void)snprintf(path, sizeof path, "%s/certs/dev", c->dir);
    c->tls |= access(path, F_OK) == 0; /* a closed cell stays closed */
    (void)snprintf(path, sizeof path, "%s/cell", c->dir);
    if (access(path, R_OK) != 0 && errno == EACCES)
        return complain_errno(path);
    random_fill(c->id, sizeof c->id); /* unless the plan has one */
    int status = read_plan(c, path, &found);
    if (status == COORDD_EXIT_OK)
        status = claim(c);
    (void)snprintf(c->state_mib, sizeof c->state_mib, "%" PRIu64,
                   memory_bytes("") / MIB / (c->memory ? 6 : 2) / c->members_count);
    for (uint32_t i = 0; status == COORDD_EXIT_OK && i < c->members_count; i++)
        status = name_member(c, &c->members[i], i + 1);
    if (status == COORDD_EXIT_OK && found && !c->memory &&
        c->names.count == 0) /* else each has its own list */
        status = follow_member_list(c);
    c->processes_count = c->members_count;
    if (status == COORDD_EXIT_OK && c->zookeeper_port != 0)
        status = add_front(c, &zookeeper_front, c->zookeeper_port);
    if (status == COORDD_EXIT_OK && c->http_port != 0)
        status = add_front(c, &http_front, c->http_port);
    if (status == COORDD_EXIT_OK)
        status = dev_cell_check_ports(c);
    if (status == COORDD_EXIT_OK && c->http_port != 0 && c->all_addresses)
        status = provide_token(c, &c->members[c->processes_count - 1]);
    if (status != COORDD_EXIT_OK || found)
        return status;
    return write_plan(c, path);
}

int dev_cell_plan(struct dev_cell *c, const struct dev_config *config)
{
    bool made[DEV_PATH_BYTES_MAX] = {false};
    memset(c, 0, sizeof *c);
    c->tls = config->tls;
    c->all_addresses = config->all_addresses;
    c->memory = config->memory;
    c->kind = config->kind;
    memcpy(c->cells, config->cells, sizeof c->cells);
    c->port = config->port;
    c->zookeeper_port = config->zookeeper_port;
    c->http_port = config->http_port;
    c->members_count = config->members_count;
    ssize_t length = readlink("/proc/self/exe", c->executable, sizeof c->executable - 1);
    if (length < 0)
        return complain_errno("/proc/self/exe");
    int status =
        make_directory(config->dir, made) ? plan(c, config->dir) : complain_errno(config->dir);
    if (status != COORDD_EXIT_OK)
        remove_directory(config->dir, made);
    return status;
}

/* ---- processes ---- */

int dev_cell_check_ports(const struct dev_cell *c)
{
    for (uint32_t i = 0; i < c->processes_count; i++) {
        struct address address;
        struct sockaddr_in at = {.sin_family = AF_INET};
        if (c->members[i].external || !address_parse(c->members[i].address, &address) ||
            inet_pton(AF_INET, address.host, &at.sin_addr) != 1)
            continue;
        at.sin_port = htons(address.port);
        int yes = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
            return complain_errno("socket");
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
        int failure = bind(fd, (struct sockaddr *)&at, sizeof at) == 0 ? 0 : errno;
        (void)close(fd);
        if (failure == EADDRINUSE) {
            (void)fprintf(stderr,
                          "coordd dev: port %" PRIu32
                          " is taken by another process; stop it, or %s\n",
                          (uint32_t)address.port,
                          c->members[i].front == &http_front ? "give --http another port"
                          : c->members[i].id == 0            ? "give --zookeeper another port"
                          : c->founded ? "start a new cell with --dir and --port"
                                       : "choose another --port");
            return COORDD_EXIT_PORT_TAKEN;
        }
        if (failure != 0)
            return complain(c->members[i].address, strerror(failure));
    }
    return COORDD_EXIT_OK;
}

static int initialise(const struct dev_cell *c, uint32_t cell, const struct store_options *storage)
{
    struct store_identity identity;
    dev_identify(c, cell, &identity);
    identity.members_count = c->members_count;
    identity.byzantine = c->kind->byzantine;
    for (uint32_t i = 0; i < c->members_count; i++) {
        identity.members[i].id = c->members[i].id;
        memcpy(identity.members[i].address, c->members[i].address, REPLICA_ADDRESS_BYTES_MAX + 1);
    }
    for (uint32_t i = 0; i < c->members_count; i++) {
        char why[SETTINGS_WHY_BYTES] = "";
        identity.self = c->members[i].id;
        identity.incarnation = random_incarnation();
        char *dir = dev_data_dir(c, &c->members[i], cell);
        if (c->names.count > 0)
            (void)mkdir(c->members[i].dir, 0700); /* the next call reports a failure */
        enum store_result result = store_initialise(dir, &identity, storage, why, sizeof why);
        free(dir);
        if (result != STORE_OK && result != STORE_EXISTS) {
            (void)complain(store_result_text(result), why);
            return exit_for_store(result);
        }
    }
    return COORDD_EXIT_OK;
}

static int write_memory_settings(const struct dev_cell *c, uint32_t cell, const char *dir)
{
    char path[FILE_NAME_BYTES_MAX + REPLICA_CELL_NAME_BYTES_MAX], id[2 * REPLICA_CELL_ID_BYTES + 1];
    struct store_identity identity;
    dev_identify(c, cell, &identity);
    hex_encode(identity.cell, sizeof identity.cell, id);
    (void)snprintf(path, sizeof path, "%s/coordd.conf", dir);
    (void)mkdir(dir, 0700);
    FILE *file = fopen(path, "we");
    bool written =
        file != NULL && fprintf(file, "cell = %s\nname = %s\n", id, identity.cell_name) > 0;
    return file != NULL && fclose(file) == 0 && written ? COORDD_EXIT_OK : complain_errno(path);
}

/* The servers found the cell themselves. */
static int empty_seats(const struct dev_cell *c, uint32_t cell)
{
    int status = COORDD_EXIT_OK;
    for (uint32_t i = 0; i < c->members_count && status == COORDD_EXIT_OK; i++) {
        char why[SETTINGS_WHY_BYTES] = "", *dir = dev_data_dir(c, &c->members[i], cell);
        (void)mkdir(c->members[i].dir, 0700); /* for the log, whose opening reports a failure */
        enum store_result result = memory_mark_clear(dir, why, sizeof why);
        status = exit_for_store(result);
        if (result != STORE_OK)
            (void)complain(store_result_text(result), why);
        else if (dev_cells_count(c) > 1)
            status = write_memory_settings(c, cell, dir);
        free(dir);
    }
    return status;
}

int dev_cell_initialise(const struct dev_cell *c, const struct store_options *storage)
{
    int status = COORDD_EXIT_OK;
    for (uint32_t i = 0; i < dev_cells_count(c) && status == COORDD_EXIT_OK; i++)
        status = c->memory ? empty_seats(c, i) : initialise(c, i, storage);
    return status;
}

/* In the child; there is nobody to tell but the log. */
_Noreturn static void become_member(const struct words *w, pid_t parent, int log)
{
    sigset_t none;
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGPIPE, SIG_DFL);
    /* The cell is for trying out: it goes when we go, in whatever way. */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(EXEC_FAILED);
    int null = open("/dev/null", O_RDONLY);
    (void)dup2(null, STDIN_FILENO);
    (void)dup2(log, STDOUT_FILENO);
    (void)dup2(log, STDERR_FILENO);
    (void)execv(w->list[0], w->list);
    _exit(EXEC_FAILED);
}

int dev_cell_start(struct dev_cell *c, struct dev_member *m)
{
    char path[FILE_NAME_BYTES_MAX];
    (void)snprintf(path, sizeof path, "%s/log", m->dir);
    if (m->id == 0) /* opening the log reports a failure */
        (void)mkdir(m->dir, 0700);
    int log = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0)
        return complain_errno(path);
    (void)fchmod(log, 0600); /* it may exist already */
    pid_t parent = getpid();
    struct words w = dev_member_words(c, m);
    (void)fflush(NULL);
    m->pid = fork();
    if (m->pid == 0)
        become_member(&w, parent, log);
    dev_words_release(&w);
    (void)close(log);
    if (m->pid < 0) {
        m->pid = 0;
        return complain_errno("fork");
    }
    return COORDD_EXIT_OK;
}

bool dev_front_serves(const struct dev_member *m, int wait_ms)
{
    struct address address;
    CHECK(address_parse(m->address, &address));
    const struct timeval wait = {.tv_sec = wait_ms / 1000, .tv_usec = wait_ms % 1000 * 1000L};
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(address.port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    char answer[sizeof "HTTP/1.1 200"] = "";
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool answered = setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait) == 0 &&
                    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait) == 0 &&
                    connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 &&
                    send(fd, m->front->probe, strlen(m->front->probe), MSG_NOSIGNAL) > 0 &&
                    recv(fd, answer, sizeof answer - 1, 0) > 0;
    (void)close(fd);
    return answered && strcmp(answer, m->front->ready) == 0;
}
