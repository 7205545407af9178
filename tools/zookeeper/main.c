/* main.c - coord-zookeeper's commands and their help. README.md has the map of this folder. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "libcoord/system/ending.h"
#include "tools/zookeeper/options.h"

static const char help_serve[] =
    "coord-zookeeper serve [--listen ADDRESS] [--root PATH]\n"
    "    Relay ZooKeeper's clients to the cell's leader until SIGTERM or Ctrl-C.\n"
    "    With a certificate for the cell, or beyond loopback, it needs clients that\n"
    "    authenticate (--sasl-required or --client-tls), or --anonymous 1.\n"
    "    --listen ADDRESS       HOST:PORT for clients (default: 127.0.0.1:2181)\n"
    "    --root PATH            the tree that clients see as / (default: /zk)\n"
    "    --init                 first make the tree, unless it exists\n"
    "    --anonymous 0|1        with 1, clients that do not authenticate may have\n"
    "                           the relay's rights in the tree (default: 0)\n"
    "    --config FILE          settings as `key = value`; options take precedence\n"
    "    --connections N        limit on clients' connections (default: 10000)\n"
    "    --max-buffer BYTES     the largest request, up to 3145728 (default: 1048575)\n"
    "    --min-session-timeout DURATION\n"
    "                           a shorter timeout is raised; from 2s (default: 4s)\n"
    "    --max-session-timeout DURATION\n"
    "                           a longer one is lowered; up to 60s (default: 60s)\n"
    "    --super-digest ID      USER:HASH of the user who passes every ACL\n"
    "    --sasl-users FILE      serve DIGEST-MD5; FILE has lines of USER:PASSWORD\n"
    "    --sasl-keytab FILE     serve Kerberos with the keys in FILE\n"
    "    --sasl-remove-host     hbase/host@REALM has the id hbase@REALM\n"
    "    --sasl-remove-realm    ids lack the default realm\n"
    "    --sasl-super ID,...    SASL ids that pass every ACL\n"
    "    --sasl-required        refuse clients that do not authenticate by SASL\n"
    "    --client-tls DIR       accept only TLS, with ca.pem, cert.pem, key.pem and\n"
    "                           optionally crl.pem from DIR\n"
    "    --client-auth need|want|none\n"
    "                           whether clients need a certificate (default: need)\n"
    "    --metrics-listen ADDRESS\n"
    "                           serve /metrics, /healthz and /readyz by HTTP\n"
    "    --log-format text|json\n"
    "                           of the lines on standard error (default: text)\n";

static const char help_check[] =
    "coord-zookeeper check [--config FILE]\n"
    "    Exit with 0 if serve accepts these settings, and otherwise with 2. It takes\n"
    "    all options of serve. It reads only FILE, so it may run beside a relay.\n"
    "    --config FILE          settings as `key = value`; options take precedence\n";

#define HELP_DEADLINE "    --deadline DURATION    for each answer (default: 10s)\n"

static const char help_init[] =
    "coord-zookeeper init PATH\n"
    "    Make PATH an empty ZooKeeper tree. A tree that exists is left as it is.\n" HELP_DEADLINE;

static const char help_import[] =
    "coord-zookeeper import HOST:PORT[/CHROOT] PATH\n"
    "    Copy the permanent nodes of a running ZooKeeper into the new tree PATH, with\n"
    "    their ACLs, versions and sequence counters. Stop all its writers first.\n"
    "    With CHROOT, copy only that subtree; it becomes the tree's /.\n"
    "    --digest-file FILE     lines of USER:PASSWORD to authenticate with\n"
    "    --sasl-file FILE       one line of USER:PASSWORD, for DIGEST-MD5\n"
    "    --kerberos NAME/HOST   use the ticket of kinit for this server's principal\n"
    "    --source-tls DIR       use TLS, with ca.pem, cert.pem and key.pem from "
    "DIR\n" HELP_DEADLINE;

static const char help_cell[] =
    "Common options:\n"
    "    --endpoints LIST       servers of the cell (default: $COORD_ENDPOINTS)\n"
    "    --cell NAME            one of the servers' cells (default: $COORD_CELL)\n"
    "    --tls-dir DIR          certificate folder for the cell (default: $COORD_TLS)\n"
    "    --tls-server-name NAME\n"
    "                           in the servers' certificates (default:\n"
    "                           $COORD_SERVER_NAME, or coord-member)\n";

/* options_read has judged the settings. */
static int check_run(const struct options *o)
{
    (void)printf("the settings are valid for a relay at %s\n", o->listen);
    return 0;
}

static const struct {
    const char *name, *help;
    int (*run)(const struct options *o);
} commands[COMMANDS_COUNT] = {
    [COMMAND_SERVE] = {"serve", help_serve, serve_run},
    [COMMAND_CHECK] = {"check", help_check, check_run},
    [COMMAND_INIT] = {"init", help_init, init_run},
    [COMMAND_IMPORT] = {"import", help_import, import_run},
};

/* COMMANDS_COUNT if there is none. */
static enum command find_command(const char *name)
{
    enum command c = 0;
    while (c < COMMANDS_COUNT && strcmp(commands[c].name, name) != 0)
        c++;
    return c;
}

static void print_help(enum command one, FILE *out)
{
    if (one != COMMANDS_COUNT) {
        (void)fprintf(out, "usage: %s\n%s", commands[one].help, help_cell);
        return;
    }
    (void)fputs("usage: coord-zookeeper COMMAND [OPTION VALUE]...\n\n", out);
    for (enum command c = 0; c < COMMANDS_COUNT; c++)
        (void)fprintf(out, "%s\n", commands[c].help);
    (void)fprintf(out, "coord-zookeeper version\ncoord-zookeeper help [COMMAND]\n\n%s", help_cell);
}

static bool is_help_option(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

static int wrong_usage(const char *why)
{
    (void)complain(EXIT_USAGE, "%s", why);
    (void)fputs("Run `coord-zookeeper help` for usage.\n", stderr);
    return EXIT_USAGE;
}

int main(int argc, char **argv)
{
    static struct options options; /* large */
    char why[SETTINGS_WHY_BYTES];
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) /* no socket may get these numbers */
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
            return EXIT_REFUSED;
    (void)signal(SIGPIPE, SIG_IGN);
    ending_prepare();
    if (argc < 2) {
        print_help(COMMANDS_COUNT, stderr);
        return EXIT_USAGE;
    }
    enum command command = find_command(argv[1]);
    if (strcmp(argv[1], "help") == 0 || is_help_option(argv[argc - 1])) {
        print_help(command != COMMANDS_COUNT ? command : find_command(argv[argc - 1]), stdout);
        return 0;
    }
    if (argc == 2 && (strcmp(argv[1], "version") == 0 || strcmp(argv[1], "--version") == 0)) {
        (void)printf("coord-zookeeper %s\n", coord_version());
        return 0;
    }
    if (command == COMMANDS_COUNT) {
        (void)snprintf(why, sizeof why, "unknown command '%.64s'", argv[1]);
        return wrong_usage(why);
    }
    if (!options_read(command, argc - 2, argv + 2, &options, why))
        return wrong_usage(why);
    return commands[command].run(&options);
}
