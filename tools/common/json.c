/* json.c - see json.h. */
#include "tools/common/json.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/base64.h"
#include "libcoord/base/utf8.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"

enum { U64_TEXT_BYTES = 24 };

cJSON *json_append_object(cJSON *array)
{
    cJSON *object = cJSON_CreateObject();
    cJSON_AddItemToArray(array, object);
    return object;
}

void json_add_u64(cJSON *object, const char *name, uint64_t value)
{
    char text[U64_TEXT_BYTES];
    snprintf(text, sizeof(text), "%" PRIu64, value);
    cJSON_AddRawToObject(object, name, text);
}

void json_add_text(cJSON *object, const char *name, const char *value)
{
    const char *text = value != NULL ? value : "";
    size_t length = strlen(text);
    char *escaped = utf8_is_text(text, length) ? NULL : text_escape(text, length);
    cJSON_AddStringToObject(object, name, escaped != NULL ? escaped : text); /* JSON is UTF-8 */
    free(escaped);
}

void json_add_bool(cJSON *object, const char *name, bool value)
{
    cJSON_AddBoolToObject(object, name, value);
}

void json_add_content(cJSON *object, const char *name, const void *data, size_t length)
{
    bool is_text = utf8_is_text(data, length);
    char *key = memory_join(name, is_text ? "" : "_base64", "");
    char *text;
    if (is_text) {
        text = memory_resize(NULL, length + 1, 1);
        if (length > 0)
            memcpy(text, data, length);
        text[length] = '\0';
    } else {
        text = base64_encode(BASE64_PLAIN, data, length);
    }
    cJSON_AddStringToObject(object, key, text);
    free(text);
    free(key);
}

const char *event_word(coord_event_kind kind)
{
    switch (kind) {
    case COORD_EVENT_CREATED:
        return "created";
    case COORD_EVENT_CONTENT:
        return "content";
    case COORD_EVENT_DELETED:
        return "deleted";
    case COORD_EVENT_LOCK_HELD:
        return "lock-held";
    case COORD_EVENT_LOCK_FREE:
        return "lock-free";
    case COORD_EVENT_CHILD_ADDED:
        return "child-added";
    case COORD_EVENT_CHILD_REMOVED:
        return "child-removed";
    case COORD_EVENT_RESYNC:
        return "resync";
    default:
        return NULL;
    }
}

const char *lock_word(const coord_stat *stat)
{
    return stat->lock_exclusive ? "exclusive" : stat->lock_shared ? "shared" : "free";
}

void json_add_stat(cJSON *object, const coord_stat *stat)
{
    char text[U64_TEXT_BYTES];
    json_add_u64(object, "instance", stat->instance);
    json_add_u64(object, "content_generation", stat->content_generation);
    json_add_u64(object, "lock_generation", stat->lock_generation);
    json_add_u64(object, "acl_generation", stat->acl_generation);
    json_add_u64(object, "children_generation", stat->children_generation);
    json_add_u64(object, "modified_revision", stat->modified_revision);
    json_add_u64(object, "created_ms", stat->created_ms);
    json_add_u64(object, "modified_ms", stat->modified_ms);
    json_add_u64(object, "content_bytes", stat->content_bytes);
    snprintf(text, sizeof(text), "%016" PRIx64, stat->content_checksum);
    json_add_text(object, "content_checksum", text);
    json_add_u64(object, "children_count", stat->children_count);
    json_add_bool(object, "ephemeral", stat->owner_session != 0);
    json_add_u64(object, "owner_session", stat->owner_session);
    json_add_text(object, "lock", lock_word(stat));
    json_add_u64(object, "lock_holders_count", stat->lock_holders_count);
    json_add_u64(object, "lock_waiters_count", stat->lock_waiters_count);
    json_add_bool(object, "lock_delayed", stat->lock_delayed);
    if (stat->transient)
        json_add_bool(object, "transient", true);
}

char *json_format(cJSON *object, bool line)
{
    char *raw = line ? cJSON_PrintUnformatted(object) : cJSON_Print(object);
    if (raw == NULL)
        abort();
    char *text = text_escape_json(raw);
    cJSON_free(raw);
    cJSON_Delete(object);
    return text;
}

/* cJSON indents by a tab for each object and each array. A line feed in a string is escaped. */
static void print_indented(const char *text, size_t length, unsigned depth, FILE *out)
{
    for (const char *end = text + length, *feed; text < end; text = feed + 1) {
        if ((feed = memchr(text, '\n', (size_t)(end - text))) == NULL) {
            fwrite(text, 1, (size_t)(end - text), out);
            return;
        }
        fwrite(text, 1, (size_t)(feed + 1 - text), out);
        for (unsigned i = 0; i < depth; i++)
            putc('\t', out);
    }
}

static struct json_list open_list(cJSON *head, const char *name, unsigned depth, FILE *out)
{
    cJSON_AddArrayToObject(head, name);
    char *text = json_format(head, false);
    print_indented(text, strlen(text) - strlen("]\n}"), depth, out);
    free(text);
    return (struct json_list){.out = out, .depth = depth};
}

static void separate(struct json_list *l)
{
    if (l->has_items)
        fputs(", ", l->out);
    l->has_items = true;
}

struct json_list json_list_begin(cJSON *head, const char *name, FILE *out)
{
    return open_list(head, name, 0, out);
}

void json_list_add(struct json_list *l, cJSON *item)
{
    char *text = json_format(item, false);
    separate(l);
    print_indented(text, strlen(text), l->depth + 2, l->out);
    free(text);
}

struct json_list json_list_nest(struct json_list *l, cJSON *head, const char *name)
{
    separate(l);
    return open_list(head, name, l->depth + 2, l->out);
}

void json_list_end(const struct json_list *l)
{
    const char *text = l->depth == 0 ? "]\n}\n" : "]\n}";
    print_indented(text, strlen(text), l->depth, l->out);
}

void json_finish(cJSON *object, bool line, FILE *out)
{
    char *text = json_format(object, line);
    fprintf(out, "%s\n", text);
    free(text);
}
