/* main.c - find the command, run it, tell how it went.
 *
 *   coordctl [GLOBAL OPTIONS] COMMAND [OPTIONS] OPERANDS
 *
 * commands/ has the commands and their options; shell/ runs them interactively.
 * All talk to the cell through <coord/coord.h> alone. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libcoord/base/endpoints.h"
#include "libcoord/base/lookalike.h"
#include "libcoord/system/ending.h"
#include "tools/common/liars.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/check_process.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/complete.h"
#include "tools/coordctl/cli/local_cell.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/cli/usage.h"
#include "tools/coordctl/shell/process.h"
#include "tools/coordctl/shell/shell.h"

/* For the commands that we run, which may change their directory. A folder that has no absolute
 * path stays relative, and its error then names it as it was given. */
static void anchor_tls_folder(void)
{
    const char *folder = getenv("COORD_TLS");
    char *here = folder != NULL && folder[0] != '\0' && folder[0] != '/' ? getcwd(NULL, 0) : NULL;
    if (here == NULL)
        return;
    char *absolute = memory_join(here, "/", folder); /* links stay, because a renewal moves them */
    if (access(absolute, X_OK) == 0 && setenv("COORD_TLS", absolute, 1) != 0)
        abort();
    free(absolute);
    free(here);
}

static int locate_cell(const struct command *c, struct arguments *a)
{
    bool is_given = a->has_endpoints = a->endpoints != NULL;
    if (!is_given)
        a->endpoints = getenv("COORD_ENDPOINTS");
    if (is_given && a->endpoints[0] == '\0')
        return usage_error(c, "--endpoints is empty");
    /* An empty variable is a script's mistake, which must not lead it to another cell. */
    if (a->endpoints != NULL && a->endpoints[0] == '\0')
        return usage_error(c, "no endpoints given: use --endpoints or set COORD_ENDPOINTS");
    if (a->endpoints == NULL && (a->endpoints = local_cell_find()) == NULL)
        return text_fail(EXIT_USAGE,
                         "no endpoints given, and no cell answers on 127.0.0.1:%d; start one with "
                         "'coordd dev', or use --endpoints or set COORD_ENDPOINTS",
                         ENDPOINTS_DEV_PORT);
    const char *wrong = units_check_endpoints(a->endpoints);
    if (wrong != NULL) {
        char why[ARGUMENTS_WHY_BYTES];
        snprintf(why, sizeof(why), "%s '%.128s': %s", is_given ? "--endpoints" : "COORD_ENDPOINTS",
                 a->endpoints, wrong);
        return usage_error(c, why);
    }
    if (a->cell != NULL && a->cell[0] == '\0')
        return usage_error(c, "--cell is empty");
    if (a->cell != NULL && setenv("COORD_CELL", a->cell, 1) != 0)
        abort();
    if (a->cell == NULL && getenv("COORD_CELL") != NULL) {
        static char inherited[PATHS_CELL_NAME_BYTES]; /* the variable changes with the path */
        snprintf(inherited, sizeof(inherited), "%s", getenv("COORD_CELL"));
        a->cell = inherited;
    }
    if (a->tls_dir != NULL && a->tls_dir[0] == '\0')
        return usage_error(c, "--tls-dir is empty");
    /* For the library, and for the commands that we run. */
    if ((is_given && setenv("COORD_ENDPOINTS", a->endpoints, 1) != 0) ||
        (a->tls_dir != NULL && setenv("COORD_TLS", a->tls_dir, 1) != 0) ||
        (a->server_name != NULL && setenv("COORD_SERVER_NAME", a->server_name, 1) != 0))
        abort();
    const char *folder = getenv("COORD_TLS");
    if (a->server_name != NULL && (folder == NULL || folder[0] == '\0'))
        return usage_error(c, "--tls-server-name needs --tls-dir or COORD_TLS");
    if (c == NULL || strcmp(c->name, "shell") == 0 || a->child != NULL || a->runs_command)
        anchor_tls_folder();
    return EXIT_DONE;
}

