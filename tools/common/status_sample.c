/* status_sample.c - see status_sample.h. */
#define _GNU_SOURCE
#include "tools/common/status_sample.h"

#include <string.h>
#include <time.h>

#include "libcoord/clock/lease_clock.h"
#include "tools/common/json_forms.h"
#include "tools/common/reader.h"
#include "tools/common/standing.h"

enum { OPEN_MS_MAX = 2000 }; /* for the session in which a Byzantine cell's path is checked */

/* ---- rates ---- */

static uint64_t added_to(const coord_latency *bucket, const coord_activity *before)
{
    for (size_t i = 0; i < before->latencies_count; i++)
        if (before->latencies[i].below_us == bucket->below_us)
            return bucket->count - before->latencies[i].count;
    return bucket->count;
}

struct status_sample_rates status_sample_rates_between(const coord_activity *before,
                                                       const coord_activity *now)
{
    if (before == NULL || now == NULL || before->member != now->member || before->pid != now->pid ||
        before->time_us >= now->time_us || before->reads > now->reads ||
        before->writes > now->writes)
        return (struct status_sample_rates){0};
    double seconds = (double)(now->time_us - before->time_us) / 1e6;
    struct status_sample_rates r = {.known = true,
                                    .reads = (double)(now->reads - before->reads) / seconds,
                                    .writes = (double)(now->writes - before->writes) / seconds};
    uint64_t total = 0, below = 0;
    for (size_t i = 0; i < now->latencies_count; i++)
        total += added_to(&now->latencies[i], before);
    for (size_t i = 0; below < total; i++) {
        r.max_us = now->latencies[i].below_us;
        r.p50_us = 2 * below < total ? r.max_us : r.p50_us;
        r.p99_us = 100 * below < 99 * total ? r.max_us : r.p99_us;
        below += added_to(&now->latencies[i], before);
    }
    return r;
}

double status_sample_busy_rate(const coord_activity *a, const coord_busy *busy)
{
    return a->sampled_us == 0 ? 0 : (double)busy->count * 1e6 / (double)a->sampled_us;
}

uint64_t status_sample_total_us(const coord_slow_write *w)
{
    return w->caches_us + w->queue_us + w->commit_us + w->answer_us;
}

/* ---- taking it ---- */

/* A recovered cell puts reads off for a while. A sample shows that reason and does not wait. */
enum { EPOCH_WAIT_MS_MAX = 300 };

/* Keeps the first reason. */
static bool succeeds(struct status_sample *p, coord_error error)
{
    if (error != COORD_OK && p->missing.text[0] == '\0')
        problem_set(&p->missing, "%s: %s", coord_error_text(error), coord_error_detail());
    return error == COORD_OK;
}

static void note_lock(struct status_sample *p, struct claims lock)
{
    p->locks_count++;
    p->waiters_count += lock.waiters_count;
    if (lock.waiters_count == 0 ||
        (p->contended_count == STATUS_SAMPLE_CONTENDED_MAX &&
         lock.waiters_count <= p->contended[STATUS_SAMPLE_CONTENDED_MAX - 1].waiters_count))
        return;
    p->contended_count += p->contended_count < STATUS_SAMPLE_CONTENDED_MAX;
    size_t at = p->contended_count - 1;
    for (; at > 0 && p->contended[at - 1].waiters_count < lock.waiters_count; at--)
        p->contended[at] = p->contended[at - 1];
    p->contended[at] = lock;
}

static void take_locks(struct status_sample *p, coord_session *reader)
{
    const char *after = NULL;
    do {
        coord_lock_listing *page;
        if (!succeeds(p, coord_locks(reader, p->path, after, 0, p->deadline_ms, &page)))
            return;
        p->pages[p->pages_count++] = page;
        for (size_t i = 0; i < page->count; i++)
            note_lock(p, claims_count(reader, &page->locks[i], p->deadline_ms));
        p->more_locks = page->more && page->count > 0;
        after = p->more_locks ? page->locks[page->count - 1].path : NULL;
    } while (p->more_locks && p->locks_count < STATUS_SAMPLE_LOCKS_MAX &&
             p->pages_count < STATUS_SAMPLE_PAGES_MAX);
}

