/* coord/admin.h - the calls for operators: inspection, force, members and backups.
 * <coord/coord.h> includes this header and states the conventions. */
#ifndef COORD_ADMIN_H
#define COORD_ADMIN_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- inspection ---- */

typedef enum coord_member_role {
    COORD_ROLE_INVITED = 1, /* has a token, but has not joined */
    COORD_ROLE_LEARNER = 2, /* receives the log without a vote */
    COORD_ROLE_VOTER = 3,
    COORD_ROLE_LEAVING = 4 /* voted out, and about to be dropped from the list */
} coord_member_role;
/* A requested change that waits for members to be ready. */
typedef enum coord_member_pending {
    COORD_PENDING_NONE = 0,
    COORD_PENDING_PROMOTE = 1,
    COORD_PENDING_REMOVE = 2,
    COORD_PENDING_DEMOTE = 3
} coord_member_pending;
/* The machine of a member. The figures of the disk are those of the previous status request. */
typedef struct coord_vitals {
    bool known;     /* false if the member has not told them */
    bool disk_full; /* it runs on its reserve */
    /* Its Unix time minus the caller's when it was asked. This includes the time of the request. */
    int64_t clock_offset_ms;
    uint64_t disk_free_bytes, disk_bytes; /* 0 and 0: unknown */
    uint64_t sync_us;                     /* the median time of its latest log commits, or 0 */
    uint32_t files_max, files_percent;    /* its limit on descriptors; the share in use */
} coord_vitals;
/* An entry of the cell's member list. */
typedef struct coord_member_info {
    uint32_t id;
    coord_member_role role;
    coord_member_pending pending;
    uint32_t replaces;    /* the member whose vote it takes when it is ready, or 0 */
    char *address, *zone; /* "" if it has none */
    uint32_t priority;
    uint32_t program_level;    /* the highest feature level that it supports; 0: unknown */
    uint64_t invited_until_ms; /* Unix time */
    /* As the leader sees it; zero unless the list is `from_leader`. */
    uint64_t behind, silent_ms; /* log slots; time since its last answer */
    bool alive, ready;          /* it answers; it has also caught up */
    /* As the member reports it; zero unless it answered the call. */
    uint32_t stored_level;      /* the lowest level of a program that can open its data */
    uint32_t configuration;     /* in which its ballot counts */
    uint64_t transfer_bytes;    /* of the snapshot that it is receiving */
    uint64_t backup_every_ms;   /* 0: it makes no scheduled backups */
    uint64_t backup_time_ms;    /* Unix time of the newest one */
    char *backup_error;         /* why the last attempt failed, or "" */
    uint32_t plain_connections; /* open connections that tls = require would refuse */
    int32_t
        certificate_days; /* whole days until it or one of its CAs ends; negative: it has expired */
    bool has_certificate; /* its setting `tls` is not off */
    /* Of its certificate revocation lists: their entries, and a hash that is equal on members with
     * equal lists. The hash is "" without TLS. */
    uint64_t revoked_count;
    char revocations_hash[17];
    uint32_t seat; /* the number of its machine, which its certificate names; by default its id */
    coord_vitals vitals; /* only from coord_status_get */
    bool lied;           /* in a Byzantine cell: three members hold a proof that it has lied */
    bool certificate_ends_soon; /* in the last quarter of its life, and within 30 days */
    const char *unfit; /* constant: why it answers but does not count towards the quorum, or NULL */
    uint32_t unlinked[16];     /* the voters to which it has no link; the rest is 0 */
    uint32_t lease_ms;         /* its setting, or 0 */
    uint64_t leader_silent_ms; /* since it heard the leader that it follows */
    uint64_t round_trip_us;    /* of the leader's recent messages to it, or 0 */
    int64_t clock_skew_ppm;    /* how much faster its raw clock runs than its corrected one */
    uint64_t quorum_trip_us;   /* the network's round trip to its nearest majority, or 0 */
    uint64_t cpu_wait_us; /* how long it waits for a processor, or 0; only from coord_status_get */
    bool enforces_admitted; /* in a Byzantine cell: it admits only the users of its admitted.txt */
    /* Its setting `tls`: off, allow or require; "" if it has none or does not tell. */
    char tls_setting[8];
    bool dev; /* a server of `coordd dev` that makes no scheduled backups */
} coord_member_info;
typedef struct coord_member_list {
    coord_member_info **members; /* by id */
    size_t count;
    uint64_t epoch;         /* rises with a restore or a forced recovery */
    uint64_t version;       /* rises with each change of the list */
    uint32_t configuration; /* rises with each change of voters */
    uint32_t level;         /* the cell's feature level */
    bool level_hold;
    bool from_leader;
    uint64_t level_rise_ms; /* time until the level rises by itself; 0: no rise is due */
    uint64_t auto_after_ms; /* see COORD_MEMBER_AUTO */
    uint64_t state_bytes;   /* the size of the state, which a new member must fetch */
    uint32_t invited;       /* after an invitation: the new member's id; else 0 */
    char *token;            /* after an invitation: the argument of `coordd join`; else NULL */
    uint64_t epoch_wait_ms; /* after a restore or recovery: time until clients are served */
    bool memory;            /* a memory cell: a rebooted machine is a new member in its seat */
    /* A Byzantine cell. Three members agree on what the list and the status say of the cell. Its
     * term rises with each replaced member, and within a term its view with each leader. */
    bool byzantine;
    uint64_t term, view;
} coord_member_list;

