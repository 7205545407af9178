/* files.c - see files.h. A link is followed only to a file or directory that the import reads
 * anyway, so a commit cannot publish other files of the machine, or the credentials in .git. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/data/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "libcoord/base/path_rule.h"
#include "libcoord/base/utf8.h"
#include "libcoord/progress/progress.h"
#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/render/folder.h"

#define KEEP_FILE ".gitkeep"

enum { LFS_POINTER_BYTES_MAX = 1023 }; /* by its specification */

struct reader {
    const char *folder; /* as it was given */
    char *top;          /* owned; the same without links */
    struct files_options options;
    struct nodes *nodes;
    size_t bytes;
    struct progress progress;
    struct problem why;
};

static bool refuse(struct reader *r, const char *path, const char *cause)
{
    size_t length = strlen(r->folder);
    return problem_set(&r->why, "%s%s: %s", r->folder,
                       path + (path[1] == '\0' || r->folder[length - 1] == '/'), cause);
}

/* The markers are those of a rendered folder, and those beside a rendered file. */
static bool is_skipped(const char *name)
{
    if (strncmp(name, FOLDER_RESERVED, strlen(FOLDER_RESERVED)) == 0)
        return strcmp(name, FOLDER_OWN_VALUE) != 0;
    return strcmp(name, ".git") == 0 || strcmp(name, KEEP_FILE) == 0 ||
           fnmatch(".*" FOLDER_RESERVED "-new", name, 0) == 0 ||
           fnmatch(".*" FOLDER_RESERVED "-reload", name, 0) == 0;
}

static bool is_read_anyway(const struct reader *r, const char *file)
{
    if (!nodes_within(file, r->top))
        return false;
    char *names = memory_join(file + strlen(r->top), "", ""), *rest = names;
    bool is_read = true;
    for (const char *name; is_read && (name = strsep(&rest, "/")) != NULL;)
        is_read = !is_skipped(name);
    free(names);
    return is_read;
}

static size_t without_line_break(const char *text, size_t length)
{
    if (length == 0 || memchr(text, '\n', length) != text + length - 1 ||
        !utf8_is_text(text, length))
        return length;
    return length - 1 - (length > 1 && text[length - 2] == '\r');
}

/* Returns NULL, or why the text is what a plain clone has in place of a file. A NUL follows it. */
static const char *check_stand_in(const char *text, size_t length)
{
    static const char encrypted[] = "\0GITCRYPT"; /* the final NUL belongs to it */
    if (length >= sizeof(encrypted) && memcmp(text, encrypted, sizeof(encrypted)) == 0)
        return "is still encrypted by git-crypt; run 'git-crypt unlock', or store it as it is with "
               "--bytes";
    if (length <= LFS_POINTER_BYTES_MAX &&
        fnmatch("version https://git-lfs.github.com/spec/v1*\noid *\nsize *", text, 0) == 0)
        return "is only a pointer of Git LFS; run 'git lfs pull', or store it as it is with "
               "--bytes";
    return NULL;
}

static bool count(struct reader *r, size_t bytes)
{
    r->bytes += bytes;
    progress_update(&r->progress, r->nodes->count, 0);
    return (r->bytes <= FILES_BYTES_MAX && r->nodes->count <= FILES_COUNT_MAX + 1) ||
           problem_set(&r->why,
                       "%s: is too large; the limit is %d MiB, and %d files and directories",
                       r->folder, FILES_BYTES_MAX >> 20, FILES_COUNT_MAX);
}

/* Gives the node at `index` the content of `file`, which is at `path` in the folder. */
static bool read_content(struct reader *r, const char *file, const char *path, size_t index)
{
    size_t length;
    char *data = disk_drain(open(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC),
                            NODES_CONTENT_BYTES_MAX + strlen("\r\n"), &length);
    if (data == NULL && errno != EFBIG)
        return refuse(r, path, strerror(errno));
    const char *wrong =
        data != NULL && !r->options.takes_stand_ins ? check_stand_in(data, length) : NULL;
    if (data != NULL && r->options.trims)
        length = without_line_break(data, length);
    if (data == NULL || length > NODES_CONTENT_BYTES_MAX)
        wrong = "is too large for a node; the limit is 262144 bytes";
    if (wrong != NULL) {
        free(data);
        return refuse(r, path, wrong);
    }
    struct item *item = &r->nodes->items[index];
    free(item->value);
    item->value = memory_copy(data, length); /* the buffer is larger */
    item->length = length;
    item->implied = false;
    free(data);
    return count(r, length);
}

