/* quota_usage.c - counts what quotas and shares limit. See quota.h. */
#include <string.h>

#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/quota.h"
#include "coordd/state/session.h"
#include "libcoord/base/tally.h"

/* ---- subtrees ---- */

uint64_t quota_bytes_of(const struct node *node)
{
    uint64_t bytes = node_content(node).length + znode_quota_bytes(node);
    if (node->lock == NULL)
        return bytes;
    for (const struct list *at = node->lock->line.next; at != &node->lock->line; at = at->next)
        bytes += container_of(at, struct claim, place)->content.length;
    return bytes;
}

void quota_count(const struct state *s, struct slice path, uint64_t ret[QUOTA_BYTES + 1])
{
    const struct node *node = node_find(s, path);
    ret[QUOTA_NODES] = node == NULL ? 0 : 1 + (uint64_t)subtree_of(s, node)->nodes;
    ret[QUOTA_BYTES] = node == NULL ? 0 : quota_bytes_of(node) + subtree_of(s, node)->bytes;
}

/* The sums are reset first, because only some kinds of records add to them while they are
 * loaded. */
void quota_count_loaded(struct state *s)
{
    for (uint32_t row = 0; row < s->subtrees.count; row++)
        s->subtrees.rows[row].bytes = s->subtrees.rows[row].nodes = 0;
    for (const struct node *node = s->root; node != NULL; node = node_next(node))
        subtree_charge(s, node, 1, (int64_t)quota_bytes_of(node));
    for (struct quota *q = quota_first(s, QUOTA_PATH); q != NULL; q = quota_next(q))
        quota_count(s, q->name, q->used);
}

void quota_charge(struct state *s, const struct node *node, enum quota_kind kind, int64_t by)
{
    char buffer[STATE_PATH_BYTES_HARD + 1];
    struct slice path = node_path(node, buffer);
    for (struct quota *q = NULL; (q = quota_along(s, path, q)) != NULL;)
        q->used[kind] += (uint64_t)by;
}

void quota_charge_list(struct state *s, struct slice path, int by)
{
    for (struct quota *q = NULL; (q = quota_along(s, path, q)) != NULL;)
        q->lists_count += (uint64_t)by;
}

/* ---- principals ---- */

void quota_charge_session(struct state *s, struct session *session, int by)
{
    if (session->keep != NULL)
        (void)tally_add(&s->quotas.tallies, session->principal, USAGE_KEEPS, by);
    session->tally = tally_add(&s->quotas.tallies, session->principal, USAGE_SESSIONS, by);
}

void quota_charge_record(const struct record *r, int64_t bytes)
{
    const struct session *session;
    if (r->kind == RECORD_ANSWER)
        session = container_of(r, struct kept, record)->session;
    else if (r->kind == RECORD_SESSION)
        session = container_of(r, struct session, record);
    else if (r->kind == RECORD_CLAIM)
        session = container_of(r, struct claim, record)->session;
    else
        return;
    session->tally->counts[USAGE_MEMORY] += (uint64_t)bytes;
}

uint64_t quota_usage_of(const struct state *s, const char *principal, enum usage usage)
{
    return tally_get(&s->quotas.tallies, principal, usage);
}

/* ---- invariants ---- */

static uint64_t memory_of(const struct session *session)
{
    uint64_t bytes = record_bytes(&session->record);
    for (const struct avl_node *a = avl_first(&session->kept); a != NULL; a = avl_next(a))
        bytes += record_bytes(&container_of(a, struct kept, by_seq)->record);
    for (const struct avl_node *a = avl_first(&session->claims_by_seq); a != NULL; a = avl_next(a))
        bytes += record_bytes(&container_of(a, struct claim, by_seq)->record);
    return bytes;
}

static bool tallies_are_right(const struct state *s)
{
    struct avl fresh = AVL_INIT;
    for (const struct session *n = sessions_above(s, 0); n != NULL; n = sessions_above(s, n->id)) {
        uint64_t *counts = tally_add(&fresh, n->principal, USAGE_SESSIONS, 1)->counts;
        counts[USAGE_KEEPS] += n->keep != NULL;
        counts[USAGE_WAITS] += n->waits_count;
        counts[USAGE_MEMORY] += memory_of(n);
    }
    bool right = tallies_equal(&fresh, &s->quotas.tallies);
    tallies_clear(&fresh);
    return right;
}

const char *quota_check_usage(const struct state *s)
{
    for (uint32_t scope = 0; scope < QUOTA_SCOPES; scope++) {
        for (const struct quota *q = quota_first(s, scope); q != NULL; q = quota_next(q)) {
            uint64_t used[QUOTA_BYTES + 1] = {0};
            if (!quota_has_limit(q->limits))
                return "quota: has no limit";
            if (scope == QUOTA_PATH)
                quota_count(s, q->name, used);
            if (memcmp(used, q->used, sizeof used) != 0 ||
                (scope == QUOTA_PATH && q->lists_count != acl_count_within(s, q->name)))
                return "quota: usage of a subtree";
        }
    }
    return tallies_are_right(s) ? NULL : "quota: usage of a principal";
}
