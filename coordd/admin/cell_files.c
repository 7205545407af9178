/* cell_files.c - see cell_files.h. */
#define _GNU_SOURCE
#include "coordd/admin/cell_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/storage/store.h"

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

static bool sync_directory(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_synced = fsync(fd) == 0;
    (void)close(fd);
    return is_synced;
}

/* An empty file gets mode 0644, because the server must be able to read what root wrote. */
bool cell_file_write(const char *dir, const char *name, const char *text)
{
    struct cell_path draft = cell_file_path(dir, ".draft-XXXXXX");
    int fd = mkostemp(draft.text, O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_written = (text[0] == '\0' ? fchmod(fd, 0644) == 0 : dprintf(fd, "%s\n", text) > 0) &&
                      fsync(fd) == 0 && rename(draft.text, cell_file_path(dir, name).text) == 0;
    if (!is_written)
        (void)unlink(draft.text);
    (void)close(fd);
    return is_written && sync_directory(dir);
}

bool cell_file_delete(const char *dir, const char *name)
{
    return unlink(cell_file_path(dir, name).text) == 0 ? sync_directory(dir) : errno == ENOENT;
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
