/* read.c - get, stat, list, check a sequencer, list locks and sessions.
 *
 * A read changes nothing and is served from the state as it is. Answers are
 * bounded: a page ends at its bound of entries, or behind the entry that reaches
 * its bound of bytes, and says that there is more. */
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "coordd/state/byzantine/links.h"
#include "coordd/state/history_page.h"
#include "coordd/state/leader.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/past/reading.h"
#include "coordd/state/path.h"
#include "coordd/state/sequencer.h"
#include "coordd/state/session.h"
#include "coordd/state/who.h"
#include "libcoord/base/arena.h"
#include "libcoord/base/narrow.h"

/* One read on its way. The answer borrows from arena and state until packed. */
struct reading {
    const struct state *state;
    const char *principal;        /* NULL: listings leave nothing out */
    state_lease_left *lease_left; /* may be NULL */
    state_delay_left *delay_left; /* may be NULL */
    void *context;
    uint64_t claims_of;              /* the session whose claims are listed; 0: all */
    const struct session *asked_for; /* that session; NULL if there is none */
    struct arena arena;
    Coord__V1__Answer answer;
    Coord__V1__Content content;
    Coord__V1__Stat stat;
    const char *why;
};

static enum err no(struct reading *r, enum err e, const char *why)
{
    r->why = why;
    return e;
}

static enum err too_many_children(struct reading *r, const char *why)
{
    r->answer.reason = COORD__V1__ANSWER__REASON__TOO_MANY_CHILDREN;
    return no(r, ERR_TOO_LARGE, why);
}

static void *take(struct reading *r, size_t size_bytes)
{
    return arena_take(&r->arena, size_bytes);
}

static uint64_t lease_left_ms(const struct reading *r, uint64_t session)
{
    return r->lease_left == NULL ? 0 : r->lease_left(r->context, session);
}

static enum err check_path(struct reading *r, const char *path)
{
    enum err e = path_check(slice_of_string(path), &r->state->limits, &r->why);
    if (e != ERR_TOO_LARGE || !zk_path_is_long(r->state, slice_of_string(path)))
        return e;
    r->why = "";
    return ERR_OK;
}

static enum err find(struct reading *r, const char *path, uint64_t instance,
                     const struct node **ret)
{
    enum err e = check_path(r, path);
    if (e != ERR_OK)
        return e;
    const struct node *node = node_find(r->state, slice_of_string(path));
    if (instance != 0 && (node == NULL || node->instance != instance))
        return no(r, ERR_INSTANCE_GONE, "instance: that node was deleted");
    if (node == NULL)
        return no(r, ERR_NO_NODE, "path: no such node");
    *ret = node;
    return ERR_OK;
}

static ProtobufCBinaryData data_of(const struct node *node)
{
    struct slice bytes = node_content(node);
    return (ProtobufCBinaryData){.len = bytes.length, .data = (uint8_t *)bytes.data};
}

/* Leaves out a content above `bytes_max`, unless that is 0. */
static ProtobufCBinaryData data_up_to(const struct node *node, uint32_t bytes_max)
{
    ProtobufCBinaryData data = data_of(node);
    return bytes_max != 0 && data.len > bytes_max ? (ProtobufCBinaryData){0} : data;
}

static Coord__V1__Content *content_of(struct reading *r, const struct node *node, char *path)
{
    coord__v1__content__init(&r->content);
    r->content.data = data_of(node);
    r->content.stat = &r->stat;
    node_stat(r->state, node, path, &r->stat);
    return &r->content;
}

static enum err read_get(struct reading *r, const Coord__V1__Get *get)
{
    const struct node *node;
    enum err e = find(r, get->path, get->instance, &node);
    if (e != ERR_OK)
        return e;
    r->answer.body_case = COORD__V1__ANSWER__BODY_CONTENT;
    r->answer.content = content_of(r, node, get->path);
    r->content.data = data_up_to(node, get->content_bytes_max);
    if (get->only_generation != 0 && get->only_generation != node->content_generation)
        r->content.data = (ProtobufCBinaryData){0};
    return ERR_OK;
}