typedef struct coord_member {
    uint32_t id;
    /* role: leader, follower, candidate, learner, waiting, unreachable or quarantined. A
     * quarantined member's state differs from the majority's and is unused until a snapshot
     * replaces it. */
    char *address, *role;
    uint64_t pid, ballot, applied, chosen, revision;
    uint64_t sessions_count, nodes_count;
    char state_hash[33];
    char *version;
    uint64_t compared; /* the last slot at which its state hash matched the majority's, or 0 */
    char *unreached;   /* why it did not answer; "" if it did, or was not asked */
    bool crowded;      /* unapplied-log limit reached: accepts no entries until a snapshot */
    uint32_t cause;    /* private to Coord's own tools; it goes with `unreached` */
} coord_member;
/* What empty seats have founded their cell from. */
typedef struct coord_founding {
    uint32_t seat;           /* of the founder */
    bool has_access_lists;   /* in the backup */
    char *backup_file;       /* on the founder's machine; "" if no seat had a backup */
    uint64_t backup_time_ms; /* Unix time */
    uint64_t backup_bytes, nodes_count;
    char *warning; /* always "" */
} coord_founding;
/* The certificate with which a client has connected. The client may have got a newer one since. */
typedef struct coord_connected_certificate {
    char *principal;
    int32_t days;   /* whole days until it ends; negative: it has expired */
    bool ends_soon; /* in the last quarter of its life, and within 30 days */
} coord_connected_certificate;
typedef struct coord_status {
    char cell[33];
    char *cell_name;
    uint64_t revision; /* of the leader, or the highest seen */
    uint32_t leader;   /* member id; 0 if no leader answered */
    coord_member *members;
    size_t members_count; /* of the voters, which come first */
    uint32_t *awaited;    /* ids of members that must start before the cell is founded */
    size_t awaited_count;
    /* The size of the state in the leader's memory, and its limit (0: none). At the limit, only
     * writes that shrink the state succeed; others return COORD_ERR_NO_SPACE. */
    uint64_t state_bytes, state_bytes_max;
    /* If `leader` is 0: the id of a member that the others name as their leader, but that cannot
     * be reached from here. Otherwise 0. */
    uint32_t unreachable_leader;
    size_t servers_count;    /* all entries of `members`, including those without a vote */
    coord_member_list *list; /* the newest that a member reported */
    /* One sentence for each server that answers but needs an operator: it is in an earlier epoch,
     * is at another member's address, is cut off from the leader, or has trouble with its
     * certificates or revocation lists. */
    char **warnings;
    size_t warnings_count;
    size_t cut_off_count; /* voters that answer here, are not crowded, and are cut off */
    /* For each warning: "address", "epoch", "network", "outvoted", "seats", "state" or "tls". Later
     * releases may add kinds. */
    const char **warning_kinds;
    uint32_t *warning_members; /* for each warning: the member that it is about, or 0 */
    const char *
        *warning_remedies; /* for each: its last part, behind "; ", or NULL if it has none */
    /* NULL unless the process that founded this epoch has answered. */
    coord_founding *founding;
    /* Of the clients that have a session, the one whose certificate ends first. Those
     * that are valid for less than 14 days are skipped. NULL if there is none, or if the caller
     * may not list that client's sessions. */
    coord_connected_certificate *client_certificate;
    /* One entry for each such principal whose certificate ends soon, the earliest first.
     * A server names up to 64. */
    coord_connected_certificate *expiring_clients;
    size_t expiring_clients_count;
} coord_status;
/* Asks every member for its status; needs no session. Free the result with coord_status_free.
 * Returns COORD_ERR_UNAVAILABLE if none answers within @deadline_ms. */
