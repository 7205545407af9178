/* config_memory.c - see config_memory.h. */
#include "coordd/settings/config_memory.h"

#include <stdio.h>
#include <string.h>

#include "coordd/settings/config.h"
#include "coordd/state/state.h"
#include "libcoord/base/units.h"

void config_memory_rows(struct memory_settings *given, struct setting rows[MEMORY_SETTINGS_COUNT])
{
    const struct setting all[MEMORY_SETTINGS_COUNT] = {
        {.key = "memory", .kind = SETTING_FLAG, .in_file = true, .value = &given->memory},
        {.key = "members", .kind = SETTING_TEXT, .in_file = true, .value = given->members},
        {.key = "name", .kind = SETTING_TEXT, .in_file = true, .value = given->name},
        {.key = "no_wait", .kind = SETTING_FLAG, .in_file = true, .value = &given->no_wait},
        {"wait", SETTING_DURATION, true, &given->wait_ms, LIMIT_SESSION_TTL_MIN_MS,
         LIMIT_SESSION_TTL_MAX_MS},
    };
    memset(given, 0, sizeof *given);
    memcpy(rows, all, sizeof all);
}

static enum err take_seats(const char *text, uint32_t seat, struct memory_config *c, char *why)
{
    struct replica_member seats[REPLICA_MEMBERS_MAX];
    uint32_t count;
    if (config_parse_members(text, seats, &count, why) != ERR_OK)
        return ERR_INVALID;
    if (count > MEMORY_SEATS_MAX)
        return settings_refuse(why, "--members: a memory cell has at most 7 seats");
    c->seats_count = c->own = count;
    for (uint32_t i = 0; i < count; i++) {
        if (config_check_address("--members", seats[i].address, false, why) != ERR_OK)
            return ERR_INVALID;
        c->seats[i] = seats[i];
        if (seats[i].id == seat)
            c->own = i;
    }
    if (c->own < count)
        return ERR_OK;
    return settings_refuse(why, "--seat: %u is not among --members", seat);
}

enum err config_memory_take(const struct memory_settings *given, bool shared,
                            struct serve_config *c, char *why)
{
    const char *name = given->name[0] != '\0' ? given->name : "local";
    bool has_any = given->members[0] != '\0' || given->name[0] != '\0' || given->no_wait ||
                   given->wait_ms != 0;
    /* Beside other cells, the process's options may be meant for those. */
    if (!given->memory)
        return has_any && !shared
                   ? settings_refuse(
                         why, "--members, --name, --wait and --no-wait need --memory; a cell on "
                              "disk is created with `coordd init`")
                   : ERR_OK;
    if (c->id != 0)
        return settings_refuse(
            why, "--id: a member of a memory cell has a new id after each reboot; give "
                 "--seat instead");
    if (c->seat == 0 || !c->has_cell || given->members[0] == '\0')
        return settings_refuse(why, "%s",
                               c->seat == 0   ? "--memory needs --seat"
                               : !c->has_cell ? "--memory needs --cell"
                                              : "--memory needs --members");
    if (given->no_wait && given->wait_ms != 0)
        return settings_refuse(why, "--wait and --no-wait cannot be combined");
    if (config_check_name("--name", name, why) != ERR_OK ||
        take_seats(given->members, c->seat, &c->memory, why) != ERR_OK)
        return ERR_INVALID;
    memcpy(c->memory.name, name, strlen(name) + 1);
    c->memory.wait_ms = (uint32_t)given->wait_ms;
    if (given->wait_ms == 0 && !given->no_wait)
        c->memory.wait_ms = LIMIT_SESSION_TTL_MAX_MS;
    /* Files on tmpfs are memory too. */
    if (c->wal_bytes == 0)
        c->wal_bytes = MIB;
    return ERR_OK;
}
