/* cell_files.h - the small files in a data directory through which `coordd cell` and a running
 * server communicate. Whoever may write the directory may stop and start its cell. */
#ifndef COORD_ADMIN_CELL_FILES_H
#define COORD_ADMIN_CELL_FILES_H

#include "coordd/settings/config.h"

#define CELL_FILE_STOPPED "stopped" /* the cell is to stay stopped */
#define CELL_FILE_REMOVED "removed" /* not loaded until it holds a member again */
#define CELL_FILE_REQUEST "request" /* empty, until the server writes an exit status into it */
#define CELL_FILE_DEFAULT "default-cell"
#define CELL_FILE_SEATED  "seated" /* written when it is loaded as a seat of a cell on disk */
#define CELL_FILE_MEMBER  "log.db"

enum { CELL_FILE_BYTES = REPLICA_CELL_NAME_BYTES_MAX + 1 };
enum cell_wish { CELL_RUN, CELL_STOP, CELL_REMOVE };

struct cell_path {
    char text[2 * SETTING_TEXT_BYTES_MAX];
};
struct cell_path cell_file_path(const char *dir, const char *name);

bool cell_file_exists(const char *dir, const char *name);
/* Reads the file's first line. Returns false, and an empty line, if the file cannot be read. */
bool cell_file_read(const char *dir, const char *name, char line[CELL_FILE_BYTES]);
/* Both are atomic and durable, and set errno if they fail. A missing file counts as deleted. */
bool cell_file_write(const char *dir, const char *name, const char *text);
bool cell_file_delete(const char *dir, const char *name);

enum cell_wish cell_wish_of(const char *dir);
/* Returns whether the directory has a member, and its lock is held. If the lock is free, this takes
 * it briefly and may finish a pending replacement of the files (stage.h). */
bool cell_is_locked(const char *dir);

#endif
