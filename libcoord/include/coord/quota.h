/* coord/quota.h - quotas on subtrees and on principals (docs/operate/quotas.md).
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
    COORD_QUOTA_SESSIONS = 2, /* of each principal, as the next five */
    COORD_QUOTA_WATCHES = 3,
    COORD_QUOTA_RATE = 4, /* requests per second; at least 1 */
    /* In a listing, coord_quota_limit_of finds these. */
    COORD_QUOTA_CONNECTIONS = 5, /* to each member; a listing counts those to the leader */
    COORD_QUOTA_WAITS = 6,       /* lock requests that wait */
    COORD_QUOTA_MEMORY = 7,      /* bytes for its sessions, their locks and their stored answers */
    COORD_QUOTA_LISTS = 8        /* of a path: the access lists at and below it */
} coord_quota_kind;
#define COORD_QUOTA_NONE UINT64_MAX

typedef struct coord_quota_limit {
    coord_quota_kind kind;
    uint64_t limit; /* or COORD_QUOTA_NONE */
    uint64_t used;  /* only in listings; 0 for a pattern */
} coord_quota_limit;

typedef struct coord_quota {
    char *path, *who;          /* one of them is NULL */
    coord_quota_limit *limits; /* only the kinds up to COORD_QUOTA_RATE */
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
/* The limit and usage of any kind. NULL if the quota's scope or the server has no such kind. @quota
 * is part of a listing, which owns the result. */
COORD_API const coord_quota_limit *coord_quota_limit_of(const coord_quota *quota,
                                                        coord_quota_kind kind);

/* Returns a handle that has no session in the cell, for a principal that is at its limit of
 * sessions. Does not block. Free it with coord_session_close.
 *
 * It serves reads and listings, coord_kept_renew, coord_kept_release, coord_session_kill,
 * coord_unlock_force and coord_quota_set. Other writes and watches return COORD_ERR_UNSUPPORTED.
 * Asynchronous calls keep no order, and a write whose answer is lost returns
 * COORD_ERR_MAYBE_APPLIED. Its id is 0, and its state COORD_SESSION_ENDED.
 *
 * A Byzantine cell serves only sessions: this function or the calls return COORD_ERR_UNSUPPORTED.
 */
COORD_API COORD_MUST_USE coord_error coord_sessionless_open(coord_client *client,
                                                            coord_session **ret_session);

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
