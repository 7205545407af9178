/* history_page.c - see history_page.h. */
#include "coordd/state/history_page.h"

#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"

/* Returns the time of a past event, or 0. If the timeline lacks the revision, the time is known
 * only if it is that of the node's creation or of its last change. */
static uint64_t time_of(const struct state *s, const struct state_past *past)
{
    uint64_t time_ms = timeline_find(&s->history.times, past->revision);
    const struct node *node = time_ms == 0 ? node_find(s, past->path) : NULL;
    if (node == NULL)
        return time_ms;
    if (node->instance == past->revision)
        return node->created_ms;
    return node_modified_revision(node) == past->revision ? node->modified_ms : 0;
}

Coord__V1__HistoryPage *history_page(const struct state *s, const char *principal,
                                     const Coord__V1__GetHistory *asked, struct arena *arena)
{
    struct slice top = slice_of_string(asked->path);
    struct state_past past;
    size_t bytes = 0;
    Coord__V1__HistoryPage *page = arena_take(arena, sizeof *page);
    coord__v1__history_page__init(page);
    page->events = arena_take(arena, HISTORY_PAGE_SCAN_MAX * sizeof(Coord__V1__PastEvent *));
    page->floor = state_history_floor(s);
    page->last_revision = asked->after_revision;
    page->last_index = asked->after_index;
    for (size_t n = 0; state_history_next(s, page->last_revision, page->last_index, &past); n++) {
        page->more = n == HISTORY_PAGE_SCAN_MAX || bytes >= READ_PAGE_BYTES_MAX;
        if (page->more)
            break;
        ++*s->work;
        page->last_revision = past.revision;
        page->last_index = past.index;
        if (asked->subtree ? !path_within(past.path, top) : !slice_equal(past.path, top))
            continue;
        if (past.kind == STATE_EVENT_ACL ||
            (principal != NULL && !acl_allows(s, principal, past.path, ACL_READ)))
            continue;
        Coord__V1__PastEvent *event = arena_take(arena, sizeof *event);
        coord__v1__past_event__init(event);
        event->revision = past.revision;
        event->time_ms = time_of(s, &past);
        event->kind = past.kind;
        event->path = (char *)past.path.data;
        page->events[page->n_events++] = event;
        bytes += coord__v1__past_event__get_packed_size(event);
    }
    return page;
}