COORD_API COORD_MUST_USE coord_error coord_status_get(coord_client *client, int64_t deadline_ms,
                                                      coord_status **ret_status);
COORD_API void coord_status_free(coord_status *status);

/* One cell on one server. */
typedef struct coord_cell_info {
    char *name;      /* "", like `id`, if the server cannot read the cell's directory */
    char id[33];     /* as in its sequencers */
    char *address;   /* at which the server answered */
    uint32_t member; /* the server's id in this cell; 0: not known */
    char *role;      /* as in coord_member, or "down" */
    char *reason;    /* why it is down, or "" */
} coord_cell_info;
typedef struct coord_cell_listing {
    coord_cell_info **cells; /* server by server, each in the order of its directories */
    size_t count;
} coord_cell_listing;
/* Asks the endpoints, and the servers that they name, which cells they serve. It needs no session,
 * and also works while the client's own cell is down. Free the result with coord_cell_listing_free.
 * Returns COORD_ERR_UNAVAILABLE if no server answers within @deadline_ms. */
COORD_API COORD_MUST_USE coord_error coord_cells(coord_client *client, int64_t deadline_ms,
                                                 coord_cell_listing **ret_listing);
COORD_API void coord_cell_listing_free(coord_cell_listing *listing);

/* Founds the cell of seats that are all empty, and returns when all vote. Open @client with
 * COORD_CLIENT_NO_WAIT. The seats use their newest scheduled backup, if they have one;
 * coord_status_get then names it. @no_wait
 * states that no client of an earlier founding holds a lock, so the cell serves at once.
 * Returns COORD_ERR_NODE_EXISTS, and changes nothing, if the cell exists; COORD_ERR_PERMISSION
 * without an operator's certificate; COORD_ERR_UNAVAILABLE if a seat is missing until @deadline_ms;
 * COORD_ERR_INVALID if the newest backup would hide one with much more data;
 * and COORD_ERR_MAYBE_APPLIED if the seats have taken the order, but have not finished by then. */
COORD_API COORD_MUST_USE coord_error coord_found(coord_client *client, bool no_wait,
                                                 int64_t deadline_ms);

