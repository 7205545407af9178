/* coordd_powercut.c - the server on a disk that knows what a power cut would lose.
 *
 * As coordd in everything, but SQLite works through powercut_vfs.h. Afterwards
 * powercut-apply takes away what was not synced. With
 * COORD_POWERCUT_SYNCHRONOUS_OFF in the environment it does not sync at all: to
 * show that the test would notice. With COORD_POWERCUT_AT=N it dies in its Nth write or sync. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>

#include "coordd/main/coordd_main.h"
#include "tests/support/powercut_vfs.h"

int main(int argc, char **argv)
{
    static const char vfs[] = "powercut";
    if (!powercut_vfs_register(vfs, false)) {
        fputs("coordd-powercut: SQLite does not take the VFS\n", stderr);
        return EXIT_FAILURE;
    }
    const char *at = getenv("COORD_POWERCUT_AT");
    if (at != NULL)
        powercut_vfs_kill_at(vfs, strtoull(at, NULL, 10));
    const struct store_options storage = {
        .vfs = vfs,
        .synchronous_off = getenv("COORD_POWERCUT_SYNCHRONOUS_OFF") != NULL,
    };
    struct host_parts parts = coordd_parts();
    parts.storage = &storage;
    return coordd_main(argc, argv, &parts);
}
