/* join.c - `coordd join`: turns a token into a data directory, and serves it. For a Paxos cell:
 *
 *   store an incarnation -> try the address -> ask the leader -> create log.db -> serve
 *
 * The directory and its disk space are prepared before the token is used. After a crash at any step
 * the same command goes on: the cell accepts the same incarnation again, and once log.db exists the
 * command is `coordd serve`. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/admin/init.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/exposure.h"
#include "coordd/host/security.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/random.h"
#include "coordd/rpc/port.h"
#include "coordd/rpc/probe.h"
#include "coordd/state/state.h"
#include "coordd/storage/epoch_file.h"
#include "coordd/storage/joining.h"
#include "libcoord/base/units.h"

enum {
    ASK_MS = 5000,
    PAUSE_MS = 200, /* between two rounds over the token's addresses */
    REDIRECTS_MAX = 3,
    REPORT_EVERY_MS = 5000,
};

struct join {
    const struct join_config *config; /* borrowed */
    struct tls *tls;                  /* borrowed; NULL: off */
    struct joining directory;
    struct join_answer answer;
    int64_t deadline_ns;
    bool may_be_bound;
    char reason[2 * PROBE_TEXT_BYTES + 2]; /* why the last attempt failed */
};

int join_fail(int status, const char *text, const char *so)
{
    LOG_ERROR("join", log_text("text", text), log_text("so", so));
    return status;
}

static enum join_outcome ask_server(struct join *j, const char *first)
{
    const struct join_request request = {&j->config->token, j->config->address,
                                         j->directory.incarnation, j->tls, j->config->serve.seat};
    char address[PROBE_TEXT_BYTES];
    enum join_outcome outcome = JOIN_REDIRECTED;
    for (int i = 0; outcome == JOIN_REDIRECTED && i <= REDIRECTS_MAX; i++) {
        (void)snprintf(address, sizeof address, "%s", i == 0 ? first : j->answer.text);
        outcome = probe_join(address, &request, ASK_MS, &j->answer);
    }
    j->may_be_bound |= outcome == JOIN_ACCEPTED || outcome == JOIN_UNKNOWN;
    (void)snprintf(j->reason, sizeof j->reason, "%s: %s", address,
                   outcome == JOIN_REDIRECTED ? "the cell has no leader" : j->answer.text);
    return outcome;
}

/* Asks each address of the token in turn. A refusal counts only if no server accepts, because an
 * address may belong to another cell by now. */
static int ask_all(struct join *j)
{
    const struct join_token *token = &j->config->token;
    char refusal[sizeof j->reason] = "";
    for (uint32_t i = 0; i < token->addresses_count && clock_now_ns() < j->deadline_ns; i++) {
        enum join_outcome outcome = ask_server(j, token->addresses[i]);
        if (outcome == JOIN_ACCEPTED)
            return COORDD_EXIT_OK;
        if (outcome == JOIN_REFUSED)
            memcpy(refusal, j->reason, sizeof refusal);
    }
    return refusal[0] == '\0'
               ? COORDD_EXIT_NO_CELL
               : join_fail(COORDD_EXIT_REFUSED, refusal, "this server has not joined");
}