/* A holder or waiter of a lock. */
typedef struct coord_claim {
    uint64_t session, handle;
    uint64_t since_ms;      /* Unix time when it began to hold or wait */
    uint64_t generation;    /* of a holder, as in its sequencer */
    uint64_t lease_left_ms; /* of the session, as the leader sees it */
    uint32_t pid;
    char *host; /* with `pid`: the process that opened the session */
    bool exclusive;
    bool revoking;       /* revoked, but not released yet */
    bool awaits_permits; /* a waiter that is granted only when no permit of its path is taken */
    bool candidate;      /* of an election; if it holds the lock, it is the leader */
} coord_claim;
typedef struct coord_lock_info {
    char *path, *sequencer; /* sequencer: "" when free */
    coord_claim *holders;
    size_t holders_count;
    coord_claim *waiters; /* in queue order */
    size_t waiters_count;
    uint64_t delay_left_ms; /* the remaining lock delay of an expired session */
} coord_lock_info;
typedef struct coord_lock_listing {
    coord_lock_info *locks;
    size_t count;
    bool more;
    uint64_t revision;       /* of the page */
    uint64_t claims_omitted; /* holders and waiters not shown */
} coord_lock_listing;
/* Lists locks with holders or waiters at @path and below, starting after the path @after (NULL:
 * from the start). @limit 0 uses the server's page size. A missing node is not an error. Free
 * the result with coord_lock_listing_free. A lock shows its first 4,096 holders and 4,096 waiters;
 * its coord_stat has the totals. */
COORD_API COORD_MUST_USE coord_error coord_locks(coord_session *session, const char *path,
                                                 const char *after, uint32_t limit,
                                                 int64_t deadline_ms,
                                                 coord_lock_listing **ret_listing);
COORD_API void coord_lock_listing_free(coord_lock_listing *listing);

typedef struct coord_session_info {
    uint64_t session;
    uint64_t opened_ms;     /* Unix time */
    uint64_t lease_left_ms; /* as the leader sees it */
    uint32_t ttl_ms, pid, ephemerals_count, locks_count, waits_count;
    char *host, *principal;
    bool killed; /* killed: ends when its client confirms or its lease expires */
    bool kept;   /* it has no client, and holds one kept lock (coord/keep.h) */
} coord_session_info;
typedef struct coord_session_listing {
    coord_session_info *sessions;
    size_t count;
    bool more;
    uint64_t revision; /* of the page */
} coord_session_listing;
/* Lists sessions with an id above @after, sorted by id. @limit is as for coord_locks. Free the
 * result with coord_session_listing_free. */
COORD_API COORD_MUST_USE coord_error coord_sessions(coord_session *session, uint64_t after,
                                                    uint32_t limit, int64_t deadline_ms,
                                                    coord_session_listing **ret_listing);
COORD_API void coord_session_listing_free(coord_session_listing *listing);
/* COORD_OK if session @id exists, else COORD_ERR_NO_NODE. Unlike a listing, it also finds a session
 * that the access lists hide. */
COORD_API COORD_MUST_USE coord_error coord_session_exists(coord_session *session, uint64_t id,
                                                          int64_t deadline_ms);

typedef struct coord_latency {
    uint64_t below_us, count;
} coord_latency;
/* `count` is an estimate of the requests within the activity's `sampled_us`. */
typedef struct coord_busy {
    uint64_t session; /* 0 in the list of paths */
    char *path;       /* "" in the list of sessions */
    uint64_t count;
} coord_busy;
/* A write, and the parts of its time in the leader. */
typedef struct coord_slow_write {
    char *op, *path; /* the path may be "" */
    uint64_t session, age_ms;
    uint64_t caches_us;   /* until clients had dropped the node from their caches */
    uint64_t queue_us;    /* until it was proposed */
    uint64_t commit_us;   /* until it was durable on a majority, and applied */
    uint64_t answer_us;   /* until the events and answers of its log entry were queued */
    uint32_t batch_count; /* the writes in that entry */
} coord_slow_write;
typedef struct coord_activity {
    uint32_t member;  /* the leader */
    uint64_t pid;     /* of its process; the counters start with it */
    uint64_t time_us; /* of its monotonic clock */
    uint64_t reads, writes;
    coord_latency *latencies; /* a histogram of the writes, ascending, without empty buckets */
    size_t latencies_count;
    uint64_t sampled_us;
    coord_busy *sessions, *paths; /* busiest first */
    size_t sessions_count, paths_count;
    coord_slow_write *slowest; /* of the last minute, slowest first */
    size_t slowest_count;
} coord_activity;
/* Asks the leader what its clients do; needs no session. Rates are the differences of two results.
 * The leader samples requests for ten seconds after each call, so the first result has no busy
 * sessions or paths. The lists have at most ten entries, and omit what the access lists hide.
 * Free the result with coord_activity_free. Returns COORD_ERR_UNAVAILABLE if no leader answers. */
