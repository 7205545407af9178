/* coord/acl.h - access lists (docs/operate/security.md).
 * <coord/coord.h> includes this header and states the conventions.
 *
 * A call that a list denies returns COORD_ERR_PERMISSION and changes nothing. Its detail names the
 * principal, its right, the right that the call needs, and the list. */
#ifndef COORD_ACL_H
#define COORD_ACL_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Each right includes those before it. */
typedef enum coord_right {
    COORD_RIGHT_NONE = 0,
    COORD_RIGHT_READ = 1,
    COORD_RIGHT_LOCK = 2,
    COORD_RIGHT_WRITE = 3,
    COORD_RIGHT_ADMIN = 4
} coord_right;

#define COORD_ACL_ENTRIES_MAX 256
#define COORD_ACL_NO_LIST     UINT64_MAX

typedef struct coord_acl_entry {
    const char *who; /* a principal, "prefix*", "known" or "anyone" */
    coord_right right;
} coord_acl_entry;

typedef struct coord_acl {
    char *path;
    coord_acl_entry *entries;
    size_t entries_count;
    uint64_t revision; /* of its last change */
} coord_acl;

typedef struct coord_acl_listing {
    coord_acl *lists; /* only those whose path the caller may read */
    size_t count;
    uint64_t revision;
    /* The right of `who` at the requested path, and the reason. */
    char *who;
    coord_right right;
    bool is_operator;
    char *by_list;  /* the list's path; NULL for an operator, or if no list covers the path */
    char *by_entry; /* the matching pattern; NULL if there is none */
} coord_acl_listing;

/* Replaces the list of @path, which need not exist. With @entries_count 0 it removes the list, so
 * that the list above decides; COORD_ERR_NO_NODE if there was none.
 *
 * @if_revision  unless 0, the list must have this revision; else COORD_ERR_BAD_GENERATION. With
 *               COORD_ACL_NO_LIST the path must have no list; that needs feature level 8. */
COORD_API COORD_MUST_USE coord_error coord_acl_set(coord_session *session, const char *path,
                                                   const coord_acl_entry *entries,
                                                   size_t entries_count, uint64_t if_revision,
                                                   int64_t deadline_ms);
/* Returns the nearest list at or above @path, and the right of @who there; NULL: the caller. */
COORD_API COORD_MUST_USE coord_error coord_acl_get(coord_session *session, const char *path,
                                                   const char *who, int64_t deadline_ms,
                                                   coord_acl_listing **ret_listing);
/* Returns all lists at and below @path, and the caller's right at @path. */
COORD_API COORD_MUST_USE coord_error coord_acls(coord_session *session, const char *path,
                                                int64_t deadline_ms,
                                                coord_acl_listing **ret_listing);
COORD_API void coord_acl_listing_free(coord_acl_listing *listing);

COORD_API COORD_MUST_USE coord_error coord_acl_set_async(coord_session *session, const char *path,
                                                         const coord_acl_entry *entries,
                                                         size_t entries_count, uint64_t if_revision,
                                                         int64_t deadline_ms,
                                                         coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_acl_get_async(coord_session *session, const char *path,
                                                         const char *who, int64_t deadline_ms,
                                                         coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_acls_async(coord_session *session, const char *path,
                                                      int64_t deadline_ms,
                                                      coord_done_callback *done, void *context);

#ifdef __cplusplus
}
#endif
#endif
