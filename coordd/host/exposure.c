/* exposure.c - see exposure.h. */
#define _GNU_SOURCE
#include "coordd/host/exposure.h"

#include <netdb.h>
#include <stdio.h>

#include "coordd/daemon/address.h"
#include "coordd/daemon/listen.h"
#include "coordd/host/exit_codes.h"
#include "coordd/storage/mark.h"

#define LACKS_TLS   "the settings lack `tls`, but "
#define LISTENS_FAR LACKS_TLS "the server would listen beyond loopback, on %.200s"

enum reach { REACH_LOOPBACK, REACH_BEYOND, REACH_UNRESOLVED };

static void read_directory(const char *dir, struct exposure *e)
{
    struct store_identity own;
    struct cell_config list;
    e->was_secured = mark_exists(dir, MARK_SECURED);
    e->has_folder = mark_exists(dir, "tls");
    if (store_peek(dir, &own, &list) != STORE_OK)
        return;
    const struct cell_member *self = cell_find(&list, own.self);
    e->is_kind_known = true;
    e->is_byzantine = own.byzantine;
    if (self != NULL)
        (void)snprintf(e->address, sizeof e->address, "%s", self->address);
}

void exposure_read(const struct serve_config *config, struct exposure *ret)
{
    const struct seats_config *seating = &config->seating;
    *ret = (struct exposure){.is_kind_known = seating->seats_count > 0};
    if (seating->seats_count > 0)
        (void)snprintf(ret->address, sizeof ret->address, "%s",
                       seating->seats[seating->own].address);
    if (!config->tls.has_mode && config->dir[0] != '\0')
        read_directory(config->dir, ret);
    if (config->listen[0] != '\0')
        (void)snprintf(ret->address, sizeof ret->address, "%s", config->listen);
}

static enum reach reach_of(const char *text)
{
    struct address address;
    struct addrinfo *all;
    enum reach reach = REACH_LOOPBACK;
    if (!address_parse(text, &address) || address_resolve(&address, &all) != 0)
        return REACH_UNRESOLVED;
    for (const struct addrinfo *at = all; at != NULL; at = at->ai_next) {
        address = address_of_socket(at->ai_addr);
        if (address_is_beyond_loopback(&address))
            reach = REACH_BEYOND;
    }
    freeaddrinfo(all);
    return reach;
}

/* `tolerated` is the one reach besides loopback that passes. */
static enum err judge(const struct serve_config *c, const struct exposure *e, enum reach tolerated,
                      char *why)
{
    if (c->tls.has_mode || e->is_byzantine)
        return ERR_OK;
    if (e->was_secured)
        return settings_refuse(why,
                               LACKS_TLS "%.200s has required TLS before, or was restored from "
                                         "data with access lists",
                               c->dir);
    if (c->tls.dir[0] != '\0' || c->tls.members.count > 0)
        return settings_refuse(why, LACKS_TLS "they have `%s`",
                               c->tls.dir[0] != '\0' ? "tls_dir" : "tls_members");
    if (e->has_folder)
        return settings_refuse(why, LACKS_TLS "the server has certificates in %.200s/tls", c->dir);
    enum reach reach = e->address[0] == '\0' ? REACH_LOOPBACK : reach_of(e->address);
    return reach == REACH_LOOPBACK || reach == tolerated
               ? ERR_OK
               : settings_refuse(why, LISTENS_FAR, e->address);
}

bool exposure_refuses(const struct serve_config *config, const struct exposure *e, char *why)
{
    return judge(config, e, REACH_LOOPBACK, why) != ERR_OK;
}

static int refuse(const char *why)
{
    LOG_ERROR("tls", log_text("text", why), log_text("so", "not starting; " EXPOSURE_REMEDY));
    return COORDD_EXIT_USAGE;
}

int exposure_admit(const struct serve_config *config, const struct exposure *e)
{
    char why[SETTINGS_WHY_BYTES];
    bool may_be_byzantine = !e->is_kind_known && !e->was_secured;
    return may_be_byzantine || judge(config, e, REACH_UNRESOLVED, why) == ERR_OK ? COORDD_EXIT_OK
                                                                                 : refuse(why);
}

int exposure_admit_port(const struct serve_config *config, const struct rpc_addresses *addresses)
{
    char why[SETTINGS_WHY_BYTES];
    if (config->tls.has_mode || !addresses->is_beyond_loopback)
        return COORDD_EXIT_OK;
    (void)snprintf(why, sizeof why, LISTENS_FAR, addresses->bound);
    return refuse(why);
}
