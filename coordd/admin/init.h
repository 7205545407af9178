/* init.h - `coordd init`, `coordd set-addresses` and the first half of `coordd join`. These
 * commands write a directory's identity. */
#ifndef COORD_ADMIN_INIT_H
#define COORD_ADMIN_INIT_H

#include "coordd/settings/config.h"
#include "coordd/storage/store.h"

/* These functions print any error on stderr, and return the process's exit status. `storage` holds
 * the options that tests change. */
int init_run(const struct init_config *config, const struct store_options *storage);
/* Makes the list for the member record of a Byzantine cell's founder. */
void init_list_founders(const struct store_identity *own, uint64_t epoch, uint32_t level,
                        struct cell_config *ret);
int set_addresses_run(const struct init_config *config, const struct store_options *storage);

/* How a machine joins one kind of cell. */
struct join_kind {
    const struct tls_config *tls; /* constant; NULL: that of the settings */
    /* Creates the directory. *ret_state_bytes is the size of the cell's state; 0: unknown. */
    int (*create)(const struct join_config *config, struct tls *tls,
                  const struct store_options *storage, uint64_t *ret_state_bytes);
};
extern const struct join_kind paxos_join;

/* Creates the data directory for `coordd join`, unless it already holds a member. Returns an exit
 * status. On success, *ret has the settings to serve the directory with. */
int join_prepare(const struct join_config *config, const struct join_kind *kind,
                 const struct store_options *storage, struct serve_config *ret);
/* Logs the failure, and returns `status`. */
int join_fail(int status, const char *text, const char *so);

#endif
