/* api.c - see api.h. */
#include "tools/console/api.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/clock/lease_clock.h"
#include "tools/common/claims.h"
#include "tools/common/json_forms.h"
#include "tools/common/paths.h"
#include "tools/common/reader.h"
#include "tools/common/units.h"
#include "tools/common/walk.h"
#include "tools/console/elections.h"
#include "tools/console/past.h"

enum {
    PAGE_COUNT_MAX = 200,    /* children, locks or sessions; `more` tells of further ones */
    CHANGES_COUNT_MAX = 500, /* the latest are kept */
    CHANGES_TRIES_MAX = 10,  /* then an older page is shown */
    STATUS_SAMPLE_FRESH_MS = 700,
    WRITER_CLOSE_MS = 2000,
};

static const char *after_of(const struct api_request *q)
{
    return q->after[0] != '\0' ? q->after : NULL;
}

static coord_error refuse(cJSON *out, const char *why)
{
    json_add_text(out, "text", why);
    return COORD_ERR_INVALID;
}

/* ---- reading ---- */

static cJSON *add_lock(struct api *api, const struct api_request *q, const coord_lock_info *lock,
                       cJSON *array)
{
    return claims_add_json(array, claims_count(q->reader, lock, api->deadline_ms));
}

/* An empty listing is a cheap read that needs a leader, but no right. */
static coord_error get_ping(struct api *api, const struct api_request *q, cJSON *out)
{
    (void)out;
    coord_session_listing *page = NULL;
    coord_error error = coord_sessions(q->reader, UINT64_MAX, 1, api->deadline_ms, &page);
    coord_session_listing_free(page);
    return error;
}

/* Leaves out what the cell has not told, which would otherwise look like empty lists. */
static cJSON *pulse_json(const struct api *api)
{
    cJSON *pulse = status_sample_json(&api->sample);
    cJSON_DeleteItemFromObject(pulse, "time_ms");
    json_add_u64(pulse, "time_ms", (uint64_t)api->sample_ms);
    if (api->sample.pages_count == 0) {
        cJSON_DeleteItemFromObject(pulse, "locks_count");
        cJSON_DeleteItemFromObject(pulse, "waiters_count");
        cJSON_DeleteItemFromObject(pulse, "contended_locks");
    }
    if (api->sample.activity == NULL) {
        cJSON_DeleteItemFromObject(pulse, "busiest_sessions");
        cJSON_DeleteItemFromObject(pulse, "busiest_paths");
        cJSON_DeleteItemFromObject(pulse, "slowest_writes");
    }
    return pulse;
}

static coord_error get_sample(struct api *api, const struct api_request *q, cJSON *out)
{
    (void)q;
    pthread_mutex_lock(&api->mutex);
    if ((uint64_t)(kernel_unix_ms() - api->sample_ms) >= STATUS_SAMPLE_FRESH_MS) {
        status_sample_take(&api->sample);
        api->sample_ms = kernel_unix_ms();
    }
    cJSON_AddItemToObject(out, "pulse", pulse_json(api));
    pthread_mutex_unlock(&api->mutex);
    json_add_text(out, "root", paths_inside(api->root));
    json_add_bool(out, "writable", api->writable);
    return COORD_OK;
}

static coord_error get_node(struct api *api, const struct api_request *q, cJSON *out)
{
    void *content;
    size_t length;
    coord_stat stat;
    coord_lock_listing *page;
    coord_error error = coord_get(q->reader, q->path, api->deadline_ms, &content, &length, &stat);
    if (error != COORD_OK)
        return error;
    json_add_content(out, "content", content, length);
    json_add_stat(out, &stat);
    coord_free(content);
    cJSON *locks = cJSON_AddArrayToObject(out, "locks");
    if (stat.lock_holders_count + stat.lock_waiters_count == 0 && !stat.lock_delayed)
        return COORD_OK;
    error = coord_locks(q->reader, q->path, NULL, 1, api->deadline_ms, &page);
    if (error != COORD_OK)
        return error;
    if (page->count > 0 && strcmp(page->locks[0].path, paths_inside(q->path)) == 0)
        add_lock(api, q, &page->locks[0], locks);
    coord_lock_listing_free(page);
    return COORD_OK;
}

static coord_error get_children(struct api *api, const struct api_request *q, cJSON *out)
{
    coord_listing *page;
    coord_error error =
        coord_list(q->reader, q->path, after_of(q), PAGE_COUNT_MAX, api->deadline_ms, &page);
    if (error != COORD_OK)
        return error;
    cJSON *array = cJSON_AddArrayToObject(out, "children");
    for (size_t i = 0; i < page->count; i++) {
        cJSON *item = json_append_object(array);
        json_add_text(item, "name", page->entries[i].name);
        json_add_stat(item, &page->entries[i].stat);
    }
    json_add_bool(out, "more", page->more);
    coord_listing_free(page);
    return COORD_OK;
}

