/* events.c - lists the cell's latest events of a node or a subtree; see history.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/past/history.h"

enum { FIRST_REVISION = 1 }; /* of an empty cell */

struct events {
    coord_past_event *list; /* owned, with the paths */
    size_t count;
    uint64_t floor, revision; /* the list is complete above the one, up to the other */
};

static void add(struct events *e, coord_past_event event, const char *path)
{
    event.path = memory_join(path, "", "");
    e->list = memory_grow(e->list, e->count, sizeof(*e->list));
    e->list[e->count++] = event;
}

/* A node remembers its creation and its last write after the history has dropped them. */
static void add_remembered(struct events *e, const char *path, const coord_stat *s)
{
    if (s->size == 0 || s->instance > e->floor)
        return;
    add(e, (coord_past_event){s->instance, s->created_ms, COORD_EVENT_CREATED, NULL}, path);
    uint64_t time_ms = s->content_generation == s->modified_revision ? s->modified_ms : 0;
    if (s->content_generation > s->instance && s->content_generation <= e->floor)
        add(e, (coord_past_event){s->content_generation, time_ms, COORD_EVENT_CONTENT, NULL}, path);
}

static coord_error read_pages(struct cell *cell, const struct arguments *a, const coord_stat *stat,
                              struct events *e)
{
    coord_history_page last = {.more = true};
    while (last.more && last.last_revision <= e->revision) {
        coord_history_page *page;
        coord_error error =
            coord_history(cell->session, a->operands[0], option_is_set(a, &option_subtree), &last,
                          a->deadline_ms, &page);
        if (error != COORD_OK)
            return error;
        if (page->floor >= last.last_revision)
            e->floor = page->floor;
        if (e->revision == 0) {
            e->revision = page->revision;
            add_remembered(e, cell_spell(cell, paths_inside(a->operands[0])), stat);
        }
        for (size_t i = 0; i < page->count && page->events[i].revision <= e->revision; i++)
            add(e, page->events[i], cell_spell(cell, page->events[i].path));
        last = *page;
        coord_history_page_free(page);
    }
    return COORD_OK;
}

static void print_json(const struct events *e, size_t first, const char *path)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", path);
    json_add_u64(object, "revision", e->revision);
    json_add_u64(object, "complete_after", e->floor);
    cJSON *events = cJSON_AddArrayToObject(object, "events");
    for (size_t i = first; i < e->count; i++) {
        cJSON *event = json_append_object(events);
        json_add_u64(event, "revision", e->list[i].revision);
        json_add_u64(event, "time_ms", e->list[i].time_ms);
        json_add_text(event, "event", event_word(e->list[i].kind));
        json_add_text(event, "path", e->list[i].path);
    }
    json_finish(object, false, stdout);
}

static void print_table(const struct events *e, size_t first)
{
    static const char *const titles[] = {"REVISION", "TIME", "EVENT", "PATH"};
    struct table t;
    if (e->floor > FIRST_REVISION)
        text_message("the history is complete only after revision %" PRIu64, e->floor);
    table_begin(&t, titles, sizeof(titles) / sizeof(titles[0]));
    for (size_t i = first; i < e->count; i++) {
        char time[UNITS_TIME_BYTES];
        units_format_time(e->list[i].time_ms, time);
        table_add(&t, "%" PRIu64, e->list[i].revision);
        table_add(&t, "%s", time);
        table_add(&t, "%s", event_word(e->list[i].kind));
        table_add(&t, "%s", e->list[i].path);
    }
    table_print(&t, stdout);
    table_release(&t);
}

int events_show(struct cell *cell, const struct arguments *a, const struct view *v)
{
    const char *path = a->operands[0];
    struct events e = {0};
    coord_stat stat;
    int code = fetch_stat(cell, path, &stat);
    if (code != EXIT_DONE)
        return code;
    coord_error error = read_pages(cell, a, &stat, &e);
    size_t first = view_first(v, e.count);
    if (error != COORD_OK)
        code = cell_refused(cell, path, error);
    else if (e.count == 0 && stat.size == 0)
        code = cell_refused_with(cell, path, COORD_ERR_NO_NODE, "the history has no event for it");
    else if (a->format == OUTPUT_JSON)
        print_json(&e, first, path);
    else
        print_table(&e, first);
    for (size_t i = 0; i < e.count; i++)
        free(e.list[i].path);
    free(e.list);
    return code;
}
