/* main.c - find the command, run it, tell how it went.
 *
 *   coordctl [GLOBAL OPTIONS] COMMAND [OPTIONS] OPERANDS
 *
 * A command group has a file; commands.c is the table; arguments.c knows every
 * option. All talk to the cell through <coord/coord.h> alone. */
#define _GNU_SOURCE
#include <ctype.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/coordctl/command.h"
#include "tools/coordctl/complete.h"
#include "tools/coordctl/output.h"
#include "tools/coordctl/signals.h"
#include "tools/coordctl/text.h"
#include "tools/coordctl/units.h"

static void print_options(FILE *out, const struct arguments_form *form)
{
    for (size_t i = 0; i < arguments_options_count(form); i++) {
        const struct option_row *row = form->options[i];
        char left[64];
        snprintf(left, sizeof(left), "%s%s%s", row->name, row->argument ? " " : "",
                 row->argument ? row->argument : "");
        if (row->letter != 0)
            fprintf(out, "  -%c, --%-19s ", row->letter, left);
        else
            fprintf(out, "      --%-19s ", left);
        for (const char *at = row->help; *at != '\0'; at++)
            fprintf(out, "%c%*s", *at, *at == '\n' ? 28 : 0, "");
        fputc('\n', out);
    }
}

static void print_overview(FILE *out)
{
    fputs("Usage: coordctl [OPTION...] COMMAND [OPTION...] [OPERAND...]\n", out);
    for (const struct topic *const *t = topics; *t != NULL; t++) {
        fprintf(out, "\n%s commands:\n", (*t)->title);
        for (size_t i = 0; i < (*t)->count; i++)
            fprintf(out, "  %-14s  %s\n", (*t)->rows[i].name, (*t)->rows[i].summary);
    }
    fputs("\nGlobal options:\n", out);
    print_options(out, &arguments_global);
    fputs("\nExit codes: 0 done, 1 refused, 2 usage, 69 cell not reachable, 70 no leader reachable "
          "(status),\n"
          "75 lock not acquired, 76 lock or leadership lost; otherwise the code of the command "
          "that was run.\n"
          "See 'coordctl help COMMAND' for details.\n",
          out);
}

static void print_version(FILE *out)
{
    fprintf(out, "coordctl %s\n", coord_version());
}

static void print_usage(const struct command *c, FILE *out)
{
    const char *operands = c->form.operands;
    fprintf(out, "Usage: coordctl %s [OPTION...]%s%s\n", c->name, operands[0] != '\0' ? " " : "",
            operands);
}

static void print_help(const struct command *c, FILE *out)
{
    print_usage(c, out);
    fprintf(out, "\n%c%s.\n%s", toupper(c->summary[0]), c->summary + 1, c->details);
    if (c->form.options[0] != NULL) {
        fputs("\nOptions:\n", out);
        print_options(out, &c->form);
    }
    fputs("\nGlobal options:\n", out);
    print_options(out, &arguments_global);
    fprintf(out, "\nExample:\n  coordctl %s\n", c->example);
}

/* Those whose first of two words this is; false if there is none. */
static bool print_group(const char *word, FILE *out)
{
    size_t length = strlen(word);
    bool some = false;
    for (const struct command *c = command_next(NULL); c != NULL; c = command_next(c)) {
        if (strncmp(c->name, word, length) != 0 || c->name[length] != ' ')
            continue;
        print_usage(c, out);
        fprintf(out, "    %s\n", c->summary);
        some = true;
    }
    return some;
}

static int usage(const struct command *c, const char *why)
{
    if (c == NULL) {
        text_message("%s; see 'coordctl --help'", why);
        return EXIT_USAGE;
    }
    text_message("%s: %s", c->name, why);
    print_usage(c, stderr);
    return EXIT_USAGE;
}

