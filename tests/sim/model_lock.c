/* model_lock.c - the lock of each node and its line: first come, first served; a
 * release and the grants that follow from it are one revision. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "coordd/contract/cell_config.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "tests/sim/model_access.h"
#include "tests/sim/model_internal.h"
#include "tests/sim/paths.h"

static uint32_t holders_count(const struct model_path *p)
{
    uint32_t count = 0;
    while (count < p->claims_count && p->claims[count].generation != 0)
        count++;
    return count;
}

static bool can_join(const struct model_path *p, bool exclusive)
{
    if (p->delay != 0)
        return false;
    return holders_count(p) == 0 || (!exclusive && !p->claims[0].exclusive);
}

void model_drop_claim(struct model_path *p, uint32_t at)
{
    p->claims_count--;
    memmove(&p->claims[at], &p->claims[at + 1], (p->claims_count - at) * sizeof(p->claims[0]));
}

void model_forget_claims(struct model *m, uint32_t path)
{
    m->paths[path].claims_count = 0;
    m->paths[path].delay = 0;
}

/* The version shows who holds it now. */
void model_show_lock(struct model *m, uint32_t path)
{
    struct model_version *v = model_change(m, path);
    const struct model_path *p = &m->paths[path];
    v->lock_generation = v->lock_changed = v->revision;
    if (model_remove_spent(m, path)) {
        m->events[m->events_count - 1].was_held = true; /* or delayed */
        m->content_set = false;
        return;
    }
    v->holders_count = holders_count(p);
    v->exclusive = v->holders_count > 0 && p->claims[0].exclusive;
    v->delayed = p->delay != 0;
    for (uint32_t i = 0; i < v->holders_count && i < MODEL_HOLDERS_MAX; i++)
        v->holders[i] = p->claims[i].generation;
    if (m->content_set)
        model_event(m, path, COORD__V1__EVENT__KIND__CONTENT);
    m->content_set = false;
    model_event(m, path,
                v->holders_count > 0 ? COORD__V1__EVENT__KIND__LOCK_HELD
                                     : COORD__V1__EVENT__KIND__LOCK_FREE);
}

static void grant_one(struct model *m, uint32_t path, uint32_t at)
{
    struct model_version *v = model_change(m, path);
    struct model_claim *claim = &m->paths[path].claims[at];
    uint32_t known = path_index(m->paths[path].text);
    claim->generation = v->revision;
    if (claim->sets_content)
        model_set_content(m, v,
                          &(struct model_content){claim->content_hash, claim->content_number,
                                                  claim->content_length});
    m->journal->counts[COUNT_GRANTS]++;
    if (known < PATHS_COUNT) {
        /* Those who share it are let in together. */
        if (v->revision < m->last_grant[known] ||
            (v->revision == m->last_grant[known] && claim->exclusive))
            journal_fail(m->journal, VERDICT_SAFETY,
                         "%s is granted with generation %" PRIu64 " after %" PRIu64,
                         m->paths[path].text, v->revision, m->last_grant[known]);
        m->last_grant[known] = v->revision;
    }
    model_tell(m, claim->session, claim->seq, ERR_OK, claim->generation);
    journal_trace(m->journal, "%s is granted to session %" PRIu64 ", generation %" PRIu64,
                  m->paths[path].text, claim->session, claim->generation);
    m->listener.granted(m->listener.context, known, claim->session, claim->exclusive);
}

/* Grants from the front what can be granted. */
static uint32_t let_in(struct model *m, uint32_t path)
{
    struct model_path *p = &m->paths[path];
    uint32_t granted = 0;
    for (;;) {
        uint32_t at = holders_count(p), next = model_next_in_queue(p);
        if (next == p->claims_count || !can_join(p, p->claims[next].exclusive) ||
            (p->claims[next].awaits_permits && model_has_permits_taken(m, path)))
            return granted;
        struct model_claim claim = p->claims[next];
        m->journal->counts[COUNT_STOPS] += next > at;
        memmove(&p->claims[at + 1], &p->claims[at], (next - at) * sizeof(claim));
        p->claims[at] = claim;
        grant_one(m, path, at);
        granted++;
    }
}

/* E7. A candidate that is no stop came before level 7, and is known only by the value of its grant.
 * Before that level, only a forced resignation from a transient node clears the value. */
static bool value_ends_with(const struct model *m, uint32_t path, const struct model_claim *claim)
{
    const struct model_version *v = model_now(m, path);
    bool is_known = claim->stop_level >= LEVEL_0_5;
    if (!claim->sets_content || claim->generation == 0 || v->content_length == 0)
        return false;
    if (!m->ends_values)
        return is_known && claim->revoked && v->instance == m->paths[path].transient;
    m->journal->counts[COUNT_VALUES_ENDED]++;
    return is_known ||
           (v->content_generation == claim->generation &&
            (v->children_generation < claim->generation || v->instance == claim->generation));
}

