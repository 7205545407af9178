/* lock.c - see lock.h. */
#include "coordd/state/lock.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/leader.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "coordd/state/session.h"
#include "coordd/state/transient.h"
#include "libcoord/base/check.h"
#include "libcoord/base/permit.h"

static struct lock *of_path(const struct avl_node *a)
{
    return container_of_or_null(a, struct lock, by_path);
}

struct slice lock_path(const struct lock *lock)
{
    return slice_of(lock->path, lock->path_length);
}

static int compare_path(const void *key, const struct avl_node *a)
{
    return path_compare(*(const struct slice *)key, lock_path(of_path(a)));
}

struct lock *lock_at_least(const struct state *s, struct slice path)
{
    return of_path(avl_at_least(&s->locks, &path, compare_path));
}

struct lock *lock_above(const struct state *s, struct slice path)
{
    return of_path(avl_above(&s->locks, &path, compare_path));
}

struct lock *lock_next_in_tree(const struct lock *lock)
{
    return of_path(avl_next(&lock->by_path));
}

AVL_BY_NUMBER(compare_seq, struct claim, by_seq, seq)
AVL_BY_NUMBER(compare_handle, struct claim, by_handle, handle)

struct claim *claim_of_seq(const struct session *session, uint64_t seq)
{
    struct avl_node *found = avl_find(&session->claims_by_seq, &seq, compare_seq);
    return container_of_or_null(found, struct claim, by_seq);
}

struct claim *claim_of_handle(const struct session *session, uint64_t handle)
{
    struct avl_node *found = avl_find(&session->claims_by_handle, &handle, compare_handle);
    return container_of_or_null(found, struct claim, by_handle);
}

struct claim *claim_of_grant(const struct session *session, uint64_t handle, uint64_t generation)
{
    struct claim *claim = session == NULL ? NULL : claim_of_handle(session, handle);
    return claim != NULL && claim->generation == generation ? claim : NULL;
}

struct claim *claim_above_handle(const struct session *session, uint64_t handle)
{
    struct avl_node *found = avl_above(&session->claims_by_handle, &handle, compare_handle);
    return container_of_or_null(found, struct claim, by_handle);
}

bool claim_is_held(const struct claim *claim)
{
    return claim->generation != 0;
}

Coord__V1__LockMode lock_mode(const struct lock *lock)
{
    if (lock == NULL || lock->holders_count == 0)
        return COORD__V1__LOCK_MODE__LOCK_NONE;
    return container_of(list_first(&lock->holders), struct claim, place)->mode;
}

static bool can_join(const struct lock *lock, Coord__V1__LockMode mode)
{
    if (lock->delay != NULL)
        return false;
    return lock->holders_count == 0 || (mode == COORD__V1__LOCK_MODE__LOCK_SHARED &&
                                        lock_mode(lock) == COORD__V1__LOCK_MODE__LOCK_SHARED);
}

bool lock_is_free_for(const struct node *node, Coord__V1__LockMode mode, bool stops, bool overtakes)
{
    const struct lock *lock = node->lock;
    const struct claim *passed = overtakes ? lock_first_in_turn(lock) : NULL;
    if (passed != NULL && &passed->place == lock->line.next)
        return can_join(lock, mode);
    return lock == NULL ||
           (lock->waiters_count == (stops ? lock->applicants_count : 0) && can_join(lock, mode));
}

uint64_t lock_oldest_wait_ms(const struct state *s)
{
    uint64_t oldest = 0;
    const struct list *at = s->contended.next;
    for (uint32_t i = 0; at != &s->contended && i < LOCKS_EXAMINED_MAX; i++, at = at->next) {
        struct claim_walk walk =
            claim_walk_of(container_of(at, struct lock, contended), CLAIMS_WAITING);
        const struct claim *first = claim_walk_next(&walk);
        if (!first->sets_content && (oldest == 0 || first->since_ms < oldest))
            oldest = first->since_ms;
    }
    return oldest;
}

