/* config.h - what `coordd init`, `coordd join` and `coordd serve` are told. */
#ifndef COORD_SETTINGS_CONFIG_H
#define COORD_SETTINGS_CONFIG_H

#include "coordd/daemon/settings.h"
#include "coordd/net/tls.h"
#include "coordd/os/log.h"
#include "coordd/replica/replica.h"
#include "coordd/settings/config_seats.h"
#include "libcoord/base/join_token.h"

enum { BYZANTINE_MEMBERS = 5 };

struct init_config {
    char dir[SETTING_TEXT_BYTES_MAX];
    uint8_t cell[REPLICA_CELL_ID_BYTES];
    char name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    uint32_t id;
    struct replica_member members[REPLICA_MEMBERS_MAX]; /* by rising id */
    uint32_t members_count;
    uint32_t wait_ms; /* for the leases of an earlier cell; 0: none */
    bool byzantine;
};

struct backup_config {
    char dir[SETTING_TEXT_BYTES_MAX]; /* empty: no scheduled backups */
    uint64_t every_ms, keep;
};

struct tls_config {
    enum tls_mode mode;
    bool has_mode;                    /* it is not the default */
    char dir[SETTING_TEXT_BYTES_MAX]; /* empty: DIR/tls */
    struct tls_members members;
    uint64_t local_users;
};

/* 0 in a number means: the default. */
struct serve_config {
    char dir[SETTING_TEXT_BYTES_MAX];
    uint32_t neighbours_count; /* the other cells; at least 1 with a cells_dir */
    bool is_guest;             /* one of several, and not the default cell */
    char cells_dir[SETTING_TEXT_BYTES_MAX], default_cell[SETTING_TEXT_BYTES_MAX]; /* or empty */
    char listen[SETTING_TEXT_BYTES_MAX]; /* empty: the member's own address */
    bool has_cell;                       /* the directory must be of this cell, if given */
    uint8_t cell[REPLICA_CELL_ID_BYTES];
    uint32_t id;   /* and of this member */
    uint32_t seat; /* and of this seat; a new member takes it */
    uint32_t lease_ms, firm_ms, heartbeat_ms, rate_ppm;
    bool trusts_clocks, distrusts_clocks; /* trust_clocks is 1, or 0; by default neither */
    bool audits_writes;
    bool compares_members;    /* until the cell is founded */
    uint32_t slow_round_ms;   /* 0: none is logged */
    uint32_t disk_timeout_ms; /* 0: no limit */
    struct backup_config backup;
    struct seats_config seating;
    struct tls_config tls;
    char first_admin[SETTING_TEXT_BYTES_MAX];    /* a user's name, or empty */
    char metrics_listen[SETTING_TEXT_BYTES_MAX]; /* empty: off */
    enum log_style log_style;
    uint64_t connections; /* 0: from the machine's memory */
    uint64_t wal_bytes;
    uint64_t reserve_bytes; /* 0: none; RESERVE_BYTES_AUTO */
    uint32_t checkpoint_frames;
    uint32_t checkpoint_slots;
    uint64_t checkpoint_bytes;
    uint32_t log_keep_slots;
    uint64_t state_bytes_max; /* 0: no limit; STATE_BYTES_AUTO: from the machine's memory */
    char file[SETTING_TEXT_BYTES_MAX]; /* of the settings; empty: none */
    bool has_cell_file;                /* DIR/coordd.conf was read */
    char ignored[128];                 /* its keys that would have weakened security, or empty */
    int argc;
    char **argv; /* borrowed: what the settings were read from */
    uint64_t level_after_ms;
    bool level_hold;
    bool is_dev;               /* a server of `coordd dev` */
    const char *join_address;  /* borrowed; NULL unless the command is `coordd join` */
    uint64_t join_state_bytes; /* the expected size of the first snapshot; 0: unknown */
};
#define STATE_BYTES_AUTO UINT64_MAX

struct join_config {
    struct serve_config serve;
    struct join_token token;
    char address[SETTING_TEXT_BYTES_MAX];
    uint32_t timeout_ms;
    bool only_prepares; /* another process is to serve the directory */
};

/* `argv` begins behind the subcommand. ERR_INVALID and `why`
 * (SETTINGS_WHY_BYTES) if not all is well. */
MUST_USE enum err config_init(int argc, char **argv, struct init_config *ret, char *why);
/* Sets only the directory and the members. */
MUST_USE enum err config_set_addresses(int argc, char **argv, struct init_config *ret, char *why);
MUST_USE enum err config_serve(int argc, char **argv, struct serve_config *ret, char *why);
/* For one of several cells, whose DIR/coordd.conf must leave the process's settings alone. */
MUST_USE enum err config_serve_shared(int argc, char **argv, struct serve_config *ret, char *why);
/* Like config_serve, but --dir may be missing. */
MUST_USE enum err config_serve_anywhere(int argc, char **argv, struct serve_config *ret, char *why);
/* The text of a --config file alone. `name` is for the error. */
MUST_USE enum err config_serve_text(const char *name, const char *text, struct serve_config *ret,
                                    char *why);
MUST_USE enum err config_join(int argc, char **argv, struct join_config *ret, char *why);
/* Reads the arguments and the file of a running server again. */
MUST_USE enum err config_reread(const struct serve_config *config, struct serve_config *ret,
                                char *why);

/* Returns the value of the setting `tls` as a constant, or NULL if it is missing. */
const char *config_tls_setting(const struct tls_config *c);

/* A cell name and a HOST:PORT; `what` names the option in the error. */
MUST_USE enum err config_check_name(const char *what, const char *name, char *why);
MUST_USE enum err config_check_address(const char *what, const char *text, bool may_be_wildcard,
                                       char *why);
/* 32 hexadecimal digits; dashes are ignored, letters may be large. */
bool config_parse_cell(const char *text, uint8_t ret[REPLICA_CELL_ID_BYTES]);
/* 1=host:port,2=host:port,... Newlines also separate; blanks and a trailing comma are ignored. */
MUST_USE enum err config_parse_members(const char *text, struct replica_member *ret,
                                       uint32_t *ret_count, char *why);

#endif