/* Arguments are exact, because programs pass them too. A person gets a warning. */
static void warn_of_strays(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        const char *stray = lookalike_stray(argv[i]);
        if (stray != NULL && isatty(STDERR_FILENO))
            text_message("warning: argument %d contains %s, which is taken as text", i, stray);
    }
}

/* False also if the servers' default cell does not answer soon. */
static bool is_first_cell(const struct cell *cell)
{
    enum { WAIT_MS = 1000 };
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    coord_client *client = NULL;
    options.cell = "";
    options.connect_timeout_ms = cell->deadline_ms < WAIT_MS ? cell->deadline_ms : WAIT_MS;
    bool is_first = coord_client_open(cell->endpoints, &options, &client) == COORD_OK &&
                    strcmp(coord_client_cell(client), cell->name) == 0;
    coord_client_close(client);
    return is_first;
}

/* For the commands that we run. One that was written before COORD_CELL existed may use other
 * servers, which would refuse the name. So it is not set without need. */
static void export_cell(const struct cell *cell, const struct arguments *a)
{
    bool runs_command = a->child != NULL || a->runs_command;
    if (cell->name[0] == '\0' || (runs_command && a->cell == NULL && is_first_cell(cell)))
        return;
    if (setenv("COORD_CELL", cell->name, 1) != 0)
        abort();
}

static int run(const struct command *c, struct arguments *a)
{
    if (!c->is_local && locate_cell(c, a) != EXIT_DONE)
        return EXIT_USAGE;
    if (c->holds)
        signals_hold();
    if (a->child != NULL || a->runs_command)
        signals_hold_for_command();
    struct cell cell;
    cell_init(&cell, a);
    const char *path = arguments_path(a, &c->form);
    if (path != NULL)
        cell_choose(&cell, path);
    export_cell(&cell, a);
    int code = command_run(c, &cell, a);
    if (code != EXIT_DONE && path != NULL &&
        (strcmp(path, "/ls") == 0 || strcmp(path, "/ls/") == 0))
        text_message("a path names its cell as /ls/NAME/...; 'coordctl cell ls' lists the names");
    if (!output_flush() && code == EXIT_DONE) {
        text_message("standard output cannot be written");
        code = EXIT_REFUSED;
    }
    cell_release(&cell);
    if (signals_are_held())
        signals_pass_on_interrupt(a->child != NULL && code != EXIT_NOT_ACQUIRED &&
                                  code != EXIT_SIGNAL_BASE + SIGINT);
    return code;
}

/* Starts the shell for a command line without a command. Unless -f is given, empty input is
 * refused, because `coordctl $UNSET` under cron must not succeed. */
static int run_bare(struct arguments *a)
{
    if (locate_cell(NULL, a) != EXIT_DONE)
        return EXIT_USAGE;
    return shell_run(a, option_text(a, &option_script) == NULL);
}

/* Else a connection gets the number of one that was closed, and what we say goes there. Before
 * main, because a library may open a file in its constructor. */
__attribute__((constructor(101))) static void open_standard_streams(void)
{
    int fd;
    do
        fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0)
        close(fd);
}

int main(int argc, char **argv)
{
    coord_guardian_main(argc, argv);
    check_process_main(argc, argv);
    ending_prepare();
    if (argc > 2 && strcmp(argv[1], "__complete") == 0)
        return complete_main(argc - 2, argv + 2);
    liars_warn_from_now_on();

    struct arguments a;
    char why[ARGUMENTS_WHY_BYTES];
    int at;
    arguments_init(&a);
    if (!arguments_parse_global(&a, argc, argv, &at, why))
        return usage_error(NULL, why);
    bool has_shell_work = a.has_own_options || a.endpoints != NULL ||
                          getenv("COORD_ENDPOINTS") != NULL || isatty(STDIN_FILENO);
    if (at == argc && !a.help && !a.version && has_shell_work)
        return run_bare(&a);
    int code;
    const struct command *c = usage_parse(NULL, argc - at, argv + at, &a, &code);
    if (c == NULL)
        return code;
    warn_of_strays(argc, argv);
    return run(c, &a);
}