static uint64_t ticket_at(const struct list *place)
{
    return container_of(place, struct claim, place)->ticket;
}

/* The first in line if applicants, holders and delay let it in. It may still wait for permits. */
static struct claim *whose_turn(const struct lock *lock)
{
    if (list_empty(&lock->line))
        return NULL;
    struct claim *first = container_of(list_first(&lock->line), struct claim, place);
    if (lock->applicants_count > 0 && lock->stops_waiting == 0 &&
        ticket_at(lock->applicants.next) < first->ticket)
        return NULL;
    return can_join(lock, first->mode) ? first : NULL;
}

bool lock_is_headed(const struct lock *lock)
{
    return lock->applicants_count > 0 && lock->holders_count == 0 && lock->delay == NULL &&
           whose_turn(lock) == NULL;
}

struct claim_walk claim_walk_of(const struct lock *lock, enum claim_kinds kinds)
{
    if (kinds == CLAIMS_HELD)
        return (struct claim_walk){lock, lock->holders.next, &lock->holders, &lock->applicants};
    return (struct claim_walk){lock, kinds == CLAIMS_ALL ? lock->holders.next : lock->line.next,
                               &lock->line, lock->applicants.next};
}

/* NOLINTBEGIN(clang-analyzer-unix.Malloc): a claim is in one list, so it is met once. */
struct claim *claim_walk_next(struct claim_walk *w)
{
    if (w->at != w->end && w->at == &w->lock->holders)
        w->at = w->lock->line.next;
    const struct list **next = &w->at;
    if (w->applicant != &w->lock->applicants &&
        (w->at == w->end || ticket_at(w->applicant) < ticket_at(w->at)))
        next = &w->applicant;
    if (*next == w->end)
        return NULL;
    struct claim *claim = container_of(*next, struct claim, place);
    *next = claim->place.next;
    return claim;
}
/* NOLINTEND(clang-analyzer-unix.Malloc) */

static void count_permit(struct state *s, const struct node *node, int by)
{
    if (node->parent != NULL && permit_of_name(node_name(node)).limit != 0)
        subtree_of_parent(s, node)->permits_taken += (uint32_t)by;
}

static struct lock *lock_of(struct state *s, struct node *node)
{
    if (node->lock != NULL)
        return node->lock;
    char path[LIMIT_PATH_BYTES + 1];
    struct slice name = node_path(node, path);
    struct lock *lock = check_calloc(1, sizeof *lock + name.length + 1);
    lock->node = node;
    list_init(&lock->holders);
    list_init(&lock->line);
    list_init(&lock->applicants);
    list_init(&lock->due);
    list_init(&lock->contended);
    list_init(&lock->left);
    lock->path_length = (uint32_t)name.length;
    memcpy(lock->path, path, name.length + 1);
    CHECK(avl_insert(&s->locks, &lock->by_path, &name, compare_path) == NULL);
    node->lock = lock;
    count_permit(s, node, 1);
    return lock;
}

static void note_gate(struct state *s, struct lock *lock)
{
    if (lock != NULL && list_empty(&lock->due) &&
        (lock->applicants_count > 0 || lock_next(s, lock) != NULL))
        list_append(&s->gates_due, &lock->due);
}

void lock_settled(struct state *s, struct lock *lock)
{
    CHECK(list_empty(&lock->left));
    lock->vacated = lock->emptied = false;
    note_gate(s, lock);
    if (lock->holders_count > 0 || lock->waiters_count > 0 || lock->delay != NULL)
        return;
    count_permit(s, lock->node, -1);
    if (lock->node->parent != NULL)
        note_gate(s, lock->node->parent->lock);
    transient_note_unlocked(s, lock);
    list_remove(&lock->due);
    avl_remove(&s->locks, &lock->by_path);
    lock->node->lock = NULL;
    free(lock);
}

