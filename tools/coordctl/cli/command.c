/* command.c - finds a command in the topics, and runs it. */
#include <stdio.h>
#include <string.h>

#include "libcoord/src/api/span.h"
#include "tools/coordctl/cli/command.h"

int command_run(const struct command *c, struct cell *cell, const struct arguments *a)
{
    if (!c->is_span)
        return c->run(cell, a);
    span_begin();
    int code = c->run(cell, a);
    span_end();
    return code;
}

const struct command *command_next(const struct command *c)
{
    if (c == NULL)
        return topics[0]->rows;
    for (const struct topic *const *t = topics; *t != NULL; t++)
        if (c == &(*t)->rows[(*t)->count - 1])
            return t[1] != NULL ? t[1]->rows : NULL;
    return c + 1;
}

const struct command *command_find(int argc, char **argv, int *ret_words)
{
    char two[64];
    for (int words = argc > 1 ? 2 : 1; words > 0; words--) {
        snprintf(two, sizeof(two), "%s%s%s", argv[0], words > 1 ? " " : "",
                 words > 1 ? argv[1] : "");
        for (const struct command *c = command_next(NULL); c != NULL; c = command_next(c)) {
            if (strcmp(c->name, two) == 0) {
                *ret_words = words;
                return c;
            }
        }
    }
    return NULL;
}

const struct command *command_find_with(const struct topic *extra, int argc, char **argv,
                                        int *ret_words)
{
    const struct command *c = command_find(argc, argv, ret_words);
    for (size_t i = 0; extra != NULL && i < extra->count && (c == NULL || argc == 1); i++) {
        if (strcmp(extra->rows[i].name, argv[0]) == 0) {
            *ret_words = 1;
            return &extra->rows[i];
        }
    }
    return c;
}

/* What it is called elsewhere. */
static const struct {
    const char *word, *command;
} elsewhere[] = {
    {"cat", "get"},
    {"set", "put"},
    {"del", "rm"},
    {"delete", "rm"},
    {"deleteall", "rm"},
    {"snapshot", "backup"},
    {"move-leader", "step-down"},
    {"whoami", "acl get /"},
    {"user", "cert user"},
    {"role", "acl"},
    {"getAcl", "acl get"},
    {"setAcl", "acl set"},
    {"setquota", "quota set"},
    {"init", "coordd init"},
    {"serve", "coordd serve"},
    {"join", "coordd join"},
    {"verify", "coordd verify"},
    {"restore", "coordd restore"},
    {"recover", "coordd recover"},
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

enum { WORD_BYTES_MAX = 32 };

size_t command_distance(const char *a, const char *b)
{
    /* of[i][j]: between the first i letters of a and the first j of b */
    size_t of[WORD_BYTES_MAX + 1][WORD_BYTES_MAX + 1], a_length = strlen(a), b_length = strlen(b);
    if (a_length > WORD_BYTES_MAX || b_length > WORD_BYTES_MAX)
        return SIZE_MAX;
    for (size_t i = 0; i <= a_length; i++) {
        for (size_t j = 0; j <= b_length; j++) {
            of[i][j] = i + j;
            if (i == 0 || j == 0)
                continue;
            bool same = a[i - 1] == b[j - 1];
            of[i][j] = smaller(smaller(of[i - 1][j], of[i][j - 1]) + 1, of[i - 1][j - 1] + !same);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                of[i][j] = smaller(of[i][j], of[i - 2][j - 2] + 1);
        }
    }
    return of[a_length][b_length];
}

const char *command_nearest(const char *word)
{
    for (size_t i = 0; i < sizeof(elsewhere) / sizeof(elsewhere[0]); i++)
        if (strcmp(word, elsewhere[i].word) == 0)
            return elsewhere[i].command;
    const char *nearest = NULL;
    /* One slip in a short word, two in a longer one. */
    size_t least = strlen(word) < 4 ? 2 : 3;
    for (const struct command *c = command_next(NULL); c != NULL; c = command_next(c)) {
        size_t distance = command_distance(word, c->name);
        if (distance < least) {
            least = distance;
            nearest = c->name;
        }
    }
    return nearest;
}
