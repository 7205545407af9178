/* changes.c - see changes.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/past/changes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/base/utf8.h"
#include "tools/common/memory.h"

coord_error changes_read(struct changes *c, struct cell *cell, const char *path, bool subtree,
                         const coord_changes_options *options)
{
    coord_change_page *page = NULL;
    do {
        coord_error error = coord_changes_with(cell->session, path, subtree, options, page,
                                               cell->deadline_ms, &page);
        if (error != COORD_OK)
            return error;
        c->pages = memory_grow(c->pages, c->pages_count, sizeof(coord_change_page *));
        c->pages[c->pages_count++] = page;
        c->hidden_count += page->hidden_count;
        for (size_t i = 0; i < page->count; i++) {
            c->list = memory_grow(c->list, c->count, sizeof(const coord_change *));
            c->list[c->count++] = &page->changes[i];
        }
    } while (page->more);
    return COORD_OK;
}

void changes_release(struct changes *c)
{
    while (c->pages_count > 0)
        coord_change_page_free(c->pages[--c->pages_count]);
    free(c->pages);
    free(c->list);
    *c = (struct changes){0};
}

char *changes_describe_author(const coord_author *author)
{
    char *text;
    const char *name = author->principal;
    if (author->host[0] == '\0')
        return memory_join(name[0] != '\0' ? name : "the cell", "", "");
    CHECK(asprintf(&text, "%s%s(%s, pid %" PRIu32 ")", name, name[0] != '\0' ? " " : "",
                   author->host, author->pid) > 0);
    return text;
}

static const char *reason_of(coord_value_status status)
{
    return status == COORD_VALUE_FORGOTTEN ? "forgotten"
           : status == COORD_VALUE_HIDDEN  ? "hidden"
                                           : "not kept";
}

char *changes_describe_value(const coord_value *value)
{
    char *text;
    if (value->status != COORD_VALUE_KNOWN)
        return value->status == COORD_VALUE_NONE ? memory_join("-", "", "")
                                                 : memory_join("(", reason_of(value->status), ")");
    size_t length = value->length < CHANGES_VALUE_BYTES ? value->length : CHANGES_VALUE_BYTES;
    bool is_cut = length < value->full_length;
    if (is_cut)
        length = utf8_whole_length(value->data, length);
    if (!utf8_is_text(value->data, length))
        CHECK(asprintf(&text, "(%zu bytes)", value->full_length) > 0);
    else
        CHECK(asprintf(&text, "%.*s%s", (int)length, value->data,
                       is_cut        ? "..."
                       : length == 0 ? "(empty)"
                                     : "") > 0);
    return text;
}

void changes_add_author(cJSON *object, const coord_author *author)
{
    json_add_text(object, "principal", author->principal);
    json_add_text(object, "host", author->host);
    json_add_u64(object, "pid", author->pid);
    json_add_u64(object, "session", author->session);
}

void changes_add_value(cJSON *object, const char *name, const coord_value *value)
{
    if (value->status == COORD_VALUE_KNOWN) {
        json_add_content(object, name, value->data, value->length);
    } else if (value->status != COORD_VALUE_NONE) {
        char *key = memory_join(name, "_missing", "");
        json_add_text(object, key, reason_of(value->status));
        free(key);
    }
}
