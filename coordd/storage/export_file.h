/* export_file.h - writes nodes in the format of `coordctl export`. SQLite encodes the JSON. */
#ifndef COORD_STORAGE_EXPORT_FILE_H
#define COORD_STORAGE_EXPORT_FILE_H

#include <stdio.h>

#include "libcoord/base/bytes.h"

struct export_file;

/* Borrows `out`, whose errors the caller checks. */
struct export_file *export_file_begin(FILE *out);
void export_file_add(struct export_file *f, struct slice path, struct slice content);
void export_file_end(struct export_file *f);

#endif
