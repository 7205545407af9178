/* config_cell_file.c - see config_cell_file.h. */
#define _GNU_SOURCE
#include "coordd/settings/config_cell_file.h"

#include <string.h>
#include <sys/stat.h>

#include "coordd/daemon/address.h"
#include "coordd/os/log.h"

#define FILE_NAME "/coordd.conf"

static bool is(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

/* ---- when the file's value weakens that of the process ---- */

static bool lowers_tls(const char *process, const char *file)
{
    return is(process, "require") || (is(process, "allow") && is(file, "off"));
}

static bool changes_trust(const char *process, const char *file)
{
    (void)file;
    return process[0] != '\0';
}

static bool exposes_port(const char *process, const char *file)
{
    struct address before, after;
    return address_parse(process, &before) && address_parse(file, &after) &&
           !address_is_wildcard(&before) && !address_is_loopback(&after) &&
           !is(before.host, after.host);
}

static bool lowers_audit(const char *process, const char *file)
{
    return is(process, "all") && is(file, "admin");
}

static const struct {
    const char *key; /* a setting whose value is a text */
    /* Called only if the two values differ. */
    bool (*weakens)(const char *process, const char *file);
} guarded[] = {
    {"tls", lowers_tls},      {"tls_dir", changes_trust},       {"tls_members", changes_trust},
    {"listen", exposes_port}, {"metrics_listen", exposes_port}, {"audit", lowers_audit}};
enum { GUARDED_COUNT = sizeof guarded / sizeof guarded[0] };

/* ---- reading ---- */

/* Returns the row of `key`, which the table must have. */
static struct setting *find(struct setting *settings, const char *key)
{
    while (!is(settings->key, key))
        settings++;
    return settings;
}

static void note_ignored(struct serve_config *c, const char *key)
{
    size_t length = strlen(c->ignored);
    (void)snprintf(c->ignored + length, sizeof c->ignored - length, "%s%s", length > 0 ? "," : "",
                   key);
}

static enum err take_for_lone_cell(struct setting *settings, size_t count, const char *path,
                                   struct serve_config *c, char *why)
{
    char before[GUARDED_COUNT][SETTING_TEXT_BYTES_MAX];
    bool refuses_local_users =
        c->tls.local_users == 0 && is(find(settings, "tls")->value, "require");
    for (size_t i = 0; i < GUARDED_COUNT; i++)
        memcpy(before[i], find(settings, guarded[i].key)->value, sizeof before[i]);
    enum err e = settings_take_file(settings, count, path, why);
    for (size_t i = 0; i < GUARDED_COUNT; i++) {
        char *value = find(settings, guarded[i].key)->value;
        if (!is(before[i], value) && guarded[i].weakens(before[i], value)) {
            memcpy(value, before[i], sizeof before[i]);
            note_ignored(c, guarded[i].key);
        }
    }
    if (refuses_local_users && c->tls.local_users != 0) {
        c->tls.local_users = 0;
        note_ignored(c, "local_users");
    }
    return e;
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* A directory that cannot be read is not reported here: it is the fault of that cell alone. */
enum err config_cell_file_take(struct setting *settings, size_t count, struct serve_config *c,
                               bool shared, char *why)
{
    static const char *const of_process[] = {
        "listen",      "tls",         "tls_dir",       "tls_members",
        "local_users", "connections", "slow_round_ms", "metrics_listen",
        "log_format",  "cells_dir",   "default_cell"};
    char path[sizeof c->dir + sizeof FILE_NAME];
    struct stat about;
    (void)snprintf(path, sizeof path, "%s" FILE_NAME, c->dir);
    c->has_cell_file = stat(path, &about) == 0 && !is_same_file(path, c->file);
    if (!c->has_cell_file)
        return ERR_OK;
    if (!shared)
        return take_for_lone_cell(settings, count, path, c, why);
    for (size_t i = 0; i < sizeof of_process / sizeof of_process[0]; i++)
        find(settings, of_process[i])->value = NULL;
    return settings_take_file(settings, count, path, why);
}

void config_log_files(const struct serve_config *c)
{
    char path[sizeof c->dir + sizeof FILE_NAME];
    (void)snprintf(path, sizeof path, "%s" FILE_NAME, c->dir);
    if (c->file[0] != '\0')
        LOG_INFO("settings", log_text("file", c->file));
    if (c->has_cell_file)
        LOG_INFO("settings", log_text("file", path));
    if (c->ignored[0] != '\0')
        LOG_WARNING("settings", log_text("file", path), log_text("ignored", c->ignored),
                    log_text("text", "a cell's file cannot weaken the security of the process; "
                                     "change the options or --config instead"));
}
