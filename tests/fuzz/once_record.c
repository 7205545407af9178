/* once_record.c - the content of a scheduled job's node. What is read as a record can be written
 * again, and no record makes an old tick due. */
#include <string.h>

#include "libcoord/src/once/tick.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct once_call call = {.period_ms = ONCE_DAY_MS, .called_ms = 20000 * ONCE_DAY_MS};
    struct once_record read, again;
    char text[ONCE_RECORD_BYTES];
    int64_t tick_ms = 0;
    if (!once_record_parse(slice_of(data, size), &read))
        return 0;
    DEMAND(once_record_parse(once_record_format(&read, text), &again));
    DEMAND(again.tick_ms == read.tick_ms && again.called_ms == read.called_ms &&
           strcmp(again.host, read.host) == 0);
    DEMAND(once_decide(&call, &read, call.called_ms, &tick_ms) != ONCE_DUE ||
           tick_ms > read.tick_ms);
    return 0;
}
