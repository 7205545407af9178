/* others.c - the cells beside the shell's own that its paths have named as /ls/NAME/...
 *
 * Each gets a client and a session when a command first needs one. They last until the shell ends,
 * so locks and ephemeral nodes behave as in the shell's own cell. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/shell/inner.h"

enum {
    NAMING_MS =
        2000, /* how long the shell waits to learn the name of its own cell, which may be down */
    NAMING_LOOK_MS = 5,
};

static bool is_own(const struct shell *sh, const char *name)
{
    const char *own = coord_client_cell(sh->cell.client);
    return strcmp(own != NULL ? own : sh->cell.name, name) == 0;
}

struct cell *others_known(struct shell *sh, const char *path)
{
    char name[PATHS_CELL_NAME_BYTES];
    if (path == NULL || paths_cell(path, name) == NULL)
        return &sh->cell;
    for (size_t i = 0; i < sh->others_count; i++)
        if (strcmp(sh->others[i]->name, name) == 0)
            return sh->others[i];
    return is_own(sh, name) ? &sh->cell : NULL;
}

int others_find(struct shell *sh, const char *path, int64_t deadline_ms, struct cell **ret)
{
    int64_t end_ms = signals_now_ms() + (deadline_ms < NAMING_MS ? deadline_ms : NAMING_MS);
    /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): &sh->cell is not NULL */
    while ((*ret = others_known(sh, path)) == NULL && sh->cell.name[0] == '\0' &&
           coord_client_cell(sh->cell.client) == NULL && signals_now_ms() < end_ms &&
           !shell_is_cancelled(sh))
        shell_wait(sh, -1, NAMING_LOOK_MS, false);
    if (*ret != NULL || (*ret = others_known(sh, path)) != NULL)
        return EXIT_DONE;
    if (sh->others_count == SHELL_OTHERS_MAX)
        return text_fail(EXIT_REFUSED, "%s: a shell works in at most %d cells", path,
                         SHELL_OTHERS_MAX + 1);
    struct cell *cell = memory_resize(NULL, 1, sizeof(*cell));
    cell_init(cell, &sh->defaults);
    cell_choose(cell, path);
    cell->in_shell = true;
    int code = cell_need_client_within(cell, deadline_ms);
    if (code != EXIT_DONE) {
        free(cell);
        return code;
    }
    *ret = sh->others[sh->others_count++] = cell;
    return EXIT_DONE;
}

int others_need_session(struct shell *sh, struct cell *cell, int64_t deadline_ms)
{
    if (cell == &sh->cell)
        return link_need_session(sh, deadline_ms);
    cell->deadline_ms = deadline_ms;
    if (cell->session != NULL)
        return EXIT_DONE;
    coord_session_options options = link_session_options(sh, deadline_ms);
    coord_error error = coord_session_open(cell->client, &options, &cell->session);
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, cell->name, error);
}

void others_close(struct shell *sh)
{
    while (sh->others_count > 0) {
        struct cell *cell = sh->others[--sh->others_count];
        cell_release(cell);
        free(cell);
    }
}
