/* setup.c - setup: writes the settings and certificates of each server of a cell. It needs no cell.
 *
 * DIR is a directory of `coordctl cert`. DIR/coordd.conf has the settings that all servers share.
 * It is written once, so the cell keeps its id and the operator's changes. No file is written
 * before the server's own parser has accepted the settings of every host. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/settings/config_text.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/cell_name.h"
#include "libcoord/base/check.h"
#include "libcoord/cert/store.h"
#include "libcoord/files/durable.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"

enum { HOSTS_MAX = 7, NAME_BYTES_MAX = 63, CELL_ID_BYTES = 16 };

#define FILE_NAME           "/coordd.conf"
#define complain(code, ...) (text_message("setup: " __VA_ARGS__), (code))

static const struct option_row option_name = {.name = "name",
                                              .kind = OPTION_TEXT,
                                              .argument = "NAME",
                                              .help = "the name of a new cell (default local)"};

struct plan {
    struct address hosts[HOSTS_MAX]; /* of seat 1 and up */
    char addresses[HOSTS_MAX][ADDRESS_TARGET_BYTES_MAX];
    uint32_t count;
    char members[HOSTS_MAX * ADDRESS_TARGET_BYTES_MAX];
    char *shared;           /* owned; the text of DIR/coordd.conf */
    char *texts[HOSTS_MAX]; /* owned; the settings of each host */
    struct cert_store store;
};

/* ---- hosts ---- */

static int add_host(struct plan *p, const char *text)
{
    struct address *host = &p->hosts[p->count];
    char *with_port = memory_join(text, ":7400", "");
    bool valid = address_parse(text, host) || address_parse(with_port, host);
    free(with_port);
    if (!valid || address_is_mistyped(host) || address_is_wildcard(host))
        return complain(EXIT_USAGE, "expected one HOST or HOST:PORT, not '%.64s'", text);
    for (uint32_t i = 0; i < p->count; i++)
        if (address_matches(host, &p->hosts[i]))
            return complain(EXIT_USAGE, "%.64s is given twice", text);
    char *address = p->addresses[p->count++];
    address_format(host, address, sizeof p->addresses[0]);
    size_t length = strlen(p->members);
    length += (size_t)snprintf(p->members + length, sizeof p->members - length,
                               "%s%u=", length > 0 ? "," : "", p->count);
    address_format(host, p->members + length, sizeof p->members - length);
    return EXIT_DONE;
}

/* ---- files ---- */

/* *ret stays NULL if the folder has no settings. The caller frees it, also after a failure. */
static int read_settings(const char *folder, char **ret)
{
    char *path = memory_join(folder, FILE_NAME, ""), why[SETTINGS_WHY_BYTES];
    enum err e = settings_read_text(path, ret, why);
    free(path);
    return e == ERR_OK || e == ERR_NO_NODE ? EXIT_DONE : complain(EXIT_REFUSED, "%s", why);
}

static int write_settings(const char *folder, const char *text)
{
    char *path = memory_join(folder, FILE_NAME, "");
    const mode_t mask = umask(0);
    (void)umask(mask);
    int code = durable_write(path, DEFFILEMODE & ~mask, text)
                   ? EXIT_DONE
                   : complain(EXIT_REFUSED, "%s: %s", path, strerror(errno));
    free(path);
    return code;
}

static void draft_shared(struct plan *p, const char *name)
{
    uint8_t id[CELL_ID_BYTES];
    char digits[2 * CELL_ID_BYTES + 1];
    CHECK(getrandom(id, sizeof id, 0) == sizeof id);
    hex_encode(id, sizeof id, digits);
    CHECK(
        asprintf(
            &p->shared,
            "# The settings of all servers. `coordctl setup` copies them into each one's folder.\n"
            "cell = %s\nname = %s\nfounding = never\ntls = require\ntls_dir = /etc/coord\n"
            "first_admin = admin\nbackup_dir = /var/backups/coord\nmetrics_listen = 0.0.0.0:7480\n",
            digits, name != NULL ? name : "local") > 0);
}

