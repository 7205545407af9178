/* state_limit.c - see state_limit.h. */
#define _GNU_SOURCE
#include "coordd/host/state_limit.h"

#include <fcntl.h>
#include <unistd.h>

#include "coordd/host/exit_codes.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/memory.h"
#include "libcoord/base/units.h"

struct mark {
    char path[SETTING_TEXT_BYTES_MAX + sizeof "/large-state"];
};

static struct mark mark_of(const struct serve_config *set)
{
    struct mark mark;
    (void)snprintf(mark.path, sizeof mark.path, "%s/large-state", set->dir);
    return mark;
}

/* Returns this cell's share of the process's limit `all`. Checking a snapshot blocks the network
 * thread for about 1 us a node, and in a shared process that must stay well below the other cells'
 * leases. The default cell may have been alone before, so it only gives up what the others get. */
static uint64_t share_of(const struct serve_config *set, uint64_t all)
{
    const uint64_t shared_bytes_max = 32 * MIB;
    uint64_t bytes = all / (set->neighbours_count + 1);
    if (!set->is_guest && bytes > shared_bytes_max)
        bytes = all - set->neighbours_count * shared_bytes_max;
    if (set->seating.in_memory)
        bytes /= 3; /* the files on tmpfs take nearly twice as much again */
    if (set->is_guest && (bytes == 0 || bytes > shared_bytes_max))
        return shared_bytes_max;
    return bytes;
}

uint64_t state_limit_of(const struct serve_config *set)
{
    return set->state_bytes_max == STATE_BYTES_AUTO ? share_of(set, memory_for_state(""))
                                                    : set->state_bytes_max;
}

static uint64_t size_of(const struct engine *engine)
{
    struct replica_view view;
    engine_view(engine, clock_now_ns(), &view);
    return view.state_bytes;
}

/* Returns whether the state exceeds the limit by more than an eighth. The margin is for a cell that
 * has merely filled its limit, because some writes still get through then. */
static bool is_far_over(const struct engine *engine, uint64_t limit)
{
    return size_of(engine) > limit + limit / 8;
}

static bool needs_larger_limit(const struct state_limit *l, const struct engine *engine)
{
    if (size_of(engine) <= l->usual_bytes / 2)
        return false;
    uint32_t level = engine_members(engine)->level;
    return level <= LEVEL_BOUNDS ||
           ((l->is_new || level < LEVEL_0_5) && is_far_over(engine, l->usual_bytes));
}

static void set_limit(struct engine *engine, uint64_t bytes)
{
    engine->config->state_bytes_max = bytes;
    if (engine->update_state_limit != NULL)
        engine->update_state_limit(engine);
}

static void keep_larger_limit(struct state_limit *l, const struct serve_config *set,
                              struct engine *engine)
{
    int fd = open(mark_of(set).path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        (void)close(fd);
    LOG_WARNING("limit",
                log_text("text", "this server has too little memory for the cell's data, and keeps "
                                 "the larger state limit of release 0.3.0"),
                log_number("state_mib", size_of(engine) / MIB),
                log_number("limit_mib", l->larger_bytes / MIB),
                log_text("so", "heavy writes can exhaust its memory; add 100 MiB and delete the "
                               "file large-state, or set state_mib"));
    set_limit(engine, l->larger_bytes);
    l->is_settled = true;
}

static bool votes(const struct engine *engine)
{
    const struct cell_member *self = cell_find(engine_members(engine), engine->config->self);
    return self != NULL && self->role == MEMBER_VOTER;
}

/* Sets the limit of a member that does not vote yet. At a promotion the leader uses the limit that
 * was last reported. So a member reports the larger limit while it may need it, and decides once it
 * votes. */
static void set_provisional_limit(const struct state_limit *l, struct engine *engine, bool is_lost)
{
    bool may_need = is_lost || size_of(engine) > l->usual_bytes / 2;
    set_limit(engine, may_need ? l->larger_bytes : l->usual_bytes);
}

void state_limit_round(struct state_limit *l, const struct serve_config *set, struct engine *engine)
{
    if (l->is_settled)
        return;
    struct replica_view view;
    engine_view(engine, clock_now_ns(), &view);
    if (!votes(engine)) {
        l->is_new = true;
        set_provisional_limit(l, engine, view.lost);
        return;
    }
    if (view.applied <= engine_members(engine)->voters_slot)
        return;
    if (needs_larger_limit(l, engine)) {
        keep_larger_limit(l, set, engine);
        return;
    }
    set_limit(engine, l->usual_bytes);
    l->is_new = false;
    l->is_settled = view.led && view.applied >= view.leader_chosen;
}

/* A cell that has merely filled its limit must start, so that nodes can be deleted. */
int state_limit_check(struct state_limit *l, const struct serve_config *set, struct engine *engine)
{
    l->usual_bytes = engine->config->state_bytes_max;
    l->larger_bytes = share_of(set, memory_bytes("") / 3);
    l->is_settled = set->state_bytes_max != STATE_BYTES_AUTO || l->larger_bytes <= l->usual_bytes;
    if (!l->is_settled && (access(mark_of(set).path, F_OK) == 0 || needs_larger_limit(l, engine)))
        keep_larger_limit(l, set, engine);
    if (!l->is_settled && !votes(engine))
        set_provisional_limit(l, engine, false);
    uint64_t limit = engine->config->state_bytes_max, bytes = size_of(engine);
    if (limit == 0 || bytes < limit)
        return COORDD_EXIT_OK;
    bool refuses = set->state_bytes_max == STATE_BYTES_AUTO && set->neighbours_count > 0 &&
                   engine_members(engine)->level > LEVEL_BOUNDS && is_far_over(engine, limit);
    LOG_ERROR(
        "limit", log_text("text", "the cell holds more than its limit on this server"),
        log_number("state_mib", bytes / MIB), log_number("limit_mib", limit / MIB),
        log_text("so", refuses
                           ? "it is not started; set state_mib in its coordd.conf"
                           : "it refuses writes until nodes are deleted or state_mib is raised"));
    return refuses ? COORDD_EXIT_OTHER : COORDD_EXIT_OK;
}