/* Each lookup is a request, so an entry of the previous sample is used again. */
static void take_sessions(struct status_sample *p, coord_session *reader, struct status_sample *old)
{
    for (size_t i = 0; i < p->activity->sessions_count && i < STATUS_SAMPLE_SESSIONS_MAX; i++) {
        uint64_t id = p->activity->sessions[i].session;
        coord_session_listing *page = NULL;
        for (size_t k = 0; page == NULL && k < STATUS_SAMPLE_SESSIONS_MAX; k++) {
            if (old->busy[k] != NULL && old->busy[k]->sessions[0].session == id) {
                page = old->busy[k];
                old->busy[k] = NULL;
            }
        }
        if (page == NULL && !succeeds(p, coord_sessions(reader, id - 1, 1, p->deadline_ms, &page)))
            return;
        if (page->count > 0 && page->sessions[0].session == id)
            p->busy[i] = page;
        else
            coord_session_listing_free(page);
    }
}

bool status_sample_accepts(coord_client *client, const char *path, struct problem *why)
{
    coord_session *reader;
    coord_lock_listing *page = NULL;
    if (reader_open(client, OPEN_MS_MAX, &reader) != COORD_OK)
        return true; /* then each sample names the error */
    coord_error error = coord_locks(reader, path, NULL, 1, 0, &page);
    if (error == COORD_ERR_INVALID)
        problem_set(why, "%s: %s (%s)", path, coord_error_text(error), coord_error_detail());
    coord_lock_listing_free(page);
    (void)coord_session_close(reader, OPEN_MS_MAX);
    return error != COORD_ERR_INVALID;
}

void status_sample_take(struct status_sample *p)
{
    struct status_sample old = *p;
    coord_session *reader;
    *p = (struct status_sample){
        .client = old.client, .path = old.path, .deadline_ms = old.deadline_ms};
    if (succeeds(p, coord_status_get(p->client, p->deadline_ms, &p->status)))
        findings_of_status(&p->findings, p->status, old.status, kernel_unix_ms());
    if (p->status != NULL && standing_serves(p->status) &&
        succeeds(p, reader_open(p->client, p->deadline_ms, &reader))) {
        if (p->status->list->epoch_wait_ms != 0 && p->deadline_ms > EPOCH_WAIT_MS_MAX)
            p->deadline_ms = EPOCH_WAIT_MS_MAX;
        if (!p->status->list->byzantine &&
            succeeds(p, coord_activity_get(p->client, p->deadline_ms, &p->activity)))
            take_sessions(p, reader, &old);
        p->rates = status_sample_rates_between(old.activity, p->activity);
        take_locks(p, reader);
        p->deadline_ms = old.deadline_ms;
        (void)coord_session_close(reader, p->deadline_ms);
    }
    status_sample_release(&old);
}

void status_sample_release(struct status_sample *p)
{
    coord_status_free(p->status);
    coord_activity_free(p->activity);
    findings_release(&p->findings);
    for (size_t i = 0; i < STATUS_SAMPLE_SESSIONS_MAX; i++)
        coord_session_listing_free(p->busy[i]);
    for (size_t i = 0; i < p->pages_count; i++)
        coord_lock_listing_free(p->pages[i]);
}

/* ---- JSON ---- */

static void add_rate(cJSON *object, const char *name, double rate)
{
    cJSON_AddNumberToObject(object, name, (double)(uint64_t)(rate * 10 + 0.5) / 10);
}

static void add_rates(cJSON *object, const struct status_sample_rates *r)
{
    add_rate(object, "reads_per_s", r->reads);
    add_rate(object, "writes_per_s", r->writes);
    json_add_u64(object, "write_p50_us", r->p50_us);
    json_add_u64(object, "write_p99_us", r->p99_us);
    json_add_u64(object, "write_max_us", r->max_us);
}