static void empty_node(struct model *m, uint32_t path)
{
    model_set_content(m, model_change(m, path),
                      &(struct model_content){hash_bytes(0, slice_of(NULL, 0)), 0, 0});
}

static void give_back(struct model *m, uint32_t path, uint32_t at, bool clear_content)
{
    if (clear_content || value_ends_with(m, path, &m->paths[path].claims[at]))
        empty_node(m, path);
    model_drop_claim(&m->paths[path], at);
    if (let_in(m, path) > 0)
        m->journal->counts[COUNT_HAND_OFFS]++;
    model_show_lock(m, path);
}

void model_left_line(struct model *m, uint32_t path)
{
    if (let_in(m, path) > 0)
        model_show_lock(m, path);
}

static bool has_handle(const struct model *m, uint64_t session, uint64_t handle)
{
    for (uint32_t i = 0; i < m->paths_count; i++)
        for (uint32_t k = 0; k < m->paths[i].claims_count; k++)
            if (m->paths[i].claims[k].session == session && m->paths[i].claims[k].handle == handle)
                return true;
    return false;
}

/* Of all sessions of this one's owner. */
static uint64_t waits_count(const struct model *m, uint64_t session)
{
    const char *owner = model_session(m, session)->owner;
    uint64_t count = 0;
    for (const struct model_path *p = m->paths; p < m->paths + m->paths_count; p++)
        for (uint32_t i = holders_count(p); i < p->claims_count; i++)
            count += strcmp(model_session(m, p->claims[i].session)->owner, owner) == 0;
    return count;
}

void model_enqueue(struct model *m, uint32_t path, uint32_t at, const struct model_claim *claim)
{
    struct model_path *p = &m->paths[path];
    if (p->claims_count == p->claims_capacity) {
        p->claims_capacity = p->claims_capacity == 0 ? 8 : 2 * p->claims_capacity;
        p->claims = check_realloc(p->claims, p->claims_capacity * sizeof(p->claims[0]));
    }
    m->journal->counts[COUNT_STOPS_PAST_OLD_WAITERS] += at < p->claims_count;
    memmove(&p->claims[at + 1], &p->claims[at], (p->claims_count++ - at) * sizeof(*claim));
    p->claims[at] = *claim;
    model_left_line(m, path);
}

static enum err judge_turn(const struct model_path *p, uint32_t at, bool exclusive, bool stops)
{
    for (uint32_t i = holders_count(p); i < at; i++)
        if (!stops || p->claims[i].permits == 0)
            return ERR_LOCK_HELD;
    return can_join(p, exclusive) ? ERR_OK : ERR_LOCK_HELD;
}

enum err model_acquire(struct model *m, const Coord__V1__Command *command, bool *ret_waits)
{
    const Coord__V1__Acquire *c = command->acquire;
    uint64_t session = command->session;
    bool exclusive = c->mode == COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    uint32_t path = model_find(m, c->path);
    bool there = path != UINT32_MAX && model_alive(m, path);
    if (c->instance != 0 && (!there || model_now(m, path)->instance != c->instance))
        return ERR_INSTANCE_GONE;
    if (!there) {
        enum err e = !c->transient && c->permits == 0 && !command->creates_node ? ERR_NO_NODE
                     : has_handle(m, session, c->handle)
                         ? ERR_INVALID
                         : model_make_for_lock(m, c->path, c->transient);
        if (e != ERR_OK)
            return e;
        path = model_find(m, c->path);
    }
    uint64_t owner = model_now(m, path)->owner;
    if (owner != 0 && owner != session)
        return ERR_EPHEMERAL;
    if (has_handle(m, session, c->handle))
        return ERR_INVALID;
    struct model_path *p = &m->paths[path];
    uint32_t stop_level = c->permits == 0 && command->level >= LEVEL_TRANSIENT ? command->level : 0;
    uint32_t at = model_place_in_queue(p, stop_level);
    enum err turn =
        c->permits != 0 ? model_judge_permit(m, c) : judge_turn(p, at, exclusive, stop_level != 0);
    bool awaits_permits = command->awaits_permits && stop_level != 0;
    if (awaits_permits && model_has_permits_taken(m, path)) {
        turn = ERR_LOCK_HELD;
        m->journal->counts[COUNT_WAITS_FOR_PERMITS]++;
    }
    bool is_free = turn == ERR_OK;
    if (!is_free && (turn != ERR_LOCK_HELD || !c->wait))
        return turn;
    if (!is_free && m->waits_max != UINT64_MAX && waits_count(m, session) >= m->waits_max)
        return ERR_QUOTA;
    if (c->transient && owner == 0 &&
        model_right(m, command->principal, c->path, m->revision) >= RIGHT_WRITE) {
        p->transient = model_now(m, path)->instance;
        p->versions[p->versions_count - 1].permanent_from = UINT64_MAX; /* takes no revision */
    }
    struct model_content content = {0, 0, 0};
    bool sets = c->on_grant_case == COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    if (sets)
        content = model_content_of(c->content);
    const struct model_claim claim = {
        .permits = c->permits,
        .stop_level = stop_level,
        .awaits_permits = awaits_permits,
        .session = session,
        .seq = command->seq,
        .handle = c->handle,
        .exclusive = exclusive,
        .lock_delay_ms = c->lock_delay_ms,
        .sets_content = sets,
        .content_hash = content.hash,
        .content_number = content.number,
        .content_length = content.length,
    };
    model_enqueue(m, path, at, &claim);
    *ret_waits = true; /* the grant answers, now or later */
    return ERR_OK;
}

