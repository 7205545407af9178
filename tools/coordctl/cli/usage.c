/* usage.c - see usage.h. */
#include "tools/coordctl/cli/usage.h"

#include <ctype.h>
#include <string.h>

#include "tools/common/text.h"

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

static void print_topic(const struct topic *t, bool has_heading, FILE *out)
{
    if (has_heading)
        fprintf(out, "\n%s commands:\n", t->title);
    for (size_t i = 0; i < t->count; i++)
        fprintf(out, "  %-14s  %s\n", t->rows[i].name, t->rows[i].summary);
}

static void print_topics(FILE *out)
{
    for (const struct topic *const *t = topics; *t != NULL; t++)
        print_topic(*t, t == topics || strcmp(t[-1]->title, (*t)->title) != 0, out);
}

void usage_print_overview(FILE *out)
{
    fputs("Usage: coordctl [OPTION...] COMMAND [OPTION...] [OPERAND...]\n\n"
          "Without COMMAND, starts an interactive shell on a terminal, or runs the commands\n"
          "from standard input until one fails. Piped commands need endpoints, or -f -.\n",
          out);
    print_topics(out);
    fputs("\nShell options:\n", out);
    print_options(out, &arguments_shell);
    fputs("\nGlobal options:\n", out);
    print_options(out, &arguments_global);
    fputs("\nExit codes: 0 done, 1 refused, 2 usage, 69 cell not reachable, 70 no leader reachable "
          "(status),\n"
          "75 lock not acquired, 76 lock or leadership lost, 77 leader unhealthy, 124 time limit;\n"
          "otherwise the code of the command that was run.\n"
          "See 'coordctl help COMMAND' for details.\n",
          out);
}

static void print_version(FILE *out)
{
    fprintf(out, "coordctl %s\n", coord_version());
}

static const char *program_of(const struct command *c)
{
    return (c->shell & SHELL_BUILTIN) != 0 ? "" : "coordctl ";
}

static void print_usage(const struct command *c, FILE *out)
{
    const char *operands = c->form.operands;
    fprintf(out, "Usage: %s%s [OPTION...]%s%s\n", program_of(c), c->name,
            operands[0] != '\0' ? " " : "", operands);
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
    fprintf(out, "\nExample:\n  %s%s\n", program_of(c), c->example);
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

int usage_error(const struct command *c, const char *why)
{
    if (c == NULL)
        return text_fail(EXIT_USAGE, "%s; see 'coordctl --help'", why);
    text_message("%s: %s", c->name, why);
    print_usage(c, stderr);
    return EXIT_USAGE;
}

/* For the habits of sh and psql. NULL if there is no advice. */
static const char *shell_advice(const char *word)
{
    if (strcmp(word, "coordctl") == 0)
        return "in the shell and its scripts, start with the word after it";
    if (strcmp(word, "q") == 0)
        return "'exit' or Ctrl-D ends the shell";
    if (strcmp(word, "clear") == 0)
        return "Ctrl-L clears the screen";
    if (strchr(word, ';') != NULL)
        return "a line has one command and no ;";
    return strpbrk(word, "|<>") != NULL ? "write a blank before |, < and >" : NULL;
}

static int no_command(bool in_shell, const char *word, const char *next, bool help)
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
    if (!in_shell)
        return usage_error(NULL, why);
    const char *advice = shell_advice(word);
    return text_fail(EXIT_USAGE, "%s; %s", why, advice != NULL ? advice : "see 'help'");
}

static void print_shell_overview(const struct topic *builtins, FILE *out)
{
    fputs("Paths may be relative. 'lock PATH' holds the lock until 'unlock PATH'.\n"
          "'watch PATH &' prints events between prompts. Ctrl-C cancels a command.\n"
          "A command may end with < FILE, <<END, > FILE, >> FILE or | PROGRAM.\n"
          "See 'help COMMAND' for details.\n",
          out);
    print_topic(builtins, true, out);
    print_topics(out);
}

/* Sets *ret only if the command is to run. */
static int parse(const struct topic *extra, int argc, char **argv, struct arguments *a,
                 const struct command **ret)
{
    char why[ARGUMENTS_WHY_BYTES];
    if (a->version) {
        print_version(stdout);
        return EXIT_DONE;
    }
    int at = argc > 0 && strcmp(argv[0], "help") == 0;
    a->help |= at > 0;
    if (at == argc) {
        FILE *out = a->help ? stdout : stderr;
        if (extra != NULL)
            print_shell_overview(extra, out);
        else
            usage_print_overview(out);
        return a->help ? EXIT_DONE : EXIT_USAGE;
    }
    int words;
    const struct command *c = a->help ? command_find(argc - at, argv + at, &words) : NULL;
    if (c == NULL)
        c = command_find_with(extra, argc - at, argv + at, &words);
    if (c == NULL) {
        const char *next = at + 1 < argc ? argv[at + 1] : "";
        return no_command(extra != NULL, argv[at], next,
                          a->help || strcmp(next, "--help") == 0 || strcmp(next, "-h") == 0);
    }
    at += words - 1; /* getopt skips the first */
    if (!arguments_parse(a, &c->form, argc - at, argv + at, why))
        return usage_error(c, why);
    if (!a->help && !a->version) {
        *ret = c;
        return EXIT_DONE;
    }
    /* "put /a -h" stores nothing, so it must not look like a success. */
    if (a->operands_count > 0 && strstr(c->form.operands, "[VALUE") != NULL)
        return usage_error(
            c, "--help and --version take no PATH; write a value that starts with - after --");
    if (a->help)
        print_help(c, stdout);
    else
        print_version(stdout);
    return EXIT_DONE;
}

const struct command *usage_parse(const struct topic *extra, int argc, char **argv,
                                  struct arguments *a, int *ret_code)
{
    const struct command *c = NULL;
    *ret_code = parse(extra, argc, argv, a, &c);
    return c;
}