static int no_command(const char *word, const char *next, bool help)
{
    char why[ARGUMENTS_WHY_BYTES];
    if (print_group(word, help ? stdout : stderr)) {
        if (!help && next[0] != '\0')
            text_message("%s: unknown subcommand '%.64s'", word, next);
        return help ? EXIT_DONE : EXIT_USAGE;
    }
    const char *nearest = command_nearest(word);
    snprintf(why, sizeof(why), "unknown command '%.64s'%s%s%s", word,
             nearest != NULL ? ", the closest match is '" : "", nearest != NULL ? nearest : "",
             nearest != NULL ? "'" : "");
    return usage(NULL, why);
}

static int locate_cell(const struct command *c, struct arguments *a)
{
    bool is_given = a->endpoints != NULL;
    if (!is_given)
        a->endpoints = getenv("COORD_ENDPOINTS");
    if (is_given && a->endpoints[0] == '\0')
        return usage(c, "--endpoints is empty");
    if (a->endpoints == NULL || a->endpoints[0] == '\0')
        return usage(c, "no endpoints given: use --endpoints or set COORD_ENDPOINTS");
    const char *wrong = units_check_endpoints(a->endpoints);
    if (wrong != NULL) {
        char why[ARGUMENTS_WHY_BYTES];
        snprintf(why, sizeof(why), "%s '%.128s': %s", is_given ? "--endpoints" : "COORD_ENDPOINTS",
                 a->endpoints, wrong);
        return usage(c, why);
    }
    if (a->tls_dir != NULL && a->tls_dir[0] == '\0')
        return usage(c, "--tls-dir is empty");
    /* For the library, and for the commands that we run. */
    if ((a->tls_dir != NULL && setenv("COORD_TLS", a->tls_dir, 1) != 0) ||
        (a->server_name != NULL && setenv("COORD_SERVER_NAME", a->server_name, 1) != 0))
        abort();
    const char *folder = getenv("COORD_TLS");
    if (a->server_name != NULL && (folder == NULL || folder[0] == '\0'))
        return usage(c, "--tls-server-name needs --tls-dir or COORD_TLS");
    return EXIT_DONE;
}

static int run(const struct command *c, struct arguments *a)
{
    if (!c->is_local && locate_cell(c, a) != EXIT_DONE)
        return EXIT_USAGE;
    if (c->holds)
        signals_hold();
    if (a->child != NULL || a->exec != NULL)
        signals_hold_for_command();
    struct cell cell;
    cell_init(&cell, a);
    int code = c->run(&cell, a);
    if (!output_flush() && code == EXIT_DONE) {
        text_message("standard output cannot be written");
        code = EXIT_REFUSED;
    }
    cell_release(&cell);
    return code;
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
    if (argc > 2 && strcmp(argv[1], "__complete") == 0)
        return complete_main(argc - 2, argv + 2);

    struct arguments a;
    char why[ARGUMENTS_WHY_BYTES];
    int at;
    arguments_init(&a);
    if (!arguments_parse_global(&a, argc, argv, &at, why))
        return usage(NULL, why);
    if (a.version) {
        print_version(stdout);
        return EXIT_DONE;
    }
    if (at == argc) {
        print_overview(a.help ? stdout : stderr);
        return a.help ? EXIT_DONE : EXIT_USAGE;
    }
    if (strcmp(argv[at], "help") == 0) {
        if (++at == argc) {
            print_overview(stdout);
            return EXIT_DONE;
        }
        a.help = true;
    }
    int words;
    const struct command *c = command_find(argc - at, argv + at, &words);
    if (c == NULL) {
        const char *next = at + 1 < argc ? argv[at + 1] : "";
        return no_command(argv[at], next,
                          a.help || strcmp(next, "--help") == 0 || strcmp(next, "-h") == 0);
    }
    at += words - 1; /* getopt skips the first */
    if (!arguments_parse(&a, &c->form, argc - at, argv + at, why))
        return usage(c, why);
    if (!a.help && !a.version)
        return run(c, &a);
    /* "put /a -h" stores nothing, so it must not look like a success. */
    if (a.operands_count > 0 && strstr(c->form.operands, "[VALUE") != NULL)
        return usage(
            c, "--help and --version take no PATH; write a value that starts with - after --");
    if (a.help)
        print_help(c, stdout);
    else
        print_version(stdout);
    return EXIT_DONE;
}
