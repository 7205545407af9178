/* text.h - prints names, values and hosts with the escapes of text_escape.h. */
#ifndef COMMON_TEXT_H
#define COMMON_TEXT_H

#include <stddef.h>
#include <stdio.h>

#include "libcoord/base/text_escape.h"

/* Equivalent JSON with these characters as \uXXXX; the caller frees it. */
char *text_escape_json(const char *json);
void text_write(FILE *out, const void *data, size_t length);
/* Like text_write, but keeps line feeds. */
void text_write_lines(FILE *out, const void *data, size_t length);
/* Formats and escapes one line, and prints it on standard output. */
__attribute__((format(printf, 1, 2))) void text_line(const char *format, ...);
/* The same on standard error, after "coordctl: ". Names a lookalike (lookalike.h) in the line. */
__attribute__((format(printf, 1, 2))) void text_message(const char *format, ...);
/* Prints the message, and is the exit code. */
#define text_fail(code, ...) (text_message(__VA_ARGS__), (code))

/* One word for sh, in single quotes if it needs them. The caller frees it. */
char *text_for_shell(const char *text);

/* Reads what follows the backslash of \\ \" \n \t \r or \xHH. Returns its length, or 0. */
size_t text_unescape(const char *at, const char *end, char *ret);

#endif
