/* options.c - see options.h. */
#define _GNU_SOURCE
#include "tools/zookeeper/options.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/os/text.h"
#include "coordd/state/zookeeper/zookeeper.h"
#include "libcoord/base/address.h"
#include "libcoord/base/check.h"
#include "tools/zookeeper/auth.h"

enum {
    CONNECTIONS_DEFAULT = 10000,
    CONNECTIONS_MAX = 1000000,
    FRAME_BYTES_MIN = 1024,
    TIMEOUT_MIN_MS_DEFAULT = 4000, /* ZooKeeper's; clients pause before they reconnect */
    DEADLINE_MS_DEFAULT = 10000,
    DEADLINE_MS_MAX = 24 * 60 * 60 * 1000,
};

int complain(int status, const char *format, ...)
{
    char *line;
    va_list arguments;
    va_start(arguments, format);
    CHECK(vasprintf(&line, format, arguments) >= 0);
    va_end(arguments);
    (void)fputs("coord-zookeeper: ", stderr);
    text_print(stderr, line);
    (void)fputc('\n', stderr);
    free(line);
    return status;
}

static size_t list_settings(enum command command, struct options *o, struct setting *ret)
{
    enum {
        SERVE = 1 << COMMAND_SERVE | 1 << COMMAND_CHECK,
        INIT = 1 << COMMAND_INIT,
        IMPORT = 1 << COMMAND_IMPORT,
    };
    const struct {
        unsigned commands;
        struct setting setting;
    } all[] = {
        {SERVE | INIT | IMPORT, {"endpoints", SETTING_TEXT, true, o->endpoints, 0, 0}},
        {SERVE | INIT | IMPORT, {"cell", SETTING_TEXT, true, o->cell, 0, 0}},
        {SERVE | INIT | IMPORT, {"tls_dir", SETTING_PATH, true, o->tls_dir, 0, 0}},
        {SERVE | INIT | IMPORT, {"tls_server_name", SETTING_TEXT, true, o->server_name, 0, 0}},
        {SERVE, {"config", SETTING_PATH, false, o->config, 0, 0}},
        {SERVE, {"root", SETTING_TEXT, true, o->root, 0, 0}},
        {SERVE, {"init", SETTING_FLAG, true, &o->init, 0, 0}},
        {SERVE, {"listen", SETTING_TEXT, true, o->listen, 0, 0}},
        {SERVE, {"anonymous", SETTING_NUMBER, true, &o->anonymous, 0, 1}},
        {SERVE, {"connections", SETTING_NUMBER, true, &o->connections, 1, CONNECTIONS_MAX}},
        {SERVE,
         {"max_buffer", SETTING_NUMBER, true, &o->frame_bytes_max, FRAME_BYTES_MIN,
          ZK_DATA_BYTES_MAX}},
        {SERVE,
         {"min_session_timeout", SETTING_DURATION, true, &o->timeout_min_ms,
          LIMIT_SESSION_TTL_MIN_MS, LIMIT_SESSION_TTL_MAX_MS}},
        {SERVE,
         {"max_session_timeout", SETTING_DURATION, true, &o->timeout_max_ms,
          LIMIT_SESSION_TTL_MIN_MS, LIMIT_SESSION_TTL_MAX_MS}},
        {SERVE, {"super_digest", SETTING_TEXT, true, o->super_digest, 0, 0}},
        {SERVE, {"sasl_users", SETTING_PATH, true, o->sasl_users, 0, 0}},
        {SERVE, {"sasl_keytab", SETTING_PATH, true, o->sasl_keytab, 0, 0}},
        {SERVE, {"sasl_super", SETTING_TEXT, true, o->sasl_super, 0, 0}},
        {SERVE, {"sasl_required", SETTING_FLAG, true, &o->sasl_required, 0, 0}},
        {SERVE, {"sasl_remove_host", SETTING_FLAG, true, &o->sasl_remove_host, 0, 0}},
        {SERVE, {"sasl_remove_realm", SETTING_FLAG, true, &o->sasl_remove_realm, 0, 0}},
        {SERVE, {"client_tls", SETTING_PATH, true, o->client_tls, 0, 0}},
        {SERVE, {"client_auth", SETTING_TEXT, true, o->client_auth, 0, 0}},
        {SERVE, {"metrics_listen", SETTING_TEXT, true, o->metrics_listen, 0, 0}},
        {SERVE, {"log_format", SETTING_TEXT, true, o->log_format, 0, 0}},
        {INIT | IMPORT, {"deadline", SETTING_DURATION, false, &o->deadline_ms, 1, DEADLINE_MS_MAX}},
        {IMPORT, {"digest_file", SETTING_PATH, false, o->digest_file, 0, 0}},
        {IMPORT, {"sasl_file", SETTING_PATH, false, o->sasl_file, 0, 0}},
        {IMPORT, {"kerberos", SETTING_TEXT, false, o->kerberos, 0, 0}},
        {IMPORT, {"source_tls", SETTING_PATH, false, o->source_tls, 0, 0}},
        {IMPORT, {"HOST:PORT", SETTING_OPERAND, false, o->source, 0, 0}},
        {INIT | IMPORT, {"PATH", SETTING_OPERAND, false, o->root, 0, 0}},
    };
    size_t count = 0;
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        if ((all[i].commands >> command & 1) != 0)
            ret[count++] = all[i].setting;
    return count;
}

static bool is_address(const char *text)
{
    struct address parsed;
    return address_parse(text, &parsed) && !address_is_mistyped(&parsed);
}

static bool is(const char *text, const char *word)
{
    return strcmp(text, word) == 0;
}

/* The cell checks the names in it. */
static bool is_root(const char *path)
{
    return path[0] == '/' && path[strlen(path) - 1] != '/' && strstr(path, "//") == NULL &&
           strncmp(path, "/ls/", strlen("/ls/")) != 0;
}

