/* config.h - a replica's settings, and the status that its host shares with it. */
#ifndef COORD_CONTRACT_CONFIG_H
#define COORD_CONTRACT_CONFIG_H

#include <stdbool.h>

#include "coordd/contract/member.h"
#include "libcoord/base/validity.h"

enum { LEVEL_AFTER_MS_DEFAULT = 60 * 60 * 1000 };

/* The state of scheduled backups, for status answers and metrics. */
struct backup_status {
    uint64_t every_ms; /* 0: no schedule */
    uint64_t time_ms;  /* Unix time of the newest backup; 0: none */
    char error[512];   /* why the last attempt failed or the current one hangs; otherwise "" */
    bool is_dev;       /* a server of `coordd dev`, whose data needs no backups */
};

/* The limits on transport_status.warnings. Further warnings are left out. */
enum { TRANSPORT_WARNINGS_MAX = 8, TRANSPORT_WARNING_BYTES = 512 };
enum { TRANSPORT_PRINCIPAL_BYTES = 256 };

/* The fields of coord.v1.Founding. Longer texts are cut. */
struct founding_status {
    bool is_known; /* this process has founded the epoch */
    bool has_access_lists;
    uint64_t backup_time_ms, backup_bytes, nodes_count;
    char backup_file[2 * TRANSPORT_WARNING_BYTES];
};

/* What coordd/seats reports about the server's epoch and its seats. */
struct epoch_status {
    /* Clients must wait until this time, because a rival epoch's leases may last that long. */
    int64_t waits_until_ns;
    /* The cell may found itself anew, and then waits only this long. So no session gets a longer
     * lease. 0: there is no such bound. */
    uint32_t ttl_ms_max;
    uint32_t rivals_count; /* servers of other epochs that answer */
    /* "" if there is no warning */
    char epoch_warning[TRANSPORT_WARNING_BYTES], seats_warning[TRANSPORT_WARNING_BYTES];
    struct founding_status founding;
};

/* The fields of coord.v1.Vitals, except wall_ms. */
struct machine_status {
    uint64_t disk_free_bytes, disk_bytes, sync_us, cpu_wait_us;
    bool disk_full;
    uint32_t files_max, files_percent;
    int32_t clock_skew_ppm;
};

/* The certificate with which a client has connected. All zero: none. */
struct client_certificate {
    char principal[TRANSPORT_PRINCIPAL_BYTES];
    int64_t start_s, end_s; /* Unix time */
    int32_t days;           /* the days until it expires */
    bool ends_soon;
};

struct client_certificates {
    struct client_certificate first; /* the one that ends first, soon or not */
    /* Certificates that end soon, sorted by their end, with at most one for each principal. */
    struct client_certificate expiring[VALIDITY_CLIENTS_MAX];
    uint32_t expiring_count;
};

/* What the host tells the replica about its connections, certificates, machine and epoch. */
struct transport_status {
    uint32_t plain_connections;
    const char *tls_setting; /* constant: off, allow or require; NULL: the settings lack `tls` */
    /* Returns the number of connections that count against the principal's quota here. The result
     * is only displayed. May be NULL. */
    uint32_t (*connections_of)(const void *context, const char *principal);
    const void *context; /* borrowed */
    /* Fills *ret with the machine's figures, for status answers. May be NULL. */
    void (*machine)(void *machine_context, struct machine_status *ret);
    void *machine_context; /* borrowed */
    bool has_certificate, certificate_fresh;
    int32_t certificate_days;
    struct client_certificates clients;
    /* The hash of the known CAs' revocation lists that are in force, in hexadecimal. */
    char revocations_hash[17];
    uint64_t revoked_count;
    /* The hash of the entries in force from admitted.txt, in hexadecimal; "" without that file. */
    char admitted_hash[65];
    char warnings[TRANSPORT_WARNINGS_MAX][TRANSPORT_WARNING_BYTES];
    uint32_t warnings_count;
    struct epoch_status epoch;
};

