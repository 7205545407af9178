/* stage.c - see stage.h. The name of the subdirectory records the step, and each step can be
 * repeated. log.db is the first file to leave and the last to arrive, so a program that does not
 * know these steps never opens a mixture of old and new files. */
#define _GNU_SOURCE
#include "coordd/storage/stage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/storage/access.h"
#include "coordd/storage/internal.h"
#include "coordd/storage/joining.h"
#include "coordd/storage/positions_file.h"

#define BUILDING "epoch.new"    /* incomplete; the next attempt removes it */
#define READY    "epoch.ready"  /* committed; the old files move to its subdirectory OLD */
#define MOVING   "epoch.moving" /* the new files move out of it */
#define OLD      "/old"

static const char *const member_files[] = {
    "log.db",       "log.db-wal",       STORE_LOG_REPAIRED, "state.db",
    "state.db-wal", "state.db.awaited", POSITIONS_FILE,
};
enum { FILES_COUNT = sizeof member_files / sizeof member_files[0] };

struct path {
    char text[STORE_PATH_BYTES];
};

/* Joins a directory and a name. A result that is too long is cut off. */
static struct path path_in(const char *directory, const char *name)
{
    struct path path;

    store_say(path.text, sizeof path.text, "%s/%s", directory, name);
    return path;
}

static bool has(const char *directory, const char *name)
{
    return access(path_in(directory, name).text, F_OK) == 0;
}

static struct path kept_path(const char *directory, uint32_t number)
{
    struct path path;

    store_say(path.text, sizeof path.text, "%s/" STAGE_KEPT "%u", directory, number);
    return path;
}

uint32_t stage_kept_number(const char *directory)
{
    uint32_t number = 1;

    while (access(kept_path(directory, number).text, F_OK) == 0)
        number++;
    return number;
}

/* Removes a directory with its files and empty subdirectories. It fails if the name of one begins
 * with a dot. */
static enum store_result discard(const char *path, char *why, size_t why_bytes)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *entries = fd < 0 ? NULL : fdopendir(fd);

    if (entries == NULL)
        return errno == ENOENT ? STORE_OK : store_say_errno(why, why_bytes, "open", path);
    for (const struct dirent *e; (e = readdir(entries)) != NULL;)
        if (e->d_name[0] != '.' && unlinkat(fd, e->d_name, 0) != 0)
            (void)unlinkat(fd, e->d_name, AT_REMOVEDIR);
    closedir(entries);
    return rmdir(path) == 0 ? STORE_OK : store_say_errno(why, why_bytes, "remove", path);
}

static enum store_result move(const char *from, const char *to, const char *name, char *why,
                              size_t why_bytes)
{
    struct path source = path_in(from, name);
    enum store_result r;

    if (!directory_has(source.text))
        return STORE_OK;
    r = directory_rename(source.text, path_in(to, name).text, why, why_bytes);
    if (r == STORE_OK)
        r = directory_sync(to, why, why_bytes);
    return r == STORE_OK ? directory_sync(from, why, why_bytes) : r;
}

static enum store_result move_old_out(const char *directory, char *why, size_t why_bytes)
{
    struct path old = path_in(directory, READY OLD);
    enum store_result r = directory_sync(directory, why, why_bytes);

    for (size_t i = 0; r == STORE_OK && i < FILES_COUNT; i++)
        r = move(directory, old.text, member_files[i], why, why_bytes);
    if (r != STORE_OK)
        return r;
    return directory_rename(path_in(directory, READY).text, path_in(directory, MOVING).text, why,
                            why_bytes);
}

static enum store_result move_new_in(const char *directory, char *why, size_t why_bytes)
{
    struct path moving = path_in(directory, MOVING), old = path_in(directory, MOVING OLD);
    enum store_result r = directory_sync(directory, why, why_bytes);

    if (r == STORE_OK && has(old.text, member_files[0]))
        r = directory_rename(old.text, kept_path(directory, stage_kept_number(directory)).text, why,
                             why_bytes);
    for (size_t i = FILES_COUNT; r == STORE_OK && i > 0; i--)
        r = move(moving.text, directory, member_files[i - 1], why, why_bytes);
    if (r == STORE_OK)
        r = discard(moving.text, why, why_bytes);
    return r == STORE_OK ? directory_sync(directory, why, why_bytes) : r;
}

