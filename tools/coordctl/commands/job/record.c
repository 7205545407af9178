/* record.c - see record.h. */
#include "tools/coordctl/commands/job/record.h"

#include <inttypes.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/base/timestamp.h"
#include "tools/common/json.h"

static const cJSON *member(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static bool read_time(const cJSON *item, int64_t *ret_ms)
{
    return cJSON_IsString(item) && timestamp_parse(item->valuestring, ret_ms);
}

static bool read_count(const cJSON *item, int *ret)
{
    if (!cJSON_IsNumber(item) || item->valueint < 0 || item->valueint > JOB_COUNT_MAX)
        return false;
    *ret = item->valueint;
    return true;
}

static bool read_start(const cJSON *object, struct job_start *s)
{
    const cJSON *host = member(object, "host"), *token = member(object, "token");
    const cJSON *exit_code = member(object, "exit_code");
    if (!cJSON_IsString(host) || !cJSON_IsString(token))
        return false;
    snprintf(s->host, sizeof s->host, "%s", host->valuestring);
    s->token = strtoull(token->valuestring, NULL, 10);
    return read_time(member(object, "tick"), &s->tick_ms) && s->tick_ms != 0 &&
           read_time(member(object, "started"), &s->started_ms) &&
           read_count(member(object, "tries"), &s->tries_count) &&
           read_count(member(object, "failed_ticks"), &s->failed_ticks_count) &&
           (cJSON_IsNull(exit_code) || read_count(exit_code, &s->exit_code));
}

static bool read_appended(const cJSON *object, struct job_record *r)
{
    const cJSON *began = member(object, "began"), *last = member(object, "last");
    const cJSON *schedule = member(object, "schedule");
    if (cJSON_IsString(schedule))
        r->schedule = (uint32_t)strtoul(schedule->valuestring, NULL, 16);
    return read_time(member(object, "next"), &r->next_ms) && r->next_ms != 0 &&
           (began == NULL || read_time(began, &r->began_ms)) &&
           (last == NULL || read_start(last, &r->last));
}

bool job_record_parse(struct slice content, struct job_record *ret)
{
    struct job_record r = {.last.exit_code = JOB_NO_EXIT_CODE};
    bool is_valid = once_record_parse(content, &r.success);
    if (is_valid && content.length > 0) {
        cJSON *object = cJSON_ParseWithLength((const char *)content.data, content.length);
        is_valid = object != NULL && (member(object, "next") == NULL || read_appended(object, &r));
        cJSON_Delete(object);
    }
    if (is_valid)
        *ret = r;
    return is_valid;
}

static void add_time(cJSON *object, const char *name, int64_t unix_ms)
{
    char text[TIMESTAMP_BYTES];
    timestamp_format(unix_ms, text);
    json_add_text(object, name, text);
}

static void add_start(cJSON *object, const struct job_start *s)
{
    char token[sizeof "18446744073709551615"]; /* a string, because cJSON rounds large numbers */
    snprintf(token, sizeof token, "%" PRIu64, s->token);
    add_time(object, "tick", s->tick_ms);
    add_time(object, "started", s->started_ms);
    json_add_text(object, "host", s->host);
    json_add_text(object, "token", token);
    json_add_u64(object, "tries", (uint64_t)s->tries_count);
    json_add_u64(object, "failed_ticks", (uint64_t)s->failed_ticks_count);
    if (s->exit_code == JOB_NO_EXIT_CODE)
        cJSON_AddNullToObject(object, "exit_code");
    else
        json_add_u64(object, "exit_code", (uint64_t)s->exit_code);
}

char *job_record_format(const struct job_record *r)
{
    char buffer[ONCE_RECORD_BYTES];
    struct slice success = once_record_format(&r->success, buffer);
    cJSON *object = cJSON_ParseWithLength((const char *)success.data, success.length);
    CHECK(object != NULL && r->next_ms != 0);
    if (r->began_ms != 0)
        add_time(object, "began", r->began_ms);
    add_time(object, "next", r->next_ms);
    if (r->last.tick_ms != 0)
        add_start(cJSON_AddObjectToObject(object, "last"), &r->last);
    char schedule[sizeof "ffffffff"];
    snprintf(schedule, sizeof schedule, "%08" PRIx32, r->schedule);
    if (r->schedule != 0)
        json_add_text(object, "schedule", schedule);
    return json_format(object, true);
}

int64_t job_record_duration_ms(const struct job_record *r)
{
    int64_t began_ms = r->began_ms != 0 ? r->began_ms : r->success.called_ms;
    return r->success.finished_ms > began_ms ? r->success.finished_ms - began_ms : 0;
}