/* A host's data and certificate belong to its seat, so a later run must keep the order. */
static int check_seats(const struct plan *p, const char *earlier)
{
    if (p->shared == NULL)
        return complain(EXIT_REFUSED, "%s" FILE_NAME " with the cell's id is missing",
                        p->store.dir);
    for (uint32_t i = 0; i < p->count; i++) {
        uint32_t seat = config_text_seat_of(earlier, &p->hosts[i]);
        if (seat != 0 && seat != i + 1)
            return complain(EXIT_REFUSED, "%s has seat %u; keep the order of the hosts",
                            p->addresses[i], seat);
    }
    return EXIT_DONE;
}

static int check_name(const struct plan *p, const char *name)
{
    char given[SETTING_TEXT_BYTES_MAX] = "local";
    (void)settings_find_value(p->shared, "name", given);
    if (name == NULL || strcmp(given, name) == 0)
        return EXIT_DONE;
    return complain(EXIT_REFUSED, "the cell in %s has another name; leave out --name",
                    p->store.dir);
}

/* The shared text comes first, so that an error has the number of its line there. */
static int draft_host(struct plan *p, uint32_t index)
{
    const struct address *host = &p->hosts[index];
    char listen[32] = "", given[SETTING_TEXT_BYTES_MAX], why[SETTINGS_WHY_BYTES];
    if (settings_find_value(p->shared, "members", given) ||
        settings_find_value(p->shared, "seat", given))
        return complain(EXIT_REFUSED,
                        "%s" FILE_NAME ": remove `members` and `seat`; they follow from the hosts",
                        p->store.dir);
    /* Debian resolves a machine's own name to a loopback address. */
    if (host->kind == ADDRESS_NAME && !address_is_loopback(host) &&
        !settings_find_value(p->shared, "listen", given))
        (void)snprintf(listen, sizeof listen, "listen = 0.0.0.0:%u\n", host->port);
    CHECK(asprintf(&p->texts[index], "%s\nmembers = %s\nseat = %u\n%s", p->shared, p->members,
                   index + 1, listen) > 0);
    char *path = memory_join(p->store.dir, FILE_NAME, "");
    enum err e = config_text_check(path, p->texts[index], why);
    free(path);
    return e == ERR_OK
               ? EXIT_DONE
               : complain(EXIT_REFUSED,
                          "a server would refuse these settings, so nothing was changed: %s", why);
}

static int open_directory(struct plan *p, const char *dir, const char *name)
{
    if (!cert_store_open(&p->store, dir, true))
        return complain(EXIT_REFUSED, "%s", p->store.why);
    if (p->store.byzantine)
        return complain(EXIT_REFUSED, "%s belongs to a Byzantine cell, which has no seats", dir);
    char *first = memory_join(dir, "/member-1", ""), *earlier = NULL;
    int code = read_settings(dir, &p->shared);
    if (code == EXIT_DONE)
        code = read_settings(first, &earlier);
    if (code == EXIT_DONE && earlier != NULL)
        code = check_seats(p, earlier);
    bool is_new = p->shared == NULL;
    if (code == EXIT_DONE && is_new)
        draft_shared(p, name);
    for (uint32_t i = 0; code == EXIT_DONE && i < p->count; i++)
        code = draft_host(p, i);
    if (code == EXIT_DONE)
        code = is_new ? write_settings(dir, p->shared) : check_name(p, name);
    free(earlier);
    free(first);
    return code;
}

/* ---- folders ---- */

