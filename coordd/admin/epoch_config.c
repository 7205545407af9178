/* epoch_config.c - see epoch_config.h. */
#include "coordd/admin/epoch_config.h"

#include <stdio.h>
#include <string.h>

#include "coordd/host/exit_codes.h"
#include "coordd/host/security.h"
#include "coordd/os/say.h"
#include "coordd/state/epoch.h"

/* Reads the settings as `coordd serve` would, and fills in what no option has given. */
static enum err take_settings(char *file, struct epoch_config *c, char *why)
{
    char dir_option[] = "--dir", config_option[] = "--config", seat[sizeof "--seat=4294967295"];
    char *argv[] = {dir_option, c->dir, config_option, file, seat}, tls_dir[SECURITY_DIR_BYTES];
    struct serve_config s;
    (void)snprintf(seat, sizeof seat, "--seat=%u", (uint32_t)c->seat);
    if (config_serve(c->seat != 0 ? 5 : 4, argv, &s, why) != ERR_OK)
        return ERR_INVALID;
    c->seat = s.seat;
    c->seats = s.seating;
    c->tls_members = s.tls.members;
    if (s.has_cell && c->cell[0] == '\0')
        hex_encode(s.cell, sizeof s.cell, c->cell);
    security_dir(&s, tls_dir);
    if (s.tls.mode != TLS_OFF && c->tls_dir[0] == '\0' && (s.seat != 0 || c->force))
        (void)snprintf(c->tls_dir, sizeof c->tls_dir, "%.*s", (int)sizeof c->tls_dir - 1, tls_dir);
    if (s.seating.seats_count == 0)
        return ERR_OK;
    const char *address = s.seating.seats[s.seating.own].address;
    if (c->address[0] != '\0' && strcmp(c->address, address) != 0)
        return settings_refuse(why, "--address: the settings give seat %u the address %.255s",
                               s.seat, address);
    memcpy(c->address, address, strlen(address) + 1);
    return ERR_OK;
}

/* Parses the options of both commands. `own` holds the two options that only this command has. */
static enum err parse(int argc, char **argv, const struct setting own[2], struct epoch_config *c,
                      char *why)
{
    uint64_t wait_ms = 0;
    bool no_wait = false;
    char file[SETTING_TEXT_BYTES_MAX] = "";
    const struct setting settings[] = {
        own[0],
        own[1],
        {.key = "dir", .kind = SETTING_PATH, .value = c->dir},
        {.key = "config", .kind = SETTING_PATH, .value = file},
        {.key = "address", .kind = SETTING_TEXT, .value = c->address},
        {.key = "cell", .kind = SETTING_TEXT, .value = c->cell},
        {.key = "first", .kind = SETTING_FLAG, .value = &c->first},
        {.key = "no_wait", .kind = SETTING_FLAG, .value = &no_wait},
        {.key = "trust_clock", .kind = SETTING_FLAG, .value = &c->trusts_clock},
        {.key = "tls_dir", .kind = SETTING_PATH, .value = c->tls_dir},
        {.key = "old_stopped", .kind = SETTING_FLAG, .value = &c->old_stopped},
        {"seat", SETTING_NUMBER, false, &c->seat, 1, CELL_ID_MAX},
        {"after", SETTING_NUMBER, false, &c->after, 1, EPOCH_MAX},
        {"wait", SETTING_DURATION, false, &wait_ms, LIMIT_SESSION_TTL_MIN_MS,
         LIMIT_SESSION_TTL_MAX_MS},
    };
    memset(c, 0, sizeof *c);
    enum err e =
        settings_take_arguments(settings, sizeof settings / sizeof settings[0], argc, argv, why);
    if (e != ERR_OK)
        return e;
    if (c->dir[0] == '\0')
        return settings_refuse(why, "--dir is missing");
    if (file[0] != '\0' && take_settings(file, c, why) != ERR_OK)
        return ERR_INVALID;
    if (c->first && c->after != 0)
        return settings_refuse(why, "--first and --after cannot be combined");
    no_wait |= wait_ms == 0 && c->clone[0] != '\0'; /* a clone has had no clients */
    if (config_choose_wait(wait_ms, no_wait, &c->wait_ms, why) != ERR_OK)
        return ERR_INVALID;
    return c->address[0] == '\0' ? ERR_OK
                                 : config_check_address("--address", c->address, false, why);
}

enum err config_restore(int argc, char **argv, struct epoch_config *ret, char *why)
{
    const struct setting own[] = {{.key = "FILE", .kind = SETTING_OPERAND, .value = ret->file},
                                  {.key = "clone", .kind = SETTING_TEXT, .value = ret->clone}};
    if (parse(argc, argv, own, ret, why) != ERR_OK)
        return ERR_INVALID;
    if (ret->address[0] == '\0')
        return settings_refuse(why, "--address is missing");
    if (ret->file[0] == '\0')
        return settings_refuse(why, "the backup file is missing");
    return config_check_name("--clone", ret->clone, why);
}

enum err config_recover(int argc, char **argv, struct epoch_config *ret, char *why)
{
    const struct setting own[] = {{.key = "look", .kind = SETTING_FLAG, .value = &ret->look},
                                  {.key = "force", .kind = SETTING_FLAG, .value = &ret->force}};
    if (parse(argc, argv, own, ret, why) != ERR_OK)
        return ERR_INVALID;
    return ret->look != ret->force ? ERR_OK : settings_refuse(why, "give either --look or --force");
}

int epoch_config_check_cell(const struct epoch_config *c, const char *source,
                            const uint8_t cell[REPLICA_CELL_ID_BYTES], const char *name)
{
    uint8_t expected[REPLICA_CELL_ID_BYTES];
    char id[2 * REPLICA_CELL_ID_BYTES + 1];
    if (c->cell[0] == '\0' || strcmp(c->cell, name) == 0 ||
        (config_parse_cell(c->cell, expected) && memcmp(expected, cell, sizeof expected) == 0))
        return COORDD_EXIT_OK;
    hex_encode(cell, REPLICA_CELL_ID_BYTES, id);
    return say_error(COORDD_EXIT_MISMATCH, "%s belongs to another cell: %s (%s), not %s", source,
                     id, name, c->cell);
}