COORD_API COORD_MUST_USE coord_error coord_activity_get(coord_client *client, int64_t deadline_ms,
                                                        coord_activity **ret_activity);
/* Accepts NULL. */
COORD_API void coord_activity_free(coord_activity *activity);

/* ---- administration ---- */

/* Revokes a node's lock from all holders. The next waiter gets it when each holder has released
 * it, or has lost its session. Returns COORD_ERR_NOT_HELD if the lock is not held. */
COORD_API COORD_MUST_USE coord_error coord_unlock_force(coord_session *session, const char *path,
                                                        int64_t deadline_ms);
/* Revokes only the exclusive grant that @sequencer names; a later holder keeps the lock. Returns
 * COORD_ERR_STALE_SEQUENCER if that grant has ended, and COORD_ERR_UNSUPPORTED if the cell's
 * leader runs a version without this call. */
COORD_API COORD_MUST_USE coord_error coord_unlock_force_only(coord_session *session,
                                                             const char *sequencer,
                                                             int64_t deadline_ms);
/* Kills session @id. It ends when its client has heard of that at the next KeepAlive and has
 * released its locks, or when its lease expires. Returns COORD_ERR_NO_NODE if the session does not
 * exist. */
COORD_API COORD_MUST_USE coord_error coord_session_kill(coord_session *session, uint64_t id,
                                                        int64_t deadline_ms);
/* Transfers the cell's leadership to member @to (0: the leader chooses). No data or session is
 * lost; calls may be delayed briefly. A lost answer does not depose the successor. COORD_OK means
 * that @to led already, or that another member leads now; that may be a third one
 * (coord_status_get). Returns COORD_ERR_UNAVAILABLE if the leader stays: @to is down or has not
 * caught up, the disks of a majority are slow, or the leader was elected again (with @to 0, three
 * times).
 * Returns COORD_ERR_MAYBE_APPLIED if the leader was asked and the outcome is unknown. */
COORD_API COORD_MUST_USE coord_error coord_step_down(coord_client *client, uint32_t to,
                                                     int64_t deadline_ms);

