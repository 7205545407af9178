/* trails.h - the entries of versions.h by path, and the choice of the one that goes.
 *
 * A trail has the entries of one path. The trails are the leaves of a crit-bit tree (Morrison 1968)
 * in the order of path.h, whose shape depends only on the set of paths. */
#ifndef COORD_STATE_TRAILS_H
#define COORD_STATE_TRAILS_H

#include "coordd/state/past/versions.h"

enum {
    TRAILS_LEAF = INT32_MAX,
    TRAILS_HEAVY_SHARE = 64,
    TRAILS_MANY = 64,
    TRAILS_YOUNG_FACTOR = 4,
    TRAILS_CREATIONS_SHARE = 16,
    TRAILS_PREFETCH_MAX = 16,
};

/* A fork or a trail, with the sums over its entries. */
struct branch {
    struct fork *parent;
    struct version *oldest;
    uint64_t bytes, aged_bytes;
    uint32_t aged_count;
    uint32_t creations_count; /* of the trails whose oldest entry is an aged creation */
    uint32_t bit;             /* the first in which its sides differ, or TRAILS_LEAF */
};

struct fork {
    struct branch branch;
    struct branch *sides[2]; /* owned */
};

struct trail {
    struct branch branch;
    struct version *newest;
    struct version *oldest_list, *newest_list; /* of the kind VERSION_LIST, or NULL */
    uint64_t revocation; /* the serial of its last VERSION_REVOKED, which may be gone; or 0 */
    uint16_t length;
    char path[]; /* with a NUL */
};

static inline struct slice trail_path(const struct trail *t)
{
    return slice_of(t->path, t->length);
}

static inline uint64_t trails_bytes(const struct versions *v)
{
    return v->top == NULL ? 0 : v->top->bytes;
}

static inline uint64_t trails_young_bytes(const struct versions *v)
{
    return v->top == NULL ? 0 : v->top->bytes - v->top->aged_bytes;
}

/* These return NULL if there is no such trail. */
struct trail *trails_find(const struct versions *v, struct slice path);
struct trail *trails_at_least(const struct versions *v, struct slice path);
struct trail *trails_next(const struct trail *t);
/* Returns the oldest entry at or below `top`, or NULL. */
struct version *trails_oldest_within(const struct versions *v, struct slice top);

/* A walk through a large tree misses the processor's cache at each fork. These two load the forks
 * of up to TRAILS_PREFETCH_MAX walks side by side, and change nothing. The second takes the entries
 * from `first` on. */
void trails_prefetch_paths(const struct versions *v, const struct slice *paths, size_t count);
void trails_prefetch_entries(const struct version *first);

/* Adds an entry that is newer than all others. */
void trails_add(struct versions *v, struct slice path, struct version *entry);
/* Makes the oldest young entry an aged one. */
void trails_age(struct versions *v, const struct version *entry);
/* Removes the oldest entry of a trail. The trail goes with its last entry. */
void trails_remove(struct versions *v, struct version *entry);

/* Returns the oldest entry of the heaviest branch; some entry must be aged. Wherever paths fork, it
 * takes the heavier of the sides whose aged entries weigh more than a 64th of the budget. Without
 * such a side it takes the one with more aged entries, while that has more than 64, so that a
 * single large value does not attract the search. */
struct version *trails_victim(const struct versions *v);
/* Returns the creation that begins a trail in the branch with the most of them. Returns NULL unless
 * there are enough of them to take a 16th of the budget. */
struct version *trails_spare_creation(const struct versions *v);
bool trails_are_sound(const struct versions *v);

#endif
