/* statement.c - see statement.h. */
#define _GNU_SOURCE
#include "tools/coordctl/shell/statement.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/coordctl/commands/lock/keep.h"

static void parse(struct statement *s, const struct topic *builtins)
{
    char why[ARGUMENTS_WHY_BYTES];
    int at, taken;
    if (!arguments_parse_global(&s->arguments, s->argc, s->argv, &at, why) || at == s->argc)
        return;
    s->arguments.help |= strcmp(s->argv[at], "help") == 0;
    const struct command *c = command_find_with(builtins, s->argc - at, s->argv + at, &taken);
    if (c == NULL)
        return;
    struct arguments_form form = c->form;
    form.operands_min = 0;
    form.check = NULL;
    at += taken - 1;
    if (arguments_parse(&s->arguments, &form, s->argc - at, s->argv + at, why) &&
        !s->arguments.help && !s->arguments.version)
        s->command = c;
}

/* The index of the word that `text` points into. */
static int word_of(const struct words *w, const char *text)
{
    int i = w->count - 1;
    while (w->list[i] > text)
        i--;
    return i;
}

/* An option's name stays, so that the recalled line fails instead of running without it. */
static void hide_from(struct statement *s, const char *secret)
{
    int i = word_of(&s->words, secret);
    size_t length = s->words.starts[i];
    if (secret != s->words.list[i])
        length += (size_t)(secret - s->words.list[i]) - (secret[-1] == '=');
    if (length < s->public_length)
        s->public_length = length;
}

/* NULL if the option was not given or takes another kind of word. */
static const char *option_word(const struct statement *s, const struct option_row *o,
                               enum word_kind kind)
{
    return o->kind == OPTION_TEXT && arguments_kind(o->argument) == kind
               ? option_text(&s->arguments, o)
               : NULL;
}

static void hide_options(struct statement *s)
{
    const struct option_row *o;
    for (size_t i = 0; (o = arguments_option(&s->command->form, i)) != NULL; i++) {
        const char *value = option_word(s, o, WORD_VALUE);
        if (value != NULL)
            hide_from(s, value);
    }
}

/* Whether the command line accepts the components of the path. A relative one may begin with "."
 * and "..". Only the root of a cell ends with a slash. */
static bool has_plain_components(const char *path)
{
    bool is_root = strcmp(paths_inside(path), "/") == 0 && strcmp(path, "/ls/") != 0;
    bool may_climb = path[0] != '/';
    for (const char *at = path + !may_climb;; at++) {
        size_t length = strcspn(at, "/");
        bool is_dots = length <= 2 && strspn(at, ".") == length;
        if (*at == '\0')
            return is_root;
        if (length == 0 || (is_dots && !may_climb))
            return false;
        may_climb &= is_dots;
        at += length;
        if (*at == '\0')
            return true;
    }
}

static void resolve(struct statement *s, uint32_t index, const char *directory)
{
    struct arguments *a = &s->arguments;
    const char *typed = a->operands[index];
    if (typed[0] == '\0') /* `rm -r ''` must not mean the working directory */
        return;
    if (strcmp(typed, "-") == 0 && strstr(s->command->form.operands, "PATH|-") != NULL)
        return;
    char *path = paths_resolve(directory, typed);
    bool ends_with_slash = typed[strlen(typed) - 1] == '/' && path[1] != '\0';
    bool keeps_slash = a->path_extended && ends_with_slash;
    if (!has_plain_components(typed))
        s->doubtful_path = typed;
    s->paths[index] = memory_join(path, keeps_slash ? "/" : "", "");
    a->operands[index] = s->argv[1 + word_of(&s->words, typed)] = s->paths[index];
    free(path);
}

