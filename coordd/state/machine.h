/* machine.h - struct state, for the modules of this folder only. */
#ifndef COORD_STATE_MACHINE_H
#define COORD_STATE_MACHINE_H

#include "coordd/state/acl.h"
#include "coordd/state/byzantine/links.h"
#include "coordd/state/history.h"
#include "coordd/state/keep.h"
#include "coordd/state/ledger.h"
#include "coordd/state/limits.h"
#include "coordd/state/past/versions.h"
#include "coordd/state/quota.h"
#include "coordd/state/record.h"
#include "coordd/state/revocations.h"
#include "coordd/state/state.h"
#include "coordd/state/subtree.h"
#include "coordd/state/undo.h"
#include "coordd/state/zookeeper/trees.h"
#include "libcoord/base/arena.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/list.h"

struct hand_over;
struct kept;
struct node;

/* Each write makes a kept answer and drops one. Memory of one with usual length holds the
 * next: malloc would find hundreds of them, that came and went, all over the heap. */
enum { KEPT_USUAL_BYTES = 156, KEPT_SPARES_MAX = 256 };
struct kept_spares {
    struct kept *spares[KEPT_SPARES_MAX]; /* owned */
    uint32_t count;
};

enum { NODES_SEEN = 4096 }; /* a power of two */

/* The counters and limits are the META record. */
struct state {
    struct record record;
    uint8_t cell[STATE_CELL_ID_BYTES];
    uint32_t feature_level;
    uint64_t revision;        /* never falls; 1 in a new cell, whose root was just made */
    uint64_t time_ms;         /* latest of any batch */
    uint64_t leader_ballot;   /* of the last barrier */
    uint64_t sessions_opened; /* the last session's id: ids never repeat */
    uint64_t tickets_given;   /* the last ticket: places in lines never repeat */
    uint64_t suffixes_given;  /* the last number of a sequential name */
    uint64_t epoch;           /* epoch.h; 0 in the first epoch, and then not in the record */
    struct limits limits;

    struct node *root; /* owned, never NULL */
    uint64_t nodes_count;
    struct subtrees subtrees;
    struct node **seen;  /* NODES_SEEN of them or NULL, owned; by seen.c */
    struct avl sessions; /* of struct session, by id */
    struct avl nonces;   /* the same sessions, by nonce */
    struct kept_spares kept_spares;
    struct avl locks;                      /* of struct lock, by path in the tree's order */
    struct avl delays;                     /* of struct delay, in the same order */
    uint64_t sharers_waiting;              /* the sum over all locks */
    uint64_t holders_count, waiters_count; /* likewise */
    uint64_t applicants_count;             /* likewise */
    struct list contended;                 /* of struct lock; only for metrics */
    /* What lock_settled leaves to the end of the command; empty between commands. */
    struct list gates_due;  /* of struct lock: semaphore.h */
    struct buffer unlocked; /* paths: transient.h */
    struct history history;
    struct versions versions;
    struct hand_over *hand_over; /* owned; NULL: none */
    struct acls acls;
    struct quotas quotas;
    struct keeps keeps;
    struct session_links links;
    struct revocations revocations;
    struct zk_trees zookeeper;

    uint64_t *work; /* borrowed, or &own_work: see state_count_work */
    uint64_t own_work;

    struct undo undo;
    struct ledger ledger;
    struct arena arena;     /* the batch at hand, and what its output points to */
    struct buffer last_key; /* while loading */
};

static inline bool is_byzantine(const struct state *s)
{
    return s->links.key_set.length != 0;
}

/* True if an answer that is not stored may have what feature level 8 adds. All servers of a
 * Byzantine cell must give the same answer, whatever their release. */
static inline bool may_tell_news(const struct state *s)
{
    enum { FIRST_LEVEL = 8 };
    return !is_byzantine(s) || state_level(s) >= FIRST_LEVEL;
}

/* True from the first batch of feature level 8 on, which starts the history. The state then says
 * who is a candidate, and gives each refusal a number (answer.h). */
static inline bool is_explicit(const struct state *s)
{
    return s->versions.started;
}

static inline bool has_acls(const struct state *s)
{
    return s->acls.by_path.count != 0;
}

static inline bool has_path_quotas(const struct state *s)
{
    return s->quotas.of[QUOTA_PATH].count != 0;
}

static inline void charge(struct state *s, const struct node *node, enum quota_kind kind,
                          int64_t by)
{
    if (by == 0)
        return;
    subtree_charge(s, node, kind == QUOTA_NODES ? by : 0, kind == QUOTA_BYTES ? by : 0);
    if (has_path_quotas(s))
        quota_charge(s, node, kind, by);
}

static inline int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

#endif
