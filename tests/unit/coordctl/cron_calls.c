/* cron-calls SCHEDULE ZONE: plays calls of `lock --once-at` through the shipped parser and rule.
 * Each line of input is the Unix millisecond of a call. Each line of output has the call's tick,
 * the next tick, and 1 if the call has run the job. An invalid schedule exits with 2. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "tools/coordctl/commands/job/rule.h"
#include "tools/coordctl/commands/job/zone.h"

int main(int argc, char **argv)
{
    struct cron schedule;
    struct job_record record = {.next_ms = 0};
    char why[CRON_WHY_BYTES], line[32];
    CHECK(argc == 3 && zone_exists(argv[2]));
    if (!cron_parse(argv[1], &schedule, why))
        return 2;
    char *saved = zone_enter(argv[2]);
    while (fgets(line, sizeof line, stdin) != NULL) {
        struct job_call call = {.called_ms = strtoll(line, NULL, 10)};
        CHECK(job_find_ticks(&call, &schedule, zone_offset_s) == NULL);
        bool runs = job_decide(&call, &record, call.called_ms) == JOB_DUE;
        if (runs) {
            job_note_start(&call, &record, 1, call.called_ms);
            job_note_end(&call, &record, 0, call.called_ms, call.called_ms);
        }
        printf("%" PRId64 " %" PRId64 " %d\n", call.tick_ms, call.next_ms, runs);
    }
    zone_leave(saved);
    return 0;
}
