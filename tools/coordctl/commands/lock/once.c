/* once.c - see once.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/lock/once.h"

#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/base/timestamp.h"
#include "libcoord/clock/lease_clock.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/lock/options.h"

#define TICK_PREFIX "COORD_TICK="
enum { EXIT_CODE_MAX = 255, RECORD_PAUSE_MS = 250 };

const struct option_row option_once_at = {
    .name = "once-at",
    .own_process = true,
    .kind = OPTION_TEXT,
    .argument = "SCHEDULE",
    .excludes = "once-per",
    .help = "run CMD once for each tick of a cron schedule, such as\n"
            "'0 3 * * *' or @daily, among all callers"};
const struct option_row option_zone = {.name = "zone",
                                       .kind = OPTION_TEXT,
                                       .argument = "ZONE",
                                       .needs = &option_once_at,
                                       .help = "the time zone of --once-at, such as Europe/Berlin\n"
                                               "(default: TZ, or else the machine's)"};
const struct option_row option_tries = {.name = "tries",
                                        .kind = OPTION_NUMBER,
                                        .argument = "N",
                                        .needs = &option_once_at,
                                        .excludes = "once-for",
                                        .help =
                                            "start a tick of --once-at at most N times, among all\n"
                                            "callers (default: no limit)"};
const struct option_row option_once_per = {
    .name = "once-per",
    .own_process = true,
    .kind = OPTION_DURATION,
    .argument = "DURATION",
    .excludes = "once-for",
    .help = "run CMD once in each such period, among all callers",
    .minimum_ms = 1,
    .maximum_ms = INT64_C(366) * UNITS_DURATION_MS_MAX};
const struct option_row option_once_for = {.name = "once-for",
                                           .own_process = true,
                                           .kind = OPTION_TEXT,
                                           .argument = "TIME",
                                           .help =
                                               "run CMD once for this tick, such as 2027-03 or\n"
                                               "2027-03-28T03:00+02:00; the default zone is UTC"};
const struct option_row option_skip_code = {
    .name = "skip-code",
    .kind = OPTION_NUMBER,
    .argument = "N",
    .help = "exit with N, and not with 0, if the tick is skipped"};

/* It is a part of the environment, so the tick can be filled in while threads run. */
static char tick_variable[sizeof TICK_PREFIX + TIMESTAMP_BYTES] = TICK_PREFIX;

bool once_is_wanted(const struct arguments *a)
{
    return option_text(a, &option_once_at) != NULL || option_ms(a, &option_once_per) != 0 ||
           option_text(a, &option_once_for) != NULL;
}

const char *once_check_arguments(const struct arguments *a)
{
    const char *tick = option_text(a, &option_once_for);
    uint64_t skip_code = option_number(a, &option_skip_code);
    int64_t tick_ms = 0;
    if (!once_is_wanted(a))
        return skip_code != 0 ? "--skip-code needs --once-at, --once-per or --once-for" : NULL;
    if (a->child == NULL || a->operands_count != 1)
        return option_text(a, &option_once_at) != NULL
                   ? "--once-at needs a schedule in quotes, one PATH, and a command after --"
                   : "--once-per and --once-for need one PATH, and a command after --";
    if (tick != NULL && (!timestamp_parse(tick, &tick_ms) || tick_ms == 0))
        return "--once-for needs a time such as 2027-03, 2027-03-28 or 2027-03-28T03:00+02:00";
    if (option_number(a, &option_tries) > JOB_COUNT_MAX)
        return "--tries must be at most 1000000";
    return skip_code > EXIT_CODE_MAX ? "--skip-code must be at most 255" : NULL;
}

int once_init(struct once *o, const struct arguments *a)
{
    const char *tick = option_text(a, &option_once_for),
               *schedule = option_text(a, &option_once_at);
    *o = (struct once){.period_ms = option_ms(a, &option_once_per),
                       .called_ms = kernel_unix_ms(),
                       .has_deadline = a->has_deadline};
    CHECK(tick == NULL || timestamp_parse(tick, &o->tick_ms));
    CHECK(putenv(tick_variable) == 0);
    if (schedule == NULL)
        return EXIT_DONE;
    o->has_schedule = true;
    o->at.path = a->operands[0];
    o->at.call = (struct job_call){.called_ms = o->called_ms,
                                   .tick_ms = o->tick_ms,
                                   .tries_max = (int)option_number(a, &option_tries),
                                   .is_rerun = tick != NULL};
    return once_at_plan(&o->at, schedule, option_text(a, &option_zone));
}

int64_t once_limit_wait(struct once *o, int64_t timeout_ms)
{
    if (!o->has_schedule || o->at.call.is_rerun)
        return timeout_ms;
    int64_t left_ms = o->at.call.next_ms - kernel_unix_ms();
    left_ms = left_ms > 0 ? left_ms : 1; /* 0 would mean --try */
    o->waits_until_next_tick = timeout_ms < 0 || left_ms < timeout_ms;
    return o->waits_until_next_tick ? left_ms : timeout_ms;
}

bool once_skips_without_lock(struct once *o, const struct cell *cell, coord_error error)
{
    o->is_skipped = error == COORD_ERR_LOCK_HELD;
    if (error == COORD_ERR_TIMEOUT && o->waits_until_next_tick) {
        o->is_skipped =
            once_at_look(&o->at, cell, &o->detail) == COORD_OK && o->at.verdict == JOB_FINISHED;
        o->at.verdict = o->is_skipped ? JOB_FINISHED : JOB_TOO_LATE;
    }
    return o->is_skipped;
}

static void note(struct once *o, coord_error error)
{
    o->error = error;
    problem_set(&o->detail, "%s", coord_error_detail());
}

