/* coordd_main.c - the subcommands. */
#define _GNU_SOURCE
#include "coordd/main/coordd_main.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/admin/cell_command.h"
#include "coordd/admin/dev.h"
#include "coordd/admin/export.h"
#include "coordd/admin/init.h"
#include "coordd/admin/new_epoch.h"
#include "coordd/admin/verify.h"
#include "coordd/byzantine/host/dev.h"
#include "coordd/byzantine/host/join.h"
#include "coordd/byzantine/host/recover.h"
#include "coordd/byzantine/host/restore.h"
#include "coordd/byzantine/host/server.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/security.h"
#include "coordd/main/check.h"
#include "coordd/main/serve.h"
#include "coordd/os/text.h"
#include "coordd/settings/config_cells.h"
#include "libcoord/base/lookalike.h"

#define EPOCH_OPTIONS                                                                   \
    "    --config FILE          take cell, seat, address and TLS from these settings\n" \
    "    --cell HEX|NAME        refuse the data of another cell\n"                      \
    "    --seat N               keep the certificate of seat N (default: the new id)\n" \
    "    --wait TIME, --no-wait wait for old leases before serving (default: 60s)\n"    \
    "    --tls-dir DIR          to ask old servers whether they still run the cell\n"   \
    "    --old-stopped          do not ask them\n"                                      \
    "    --trust-clock          accept a clock that is behind the time of the data\n"

static const char help_init[] =
    "coordd init --dir DIR --id N --cell HEX --members 1=HOST:PORT,2=HOST:PORT,...\n"
    "    Create the data directory of member N of a new cell. Give every member the\n"
    "    same --cell, --name and --members. For a cell that replaces lost disks by\n"
    "    itself, use `coordctl setup` and `coordctl found` instead.\n"
    "    --cell HEX             the cell id: 32 hexadecimal digits\n"
    "    --name NAME            the cell's name in paths (default: local)\n"
    "    --wait TIME, --no-wait wait for the leases of an earlier cell before serving\n"
    "                           (default: 60s); give every member the same\n"
    "    --byzantine            a cell that bears lying servers, with members 1 to 5\n"
    "                           and the files of `coordctl cert new --byzantine`\n";

