/* old_servers.c - see old_servers.h. */
#define _GNU_SOURCE
#include "coordd/admin/old_servers.h"

#include <poll.h>
#include <stdlib.h>

#include "coordd/admin/cell_files.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/say.h"
#include "coordd/rpc/probe.h"

enum { ANSWER_MS_MAX = 2000 };
enum { LEADER_TRIES = 2 };                    /* a survivor takes a moment to miss its leader */
enum { REMOVAL_MS = 500, REMOVAL_TRIES = 6 }; /* a server notices `cell remove` a little later */

/* Asks one old server whether it still has the cell. If it demands a certificate, --tls-dir is
 * missing and n->former_seat is known, it is asked again with the certificate in DIR/tls. */
static enum probe_sharing ask(const struct new_epoch *n, const char *address, struct tls *given)
{
    char why[TLS_WHY_BYTES];
    enum probe_sharing sharing = probe_shares(address, n->identity.cell, given, ANSWER_MS_MAX);
    if (sharing != PROBE_UNTRUSTED || given != NULL || n->former_seat == 0)
        return sharing;
    const struct cell_path folder = cell_file_path(n->config->dir, "tls");
    struct tls *own = tls_new(folder.text, &n->config->tls_members, n->former_seat, false, why);
    if (own != NULL)
        sharing = probe_shares(address, n->identity.cell, own, ANSWER_MS_MAX);
    tls_free(own);
    return sharing;
}

static int check_server(const struct new_epoch *n, const char *address, struct tls *tls)
{
    enum probe_sharing sharing = ask(n, address, tls);
    bool is_own = strcmp(address, cell_find(&n->record.list, n->identity.self)->address) == 0;
    /* The old list has one server, and the new one cannot start while its address is in use. */
    if (sharing == PROBE_LED && is_own && mask_count(cell_servers(n->former)) == 1)
        return COORDD_EXIT_OK;
    for (int i = 0; i < REMOVAL_TRIES && ((sharing == PROBE_KEEPS && !is_own) ||
                                          (sharing == PROBE_LED && i < LEADER_TRIES));
         i++) {
        (void)poll(NULL, 0, REMOVAL_MS);
        sharing = ask(n, address, tls);
    }
    if (sharing == PROBE_LED)
        return say_error(
            COORDD_EXIT_REFUSED,
            "%s still runs the cell %s, and has a leader. To replace that cell, stop its servers "
            "first; for a copy, use `coordd restore --clone`. Nothing was changed",
            address, n->identity.cell_name);
    if (sharing == PROBE_UNTRUSTED)
        return say_error(COORDD_EXIT_REFUSED,
                         "%s is up, and tells only a member whether it still runs the cell; give "
                         "this machine's --config, or its --tls-dir and --seat. If no old server "
                         "runs the cell, give --old-stopped instead. Nothing was changed",
                         address);
    if (sharing == PROBE_SILENT)
        return say_error(COORDD_EXIT_REFUSED,
                         "%s accepts connections but does not answer, so it may run the cell again "
                         "when it wakes up; stop it. If no old server runs the cell, give "
                         "--old-stopped instead. Nothing was changed",
                         address);
    if (n->former->memory) /* its survivors empty themselves */
        return COORDD_EXIT_OK;
    if (sharing == PROBE_SHARES || (sharing == PROBE_KEEPS && !is_own))
        return say_error(COORDD_EXIT_REFUSED,
                         "%s still %s the cell %s, so a lock could have two holders; first run "
                         "`coordd cell remove --dir DIR` there. Nothing was changed",
                         address, sharing == PROBE_SHARES ? "runs" : "has", n->identity.cell_name);
    return COORDD_EXIT_OK;
}

static bool is_listed(const struct cell_config *list, const char *address)
{
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        if (strcmp(list->members[i].address, address) == 0)
            return true;
    return false;
}

int old_servers_check(const struct new_epoch *n, const struct cell_config *list)
{
    const struct epoch_config *c = n->config;
    char why[TLS_WHY_BYTES];
    struct tls *tls = NULL;
    int status = COORDD_EXIT_OK;
    uint32_t seat = n->seat != 0 ? n->seat : n->former_seat;
    if (c->old_stopped || list == NULL)
        return status;
    if (c->tls_dir[0] != '\0' && seat == 0)
        return say_error(COORDD_EXIT_USAGE, "--tls-dir needs --seat");
    if (c->tls_dir[0] != '\0' &&
        (tls = tls_new(c->tls_dir, &c->tls_members, seat, false, why)) == NULL)
        return say_error(COORDD_EXIT_TLS, "%s", why);
    (void)setenv("GRPC_VERBOSITY", "NONE", 0);
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        if ((cell_servers(list) >> i & 1) != 0 &&
            check_server(n, list->members[i].address, tls) != COORDD_EXIT_OK)
            status = COORDD_EXIT_REFUSED;
    for (uint32_t i = 0; i < c->seats.seats_count && status == COORDD_EXIT_OK; i++)
        if (!is_listed(list, c->seats.seats[i].address))
            status = check_server(n, c->seats.seats[i].address, tls);
    tls_free(tls);
    return status;
}