static bool is_given(const char *option, const char *variable)
{
    const char *value = getenv(variable);
    return option[0] != '\0' || (value != NULL && value[0] != '\0');
}

static bool describes_relay(enum command command)
{
    return command == COMMAND_SERVE || command == COMMAND_CHECK;
}

static bool clients_must_authenticate(const struct options *o)
{
    return o->sasl_required ||
           (o->client_tls[0] != '\0' && (o->client_auth[0] == '\0' || is(o->client_auth, "need")));
}

#define ACCESS_REMEDY                                                                           \
    "; make clients authenticate with --sasl-required, or with --client-tls and --client-auth " \
    "need, or admit anonymous ones with --anonymous 1 (in a file: anonymous = 1)"

/* A client has the relay's rights in the cell. On loopback and without a certificate, those are the
 * rights that the client has anyway. */
static const char *problem_of_access(const struct options *o)
{
    struct address listen;
    if (o->anonymous == 1 || clients_must_authenticate(o))
        return NULL;
    if (is_given(o->tls_dir, "COORD_TLS"))
        return "whoever reaches the relay would have the rights of its certificate (--tls-dir or "
               "COORD_TLS)" ACCESS_REMEDY;
    if (!address_parse(o->listen, &listen) || address_is_beyond_loopback(&listen))
        return "--listen: the address is not loopback, so other machines could read and change the "
               "tree" ACCESS_REMEDY;
    return NULL;
}

static const char *problem_of_serve(const struct options *o)
{
    if (!is_address(o->listen))
        return "--listen: expected HOST:PORT, such as 127.0.0.1:2181";
    if (o->metrics_listen[0] != '\0' && !is_address(o->metrics_listen))
        return "--metrics-listen: expected HOST:PORT";
    if (!is(o->log_format, "text") && !is(o->log_format, "json"))
        return "--log-format: expected text or json";
    if (o->timeout_min_ms > o->timeout_max_ms)
        return "--max-session-timeout is below --min-session-timeout, whose default is 4s";
    if (o->super_digest[0] != '\0' && !auth_is_digest(o->super_digest))
        return "--super-digest: expected USER:HASH, where HASH is the SHA-1 of USER:PASSWORD in "
               "base64";
    if (o->sasl_keytab[0] == '\0' && (o->sasl_remove_host || o->sasl_remove_realm))
        return "--sasl-remove-host and --sasl-remove-realm need --sasl-keytab";
    if (o->sasl_keytab[0] == '\0' && o->sasl_users[0] == '\0' &&
        (o->sasl_required || o->sasl_super[0] != '\0'))
        return "--sasl-required and --sasl-super need --sasl-users or --sasl-keytab";
    if (o->client_auth[0] != '\0' && !is(o->client_auth, "need") && !is(o->client_auth, "want") &&
        !is(o->client_auth, "none"))
        return "--client-auth: expected need, want or none";
    if (o->client_auth[0] != '\0' && o->client_tls[0] == '\0')
        return "--client-auth needs --client-tls";
    return problem_of_access(o);
}

static const char *problem_of(enum command command, const struct options *o)
{
    if (command == COMMAND_IMPORT && !is_address(o->source))
        return "expected one ZooKeeper server as HOST:PORT or HOST:PORT/CHROOT, and then the path "
               "of the new tree";
    if (o->kerberos[0] != '\0' && o->sasl_file[0] != '\0')
        return "give either --kerberos or --sasl-file";
    if (o->kerberos[0] != '\0' &&
        (strchr(o->kerberos, '/') == NULL || strchr(o->kerberos, '@') != NULL))
        return "--kerberos: expected the server's principal without its realm, as zookeeper/HOST";
    if (!is_root(o->root))
        return "expected the tree as a path inside the cell and below its root, such as /zk";
    if (!is_given(o->endpoints, "COORD_ENDPOINTS"))
        return "no endpoints: give --endpoints, or set COORD_ENDPOINTS";
    return describes_relay(command) ? problem_of_serve(o) : NULL;
}

/* As in a client's connect string. */
static void split_chroot(struct options *o)
{
    char *slash = strchr(o->source, '/');
    if (slash == NULL)
        return;
    (void)snprintf(o->chroot, sizeof o->chroot, "%s", slash[1] != '\0' ? slash : "");
    *slash = '\0';
}

bool options_read(enum command command, int argc, char **argv, struct options *ret, char *why)
{
    struct setting settings[SETTINGS_MAX];
    *ret = (struct options){.listen = "127.0.0.1:2181",
                            .log_format = "text",
                            .connections = CONNECTIONS_DEFAULT,
                            .frame_bytes_max = ZK_FRAME_BYTES_USUAL,
                            .timeout_min_ms = TIMEOUT_MIN_MS_DEFAULT,
                            .timeout_max_ms = LIMIT_SESSION_TTL_MAX_MS,
                            .deadline_ms = DEADLINE_MS_DEFAULT};
    if (describes_relay(command))
        memcpy(ret->root, "/zk", sizeof "/zk");
    size_t count = list_settings(command, ret, settings);
    if (settings_take_arguments(settings, count, argc, argv, why) != ERR_OK)
        return false;
    /* The command line wins, so it is read again. */
    if (ret->config[0] != '\0' &&
        (settings_take_file(settings, count, ret->config, why) != ERR_OK ||
         settings_take_arguments(settings, count, argc, argv, why) != ERR_OK))
        return false;
    split_chroot(ret);
    const char *problem = problem_of(command, ret);
    if (problem != NULL)
        (void)snprintf(why, SETTINGS_WHY_BYTES, "%s", problem);
    return problem == NULL;
}
