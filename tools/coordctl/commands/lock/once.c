/* once.c - see once.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/lock/once.h"

#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/base/timestamp.h"
#include "libcoord/clock/lease_clock.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"

#define TICK_PREFIX "COORD_TICK="
enum { EXIT_CODE_MAX = 255 };

const struct option_row option_once_per = {
    .name = "once-per",
    .shortest = 2,
    .own_process = true,
    .kind = OPTION_DURATION,
    .argument = "DURATION",
    .excludes = "once-for",
    .help = "run CMD once in each such period, among all callers",
    .minimum_ms = 1,
    .maximum_ms = INT64_C(366) * UNITS_DURATION_MS_MAX};
const struct option_row option_once_for = {.name = "once-for",
                                           .shortest = 2,
                                           .own_process = true,
                                           .kind = OPTION_TEXT,
                                           .argument = "TIME",
                                           .help =
                                               "run CMD once for this tick, such as 2027-03 or\n"
                                               "2027-03-28T03:00+02:00; the default zone is UTC"};
const struct option_row option_skip_code = {
    .name = "skip-code",
    .shortest = 2,
    .kind = OPTION_NUMBER,
    .argument = "N",
    .help = "exit with N, and not with 0, if the tick is skipped"};

/* It is a part of the environment, so the tick can be filled in while threads run. */
static char tick_variable[sizeof TICK_PREFIX + TIMESTAMP_BYTES] = TICK_PREFIX;

bool once_is_wanted(const struct arguments *a)
{
    return option_ms(a, &option_once_per) != 0 || option_text(a, &option_once_for) != NULL;
}

const char *once_check_arguments(const struct arguments *a)
{
    const char *tick = option_text(a, &option_once_for);
    uint64_t skip_code = option_number(a, &option_skip_code);
    int64_t tick_ms = 0;
    if (!once_is_wanted(a))
        return skip_code != 0 ? "--skip-code needs --once-per or --once-for" : NULL;
    if (a->child == NULL || a->operands_count != 1)
        return "--once-per and --once-for need one PATH, and a command after --";
    if (tick != NULL && (!timestamp_parse(tick, &tick_ms) || tick_ms == 0))
        return "--once-for needs a time such as 2027-03, 2027-03-28 or 2027-03-28T03:00+02:00";
    return skip_code > EXIT_CODE_MAX ? "--skip-code must be at most 255" : NULL;
}

void once_init(struct once *o, const struct arguments *a)
{
    const char *tick = option_text(a, &option_once_for);
    *o = (struct once){.period_ms = option_ms(a, &option_once_per), .called_ms = kernel_unix_ms()};
    CHECK(tick == NULL || timestamp_parse(tick, &o->tick_ms));
    CHECK(putenv(tick_variable) == 0);
}

static void note(struct once *o, coord_error error)
{
    o->error = error;
    snprintf(o->detail, sizeof(o->detail), "%s", coord_error_detail());
}

bool once_is_due(struct once *o, const struct cell *cell, const coord_lock *lock)
{
    note(o, coord_once_check(cell->session, coord_lock_sequencer(lock), o->period_ms, o->tick_ms,
                             o->called_ms, cell->deadline_ms, &o->due_ms));
    o->is_skipped = o->error == COORD_OK && o->due_ms == 0;
    timestamp_format(o->due_ms, tick_variable + sizeof TICK_PREFIX - 1);
    return o->due_ms != 0;
}

void once_record(struct once *o, const struct cell *cell, const coord_lock *lock)
{
    note(o, coord_once_record(cell->session, coord_lock_sequencer(lock), o->due_ms, o->called_ms,
                              cell->deadline_ms));
}

int once_finish(const struct once *o, const struct cell *cell, const struct arguments *a, int code)
{
    const char *path = a->operands[0];
    if (o->is_skipped)
        return (int)option_number(a, &option_skip_code);
    if (o->was_stopped)
        return text_fail(EXIT_REFUSED, "%s: the command was told to end, so its tick stays due",
                         path);
    if (o->error == COORD_OK)
        return code;
    if (o->due_ms != 0)
        text_message("%s: the command has finished, but may run again: recording its tick failed",
                     path);
    code = cell_refused_with(cell, path, o->error, o->detail);
    return o->error == COORD_ERR_STALE_SEQUENCER || o->error == COORD_ERR_EXPIRED ? EXIT_LOST
                                                                                  : code;
}
