/* statement.h - turns a line of the shell into a command line with absolute paths. Pure. */
#ifndef COORDCTL_SHELL_STATEMENT_H
#define COORDCTL_SHELL_STATEMENT_H

#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/typed.h"
#include "tools/coordctl/shell/words.h"

struct statement {
    char *line; /* owned */
    struct words words;
    const char *wrong;               /* why the line could not be split, or NULL */
    char doubt[TYPED_WHY_BYTES];     /* `wrong` may point here */
    char *argv[WORDS_COUNT_MAX + 3]; /* a program name, the words, a default path, NULL */
    int argc;
    char *paths[ARGUMENTS_OPERANDS_MAX];        /* owned; argv points to them */
    char *files[WORDS_COUNT_MAX + ROLES_COUNT]; /* owned; the words in which ~/ was expanded */
    size_t files_count;
    /* NULL if name or options are wrong. Missing operands and the form's check are not judged. */
    const struct command *command;
    struct arguments arguments;
    const char *doubtful_path; /* one that only a person at a terminal may type, or NULL */
    size_t public_length;      /* of the start of the line that may go into the history file */
};

struct statement *statement_new(const char *line, const char *directory,
                                const struct topic *builtins);
/* Expands a leading ~/ in the names of local files, in argv and in the redirections. Call it once.
 */
void statement_expand_home(struct statement *s, const char *home);
void statement_free(struct statement *s);

#endif
