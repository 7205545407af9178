/* state.c - the life of a state, and its plain facts. See state.h. */
#include "coordd/state/state.h"

#include <stdlib.h>
#include <string.h>

#include "coord/v1/command.pb-c.h"
#include "coordd/state/hand_over.h"
#include "coordd/state/lock.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "coordd/state/session.h"
#include "libcoord/base/check.h"

_Static_assert((int)ERR_NO_SPACE == (int)COORD__V1__STATUS__NO_SPACE, "one table of outcomes");
_Static_assert((int)ERR_FORGOTTEN == (int)COORD__V1__STATUS__FORGOTTEN, "one table of outcomes");
_Static_assert((int)ERR_EXPIRED == (int)COORD__V1__STATUS__EXPIRED, "one table of outcomes");
_Static_assert((int)ERR_CANCELLED == (int)COORD__V1__STATUS__CANCELLED, "one table of outcomes");

struct state *state_new(const uint8_t cell[STATE_CELL_ID_BYTES])
{
    struct state *s = check_calloc(1, sizeof *s);
    record_init(&s->record, RECORD_META);
    record_init(&s->keeps.record, RECORD_CLOCK);
    record_init(&s->links.record, RECORD_LINK);
    memcpy(s->cell, cell, sizeof s->cell);
    s->feature_level = STATE_FEATURE_LEVEL;
    s->revision = STATE_REVISION_FIRST;
    s->limits = limits_of_a_new_cell;
    s->history.floor = STATE_REVISION_FIRST; /* of the root's making nobody is told */
    s->work = &s->own_work;
    list_init(&s->gates_due);
    list_init(&s->contended);
    ledger_init(&s->ledger);
    subtrees_init(&s->subtrees);
    /* No bound but those of a batch and of a session's end. */
    arena_init(&s->arena, SIZE_MAX);

    s->seen = check_calloc(NODES_SEEN, sizeof(struct node *));
    (void)node_new_root(s);
    node_date_root(s, STATE_REVISION_FIRST);
    ledger_touch(&s->ledger, &s->record);
    ledger_settle(s);
    return s;
}

void state_free(struct state *s)
{
    if (s == NULL)
        return;
    acl_free_all(s);
    links_free_all(s);
    quota_free_all(s);
    revocations_release(&s->revocations);
    lock_free_all(s);
    node_free_all(s);
    subtrees_release(&s->subtrees);
    zk_free_unused_acls(s);
    free(s->seen);
    sessions_free_all(s);
    history_free_all(&s->history);
    versions_free_all(s);
    hand_over_free(s->hand_over);
    ledger_release(&s->ledger);
    arena_release(&s->arena);
    buffer_release(&s->last_key);
    buffer_release(&s->unlocked);
    free(s);
}

void state_count_work(struct state *s, uint64_t *work)
{
    s->work = work;
}

uint64_t state_leader_ballot(const struct state *s)
{
    return s->leader_ballot;
}

uint64_t state_revision(const struct state *s)
{
    return s->revision;
}

uint64_t state_time_ms(const struct state *s)
{
    return s->time_ms;
}

uint64_t state_nodes_count(const struct state *s)
{
    return s->nodes_count;
}

struct state_locks state_locks(const struct state *s)
{
    return (struct state_locks){s->holders_count, s->waiters_count, s->delays.count};
}

uint64_t state_sessions_count(const struct state *s)
{
    return s->sessions.count;
}

uint64_t state_sessions_opened(const struct state *s)
{
    return s->sessions_opened;
}

uint64_t state_bytes(const struct state *s)
{
    return s->ledger.bytes;
}

void state_hash(const struct state *s, uint64_t ret[2])
{
    ret[0] = s->ledger.hash[0];
    ret[1] = s->ledger.hash[1];
}

void state_hash_put(const uint64_t hash[2], uint8_t out[STATE_HASH_BYTES])
{
    for (size_t i = 0; i < STATE_HASH_BYTES; i++)
        out[i] = (uint8_t)(hash[i / 8] >> (8 * (i % 8)));
}

void state_hash_take(const uint8_t bytes[STATE_HASH_BYTES], uint64_t ret[2])
{
    struct reader r = reader_of(slice_of(bytes, STATE_HASH_BYTES));
    ret[0] = reader_u64(&r);
    ret[1] = reader_u64(&r);
}

Coord__V1__FolderStat state_folder_stat(const struct state *s, struct slice path, uint64_t revision)
{
    const struct node *node = node_find(s, path);
    Coord__V1__FolderStat stat = COORD__V1__FOLDER_STAT__INIT;
    if (node != NULL && node_modified_revision(node) <= revision) {
        stat.children_count = (uint32_t)node->children.count;
        stat.children_generation = node->children_generation;
        stat.modified_ms = node->modified_ms;
    }
    return stat;
}

bool state_content(const struct state *s, struct slice path, struct slice *ret_content,
                   uint64_t *ret_generation)
{
    const struct node *node = node_find(s, path);
    if (node == NULL)
        return false;
    *ret_content = node_content(node);
    *ret_generation = node->content_generation;
    return true;
}