/* The changes of `coordctl member` and `coordctl level`, with the fields that each one reads. */
typedef enum coord_member_change_kind {
    COORD_MEMBER_ADD = 1, /* zone */
    COORD_MEMBER_REPLACE, /* one id; spare or zone; force. In a Byzantine cell: address, key */
    COORD_MEMBER_PROMOTE, /* ids, even */
    COORD_MEMBER_DEMOTE,  /* ids, even */
    COORD_MEMBER_REMOVE,  /* ids, even */
    COORD_MEMBER_MOVE,    /* one id, address */
    COORD_MEMBER_CANCEL,  /* one id */
    COORD_MEMBER_SET,     /* one id, zone, priority */
    COORD_MEMBER_AUTO,    /* after_ms */
    COORD_LEVEL_HOLD,
    COORD_LEVEL_RAISE /* ids: lost members that need not support the level */
} coord_member_change_kind;
typedef struct coord_member_change {
    size_t size; /* sizeof(coord_member_change); unused fields are zero */
    coord_member_change_kind kind;
    const uint32_t *ids;
    size_t ids_count;
    const char *address;
    const char *zone;  /* NULL: unchanged, or that of the replaced member */
    uint32_t spare;    /* the successor; 0: invite a new machine */
    uint32_t priority; /* read if has_priority is set */
    bool has_priority;
    bool even;          /* allow an even number of voters */
    bool force;         /* replace a member that still answers */
    uint64_t after_ms;  /* a spare replaces a voter that is silent for this long; 0: never */
    const uint8_t *key; /* of the new machine: an uncompressed P-256 point of 65 bytes */
} coord_member_change;
/* Returns the leader's list as soon as the cell has stored the request. Votes change later, when
 * the members are ready: poll coord_members_get. A refusal changes nothing: COORD_ERR_INVALID,
 * NO_NODE (unknown id), QUOTA, UNAVAILABLE (too few members are ready) or UNSUPPORTED (the feature
 * level is too low). After COORD_ERR_MAYBE_APPLIED, read the list.
 *
 * In a Byzantine cell, repeat COORD_MEMBER_REPLACE until the list has no token and all five members
 * are `ready`. While it has a token, no new machine waits at the address and nothing has changed.
 */
COORD_API COORD_MUST_USE coord_error coord_members_change(coord_client *client,
                                                          const coord_member_change *change,
                                                          int64_t deadline_ms,
                                                          coord_member_list **ret_list);
/* Asks the leader for the member list. Without a leader, use coord_status_get. */
COORD_API COORD_MUST_USE coord_error coord_members_get(coord_client *client, int64_t deadline_ms,
                                                       coord_member_list **ret_list);
COORD_API void coord_member_list_free(coord_member_list *list);

/* ---- proofs of lies ---- */

/* What a member has signed. The arrays are hexadecimal strings. */
typedef struct coord_statement {
    const char *kind; /* "PROPOSE", "VOTE", "COMMIT" or "CHANGE" */
    uint64_t view, slot;
    uint64_t next_view; /* of a CHANGE */
    char block[65];
    char text[265];      /* the signed bytes */
    char signature[145]; /* ECDSA with SHA-256, in DER */
} coord_statement;
typedef struct coord_evidence {
    uint32_t member;
    uint32_t holders_count; /* members that gave a proof */
    uint64_t term;
    const char *summary;     /* what the member did */
    char key[183];           /* its SubjectPublicKeyInfo in DER, as a hexadecimal string */
    size_t statements_count; /* 2 contradict each other; 1 proposes an invalid block */
    coord_statement statements[2];
} coord_evidence;
/* Gets the proof that a member of a Byzantine cell has lied, and checks its signatures. An invalid
 * block counts only if three members hold a proof. Free the result with coord_evidence_free.
 * Returns COORD_ERR_NO_NODE if there is no valid proof in the present term, COORD_ERR_UNAVAILABLE
 * if fewer than three members answer, or COORD_ERR_UNSUPPORTED in another kind of cell. */
COORD_API COORD_MUST_USE coord_error coord_evidence_get(coord_client *client, uint32_t member,
                                                        int64_t deadline_ms,
                                                        coord_evidence **ret_evidence);
/* Frees the result of coord_evidence_get. Accepts NULL. */
COORD_API void coord_evidence_free(coord_evidence *evidence);

/* ---- backup ---- */

typedef struct coord_backup_info {
    char cell[33], cell_name[256];
    uint32_t member; /* that made it */
    uint64_t epoch, revision, records_count, bytes;
    uint64_t time_ms; /* Unix time of the snapshot */
} coord_backup_info;
typedef struct coord_backup_piece {
    const void *data; /* valid during the callback */
    size_t length;    /* 0: the file is not ready yet */
    uint64_t offset;
    uint64_t prepared_bytes; /* the server's progress until the file is ready */
    coord_backup_info file;  /* set if `length` is not 0 */
} coord_backup_piece;
/* coord_backup runs it in the calling thread, coord_backup_async like other callbacks.
 * Pieces come in order. If a server fails, the download starts again
 * at offset 0 with another file: discard the earlier pieces then. Return false to cancel. */
