/* config_text.c - see config_text.h. */
#include "coordd/settings/config_text.h"

#include "coordd/paxos/paxos.h"
#include "coordd/settings/config.h"

static bool has_one_port_twice(const struct serve_config *c)
{
    const char *own = c->seating.seats[c->seating.own].address;
    struct address port, metrics;
    return address_parse(c->listen[0] != '\0' ? c->listen : own, &port) &&
           address_parse(c->metrics_listen, &metrics) && address_matches(&port, &metrics);
}

enum err config_check_together(const struct serve_config *c, char *why)
{
    uint32_t lease_ms = c->lease_ms != 0 ? c->lease_ms : PAXOS_LEASE_MS_DEFAULT;
    char name[TLS_NAME_BYTES];
    if (2 * c->heartbeat_ms > lease_ms)
        return settings_refuse(why, "heartbeat_ms: must be at most half of the lease of %u ms",
                               lease_ms);
    if (has_one_port_twice(c))
        return settings_refuse(why, "metrics_listen: clients and members use that port");
    if (c->tls.mode != TLS_OFF && c->seat != 0 && !tls_member_name(&c->tls.members, c->seat, name))
        return settings_refuse(why, "tls_members: seat %u has no name", c->seat);
    return ERR_OK;
}

enum err config_text_check(const char *name, const char *text, char *why)
{
    struct serve_config config;
    enum err e = config_serve_text(name, text, &config, why);
    return e == ERR_OK ? config_check_together(&config, why) : e;
}

uint32_t config_text_seat_of(const char *text, const struct address *address)
{
    char value[SETTING_TEXT_BYTES_MAX], why[SETTINGS_WHY_BYTES];
    struct replica_member seats[REPLICA_MEMBERS_MAX];
    struct address listed;
    uint32_t count;
    if (!settings_find_value(text, "members", value) ||
        config_parse_members(value, seats, &count, why) != ERR_OK)
        return 0;
    for (uint32_t i = 0; i < count; i++)
        if (address_parse(seats[i].address, &listed) && address_matches(address, &listed))
            return seats[i].id;
    return 0;
}
