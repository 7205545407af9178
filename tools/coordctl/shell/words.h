/* words.h - splits a line of the shell into words, and quotes text for such a line. Pure.
 *
 * Quotes and backslashes work as in sh, and "..." also has the escapes of text_unescape. Nothing is
 * expanded. An operator counts at the start of a word; a final & may also touch the last word. */
#ifndef COORDCTL_SHELL_WORDS_H
#define COORDCTL_SHELL_WORDS_H

#include <stdbool.h>
#include <stddef.h>

enum { WORDS_COUNT_MAX = 256 }; /* a line with more is refused */

enum word_role { ROLE_ARGUMENT, ROLE_INPUT, ROLE_HERE, ROLE_OUTPUT, ROLE_APPEND, ROLES_COUNT };

struct words {
    char *storage; /* owned; all the texts below point into it */
    char *list[WORDS_COUNT_MAX + 1];
    size_t starts[WORDS_COUNT_MAX]; /* offsets in the line */
    int count;
    const char *targets[ROLES_COUNT]; /* the words after <, <<, > and >>, or NULL */
    const char *filter;               /* the rest of the line after |, or NULL */
    bool background;
    size_t comment_length; /* from # to the end of the line */

    /* The end of the line, for completion. */
    char *last; /* the unfinished word, "" after a blank; NULL if no word can follow */
    enum word_role last_role;
    char open_quote; /* or 0 */
};

/* Returns NULL, or what is wrong. words_release follows in both cases. */
const char *words_split(struct words *w, const char *line);
void words_release(struct words *w);
/* What to type for `text` inside `open_quote` (0: none). The caller frees it. */
char *words_quote(const char *text, char open_quote);

#endif