static bool read_directory(struct reader *r, const char *directory, const char *path);

/* `file` has no links. If `parent` is not SIZE_MAX, the file is the content of that node. */
static bool read_file(struct reader *r, const char *file, const char *path, size_t parent)
{
    struct stat status;
    if (lstat(file, &status) != 0)
        return refuse(r, path, strerror(errno));
    if (!S_ISREG(status.st_mode) && (!S_ISDIR(status.st_mode) || parent != SIZE_MAX))
        return refuse(r, path, "is a special file, or otherwise no regular file");
    if (parent != SIZE_MAX)
        return read_content(r, file, path, parent);
    const char *wrong = path_flaw(path); /* this also ends a loop of links */
    if (wrong != NULL)
        return refuse(r, path, wrong);
    nodes_add(r->nodes, path, "", 0)->implied = true;
    return count(r, strlen(path)) &&
           (S_ISDIR(status.st_mode) ? read_directory(r, file, path)
                                    : read_content(r, file, path, r->nodes->count - 1));
}

static bool read_entry(struct reader *r, const char *file, const char *path, size_t parent)
{
    if (disk_type((struct place){AT_FDCWD, file}) != S_IFLNK)
        return read_file(r, file, path, parent);
    char *target = realpath(file, NULL);
    bool ok;
    if (target == NULL)
        ok = refuse(r, path, "the link leads to no file");
    else if (!is_read_anyway(r, target))
        ok = refuse(r, path, "the link leaves the folder, or leads to a skipped file");
    else if (nodes_within(file, target))
        ok = refuse(r, path, "the link leads to a directory that contains it");
    else
        ok = read_file(r, target, path, parent);
    free(target);
    return ok;
}

/* The directory is the last node of the list. */
static bool read_directory(struct reader *r, const char *directory, const char *path)
{
    size_t index = r->nodes->count - 1;
    DIR *listing = opendir(directory);
    if (listing == NULL)
        return refuse(r, path, strerror(errno));
    bool ok = true;
    while (ok) {
        errno = 0;
        const struct dirent *entry = readdir(listing);
        if (entry == NULL) {
            ok = errno == 0 || refuse(r, path, strerror(errno));
            break;
        }
        const char *name = entry->d_name;
        r->nodes->items[index].kept |= strcmp(name, KEEP_FILE) == 0;
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || is_skipped(name))
            continue;
        char *file = tree_path(directory, name), *child = tree_path(path, name);
        ok = read_entry(r, file, child, strcmp(name, FOLDER_OWN_VALUE) == 0 ? index : SIZE_MAX);
        free(child);
        free(file);
    }
    closedir(listing);
    struct item *item = &r->nodes->items[index];
    item->hollow = item->implied && !item->kept && index == r->nodes->count - 1;
    return ok;
}

bool files_is_folder(const char *name)
{
    struct stat status;
    return strcmp(name, "-") != 0 && stat(name, &status) == 0 && S_ISDIR(status.st_mode);
}

bool files_read(const char *folder, struct files_options options, struct nodes *n)
{
    struct reader r = {
        .folder = folder, .top = realpath(folder, NULL), .options = options, .nodes = n};
    bool ok = r.top != NULL || refuse(&r, "/", strerror(errno));
    progress_begin(&r.progress, "scan", PROGRESS_RECORDS);
    ok = ok && read_file(&r, r.top, "/", SIZE_MAX);
    progress_end(&r.progress);
    free(r.top);
    if (ok)
        nodes_sort(n);
    else
        text_message("%s", r.why.text);
    return ok;
}
