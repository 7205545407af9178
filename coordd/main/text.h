/* text.h - normalises text that was saved by an editor or pasted from a document. */
#ifndef COORD_MAIN_TEXT_H
#define COORD_MAIN_TEXT_H

#include <stddef.h>
#include <stdio.h>

/* Returns the contents of a file as a normalised string, which the caller frees. UTF-16 and
 * UTF-32 are converted to UTF-8. Returns NULL if the bytes are not text. */
char *text_decode(char *bytes, size_t length);

/* In place: CRLF and CR become LF, Unicode spaces and byte order marks become a space, and
 * typographic quotes become ASCII quotes. */
void text_normalise(char *text);

/* Removes white space from both ends, in place. */
char *text_trim(char *text);

/* Escapes control characters: a user's text must not control the terminal. */
void text_print(FILE *out, const char *text);

#endif
