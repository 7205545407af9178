/* replay.c - applies the log that state-log has written to its input, and prints the digest. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "tests/unit/state/hashes/entry.h"

int main(void)
{
    struct replay r;
    uint32_t head[2]; /* kind and length */

    replay_init(&r);
    while (fread(head, sizeof head, 1, stdin) == 1) {
        uint8_t *entry = check_malloc((size_t)head[1] + 1);
        CHECK(fread(entry, 1, head[1], stdin) == head[1]);
        replay_apply(&r, (enum entry_kind)head[0], slice_of(entry, head[1]));
        free(entry);
    }
    printf("%016" PRIx64 "\n", r.digest);
    replay_release(&r);
    return 0;
}