static const char help_serve[] =
    "coordd serve --dir DIR [--dir DIR]...\n"
    "    Run the member until SIGTERM or Ctrl-C. With several directories, serve up to\n"
    "    32 cells on one port; DIR/coordd.conf overrides the options for its cell.\n"
    "    --config FILE          read `key = value` lines; options override the file.\n"
    "                           `coordctl setup` writes one for each server\n"
    "    --cells-dir FOLDER     also serve each directory in it, as soon as it appears\n"
    "    --default-cell NAME    for clients that name none; needed at the first start\n"
    "                           with several cells (default: as at the last start)\n"
    "    --listen HOST:PORT     listen here (default: this member's own address)\n"
    "    --id N, --cell HEX     refuse a directory of another member or cell\n"
    "    --members LIST         the seats of a cell that forms and heals itself, with\n"
    "                           no `coordd init`: 1=HOST:PORT,...; needs --cell\n"
    "    --seat N               this server's seat (default: by its host name)\n"
    "    --founding WHAT        if all seats are empty: never (wait for `coordctl found`\n"
    "                           or a restore), backup, or empty (default: never; with\n"
    "                           --memory, empty)\n"
    "    --memory               the seats form a memory cell, with DIR on tmpfs\n"
    "    --name NAME            its name in paths (default: local)\n"
    "    --wait TIME, --no-wait its wait for old leases at a founding (default: 60s).\n"
    "                           A cell that founds itself grants no longer lease\n"
    "    --dev                  a server of `coordd dev`: doctor expects no backups\n"
    "    --compare-members 0    found the cell even if member lists differ (NAT)\n"
    "    --level-after TIME     raise the feature level this long after all members\n"
    "                           support a higher one, or `never` (default: 1h)\n"
    "    --lease-ms N           the leader's lease (default: 350)\n"
    "    --firm-ms N            the wait after the leader's process died (default: 15)\n"
    "    --slow-round-ms N      log longer rounds (default: a fifth of the lease)\n"
    "    --heartbeat-ms N       heartbeat interval (default: a seventh of the lease)\n"
    "    --rate-ppm N           maximum drift between two clocks (default: 5000)\n"
    "    --trust-clocks 1|0     1: the leader answers reads without asking a quorum;\n"
    "                           0: clients cache nothing (default: neither)\n"
    "    --tls MODE             require, allow (TLS and plain) or off; only a server on\n"
    "                           loopback that has no certificates can do without it\n"
    "    --first-admin NAME     under `require`, the user who administers a new, founded\n"
    "                           or restored cell without a list on / (default: nobody)\n"
    "    --tls-dir DIR          ca.pem, cert.pem, key.pem, crl.pem (default: DIR/tls)\n"
    "    --tls-members LIST     with your own CA: 1=DNS-NAME,2=DNS-NAME,...\n"
    "    --local-users 1        under `require`, admit local users as uid:N\n"
    "    --connections N        limit on client connections (default: by memory)\n"
    "    --metrics-listen HOST:PORT\n"
    "                           serve /metrics, /healthz and /readyz there by HTTP\n"
    "    --log-format text|json  the lines on standard error (default: text)\n"
    "    --audit admin|all      all: DIR/audit.log also gets every write\n"
    "    --disk-timeout-ms N    exit if a disk operation hangs this long; 0: never\n"
    "                           (default: 30000)\n"
    "    --backup-dir DIR       write scheduled backups there\n"
    "    --backup-every TIME    their interval, such as 15m or 1d (default: 1h)\n"
    "    --backup-keep N        how many of them to keep (default: 24)\n"
    "    --wal-mib N            size of the write-ahead log (default: 8)\n"
    "    --reserve-mib N        space reserved for a full disk; 0: none\n"
    "                           (default: 64, at most a sixteenth of the file system)\n"
    "    --state-mib N          memory limit of the state; 0: none\n"
    "                           (default: a third of the memory above 100 MiB)\n"
    "    --checkpoint-frames N  move the write-ahead log into log.db after N pages\n"
    "    --checkpoint-slots N   save the state after N log entries,\n"
    "    --checkpoint-bytes N   or after N bytes of values\n"
    "    --log-keep-slots N     log entries kept after they are saved in the state\n";

static const char help_check[] =
    "coordd check [FILE] [--dir DIR]...\n"
    "    Check the settings of `serve`, and start nothing. FILE is that of --config, and\n"
    "    the other options are those of `serve`. Exits with 0 if the server accepts them,\n"
    "    and otherwise names the mistake and exits with 2. Only with --dir does it look at\n"
    "    the server's data and certificates. It changes nothing, also while a server runs.\n";

static const char help_cell[] =
    "coordd cell start|stop|remove --dir DIR\n"
    "    Start or stop one of a server's several cells, also for later restarts.\n"
    "    remove also sets its data aside, so that init, join or restore can use DIR.\n"
    "    --timeout TIME         give up if the server does not answer (default: 30s)\n";

static const char help_join[] =
    "coordd join --dir DIR --address HOST:PORT TOKEN\n"
    "    Join a running cell with a token from `coordctl member add` or `replace`,\n"
    "    then serve. Takes all options of `serve`, and is safe to run again.\n"
    "    --seat N               the number in this machine's certificate\n"
    "                           (default: the new member's id)\n"
    "    --timeout TIME         give up if no leader answers (default: 1m)\n"
    "    --no-serve             only create the directory, for `serve` with several\n";

static const char help_set_addresses[] =
    "coordd set-addresses --dir DIR --members 1=HOST:PORT,2=HOST:PORT,...\n"
    "    Correct the member addresses of a stopped member. The ids cannot change.\n"
    "    Never run it on copies while their originals can run: both cells would\n"
    "    grant the same locks.\n";

static const char help_restore[] =
    "coordd restore --dir DIR --address HOST:PORT FILE\n"
    "    Create a cell of one voter from a backup, in a new epoch. Needs one of:\n"
    "    --first                the cell was not restored or recovered since the backup\n"
    "    --after EPOCH          it was, and this is its last epoch\n"
    "    --clone NAME           create a separate cell with a new id\n"
    "    Further options:\n" EPOCH_OPTIONS
    "    --byzantine            create one member of a Byzantine cell. Takes --id and\n"
    "                           --members as init does, in place of --address, --first,\n"
    "                           --after and --seat. Give all five the same FILE and:\n"
    "    --epoch SECONDS        a Unix time after the old servers have stopped\n"
    "    --keys FILE            members.pem (default: that in DIR/tls)\n";