static coord_error get_locks(struct api *api, const struct api_request *q, cJSON *out)
{
    coord_lock_listing *page;
    coord_error error =
        coord_locks(q->reader, q->path, after_of(q), PAGE_COUNT_MAX, api->deadline_ms, &page);
    if (error != COORD_OK)
        return error;
    cJSON *array = cJSON_AddArrayToObject(out, "locks");
    for (size_t i = 0; i < page->count; i++)
        add_lock(api, q, &page->locks[i], array);
    json_add_text(out, "next",
                  page->more && page->count > 0 ? page->locks[page->count - 1].path : "");
    coord_lock_listing_free(page);
    return COORD_OK;
}

static coord_error get_elections(struct api *api, const struct api_request *q, cJSON *out)
{
    return elections_add_json(out, q->reader, q->path, after_of(q), api->deadline_ms);
}

static coord_error get_sessions(struct api *api, const struct api_request *q, cJSON *out)
{
    uint64_t after = 0;
    coord_session_listing *page;
    if (after_of(q) != NULL && !units_parse_u64(q->after, &after))
        return refuse(out, "after: expected the id of a session");
    coord_error error = coord_sessions(q->reader, after, PAGE_COUNT_MAX, api->deadline_ms, &page);
    if (error != COORD_OK)
        return error;
    cJSON *array = cJSON_AddArrayToObject(out, "sessions");
    for (size_t i = 0; i < page->count; i++)
        cJSON_AddItemToArray(array, session_json(&page->sessions[i], false));
    json_add_bool(out, "more", page->more);
    coord_session_listing_free(page);
    return COORD_OK;
}

static coord_error get_past(struct api *api, const struct api_request *q, cJSON *out)
{
    uint64_t after = 0;
    if (after_of(q) != NULL && !units_parse_u64(q->after, &after))
        return refuse(out, "after: expected the place of a page");
    return past_add_changes(out, q->reader, q->path, after, api->deadline_ms);
}

static coord_error get_holders(struct api *api, const struct api_request *q, cJSON *out)
{
    return past_add_holders(out, q->reader, q->path, api->deadline_ms);
}

/* Reads the node as it was just before the revision `after`. The page then has that one node. */
static coord_error read_earlier(struct api *api, const struct api_request *q, cJSON *out,
                                coord_past_page **ret)
{
    uint64_t revision;
    if (!units_parse_u64(q->after, &revision) || revision < 2)
        return refuse(out, "after: expected the revision of a change");
    coord_error error = coord_past(q->reader, q->path, 0, (coord_moment){.revision = revision - 1},
                                   NULL, api->deadline_ms, ret);
    if (error != COORD_OK || ((*ret)->count == 1 && !(*ret)->nodes[0].value.of_leader))
        return error;
    coord_past_page_free(*ret);
    return refuse(out, "the node had no value of its own before that revision");
}

static coord_error get_earlier(struct api *api, const struct api_request *q, cJSON *out)
{
    coord_past_page *page = NULL;
    coord_error error = read_earlier(api, q, out, &page);
    if (error != COORD_OK)
        return error;
    json_add_content(out, "content", page->nodes[0].value.data, page->nodes[0].value.length);
    coord_past_page_free(page);
    return COORD_OK;
}

/* For a cell without a history. These are its events, not a watch: a watch of the whole tree would
 * add work to every write. */
static coord_error get_changes(struct api *api, const struct api_request *q, cJSON *out)
{
    coord_history_page from = {0}, *page;
    int tries = 0;
    if (!units_parse_u64(q->after, &from.last_revision))
        return refuse(out, "after: expected a revision");
    uint64_t asked = from.last_revision;
    coord_error error = coord_history(q->reader, q->path, true, &from, api->deadline_ms, &page);
    /* The newest events matter, so the range is halved until one page holds it. */
    while (error == COORD_OK && page->more && from.last_revision + 1 < page->revision &&
           tries++ < CHANGES_TRIES_MAX) {
        /* Each epoch begins with a leap of the revision, and the range has no event before it. */
        if (page->count > 0 && page->events[0].revision > from.last_revision)
            from.last_revision = page->events[0].revision - 1;
        from.last_revision += (page->revision - from.last_revision) / 2;
        coord_history_page_free(page);
        error = coord_history(q->reader, q->path, true, &from, api->deadline_ms, &page);
    }
    if (error != COORD_OK)
        return error;
    cJSON *array = cJSON_AddArrayToObject(out, "events");
    size_t first = page->count > CHANGES_COUNT_MAX ? page->count - CHANGES_COUNT_MAX : 0;
    for (const coord_past_event *e = page->events + first; e < page->events + page->count; e++) {
        if (e->revision <= from.last_revision)
            continue;
        cJSON *item = json_append_object(array);
        json_add_text(item, "event", event_word(e->kind));
        json_add_text(item, "path", e->path);
        json_add_u64(item, "revision", e->revision);
        json_add_u64(item, "time_ms", e->time_ms);
    }
    json_add_bool(out, "skipped",
                  first > 0 || page->more || page->floor > asked || from.last_revision > asked);
    json_add_u64(out, "revision", page->revision);
    coord_history_page_free(page);
    return COORD_OK;
}

