/* list_print.c - see list_print.h. */
#include "tools/coordctl/commands/job/list_print.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/utf8.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/output.h"

/* ---- the table ---- */

/* Returns the time without its milliseconds, or "-" for 0. */
static const char *time_text(int64_t unix_ms, char text[UNITS_TIME_BYTES])
{
    units_format_time((uint64_t)unix_ms, text);
    char *fraction = strchr(text, '.');
    if (fraction != NULL)
        memcpy(fraction, "Z", sizeof "Z");
    return text;
}

static void add_detail(struct table *t, const struct listed_job *job)
{
    const struct job_start *last = &job->record.last;
    char when[UNITS_TIME_BYTES];
    if (job->is_kept)
        table_add(t, "kept by %s until %s%s%s", job->holder, time_text(job->kept_until_ms, when),
                  job->kept_note[0] != '\0' ? ": " : "", job->kept_note);
    else if (job->holder != NULL)
        table_add(t, "runs on %s since %s", job->holder, time_text(job->held_since_ms, when));
    else if (last->tick_ms <= job->record.success.tick_ms || job->health == HEALTH_RUNNING)
        table_add(t, "%s", "");
    else if (last->exit_code == JOB_NO_EXIT_CODE)
        table_add(t, "lost on %s in try %d of the tick %s", last->host, last->tries_count,
                  time_text(last->tick_ms, when));
    else
        table_add(t, "exit %d on %s in try %d of the tick %s", last->exit_code, last->host,
                  last->tries_count, time_text(last->tick_ms, when));
}

void job_list_print_table(const struct job_list *l, bool is_raw)
{
    static const char *const titles[] = {"PATH", "STATE", "SUCCEEDED", "HOST",
                                         "TOOK", "NEXT",  "DETAIL"};
    const uint32_t columns = sizeof(titles) / sizeof(titles[0]);
    struct table t = {.columns = columns, .raw = true};
    if (!is_raw)
        table_begin(&t, titles, columns);
    for (size_t i = 0; i < l->count; i++) {
        const struct listed_job *job = &l->jobs[i];
        const struct once_record *success = &job->record.success;
        char when[UNITS_TIME_BYTES], took[UNITS_TIME_BYTES];
        units_format_lease((uint64_t)job_record_duration_ms(&job->record), took);
        table_add(&t, "%s", job->path);
        table_add(&t, "%s", health_word(job->health));
        table_add(&t, "%s", time_text(success->finished_ms, when));
        table_add(&t, "%s", success->tick_ms != 0 ? success->host : "-");
        table_add(&t, "%s", success->tick_ms != 0 ? took : "-");
        table_add(&t, "%s", time_text(job->record.next_ms, when));
        add_detail(&t, job);
    }
    table_print(&t, stdout);
    table_release(&t);
}

/* ---- JSON ---- */

static void add_success(cJSON *object, const struct job_record *r)
{
    json_add_u64(object, "tick_ms", (uint64_t)r->success.tick_ms);
    json_add_u64(object, "finished_ms", (uint64_t)r->success.finished_ms);
    json_add_u64(object, "duration_ms", (uint64_t)job_record_duration_ms(r));
    json_add_text(object, "host", r->success.host);
}

static void add_start(cJSON *object, const struct job_start *s)
{
    json_add_u64(object, "tick_ms", (uint64_t)s->tick_ms);
    json_add_u64(object, "started_ms", (uint64_t)s->started_ms);
    json_add_text(object, "host", s->host);
    json_add_u64(object, "tries", (uint64_t)s->tries_count);
    if (s->exit_code != JOB_NO_EXIT_CODE)
        json_add_u64(object, "exit_code", (uint64_t)s->exit_code);
}

static void add_job(cJSON *object, const struct listed_job *job)
{
    const struct job_record *r = &job->record;
    json_add_text(object, "path", job->path);
    json_add_text(object, "state", health_word(job->health));
    json_add_bool(object, "trouble", health_is_trouble(job->health));
    if (r->next_ms != 0)
        json_add_u64(object, "next_ms", (uint64_t)r->next_ms);
    if (r->success.tick_ms != 0)
        add_success(cJSON_AddObjectToObject(object, "last_success"), r);
    if (r->last.tick_ms != 0)
        add_start(cJSON_AddObjectToObject(object, "last_start"), &r->last);
    if (job->holder != NULL) {
        cJSON *holder = cJSON_AddObjectToObject(object, job->is_kept ? "paused" : "running");
        json_add_text(holder, job->is_kept ? "principal" : "host", job->holder);
        json_add_u64(holder, "since_ms", (uint64_t)job->held_since_ms);
        if (job->is_kept) {
            json_add_u64(holder, "until_ms", (uint64_t)job->kept_until_ms);
            json_add_text(holder, "note", job->kept_note);
        }
    }
}

