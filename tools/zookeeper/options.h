/* options.h - the options of coord-zookeeper's commands, and how the program ends. */
#ifndef ZOOKEEPER_OPTIONS_H
#define ZOOKEEPER_OPTIONS_H

#include "coordd/daemon/settings.h"

/* coordd and coordctl use the same numbers, and so does `serve` for a port that it cannot have. */
enum { EXIT_REFUSED = 1, EXIT_USAGE = 2, EXIT_TLS = 21, EXIT_UNREACHABLE = 69 };

enum command { COMMAND_SERVE, COMMAND_CHECK, COMMAND_INIT, COMMAND_IMPORT, COMMANDS_COUNT };

typedef char option_text[SETTING_TEXT_BYTES_MAX]; /* "": not given */

struct options {
    option_text endpoints, cell, tls_dir, server_name, root;
    uint64_t deadline_ms;
    /* serve and check */
    option_text config, listen, metrics_listen, log_format, super_digest, client_tls, client_auth;
    uint64_t connections, frame_bytes_max, timeout_min_ms, timeout_max_ms;
    uint64_t anonymous; /* 0 or 1 */
    option_text sasl_users, sasl_keytab, sasl_super;
    bool init, sasl_required, sasl_remove_host, sasl_remove_realm;
    /* import */
    option_text source, chroot, digest_file, sasl_file, kerberos, source_tls;
};

/* False, with `why` (SETTINGS_WHY_BYTES), for a usage error. */
bool options_read(enum command command, int argc, char **argv, struct options *ret, char *why);

/* Prints one escaped line on standard error, after the program's name. Returns `status`. */
__attribute__((format(printf, 2, 3))) int complain(int status, const char *format, ...);

/* Each returns the exit status. */
int serve_run(const struct options *o);
int init_run(const struct options *o);
int import_run(const struct options *o);

#endif
