/* settings_line.h - the syntax of a settings file: lines, keys, quotes and comments. Pure.
 *
 * The functions work in place. Special blanks and typographic quotes count as their ASCII forms
 * around a value, and are unchanged within it. */
#ifndef COORD_DAEMON_SETTINGS_LINE_H
#define COORD_DAEMON_SETTINGS_LINE_H

#include <stdbool.h>

struct settings_line {
    char *key;   /* NULL: the line is empty or a comment */
    char *value; /* without quotes and comment */
    bool quoted;
};

/* Returns the first line of *rest, and sets *rest to the next, or to NULL after the last. */
char *settings_line_next(char **rest);
/* Returns NULL, or what is wrong; ret->key is then set if the line has a key. */
const char *settings_line_parse(char *line, struct settings_line *ret);
/* For a path without quotes: turns special spaces into plain ones. Returns NULL, or what looks like
 * the syntax of another file format. */
const char *settings_line_bare_path(char *path);

#endif