enum err model_release_lock(struct model *m, uint64_t session, const Coord__V1__Release *c)
{
    uint32_t path = model_find(m, c->path);
    bool there = path != UINT32_MAX && model_alive(m, path);
    if (c->instance != 0 && (!there || model_now(m, path)->instance != c->instance))
        return ERR_INSTANCE_GONE;
    if (!there)
        return ERR_NOT_HELD;
    const struct model_path *p = &m->paths[path];
    for (uint32_t i = 0; i < p->claims_count; i++)
        if (p->claims[i].session == session && p->claims[i].handle == c->handle &&
            p->claims[i].generation != 0) {
            give_back(m, path, i, c->clear_content);
            return ERR_OK;
        }
    return ERR_NOT_HELD;
}

enum err model_cancel(struct model *m, uint64_t session, uint64_t acquire_seq)
{
    for (uint32_t i = 0; i < m->paths_count; i++) {
        struct model_path *p = &m->paths[i];
        for (uint32_t k = 0; k < p->claims_count; k++) {
            if (p->claims[k].session != session || p->claims[k].seq != acquire_seq)
                continue;
            if (p->claims[k].generation != 0) {
                give_back(m, i, k, false);
            } else {
                model_tell(m, session, acquire_seq, ERR_CANCELLED, 0);
                model_drop_claim(p, k);
                model_left_line(m, i);
            }
            return ERR_OK;
        }
    }
    return ERR_OK;
}

/* Of two delays the longer counts, in full. */
static void begin_delay(struct model *m, struct model_path *p, uint32_t delay_ms)
{
    p->delay_ms = p->delay != 0 && p->delay_ms > delay_ms ? p->delay_ms : delay_ms;
    p->delay = model_step(m);
    m->journal->counts[COUNT_LOCK_DELAYS]++;
    m->listener.delayed(m->listener.context, path_index(p->text), p->delay_ms);
}

/* Takes the session's claims of one path out, the waiting ones only or all. */
static void leave(struct model *m, uint32_t path, uint64_t session, bool lines_only, bool died)
{
    struct model_path *p = &m->paths[path];
    uint32_t delay_ms = 0;
    bool left = false, held = false;
    for (uint32_t k = p->claims_count; k-- > 0;) {
        const struct model_claim *claim = &p->claims[k];
        bool holds = claim->generation != 0;
        if (claim->session != session || (lines_only && holds))
            continue;
        if (died && holds && claim->lock_delay_ms > delay_ms)
            delay_ms = claim->lock_delay_ms;
        if (value_ends_with(m, path, claim))
            empty_node(m, path);
        left = true;
        held |= holds;
        model_drop_claim(p, k);
    }
    if (!held) {
        if (left)
            model_left_line(m, path);
        return;
    }
    if (delay_ms > 0)
        begin_delay(m, p, delay_ms);
    if (let_in(m, path) > 0)
        m->journal->counts[COUNT_HAND_OFFS]++;
    model_show_lock(m, path);
}

void model_leave_lines(struct model *m, uint64_t session)
{
    for (uint32_t i = 0; i < m->paths_count; i++)
        leave(m, i, session, true, false);
}

void model_leave_locks(struct model *m, uint64_t session, bool died)
{
    for (uint32_t i = 0; i < m->paths_count; i++)
        leave(m, i, session, false, died);
}

