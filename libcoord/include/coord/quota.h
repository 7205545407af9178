/* coord/quota.h - quotas on subtrees and on principals (docs/quotas.md).
 * <coord/coord.h> includes this header and states the conventions. */
#ifndef COORD_QUOTA_H
#define COORD_QUOTA_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum coord_quota_kind {
    COORD_QUOTA_NODES = 0,    /* of a path: the node itself and all below it */
    COORD_QUOTA_BYTES = 1,    /* of a path: their contents */
    COORD_QUOTA_SESSIONS = 2, /* the rest is of each principal */
    COORD_QUOTA_WATCHES = 3,
    COORD_QUOTA_RATE = 4 /* requests per second; at least 1 */
} coord_quota_kind;
#define COORD_QUOTA_NONE UINT64_MAX

typedef struct coord_quota_limit {
    coord_quota_kind kind;
    uint64_t limit; /* or COORD_QUOTA_NONE */
    uint64_t used;  /* only in listings; 0 for a pattern */
} coord_quota_limit;

typedef struct coord_quota {
    char *path, *who; /* one of them is NULL */
    coord_quota_limit *limits;
    size_t limits_count;
} coord_quota;

typedef struct coord_quota_listing {
    coord_quota *quotas;
    size_t count;
    uint64_t revision;
} coord_quota_listing;

/* Changes the given limits of a quota, and keeps the others. A quota without limits is removed;
 * COORD_ERR_NO_NODE if there was none.
 *
 * @path  the top of a subtree, which need not exist; NULL if @who is given.
 * @who   a principal, "prefix*", "known" or "anyone"; NULL if @path is given. */
COORD_API COORD_MUST_USE coord_error coord_quota_set(coord_session *session, const char *path,
                                                     const char *who,
                                                     const coord_quota_limit *limits,
                                                     size_t limits_count, int64_t deadline_ms);
/* Lists the quotas at and above @path, or the one that applies to @who, or all if both are NULL. */
COORD_API COORD_MUST_USE coord_error coord_quotas(coord_session *session, const char *path,
                                                  const char *who, int64_t deadline_ms,
                                                  coord_quota_listing **ret_listing);
COORD_API void coord_quota_listing_free(coord_quota_listing *listing);

COORD_API COORD_MUST_USE coord_error coord_quota_set_async(
    coord_session *session, const char *path, const char *who, const coord_quota_limit *limits,
    size_t limits_count, int64_t deadline_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_quotas_async(coord_session *session, const char *path,
                                                        const char *who, int64_t deadline_ms,
                                                        coord_done_callback *done, void *context);

#ifdef __cplusplus
}
#endif
#endif
