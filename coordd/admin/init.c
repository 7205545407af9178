/* init.c - `coordd init` and `coordd set-addresses`, which write a directory's identity. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>

#include "coordd/admin/init.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/random.h"
#include "coordd/storage/access.h"

void init_list_founders(const struct store_identity *own, uint64_t epoch, uint32_t level,
                        struct cell_config *ret)
{
    *ret = (struct cell_config){
        .epoch = epoch, .version = 1, .level = level, .next_id = own->members_count + 1};
    for (uint32_t i = 0; i < own->members_count; i++) {
        /* The list needs an incarnation for each voter, and any will do. */
        ret->members[i] = (struct cell_member){
            .id = own->members[i].id, .role = MEMBER_VOTER, .incarnation = own->incarnation};
        memcpy(ret->members[i].address, own->members[i].address, sizeof ret->members[i].address);
    }
}

/* The list of a Byzantine founder names the level at which its cell begins. */
static enum store_result write_directory(const char *dir, const struct store_identity *own,
                                         const struct store_options *storage, char *why)
{
    struct member_record record = {.level = LEVEL_LATEST};
    if (!own->byzantine)
        return store_initialise(dir, own, storage, why, SETTINGS_WHY_BYTES);
    init_list_founders(own, CELL_EPOCH_FIRST, LEVEL_LATEST, &record.list);
    return store_initialise_with(dir, own, &record, 0, storage, why, SETTINGS_WHY_BYTES);
}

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

    enum store_result result = write_directory(config->dir, &identity, storage, why);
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