static int ask_cell(struct join *j)
{
    const struct join_config *c = j->config;
    int64_t report_ns = 0;
    j->deadline_ns = clock_now_ns() + ms_to_ns(c->timeout_ms);
    while (clock_now_ns() < j->deadline_ns) {
        char why[RPC_WHY_BYTES];
        const char *listen = c->serve.listen[0] != '\0' ? c->serve.listen : c->address;
        enum rpc_result result = c->only_prepares ? RPC_OK : port_try_listen(listen, why);
        if (result != RPC_OK)
            return join_fail(exit_for_rpc(result), why,
                             "correct --address or --listen, and run the command again");
        int status = ask_all(j);
        if (status != COORDD_EXIT_NO_CELL)
            return status;
        if (clock_now_ns() >= report_ns) {
            LOG_WARNING("join", log_text("text", j->reason), log_text("so", "retrying"));
            report_ns = clock_now_ns() + ms_to_ns(REPORT_EVERY_MS);
        }
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return join_fail(
        COORDD_EXIT_NO_CELL, j->reason,
        "no leader answered in time; check the cell and the addresses in the token, and "
        "run the command again");
}

static int create_log(const struct join *j, const struct store_options *storage)
{
    const struct join_config *c = j->config;
    struct store_identity own = {.self = c->token.id, .incarnation = j->directory.incarnation};
    struct member_record record = {.level = j->answer.list.level, .list = j->answer.list};
    char why[SETTINGS_WHY_BYTES] = "";
    memcpy(own.cell, c->token.cell, sizeof own.cell);
    memcpy(own.cell_name, j->answer.cell_name, sizeof own.cell_name);
    enum store_result result =
        store_initialise_with(c->serve.dir, &own, &record, 0, storage, why, sizeof why);
    if (result != STORE_OK)
        return join_fail(
            exit_for_store(result), why,
            "the token is bound to this directory; keep it, and run the command again");
    /* The new member learns from the others whether the epoch has served. */
    const struct epoch_facts facts = {.wait_ms = LIMIT_SESSION_TTL_MAX_MS};
    if (record.list.epoch > CELL_EPOCH_FIRST &&
        epoch_file_write(c->serve.dir, record.list.epoch, &facts, why, sizeof why) != STORE_OK)
        LOG_WARNING("join", log_text("text", why),
                    log_text("so", "its epoch counts as having served"));
    LOG_INFO("joined", log_number("member", own.self), log_text("name", own.cell_name),
             log_text("address", c->address));
    return COORDD_EXIT_OK;
}

static int join_cell(const struct join_config *config, struct tls *tls,
                     const struct store_options *storage, uint64_t *ret_state_bytes)
{
    struct join j = {.config = config, .tls = tls};
    const struct serve_config *c = &config->serve;
    char why[SETTINGS_WHY_BYTES] = "";
    enum store_result result =
        joining_begin(&j.directory, c->dir, random_incarnation(), c->wal_bytes, why, sizeof why);
    if (result != STORE_OK)
        return join_fail(exit_for_store(result), why, "nothing was changed");
    int status = ask_cell(&j);
    if (j.may_be_bound)
        joining_end(&j.directory);
    else
        joining_undo(&j.directory);
    if (status == COORDD_EXIT_OK)
        status = create_log(&j, storage);
    if (status == COORDD_EXIT_OK)
        *ret_state_bytes = j.answer.state_bytes;
    return status;
}

const struct join_kind paxos_join = {.create = join_cell};

static int prepare_directory(const struct join_config *c, const struct join_kind *kind,
                             struct tls *tls, const struct store_options *storage,
                             uint64_t *ret_state_bytes)
{
    char why[SETTINGS_WHY_BYTES], cell[2 * REPLICA_CELL_ID_BYTES + 1];
    struct store_identity own;
    struct cell_config list;
    enum store_result result = store_peek(c->serve.dir, &own, &list);
    if (result == STORE_CORRUPT)
        return COORDD_EXIT_OK; /* it may need its WAL; loading it checks the cell and the id */
    if (result != STORE_OK)
        return kind->create(c, tls, storage, ret_state_bytes);
    if (own.self == c->token.id && list.epoch == c->token.epoch &&
        memcmp(own.cell, c->token.cell, sizeof own.cell) == 0)
        return COORDD_EXIT_OK;
    hex_encode(own.cell, sizeof own.cell, cell);
    (void)snprintf(why, sizeof why,
                   "%.256s already holds member %u of cell %s (%s), epoch %" PRIu64, c->serve.dir,
                   own.self, cell, own.cell_name, list.epoch);
    return join_fail(COORDD_EXIT_EXISTS, why,
                     "nothing was changed; a new member needs an empty directory");
}

/* Refuses a server that could not start, before it uses up the token. With --no-serve, another
 * process will serve the directory, and has its own settings. */
static int check_exposure(const struct join_config *c)
{
    struct exposure e;
    if (c->only_prepares)
        return COORDD_EXIT_OK;
    exposure_read(&c->serve, &e);
    if (e.address[0] == '\0')
        (void)snprintf(e.address, sizeof e.address, "%s", c->address);
    e.is_kind_known = true;
    return exposure_admit(&c->serve, &e);
}

int join_prepare(const struct join_config *config, const struct join_kind *kind,
                 const struct store_options *storage, struct serve_config *ret)
{
    struct tls *tls = NULL;
    struct serve_config serve = config->serve;
    (void)setenv("GRPC_VERBOSITY", "NONE", 0);
    int status = kind->tls != NULL ? COORDD_EXIT_OK : check_exposure(config);
    if (status == COORDD_EXIT_OK)
        status = security_load(&serve, serve.seat != 0 ? serve.seat : config->token.id,
                               kind->tls != NULL ? kind->tls : &serve.tls, &tls);
    if (status == COORDD_EXIT_OK)
        status = prepare_directory(config, kind, tls, storage, &serve.join_state_bytes);
    tls_free(tls);
    serve.join_address = config->address;
    *ret = serve;
    return status;
}
