/* server.c - see server.h. */
#include "coordd/byzantine/host/server.h"

#include <string.h>

#include "coordd/byzantine/host/gate.h"
#include "coordd/byzantine/host/start.h"
#include "coordd/host/exit_codes.h"
#include "coordd/rpc/rpc.h"

_Static_assert((int)BFT_REPLICA_MESSAGE_BYTES_MAX <= (int)RPC_PEER_MESSAGE_BYTES_MAX,
               "each message fits a link");

const struct tls_config byzantine_tls = {.mode = TLS_REQUIRE, .members.byzantine = true};

static void free_server(struct engine *e)
{
    struct keys *keys = e->context;
    bft_replica_free(bft_replica_of(e));
    keys_free(keys);
}

/* Ends the loading, and checks this member's key against the keys for its links, which are known
 * only now. */
static int loaded(struct engine *e, int64_t now_ns)
{
    struct bft_replica *r = bft_replica_of(e);
    bft_replica_loaded(r, now_ns);
    if (memcmp(keys_own(e->context), &bft_replica_peers(r)[e->config->self - 1], BFT_KEY_BYTES) ==
        0)
        return COORDD_EXIT_OK;
    LOG_ERROR("tls", log_text("text", "key.pem is not the key that the cell has for this member"),
              log_number("member", e->config->self),
              log_text("so",
                       "exiting; at a first start, members.pem must be that of this cell; later, a "
                       "new key needs an empty directory and `coordctl member replace`"));
    return COORDD_EXIT_TLS;
}

static void step(struct engine *e, const struct replica_event *event, struct effects *out)
{
    bft_replica_step(bft_replica_of(e), event, out);
}

static void view(const struct engine *e, int64_t now_ns, struct replica_view *ret)
{
    bft_replica_view(bft_replica_of(e), now_ns, ret);
}

static const struct state *state(const struct engine *e)
{
    return bft_replica_state(bft_replica_of(e));
}

static const struct cell_config *members(const struct engine *e)
{
    return bft_replica_members(bft_replica_of(e));
}

static const uint8_t *key_of(const struct engine *e, uint32_t id)
{
    return bft_replica_peers(bft_replica_of(e))[id - 1].bytes;
}

int byzantine_server_new(const struct engine_start *start, struct engine **ret)
{
    struct bft_replica_config config = {0};
    struct bft_replica *replica;
    struct keys *keys = NULL;
    const char *why = "";
    start_warn_of_settings(start->settings);
    int status = start_check_settings(start->settings);
    if (status == COORDD_EXIT_OK)
        status = start_read_keys(start->settings, start->config->self, &keys, config.founders);
    if (status == COORDD_EXIT_OK) {
        config.crypto = keys_crypto(keys);
        if (bft_replica_new(start->config, &config, start->durable, &replica, &why) != ERR_OK) {
            LOG_ERROR("configuration", log_text("text", why));
            status = COORDD_EXIT_USAGE;
        }
    }
    if (status != COORDD_EXIT_OK) {
        keys_free(keys);
        return status;
    }
    *ret = bft_replica_engine(replica);
    **ret = (struct engine){
        .config = (*ret)->config,
        .context = keys, /* owned */
        .free = free_server,
        .load_checkpoint = bft_replica_load_checkpoint,
        .load_record = bft_replica_load_record,
        .load_checkpoint_end = bft_replica_load_checkpoint_end,
        .load_entry = bft_replica_load_entry,
        .loaded = loaded,
        .refusal = gate_refusal,
        .step = step,
        .want_checkpoint = bft_replica_want_checkpoint,
        .add_revocations = bft_replica_add_revocations,
        .revocations = bft_replica_revocations,
        .view = view,
        .stats = bft_replica_stats,
        .state = state,
        .members = members,
        .key_of = key_of,
    };
    return COORDD_EXIT_OK;
}