static enum err read_stat(struct reading *r, const Coord__V1__GetStat *get)
{
    const struct node *node;
    enum err e = find(r, get->path, get->instance, &node);
    if (e != ERR_OK)
        return e;
    node_stat(r->state, node, get->path, &r->stat);
    if (node->znode != NULL)
        r->stat.zookeeper = znode_describe(node->znode, &r->arena);
    r->answer.body_case = COORD__V1__ANSWER__BODY_STAT;
    r->answer.stat = &r->stat;
    return ERR_OK;
}

/* How many entries a page may have of those that there are: `asked`, 0 for as many as there
 * may be. */
static uint32_t page_limit(uint32_t asked, uint32_t most, size_t count)
{
    uint32_t limit = asked == 0 || asked > most ? most : asked;
    return limit > count ? (uint32_t)count : limit;
}

static char *child_path(struct reading *r, const char *parent, const struct node *child)
{
    size_t length = path_is_root(slice_of_string(parent)) ? 0 : strlen(parent);
    char *path = take(r, length + 1u + child->name_length + 1u);
    memcpy(path, parent, length);
    path[length] = '/';
    memcpy(path + length + 1, child->name, child->name_length);
    path[length + 1 + child->name_length] = '\0';
    return path;
}

static bool is_hidden(const struct reading *r, struct slice path)
{
    return r->principal != NULL && !acl_allows(r->state, r->principal, path, ACL_READ);
}

/* The first readable child behind the name. */
static struct node *next_child(const struct reading *r, const struct node *node, struct slice after)
{
    char path[STATE_PATH_BYTES_HARD + 1];
    struct node *child = node_child_above(node, after);
    while (r->principal != NULL && child != NULL && is_hidden(r, node_path(child, path)))
        child = node_child_above(node, node_name(child));
    return child;
}

static enum err read_list(struct reading *r, const Coord__V1__List *list)
{
    const struct node *node;
    enum err e = find(r, list->path, list->instance, &node);
    if (e == ERR_OK && *list->after != '\0' &&
        path_check_component(slice_of_string(list->after),
                             node->znode != NULL ? &limits_of_trees : &r->state->limits,
                             &r->why) != ERR_OK)
        e = no(r, ERR_INVALID, "after: not a name");
    if (e != ERR_OK)
        return e;

    uint32_t limit = page_limit(list->limit, READ_LIST_ENTRIES_MAX, node->children.count);
    Coord__V1__Listing *listing = take(r, sizeof *listing);
    coord__v1__listing__init(listing);
    listing->children = take(r, limit * sizeof(Coord__V1__Stat *));
    size_t bytes = 0;
    struct node *child = next_child(r, node, slice_of_string(list->after));
    while (child != NULL && listing->n_children < limit && bytes < READ_PAGE_BYTES_MAX) {
        Coord__V1__Stat *stat = take(r, sizeof *stat);
        node_stat(r->state, child, child_path(r, list->path, child), stat);
        listing->children[listing->n_children++] = stat;
        bytes += coord__v1__stat__get_packed_size(stat);
        child = next_child(r, node, node_name(child));
    }
    listing->more = child != NULL;
    r->answer.body_case = COORD__V1__ANSWER__BODY_LISTING;
    r->answer.listing = listing;
    return ERR_OK;
}

static enum err read_children(struct reading *r, const Coord__V1__List *list)
{
    const struct node *node;
    if (*list->after != '\0' || list->limit != 0)
        return no(r, ERR_INVALID, "contents: not valid with after or limit");
    enum err e = find(r, list->path, list->instance, &node);
    if (e != ERR_OK)
        return e;
    if (node->children.count > READ_CHILDREN_MAX)
        return too_many_children(r, "path: has more than 10000 children; list them in pages");

