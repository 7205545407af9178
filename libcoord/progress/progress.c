/* progress.c - see progress.h. */
#define _GNU_SOURCE
#include "libcoord/progress/progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { QUIET_MS = 1000, LINE_EVERY_MS = 1000, BAR_EVERY_MS = 100, BAR_CELLS = 24, COLUMNS = 80 };

/* A line counts in the unit itself, and a bar in a multiple of it. */
static const struct {
    const char *word, *bar_word;
    double bar_scale;
} units[] = {[PROGRESS_BYTES] = {"bytes", "MiB", 1024.0 * 1024.0},
             [PROGRESS_RECORDS] = {"records", "records", 1.0},
             [PROGRESS_MS] = {"ms", "s", 1000.0}};

static int64_t monotonic_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int terminal_columns(void)
{
    const char *term = getenv("TERM");
    struct winsize size;

    if (!isatty(STDERR_FILENO) || (term != NULL && strcmp(term, "dumb") == 0))
        return 0;
    return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : COLUMNS;
}

void progress_begin(struct progress *p, const char *task, enum progress_unit unit)
{
    *p = (struct progress){.task = task,
                           .unit = unit,
                           .out = stderr,
                           .columns = terminal_columns(),
                           .next_ms = monotonic_ms() + QUIET_MS};
}

static int percent(const struct progress *p)
{
    return p->done >= p->total ? 100 : (int)(100.0 * (double)p->done / (double)p->total);
}

static void print_line(const struct progress *p)
{
    const char *unit = units[p->unit].word;

    if (p->total == 0)
        (void)fprintf(p->out, "progress task=%s done=%" PRIu64 " unit=%s\n", p->task, p->done,
                      unit);
    else
        (void)fprintf(p->out,
                      "progress task=%s done=%" PRIu64 " total=%" PRIu64 " unit=%s percent=%d\n",
                      p->task, p->done, p->total, unit, percent(p));
}

static void print_bar(const struct progress *p)
{
    const char *unit = units[p->unit].bar_word;
    double scale = units[p->unit].bar_scale;
    int digits = p->unit == PROGRESS_RECORDS ? 0 : 1;
    char cells[BAR_CELLS + 1] = "", line[160];

    if (p->total == 0) {
        (void)snprintf(line, sizeof line, "%s %.*f %s", p->task, digits, (double)p->done / scale,
                       unit);
    } else {
        for (int i = 0; i < BAR_CELLS; i++)
            cells[i] = i < percent(p) * BAR_CELLS / 100 ? '#' : '-';
        (void)snprintf(line, sizeof line, "%s [%s] %3d%%  %.*f of %.*f %s", p->task, cells,
                       percent(p), digits, (double)p->done / scale, digits,
                       (double)p->total / scale, unit);
    }
    /* A line that wraps could not be redrawn. */
    (void)fprintf(p->out, "\r%.*s\033[K", p->columns - 1, line);
}

void progress_update_at(struct progress *p, uint64_t done, uint64_t total, int64_t now_ms)
{
    p->pending |= done != p->done || total != p->total;
    p->done = done;
    p->total = total;
    if (now_ms < p->next_ms)
        return;
    p->pending = false;
    p->shown = true;
    p->next_ms = now_ms + (p->columns > 0 ? BAR_EVERY_MS : LINE_EVERY_MS);
    if (p->columns > 0)
        print_bar(p);
    else
        print_line(p);
    (void)fflush(p->out);
}

void progress_update(struct progress *p, uint64_t done, uint64_t total)
{
    progress_update_at(p, done, total, monotonic_ms());
}

void progress_end(struct progress *p)
{
    if (p->shown && p->columns > 0)
        (void)fputs("\r\033[K", p->out);
    else if (p->shown && p->pending)
        print_line(p);
    (void)fflush(p->out);
    p->shown = false;
}