/* Whoever holds it holds it until it lets go, its session is over, or its own time is. */
enum err model_force_unlock(struct model *m, const Coord__V1__ForceUnlock *c)
{
    uint32_t path = model_find(m, c->path);
    bool there = path != UINT32_MAX && model_alive(m, path);
    if (c->instance != 0 && (!there || model_now(m, path)->instance != c->instance))
        return ERR_INSTANCE_GONE;
    if (!there)
        return ERR_NO_NODE;
    struct model_path *p = &m->paths[path];
    uint32_t holders = holders_count(p);
    if (holders == 0)
        return ERR_NOT_HELD;
    for (uint32_t i = 0; holders > 0; holders--) {
        if (model_session(m, p->claims[i].session)->keep_ms != 0)
            model_end_kept(m, p->claims[i].session, true);
        else
            p->claims[i++].revoked = true;
    }
    m->journal->counts[COUNT_LOCKS_FORCED]++;
    return ERR_OK;
}

/* Returns NULL if no such grant is revoked. */
static struct model_claim *find_revoked(struct model *m, uint64_t session, uint64_t handle,
                                        uint64_t generation, uint32_t *ret_path)
{
    for (uint32_t i = 0; i < m->paths_count; i++)
        for (uint32_t k = 0; k < m->paths[i].claims_count; k++) {
            struct model_claim *claim = &m->paths[i].claims[k];
            if (claim->revoked && claim->session == session && claim->handle == handle &&
                claim->generation == generation) {
                *ret_path = i;
                return claim;
            }
        }
    return NULL;
}

enum err model_acknowledge_revoked(struct model *m, uint64_t session,
                                   const Coord__V1__AcknowledgeRevoked *c)
{
    uint32_t path;
    struct model_claim *claim = find_revoked(m, session, c->handle, c->generation, &path);
    if (claim == NULL)
        return ERR_NOT_HELD;
    claim->acknowledged = true;
    return ERR_OK;
}

/* Only that grant ends, as if its holder had died. */
void model_expire_revoked(struct model *m, const Coord__V1__ExpireRevoked *c)
{
    uint32_t path;
    const struct model_claim *claim = find_revoked(m, c->session, c->handle, c->generation, &path);
    if (c->ballot < m->leader_ballot || claim == NULL || !claim->acknowledged)
        return;
    struct model_path *p = &m->paths[path];
    m->journal->counts[COUNT_REVOKED_LOCKS_EXPIRED]++;
    m->listener.revoked_over(m->listener.context, c->session, c->handle);
    if (claim->lock_delay_ms > 0 && model_now(m, path)->owner == 0)
        begin_delay(m, p, claim->lock_delay_ms);
    give_back(m, path, (uint32_t)(claim - p->claims), false);
}

void model_end_delay(struct model *m, const Coord__V1__EndLockDelay *c)
{
    uint32_t path = model_find(m, c->path);
    if (c->ballot < m->leader_ballot || path == UINT32_MAX || !model_alive(m, path) ||
        model_now(m, path)->instance != c->instance)
        return;
    struct model_path *p = &m->paths[path];
    if (p->delay == 0 || p->delay != c->generation)
        return;
    p->delay = 0;
    m->listener.delay_over(m->listener.context, path_index(p->text));
    if (let_in(m, path) > 0)
        m->journal->counts[COUNT_HAND_OFFS]++;
    model_show_lock(m, path);
}

/* <cell>:<instance>:<x or s>:<generation>:<path> */
enum err model_holder(const struct model *m, const char *sequencer, const struct model_claim **ret)
{
    uint64_t instance, generation;
    char mode, path[MODEL_PATH_BYTES];
    if (sscanf(sequencer, "%*32[0-9a-f]:%" SCNu64 ":%c:%" SCNu64 ":%31s", &instance, &mode,
               &generation, path) != 4)
        return ERR_INVALID;
    uint32_t node = model_find(m, path);
    if (node == UINT32_MAX || !model_alive(m, node) || model_now(m, node)->instance != instance)
        return ERR_STALE_SEQUENCER;
    const struct model_path *p = &m->paths[node];
    for (uint32_t i = 0; i < holders_count(p); i++)
        if (p->claims[i].generation == generation && p->claims[i].exclusive == (mode == 'x')) {
            *ret = &p->claims[i];
            return ERR_OK;
        }
    return ERR_STALE_SEQUENCER;
}

enum err model_guard(const struct model *m, const char *sequencer)
{
    const struct model_claim *claim;
    return sequencer[0] == '\0' ? ERR_OK : model_holder(m, sequencer, &claim);
}

bool model_locked_by_others(const struct model *m, uint32_t path, uint64_t session, uint64_t handle)
{
    const struct model_path *p = &m->paths[path];
    if (p->claims_count == 0)
        return p->delay != 0;
    return p->delay != 0 || p->claims_count > 1 || session == 0 ||
           p->claims[0].session != session || p->claims[0].handle != handle;
}
