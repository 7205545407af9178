/* config.c - see config.h. */
#define _GNU_SOURCE
#include "coordd/settings/config.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/daemon/address.h"
#include "coordd/os/text.h"
#include "coordd/paxos/paxos.h"
#include "coordd/settings/config_cell_file.h"
#include "coordd/state/state.h"
#include "coordd/state/who.h"
#include "coordd/storage/reserve.h"
#include "libcoord/base/cell_name.h"
#include "libcoord/base/check.h"

enum {
    MEMBER_ID_MAX = 65535,
    LEASE_MS_MAX = 60 * 1000,
    HEARTBEAT_MS_MAX = 10 * 1000,
    RATE_PPM_MAX = 100 * 1000,
    DISK_TIMEOUT_MS_DEFAULT = 30 * 1000,
    DISK_TIMEOUT_MS_MAX = 3600 * 1000,
    BACKUP_EVERY_MS_DEFAULT = 3600 * 1000,
    BACKUP_KEEP_DEFAULT = 24,
    BACKUP_KEEP_MAX = 10000,
    JOIN_TIMEOUT_MS_DEFAULT = 60 * 1000,
    DAY_MS = 24 * 3600 * 1000,
    CONNECTIONS_MAX = 250000,
    WAL_MIB_MAX = 1024,
    RESERVE_MIB_MAX = 4096,
    STATE_MIB_MAX = 64 * 1024 * 1024,
    CHECKPOINT_FRAMES_MAX = 1000 * 1000,
    SLOTS_MAX = 100 * 1000 * 1000,
    MIB_BYTES = 1024 * 1024,
};
static const uint64_t CHECKPOINT_BYTES_MAX = UINT64_C(1) << 40;
static const uint64_t BACKUP_EVERY_MS_MAX = UINT64_C(365) * DAY_MS;
static const char default_name[] = "local";
#define TLS_UNSET "(unset)"

bool config_parse_cell(const char *text, uint8_t ret[REPLICA_CELL_ID_BYTES])
{
    char digits[2 * REPLICA_CELL_ID_BYTES + 1];
    size_t length = 0;
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '-')
            continue;
        if (length + 1 >= sizeof digits)
            return false;
        digits[length++] = (char)tolower((unsigned char)*c);
    }
    digits[length] = '\0';
    return hex_decode(digits, ret, REPLICA_CELL_ID_BYTES);
}

/* One ID=HOST:PORT. */
static enum err parse_member(const char *item, struct replica_member *ret, char *why)
{
    struct address address;
    size_t digits = strspn(item, "0123456789");
    unsigned long id = strtoul(item, NULL, 10);
    const char *equals = item + digits + strspn(item + digits, " \t");
    const char *where = *equals == '=' ? equals + 1 + strspn(equals + 1, " \t") : "";
    if (digits == 0 || id == 0 || id > MEMBER_ID_MAX || !address_parse(where, &address) ||
        strlen(where) > REPLICA_ADDRESS_BYTES_MAX)
        return settings_refuse(why, "--members: expected ID=HOST:PORT, not '%.64s'", item);
    if (address_is_mistyped(&address))
        return settings_refuse(why, "--members: '%.64s' is not a valid IP address or host name",
                               address.host);
    memset(ret, 0, sizeof *ret);
    ret->id = (uint32_t)id;
    memcpy(ret->address, where, strlen(where) + 1);
    return ERR_OK;
}

/* An empty item between two commas is an error: it is usually an unset shell variable, and the
 * cell would be founded without that member. */