typedef bool coord_backup_callback(void *context, const coord_backup_piece *piece);
/* Downloads a backup file, from a follower if possible, and checks its checksum. It contains every
 * write that was acknowledged before the call. With @stale it needs no leader, and contains what
 * the most advanced reachable member has. @deadline_ms limits the wait for a leader and for each
 * answer, not the whole download. In a Byzantine cell the file is good only if the call succeeds:
 * its records then have the root that three members gave.
 * Returns COORD_ERR_TIMEOUT without a leader, COORD_ERR_UNAVAILABLE if every member has failed,
 * COORD_ERR_UNSUPPORTED if all are too old, or COORD_ERR_CANCELLED. */
COORD_API COORD_MUST_USE coord_error coord_backup(coord_client *client, bool stale,
                                                  coord_backup_callback *callback, void *context,
                                                  int64_t deadline_ms);

/* ---- asynchronous calls ---- */

COORD_API COORD_MUST_USE coord_error coord_cells_async(coord_client *client, int64_t deadline_ms,
                                                       coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_status_get_async(coord_client *client,
                                                            int64_t deadline_ms,
                                                            coord_done_callback *done,
                                                            void *context);
COORD_API COORD_MUST_USE coord_error coord_activity_get_async(coord_client *client,
                                                              int64_t deadline_ms,
                                                              coord_done_callback *done,
                                                              void *context);
COORD_API COORD_MUST_USE coord_error coord_locks_async(coord_session *session, const char *path,
                                                       const char *after, uint32_t limit,
                                                       int64_t deadline_ms,
                                                       coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_sessions_async(coord_session *session, uint64_t after,
                                                          uint32_t limit, int64_t deadline_ms,
                                                          coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_session_exists_async(coord_session *session, uint64_t id,
                                                                int64_t deadline_ms,
                                                                coord_done_callback *done,
                                                                void *context);
COORD_API COORD_MUST_USE coord_error coord_unlock_force_async(coord_session *session,
                                                              const char *path, int64_t deadline_ms,
                                                              coord_done_callback *done,
                                                              void *context);
COORD_API COORD_MUST_USE coord_error coord_unlock_force_only_async(coord_session *session,
                                                                   const char *sequencer,
                                                                   int64_t deadline_ms,
                                                                   coord_done_callback *done,
                                                                   void *context);
COORD_API COORD_MUST_USE coord_error coord_session_kill_async(coord_session *session, uint64_t id,
                                                              int64_t deadline_ms,
                                                              coord_done_callback *done,
                                                              void *context);
COORD_API COORD_MUST_USE coord_error coord_members_get_async(coord_client *client,
                                                             int64_t deadline_ms,
                                                             coord_done_callback *done,
                                                             void *context);
COORD_API COORD_MUST_USE coord_error coord_members_change_async(coord_client *client,
                                                                const coord_member_change *change,
                                                                int64_t deadline_ms,
                                                                coord_done_callback *done,
                                                                void *context);
COORD_API COORD_MUST_USE coord_error coord_evidence_get_async(coord_client *client, uint32_t member,
                                                              int64_t deadline_ms,
                                                              coord_done_callback *done,
                                                              void *context);
COORD_API COORD_MUST_USE coord_error coord_backup_async(coord_client *client, bool stale,
                                                        coord_backup_callback *callback,
                                                        void *callback_context, int64_t deadline_ms,
                                                        coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_found_async(coord_client *client, bool no_wait,
                                                       int64_t deadline_ms,
                                                       coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_step_down_async(coord_client *client, uint32_t to,
                                                           int64_t deadline_ms,
                                                           coord_done_callback *done,
                                                           void *context);

#ifdef __cplusplus
}
#endif
#endif