uint32_t state_lock_line(const struct state *s, struct slice path, Coord__V1__LockMode mode)
{
    const struct node *node = node_find(s, path);
    if (node == NULL || lock_is_free_for(node, mode, true, false))
        return 0;
    bool shared = mode == COORD__V1__LOCK_MODE__LOCK_SHARED; /* may get it with all others */
    return shared ? 1 : 1 + node->lock->waiters_count - node->lock->applicants_count;
}

static bool has_waiters(const struct node *node)
{
    return node != NULL && node->lock != NULL && node->lock->waiters_count > 0;
}

bool state_lock_is_awaited(const struct state *s, struct slice path)
{
    const struct node *node = node_find(s, path);
    return node != NULL && (has_waiters(node) || has_waiters(node->parent));
}

bool state_lock_holder(const struct state *s, struct slice path, uint64_t *ret_session,
                       uint64_t *ret_generation)
{
    const struct node *node = node_find(s, path);
    if (node == NULL || lock_mode(node->lock) != COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE)
        return false;
    const struct claim *holder = container_of(node->lock->holders.next, struct claim, place);
    *ret_session = holder->session->id;
    *ret_generation = holder->generation;
    return true;
}

bool state_stat(const struct state *s, struct slice path, struct buffer *stat)
{
    const char *why;
    if (path_check(path, &limits_of_trees, &why) != ERR_OK)
        return false;
    const struct node *node = node_find(s, path);
    if (node == NULL)
        return false;
    char text[STATE_PATH_BYTES_HARD + 1];
    Coord__V1__Stat message;
    memcpy(text, path.data, path.length);
    text[path.length] = '\0';
    node_stat(s, node, text, &message);
    coord__v1__stat__pack(&message,
                          buffer_extend(stat, coord__v1__stat__get_packed_size(&message)));
    return true;
}

uint64_t state_session_last_seq(const struct state *s, uint64_t session)
{
    const struct session *found = sessions_find(s, session);
    return found == NULL ? 0 : found->highest;
}

enum state_seq state_session_seq(const struct state *s, uint64_t session, uint64_t seq,
                                 struct slice *ret_answer)
{
    *ret_answer = slice_of(NULL, 0);
    const struct session *found = sessions_find(s, session);
    if (found == NULL || seq == 0)
        return STATE_SEQ_REFUSED;
    if (seq > found->highest)
        return STATE_SEQ_NEW;
    const struct kept *kept = kept_find(found, seq);
    if (kept != NULL) {
        *ret_answer = kept_answer(kept);
        return STATE_SEQ_ANSWERED;
    }
    const struct claim *claim = claim_of_seq(found, seq);
    return claim != NULL && !claim_is_held(claim) ? STATE_SEQ_WAITING : STATE_SEQ_REFUSED;
}

enum state_hold state_session_hold(const struct state *s, uint64_t session)
{
    const struct session *found = sessions_find(s, session);
    if (found == NULL)
        return STATE_HOLD_NONE;
    return session_hold(found);
}

static bool describe_delay(const struct delay *delay, struct state_delay *ret)
{
    if (delay == NULL)
        return false;
    *ret = (struct state_delay){.path = lock_path(delay->lock),
                                .instance = delay->lock->node->instance,
                                .generation = delay->generation,
                                .delay_ms = delay->delay_ms};
    return true;
}

bool state_delay_next(const struct state *s, struct slice after, struct state_delay *ret)
{
    return describe_delay(delay_above(s, after), ret);
}

bool state_delay_at(const struct state *s, struct slice path, struct state_delay *ret)
{
    const struct node *node = s->delays.count == 0 ? NULL : node_find(s, path);
    return node != NULL && node->lock != NULL && describe_delay(node->lock->delay, ret);
}

bool state_is_revoked(const struct state *s, uint64_t session, uint64_t handle)
{
    const struct session *found = sessions_find(s, session);
    if (found == NULL || session_hold(found) != STATE_HOLD_REVOKED)
        return false;
    const struct claim *claim = claim_of_handle(found, handle);
    return claim != NULL && claim->revoked && !claim->acknowledged;
}

bool state_is_acknowledged(const struct state *s, uint64_t session, uint64_t handle,
                           uint64_t generation)
{
    const struct claim *claim = claim_of_grant(sessions_find(s, session), handle, generation);
    return claim != NULL && claim->acknowledged;
}

bool state_revoked_next(const struct state *s, uint64_t session, uint64_t after,
                        struct state_revoked *ret)
{
    const struct session *found = sessions_find(s, session);
    if (found == NULL || found->revoked_count == 0)
        return false;
    const struct claim *claim = claim_above_handle(found, after);
    for (; claim != NULL && !claim->revoked; ++*s->work)
        claim = claim_above_handle(found, claim->handle);
    if (claim == NULL)
        return false;
    *ret = (struct state_revoked){.path = lock_path(claim->lock),
                                  .instance = claim->lock->node->instance,
                                  .generation = claim->generation,
                                  .handle = claim->handle,
                                  .is_acknowledged = claim->acknowledged};
    return true;
}