static enum err parse_members(char *rest, struct replica_member *ret, uint32_t *ret_count,
                              char *why)
{
    struct replica_member members[REPLICA_MEMBERS_MAX];
    uint32_t count = 0;
    while (rest != NULL && *(rest = text_trim(rest)) != '\0') {
        if (count == REPLICA_MEMBERS_MAX)
            return settings_refuse(why, "--members: more than %d members", REPLICA_MEMBERS_MAX);
        struct replica_member m;
        enum err e = parse_member(text_trim(strsep(&rest, ",\n")), &m, why);
        if (e != ERR_OK)
            return e;
        uint32_t place = count;
        for (uint32_t i = 0; i < count; i++) {
            if (members[i].id == m.id || strcmp(members[i].address, m.address) == 0)
                return settings_refuse(why, "--members: the %s in %" PRIu32 "=%s is used twice",
                                       members[i].id == m.id ? "id" : "address", m.id, m.address);
        }
        for (; place > 0 && members[place - 1].id > m.id; place--)
            members[place] = members[place - 1];
        members[place] = m;
        count++;
    }
    if (count == 0)
        return settings_refuse(why, "--members: the list is empty");
    memcpy(ret, members, count * sizeof members[0]);
    *ret_count = count;
    return ERR_OK;
}

enum err config_parse_members(const char *text, struct replica_member *ret, uint32_t *ret_count,
                              char *why)
{
    char *copy = check_strdup(text);
    text_normalise(copy);
    enum err e = parse_members(copy, ret, ret_count, why);
    free(copy);
    return e;
}

static enum err missing(const char *option, char *why)
{
    return settings_refuse(why, "%s is missing", option);
}

static enum err wrong_cell(char *why)
{
    return settings_refuse(why, "--cell: expected 32 hexadecimal digits");
}

enum err config_check_name(const char *what, const char *name, char *why)
{
    if (!cell_name_is_valid(name, REPLICA_CELL_NAME_BYTES_MAX))
        return settings_refuse(why, "%s: expected at most %d letters, digits, dashes, dots", what,
                               REPLICA_CELL_NAME_BYTES_MAX);
    return ERR_OK;
}

static enum err name_cell(const char *name, struct init_config *c, char *why)
{
    enum err e = config_check_name("--name", name, why);
    if (e == ERR_OK)
        memcpy(c->name, name, strlen(name) + 1);
    return e;
}

static bool is_member(const struct init_config *c, uint32_t id)
{
    for (uint32_t i = 0; i < c->members_count; i++) {
        if (c->members[i].id == id)
            return true;
    }
    return false;
}

static enum err take_audit(const char *text, struct serve_config *c, char *why)
{
    c->audits_writes = strcmp(text, "all") == 0;
    if (c->audits_writes || strcmp(text, "admin") == 0)
        return ERR_OK;
    return settings_refuse(why, "audit: expected admin or all, not '%.64s'", text);
}

static enum err take_log_format(const char *text, struct serve_config *c, char *why)
{
    c->log_style = strcmp(text, "json") == 0 ? LOG_STYLE_JSON : LOG_STYLE_TEXT;
    if (c->log_style == LOG_STYLE_JSON || strcmp(text, "text") == 0)
        return ERR_OK;
    return settings_refuse(why, "log_format: expected text or json, not '%.64s'", text);
}