/* ---- writing ---- */

/* A write names the generation that the person saw, so it never replaces what they did not see.
 * Generation 0 creates the node. */
static coord_error change(struct api *api, const struct api_request *q, bool deletes, cJSON *out)
{
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    coord_session_options patience = COORD_SESSION_OPTIONS_INIT;
    coord_session *writer;
    if (!units_parse_u64(q->generation, &options.if_content_generation) ||
        (deletes && options.if_content_generation == 0))
        return refuse(out, "generation: expected the content generation of the node");
    patience.deadline_ms = api->deadline_ms;
    coord_error error = coord_session_open(api->client, &patience, &writer);
    if (error != COORD_OK)
        return error;
    if (deletes) {
        error = coord_delete(writer, q->path, &options, api->deadline_ms);
    } else if (options.if_content_generation != 0) {
        error =
            coord_set(writer, q->path, q->body, q->body_length, &options, api->deadline_ms, NULL);
    } else {
        options.flags = COORD_PARENTS;
        error = coord_create(writer, q->path, q->body, q->body_length, &options, api->deadline_ms,
                             NULL);
    }
    if (error != COORD_OK)
        json_add_text(out, "text", coord_error_detail());
    (void)coord_session_close(writer, WRITER_CLOSE_MS);
    return error;
}

static coord_error post_put(struct api *api, const struct api_request *q, cJSON *out)
{
    return change(api, q, false, out);
}

static coord_error post_delete(struct api *api, const struct api_request *q, cJSON *out)
{
    return change(api, q, true, out);
}

static coord_error post_revert(struct api *api, const struct api_request *q, cJSON *out)
{
    coord_past_page *page = NULL;
    coord_error error = read_earlier(api, q, out, &page);
    if (error != COORD_OK)
        return error;
    struct api_request put = *q;
    put.body = page->nodes[0].value.data;
    put.body_length = page->nodes[0].value.length;
    error = change(api, &put, false, out);
    coord_past_page_free(page);
    return error;
}

/* The body is the sequencer of the holder that the person saw; a later holder keeps the lock. */
static coord_error post_revoke(struct api *api, const struct api_request *q, cJSON *out)
{
    if (strlen(q->body) != q->body_length)
        return refuse(out, "the sequencer contains a NUL");
    return coord_unlock_force_only(q->reader, q->body, api->deadline_ms);
}

/* ---- routes ---- */

static const struct api_route routes[] = {
    {"ping", false, get_ping},         {"pulse", false, get_sample},
    {"node", false, get_node},         {"children", false, get_children},
    {"locks", false, get_locks},       {"elections", false, get_elections},
    {"sessions", false, get_sessions}, {"changes", false, get_changes},
    {"past", false, get_past},         {"holders", false, get_holders},
    {"earlier", false, get_earlier},   {"put", true, post_put},
    {"delete", true, post_delete},     {"revoke", true, post_revoke},
    {"revert", true, post_revert},
};

const struct api_route *api_find(const char *name)
{
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++)
        if (strcmp(routes[i].name, name) == 0)
            return &routes[i];
    return NULL;
}

static void add_error(cJSON *out, coord_error error)
{
    json_add_text(out, "error", coord_error_name(error));
    if (!cJSON_HasObjectItem(out, "text"))
        json_add_text(out, "text", coord_error_detail());
}

coord_error api_answer(struct api *api, const struct api_route *route, const struct api_request *q,
                       cJSON *out)
{
    struct api_request inside = *q;
    char *path = walk_address(q->path);
    inside.path = path;
    coord_session *own = NULL;
    coord_error error = COORD_OK;
    if (api->reader == NULL && route->answer != get_sample)
        error = reader_open(api->client, api->deadline_ms, &own);
    inside.reader = own != NULL ? own : api->reader;
    if (error == COORD_OK)
        error = route->answer(api, &inside, out);
    if (error != COORD_OK)
        add_error(out, error);
    json_add_u64(out, "time_ms", (uint64_t)kernel_unix_ms());
    (void)coord_session_close(own, api->deadline_ms);
    free(path);
    return error;
}