bool stage_pending(const char *directory)
{
    return has(directory, READY) || has(directory, MOVING);
}

enum store_result stage_finish(const char *directory, char *why, size_t why_bytes)
{
    enum store_result r = STORE_OK;

    if (has(directory, READY))
        r = move_old_out(directory, why, why_bytes);
    if (r == STORE_OK && has(directory, MOVING))
        r = move_new_in(directory, why, why_bytes);
    return r;
}

enum store_result stage_replace(const char *directory, stage_fill *fill, void *context, char *why,
                                size_t why_bytes)
{
    char building[STORE_PATH_BYTES];
    enum store_result r = directory_path(directory, BUILDING, building, why, why_bytes);

    if (r != STORE_OK)
        return r;
    r = discard(building, why, why_bytes);
    if (r == STORE_OK)
        r = fill(context, building, why, why_bytes);
    if (r == STORE_OK) /* this also syncs `building` */
        r = directory_make(path_in(directory, BUILDING OLD).text, why, why_bytes);
    if (r == STORE_OK)
        r = directory_rename(building, path_in(directory, READY).text, why, why_bytes);
    if (r == STORE_OK)
        return stage_finish(directory, why, why_bytes);
    (void)discard(building, NULL, 0);
    return r;
}

static enum store_result fill_nothing(void *context, const char *path, char *why, size_t why_bytes)
{
    (void)context;
    return directory_make(path, why, why_bytes);
}

enum store_result stage_set_aside(const char *directory, char *why, size_t why_bytes)
{
    int lock = -1;
    enum store_result r = directory_lock(directory, &lock, why, why_bytes);

    if (r == STORE_OK)
        r = stage_replace(directory, fill_nothing, NULL, why, why_bytes);
    if (lock >= 0)
        close(lock);
    return r;
}

/* A failure is ignored, because store_open retries a pending replacement and reports the cause. */
void stage_resume(const char *directory)
{
    int lock = -1;

    if (stage_pending(directory) && directory_lock(directory, &lock, NULL, 0) == STORE_OK)
        (void)!stage_finish(directory, NULL, 0);
    if (lock >= 0)
        close(lock);
}

enum store_result stage_delete(const char *directory, const char *last, char *why, size_t why_bytes)
{
    enum store_result r = STORE_OK;

    for (size_t i = 0; r == STORE_OK && i <= FILES_COUNT; i++) {
        struct path path = path_in(directory, i < FILES_COUNT ? member_files[i] : last);

        r = unlink(path.text) == 0 || errno == ENOENT
                ? directory_sync(directory, why, why_bytes)
                : store_say_errno(why, why_bytes, "delete", path.text);
    }
    return r;
}

bool stage_has_member(const char *directory)
{
    bool used = stage_pending(directory);

    for (size_t i = 0; i < FILES_COUNT; i++)
        used |= has(directory, member_files[i]);
    return used;
}

enum store_result stage_prepare(const char *directory, char *why, size_t why_bytes)
{
    return directory_make(directory, why, why_bytes);
}

enum store_result stage_check_unused(const char *directory, char *why, size_t why_bytes)
{
    if (!stage_has_member(directory) && !has(directory, JOINING_FILE))
        return access_check(directory, why, why_bytes);
    store_say(why, why_bytes, "%s already holds the data of a member; use an empty directory",
              directory);
    return STORE_EXISTS;
}

enum store_result stage_create(const char *directory, stage_fill *fill, void *context, char *why,
                               size_t why_bytes)
{
    bool existed = directory_has(directory);
    enum store_result r = directory_make(directory, why, why_bytes);
    int lock = -1;

    if (r == STORE_OK)
        r = directory_lock(directory, &lock, why, why_bytes);
    if (r == STORE_OK)
        r = stage_check_unused(directory, why, why_bytes);
    if (r == STORE_OK)
        r = stage_replace(directory, fill, context, why, why_bytes);
    if (lock >= 0 && stage_check_unused(directory, NULL, 0) == STORE_OK)
        (void)unlink(path_in(directory, "lock").text);
    if (r != STORE_OK && !existed)
        (void)rmdir(directory);
    if (lock >= 0)
        close(lock);
    return r;
}