static void count(struct state *s, struct claim *claim, bool held, int by)
{
    uint32_t change = (uint32_t)by;
    if (held) {
        claim->lock->holders_count += change;
        s->holders_count += (uint64_t)by;
        claim->session->locks_count += change;
        if (claim->session->keep != NULL)
            claim->lock->kept_count += change;
    } else {
        claim->lock->waiters_count += change;
        if (claim->lock->waiters_count == 0)
            list_remove(&claim->lock->contended);
        else if (list_empty(&claim->lock->contended))
            list_append(&s->contended, &claim->lock->contended);
        s->waiters_count += (uint64_t)by;
        claim->session->waits_count += change;
        claim->session->tally->counts[USAGE_WAITS] += (uint64_t)by;
        if (claim->permits != 0) {
            claim->lock->applicants_count += change;
            s->applicants_count += (uint64_t)by;
        }
        if (claim->stops)
            claim->lock->stops_waiting += change;
        if (claim->sets_content)
            claim->lock->setters_waiting += change;
        if (claim->mode == COORD__V1__LOCK_MODE__LOCK_SHARED) {
            claim->lock->sharers_waiting += change;
            s->sharers_waiting += (uint64_t)by;
        }
    }
}

static struct claim *claim_new(struct session *session, const struct claim_terms *terms)
{
    struct claim *claim = check_calloc(1, sizeof *claim);
    record_init(&claim->record, RECORD_CLAIM);
    claim->session = session;
    claim->handle = terms->handle;
    claim->seq = terms->seq;
    claim->mode = terms->mode;
    claim->lock_delay_ms = terms->lock_delay_ms;
    claim->permits = terms->permits;
    claim->stops = terms->stops;
    claim->drains = terms->drains;
    claim->resigns = terms->resigns;
    claim->sets_content = terms->sets_content;
    if (terms->sets_content && terms->content.length > 0) {
        uint8_t *copy = check_malloc(terms->content.length);
        memcpy(copy, terms->content.data, terms->content.length);
        claim->content = slice_of(copy, terms->content.length);
    }
    list_init(&claim->place);
    return claim;
}

static void forget_content(struct claim *claim)
{
    free((void *)claim->content.data);
    claim->content = slice_of(NULL, 0);
    claim->sets_content = false;
}

void claim_free(struct claim *claim)
{
    forget_content(claim);
    free(claim);
}

/* False, and nothing changed, if the session has one of this seq or handle. */
static bool link_session(struct claim *claim)
{
    struct session *session = claim->session;
    if (avl_insert(&session->claims_by_seq, &claim->by_seq, &claim->seq, compare_seq) != NULL)
        return false;
    if (avl_insert(&session->claims_by_handle, &claim->by_handle, &claim->handle, compare_handle) ==
        NULL)
        return true;
    avl_remove(&session->claims_by_seq, &claim->by_seq);
    return false;
}

static void link_lock(struct state *s, struct claim *claim, struct lock *lock)
{
    bool held = claim_is_held(claim);
    claim->lock = lock;
    struct list *queue = claim->permits != 0 ? &lock->applicants : &lock->line;
    list_append(held ? &lock->holders : queue, &claim->place);
    count(s, claim, held, 1);
}

struct claim *lock_join(struct state *s, struct node *node, struct session *session,
                        const struct claim_terms *terms)
{
    struct claim *claim = claim_new(session, terms);
    CHECK(link_session(claim));
    claim->ticket = ++s->tickets_given;
    claim->since_ms = s->time_ms;
    charge(s, node, QUOTA_BYTES, (int64_t)claim->content.length);
    link_lock(s, claim, lock_of(s, node));
    ledger_touch(&s->ledger, &claim->record);
    return claim;
}

struct claim *lock_first_in_turn(const struct lock *lock)
{
    struct claim *first = NULL;
    if (lock == NULL || lock->applicants_count == 0)
        return NULL;
    for (const struct list *at = lock->line.previous; at != &lock->line; at = at->previous) {
        struct claim *claim = container_of(at, struct claim, place);
        if (claim->stops || claim->ticket < ticket_at(lock->applicants.next))
            break;
        first = claim;
    }
    return first;
}

