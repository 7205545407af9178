/* engine.c - the engine of a Paxos cell. */
#include "coordd/host/engine.h"

#include <stdlib.h>

#include "coordd/host/exit_codes.h"
#include "libcoord/base/check.h"

static void free_engine(struct engine *e)
{
    replica_free(e->paxos);
    free(e);
}

static enum err load_checkpoint(struct engine *e, uint64_t slot, struct slice about,
                                const char **ret_why)
{
    return replica_load_checkpoint(e->paxos, slot, about, ret_why);
}

static enum err load_record(struct engine *e, struct slice key, struct slice value)
{
    return replica_load_record(e->paxos, key, value);
}

static enum err load_checkpoint_end(struct engine *e)
{
    return replica_load_checkpoint_end(e->paxos);
}

static enum err load_entry(struct engine *e, const struct log_entry *entry)
{
    return replica_load_entry(e->paxos, entry);
}

static void load_positions(struct engine *e, struct slice bytes, bool copied)
{
    replica_load_positions(e->paxos, bytes, copied);
}

static int loaded(struct engine *e, int64_t now_ns)
{
    replica_loaded(e->paxos, now_ns);
    return COORDD_EXIT_OK;
}

static void step(struct engine *e, const struct replica_event *event, struct effects *out)
{
    replica_step(e->paxos, event, out);
}

static void want_checkpoint(struct engine *e)
{
    replica_want_checkpoint(e->paxos);
}

static void report_backups(struct engine *e, const struct backup_status *status)
{
    replica_report_backups(e->paxos, status);
}

static void report_transport(struct engine *e, const struct transport_status *status)
{
    replica_report_transport(e->paxos, status);
}

static bool add_revocations(struct engine *e, struct slice entry)
{
    return replica_add_revocations(e->paxos, entry);
}

static const struct revocations *revocations(struct engine *e)
{
    return replica_revocations(e->paxos);
}

static void view(const struct engine *e, int64_t now_ns, struct replica_view *ret)
{
    replica_view(e->paxos, now_ns, ret);
}

static void figures(const struct engine *e, struct replica_figures *ret)
{
    replica_figures(e->paxos, ret);
}

static const struct state *state(const struct engine *e)
{
    return replica_state(e->paxos);
}

static const struct cell_config *members(const struct engine *e)
{
    return replica_members(e->paxos);
}

int engine_new_paxos(const struct engine_start *start, struct engine **ret)
{
    struct replica *replica;
    const char *why = "";
    if (replica_new(start->config, start->durable, &replica, &why) != ERR_OK) {
        LOG_ERROR("configuration", log_text("text", why));
        return COORDD_EXIT_USAGE;
    }
    *ret = check_malloc(sizeof **ret);
    **ret = (struct engine){
        .paxos = replica,
        .free = free_engine,
        .load_checkpoint = load_checkpoint,
        .load_record = load_record,
        .load_checkpoint_end = load_checkpoint_end,
        .load_entry = load_entry,
        .load_positions = load_positions,
        .loaded = loaded,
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
    };
    return COORDD_EXIT_OK;
}
