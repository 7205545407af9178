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

/* Records in the member's directory whether TLS is required. Returns true if TLS was required
 * before, and the settings now lack `tls` altogether, as after a reinstallation. Blocks on the
 * disk. */
bool security_has_lost_settings(const struct serve_config *config);

/* Logs a refused connection, unless one was logged in the last minute. Any thread may call it. */
void security_log_refusal(const char *from, const char *who, const char *reason);

#endif