static void read_operands(struct statement *s, const char *directory)
{
    const struct arguments *a = &s->arguments;
    const struct command *c = s->command;
    for (uint32_t i = 0; i < a->operands_count; i++) {
        enum word_kind kind = arguments_kind(arguments_placeholder(&c->form, i + a->path_replaced));
        if (kind == WORD_PATH && keep_is_sequencer(a->operands[i]))
            kind = WORD_VALUE; /* of a kept lock */
        if (kind == WORD_PATH)
            resolve(s, i, directory);
        else if (kind == WORD_VALUE)
            hide_from(s, a->operands[i]);
    }
    if ((c->shell & SHELL_HERE) != 0 &&
        a->operands_count + a->path_replaced + 1 == c->form.operands_max)
        s->argv[s->argc++] = s->paths[a->operands_count] = memory_join(directory, "", "");
}

static struct statement *split_and_parse(const char *line, const struct topic *builtins)
{
    static char program[] = "coordctl";
    struct statement *s = memory_resize(NULL, 1, sizeof(*s));
    *s = (struct statement){.line = memory_join(line, "", ""), .argv = {program}, .argc = 1};
    arguments_init(&s->arguments);
    s->wrong = words_split(&s->words, line);
    for (int i = 0; i < s->words.count; i++)
        s->argv[s->argc++] = s->words.list[i];
    if (s->wrong == NULL)
        parse(s, builtins);
    return s;
}

static bool is_command(const void *builtins, char *line, size_t length)
{
    (void)length;
    struct statement *s = split_and_parse(line, builtins);
    bool valid = s->command != NULL || (s->wrong == NULL && s->words.count == 0);
    statement_free(s);
    return valid;
}

struct statement *statement_new(const char *line, const char *directory,
                                const struct topic *builtins)
{
    const struct typed_syntax syntax = {true, is_command, builtins};
    struct statement *s = split_and_parse(line, builtins);
    bool is_prose = s->command != NULL && strcmp(s->command->name, "echo") == 0;
    bool is_refused = strchr(line, '\r') != NULL; /* by words_split, with better advice */
    if (!is_prose && !is_refused && !typed_is_clear(line, strlen(line), &syntax, s->doubt)) {
        s->wrong = s->doubt;
        s->command = NULL;
    }
    if (s->command != NULL) {
        s->public_length = line[0] == ' ' ? 0 : strlen(line);
        if (s->public_length > 0 && strstr(s->command->form.operands, "VALUE") != NULL)
            s->public_length -= s->words.comment_length; /* it may be an unquoted value */
        hide_options(s);
        read_operands(s, directory);
    }
    return s;
}

static bool is_in_home(const char *file)
{
    return file != NULL && strncmp(file, "~/", 2) == 0;
}

static void expand_argument(struct statement *s, const char *file, const char *home)
{
    if (!is_in_home(file))
        return;
    int i = word_of(&s->words, file);
    char *option = memory_copy(s->words.list[i], (size_t)(file - s->words.list[i]));
    s->argv[1 + i] = s->files[s->files_count++] = memory_join(option, home, file + 1);
    free(option);
}

void statement_expand_home(struct statement *s, const char *home)
{
    if (home == NULL || home[0] != '/')
        return;
    const char **targets = s->words.targets;
    for (int role = 0; role < ROLES_COUNT; role++)
        if (role != ROLE_HERE && is_in_home(targets[role]))
            targets[role] = s->files[s->files_count++] = memory_join(home, targets[role] + 1, "");
    if (s->command == NULL)
        return;
    const struct arguments *a = &s->arguments;
    const struct arguments_form *form = &s->command->form;
    const struct option_row *o;
    for (size_t i = 0; (o = arguments_option(form, i)) != NULL; i++)
        expand_argument(s, option_word(s, o, WORD_FILE), home);
    for (uint32_t i = 0; i < a->operands_count; i++)
        if (arguments_kind(arguments_placeholder(form, i + a->path_replaced)) == WORD_FILE)
            expand_argument(s, a->operands[i], home);
}

void statement_free(struct statement *s)
{
    if (s == NULL)
        return;
    for (size_t i = 0; i < ARGUMENTS_OPERANDS_MAX; i++)
        free(s->paths[i]);
    for (size_t i = 0; i < s->files_count; i++)
        free(s->files[i]);
    words_release(&s->words);
    free(s->line);
    free(s);
}
