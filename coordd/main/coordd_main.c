/* coordd_main.c - the subcommands. */
#define _GNU_SOURCE
#include "coordd/main/coordd_main.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/main/dev.h"
#include "coordd/main/exit_codes.h"
#include "coordd/main/new_epoch.h"
#include "coordd/main/serve.h"
#include "coordd/main/text.h"
#include "coordd/main/verify.h"

static const char usage[] =
    "usage: coordd COMMAND [OPTION VALUE]...\n"
    "\n"
    "coordd init --dir DIR --id N --cell HEX --members 1=HOST:PORT,2=HOST:PORT,...\n"
    "    Create the data directory of member N of a new cell. Give every member the\n"
    "    same --cell, --name and --members.\n"
    "    --cell HEX             the cell id: 32 hexadecimal digits\n"
    "    --name NAME            the cell's name in paths (default: local)\n"
    "\n"
    "coordd serve --dir DIR\n"
    "    Run the member until SIGTERM or Ctrl-C.\n"
    "    --config FILE          read `key = value` lines; options override the file\n"
    "    --listen HOST:PORT     listen here (default: this member's own address)\n"
    "    --id N, --cell HEX     refuse a directory of another member or cell\n"
    "    --compare-members 0    found the cell even if member lists differ (NAT)\n"
    "    --level-after TIME     raise the feature level this long after all members\n"
    "                           support a higher one, or `never` (default: 1h)\n"
    "    --lease-ms N           the leader's lease (default: 350)\n"
    "    --heartbeat-ms N       heartbeat interval (default: a seventh of the lease)\n"
    "    --rate-ppm N           maximum drift between two clocks (default: 5000)\n"
    "    --trust-clocks 0       confirm every read and KeepAlive with a quorum\n"
    "    --disk-timeout-ms N    exit if a disk operation hangs this long; 0: never\n"
    "                           (default: 30000)\n"
    "    --backup-dir DIR       write scheduled backups there\n"
    "    --backup-every TIME    their interval, such as 15m or 1d (default: 1h)\n"
    "    --backup-keep N        how many of them to keep (default: 24)\n"
    "    --wal-mib N            size of the write-ahead log (default: 8)\n"
    "    --reserve-mib N        space reserved for a full disk; 0: none\n"
    "                           (default: 64, at most a sixteenth of the file system)\n"
    "    --state-mib N          memory limit of the state; 0: none\n"
    "                           (default: a third of the available memory)\n"
    "    --checkpoint-frames N  move the write-ahead log into log.db after N pages\n"
    "    --checkpoint-slots N   save the state after N log entries,\n"
    "    --checkpoint-bytes N   or after N bytes of values\n"
    "    --log-keep-slots N     log entries kept after they are saved in the state\n"
    "\n"
    "coordd join --dir DIR --address HOST:PORT TOKEN\n"
    "    Join a running cell with a token from `coordctl member add` or `replace`,\n"
    "    then serve. Takes all options of `serve`, and is safe to run again.\n"
    "    --timeout TIME         give up if no leader answers (default: 1m)\n"
    "\n"
    "coordd set-addresses --dir DIR --members 1=HOST:PORT,2=HOST:PORT,...\n"
    "    Correct the member addresses of a stopped member. The ids cannot change.\n"
    "\n";
/* ISO C limits the length of one string. */
static const char usage_rest[] =
    "coordd restore --dir DIR --address HOST:PORT FILE\n"
    "    Create a cell of one voter from a backup, in a new epoch. Needs one of:\n"
    "    --first                the cell was not restored or recovered since the backup\n"
    "    --after EPOCH          it was, and this is its last epoch\n"
    "    --clone NAME           create a separate cell with a new id\n"
    "\n"
    "coordd recover --look|--force --dir DIR\n"
    "    After the loss of a majority: show what a stopped member has (--look), or\n"
    "    make it the only voter in a new epoch (--force). Also takes --address.\n"
    "    Options of both restore and recover:\n"
    "    --cell HEX|NAME        refuse the data of another cell\n"
    "    --wait TIME, --no-wait wait for old leases before serving (default: 60s)\n"
    "    --trust-clock          accept a clock that is behind the time of the data\n"
    "\n"
    "coordd dev --dir DIR --port PORT\n"
    "    Run a development cell on this machine until SIGTERM or Ctrl-C. Member N\n"
    "    keeps its data in DIR/N, logs to DIR/N/log and listens on PORT+N-1.\n"
    "    --members N            number of members (default: 5)\n"
    "\n"
    "coordd verify FILE|DIR\n"
    "    Check a backup, or the data directory of a stopped member, without changing\n"
    "    it. Exits with 0 if it is intact, and with 13 if it is not.\n"
    "\n"
    "coordd version\n"
    "coordd help\n";