enum err config_init(int argc, char **argv, struct init_config *ret, char *why)
{
    static const struct init_config empty;
    struct init_config c = empty;
    char cell[SETTING_TEXT_BYTES_MAX] = "", members[SETTING_TEXT_BYTES_MAX] = "";
    char name[SETTING_TEXT_BYTES_MAX] = "";
    uint64_t id = 0, wait_ms = 0;
    bool no_wait = false;
    const struct setting settings[] = {
        {.key = "dir", .kind = SETTING_PATH, .value = c.dir},
        {.key = "cell", .kind = SETTING_TEXT, .value = cell},
        {.key = "name", .kind = SETTING_TEXT, .value = name},
        {.key = "members", .kind = SETTING_TEXT, .value = members},
        {.key = "id", .kind = SETTING_NUMBER, .value = &id, .low = 1, .high = MEMBER_ID_MAX},
        {.key = "byzantine", .kind = SETTING_FLAG, .value = &c.byzantine},
        {.key = "no_wait", .kind = SETTING_FLAG, .value = &no_wait},
        {"wait", SETTING_DURATION, false, &wait_ms, LIMIT_SESSION_TTL_MIN_MS,
         LIMIT_SESSION_TTL_MAX_MS},
    };
    enum err e =
        settings_take_arguments(settings, sizeof settings / sizeof settings[0], argc, argv, why);
    if (e != ERR_OK)
        return e;
    if (c.dir[0] == '\0')
        return missing("--dir", why);
    if (id == 0)
        return missing("--id", why);
    if (cell[0] == '\0')
        return missing("--cell", why);
    if (members[0] == '\0')
        return missing("--members", why);
    if (config_choose_wait(wait_ms, no_wait, &c.wait_ms, why) != ERR_OK)
        return ERR_INVALID;
    if (!config_parse_cell(cell, c.cell))
        return wrong_cell(why);
    e = name_cell(name[0] == '\0' ? default_name : name, &c, why);
    if (e == ERR_OK)
        e = config_parse_members(members, c.members, &c.members_count, why);
    if (e != ERR_OK)
        return e;
    if (c.byzantine && (c.members_count != BYZANTINE_MEMBERS ||
                        c.members[BYZANTINE_MEMBERS - 1].id != BYZANTINE_MEMBERS))
        return settings_refuse(why,
                               "--members: a Byzantine cell has five members, with the ids 1 to 5");
    c.id = (uint32_t)id;
    if (!is_member(&c, c.id))
        return settings_refuse(why, "--id: %" PRIu32 " is not among --members", c.id);
    *ret = c;
    return ERR_OK;
}

enum err config_set_addresses(int argc, char **argv, struct init_config *ret, char *why)
{
    struct init_config c = {.dir = ""};
    char members[SETTING_TEXT_BYTES_MAX] = "";
    const struct setting settings[] = {
        {.key = "dir", .kind = SETTING_PATH, .value = c.dir},
        {.key = "members", .kind = SETTING_TEXT, .value = members},
    };
    enum err e =
        settings_take_arguments(settings, sizeof settings / sizeof settings[0], argc, argv, why);
    if (e == ERR_OK && (c.dir[0] == '\0' || members[0] == '\0'))
        e = missing(c.dir[0] == '\0' ? "--dir" : "--members", why);
    if (e == ERR_OK)
        e = config_parse_members(members, c.members, &c.members_count, why);
    if (e == ERR_OK)
        *ret = c;
    return e;
}

static enum err complete_backup(struct backup_config *c, char *why)
{
    if (c->dir[0] == '\0')
        return c->every_ms == 0 && c->keep == 0 ? ERR_OK : missing("backup_dir", why);
    if (c->every_ms == 0)
        c->every_ms = BACKUP_EVERY_MS_DEFAULT;
    if (c->keep == 0)
        c->keep = BACKUP_KEEP_DEFAULT;
    return ERR_OK;
}

static const char *const tls_modes[] = {
    [TLS_OFF] = "off", [TLS_ALLOW] = "allow", [TLS_REQUIRE] = "require"};

const char *config_tls_setting(const struct tls_config *c)
{
    return c->has_mode ? tls_modes[c->mode] : NULL;
}

static enum err take_tls(const char *mode, const char *members, struct tls_config *c, char *why)
{
    _Static_assert((int)TLS_WHY_BYTES <= (int)SETTINGS_WHY_BYTES, "`why` is passed on");
    c->has_mode = strcmp(mode, TLS_UNSET) != 0;
    for (enum tls_mode m = TLS_OFF; m <= TLS_REQUIRE; m++) {
        if (!c->has_mode || strcmp(mode, tls_modes[m]) == 0) {
            c->mode = m;
            return tls_members_parse(members, &c->members, why) ? ERR_OK : ERR_INVALID;
        }
    }
    return settings_refuse(why, "tls: expected off, allow or require, not '%.64s'", mode);
}

