/* folder_events.c - decides whether the client of a folder's watch gets an event that it can apply.
 * Otherwise that client reads the folder.
 *
 * A client that reads has one listing in flight at a time, so it slows down on a slow link. Events
 * do not. A window therefore limits the bytes of unconfirmed values to about the size of that
 * listing. A withheld value counts too, so the window stays shut until the client catches up.
 *
 * The window fits into the socket of a stopped process. A larger message would hold a turn
 * (coordd/rpc/turns) while other clients wait, whereas a stopped client asks for no listing. */
#include "coordd/service/inner.h"
#include "coordd/state/acl.h"

enum {
    /* A value up to this size costs about as much as its event, so the window ignores it. */
    FOLDER_FREE_BYTES = 128,
    FOLDER_WINDOW_BYTES_MIN = 2048,      /* twice what a client leaves unconfirmed */
    FOLDER_WINDOW_BYTES_MAX = 60 * 1024, /* Linux first offers a TCP window of nearly 64 KiB */
    FOLDER_CHILD_BYTES = 64,             /* about the least that a child takes in a listing */
};

/* Returns whether the window has room for a value. A replay often follows an Attach on a congested
 * link, and shares its message with the answer that renews the lease. So a replay has no room for a
 * value that may be larger than the listing. */
static bool window_has_room(const struct service *sv, const struct watch *w, struct slice folder,
                            size_t value_bytes)
{
    uint64_t listing_bytes = (uint64_t)FOLDER_CHILD_BYTES *
                             state_folder_stat(sv->state, folder, UINT64_MAX).children_count;
    uint64_t unconfirmed_bytes = w->stream->folder_position - w->stream->folder_confirmed;

    if (w->missed && value_bytes > listing_bytes)
        return false;
    return unconfirmed_bytes < FOLDER_WINDOW_BYTES_MIN || unconfirmed_bytes < listing_bytes;
}

/* Counts the event's value against the window, and returns whether it may be sent. Once a value has
 * found room, the later values of its revision pass too, up to the largest window. */
static bool passes_window(const struct service *sv, const struct watch *w, struct slice folder,
                          struct event_text *event)
{
    struct client_stream *s = w->stream;

    if (event->value.length <= FOLDER_FREE_BYTES)
        return true;
    if (window_has_room(sv, w, folder, event->value.length))
        s->folder_revision = event->revision;
    s->folder_position += event->value.length;
    event->folder_position = s->folder_position;
    return s->folder_revision == event->revision &&
           s->folder_position - s->folder_confirmed <= FOLDER_WINDOW_BYTES_MAX;
}

bool folder_events_complete(const struct service *sv, const struct watch *w, struct slice folder,
                            struct event_text *event)
{
    /* The current access lists select the events, so a newer list may hide some of the revision. */
    if (state_history_acl_changed_since(sv->state, event->revision) ||
        !acl_allows(sv->state, w->stream->principal, folder, ACL_READ) ||
        !passes_window(sv, w, folder, event))
        return false;
    event->has_folder = true;
    event->folder = state_folder_stat(sv->state, folder, event->revision);
    return true;
}

void folder_events_confirm(struct client_stream *s, uint64_t position)
{
    if (position > s->folder_confirmed && position <= s->folder_position)
        s->folder_confirmed = position;
}
