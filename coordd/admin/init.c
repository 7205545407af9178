/* init.c - `coordd init` and `coordd set-addresses`, which write a directory's identity. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>

#include "coordd/admin/init.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/random.h"
#include "coordd/storage/access.h"

int init_run(const struct init_config *config, const struct store_options *storage)
{
    struct store_identity identity;
    char why[SETTINGS_WHY_BYTES] = "", cell[2 * REPLICA_CELL_ID_BYTES + 1];
    memset(&identity, 0, sizeof identity);
    memcpy(identity.cell, config->cell, sizeof identity.cell);
    memcpy(identity.cell_name, config->name, sizeof identity.cell_name);
    identity.self = config->id;
    identity.incarnation = random_incarnation();
    memcpy(identity.members, config->members, sizeof identity.members);
    identity.members_count = config->members_count;
    identity.byzantine = config->byzantine;

    enum store_result result = store_initialise(config->dir, &identity, storage, why, sizeof why);
    if (result != STORE_OK) {
        (void)fprintf(stderr, "coordd: %s\n", why);
        return exit_for_store(result);
    }
    if (!access_restrict(config->dir, why, sizeof why))
        (void)fprintf(stderr, "coordd: warning: %s\n", why);
    hex_encode(config->cell, sizeof config->cell, cell);
    (void)printf("initialised %s: member %u of %scell %s (%s)\n", config->dir, config->id,
                 config->byzantine ? "Byzantine " : "", cell, config->name);
    return COORDD_EXIT_OK;
}

int set_addresses_run(const struct init_config *config, const struct store_options *storage)
{
    char why[SETTINGS_WHY_BYTES] = "";
    enum store_result result = store_set_addresses(config->dir, config->members,
                                                   config->members_count, storage, why, sizeof why);
    if (result == STORE_OK)
        (void)printf("updated the member addresses in %s\n", config->dir);
    else
        (void)fprintf(stderr, "coordd: %s\n", why);
    return exit_for_store(result);
}