/* The ticket is part of a record's key. */
void lock_overtake(struct state *s, struct claim *stop, const struct claim *first)
{
    struct lock *lock = stop->lock;
    uint64_t from = first->ticket;
    struct claim_walk walk = claim_walk_of(lock, CLAIMS_WAITING);
    for (struct claim *claim; (claim = claim_walk_next(&walk)) != stop;) {
        if (claim->ticket < from)
            continue;
        ledger_remove(s, &claim->record);
        claim->ticket = ++s->tickets_given;
        list_remove(&claim->place);
        list_append(claim->permits != 0 ? &lock->applicants : &lock->line, &claim->place);
        ledger_touch(&s->ledger, &claim->record);
    }
}

bool lock_has_permits_taken(const struct state *s, const struct node *gate)
{
    return subtree_of(s, gate)->permits_taken > 0;
}

struct claim *lock_next(const struct state *s, const struct lock *lock)
{
    struct claim *first = whose_turn(lock);
    return first != NULL && first->drains && lock_has_permits_taken(s, lock->node) ? NULL : first;
}

void lock_grant(struct state *s, struct claim *first, uint64_t revision)
{
    struct lock *lock = first->lock;
    CHECK(lock_next(s, lock) == first);
    count(s, first, false, -1);
    list_remove(&first->place);
    first->generation = revision;
    if (versions_are_on(&s->versions)) {
        uint64_t waited_ms = s->time_ms - first->since_ms;
        first->waited_ms = waited_ms < UINT32_MAX ? (uint32_t)waited_ms : UINT32_MAX;
    }
    first->since_ms = s->time_ms;
    link_lock(s, first, lock);
    ledger_count_out(&s->ledger, &first->record);
    if (first->sets_content) {
        leader_set_value(s, first, first->content, revision);
        charge(s, lock->node, QUOTA_BYTES, -(int64_t)first->content.length);
        forget_content(first);
    }
    node_lock_changed(s, lock->node, revision);
    ledger_touch(&s->ledger, &first->record);
}

void lock_leave(struct state *s, struct claim *claim)
{
    bool held = claim_is_held(claim);
    ledger_remove(s, &claim->record);
    claim->lock->vacated |= held;
    claim->session->revoked_count -= claim->revoked;
    claim->session->acknowledged_count -= claim->acknowledged;
    count(s, claim, held, -1);
    charge(s, claim->lock->node, QUOTA_BYTES, -(int64_t)claim->content.length);
    list_remove(&claim->place);
    avl_remove(&claim->session->claims_by_seq, &claim->by_seq);
    avl_remove(&claim->session->claims_by_handle, &claim->by_handle);
    if (s->undo.open)
        undo_left(s, claim, claim->lock->node);
    else
        claim_free(claim);
}

void lock_put_back(struct state *s, struct node *node, struct claim *claim)
{
    CHECK(link_session(claim));
    link_lock(s, claim, lock_of(s, node));
    claim->session->revoked_count += claim->revoked;
    claim->session->acknowledged_count += claim->acknowledged;
    ledger_touch(&s->ledger, &claim->record);
}

void lock_move(struct state *s, struct claim *holder, struct session *to)
{
    ledger_count_out(&s->ledger, &holder->record); /* the owner of its memory may change */
    count(s, holder, true, -1);
    avl_remove(&holder->session->claims_by_seq, &holder->by_seq);
    avl_remove(&holder->session->claims_by_handle, &holder->by_handle);
    holder->session = to;
    CHECK(link_session(holder));
    count(s, holder, true, 1);
    ledger_touch(&s->ledger, &holder->record);
}

