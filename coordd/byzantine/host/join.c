/* join.c - see join.h.
 *
 * The token is no secret here, and the cell is not asked to admit anybody. The new machine makes a
 * directory without a state, and serves it. `coordctl member replace` then reads its incarnation,
 * and names it to the cell. */
#define _GNU_SOURCE
#include "coordd/byzantine/host/join.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "coordd/byzantine/host/server.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/security.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/random.h"
#include "coordd/rpc/probe.h"
#include "libcoord/base/units.h"
#include "libcoord/cert/cert.h"
#include "libcoord/system/tls_path.h"

enum { MEMBERS = CERT_BYZANTINE_MEMBERS, EQUAL_MIN = 3, ASK_MS = 5000, PAUSE_MS = 200 };

bool join_is_byzantine(const struct join_config *config)
{
    char dir[SECURITY_DIR_BYTES], path[TLS_PATH_BYTES], why[CERT_WHY_BYTES];
    struct cert_info info;
    security_dir(&config->serve, dir);
    (void)tls_path(dir, TLS_FILE_CERT, path);
    return cert_read(path, NULL, &info, why) && info.byzantine;
}

/* Asks the other members for the cell's name, which the token lacks. Returns false unless EQUAL_MIN
 * of them give the same name. */
static bool ask_name(const struct join_config *c, struct tls *tls,
                     char ret[REPLICA_CELL_NAME_BYTES_MAX + 1], char why[PROBE_TEXT_BYTES])
{
    char names[MEMBERS][REPLICA_CELL_NAME_BYTES_MAX + 1] = {""};
    for (uint32_t m = 0; m < MEMBERS; m++) {
        uint32_t equal = 0;
        if (m + 1 == c->token.id || !probe_name(&c->token, m + 1, tls, ASK_MS, names[m], why))
            continue;
        for (uint32_t k = 0; k <= m; k++)
            equal += strcmp(names[k], names[m]) == 0;
        if (equal >= EQUAL_MIN) {
            memcpy(ret, names[m], sizeof names[m]);
            return true;
        }
    }
    return false;
}

static void list_members(const struct join_config *c, struct store_identity *own,
                         struct cell_config *list)
{
    *list = (struct cell_config){
        .epoch = c->token.epoch, .version = 1, .level = LEVEL_BOUNDS, .next_id = MEMBERS + 1};
    for (uint32_t m = 0; m < MEMBERS; m++) {
        bool is_own = m + 1 == own->self;
        struct cell_member *to = &list->members[m];
        /* The list needs an incarnation for each voter, and any will do. */
        *to = (struct cell_member){.id = m + 1,
                                   .role = MEMBER_VOTER,
                                   .incarnation = own->incarnation,
                                   .joined_slot = is_own};
        (void)snprintf(to->address, sizeof to->address, "%.255s",
                       is_own ? c->address : c->token.addresses[m]);
        own->members[own->members_count++].id = to->id;
        memcpy(own->members[m].address, to->address, sizeof to->address);
    }
}

static int create(const struct join_config *c, struct tls *tls, const struct store_options *storage,
                  uint64_t *ret_state_bytes)
{
    const int64_t deadline_ns = clock_now_ns() + ms_to_ns(c->timeout_ms);
    struct store_identity own = {
        .self = c->token.id, .incarnation = random_incarnation(), .byzantine = true};
    struct member_record record = {.level = LEVEL_BOUNDS};
    char reason[PROBE_TEXT_BYTES] = "the members name different cells", why[SETTINGS_WHY_BYTES];
    if (c->token.addresses_count != MEMBERS || c->token.id > MEMBERS)
        return join_fail(COORDD_EXIT_USAGE, "the token is not that of a Byzantine cell",
                         "nothing was changed; take it from `coordctl member replace --cert`");
    while (!ask_name(c, tls, own.cell_name, reason)) {
        if (clock_now_ns() >= deadline_ns)
            return join_fail(
                COORDD_EXIT_NO_CELL, reason,
                "no three members confirmed the token's cell in time; check the cell and "
                "the addresses in the token, and run the command again");
        (void)poll(NULL, 0, PAUSE_MS);
    }
    memcpy(own.cell, c->token.cell, sizeof own.cell);
    list_members(c, &own, &record.list);
    enum store_result result =
        store_initialise_with(c->serve.dir, &own, &record, 0, storage, why, sizeof why);
    if (result != STORE_OK)
        return join_fail(exit_for_store(result), why, "the cell was not changed");
    LOG_INFO("joining", log_number("member", own.self), log_text("name", own.cell_name),
             log_text("address", c->address),
             log_text("so", "this machine waits until `coordctl member replace` admits it"));
    *ret_state_bytes = 0;
    return COORDD_EXIT_OK;
}

const struct join_kind byzantine_join = {.tls = &byzantine_tls, .create = create};