static void add_slow(cJSON *item, const coord_slow_write *w)
{
    json_add_text(item, "op", w->op);
    json_add_text(item, "path", w->path);
    json_add_u64(item, "session", w->session);
    json_add_u64(item, "age_ms", w->age_ms);
    json_add_u64(item, "total_us", status_sample_total_us(w));
    json_add_u64(item, "caches_us", w->caches_us);
    json_add_u64(item, "queue_us", w->queue_us);
    json_add_u64(item, "commit_us", w->commit_us);
    json_add_u64(item, "answer_us", w->answer_us);
    json_add_u64(item, "batch_count", w->batch_count);
}

static void add_activity(cJSON *object, const struct status_sample *p)
{
    const coord_activity *a = p->activity != NULL ? p->activity : &(const coord_activity){0};
    cJSON *array = cJSON_AddArrayToObject(object, "busiest_sessions");
    for (size_t i = 0; i < a->sessions_count && i < STATUS_SAMPLE_SESSIONS_MAX; i++) {
        cJSON *item = json_append_object(array);
        json_add_u64(item, "session", a->sessions[i].session);
        add_rate(item, "requests_per_s", status_sample_busy_rate(a, &a->sessions[i]));
        if (p->busy[i] == NULL)
            continue;
        json_add_text(item, "host", p->busy[i]->sessions[0].host);
        json_add_u64(item, "pid", p->busy[i]->sessions[0].pid);
        json_add_text(item, "principal", p->busy[i]->sessions[0].principal);
    }
    array = cJSON_AddArrayToObject(object, "busiest_paths");
    for (size_t i = 0; i < a->paths_count; i++) {
        cJSON *item = json_append_object(array);
        json_add_text(item, "path", a->paths[i].path);
        add_rate(item, "requests_per_s", status_sample_busy_rate(a, &a->paths[i]));
    }
    array = cJSON_AddArrayToObject(object, "slowest_writes");
    for (size_t i = 0; i < a->slowest_count; i++)
        add_slow(json_append_object(array), &a->slowest[i]);
}

static void add_machine(cJSON *item, const coord_member_info *m, bool from_leader)
{
    json_add_u64(item, "id", m->id);
    if (from_leader && m->alive)
        json_add_u64(item, "behind", m->behind);
    if (!m->vitals.known)
        return;
    json_add_u64(item, "sync_us", m->vitals.sync_us);
    if (m->cpu_wait_us != 0)
        json_add_u64(item, "cpu_wait_us", m->cpu_wait_us);
    json_add_u64(item, "disk_free_bytes", m->vitals.disk_free_bytes);
    json_add_u64(item, "disk_bytes", m->vitals.disk_bytes);
    json_add_u64(item, "files_percent", m->vitals.files_percent);
    cJSON_AddNumberToObject(item, "clock_offset_ms", (double)m->vitals.clock_offset_ms);
}

cJSON *status_sample_json(const struct status_sample *p)
{
    cJSON *object = cJSON_CreateObject();
    json_add_u64(object, "time_ms", (uint64_t)kernel_unix_ms());
    json_add_text(object, "missing", p->missing.text);
    cJSON_AddItemToObject(object, "status",
                          p->status != NULL ? status_json(p->status) : cJSON_CreateNull());
    cJSON *array = cJSON_AddArrayToObject(object, "machines");
    for (size_t i = 0; p->status != NULL && i < p->status->list->count; i++)
        add_machine(json_append_object(array), p->status->list->members[i],
                    p->status->list->from_leader);
    findings_add_json(object, &p->findings);
    if (p->rates.known)
        add_rates(cJSON_AddObjectToObject(object, "rates"), &p->rates);
    else
        cJSON_AddNullToObject(object, "rates");
    json_add_u64(object, "locks_count", p->locks_count);
    json_add_u64(object, "waiters_count", p->waiters_count);
    json_add_bool(object, "more_locks", p->more_locks);
    array = cJSON_AddArrayToObject(object, "contended_locks");
    for (size_t i = 0; i < p->contended_count; i++)
        claims_add_json(array, p->contended[i]);
    add_activity(object, p);
    return object;
}
