/* init.c - `coordd init` and `coordd set-addresses`, which write a directory's identity. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>

#include "coordd/admin/build_date.h"
#include "coordd/admin/init.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/clock.h"
#include "coordd/os/random.h"
#include "coordd/os/say.h"
#include "coordd/storage/access.h"
#include "coordd/storage/epoch_file.h"
#include "coordd/storage/stage.h"

/* Records that the cell is to begin with BeginCell. The file comes first, so that a crash cannot
 * leave a member without it. */
static enum store_result plan_beginning(const struct init_config *config, char *why)
{
    const struct epoch_facts facts = {
        .mark = MARK_SERVED, .founded = true, .wait_ms = config->wait_ms};
    enum store_result result = stage_check_unused(config->dir, why, SETTINGS_WHY_BYTES);
    return result == STORE_OK
               ? epoch_file_write(config->dir, CELL_EPOCH_FIRST, &facts, why, SETTINGS_WHY_BYTES)
               : result;
}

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

    if ((uint64_t)clock_wall_ms() < build_date_ms())
        return say_error(COORDD_EXIT_OTHER,
                         "this machine's clock is before this program's build date, and fencing "
                         "tokens start at the time of day; set the clock. Nothing was changed");
    enum store_result result = plan_beginning(config, why);
    if (result == STORE_OK)
        result = write_directory(config->dir, &identity, storage, why);
    if (result != STORE_OK) {
        (void)fprintf(stderr, "coordd: %s\n", why);
        return exit_for_store(result);
    }
    if (!access_restrict(config->dir, why, sizeof why))
        (void)fprintf(stderr, "coordd: warning: %s\n", why);
    hex_encode(config->cell, sizeof config->cell, cell);
    (void)printf("initialised %s: member %u of %scell %s (%s)\n", config->dir, config->id,
                 config->byzantine ? "Byzantine " : "", cell, config->name);
    if (config->wait_ms != 0)
        say("The cell will serve nobody for its first %g s, so that the leases of an earlier cell "
            "run out. If there was none, --no-wait skips that.",
            config->wait_ms / 1000.0);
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
