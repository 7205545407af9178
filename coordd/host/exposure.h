/* exposure.h - decides whether a server may run without the setting `tls`.
 *
 * Without TLS, whoever reaches the port can read and change all data. So a missing setting is
 * accepted only on loopback, and only if nothing shows that TLS was meant. A Byzantine cell always
 * requires TLS, and needs no setting. */
#ifndef COORD_HOST_EXPOSURE_H
#define COORD_HOST_EXPOSURE_H

#include "coordd/settings/config.h"

#define EXPOSURE_REMEDY                                                                       \
    "set `tls = require` to admit only clients with a certificate, or `tls = off` to let in " \
    "everybody who reaches the port"

/* What the verdict needs besides the settings. */
struct exposure {
    bool is_kind_known; /* the cell has seats, or the directory has shown whether it is Byzantine */
    bool is_byzantine;
    bool was_secured;                     /* the directory has MARK_SECURED */
    bool has_folder;                      /* it has the default folder for certificates */
    char address[SETTING_TEXT_BYTES_MAX]; /* where the server would listen; "": unknown */
};

/* Reads the directory, if the settings have one and lack `tls`. It changes nothing, but blocks on
 * the disk. No database of the directory may be open in this process. */
void exposure_read(const struct serve_config *config, struct exposure *ret);

/* Returns true, with the reason in `why` (SETTINGS_WHY_BYTES), if the settings need `tls` and lack
 * it. It resolves the address, and refuses one that it cannot resolve. */
bool exposure_refuses(const struct serve_config *config, const struct exposure *e, char *why);

/* The same verdict for a server that is starting. Returns an exit status, and logs a refusal. An
 * unreadable directory or an unresolved name passes: the start then fails with the better message,
 * or reaches exposure_admit_port. */
int exposure_admit(const struct serve_config *config, const struct exposure *e);
/* Judges the sockets of a server without TLS, before it serves any cell on them. */
struct rpc_addresses;
int exposure_admit_port(const struct serve_config *config, const struct rpc_addresses *addresses);

#endif