void job_list_print_json(const struct job_list *l)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", l->path);
    cJSON *jobs = cJSON_AddArrayToObject(object, "jobs");
    for (size_t i = 0; i < l->count; i++)
        add_job(json_append_object(jobs), &l->jobs[i]);
    json_finish(object, false, stdout);
}

/* ---- Prometheus ---- */

struct sample {
    bool exists;
    double value;
    const char *label, *text; /* a label beside the path, or NULL */
};

static struct sample seconds(bool exists, int64_t ms, const char *host)
{
    return (struct sample){exists, (double)ms / 1000, host != NULL ? "host" : NULL, host};
}

static struct sample trouble_of(const struct listed_job *job)
{
    return (struct sample){.exists = true, .value = health_is_trouble(job->health)};
}

static struct sample state_of(const struct listed_job *job)
{
    return (struct sample){true, 1, "state", health_word(job->health)};
}

static struct sample success_of(const struct listed_job *job)
{
    const struct once_record *success = &job->record.success;
    return seconds(success->tick_ms != 0, success->finished_ms, success->host);
}

static struct sample duration_of(const struct listed_job *job)
{
    return seconds(job->record.success.tick_ms != 0, job_record_duration_ms(&job->record), NULL);
}

static struct sample next_of(const struct listed_job *job)
{
    return seconds(job->record.next_ms != 0, job->record.next_ms, NULL);
}

static struct sample running_of(const struct listed_job *job)
{
    return seconds(job->holder != NULL && !job->is_kept, job->held_since_ms, job->holder);
}

static const struct gauge {
    const char *name, *help;
    struct sample (*of)(const struct listed_job *job);
} gauges[] = {
    {"coord_job_trouble", "1 if the job needs attention, and otherwise 0.", trouble_of},
    {"coord_job_state", "The label names the state of the job.", state_of},
    {"coord_job_last_success_timestamp_seconds", "When the last success ended.", success_of},
    {"coord_job_last_success_duration_seconds", "How long the last success took.", duration_of},
    {"coord_job_next_timestamp_seconds", "When the next run is due.", next_of},
    {"coord_job_running_since_timestamp_seconds", "When the current run began.", running_of},
};

/* The format requires UTF-8, and has escapes only for a backslash, a quote and a line feed. */
static void print_label(char separator, const char *name, const char *text)
{
    char *escaped = utf8_is_text(text, strlen(text)) ? NULL : text_escape(text, strlen(text));
    printf("%c%s=\"", separator, name);
    for (const char *at = escaped != NULL ? escaped : text; *at != '\0'; at++) {
        if (*at == '\\' || *at == '"' || *at == '\n')
            putchar('\\');
        putchar(*at == '\n' ? 'n' : *at);
    }
    putchar('"');
    free(escaped);
}

static void print_heading(const char *name, const char *help)
{
    printf("# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
}

static void print_sample(const char *name, const char *path, struct sample s)
{
    if (!s.exists)
        return;
    fputs(name, stdout);
    print_label('{', "path", path);
    if (s.label != NULL)
        print_label(',', s.label, s.text);
    printf("} %.15g\n", s.value);
}

void job_list_print_prometheus(const struct job_list *l)
{
    for (size_t g = 0; g < sizeof(gauges) / sizeof(gauges[0]); g++) {
        print_heading(gauges[g].name, gauges[g].help);
        for (size_t i = 0; i < l->count; i++)
            print_sample(gauges[g].name, l->jobs[i].path, gauges[g].of(&l->jobs[i]));
    }
    const char *name = "coord_job_list_timestamp_seconds";
    print_heading(name, "When this list was made.");
    print_sample(name, l->path, seconds(true, l->now_ms, NULL));
}
