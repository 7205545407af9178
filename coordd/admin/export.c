/* export.c - see export.h. */
#include "coordd/admin/export.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "coordd/admin/verify.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/say.h"
#include "coordd/state/settings.h"
#include "coordd/storage/backup_file.h"
#include "coordd/storage/export_file.h"

static void print_node(void *file, struct slice path, struct slice content)
{
    export_file_add(file, path, content);
}

static int print_subtree(const struct state *state, const char *path)
{
    struct export_file *file = export_file_begin(stdout);
    bool has_nodes = state_walk_settings(state, path, print_node, file);

    export_file_end(file);
    if (!has_nodes)
        return say_error(COORDD_EXIT_OTHER, "%s: the backup has no permanent node there", path);
    if (fflush(stdout) != 0 || ferror(stdout))
        return say_error(COORDD_EXIT_OTHER, "cannot write the export: %s", strerror(errno));
    return COORDD_EXIT_OK;
}

int export_run(const char *backup, const char *path)
{
    struct backup_file *file = NULL;
    struct state *state = NULL;
    int status = verify_load_backup(backup, "export", &file, &state);

    if (status != COORDD_EXIT_OK)
        return status;
    backup_file_close(file);
    status = print_subtree(state, path);
    state_free(state);
    return status;
}
