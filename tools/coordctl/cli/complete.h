/* complete.h - completes commands, options and paths. Words and candidates are plain text: the
 * caller removes and adds quoting. */
#ifndef COORDCTL_CLI_COMPLETE_H
#define COORDCTL_CLI_COMPLETE_H

#include "tools/coordctl/cli/command.h"

enum {
    COMPLETE_COUNT_MAX = 10000, /* with more paths, none is offered */
    COMPLETE_DEADLINE_MS = 1000,
};

struct completion {
    bool wants_files; /* the caller completes a local file name instead */
    char **words;     /* owned; a node with children is followed by its path with a slash */
    size_t count;
};

/* What the interactive shell adds. There, a node with children is offered only with a slash. */
struct complete_scope {
    coord_client *client;
    const char *endpoints; /* for a path in another cell */
    const char *directory; /* of relative paths */
    const struct topic *builtins;
};

/* Completes the last of the words, which may be empty; they exclude the program's name. If
 * `scope` is NULL, connects as the words and the environment say. */
void complete_words(const struct complete_scope *scope, int argc, char **argv,
                    struct completion *ret);
/* Adds head and tail as one word, if it is new, starts with `typed` and has no control character.
 */
void completion_offer(struct completion *c, const char *typed, const char *head, const char *tail);
void completion_release(struct completion *c);

/* `coordctl __complete WORD...`: prints "files" or "words", then one candidate per line. */
int complete_main(int argc, char **argv);

#endif
