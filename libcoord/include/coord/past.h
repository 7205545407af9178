/* coord/past.h - who changed a node, what it was before, and who held a lock (docs/use/history.md).
 * <coord/coord.h> includes this header and states the conventions.
 *
 * The calls need feature level 8, and return COORD_ERR_UNSUPPORTED below it. They show a value only
 * to a caller who may read it now, and could read it just before it was replaced. Ephemeral nodes
 * and ZooKeeper trees are not recorded. */
#ifndef COORD_PAST_H
#define COORD_PAST_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The state just after a revision, or at a Unix time on the cell's clock. Set one of the two. */
typedef struct coord_moment {
    uint64_t revision;
    uint64_t time_ms;
} coord_moment;

typedef enum coord_value_status {
    COORD_VALUE_NONE = 0, /* there was none, as before a creation */
    COORD_VALUE_KNOWN = 1,
    COORD_VALUE_LOST = 2,      /* the cell has not kept it */
    COORD_VALUE_FORGOTTEN = 3, /* coord_forget has blanked it */
    COORD_VALUE_HIDDEN = 4     /* the caller could not read it at the time */
} coord_value_status;

/* The fields after `status` are 0 unless the value is known. */
typedef struct coord_value {
    coord_value_status status;
    bool of_leader; /* it was the value of an election's leader */
    char *data;     /* `length` bytes and a NUL */
    size_t length;
    size_t full_length; /* above `length` if the option value_bytes has cut the value */
} coord_value;

#define COORD_WHOLE_VALUES UINT32_MAX

/* ---- changes ---- */

/* Who made a request. The client reports its own host and pid. */
typedef struct coord_author {
    char *principal; /* never NULL; empty if the cell itself acted */
    char *host;      /* never NULL; empty without a session */
    uint32_t pid;
    uint64_t session;
} coord_author;

typedef enum coord_change_kind {
    COORD_CHANGE_CREATED = 1,
    COORD_CHANGE_WRITTEN = 2,
    COORD_CHANGE_DELETED = 3,
    COORD_CHANGE_ACL = 4,     /* its values are access lists, as "who=right who=right" */
    COORD_CHANGE_FORGOT = 5,  /* a coord_forget */
    COORD_CHANGE_REVOKED = 6, /* the author forced the grant `token`, or killed its session */
    COORD_CHANGE_GRANT = 7    /* a grant has ended; the author held it */
} coord_change_kind;

typedef enum coord_grant_end {
    COORD_GRANT_RELEASED = 1,
    COORD_GRANT_CLOSED = 2,  /* the holder closed its session */
    COORD_GRANT_EXPIRED = 3, /* its lease ran out, or the time of a kept lock */
    COORD_GRANT_DEAD = 4,    /* its witness reported it dead */
    COORD_GRANT_FORCED = 5,
    COORD_GRANT_KILLED = 6,
    COORD_GRANT_RESTORED = 7 /* the cell was restored from a backup in which it was held */
} coord_grant_end;

typedef struct coord_change {
    coord_change_kind kind;
    uint64_t revision; /* FORGOT and REVOKED take none, and have the one before them */
    uint64_t time_ms;  /* Unix time on the cell's clock */
    char *path;
    coord_author author;
    /* The value that the change replaced, or that of a grant's leader, and the value that it wrote.
     * If `after` is COORD_VALUE_LOST, the next change of the node is not recorded. */
    coord_value before, after;
    bool follows_gap; /* the change that wrote `before` is not recorded */
    bool by_election; /* a leadership that began or ended made this write */
    bool subtree;     /* of FORGOT */

    /* The rest describes a GRANT, which lasted from granted_ms to time_ms. */
    bool shared;
    uint64_t token;
    uint64_t granted_ms;
    uint64_t waited_ms;
    coord_grant_end end;
    coord_author ended_by; /* who forced or killed it; its texts are empty if that is unknown */
} coord_change;

