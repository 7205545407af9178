/* dev_cell.h - the cell that stands behind `coordd dev`: its plan on disk and
 * its processes. */
#ifndef COORD_ADMIN_DEV_CELL_H
#define COORD_ADMIN_DEV_CELL_H

#include <sys/types.h>

#include "coordd/admin/dev.h"
#include "coordd/settings/config.h"
#include "coordd/settings/config_cells.h"

enum {
    DEV_COMMAND_BYTES = 8 * DEV_PATH_BYTES_MAX, /* a longer command is refused */
    DEV_WORDS_MAX = 2 * CONFIG_CELLS_MAX + 32,
};

#define DEV_TOKEN_FILE "http/token" /* in the cell's directory */
enum { DEV_TOKEN_BYTES = 16 };

/* Of --cells. */
struct dev_names {
    char list[CONFIG_CELLS_MAX][REPLICA_CELL_NAME_BYTES_MAX + 1];
    uint32_t count; /* 0: one cell, named local, directly in the members' directories */
};
MUST_USE enum err dev_names_parse(const char *text, struct dev_names *ret, char *why);

/* A client of the cell that serves another protocol: the ZooKeeper relay or the HTTP gateway. */
struct dev_front;
enum { DEV_FRONTS_MAX = 2 };

/* A member or a front. */
struct dev_member {
    const struct dev_front *front; /* constant; only for id 0 */
    uint32_t id;                   /* 0: a front */
    char name[24];                 /* in messages */
    char address[REPLICA_ADDRESS_BYTES_MAX + 1];
    char dir[DEV_PATH_BYTES_MAX + 16];
    char command[DEV_COMMAND_BYTES]; /* starts it again, for a shell */
    bool external;                   /* listed, but without a directory here: it is not started */
    pid_t pid;                       /* 0: not running as our child */
};

static inline bool dev_may_run(const struct dev_member *m)
{
    return m->pid != 0 || m->external;
}

struct dev_cell {
    const struct dev_kind *kind; /* constant */
    char executable[DEV_PATH_BYTES_MAX];
    char dir[DEV_PATH_BYTES_MAX]; /* absolute */
    uint16_t port;
    uint8_t id[REPLICA_CELL_ID_BYTES];
    char cells[SETTING_TEXT_BYTES_MAX];
    struct dev_names names;
    uint16_t zookeeper_port, http_port;
    char http_token[2 * DEV_TOKEN_BYTES + 1]; /* empty unless the gateway is on all addresses */
    uint32_t members_count;
    uint32_t processes_count; /* in `members`: the fronts follow them */
    bool tls, memory, all_addresses;
    bool founded;       /* `members` is the stored member list, and nothing is initialised */
    char state_mib[24]; /* of the memory, a part for each member */
    struct dev_member members[REPLICA_MEMBERS_MAX + DEV_FRONTS_MAX];
};

/* All of these return an exit status and have said what was wrong. */

/* The same cell as last time in this directory, or a new one. */
int dev_cell_plan(struct dev_cell *c, const struct dev_config *config);
int dev_cell_check_ports(const struct dev_cell *c);
int dev_cell_initialise(const struct dev_cell *c, const struct store_options *storage);
/* Makes the certificates that are missing or expired, and prints the first user's COORD_TLS. */
int dev_cell_secure(const struct dev_cell *c);
int dev_cell_start(struct dev_cell *c, struct dev_member *m);

/* Whether the front has found the cell. Waits at most `wait_ms` for each step. */
bool dev_front_serves(const struct dev_member *m, int wait_ms);

#endif
