/* text.h - normalises text that was saved by an editor or pasted from a document. */
#ifndef COORD_OS_TEXT_H
#define COORD_OS_TEXT_H

#include <stdio.h>

/* Changes the text in place: line ends become LF, special spaces and invisible characters become a
 * space, and typographic quotes become ASCII quotes. */
void text_normalise(char *text);

/* Cuts blanks of any kind off the end, in place. Returns a pointer past the leading blanks. */
char *text_trim(char *text);

/* Prints the text with control characters escaped, so that a user's text cannot control the
 * terminal. */
void text_print(FILE *out, const char *text);

#endif