    Coord__V1__Listing *listing = take(r, sizeof *listing);
    coord__v1__listing__init(listing);
    listing->node = content_of(r, node, list->path);
    listing->children = take(r, node->children.count * sizeof(Coord__V1__Stat *));
    listing->contents = take(r, node->children.count * sizeof *listing->contents);
    size_t bytes = listing->node->data.len;
    listing->node->data = data_up_to(node, list->content_bytes_max);
    for (struct node *child = next_child(r, node, slice_of_string("")); child != NULL;
         child = next_child(r, node, node_name(child))) {
        Coord__V1__Stat *stat = take(r, sizeof *stat);
        node_stat(r->state, child, child_path(r, list->path, child), stat);
        listing->children[listing->n_children++] = stat;
        listing->contents[listing->n_contents++] = data_up_to(child, list->content_bytes_max);
        bytes += coord__v1__stat__get_packed_size(stat) + stat->content_bytes;
        *r->state->work += 2; /* a refusal has no bytes to show for it */
        if (bytes > READ_CHILDREN_BYTES_MAX)
            return too_many_children(r, "path: its children exceed 2 MiB; list them in pages");
    }
    r->answer.body_case = COORD__V1__ANSWER__BODY_LISTING;
    r->answer.listing = listing;
    return ERR_OK;
}

static enum err read_history(struct reading *r, const Coord__V1__GetHistory *asked)
{
    enum err e = check_path(r, asked->path);
    if (e != ERR_OK)
        return e;
    r->answer.body_case = COORD__V1__ANSWER__BODY_HISTORY;
    r->answer.history = history_page(r->state, r->principal, asked, &r->arena);
    return ERR_OK;
}

static struct past_reading past_reading_of(struct reading *r)
{
    bool reads_all = r->principal == NULL || who_is_operator(slice_of_string(r->principal));
    return (struct past_reading){
        .state = r->state, .principal = reads_all ? NULL : r->principal, .arena = &r->arena};
}

static enum err check_recorded_path(struct reading *r, const char *path)
{
    enum err e = check_path(r, path);
    if (e == ERR_OK && zk_covers(r->state, slice_of_string(path)))
        return no(r, ERR_UNSUPPORTED, "path: the history does not record ZooKeeper trees");
    return e;
}

static enum err read_changes(struct reading *r, const Coord__V1__ListChanges *asked)
{
    struct past_reading past = past_reading_of(r);
    enum err e = check_recorded_path(r, asked->path);
    if (e != ERR_OK)
        return e;
    r->answer.body_case = COORD__V1__ANSWER__BODY_CHANGES;
    r->answer.changes = change_page(&past, asked);
    *r->state->work += past.steps;
    return ERR_OK;
}

static enum err read_past(struct reading *r, const Coord__V1__GetPast *asked)
{
    struct past_reading past = past_reading_of(r);
    enum err e = check_recorded_path(r, asked->path);
    if (e != ERR_OK)
        return e;
    if (asked->cursor[0] != '\0' &&
        (path_check(slice_of_string(asked->cursor), &limits_hard, &r->why) != ERR_OK ||
         !path_within(slice_of_string(asked->cursor), slice_of_string(asked->path))))
        return no(r, ERR_INVALID, "cursor: is not from an answer to this request");
    e = past_page(&past, asked, &r->answer.past);
    *r->state->work += past.steps;
    if (e != ERR_OK)
        return no(r, e, past.why);
    r->answer.body_case = COORD__V1__ANSWER__BODY_PAST;
    return ERR_OK;
}

static enum err read_history_limits(struct reading *r)
{
    struct past_reading past = past_reading_of(r);
    r->answer.body_case = COORD__V1__ANSWER__BODY_HISTORY_LIMITS;
    r->answer.history_limits = past_limits(&past);
    return ERR_OK;
}

static enum err read_check(struct reading *r, const Coord__V1__CheckSequencer *check)
{
    return sequencer_check(r->state, slice_of_string(check->sequencer), &r->why);
}

static char *sequencer_text(struct reading *r, const struct claim *claim)
{
    struct buffer text = BUFFER_INIT;
    sequencer_print(r->state, claim, &text);
    buffer_put_u8(&text, 0);
    char *copy = take(r, text.length);
    memcpy(copy, text.data, text.length);
    buffer_release(&text);
    return copy;
}

static Coord__V1__KeptLock *kept_info(struct reading *r, const struct claim *claim)
{
    Coord__V1__KeptLock *info = take(r, sizeof *info);
    coord__v1__kept_lock__init(info);
    info->sequencer = sequencer_text(r, claim);
    info->principal = claim->session->principal;
    info->note = claim->session->keep->note;
    info->until_ms = claim->session->keep->until_ms;
    return info;
}

