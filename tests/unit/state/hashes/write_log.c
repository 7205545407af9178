/* write_log.c - state-log LEVEL SEED writes that log to its output, for replay.c. */
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "tests/unit/state/hashes/log.h"

static void write_entry(void *file, enum entry_kind kind, struct slice entry)
{
    uint32_t head[2] = {kind, (uint32_t)entry.length};
    CHECK(fwrite(head, sizeof head, 1, file) == 1);
    CHECK(entry.length == 0 || fwrite(entry.data, entry.length, 1, file) == 1);
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fputs("usage: state-log LEVEL SEED\n", stderr);
        return 2;
    }
    struct log_run run = {.level = (uint32_t)strtoul(argv[1], NULL, 10),
                          .seed = strtoull(argv[2], NULL, 10),
                          .see = write_entry,
                          .context = stdout};
    log_play(&run);
    return fflush(stdout) != 0;
}
