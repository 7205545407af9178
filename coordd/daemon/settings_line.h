/* settings_line.h - the syntax of a settings file: lines, keys, quotes and comments. Pure.
 *
 * The functions work in place. Special blanks and typographic quotes count as their ASCII forms
 * around a value, and settings_line_parse leaves them unchanged within it. */
#ifndef COORD_DAEMON_SETTINGS_LINE_H
#define COORD_DAEMON_SETTINGS_LINE_H

#include <stdbool.h>

struct settings_line {
    char *key;   /* NULL: the line is empty, is a comment, or has no "=" */
    char *value; /* without quotes and comment */
    bool quoted;
};

/* Returns the first line of *rest, and sets *rest to the next, or to NULL after the last. */
char *settings_line_next(char **rest);
/* Parses one line. Returns NULL, or a message that says what is wrong. Even then, ret->key is set
 * if the line has a key. */
const char *settings_line_parse(char *line, struct settings_line *ret);
/* Turns special spaces in an unquoted path into plain ones. Returns NULL, or a message if the path
 * has an invisible character, or punctuation that suggests another file format. */
const char *settings_line_bare_path(char *path);

#endif