static Coord__V1__LockClaim *claim_info(struct reading *r, const struct claim *claim)
{
    Coord__V1__LockClaim *info = take(r, sizeof *info);
    coord__v1__lock_claim__init(info);
    info->session = claim->session->id;
    info->handle = claim->handle;
    info->mode = claim->mode;
    info->since_ms = claim->since_ms;
    info->host = claim->session->host;
    info->pid = claim->session->pid;
    info->generation = claim->generation;
    info->lease_left_ms = lease_left_ms(r, claim->session->id);
    info->revoking = claim->revoked;
    info->candidacy = leader_candidacy(r->state, claim);
    info->awaits_permits = claim->drains && !claim_is_held(claim) && may_tell_news(r->state);
    if (claim->session->keep != NULL)
        info->kept = kept_info(r, claim);
    return info;
}

_Static_assert((int)READ_CLAIMS_MAX >= (int)LIMIT_SESSION_LOCKS, "one session's claims all fit");

/* The claims of one session on the lock. Their tickets rise with their seqs. */
static size_t own_claims_info(struct reading *r, const struct lock *lock, bool held,
                              Coord__V1__LockClaim **infos)
{
    size_t shown = 0;
    *r->state->work += r->asked_for->claims_by_seq.count;
    for (struct avl_node *a = avl_first(&r->asked_for->claims_by_seq); a != NULL; a = avl_next(a)) {
        const struct claim *claim = container_of(a, struct claim, by_seq);
        if (claim->lock == lock && claim_is_held(claim) == held)
            infos[shown++] = claim_info(r, claim);
    }
    return shown;
}

/* The first READ_CLAIMS_MAX holders or waiters. */
static size_t claims_info(struct reading *r, const struct lock *lock, bool held,
                          Coord__V1__LockClaim ***ret)
{
    struct claim_walk walk = claim_walk_of(lock, held ? CLAIMS_HELD : CLAIMS_WAITING);
    uint32_t count = held ? lock->holders_count : lock->waiters_count;
    size_t shown = 0, limit = page_limit(0, READ_CLAIMS_MAX, count);
    if (r->claims_of != 0 && r->asked_for == NULL)
        return 0;
    *ret = take(r, limit * sizeof(Coord__V1__LockClaim *));
    if (r->claims_of != 0 && r->asked_for->claims_by_seq.count < count)
        return own_claims_info(r, lock, held, *ret);
    for (const struct claim *claim; shown < limit && (claim = claim_walk_next(&walk)) != NULL;) {
        ++*r->state->work;
        if (r->claims_of == 0 || r->claims_of == claim->session->id)
            (*ret)[shown++] = claim_info(r, claim);
    }
    return shown;
}

static Coord__V1__LockState *lock_info(struct reading *r, const struct lock *lock)
{
    Coord__V1__LockState *info = take(r, sizeof *info);
    coord__v1__lock_state__init(info);
    info->path = (char *)lock->path;
    if (lock_mode(lock) == COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE)
        info->sequencer = sequencer_text(r, container_of(lock->holders.next, struct claim, place));
    if (lock->delay != NULL && r->delay_left != NULL)
        info->delay_left_ms = r->delay_left(r->context, lock_path(lock));
    info->n_holders = claims_info(r, lock, true, &info->holders);
    info->n_waiters = claims_info(r, lock, false, &info->waiters);
    return info;
}

/* The next lock that the list of this hidden one may not govern: at the next list below that one,
 * or else behind its subtree. */
static const struct lock *lock_behind_list(const struct state *s, const struct lock *hidden)
{
    struct slice path = lock_path(hidden), top = acl_nearest(s, path)->path;
    const struct acl *next = acl_above(s, path);
    uint8_t end[STATE_PATH_BYTES_HARD + 2];
    if (next != NULL && path_within(next->path, top))
        return lock_at_least(s, next->path);
    if (path_is_root(top))
        return NULL;
    memcpy(end, top.data, top.length);
    end[top.length] = '/';
    end[top.length + 1] = UINT8_MAX; /* above every byte of UTF-8 */
    return lock_above(s, slice_of(end, top.length + 2));
}

