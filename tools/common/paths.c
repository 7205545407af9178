/* paths.c - see paths.h. */
#include "tools/common/paths.h"

#include <string.h>

#include "tools/common/memory.h"

char *paths_resolve(const char *directory, const char *path)
{
    char *whole = memory_join(path[0] == '/' ? "" : directory, "/", path), *out = whole;
    for (const char *at = whole; *at != '\0';) {
        size_t length = strcspn(++at, "/");
        if (length == 2 && strncmp(at, "..", 2) == 0) {
            while (out > whole && *--out != '/')
                continue;
        } else if (length > 1 || (length == 1 && *at != '.')) {
            *out++ = '/';
            memmove(out, at, length);
            out += length;
        }
        at += length;
    }
    out[out == whole] = '\0'; /* the root keeps its slash */
    return whole;
}

const char *paths_cell(const char *path, char ret[PATHS_CELL_NAME_BYTES])
{
    size_t length = strncmp(path, "/ls/", 4) == 0 ? strcspn(path + 4, "/") : 0;
    if (length == 0 || (length == strlen("local") && strncmp(path + 4, "local", length) == 0))
        return NULL;
    length = length < PATHS_CELL_NAME_BYTES ? length : PATHS_CELL_NAME_BYTES - 1;
    memcpy(ret, path + 4, length);
    ret[length] = '\0';
    return ret;
}

const char *paths_inside(const char *path)
{
    if (strncmp(path, "/ls/", 4) != 0)
        return path;
    const char *rest = strchr(path + 4, '/');
    return rest != NULL ? rest : "/";
}
