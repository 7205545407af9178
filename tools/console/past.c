/* past.c - see past.h. */
#include "tools/console/past.h"

#include "libcoord/base/units.h"
#include "libcoord/base/utf8.h"
#include "libcoord/clock/lease_clock.h"

static void add_author(cJSON *item, const char *name, const coord_author *author)
{
    cJSON *object = cJSON_AddObjectToObject(item, name);
    json_add_text(object, "principal", author->principal);
    json_add_text(object, "host", author->host);
    json_add_u64(object, "pid", author->pid);
}

static void add_value(cJSON *item, const char *name, const coord_value *value)
{
    static const char *const words[] = {"none", "known", "lost", "forgotten", "hidden"};
    cJSON *object = cJSON_AddObjectToObject(item, name);
    json_add_text(object, "status",
                  value->status <= COORD_VALUE_HIDDEN ? words[value->status] : "");
    if (value->status != COORD_VALUE_KNOWN)
        return;
    bool is_cut = value->length < value->full_length; /* half a character would look binary */
    json_add_content(object, "content", value->data,
                     is_cut ? utf8_whole_length(value->data, value->length) : value->length);
    json_add_bool(object, "cut", is_cut);
    json_add_bool(object, "of_leader", value->of_leader);
}

static void add_change(cJSON *array, const coord_change *c)
{
    static const char *const kinds[] = {"",    "created", "wrote",   "deleted",
                                        "acl", "forgot",  "revoked", "grant"};
    static const char *const ends[] = {"",     "released", "closed", "expired",
                                       "dead", "forced",   "killed", "restored"};
    cJSON *item = json_append_object(array);
    json_add_text(item, "kind", c->kind <= COORD_CHANGE_GRANT ? kinds[c->kind] : "");
    json_add_text(item, "path", c->path);
    json_add_u64(item, "revision", c->revision);
    json_add_u64(item, "time_ms", c->time_ms);
    add_author(item, "author", &c->author);
    add_value(item, "before", &c->before);
    add_value(item, "after", &c->after);
    json_add_bool(item, "follows_gap", c->follows_gap);
    if (c->kind != COORD_CHANGE_GRANT)
        return;
    json_add_u64(item, "token", c->token);
    json_add_u64(item, "granted_ms", c->granted_ms);
    json_add_u64(item, "waited_ms", c->waited_ms);
    json_add_text(item, "end", c->end <= COORD_GRANT_RESTORED ? ends[c->end] : "");
    add_author(item, "ended_by", &c->ended_by);
}

static coord_error add_pages(cJSON *out, coord_session *reader, const char *path, bool subtree,
                             coord_changes_options options, uint64_t after, int64_t deadline_ms)
{
    const int64_t until_ns = lease_clock_ns() + ms_to_ns(PAST_SEARCH_MS);
    cJSON *array = NULL;
    options.newest_first = true;
    options.value_bytes = PAST_VALUE_BYTES_MAX;
    do {
        coord_change_page *page;
        const coord_change_page previous = {.more = true, .cursor = after};
        coord_error error = coord_changes_with(reader, path, subtree, &options,
                                               after != 0 ? &previous : NULL, deadline_ms, &page);
        if (error != COORD_OK)
            return error == COORD_ERR_UNSUPPORTED ? COORD_OK : error;
        if (array == NULL && page->since.time_ms != 0)
            array = cJSON_AddArrayToObject(out, "changes");
        for (size_t i = 0; array != NULL && i < page->count; i++, options.limit--)
            add_change(array, &page->changes[i]);
        after = page->more ? page->cursor : 0;
        coord_change_page_free(page);
    } while (after != 0 && options.limit > 0 && lease_clock_ns() < until_ns);
    json_add_u64(out, "next", after);
    return COORD_OK;
}

coord_error past_add_changes(cJSON *out, coord_session *reader, const char *path, uint64_t after,
                             int64_t deadline_ms)
{
    coord_changes_options options = COORD_CHANGES_OPTIONS_INIT;
    options.limit = PAST_CHANGES_COUNT_MAX;
    options.kinds = 1U << COORD_CHANGE_CREATED | 1U << COORD_CHANGE_WRITTEN |
                    1U << COORD_CHANGE_DELETED | 1U << COORD_CHANGE_ACL | 1U << COORD_CHANGE_FORGOT;
    return add_pages(out, reader, path, true, options, after, deadline_ms);
}

coord_error past_add_holders(cJSON *out, coord_session *reader, const char *path,
                             int64_t deadline_ms)
{
    coord_changes_options options = COORD_CHANGES_OPTIONS_INIT;
    options.limit = PAST_HOLDERS_COUNT_MAX;
    options.kinds = 1U << COORD_CHANGE_GRANT;
    return add_pages(out, reader, path, false, options, 0, deadline_ms);
}
