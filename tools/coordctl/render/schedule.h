/* schedule.h - decides when to render next. Pure. A zeroed struct has nothing to do. */
#ifndef COORDCTL_RENDER_SCHEDULE_H
#define COORDCTL_RENDER_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    SCHEDULE_SETTLES_MAX = 10, /* changes that never pause are rendered after this many periods */
    SCHEDULE_RETRY_MS_MIN = 1000,
    SCHEDULE_RETRY_MS_MAX = 30000,
};

struct schedule {
    bool settling;
    int64_t due_ms, latest_ms;
    int64_t retry_ms; /* 0: the last attempt succeeded */
};

void schedule_changed(struct schedule *s, int64_t now_ms, int64_t settle_ms);
void schedule_attempted(struct schedule *s, int64_t now_ms, bool succeeded);
/* 0: now. -1: not before the next change. */
int64_t schedule_wait_ms(const struct schedule *s, int64_t now_ms);

#endif
