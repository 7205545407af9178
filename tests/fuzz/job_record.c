/* job_record.c - the node of a job of `lock --once-at`. A call can start on any record that makes
 * it due. What it then writes can be read again, and leaves no second try. */
#include <stdlib.h>
#include <string.h>

#include "tests/fuzz/fuzz.h"
#include "tools/coordctl/commands/job/rule.h"

#define NOW_MS INT64_C(1800000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct job_call call = {NOW_MS, NOW_MS, NOW_MS + 60000, .tries_max = 1};
    struct job_record read, again;
    if (!job_record_parse(slice_of(data, size), &read) ||
        job_decide(&call, &read, NOW_MS) != JOB_DUE)
        return 0;
    job_note_start(&call, &read, UINT64_MAX, NOW_MS);
    char *text = job_record_format(&read);
    DEMAND(job_record_parse(slice_of(text, strlen(text)), &again));
    DEMAND(again.success.tick_ms == read.success.tick_ms && again.last.token == UINT64_MAX);
    DEMAND(job_decide(&call, &again, NOW_MS) == JOB_NO_TRIES_LEFT);
    free(text);
    return 0;
}