typedef struct coord_change_page {
    coord_change *changes;
    size_t count; /* may be 0 although more pages follow */
    bool more;
    uint64_t cursor;       /* where the next page begins */
    uint64_t revision;     /* of the page */
    coord_moment since;    /* both fields: when recording began; 0 if the history is off */
    uint64_t hidden_count; /* the changes that this page omits for lack of rights */
    bool misses_latest;    /* the change that gave @path its present value is not recorded */
} coord_change_page;

typedef struct coord_changes_options {
    size_t size;
    bool newest_first;
    uint32_t limit;       /* of changes in a page; 0: as many as the server gives */
    uint32_t kinds;       /* the sum of 1 << kind for the wanted kinds; 0: all */
    uint32_t value_bytes; /* longer values are cut */
    coord_moment since;   /* only changes after this moment; all 0: no bound */
    coord_moment until;   /* only changes up to this moment; all 0: no bound */
} coord_changes_options;

#define COORD_CHANGES_OPTIONS_INIT                                              \
    {                                                                           \
        sizeof(coord_changes_options), false, 0, 0, COORD_WHOLE_VALUES, {0, 0}, \
        {                                                                       \
            0, 0                                                                \
        }                                                                       \
    }

/* Lists the recorded changes and ended grants of @path, oldest first. The path need not exist. With
 * @subtree it lists those of its descendants too.
 * @after     the previous page, or NULL.
 * @ret_page  free with coord_change_page_free(). */
COORD_API COORD_MUST_USE coord_error coord_changes(coord_session *session, const char *path,
                                                   bool subtree, const coord_change_page *after,
                                                   int64_t deadline_ms,
                                                   coord_change_page **ret_page);
/* Like coord_changes, with a chosen order and filters. All pages need the same @options. */
COORD_API COORD_MUST_USE coord_error coord_changes_with(
    coord_session *session, const char *path, bool subtree, const coord_changes_options *options,
    const coord_change_page *after, int64_t deadline_ms, coord_change_page **ret_page);
COORD_API void coord_change_page_free(coord_change_page *page);

/* ---- a subtree as it was ---- */

#define COORD_ANY_DEPTH UINT32_MAX

typedef struct coord_past_node {
    char *path;
    /* COORD_VALUE_NONE: it is unknown whether the node existed, and children_lost is set. */
    coord_value value;
    bool children_lost; /* further nodes may have been below it */
    bool transient;     /* it existed only for its locks, or for its children */
} coord_past_node;

typedef struct coord_past_page {
    coord_past_node *nodes; /* in the order of their paths, each before its children */
    size_t count;           /* may be 0 although more pages follow */
    bool more;
    char *cursor;        /* where the next page begins */
    coord_moment moment; /* as asked, but a time after the cell's last write becomes a revision */
    uint64_t revision;   /* of the cell when it answered */
    /* The subtrees that this page omits because the caller may not read them now, as a listing of
     * the present does. */
    uint64_t hidden_count;
    /* The deleted nodes that a partial page omits because the caller could not read them then. */
    uint64_t withheld_count;
} coord_past_page;

typedef struct coord_past_options {
    size_t size;
    /* The page marks what is missing instead of being refused. Without it, every value in a page is
     * known, and no node has children_lost. */
    bool partial;
    uint32_t value_bytes; /* longer values are cut */
} coord_past_options;

#define COORD_PAST_OPTIONS_INIT                               \
    {                                                         \
        sizeof(coord_past_options), false, COORD_WHOLE_VALUES \
    }

/* Reads @path and its descendants as they were at @moment. If the path did not exist then, the
 * pages have no node.
 * @depth     0: the node alone; 1: with its children; or up to COORD_ANY_DEPTH.
 * @after     the previous page, or NULL.
 * @ret_page  free with coord_past_page_free().
 *
 * Returns COORD_OK, or:
 *   COORD_ERR_FORGOTTEN   the cell has not kept enough to give a right answer. The detail names the
 *                         paths, or says why the whole moment is unknown.
 *   COORD_ERR_PERMISSION  the caller may not read the path, or could not read a node then.
 *   COORD_ERR_INVALID     the cell has not reached that revision. */
