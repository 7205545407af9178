/* typed.h - finds lookalikes (lookalike.h) that make a command line mean something other than it
 * shows. Pure.
 *
 * Text in ASCII quotes is always exact. Outside them, a lookalike is refused where it may stand for
 * syntax, and is text elsewhere: an apostrophe within a word, or a special space that cannot be
 * meant as a separator. */
#ifndef COORDCTL_CLI_TYPED_H
#define COORDCTL_CLI_TYPED_H

#include <stdbool.h>
#include <stddef.h>

enum { TYPED_WHY_BYTES = 192 };

struct typed_syntax {
    bool is_shell; /* a backslash quotes the next character, and sh reads what follows | */
    /* Whether the line is a valid command. It ends with a NUL, and may be overwritten. */
    bool (*is_command)(const void *context, char *line, size_t length);
    const void *context; /* borrowed */
};

/* False, and the cause in `why`, if the line is ambiguous. */
bool typed_is_clear(const char *line, size_t length, const struct typed_syntax *syntax,
                    char why[TYPED_WHY_BYTES]);
/* For a word that cannot be quoted: names its first special blank that stands for syntax, or NULL.
 * *space is set to the name of a special space that is text, if there is one. */
const char *typed_stray_blank(const char *word, const char **space);
/* What follows the dashes at the start of a word if one of them is typographic; else NULL. */
const char *typed_after_dashes(const char *word);

#endif
