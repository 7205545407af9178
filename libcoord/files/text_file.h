/* text_file.h - the one rule for text files: UTF-8 without a NUL, with or without its byte order
 * mark. Line ends are left to the readers, which all accept CRLF. */
#ifndef COORD_FILES_TEXT_FILE_H
#define COORD_FILES_TEXT_FILE_H

#include <stdbool.h>
#include <stddef.h>

/* What every reader says of another encoding, behind the name of the file or the line. */
#define TEXT_FILE_ERROR                                                                       \
    "is not UTF-8 text; convert the file with 'iconv -f ENCODING -t UTF-8 FILE >NEW', where " \
    "ENCODING is "                                                                            \
    "its present one, such as UTF-16 or CP1252"

struct text_file {
    const char *text; /* borrowed from the data; begins behind the mark */
    size_t length;
    size_t bad_line; /* the first line that breaks the rule, from 1; or 0 */
};

/* Takes a whole file, or some of its lines. */
struct text_file text_file_of(const char *data, size_t length);
/* Tells whether an open file has a NUL in its first bytes, as wider encodings do. This is the check
 * for PEM files: only OpenSSL reads those, so that no copy of a key is made. */
bool text_file_begins_wide(int fd);

#endif