static const char help_recover[] =
    "coordd recover --look|--force --dir DIR\n"
    "    After the loss of a majority: show what a member has (--look), or\n"
    "    make it the only voter in a new epoch (--force). Also takes --address.\n"
    "    Stop its server first, unless that is a seat on disk without a leader.\n"
    "    In a Byzantine cell, --force writes its data to DIR/recovered.backup.\n" EPOCH_OPTIONS;

static const char help_dev[] =
    "coordd dev [--dir DIR] [--port PORT]\n"
    "    Run a development cell on this machine until SIGTERM or Ctrl-C. Member N\n"
    "    keeps its data in DIR/N, logs to DIR/N/log and listens on PORT+N-1.\n"
    "    A later start reuses the cell in DIR, with its port and members.\n"
    "    --dir DIR              default: $XDG_STATE_HOME or ~/.local/state, + /coord/dev\n"
    "    --port PORT            default: 7400, where coordctl looks without endpoints\n"
    "    --all-addresses        listen on 0.0.0.0, for a container's published ports\n"
    "    --members N            number of members (default: 5)\n"
    "    --cells NAME,NAME,...  several cells; each member is one process for all\n"
    "                           (the default DIR then ends in -cells)\n"
    "    --memory               a memory cell, founded anew at each start; put DIR on\n"
    "                           tmpfs (default: $XDG_RUNTIME_DIR/coord/dev-memory)\n"
    "    --tls                  require TLS; makes DIR/certs and prints a COORD_TLS\n"
    "    --byzantine            five members that bear lying ones; implies --tls\n"
    "                           (the default DIR then ends in -byzantine)\n"
    "    --http PORT            also run `coordctl gateway` on 127.0.0.1:PORT, no token;\n"
    "                           with --all-addresses, others need the printed token\n"
    "    --zookeeper PORT       also serve ZooKeeper's clients on 127.0.0.1:PORT, from\n"
    "                           the tree /zk (needs the program coord-zookeeper)\n";

static const char help_verify[] =
    "coordd verify FILE|DIR...\n"
    "    Check backups, or data directories of stopped members, without changing\n"
    "    them. Exits with 0 if all are intact, and with 13 if one is damaged. Any\n"
    "    other code means that one could not be checked.\n"
    "    FILE may be a pipe, or - for standard input; so may that of restore.\n";

static const char help_export[] =
    "coordd export BACKUP [PATH]\n"
    "    Write the subtree PATH of a backup, or all of it, to standard output, for\n"
    "    `coordctl import` or `coordctl diff`. Ephemeral nodes, transient nodes and\n"
    "    leaders' values are left out. BACKUP may be a pipe, or - for standard input.\n";

static int wrong_usage(const char *why)
{
    /* The message quotes the user's input, which must not control the terminal. */
    (void)fputs("coordd: ", stderr);
    text_print(stderr, why);
    const char *culprit = lookalike_culprit(why);
    if (culprit != NULL)
        (void)fprintf(stderr, "; the text contains %s", culprit);
    (void)fputs("\nRun `coordd help` for usage.\n", stderr);
    return COORDD_EXIT_USAGE;
}