void lock_attach_revoked(struct claim *holder)
{
    CHECK(claim_is_held(holder) && !holder->revoked);
    holder->revoked = true;
    holder->session->revoked_count++;
}

void lock_revoke(struct state *s, struct claim *holder)
{
    lock_attach_revoked(holder);
    ledger_touch(&s->ledger, &holder->record);
}

void lock_attach_acknowledged(struct claim *revoked)
{
    CHECK(revoked->revoked && !revoked->acknowledged);
    revoked->acknowledged = true;
    revoked->session->acknowledged_count++;
}

void lock_acknowledge(struct state *s, struct claim *revoked)
{
    lock_attach_acknowledged(revoked);
    ledger_touch(&s->ledger, &revoked->record);
}

/* ---- delays ---- */

static struct delay *of_delayed_path(const struct avl_node *a)
{
    return container_of_or_null(a, struct delay, by_path);
}

static int compare_delayed_path(const void *key, const struct avl_node *a)
{
    return path_compare(*(const struct slice *)key, lock_path(of_delayed_path(a)->lock));
}

struct delay *delay_above(const struct state *s, struct slice path)
{
    /* Not above: in this order the root is as low as no path at all. */
    if (path.length == 0)
        return of_delayed_path(avl_first(&s->delays));
    return of_delayed_path(avl_above(&s->delays, &path, compare_delayed_path));
}

struct delay *lock_attach_delay(struct state *s, struct node *node, uint32_t delay_ms,
                                uint64_t generation)
{
    if (node->lock != NULL && node->lock->delay != NULL)
        return NULL;
    struct delay *delay = check_calloc(1, sizeof *delay);
    record_init(&delay->record, RECORD_DELAY);
    delay->lock = lock_of(s, node);
    delay->lock->delay = delay;
    delay->delay_ms = delay_ms;
    delay->generation = generation;
    struct slice path = lock_path(delay->lock);
    CHECK(avl_insert(&s->delays, &delay->by_path, &path, compare_delayed_path) == NULL);
    return delay;
}

void lock_begin_delay(struct state *s, struct lock *lock, uint32_t delay_ms, uint64_t revision)
{
    struct delay *delay = lock->delay;
    if (delay == NULL)
        delay = lock_attach_delay(s, lock->node, delay_ms, revision);
    /* How much of the one before is left, only the leader knows. */
    delay->generation = revision;
    delay->delay_ms = delay_ms > delay->delay_ms ? delay_ms : delay->delay_ms;
    ledger_touch(&s->ledger, &delay->record);
}

void lock_end_delay(struct state *s, struct lock *lock)
{
    ledger_remove(s, &lock->delay->record);
    avl_remove(&s->delays, &lock->delay->by_path);
    free(lock->delay);
    lock->delay = NULL;
}

/* ---- loading, and the end ---- */

struct claim *lock_attach(struct state *s, struct node *node, struct session *session,
                          const struct claim_terms *terms, uint64_t ticket, uint64_t generation,
                          uint64_t since_ms)
{
    if (generation != 0 && node->lock != NULL &&
        (!list_empty(&node->lock->line) || !can_join(node->lock, terms->mode)))
        return NULL;
    struct claim *claim = claim_new(session, terms);
    claim->ticket = ticket;
    claim->generation = generation;
    claim->since_ms = since_ms;
    if (!link_session(claim)) {
        claim_free(claim);
        return NULL;
    }
    link_lock(s, claim, lock_of(s, node));
    return claim;
}

void lock_free_all(struct state *s)
{
    struct avl_node *a;
    while ((a = avl_first(&s->locks)) != NULL) {
        struct lock *lock = of_path(a);
        struct claim_walk walk = claim_walk_of(lock, CLAIMS_ALL);
        for (struct claim *claim; (claim = claim_walk_next(&walk)) != NULL;)
            claim_free(claim);
        avl_remove(&s->locks, a);
        free(lock->delay);
        free(lock);
    }
    s->delays = (struct avl)AVL_INIT;
}
