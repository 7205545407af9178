/* path.c - arguments, checked before anything is sent.
 *
 * What a path may look like is the cell's to decide in the end; here it is
 * checked so that a mistake is named at once, and only what no cell takes is
 * refused. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/path_rule.h"
#include "libcoord/base/utf8.h"
#include "libcoord/src/inner.h"

enum { TREE_PATH_BYTES_MAX = 16000 };

/* Paths in a ZooKeeper tree may be longer. A client that walks one must be able to name them. */
void path_note_listed(struct coord_client *client, const char *path)
{
    if (path_flaw(path) != NULL)
        atomic_store(&client->has_listed_long_path, true);
}

static bool is_for_the_cell(const struct coord_client *client, const char *path)
{
    return path[0] == '/' && atomic_load(&client->has_listed_long_path) &&
           strlen(path) <= TREE_PATH_BYTES_MAX && is_utf8(path);
}

coord_error path_take(const struct coord_client *client, const char *name, const char *path,
                      char **ret)
{
    static const char prefix[] = "/ls/";
    if (path == NULL)
        return fail(COORD_ERR_INVALID, "%s: is NULL", name);
    if (strncmp(path, prefix, sizeof prefix - 1) == 0) {
        const char *cell = path + sizeof prefix - 1;
        size_t length = strcspn(cell, "/");
        bool local = length == strlen("local") && strncmp(cell, "local", length) == 0;
        if (!local && !client_has_cell(client))
            return fail(COORD_ERR_UNAVAILABLE,
                        "%s: names a cell, but the client has not found its cell yet", name);
        bool named = !local && length == strlen(client->cell_name) && length > 0 &&
                     strncmp(cell, client->cell_name, length) == 0;
        if (!local && !named)
            return fail(COORD_ERR_INVALID, "%s: names the cell \"%.*s\", this one is \"%s\"", name,
                        (int)(length < 64 ? length : 64), cell, client->cell_name);
        path = cell[length] == '\0' ? "/" : cell + length;
    }
    const char *wrong = path_flaw(path);
    if (wrong != NULL && !is_for_the_cell(client, path))
        return fail(COORD_ERR_INVALID, "%s: %s", name, wrong);
    *ret = check_strdup(path);
    return COORD_OK;
}

coord_error check_deadline(int64_t deadline_ms)
{
    if (deadline_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "deadline_ms: is negative");
    return COORD_OK;
}

coord_error check_process(const struct coord_client *client)
{
    if (client_is_inherited(client))
        return fail(COORD_ERR_INVALID, "client: was opened before fork(), by the parent process");
    return COORD_OK;
}

coord_error check_call(const struct coord_client *client, int64_t deadline_ms)
{
    coord_error e = check_process(client);
    return e != COORD_OK ? e : check_deadline(deadline_ms);
}

coord_error check_content(const char *name, const void *content, size_t length)
{
    if (content == NULL && length > 0)
        return fail(COORD_ERR_INVALID, "%s: is NULL, but length is not 0", name);
    if (length > CONTENT_BYTES_MAX)
        return fail(COORD_ERR_TOO_LARGE,
                    "%s: exceeds the library's limit of %d bytes; the cell's limit may be lower",
                    name, CONTENT_BYTES_MAX);
    return COORD_OK;
}

bool is_utf8(const char *text)
{
    return utf8_is_text(text, strlen(text));
}
