/* model_semaphore.c - the semaphore of paths.h, as SM1 to SM11 of docs/semantics.md promise it.
 *
 * The gate has one queue in the order of arrival. Only its first entry gets a permit, and only a
 * stop passes a waiter. A server that grants anything else disagrees with the model. */
#include "coordd/contract/cell_config.h"
#include "tests/sim/model_internal.h"
#include "tests/sim/paths.h"

static bool is_locked(const struct model *m, uint32_t known)
{
    uint32_t path = model_find(m, path_text(known));
    return path != UINT32_MAX && (m->paths[path].claims_count > 0 || m->paths[path].delay != 0);
}

bool model_has_permits_taken(const struct model *m, uint32_t path)
{
    bool taken = false;
    for (uint32_t i = PATHS_PERMIT; i < PATHS_COUNT; i++)
        taken |= is_locked(m, i);
    return taken && path_index(m->paths[path].text) == PATHS_GATE;
}

/* The lowest free permit. */
static enum err choose(const struct model *m, uint32_t limit, uint32_t *permit)
{
    enum err e = ERR_LOCK_HELD;
    for (uint32_t i = PATHS_COUNT; i-- > PATHS_PERMIT;) {
        if (path_limit(i) != limit && is_locked(m, i))
            return ERR_INVALID;
        if (path_limit(i) == limit && !is_locked(m, i)) {
            *permit = i;
            e = ERR_OK;
        }
    }
    return e;
}

enum err model_judge_permit(const struct model *m, const Coord__V1__Acquire *c)
{
    uint32_t permit;
    enum err e = choose(m, c->permits, &permit);
    if (e != ERR_OK || !is_locked(m, PATHS_GATE))
        return e;
    const struct model_path *gate = &m->paths[model_find(m, c->path)];
    bool old_client_chooses = gate->claims_count > 0 && gate->claims[0].generation != 0 &&
                              gate->claims[0].stop_level == 0;
    return old_client_chooses && !c->wait ? ERR_UNSUPPORTED : ERR_LOCK_HELD;
}

uint32_t model_place_in_queue(const struct model_path *p, uint32_t stop_level)
{
    uint32_t at = p->claims_count;
    bool behind_applicant = false;
    for (uint32_t i = 0; stop_level >= LEVEL_0_5 && i < p->claims_count; i++) {
        if (p->claims[i].permits != 0)
            behind_applicant = true;
        else if (p->claims[i].stop_level != 0)
            at = p->claims_count;
        else if (behind_applicant && at == p->claims_count)
            at = i;
    }
    return at;
}

/* Only a stop of level 5 can stand behind waiters of 0.3.0 here. It takes them along. */
uint32_t model_next_in_queue(const struct model_path *p)
{
    uint32_t next = 0;
    bool behind_applicant = false;
    for (; next < p->claims_count &&
           (p->claims[next].generation != 0 || p->claims[next].permits != 0);
         next++)
        behind_applicant |= p->claims[next].permits != 0;
    for (uint32_t i = next; i < p->claims_count; i++)
        if (!behind_applicant || p->claims[i].stop_level != 0)
            return next;
    return p->claims_count;
}

static bool is_open(const struct model_path *gate)
{
    return gate->claims_count > 0 && gate->claims[0].permits != 0 && gate->delay == 0 &&
           model_next_in_queue(gate) == gate->claims_count;
}

static void grant(struct model *m, uint32_t gate, struct model_claim claim, const char *permit)
{
    (void)model_make_for_lock(m, permit, m->paths[gate].transient == model_now(m, gate)->instance);
    claim.permits = 0;
    model_enqueue(m, model_find(m, permit), 0, &claim);
    m->journal->counts[COUNT_PERMITS]++;
}

void model_admit(struct model *m)
{
    uint32_t gate = model_find(m, path_text(PATHS_GATE)), permit = 0;
    if (gate != UINT32_MAX) /* the last permit may have become free */
        model_left_line(m, gate);
    while (gate != UINT32_MAX && is_open(&m->paths[gate])) {
        struct model_claim first = m->paths[gate].claims[0];
        enum err e = choose(m, first.permits, &permit);
        if (e == ERR_LOCK_HELD)
            return;
        model_drop_claim(&m->paths[gate], 0);
        if (e == ERR_OK)
            grant(m, gate, first, path_text(permit));
        else
            model_tell(m, first.session, first.seq, e, 0);
        model_left_line(m, gate);
    }
}
