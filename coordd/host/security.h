/* security.h - the TLS files at the start of a server, and the protection of its memory. */
#ifndef COORD_HOST_SECURITY_H
#define COORD_HOST_SECURITY_H

#include "coordd/settings/config.h"

/* Disables core dumps, so that session secrets and contents cannot end up in core files. */
void security_forbid_core_files(void);

/* Loads the server's TLS files into *ret, which is untouched if TLS is off. `c` gives the mode and
 * the members, and `config` the directory. Returns an exit status, and logs any failure. */
int security_load(const struct serve_config *config, uint32_t self, const struct tls_config *c,
                  struct tls **ret);

enum { SECURITY_DIR_BYTES = SETTING_TEXT_BYTES_MAX + sizeof "/tls" };
/* Writes the path of the TLS folder to `ret`: the setting tls_dir, or its default. */
void security_dir(const struct serve_config *config, char ret[SECURITY_DIR_BYTES]);

/* Brings the marks (storage/mark.h) of a Paxos member's directory in line with the setting `tls`.
 * `is_first_start` says that `coordd init` has made the directory, and nobody has served it.
 * Returns the value for replica_config.is_new. Blocks on the disk. */
bool security_update_marks(const struct serve_config *config, bool is_first_start);

/* Logs a refused connection, unless one was logged in the last minute. Any thread may call it. */
void security_log_refusal(const char *from, const char *who, const char *reason);

#endif