/* Keeps a certificate that exists. */
static int issue(struct plan *p, const char *name, char folder[PATH_MAX])
{
    const struct cert_entry *old = cert_store_find(&p->store, name);
    if (old != NULL)
        (void)snprintf(folder, PATH_MAX, "%s", old->folder);
    else if (!cert_store_issue(&p->store, name, &(struct cert_order){0}, folder))
        return complain(EXIT_REFUSED, "%s", p->store.why);
    if (old != NULL && old->info.revoked)
        text_message(
            "setup: the certificate of %s is revoked; 'coordctl cert renew --readmit' replaces it",
            name);
    return EXIT_DONE;
}

static int write_host(struct plan *p, uint32_t seat, char folder[PATH_MAX])
{
    char name[32];
    (void)snprintf(name, sizeof name, "member-%u", seat);
    int code = issue(p, name, folder);
    return code == EXIT_DONE ? write_settings(folder, p->texts[seat - 1]) : code;
}

static void report(const struct arguments *a, const char *folder, const char *host,
                   const char *advice)
{
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "folder", folder);
        json_add_text(object, "host", host);
        json_finish(object, true, stdout);
    } else if (a->format == OUTPUT_RAW) {
        text_line("%s", folder);
    } else {
        text_line("%s  %s%s", folder, advice, host);
    }
}

/* A later run makes no CA and no admin: the operator may have moved them to a safer place. */
static int write_folders(struct plan *p, const struct arguments *a)
{
    char folder[PATH_MAX];
    bool is_new = p->store.count == 0;
    int code = is_new ? issue(p, "ca", folder) : EXIT_DONE;
    if (is_new && code == EXIT_DONE && (code = issue(p, "admin", folder)) == EXIT_DONE)
        report(a, folder, "", "for COORD_TLS of the first admin");
    for (uint32_t i = 0; code == EXIT_DONE && i < p->count; i++)
        if ((code = write_host(p, i + 1, folder)) == EXIT_DONE)
            report(a, folder, p->hosts[i].host, "copy its files to /etc/coord on ");
    return code;
}

static int set_up(struct cell *cell, const struct arguments *a)
{
    struct plan p = {.count = 0};
    const char *name = option_text(a, &option_name);
    int code = EXIT_DONE;
    (void)cell;
    if (name != NULL && (name[0] == '\0' || !cell_name_is_valid(name, NAME_BYTES_MAX)))
        return complain(EXIT_USAGE, "--name: expected 1 to 63 letters, digits, '-', '_' or '.'");
    for (uint32_t i = 1; code == EXIT_DONE && i < a->operands_count; i++)
        code = add_host(&p, a->operands[i]);
    if (code != EXIT_DONE)
        return code;
    if (p.count % 2 == 0)
        return complain(EXIT_USAGE, "expected a folder and 1, 3, 5 or 7 hosts, not %u", p.count);
    (void)prctl(PR_SET_DUMPABLE, 0); /* a core file would hold the CA's key */
    code = open_directory(&p, a->operands[0], name);
    if (code == EXIT_DONE)
        code = write_folders(&p, a);
    cert_store_close(&p.store);
    for (uint32_t i = 0; i < p.count; i++)
        free(p.texts[i]);
    free(p.shared);
    return code;
}

static const struct command rows[] = {
    {.name = "setup",
     .summary = "write the settings and certificates of a cell's servers",
     .details =
         "Creates a CA, DIR/admin, and DIR/member-N for the Nth host. The default port is 7400.\n"
         "Start the servers with these files, and run 'coordctl found' once.\n"
         "Run it again after you edit DIR/coordd.conf, or with more or other hosts. That\n"
         "rewrites each member's settings, and keeps the cell's id and all certificates.\n"
         "If a server would refuse the settings, it names the mistake and changes nothing.\n",
     .example = "setup prod a.example b.example c.example",
     .form = {.operands = "DIR HOST...",
              .operands_min = 2,
              .operands_max = 1 + HOSTS_MAX,
              .options = {&option_name}},
     .is_local = true,
     .run = set_up},
};

const struct topic topic_setup = TOPIC("Cell", rows);