/* An access list accepts each name that passes. */
static enum err check_first_admin(const char *name, char *why)
{
    bool is_name = strlen(name) <= WHO_BYTES_MAX;
    for (const char *c = name; *c != '\0'; c++)
        is_name &= isgraph((unsigned char)*c) && *c != '*' && *c != ',';
    return is_name ? ERR_OK
                   : settings_refuse(why,
                                     "first_admin: expected one user's name of at most %d ASCII "
                                     "characters, not '%.64s'",
                                     WHO_BYTES_MAX, name);
}

static enum err check_listen(const char *key, const char *text, char *why)
{
    struct address address;
    if (text[0] == '\0' || address_parse(text, &address))
        return ERR_OK;
    return settings_refuse(why, "%s: expected host:port, not '%.64s'", key, text);
}

/* What is read besides the arguments of `coordd serve`. */
struct reading {
    const struct setting *more; /* further settings */
    size_t more_count;
    bool shared; /* the cell is one of several */
    bool needs_no_dir;
    const char *name, *text; /* if not NULL, a file's text in place of --config */
};

static enum err parse_serve(int argc, char **argv, struct reading r, struct serve_config *ret,
                            char *why)
{
    struct serve_config c = {.argc = argc, .argv = argv};
    bool shared = r.shared;
    char tls[SETTING_TEXT_BYTES_MAX] = TLS_UNSET, tls_members[SETTING_TEXT_BYTES_MAX] = "";
    char cell[SETTING_TEXT_BYTES_MAX] = "";
    char audit[SETTING_TEXT_BYTES_MAX] = "admin", style[SETTING_TEXT_BYTES_MAX] = "text";
    uint64_t id = 0, lease_ms = 0, heartbeat_ms = 0, rate_ppm = 0, wal_mib = 0, frames = 0;
    uint64_t slots = 0, bytes = 0, keep = 0, trust = UINT64_MAX, reserve_mib = RESERVE_MIB_MAX + 1;
    uint64_t state_mib = STATE_MIB_MAX + 1, compare = 1, disk_ms = DISK_TIMEOUT_MS_DEFAULT;
    uint64_t slow_ms = UINT64_MAX, firm_ms = 0, seat = 0;
    struct setting settings[SETTINGS_MAX] = {
        {.key = "dir", .kind = SETTING_PATH, .value = c.dir},
        {.key = "config", .kind = SETTING_PATH, .value = c.file},
        {.key = "cells_dir", .kind = SETTING_PATH, .in_file = true, .value = c.cells_dir},
        {.key = "default_cell", .kind = SETTING_TEXT, .in_file = true, .value = c.default_cell},
        {.key = "listen", .kind = SETTING_TEXT, .in_file = true, .value = c.listen},
        {.key = "cell", .kind = SETTING_TEXT, .in_file = true, .value = cell},
        {"level_after", SETTING_DELAY, true, &c.level_after_ms, 1, UINT64_C(365) * DAY_MS},
        {"id", SETTING_NUMBER, true, &id, 1, MEMBER_ID_MAX},
        {"seat", SETTING_NUMBER, true, &seat, 1, MEMBER_ID_MAX},
        {"lease_ms", SETTING_NUMBER, true, &lease_ms, 20, LEASE_MS_MAX},
        {"firm_ms", SETTING_NUMBER, true, &firm_ms, 1, LEASE_MS_MAX},
        {"heartbeat_ms", SETTING_NUMBER, true, &heartbeat_ms, 1, HEARTBEAT_MS_MAX},
        {"rate_ppm", SETTING_NUMBER, true, &rate_ppm, 1, RATE_PPM_MAX},
        {"trust_clocks", SETTING_NUMBER, true, &trust, 0, 1},
        {"compare_members", SETTING_NUMBER, true, &compare, 0, 1},
        {"slow_round_ms", SETTING_NUMBER, true, &slow_ms, 0, LEASE_MS_MAX},
        {"disk_timeout_ms", SETTING_NUMBER, true, &disk_ms, 0, DISK_TIMEOUT_MS_MAX},
        {.key = "backup_dir", .kind = SETTING_PATH, .in_file = true, .value = c.backup.dir},
        {.key = "dev", .kind = SETTING_FLAG, .value = &c.is_dev},
        {"backup_every", SETTING_DURATION, true, &c.backup.every_ms, 1000, BACKUP_EVERY_MS_MAX},
        {"backup_keep", SETTING_NUMBER, true, &c.backup.keep, 1, BACKUP_KEEP_MAX},
        {.key = "audit", .kind = SETTING_TEXT, .in_file = true, .value = audit},
        {.key = "tls", .kind = SETTING_TEXT, .in_file = true, .value = tls},
        {.key = "tls_dir", .kind = SETTING_PATH, .in_file = true, .value = c.tls.dir},
        {.key = "tls_members", .kind = SETTING_TEXT, .in_file = true, .value = tls_members},
        {.key = "first_admin", .kind = SETTING_TEXT, .in_file = true, .value = c.first_admin},
        {"local_users", SETTING_NUMBER, true, &c.tls.local_users, 0, 1},
        {"connections", SETTING_NUMBER, true, &c.connections, 1, CONNECTIONS_MAX},
        {.key = "metrics_listen", .kind = SETTING_TEXT, .in_file = true, .value = c.metrics_listen},
        {.key = "log_format", .kind = SETTING_TEXT, .in_file = true, .value = style},
        {"wal_mib", SETTING_NUMBER, true, &wal_mib, 1, WAL_MIB_MAX},
        {"reserve_mib", SETTING_NUMBER, true, &reserve_mib, 0, RESERVE_MIB_MAX},
        {"state_mib", SETTING_NUMBER, true, &state_mib, 0, STATE_MIB_MAX},
        {"checkpoint_frames", SETTING_NUMBER, true, &frames, 1, CHECKPOINT_FRAMES_MAX},
        {"checkpoint_slots", SETTING_NUMBER, true, &slots, 1, SLOTS_MAX},
        {"checkpoint_bytes", SETTING_NUMBER, true, &bytes, 1, CHECKPOINT_BYTES_MAX},
        {"log_keep_slots", SETTING_NUMBER, true, &keep, 1, SLOTS_MAX},
    };
    size_t count = 0;
    while (settings[count].key != NULL)
        count++;
    for (size_t i = 0; i < r.more_count; i++)
        settings[count++] = r.more[i];
    struct seats_settings seating;
    config_seats_rows(&seating, settings + count);
    if (r.more_count == 0) /* nobody takes a seat with a token */
        count += SEATS_SETTINGS_COUNT;
    enum err e = settings_take_arguments(settings, count, argc, argv, why);
    if (e == ERR_OK && r.text != NULL)
        e = settings_take_text(settings, count, r.name, r.text, why);
    if (e == ERR_OK && c.file[0] != '\0') {
        e = settings_take_file(settings, count, c.file, why);
        /* Once more: an option on the command line outweighs the file. */
        if (e == ERR_OK)
            e = settings_take_arguments(settings, count, argc, argv, why);
    }
    shared |= c.cells_dir[0] != '\0';
    c.neighbours_count = shared;
    if (e == ERR_OK && c.dir[0] != '\0')
        e = config_cell_file_take(settings, count, &c, shared, why);
    if (e == ERR_OK)
        e = config_check_name("default_cell", c.default_cell, why);
    if (e == ERR_OK && !shared && c.cells_dir[0] != '\0')
        e = settings_refuse(why, "cells_dir: give it as an option or in --config");
    if (e != ERR_OK)
        return ERR_INVALID;
    if (c.dir[0] == '\0' && !r.needs_no_dir)
        return missing("--dir", why);
    if (complete_backup(&c.backup, why) != ERR_OK || take_audit(audit, &c, why) != ERR_OK ||
        take_log_format(style, &c, why) != ERR_OK ||
        take_tls(tls, tls_members, &c.tls, why) != ERR_OK ||
        check_first_admin(c.first_admin, why) != ERR_OK)
        return ERR_INVALID;
    c.has_cell = cell[0] != '\0';
    if (c.has_cell && !config_parse_cell(cell, c.cell))
        return wrong_cell(why);
    if (check_listen("listen", c.listen, why) != ERR_OK ||
        check_listen("metrics_listen", c.metrics_listen, why) != ERR_OK)
        return ERR_INVALID;
    if (heartbeat_ms != 0 && lease_ms != 0 && heartbeat_ms >= lease_ms)
        return settings_refuse(
            why, "heartbeat_ms: expected less than lease_ms, %" PRIu64 ", not %" PRIu64, lease_ms,
            heartbeat_ms);
    c.id = (uint32_t)id;
    c.seat = (uint32_t)seat;
    c.level_hold = c.level_after_ms == SETTING_NEVER;
    if (c.level_hold)
        c.level_after_ms = 0;
    c.lease_ms = (uint32_t)lease_ms;
    c.firm_ms = (uint32_t)firm_ms;
    c.heartbeat_ms = (uint32_t)heartbeat_ms;
    c.rate_ppm = (uint32_t)rate_ppm;
    c.trusts_clocks = trust == 1;
    c.distrusts_clocks = trust == 0;
    c.compares_members = compare == 1;
    if (slow_ms == UINT64_MAX)
        slow_ms = (lease_ms == 0 ? PAXOS_LEASE_MS_DEFAULT : lease_ms) / 5;
    c.slow_round_ms = (uint32_t)slow_ms;
    c.disk_timeout_ms = (uint32_t)disk_ms;
    c.wal_bytes = wal_mib * MIB_BYTES;
    c.reserve_bytes = reserve_mib > RESERVE_MIB_MAX ? RESERVE_BYTES_AUTO : reserve_mib * MIB_BYTES;
    c.state_bytes_max = state_mib > STATE_MIB_MAX ? STATE_BYTES_AUTO : state_mib * MIB_BYTES;
    c.checkpoint_frames = (uint32_t)frames;
    c.checkpoint_slots = (uint32_t)slots;
    c.checkpoint_bytes = bytes;
    c.log_keep_slots = (uint32_t)keep;
    if (config_seats_take(&seating, shared, &c, why) != ERR_OK)
        return ERR_INVALID;
    *ret = c;
    return ERR_OK;
}

