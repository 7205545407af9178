/* quota_usage.c - counts the nodes, bytes and sessions that quotas limit. See quota.h. */
#include <stdlib.h>
#include <string.h>

#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/quota.h"
#include "coordd/state/session.h"
#include "libcoord/base/check.h"

/* ---- subtrees ---- */

static uint64_t bytes_of(const struct node *node)
{
    uint64_t bytes = node_content(node).length;
    if (node->lock == NULL)
        return bytes;
    for (const struct list *at = node->lock->line.next; at != &node->lock->line; at = at->next)
        bytes += container_of(at, struct claim, place)->content.length;
    return bytes;
}

void quota_count(const struct state *s, struct slice path, uint64_t ret[QUOTA_BYTES + 1])
{
    const struct node *node = node_find(s, path);
    ret[QUOTA_NODES] = ret[QUOTA_BYTES] = 0;
    for (size_t left = node != NULL; left > 0; left--, node = node_next(node)) {
        left += node->children.count;
        ret[QUOTA_NODES]++;
        ret[QUOTA_BYTES] += bytes_of(node);
    }
}

void quota_charge(struct state *s, const struct node *node, enum quota_kind kind, int64_t by)
{
    char buffer[STATE_PATH_BYTES_HARD + 1];
    struct slice path = node_path(node, buffer);
    for (struct quota *q = NULL; (q = quota_along(s, path, q)) != NULL;)
        q->used[kind] += (uint64_t)by;
}

/* ---- principals ---- */

struct tally {
    struct avl_node by_principal;
    uint64_t sessions; /* never 0 */
    char principal[];
};

static struct tally *of_principal(const struct avl_node *a)
{
    return container_of_or_null(a, struct tally, by_principal);
}

static int compare_principal(const void *key, const struct avl_node *a)
{
    return strcmp(key, container_of(a, struct tally, by_principal)->principal);
}

static void tally_add(struct avl *tallies, const char *principal, int by)
{
    struct tally *t = of_principal(avl_find(tallies, principal, compare_principal));
    if (t == NULL) {
        t = check_calloc(1, sizeof *t + strlen(principal) + 1);
        memcpy(t->principal, principal, strlen(principal) + 1);
        avl_insert(tallies, &t->by_principal, principal, compare_principal);
    }
    t->sessions += (uint64_t)by;
    if (t->sessions == 0) {
        avl_remove(tallies, &t->by_principal);
        free(t);
    }
}

static void tallies_clear(struct avl *tallies)
{
    for (struct tally *t; (t = of_principal(avl_first(tallies))) != NULL; free(t))
        avl_remove(tallies, &t->by_principal);
}

static void tallies_fill(const struct state *s, struct avl *tallies)
{
    if (s->quotas.of[QUOTA_WHO].count == 0)
        return;
    for (const struct session *n = sessions_above(s, 0); n != NULL; n = sessions_above(s, n->id))
        tally_add(tallies, n->principal, 1);
}

void quota_count_sessions(struct state *s)
{
    tallies_clear(&s->quotas.tallies);
    tallies_fill(s, &s->quotas.tallies);
}

void quota_charge_session(struct state *s, const char *principal, int by)
{
    if (s->quotas.of[QUOTA_WHO].count > 0)
        tally_add(&s->quotas.tallies, principal, by);
}

uint64_t quota_sessions_of(const struct state *s, const char *principal)
{
    const struct tally *t =
        of_principal(avl_find(&s->quotas.tallies, principal, compare_principal));
    return t == NULL ? 0 : t->sessions;
}

/* ---- invariants ---- */

static bool tallies_are_right(const struct state *s)
{
    struct avl fresh = AVL_INIT;
    tallies_fill(s, &fresh);
    bool right = fresh.count == s->quotas.tallies.count;
    for (const struct avl_node *a = avl_first(&fresh); a != NULL && right; a = avl_next(a))
        right = of_principal(a)->sessions == quota_sessions_of(s, of_principal(a)->principal);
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
            if (memcmp(used, q->used, sizeof used) != 0)
                return "quota: usage of a subtree";
        }
    }
    return tallies_are_right(s) ? NULL : "quota: sessions of a principal";
}
