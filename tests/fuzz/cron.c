/* cron.c - the schedule of `lock --once-at`. A refusal has a cause. An accepted schedule has a tick
 * on each side of a given moment, and the searches in both directions agree. */
#include "tools/coordctl/commands/job/cron.h"

#include <stdlib.h>

#include "tests/fuzz/fuzz.h"
#include "tools/common/memory.h"

#define NOW_S INT64_C(2200003200)

/* Summer time begins just before NOW_S, and ends a day later. */
static int64_t short_summer(int64_t unix_s)
{
    return unix_s >= NOW_S - 600 && unix_s < NOW_S + 86400 ? 7200 : 3600;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cron c;
    char why[CRON_WHY_BYTES] = "", *text = memory_copy(data, size);
    bool is_valid = cron_parse(text, &c, why);
    free(text);
    DEMAND(is_valid == (why[0] == '\0'));
    if (!is_valid)
        return 0;
    int64_t last_ms = cron_last_ms(&c, short_summer, NOW_S * 1000);
    int64_t next_ms = cron_next_ms(&c, short_summer, last_ms);
    DEMAND(0 < last_ms && last_ms <= NOW_S * 1000 && NOW_S * 1000 < next_ms);
    DEMAND(cron_last_ms(&c, short_summer, next_ms - 1) == last_ms);
    DEMAND(cron_last_ms(&c, short_summer, next_ms) == next_ms);
    return 0;
}