static int wrong_usage(const char *why)
{
    /* The message quotes the user's input, which must not control the terminal. */
    (void)fputs("coordd: ", stderr);
    text_print(stderr, why);
    (void)fputs("\nRun `coordd help` for usage.\n", stderr);
    return COORDD_EXIT_USAGE;
}

static int run_init(int argc, char **argv, const struct store_options *storage)
{
    struct init_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_init(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return init_run(&config, storage);
}

static int run_set_addresses(int argc, char **argv, const struct store_options *storage)
{
    struct init_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_set_addresses(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return set_addresses_run(&config, storage);
}

static int run_serve(int argc, char **argv, const struct store_options *storage)
{
    struct serve_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_serve(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return serve_run(&config, storage);
}

static int run_join(int argc, char **argv, const struct store_options *storage)
{
    struct join_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_join(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return join_run(&config, storage);
}

static int run_restore(int argc, char **argv, const struct store_options *storage)
{
    struct epoch_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_restore(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return restore_run(&config, storage);
}

static int run_recover(int argc, char **argv, const struct store_options *storage)
{
    struct epoch_config config;
    char why[SETTINGS_WHY_BYTES];
    if (config_recover(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return recover_run(&config, storage);
}

static int run_dev(int argc, char **argv, const struct store_options *storage)
{
    struct dev_config config;
    char why[SETTINGS_WHY_BYTES];
    if (dev_configure(argc, argv, &config, why) != ERR_OK)
        return wrong_usage(why);
    return dev_run(&config, storage);
}

static int run_verify(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[0], "--dir") == 0)
        return verify_run(argv[1]);
    if (argc != 1 || argv[0][0] == '-')
        return wrong_usage("verify: expected one backup file or data directory");
    return verify_run(argv[0]);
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

int coordd_main(int argc, char **argv, const struct store_options *storage)
{
    open_standard_descriptors();
    (void)umask(S_IRWXG | S_IRWXO); /* SQLite creates files with mode 0644 */
    /* A client that hangs up is an error of one write, not the end of a server. */
    (void)signal(SIGPIPE, SIG_IGN);
    const char *command = argc < 2 ? "" : argv[1];
    bool asks = argc == 3 && (strcmp(argv[2], "--help") == 0 || strcmp(argv[2], "-h") == 0);
    if (asks)
        command = "help";
    if (strcmp(command, "init") == 0)
        return run_init(argc - 2, argv + 2, storage);
    if (strcmp(command, "set-addresses") == 0)
        return run_set_addresses(argc - 2, argv + 2, storage);
    if (strcmp(command, "join") == 0)
        return run_join(argc - 2, argv + 2, storage);
    if (strcmp(command, "serve") == 0)
        return run_serve(argc - 2, argv + 2, storage);
    if (strcmp(command, "restore") == 0)
        return run_restore(argc - 2, argv + 2, storage);
    if (strcmp(command, "recover") == 0)
        return run_recover(argc - 2, argv + 2, storage);
    if (strcmp(command, "dev") == 0)
        return run_dev(argc - 2, argv + 2, storage);
    if (strcmp(command, "verify") == 0)
        return run_verify(argc - 2, argv + 2);
    if (argc > 2 && strcmp(command, "help") != 0) {
        char why[SETTINGS_WHY_BYTES];
        (void)snprintf(why, sizeof why, "unexpected argument '%.64s'", argv[2]);
        return wrong_usage(why);
    }
    if (strcmp(command, "version") == 0 || strcmp(command, "--version") == 0) {
        (void)printf("coordd %s\n", COORD_VERSION);
        return COORDD_EXIT_OK;
    }
    if (strcmp(command, "help") == 0 || strcmp(command, "--help") == 0) {
        (void)fprintf(stdout, "%s%s", usage, usage_rest);
        return COORDD_EXIT_OK;
    }
    if (command[0] != '\0') {
        char why[SETTINGS_WHY_BYTES];
        (void)snprintf(why, sizeof why, "unknown command '%.64s'", command);
        return wrong_usage(why);
    }
    (void)fprintf(stderr, "%s%s", usage, usage_rest);
    return COORDD_EXIT_USAGE;
}