struct replica_config {
    uint8_t cell[REPLICA_CELL_ID_BYTES];
    char cell_name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    uint32_t self;
    uint64_t incarnation;                               /* random for each directory; never 0 */
    struct replica_member members[REPLICA_MEMBERS_MAX]; /* the founders; may be empty */
    uint32_t members_count;
    uint32_t prepare_quorum; /* 0: majority */
    uint32_t accept_quorum;  /* 0: majority; the two must intersect */
    uint32_t lease_ms;       /* leader's lease, 0: PAXOS_LEASE_MS_DEFAULT */
    uint32_t firm_ms; /* the least part of a grant that binds even if the link breaks; 0: default */
    uint32_t heartbeat_ms;  /* 0: a seventh of the lease */
    bool aligns_heartbeats; /* send heartbeats together with the process's other cells */
    uint32_t rate_ppm;      /* bound on the drift of any two clocks' rates; 0: default */
    /* By default, renewals, attaches and all but stale reads wait until a quorum has answered a
     * round that was sent after they arrived. Their answers then do not depend on this machine's
     * clock. With `trusts_clocks`, the leader answers them under its lease. With
     * `distrusts_clocks`, KeepAlives start rounds, and clients may cache nothing. At most one of
     * the two is set. */
    bool trusts_clocks, distrusts_clocks;
    bool audits_writes; /* the audit log also gets ordinary writes that succeed */
    bool is_guest;      /* a further cell of its process, whose history starts smaller */
    /* These three are for service/root_list.c, and are unset in a Byzantine cell. `is_new` says
     * that this member has begun the cell by an init, a founding or a restore, and has required TLS
     * at each start since. */
    bool requires_tls, is_new;
    const char *first_admin; /* borrowed; NULL or "": nobody */
    /* `coordd init` has made this member, so its cell begins with the command BeginCell. */
    bool begins_cell;
    uint32_t first_wait_ms;
    uint32_t log_keep_entries; /* applied entries kept in memory for lagging members; 0: default */
    /* The most entries that a member accepts while it has no state to apply them to; 0: default. */
    uint32_t log_unapplied_entries;
    /* A batch with fewer commands may have to wait for the slots in flight; 0: default. */
    uint32_t pipeline_commands;
    /* From this follower of each second on, large values are fetched; 0: default. */
    uint32_t fanout_streams;
    uint32_t turn_work; /* the budget for one kind of work in a round (effects.work); 0: default */
    uint32_t promise_entries; /* the most entries in one message of a promise; 0: default */
    /* A checkpoint is due, at the latest, when checkpoint_slots slots or checkpoint_bytes bytes of
     * values have been applied since the last one. The log normally keeps log_keep_slots slots
     * before a checkpoint, or the slots since the previous checkpoint if those are fewer. For each
     * field, 0 selects the default. */
    uint32_t checkpoint_slots;
    uint64_t checkpoint_bytes;
    uint32_t log_keep_slots;
    /* The bytes of changes that a step normally hands to a checkpoint; 0: default. */
    uint32_t checkpoint_step_bytes;
    /* This member's limit on the state's size in memory; 0: no limit. */
    uint64_t state_bytes_max;
    uint32_t compare_ms;     /* the usual interval between state comparisons; 0: default */
    uint32_t state_encoding; /* 0: STATE_ENCODING */
    uint32_t level;          /* the highest feature level that this program knows */
    uint32_t level_oldest;   /* the lowest at which it serves a Paxos cell; 0: LEVEL_OLDEST */
    bool level_hold;         /* start with the feature level on hold (level_after = never) */
    /* Unless held, the level rises this long after all members support a new one; 0: default. */
    uint64_t level_after_ms;
    uint64_t epoch;      /* set by the replica from the stored list; 0: CELL_EPOCH_FIRST */
    uint64_t pid;        /* for status answers */
    const char *version; /* constant */
    uint64_t seed;       /* from the OS; seeds the random delays of elections */
    const struct backup_status *backups;      /* borrowed; may be NULL */
    const struct transport_status *transport; /* borrowed; may be NULL */
};

#endif
