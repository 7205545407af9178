/* epoch_config.h - the arguments of `coordd restore` and `coordd recover`. */
#ifndef COORD_ADMIN_EPOCH_CONFIG_H
#define COORD_ADMIN_EPOCH_CONFIG_H

#include "coordd/settings/config.h"

#include "coordd/storage/inspect.h"

/* An empty text, or a 0 in `after` or `seat`, means that no option or setting gave a value. */
struct epoch_config {
    char dir[SETTING_TEXT_BYTES_MAX], address[SETTING_TEXT_BYTES_MAX];
    char cell[SETTING_TEXT_BYTES_MAX]; /* the expected id or name */
    char file[SETTING_TEXT_BYTES_MAX], clone[SETTING_TEXT_BYTES_MAX];
    uint64_t after, seat;
    uint32_t wait_ms; /* 0: no wait */
    bool first, trusts_clock, look, force;
    char tls_dir[SETTING_TEXT_BYTES_MAX]; /* these two are for old_servers.h */
    bool old_stopped;
    struct seats_config seats; /* these two come from --config */
    struct tls_members tls_members;
    /* Set by the caller of recover_run, for the directory of a Byzantine cell. */
    int (*recover_other_kind)(const struct epoch_config *c, const struct inspection *old);
};

/* These parse the arguments in the same way as config_init in settings/config.h. */
MUST_USE enum err config_restore(int argc, char **argv, struct epoch_config *ret, char *why);
MUST_USE enum err config_recover(int argc, char **argv, struct epoch_config *ret, char *why);

/* Prints an error unless `source` belongs to the expected cell. Returns an exit status. */
int epoch_config_check_cell(const struct epoch_config *c, const char *source,
                            const uint8_t cell[REPLICA_CELL_ID_BYTES], const char *name);

#endif
