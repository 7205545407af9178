/* history.c - lists the recent changes of a node or a subtree. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

/* Copies a page of the history. Events of a kind that only a later release knows are left out. */
static bool take_page(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_HISTORY)
        return false;
    const Coord__V1__HistoryPage *from = answer->history;
    coord_history_page *page = check_malloc(sizeof *page);
    *page = (coord_history_page){.events = check_calloc(from->n_events, sizeof *page->events),
                                 .revision = answer->revision,
                                 .floor = from->floor,
                                 .last_revision = from->last_revision,
                                 .last_index = from->last_index,
                                 .more = from->more};
    for (size_t i = 0; i < from->n_events; i++) {
        const Coord__V1__PastEvent *e = from->events[i];
        if (e->kind >= COORD_EVENT_CREATED && e->kind <= COORD_EVENT_LOCK_FREE)
            page->events[page->count++] = (coord_past_event){
                e->revision, e->time_ms, (coord_event_kind)e->kind, check_strdup(e->path)};
    }
    c->result.history = page;
    return true;
}

static coord_error ask(struct call *c, coord_session *session, const char *path, bool subtree,
                       const coord_history_page *after, int64_t deadline_ms)
{
    Coord__V1__GetHistory m = COORD__V1__GET_HISTORY__INIT;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = path_take(c->client, "path", path, &c->path);
    if (e != COORD_OK)
        return e;
    m.path = c->path;
    m.subtree = subtree;
    if (after != NULL) {
        m.after_revision = after->last_revision;
        m.after_index = after->last_index;
    }
    return call_read(c, READ_OF(HISTORY, history, &m), take_page);
}

coord_error coord_history(coord_session *session, const char *path, bool subtree,
                          const coord_history_page *after, int64_t deadline_ms,
                          coord_history_page **ret_page)
{
    if (ret_page == NULL)
        return fail_null("ret_page");
    struct call c = {.ret = RETURNS(.history = ret_page)};
    return call_run(&c, ask(&c, session, path, subtree, after, deadline_ms));
}

coord_error coord_history_async(coord_session *session, const char *path, bool subtree,
                                const coord_history_page *after, int64_t deadline_ms,
                                coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, ask(c, session, path, subtree, after, deadline_ms));
}

void coord_history_page_free(coord_history_page *page)
{
    if (page == NULL)
        return;
    for (size_t i = 0; i < page->count; i++)
        free(page->events[i].path);
    free(page->events);
    free(page);
}
