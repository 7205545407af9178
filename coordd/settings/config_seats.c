/* config_seats.c - see config_seats.h. */
#define _GNU_SOURCE
#include "coordd/settings/config_seats.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "coordd/settings/config.h"
#include "coordd/state/state.h"
#include "libcoord/base/units.h"

void config_seats_rows(struct seats_settings *given, struct setting rows[SEATS_SETTINGS_COUNT])
{
    const struct setting all[SEATS_SETTINGS_COUNT] = {
        {.key = "memory", .kind = SETTING_FLAG, .in_file = true, .value = &given->memory},
        {.key = "members", .kind = SETTING_TEXT, .in_file = true, .value = given->members},
        {.key = "name", .kind = SETTING_TEXT, .in_file = true, .value = given->name},
        {.key = "founding", .kind = SETTING_TEXT, .in_file = true, .value = given->founding},
        {.key = "no_wait", .kind = SETTING_FLAG, .in_file = true, .value = &given->no_wait},
        {"wait", SETTING_DURATION, true, &given->wait_ms, LIMIT_SESSION_TTL_MIN_MS,
         LIMIT_SESSION_TTL_MAX_MS},
    };
    memset(given, 0, sizeof *given);
    memcpy(rows, all, sizeof all);
}

bool config_seats_has(const struct seats_config *c, uint32_t seat)
{
    for (uint32_t i = 0; i < c->seats_count; i++)
        if (c->seats[i].id == seat)
            return true;
    return false;
}

enum err config_choose_wait(uint64_t wait_ms, bool no_wait, uint32_t *ret, char *why)
{
    if (no_wait && wait_ms != 0)
        return settings_refuse(why, "--wait and --no-wait cannot be combined");
    *ret = wait_ms != 0 || no_wait ? (uint32_t)wait_ms : LIMIT_SESSION_TTL_MAX_MS;
    return ERR_OK;
}

static enum err take_founding(const char *text, struct seats_config *c, char *why)
{
    static const char *const names[] = {
        [FOUNDING_EMPTY] = "empty", [FOUNDING_BACKUP] = "backup", [FOUNDING_NEVER] = "never"};
    /* A server cannot tell a new disk from a volume that is not mounted. */
    if (text[0] == '\0')
        text = names[c->in_memory ? FOUNDING_EMPTY : FOUNDING_NEVER];
    for (c->founding = FOUNDING_EMPTY; c->founding <= FOUNDING_NEVER; c->founding++)
        if (strcmp(text, names[c->founding]) == 0)
            return ERR_OK;
    return settings_refuse(why, "founding: expected empty, backup or never, not '%.64s'", text);
}

static enum err find_seat_by_name(struct seats_config *c, char *why)
{
    char name[REPLICA_ADDRESS_BYTES_MAX + 1] = "";
    uint32_t found = 0;
    (void)gethostname(name, sizeof name - 1);
    size_t length = strcspn(name, ".");
    for (uint32_t i = 0; i < c->seats_count; i++) {
        const char *address = c->seats[i].address;
        if (strcspn(address, ".:") == length && strncasecmp(address, name, length) == 0) {
            c->own = i;
            found++;
        }
    }
    if (found == 1)
        return ERR_OK;
    return settings_refuse(why, "%s needs --seat: %s this machine's host name, %.*s",
                           c->in_memory ? "--memory" : "--members",
                           found == 0 ? "no seat has" : "several seats have", (int)length, name);
}

static enum err take_seats(const char *text, uint32_t seat, struct seats_config *c, char *why)
{
    struct replica_member seats[REPLICA_MEMBERS_MAX];
    uint32_t count;
    if (config_parse_members(text, seats, &count, why) != ERR_OK)
        return ERR_INVALID;
    if (count > SEATS_MAX)
        return settings_refuse(why, "--members: a cell has at most 7 seats");
    c->seats_count = c->own = count;
    for (uint32_t i = 0; i < count; i++) {
        if (config_check_address("--members", seats[i].address, false, why) != ERR_OK)
            return ERR_INVALID;
        c->seats[i] = seats[i];
        if (seats[i].id == seat)
            c->own = i;
    }
    if (seat == 0)
        return find_seat_by_name(c, why);
    if (c->own < count)
        return ERR_OK;
    return settings_refuse(why, "--seat: %u is not among --members", seat);
}

enum err config_seats_take(const struct seats_settings *given, bool shared, struct serve_config *c,
                           char *why)
{
    const char *name = given->name[0] != '\0' ? given->name : "local";
    bool has_founding = given->founding[0] != '\0', has_members = given->members[0] != '\0';
    bool has_any = has_members || given->name[0] != '\0' || given->no_wait || given->wait_ms != 0;
    /* In a process with several cells, these options may be meant for the other cells. */
    if (!given->memory && !has_founding && (shared || !has_any))
        return ERR_OK;
    if (!has_members)
        return settings_refuse(why, "%s --members",
                               given->memory ? "--memory needs"
                                             : "--name, --founding, --wait and --no-wait need");
    if (c->id != 0)
        return settings_refuse(why, "--id: a seat's member has a new id after each loss of its "
                                    "directory; give --seat instead");
    if (!c->has_cell)
        return settings_refuse(why, "%s needs --cell", given->memory ? "--memory" : "--members");
    c->seating.in_memory = given->memory;
    if (config_choose_wait(given->wait_ms, given->no_wait, &c->seating.wait_ms, why) != ERR_OK ||
        config_check_name("--name", name, why) != ERR_OK ||
        take_founding(given->founding, &c->seating, why) != ERR_OK ||
        take_seats(given->members, c->seat, &c->seating, why) != ERR_OK)
        return ERR_INVALID;
    if (given->memory && c->seating.founding == FOUNDING_NEVER)
        return settings_refuse(why, "founding: a memory cell with `never` could not begin");
    c->seat = c->seating.seats[c->seating.own].id;
    memcpy(c->seating.name, name, strlen(name) + 1);
    /* A memory cell defaults to a small -wal file, because files on tmpfs take memory too. */
    if (given->memory && c->wal_bytes == 0)
        c->wal_bytes = MIB;
    return ERR_OK;
}