bool once_is_due(struct once *o, const struct cell *cell, const coord_lock *lock)
{
    if (o->has_schedule) {
        o->error = once_at_begin(&o->at, cell, lock, &o->detail);
        o->due_ms = o->error == COORD_OK && o->at.verdict == JOB_DUE ? o->at.call.tick_ms : 0;
        o->is_skipped = o->error == COORD_OK && o->at.verdict == JOB_FINISHED;
    } else {
        note(o, coord_once_check(cell->session, coord_lock_sequencer(lock), o->period_ms,
                                 o->tick_ms, o->called_ms, cell->deadline_ms, &o->due_ms));
        o->is_skipped = o->error == COORD_OK && o->due_ms == 0;
    }
    timestamp_format(o->due_ms, tick_variable + sizeof TICK_PREFIX - 1);
    return o->due_ms != 0;
}

static void try_to_record(struct once *o, const struct cell *cell, const coord_lock *lock,
                          bool has_succeeded)
{
    if (o->has_schedule)
        o->error = once_at_end(&o->at, cell, lock, &o->detail);
    else if (has_succeeded)
        note(o, coord_once_record(cell->session, coord_lock_sequencer(lock), o->due_ms,
                                  o->called_ms, cell->deadline_ms));
}

static bool is_temporary(coord_error error)
{
    return error == COORD_ERR_TIMEOUT || error == COORD_ERR_MAYBE_APPLIED ||
           error == COORD_ERR_JEOPARDY || error == COORD_ERR_UNAVAILABLE ||
           error == COORD_ERR_THROTTLED;
}

void once_record(struct once *o, const struct cell *cell, const coord_lock *lock, int code,
                 bool was_told_to_end)
{
    bool has_succeeded = code == EXIT_DONE && !was_told_to_end;
    o->was_stopped = code == EXIT_DONE && was_told_to_end;
    if (o->has_schedule)
        job_note_end(&o->at.call, &o->at.record, o->was_stopped ? EXIT_REFUSED : code,
                     o->at.began_ms, kernel_unix_ms());
    /* One attempt without a deadline would not notice a signal. */
    do {
        try_to_record(o, cell, lock, has_succeeded);
    } while (has_succeeded && !o->has_deadline && is_temporary(o->error) &&
             !atomic_load(&cell->session_lost) && !signals_end_within(RECORD_PAUSE_MS));
}

static void say_how_to_repeat(const struct once *o, const char *path, int64_t tick_ms)
{
    char tick[TIMESTAMP_BYTES];
    timestamp_format(tick_ms, tick);
    const char *how = o->period_ms != 0           ? "replace --once-per and its period with"
                      : o->tick_ms != 0           ? "call again with"
                      : o->at.call.tries_max != 0 ? "replace --tries and its number with"
                                                  : "call again and add";
    text_message("%s: the run has not succeeded; to repeat it, %s --once-for %s", path, how, tick);
}

/* Says why a call of --once-at has not started its unfinished tick, and returns the exit code. */
static int say_why_not_started(const struct once *o, const char *path)
{
    const struct job_start *last = &o->at.record.last;
    if (o->at.verdict == JOB_TOO_LATE)
        return text_fail(EXIT_NOT_ACQUIRED, "%s: not started, because the next tick has begun",
                         path);
    text_message("%s: not started, because this tick has no tries left; try %d was on %s", path,
                 last->tries_count, last->host);
    say_how_to_repeat(o, path, last->tick_ms);
    return EXIT_REFUSED;
}

static void say_what_contradicts(const struct once_at *at)
{
    char ours[TIMESTAMP_BYTES], theirs[TIMESTAMP_BYTES];
    timestamp_format(at->call.tick_ms, ours);
    timestamp_format(at->contradicted.tick_ms, theirs);
    bool is_refused = at->verdict == JOB_CONTRADICTS;
    text_message(
        "%s: %s an earlier call had another schedule or time zone: this call's tick is %s, "
        "but %s started the tick %s; give all callers the same schedule and --zone",
        at->path, is_refused ? "not started, because" : "warning:", ours, at->contradicted.host,
        theirs);
    if (is_refused)
        text_message("%s: after a change on all machines, the job goes on by itself; to switch at "
                     "once, call again %s --once-for %s",
                     at->path, at->call.tries_max != 0 ? "without --tries and add" : "and add",
                     ours);
}

int once_finish(const struct once *o, const struct cell *cell, const struct arguments *a, int code)
{
    const char *path = a->operands[0];
    bool is_given_up = o->at.verdict == JOB_TOO_LATE || o->at.verdict == JOB_NO_TRIES_LEFT;
    if (o->at.contradicted.tick_ms != 0)
        say_what_contradicts(&o->at);
    if (o->at.verdict == JOB_CONTRADICTS)
        return EXIT_USAGE;
    if (o->is_skipped || (is_given_up && option_is_set(a, &option_try)))
        return (int)option_number(a, &option_skip_code);
    if (is_given_up)
        return say_why_not_started(o, path);
    if (o->was_stopped)
        code =
            text_fail(EXIT_REFUSED, "%s: the command was told to end, so its tick stays due", path);
    if (o->due_ms != 0 && code != EXIT_DONE) {
        if (o->error != COORD_OK)
            (void)cell_refused_with(cell, path, o->error, o->detail.text);
        say_how_to_repeat(o, path, o->due_ms);
        return code;
    }
    if (o->error == COORD_OK)
        return code;
    if (o->due_ms != 0)
        text_message("%s: the command has finished, but may run again: recording its tick failed",
                     path);
    code = cell_refused_with(cell, path, o->error, o->detail.text);
    return o->error == COORD_ERR_STALE_SEQUENCER || o->error == COORD_ERR_EXPIRED ? EXIT_LOST
                                                                                  : code;
}