/* The first readable lock of the subtree, from `lock` on. */
static const struct lock *visible_lock(const struct reading *r, const struct lock *lock,
                                       struct slice top)
{
    for (; lock != NULL && path_within(lock_path(lock), top);
         lock = lock_behind_list(r->state, lock)) {
        if (!is_hidden(r, lock_path(lock)))
            return lock;
    }
    return NULL;
}

static enum err read_locks(struct reading *r, const Coord__V1__ListLocks *list)
{
    const struct state *s = r->state;
    struct slice top = slice_of_string(list->path), after = slice_of_string(list->after);
    enum err e = check_path(r, list->path);
    if (e == ERR_OK && after.length > 0 && check_path(r, list->after) != ERR_OK)
        e = no(r, ERR_INVALID, "after: not a path");
    if (e != ERR_OK)
        return e;

    r->claims_of = list->session;
    r->asked_for = sessions_find(s, list->session);
    uint32_t limit = page_limit(list->limit, READ_LOCKS_MAX, s->locks.count);
    Coord__V1__LockListing *listing = take(r, sizeof *listing);
    coord__v1__lock_listing__init(listing);
    listing->locks = take(r, limit * sizeof(Coord__V1__LockState *));
    size_t bytes = 0;
    bool go_on = after.length > 0 && path_compare(after, top) >= 0;
    const struct lock *lock = go_on ? lock_above(s, after) : lock_at_least(s, top);
    while ((lock = visible_lock(r, lock, top)) != NULL && listing->n_locks < limit &&
           bytes < READ_PAGE_BYTES_MAX) {
        Coord__V1__LockState *info = lock_info(r, lock);
        listing->locks[listing->n_locks++] = info;
        if (list->session == 0)
            listing->claims_omitted +=
                lock->holders_count - info->n_holders + lock->waiters_count - info->n_waiters;
        bytes += coord__v1__lock_state__get_packed_size(info);
        lock = lock_next_in_tree(lock);
    }
    listing->more = lock != NULL;
    r->answer.body_case = COORD__V1__ANSWER__BODY_LOCKS;
    r->answer.locks = listing;
    return ERR_OK;
}

static Coord__V1__SessionInfo *session_info(struct reading *r, const struct session *session)
{
    Coord__V1__SessionInfo *info = take(r, sizeof *info);
    coord__v1__session_info__init(info);
    info->session = session->id;
    info->ttl_ms = session->ttl_ms;
    info->host = session->host;
    info->pid = session->pid;
    info->principal = session->principal;
    info->opened_ms = session->opened_ms;
    info->ephemerals_count = (uint32_t)session->ephemerals.count;
    info->locks_count = session->locks_count;
    info->waits_count = session->waits_count;
    info->lease_left_ms = lease_left_ms(r, session->id);
    info->killed = session->killed;
    info->kept = session->keep != NULL;
    info->zookeeper = session->zookeeper;
    return info;
}

/* `owner`: only sessions of this principal count; NULL: all. */
static const struct session *next_session(const struct state *s, const char *owner, uint64_t after)
{
    const struct session *session = sessions_above(s, after);
    while (owner != NULL && session != NULL && strcmp(session->principal, owner) != 0) {
        const struct avl_node *next = avl_next(&session->by_id);
        session = container_of_or_null(next, struct session, by_id);
        ++*s->work;
    }
    return session;
}

/* A keeper asks whether its previous session has ended, which may be of another principal: that
 * depends on the connection, and on the certificate that the client had then. */
static bool shows_id_only(const struct state *s, const char *owner,
                          const Coord__V1__ListSessions *list)
{
    const struct session *asked = sessions_find(s, list->after + 1);
    return list->probes && asked != NULL && strcmp(asked->principal, owner) != 0;
}

