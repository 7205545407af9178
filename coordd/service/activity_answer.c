/* activity_answer.c - the activity, as clients get it.
 *
 * In a cell with access lists, a caller sees only the paths that it may read. It then sees the
 * sessions and writes of other principals only as an admin of the root. */
#include <string.h>

#include "coordd/service/access.h"
#include "coordd/service/activity.h"
#include "coordd/state/path.h"

static bool sees_path(const struct service *sv, const char *principal, const char *path)
{
    const char *why;

    return path_check(slice_of_string(path), &limits_hard, &why) == ERR_OK &&
           (!acl_any(sv->state) ||
            acl_allows(sv->state, principal, slice_of_string(path), ACL_READ));
}

static size_t describe_busy(const struct service *sv, const char *principal, bool of_paths,
                            Coord__V1__Activity__Busy *items, Coord__V1__Activity__Busy **pointers)
{
    const struct busy *slots = of_paths ? sv->activity.paths : sv->activity.sessions;
    size_t count = 0;

    for (const struct busy *slot = slots; slot < slots + ACTIVITY_SLOTS; slot++) {
        char *text = (char *)slot->text.data;

        /* A key is left out if its count is below the largest weight of one sample, because such a
         * count may be chance. */
        if (slot->count < 2 * (uint64_t)sv->activity.stride - 1 ||
            (count == ACTIVITY_SHOWN_MAX && slot->count <= items[count - 1].count) ||
            !(of_paths ? sees_path : access_shows_principal)(sv, principal, text))
            continue;
        count += count < ACTIVITY_SHOWN_MAX;
        size_t at = count - 1;

        pointers[at] = &items[at];
        for (; at > 0 && items[at - 1].count < slot->count; at--)
            items[at] = items[at - 1];
        coord__v1__activity__busy__init(&items[at]);
        items[at].count = slot->count;
        if (of_paths)
            items[at].path = text;
        else
            items[at].session = slot->key;
    }
    return count;
}

static uint64_t to_us(int64_t ns)
{
    return (uint64_t)ns / 1000;
}

static size_t describe_slowest(const struct service *sv, const char *principal,
                               struct activity_report *to)
{
    const struct slow_write *all = sv->activity.slowest, *shown[ACTIVITY_SHOWN_MAX];
    size_t count = 0;

    for (const struct slow_write *w = all; w < all + ACTIVITY_SHOWN_MAX; w++) {
        if (w->total_ns == 0 || sv->now_ns - w->done_ns >= ms_to_ns(ACTIVITY_SLOW_MS) ||
            !access_shows_principal(sv, principal, w->principal) ||
            (w->path[0] != '\0' && !sees_path(sv, principal, w->path)))
            continue;
        size_t at = count++;

        for (; at > 0 && shown[at - 1]->total_ns < w->total_ns; at--)
            shown[at] = shown[at - 1];
        shown[at] = w;
    }
    for (size_t i = 0; i < count; i++) {
        const struct slow_write *w = shown[i];
        Coord__V1__Activity__Slow *slow = to->slow_pointers[i] = &to->slow[i];

        coord__v1__activity__slow__init(slow);
        slow->op = (char *)(uintptr_t)w->op;
        slow->path = w->path;
        slow->session = w->session;
        slow->age_ms = to_us(sv->now_ns - w->done_ns) / 1000;
        slow->batch_count = w->batch_count;
        slow->caches_us = to_us(w->caches_ns);
        slow->queue_us = to_us(w->queue_ns);
        slow->commit_us = to_us(w->commit_ns);
        slow->answer_us = to_us(w->total_ns - w->caches_ns - w->queue_ns - w->commit_ns);
    }
    return count;
}

void activity_describe(struct service *sv, const char *principal, struct activity_report *ret)
{
    const struct activity *a = &sv->activity;
    Coord__V1__Activity *m = &ret->message;

    activity_keep_sampling(sv);
    budget_spend(&sv->budget, (uint64_t)ACTIVITY_SLOTS * WORK_ITEM);
    coord__v1__activity__init(m);
    m->time_us = to_us(sv->now_ns);
    m->reads = a->reads;
    m->writes = a->writes;
    m->latencies = ret->bucket_pointers;
    for (uint32_t i = 0; i < ACTIVITY_BUCKETS; i++) {
        if (a->latencies[i] == 0)
            continue;
        coord__v1__activity__bucket__init(&ret->buckets[i]);
        ret->buckets[i].below_us = activity_bucket_us(i);
        ret->buckets[i].count = a->latencies[i];
        m->latencies[m->n_latencies++] = &ret->buckets[i];
    }
    m->sampled_us = to_us(sv->now_ns - a->sampled_since_ns);
    m->sessions = ret->busy_pointers[0];
    m->n_sessions = describe_busy(sv, principal, false, ret->busy[0], m->sessions);
    m->paths = ret->busy_pointers[1];
    m->n_paths = describe_busy(sv, principal, true, ret->busy[1], m->paths);
    m->slowest = ret->slow_pointers;
    m->n_slowest = describe_slowest(sv, principal, ret);
}
