/* schedule.c - see schedule.h. */
#include "tools/coordctl/render/schedule.h"

void schedule_changed(struct schedule *s, int64_t now_ms, int64_t settle_ms)
{
    if (!s->settling)
        s->latest_ms = now_ms + SCHEDULE_SETTLES_MAX * settle_ms;
    s->settling = true;
    s->due_ms = now_ms + settle_ms < s->latest_ms ? now_ms + settle_ms : s->latest_ms;
}

void schedule_attempted(struct schedule *s, int64_t now_ms, bool succeeded)
{
    int64_t retry_ms = s->retry_ms == 0 ? SCHEDULE_RETRY_MS_MIN : 2 * s->retry_ms;
    if (retry_ms > SCHEDULE_RETRY_MS_MAX)
        retry_ms = SCHEDULE_RETRY_MS_MAX;
    *s = (struct schedule){.due_ms = now_ms + retry_ms, .retry_ms = succeeded ? 0 : retry_ms};
}

int64_t schedule_wait_ms(const struct schedule *s, int64_t now_ms)
{
    if (!s->settling && s->retry_ms == 0)
        return -1;
    return s->due_ms > now_ms ? s->due_ms - now_ms : 0;
}
