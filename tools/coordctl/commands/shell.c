/* shell.c - the command `shell`. The shell itself is in tools/coordctl/shell. */
#include "tools/coordctl/shell/shell.h"

#include "tools/coordctl/cli/command.h"

static int start_shell(struct cell *cell, const struct arguments *a)
{
    (void)cell; /* the shell makes its own connection */
    return shell_run(a, false);
}

static const struct command rows[] = {
    {.name = "shell",
     .summary = "start the interactive shell, or run commands from a pipe",
     .details = "On a terminal, starts a shell that has all other commands. Otherwise runs one\n"
                "command from each line of standard input, until one fails. The global options\n"
                "become the defaults of every command.\n",
     .example = "shell <<'END'\nput --parents /app/port 8080\nls /app\nEND",
     .form = {.operands = "", .options = {&option_script, &option_ttl}},
     .run = start_shell},
};

const struct topic topic_shell = TOPIC("Other", rows);
