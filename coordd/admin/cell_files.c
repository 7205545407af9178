/* cell_files.c - see cell_files.h. */
#define _GNU_SOURCE
#include "coordd/admin/cell_files.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "coordd/storage/store.h"
#include "libcoord/files/durable.h"

struct cell_path cell_file_path(const char *dir, const char *name)
{
    struct cell_path path;
    if (snprintf(path.text, sizeof path.text, "%s/%s", dir, name) >= (int)sizeof path.text)
        path.text[0] = '\0';
    return path;
}

bool cell_file_exists(const char *dir, const char *name)
{
    return access(cell_file_path(dir, name).text, F_OK) == 0;
}

bool cell_file_read(const char *dir, const char *name, char line[CELL_FILE_BYTES])
{
    memset(line, 0, CELL_FILE_BYTES);
    int fd = open(cell_file_path(dir, name).text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_read = read(fd, line, CELL_FILE_BYTES - 1) >= 0;
    (void)close(fd);
    line[strcspn(line, "\n")] = '\0';
    return is_read;
}

/* An empty file gets mode 0644, because the server must be able to read what root wrote. */
bool cell_file_write(const char *dir, const char *name, const char *text)
{
    char line[CELL_FILE_BYTES + 1];
    (void)snprintf(line, sizeof line, "%.*s\n", CELL_FILE_BYTES - 1, text);
    const bool is_empty = text[0] == '\0';
    return durable_write(cell_file_path(dir, name).text, is_empty ? 0644 : 0600,
                         is_empty ? "" : line);
}

bool cell_file_delete(const char *dir, const char *name)
{
    const struct cell_path path = cell_file_path(dir, name);
    return unlink(path.text) == 0 ? durable_sync_name(AT_FDCWD, path.text) : errno == ENOENT;
}

enum cell_wish cell_wish_of(const char *dir)
{
    if (cell_file_exists(dir, CELL_FILE_STOPPED))
        return CELL_STOP;
    return cell_file_exists(dir, CELL_FILE_REMOVED) && !cell_file_exists(dir, CELL_FILE_MEMBER)
               ? CELL_REMOVE
               : CELL_RUN;
}

bool cell_is_locked(const char *dir)
{
    char why[SETTINGS_WHY_BYTES];
    int lock = -1;
    bool is_locked =
        cell_file_exists(dir, "lock") && store_lock(dir, &lock, why, sizeof why) == STORE_LOCKED;
    if (lock >= 0)
        (void)close(lock);
    return is_locked;
}