static enum err read_sessions(struct reading *r, const Coord__V1__ListSessions *list)
{
    const struct state *s = r->state;
    uint32_t limit = page_limit(list->limit, READ_SESSIONS_MAX, s->sessions.count);
    Coord__V1__SessionListing *listing = take(r, sizeof *listing);
    coord__v1__session_listing__init(listing);
    listing->sessions = take(r, limit * sizeof(Coord__V1__SessionInfo *));
    size_t bytes = 0;
    const char *owner = r->principal;
    if (owner != NULL && acl_allows(s, owner, slice_of_string("/"), ACL_NAMED_ADMIN))
        owner = NULL;
    const struct session *session = next_session(s, owner, list->after);
    if (owner != NULL && shows_id_only(s, owner, list)) {
        Coord__V1__SessionInfo *info = take(r, sizeof *info);
        coord__v1__session_info__init(info);
        info->session = list->after + 1;
        listing->sessions[listing->n_sessions++] = info;
    }
    while (session != NULL && listing->n_sessions < limit && bytes < READ_PAGE_BYTES_MAX) {
        Coord__V1__SessionInfo *info = session_info(r, session);
        listing->sessions[listing->n_sessions++] = info;
        bytes += coord__v1__session_info__get_packed_size(info);
        session = next_session(s, owner, session->id);
    }
    listing->more = session != NULL;
    r->answer.body_case = COORD__V1__ANSWER__BODY_SESSIONS;
    r->answer.sessions = listing;
    return ERR_OK;
}

static enum err serve(struct reading *r, const Coord__V1__Read *read)
{
    switch (read->op_case) {
    case COORD__V1__READ__OP_GET:
        return read_get(r, read->get);
    case COORD__V1__READ__OP_STAT:
        return read_stat(r, read->stat);
    case COORD__V1__READ__OP_LIST:
        return read->list->contents ? read_children(r, read->list) : read_list(r, read->list);
    case COORD__V1__READ__OP_HISTORY:
        return read_history(r, read->history);
    case COORD__V1__READ__OP_CHANGES:
        return read_changes(r, read->changes);
    case COORD__V1__READ__OP_PAST:
        return read_past(r, read->past);
    case COORD__V1__READ__OP_HISTORY_LIMITS:
        return read_history_limits(r);
    case COORD__V1__READ__OP_CHECK:
        return read_check(r, read->check);
    case COORD__V1__READ__OP_LOCKS:
        return read_locks(r, read->locks);
    case COORD__V1__READ__OP_SESSIONS:
        return read_sessions(r, read->sessions);
    case COORD__V1__READ__OP_STATUS: /* of the replica, not of the state */
    case COORD__V1__READ__OP__NOT_SET:
    default:
        return no(r, ERR_INVALID, "read: unknown operation");
    }
}

enum err state_read_as(const struct state *s, const char *principal, const Coord__V1__Read *read,
                       state_lease_left *lease_left, state_delay_left *delay_left, void *context,
                       struct buffer *answer)
{
    struct reading r = {.state = s,
                        .principal = principal,
                        .lease_left = lease_left,
                        .delay_left = delay_left,
                        .context = context,
                        .why = ""};
    arena_init(&r.arena, SIZE_MAX); /* the bounds of a page are what bounds it */
    coord__v1__answer__init(&r.answer);
    enum err e = serve(&r, read);
    r.answer.status = (Coord__V1__Status)e;
    r.answer.message = (char *)(e == ERR_OK ? "" : r.why);
    if (e != ERR_OK && r.answer.reason == COORD__V1__ANSWER__REASON__UNSAID)
        r.answer.reason = COORD__V1__ANSWER__REASON__OTHER;
    r.answer.revision = s->revision;
    struct narrow narrow;
    narrow_message(&narrow, &r.answer.base, r.answer.body_case);
    size_t size = protobuf_c_message_get_packed_size(&r.answer.base);
    protobuf_c_message_pack(&r.answer.base, buffer_extend(answer, size));
    arena_release(&r.arena);
    return e;
}

enum err state_read(const struct state *s, const Coord__V1__Read *read,
                    state_lease_left *lease_left, state_delay_left *delay_left, void *context,
                    struct buffer *answer)
{
    return state_read_as(s, NULL, read, lease_left, delay_left, context, answer);
}