enum err config_serve(int argc, char **argv, struct serve_config *ret, char *why)
{
    return parse_serve(argc, argv, (struct reading){0}, ret, why);
}

enum err config_serve_text(const char *name, const char *text, struct serve_config *ret, char *why)
{
    const struct reading r = {.needs_no_dir = true, .name = name, .text = text};
    return parse_serve(0, NULL, r, ret, why);
}

enum err config_serve_anywhere(int argc, char **argv, struct serve_config *ret, char *why)
{
    return parse_serve(argc, argv, (struct reading){.needs_no_dir = true}, ret, why);
}

enum err config_serve_shared(int argc, char **argv, struct serve_config *ret, char *why)
{
    return parse_serve(argc, argv, (struct reading){.shared = true}, ret, why);
}

enum err config_check_address(const char *what, const char *text, bool may_be_wildcard, char *why)
{
    struct address address;
    if (strcmp(text, "HOST:PORT") == 0)
        (void)snprintf(why, SETTINGS_WHY_BYTES,
                       "%s: replace HOST:PORT with this machine's address, such as d.example:7400",
                       what);
    else if (strlen(text) > CELL_ADDRESS_BYTES_MAX || !address_parse(text, &address) ||
             address_is_mistyped(&address))
        (void)snprintf(why, SETTINGS_WHY_BYTES, "%s: expected HOST:PORT, not '%.64s'", what, text);
    else if (!may_be_wildcard && address_is_wildcard(&address))
        (void)snprintf(why, SETTINGS_WHY_BYTES,
                       "%s: other machines cannot connect to %.64s; give this machine's address, "
                       "and the wildcard with --listen",
                       what, text);
    else
        return ERR_OK;
    return ERR_INVALID;
}