COORD_API COORD_MUST_USE coord_error coord_past(coord_session *session, const char *path,
                                                uint32_t depth, coord_moment moment,
                                                const coord_past_page *after, int64_t deadline_ms,
                                                coord_past_page **ret_page);
/* Like coord_past, and can give a partial page. A moment that is unknown as a whole is still
 * refused. All pages need the same @options. */
COORD_API COORD_MUST_USE coord_error coord_past_with(coord_session *session, const char *path,
                                                     uint32_t depth, coord_moment moment,
                                                     const coord_past_options *options,
                                                     const coord_past_page *after,
                                                     int64_t deadline_ms,
                                                     coord_past_page **ret_page);
COORD_API void coord_past_page_free(coord_past_page *page);

/* ---- forgetting, and the limits ---- */

/* Blanks the earlier values of @path, and with @subtree those of its descendants. Authors, times
 * and present values stay. It needs the right to write all these paths. After a timeout some values
 * may be left; call it again. Logs and backups may still hold the bytes, so change a secret too. */
COORD_API COORD_MUST_USE coord_error coord_forget(coord_session *session, const char *path,
                                                  bool subtree, int64_t deadline_ms);

#define COORD_HISTORY_UNCHANGED UINT64_MAX
#define COORD_HISTORY_DAYS_MAX  3650
#define COORD_HISTORY_BYTES_MAX (UINT64_C(1) << 30)

typedef struct coord_history_limits {
    uint64_t days;
    uint64_t bytes;
    uint64_t used_bytes;
    uint64_t changes_count;
    coord_moment since; /* both fields: when recording began; 0 if the history is off */
} coord_history_limits;

/* Returns the limits of the history, and how much of it is used. */
COORD_API COORD_MUST_USE coord_error coord_history_limits_get(coord_session *session,
                                                              int64_t deadline_ms,
                                                              coord_history_limits *ret_limits);
/* Sets how long the cell keeps a change, and how much memory all changes may take. Either may be
 * COORD_HISTORY_UNCHANGED. While one of them is 0, the history is off, and what it held is gone. It
 * needs the right admin on "/". */
COORD_API COORD_MUST_USE coord_error coord_history_limits_set(coord_session *session, uint64_t days,
                                                              uint64_t bytes, int64_t deadline_ms);

COORD_API COORD_MUST_USE coord_error coord_changes_async(coord_session *session, const char *path,
                                                         bool subtree,
                                                         const coord_change_page *after,
                                                         int64_t deadline_ms,
                                                         coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_changes_with_async(
    coord_session *session, const char *path, bool subtree, const coord_changes_options *options,
    const coord_change_page *after, int64_t deadline_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_past_async(coord_session *session, const char *path,
                                                      uint32_t depth, coord_moment moment,
                                                      const coord_past_page *after,
                                                      int64_t deadline_ms,
                                                      coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error
coord_past_with_async(coord_session *session, const char *path, uint32_t depth, coord_moment moment,
                      const coord_past_options *options, const coord_past_page *after,
                      int64_t deadline_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_forget_async(coord_session *session, const char *path,
                                                        bool subtree, int64_t deadline_ms,
                                                        coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_history_limits_get_async(coord_session *session,
                                                                    int64_t deadline_ms,
                                                                    coord_done_callback *done,
                                                                    void *context);
COORD_API COORD_MUST_USE coord_error coord_history_limits_set_async(coord_session *session,
                                                                    uint64_t days, uint64_t bytes,
                                                                    int64_t deadline_ms,
                                                                    coord_done_callback *done,
                                                                    void *context);

#ifdef __cplusplus
}
#endif
#endif
