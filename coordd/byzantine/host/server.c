/* server.c - see server.h. */
#include "coordd/byzantine/host/server.h"

#include <stdlib.h>

#include "coordd/byzantine/host/gate.h"
#include "coordd/byzantine/host/start.h"
#include "coordd/host/exit_codes.h"
#include "coordd/rpc/rpc.h"
#include "libcoord/base/check.h"

_Static_assert((int)BFT_REPLICA_MESSAGE_BYTES_MAX <= (int)RPC_PEER_MESSAGE_BYTES_MAX,
               "each message fits a link");

const struct tls_config byzantine_tls = {.mode = TLS_REQUIRE, .members.byzantine = true};

static struct bft_replica *replica_of(const struct engine *e)
{
    return byzantine_server_of(e)->replica;
}

static void free_server(struct engine *e)
{
    bft_replica_free(replica_of(e));
    keys_free(byzantine_server_of(e)->keys);
    free(e);
}

static enum err load_checkpoint(struct engine *e, uint64_t slot, struct slice about,
                                const char **ret_why)
{
    return bft_replica_load_checkpoint(replica_of(e), slot, about, ret_why);
}

static enum err load_record(struct engine *e, struct slice key, struct slice value)
{
    return bft_replica_load_record(replica_of(e), key, value);
}

static enum err load_checkpoint_end(struct engine *e)
{
    return bft_replica_load_checkpoint_end(replica_of(e));
}

static enum err load_entry(struct engine *e, const struct log_entry *entry)
{
    return bft_replica_load_entry(replica_of(e), entry);
}

/* Only now are the keys of the present term known. */
static int loaded(struct engine *e, int64_t now_ns)
{
    const struct byzantine_server *s = byzantine_server_of(e);
    bft_replica_loaded(s->replica, now_ns);
    if (memcmp(keys_own(s->keys), &bft_replica_peers(s->replica)[s->self - 1], BFT_KEY_BYTES) == 0)
        return COORDD_EXIT_OK;
    LOG_ERROR("tls", log_text("text", "key.pem is not the key that the cell has for this member"),
              log_number("member", s->self),
              log_text("so",
                       "exiting; at a first start, members.pem must be that of this cell; later, a "
                       "new key needs an empty directory and `coordctl member replace`"));
    return COORDD_EXIT_TLS;
}

static void step(struct engine *e, const struct replica_event *event, struct effects *out)
{
    bft_replica_step(replica_of(e), event, out);
}

static void want_checkpoint(struct engine *e)
{
    bft_replica_want_checkpoint(replica_of(e));
}

static void report_backups(struct engine *e, const struct backup_status *status)
{
    bft_replica_report_backups(replica_of(e), status);
}

static void report_transport(struct engine *e, const struct transport_status *status)
{
    bft_replica_report_transport(replica_of(e), status);
}

static bool add_revocations(struct engine *e, struct slice entry)
{
    return bft_replica_add_revocations(replica_of(e), entry);
}

static const struct revocations *revocations(struct engine *e)
{
    return bft_replica_revocations(replica_of(e));
}

static void view(const struct engine *e, int64_t now_ns, struct replica_view *ret)
{
    bft_replica_view(replica_of(e), now_ns, ret);
}

static void figures(const struct engine *e, struct replica_figures *ret)
{
    const struct bft_status status = bft_replica_agreement(replica_of(e));
    bft_replica_figures(replica_of(e), ret);
    ret->byzantine = true;
    ret->view = status.view;
    ret->liars = status.convicted;
}

static const struct state *state(const struct engine *e)
{
    return bft_replica_state(replica_of(e));
}

static const struct cell_config *members(const struct engine *e)
{
    return bft_replica_members(replica_of(e));
}

static const uint8_t *key_of(const struct engine *e, uint32_t id)
{
    return bft_replica_peers(replica_of(e))[id - 1].bytes;
}

static const struct engine functions = {
    .free = free_server,
    .load_checkpoint = load_checkpoint,
    .load_record = load_record,
    .load_checkpoint_end = load_checkpoint_end,
    .load_entry = load_entry,
    .loaded = loaded,
    .refusal = gate_refusal,
    .step = step,
    .want_checkpoint = want_checkpoint,
    .report_backups = report_backups,
    .report_transport = report_transport,
    .add_revocations = add_revocations,
    .revocations = revocations,
    .view = view,
    .figures = figures,
    .state = state,
    .members = members,
    .key_of = key_of,
};

int byzantine_server_new(const struct engine_start *start, struct engine **ret)
{
    struct byzantine_server *s = check_calloc(1, sizeof *s);
    struct bft_replica_config config = {0};
    int status = start_check_settings(start->settings);
    const char *why = "";
    s->engine = functions;
    s->self = start->config->self;
    if (status == COORDD_EXIT_OK)
        status = start_read_keys(start->settings, s->self, &s->keys, config.founders);
    if (status == COORDD_EXIT_OK) {
        config.crypto = keys_crypto(s->keys);
        if (bft_replica_new(start->config, &config, start->durable, &s->replica, &why) != ERR_OK) {
            LOG_ERROR("configuration", log_text("text", why));
            status = COORDD_EXIT_USAGE;
        }
    }
    if (status == COORDD_EXIT_OK)
        *ret = &s->engine;
    else
        free_server(&s->engine);
    return status;
}