/* A token has no blanks or quotes, so these were added on its way, as by a mail that wraps lines.
 */
static void compact_token(char *text)
{
    char *to = text;
    text_normalise(text);
    for (const char *from = text; *from != '\0'; from++)
        if (strchr(" \t\n\"'`", *from) == NULL)
            *to++ = *from;
    *to = '\0';
}

/* The token also says which directory may be served. */
static enum err parse_token(char *text, struct join_config *c, char *why)
{
    compact_token(text);
    const char *wrong = join_token_parse(text, &c->token);
    if (wrong == NULL && c->serve.id != 0 && c->serve.id != c->token.id)
        wrong = "id: the token is for another member";
    if (wrong == NULL && c->serve.has_cell &&
        memcmp(c->serve.cell, c->token.cell, sizeof c->token.cell) != 0)
        wrong = "cell: the token is for another cell";
    if (wrong != NULL)
        return settings_refuse(why, "%s", wrong);
    for (uint32_t i = 0; i < c->token.addresses_count; i++) {
        if (config_check_address("an address in the token", c->token.addresses[i], true, why) !=
            ERR_OK)
            return ERR_INVALID;
    }
    c->serve.id = c->token.id;
    c->serve.has_cell = true;
    memcpy(c->serve.cell, c->token.cell, sizeof c->serve.cell);
    return ERR_OK;
}