static int run_init(int argc, char **argv, const struct host_parts *parts)
{
    struct init_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_init(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return init_run(&config, parts->storage);
}

static int run_set_addresses(int argc, char **argv, const struct host_parts *parts)
{
    struct init_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_set_addresses(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return set_addresses_run(&config, parts->storage);
}

static int run_serve(int argc, char **argv, const struct host_parts *parts)
{
    struct config_cells config;
    char why[SETTINGS_WHY_BYTES];
    if (config_cells_read(argc, argv, true, &config, why) != ERR_OK)
        return wrong_usage(why);
    log_begin(config.cells[0].log_style);
    int status = serve_run(config.cells, config.count, parts);
    config_cells_release(&config);
    return status;
}

static int run_check(int argc, char **argv, const struct host_parts *parts)
{
    char why[SETTINGS_WHY_BYTES];
    return check_run(argc, argv, parts, why) == ERR_OK ? COORDD_EXIT_OK : wrong_usage(why);
}

static int run_cell(int argc, char **argv, const struct host_parts *parts)
{
    struct cell_command command;
    char why[SETTINGS_WHY_BYTES];
    (void)parts;
    if (cell_command_parse(argc, argv, &command, why) != ERR_OK)
        return wrong_usage(why);
    return cell_command_run(&command);
}

static int run_join(int argc, char **argv, const struct host_parts *parts)
{
    struct join_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_join(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    log_begin(config.serve.log_style);
    struct serve_config serve;
    const struct join_kind *kind = join_is_byzantine(&config) ? &byzantine_join : &paxos_join;
    int status = join_prepare(&config, kind, parts->storage, &serve);
    return status == COORDD_EXIT_OK && !config.only_prepares ? serve_run(&serve, 1, parts) : status;
}

static int run_byzantine_restore(int argc, char **argv, const struct host_parts *parts)
{
    struct byzantine_restore config;
    char why[SETTINGS_WHY_BYTES];
    if (byzantine_restore_parse(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return byzantine_restore_run(&config, parts->storage);
}

static int run_restore(int argc, char **argv, const struct host_parts *parts)
{
    struct epoch_config config;
    char why[SETTINGS_WHY_BYTES];
    for (int i = 0; i < argc; i++)
        if (strcmp(argv[i], "--byzantine") == 0 || strcmp(argv[i], "--epoch") == 0)
            return run_byzantine_restore(argc, argv, parts);
    if (config_restore(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return restore_run(&config, parts->storage);
}

static int run_recover(int argc, char **argv, const struct host_parts *parts)
{
    struct epoch_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_recover(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    config.recover_other_kind = byzantine_recover;
    return recover_run(&config, parts->storage);
}

static int run_dev(int argc, char **argv, const struct host_parts *parts)
{
    struct dev_config config;
    char why[SETTINGS_WHY_BYTES];
    if (dev_configure(argc, argv, &byzantine_dev, &config, why) != ERR_OK)
        return wrong_usage(why);
    return dev_run(&config, parts->storage);
}

static int run_verify(int argc, char **argv, const struct host_parts *parts)
{
    int status = COORDD_EXIT_OK;
    bool valid = argc > 0;
    (void)parts;
    if (argc == 2 && strcmp(argv[0], "--dir") == 0)
        return verify_run(argv[1], false);
    for (int i = 0; i < argc; i++)
        valid &= argv[i][0] != '-' || argv[i][1] == '\0';
    if (!valid)
        return wrong_usage("verify: expected backup files or data directories");
    for (int i = 0; i < argc; i++) {
        int one = verify_run(argv[i], argc > 1);
        if (status == COORDD_EXIT_OK || one == COORDD_EXIT_CORRUPT)
            status = one;
    }
    return status;
}

static int run_export(int argc, char **argv, const struct host_parts *parts)
{
    (void)parts;
    if (argc < 1 || argc > 2 || (argv[0][0] == '-' && argv[0][1] != '\0') ||
        (argc == 2 && argv[1][0] != '/'))
        return wrong_usage("export: expected a backup file, and maybe a path that begins with /");
    return export_run(argv[0], argc == 2 ? argv[1] : "/");
}

static const struct subcommand {
    const char *name, *summary, *help;
    int (*run)(int argc, char **argv, const struct host_parts *parts);
} subcommands[] = {
    {"init", "create the data directory of a member of a new cell", help_init, run_init},
    {"serve", "run a member of one or several cells", help_serve, run_serve},
    {"check", "check the settings of a server", help_check, run_check},
    {"cell", "start, stop or remove one of a server's cells", help_cell, run_cell},
    {"join", "join a running cell, then serve", help_join, run_join},
    {"set-addresses", "correct the addresses in a stopped member", help_set_addresses,
     run_set_addresses},
    {"restore", "create a cell from a backup", help_restore, run_restore},
    {"recover", "continue after the loss of a majority", help_recover, run_recover},
    {"dev", "run a development cell on this machine", help_dev, run_dev},
    {"verify", "check backups or data directories", help_verify, run_verify},
    {"export", "write a subtree of a backup as an export", help_export, run_export},
    {NULL, NULL, NULL, NULL},
};

static const struct subcommand *find_subcommand(const char *name)
{
    for (const struct subcommand *c = subcommands; c->name != NULL; c++)
        if (strcmp(c->name, name) == 0)
            return c;
    return NULL;
}

/* Scripts search the overview for an option, to learn whether this release has it. */
static void print_option_names(FILE *out)
{
    enum { WIDTH = 80 };
    char seen[2048] = "", name[WIDTH];
    int column = WIDTH;
    for (const struct subcommand *c = subcommands; c->name != NULL; c++)
        for (const char *at = c->help; (at = strstr(at, "--")) != NULL; at += 2) {
            int length = (int)strspn(at, "-abcdefghijklmnopqrstuvwxyz");
            (void)snprintf(name, sizeof name, "%.*s ", length, at);
            if (strstr(seen, name) != NULL)
                continue;
            (void)snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%s", name);
            if (column + length >= WIDTH)
                column = fprintf(out, "\n ");
            column += fprintf(out, " %.*s", length, at);
        }
}

/* `topic` is the last argument: a command, or "help" for all of them. Anything else gives the
 * overview. */
static void print_help(const char *topic, FILE *out)
{
    const struct subcommand *c = find_subcommand(topic);
    if (c != NULL) {
        (void)fprintf(out, "usage: %s", c->help);
        return;
    }
    (void)fputs("usage: coordd COMMAND [OPTION VALUE]...\n", out);
    if (strcmp(topic, "help") == 0) {
        for (c = subcommands; c->name != NULL; c++)
            (void)fprintf(out, "%s\n", c->help);
        (void)fputs("coordd version\ncoordd help [COMMAND]\n", out);
        return;
    }
    for (c = subcommands; c->name != NULL; c++)
        (void)fprintf(out, "  coordd %-14s %s\n", c->name, c->summary);
    (void)fputs(
        "  coordd version        print the version\n"
        "  coordd help COMMAND   describe a command and its options; without one, all\n\n"
        "Try `coordd dev` first. It keeps its data in ~/.local/state/coord/dev by default;\n"
        "that name ends in -cells or -byzantine for those kinds of cell.\n\n"
        "Options, which `coordd help COMMAND` explains:",
        out);
    print_option_names(out);
    (void)fputc('\n', out);
}

static bool is_help_option(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

static int unknown_command(const char *name)
{
    static const char *const of_coordctl[] = {"backup", "level", "member", "status"};
    const char *hint = "";
    char why[SETTINGS_WHY_BYTES];
    for (size_t i = 0; i < sizeof of_coordctl / sizeof of_coordctl[0]; i++)
        if (strcmp(name, of_coordctl[i]) == 0)
            hint = "; it is a command of coordctl";
    (void)snprintf(why, sizeof why, "unknown command '%.64s'%s", name, hint);
    return wrong_usage(why);
}

/* Else the next file or socket that is opened is where log lines go. */
static void open_standard_descriptors(void)
{
    int fd;
    do
        fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0)
        (void)close(fd);
}

struct host_parts coordd_parts(void)
{
    return (struct host_parts){.paxos = engine_new_paxos, .byzantine = byzantine_server_new};
}

int coordd_main(int argc, char **argv, const struct host_parts *parts)
{
    open_standard_descriptors();
    security_forbid_core_files();
    (void)umask(S_IRWXG | S_IRWXO); /* SQLite creates files with mode 0644 */
    /* A client that hangs up is an error of one write, not the end of a server. */
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc < 2) {
        print_help("", stderr);
        return COORDD_EXIT_USAGE;
    }
    const struct subcommand *command = find_subcommand(argv[1]);
    if (strcmp(argv[1], "help") == 0 || is_help_option(argv[argc - 1])) {
        print_help(command != NULL ? command->name : argv[argc - 1], stdout);
        return COORDD_EXIT_OK;
    }
    if (command != NULL)
        return command->run(argc - 2, argv + 2, parts);
    if (strcmp(argv[1], "version") != 0 && strcmp(argv[1], "--version") != 0)
        return unknown_command(argv[1]);
    if (argc > 2) {
        char why[SETTINGS_WHY_BYTES];
        (void)snprintf(why, sizeof why, "unexpected argument '%.64s'", argv[2]);
        return wrong_usage(why);
    }
    (void)printf("coordd %s\n", COORD_VERSION);
    return COORDD_EXIT_OK;
}
