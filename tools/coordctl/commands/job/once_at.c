/* once_at.c - see once_at.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/job/once_at.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libcoord/clock/lease_clock.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/commands/job/zone.h"

int once_at_plan(struct once_at *o, const char *schedule, const char *zone)
{
    struct cron cron;
    char why[CRON_WHY_BYTES];
    if (!cron_parse(schedule, &cron, why))
        return text_fail(EXIT_USAGE, "lock: --once-at: %s", why);
    const char *unknown = zone == NULL        ? zone_unknown_in_environment()
                          : zone_exists(zone) ? NULL
                                              : zone;
    if (unknown != NULL)
        return text_fail(EXIT_USAGE,
                         "lock: %s: unknown time zone '%.128s'; give a name such as Europe/Berlin, "
                         "and check that tzdata is installed",
                         zone != NULL ? "--zone" : "TZ", unknown);
    char *saved = zone_enter(zone);
    const char *fault = job_find_ticks(&o->call, &cron, zone_offset_s);
    zone_leave(saved);
    (void)gethostname(o->call.host, sizeof o->call.host);
    return fault != NULL ? text_fail(EXIT_USAGE, "lock: --once-at: %s", fault) : EXIT_DONE;
}

static coord_error read_record(const struct once_at *o, const struct cell *cell,
                               struct job_record *ret, struct problem *why)
{
    void *content = NULL;
    size_t length = 0;
    coord_error error =
        coord_get(cell->session, o->path, cell->deadline_ms, &content, &length, NULL);
    problem_set(why, "%s", coord_error_detail());
    if (error == COORD_OK && !job_record_parse(slice_of(content, length), ret)) {
        problem_set(why, ONCE_NO_RECORD_TEXT);
        error = COORD_ERR_INVALID;
    }
    coord_free(content);
    return error;
}

static coord_error write_record(const struct once_at *o, const struct cell *cell,
                                const coord_lock *lock, struct problem *why)
{
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.if_sequencer = coord_lock_sequencer(lock);
    char *text = job_record_format(&o->record);
    coord_error error =
        coord_set(cell->session, o->path, text, strlen(text), &options, cell->deadline_ms, NULL);
    problem_set(why, "%s", coord_error_detail());
    free(text);
    return error;
}

coord_error once_at_look(struct once_at *o, const struct cell *cell, struct problem *why)
{
    coord_error error = read_record(o, cell, &o->record, why);
    if (error != COORD_OK)
        return error;
    int64_t now_ms = kernel_unix_ms();
    if (job_contradicts_record(&o->call, &o->record))
        o->contradicted = o->record.last;
    o->verdict = job_decide(&o->call, &o->record, now_ms);
    if (o->verdict != JOB_WRONG_CLOCK)
        return COORD_OK;
    problem_set(why,
                "the record is from the future: %s has run a later tick; if this clock is right, "
                "correct that one and run: coordctl put PATH ''",
                job_host_ahead(&o->record, now_ms));
    return COORD_ERR_INVALID;
}

coord_error once_at_begin(struct once_at *o, const struct cell *cell, const coord_lock *lock,
                          struct problem *why)
{
    coord_error error = once_at_look(o, cell, why);
    if (error != COORD_OK)
        return error;
    if (o->verdict != JOB_DUE) {
        bool has_changed = o->verdict == JOB_FINISHED && job_note_schedule(&o->call, &o->record);
        return has_changed ? write_record(o, cell, lock, why) : COORD_OK;
    }
    o->began_ms = kernel_unix_ms();
    job_note_start(&o->call, &o->record, coord_lock_token(lock), o->began_ms);
    return write_record(o, cell, lock, why);
}

coord_error once_at_end(struct once_at *o, const struct cell *cell, const coord_lock *lock,
                        struct problem *why)
{
    struct job_record present; /* locks are advisory, so somebody may have written the node */
    coord_error error = read_record(o, cell, &present, why);
    if (error != COORD_OK)
        return error;
    if (present.success.tick_ms < o->call.tick_ms)
        return write_record(o, cell, lock, why);
    if (present.success.tick_ms == o->call.tick_ms &&
        present.success.called_ms == o->call.called_ms &&
        present.last.token == o->record.last.token)
        return COORD_OK; /* an earlier attempt was applied */
    problem_set(why, "another call has recorded this tick or a later one");
    return COORD_ERR_STALE_SEQUENCER;
}