enum err config_join(int argc, char **argv, struct join_config *ret, char *why)
{
    struct join_config c = {.address = ""};
    char token[SETTING_TEXT_BYTES_MAX] = "";
    uint64_t timeout_ms = JOIN_TIMEOUT_MS_DEFAULT;
    const struct setting more[] = {
        {.key = "address", .kind = SETTING_TEXT, .value = c.address},
        {.key = "TOKEN", .kind = SETTING_OPERAND, .value = token},
        {.key = "no_serve", .kind = SETTING_FLAG, .value = &c.only_prepares},
        {"timeout", SETTING_DURATION, false, &timeout_ms, 100, DAY_MS},
    };
    const struct reading r = {.more = more, .more_count = sizeof more / sizeof more[0]};
    enum err e = parse_serve(argc, argv, r, &c.serve, why);
    if (e == ERR_OK && (c.address[0] == '\0' || token[0] == '\0'))
        e = missing(token[0] == '\0' ? "the token" : "--address", why);
    if (e == ERR_OK)
        e = config_check_address("--address", c.address, false, why);
    if (e == ERR_OK)
        e = parse_token(token, &c, why);
    if (e == ERR_OK && c.serve.cells_dir[0] != '\0' && !c.only_prepares)
        e = settings_refuse(why, "cells_dir: give --no-serve; `coordd serve` runs the cells");
    c.timeout_ms = (uint32_t)timeout_ms;
    if (e == ERR_OK)
        *ret = c;
    return e;
}

enum err config_reread(const struct serve_config *config, struct serve_config *ret, char *why)
{
    struct join_config c;
    enum err e =
        config->join_address != NULL
            ? config_join(config->argc, config->argv, &c, why)
            : parse_serve(config->argc, config->argv,
                          (struct reading){.shared = config->neighbours_count > 0}, &c.serve, why);
    if (e == ERR_OK)
        *ret = c.serve;
    return e;
}
