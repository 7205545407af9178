/* Names the children of a node, and from then on each that comes or goes: none is missed. */
#include <coord/coord.h>
#include <semaphore.h>
#include <stdio.h>
#include <string.h>

static sem_t again; /* all are to be named anew */

static void on_event(void *context, const coord_event *event)
{
    (void)context;
    if (event->kind == COORD_EVENT_RESYNC) /* some changes cannot be told any more */
        sem_post(&again);
    else
        printf("%s %s\n", event->kind == COORD_EVENT_CHILD_ADDED ? "added" : "removed",
               strrchr(event->path, '/') + 1);
    fflush(stdout);
}

static void on_session(void *context, coord_session *session, coord_session_state state)
{
    (void)context, (void)session;
    if (state == COORD_SESSION_EXPIRED) /* no more events: begin anew in the next session */
        sem_post(&again);
}

/* The revision is the first page's: what changes while the others come is told, too. */
static coord_error name_all(coord_session *session, const char *path, uint64_t *ret_revision)
{
    coord_listing *page = NULL, *next;
    coord_error error;
    puts("now there are");
    do {
        const char *after = page != NULL ? page->entries[page->count - 1].name : NULL;
        error = coord_list(session, path, after, 0, COORD_FOREVER, &next);
        if (error != COORD_OK)
            break;
        if (page == NULL)
            *ret_revision = next->revision;
        coord_listing_free(page);
        page = next;
        for (size_t i = 0; i < page->count; i++)
            printf("present %s\n", page->entries[i].name);
    } while (page->more);
    coord_listing_free(page);
    fflush(stdout);
    return error;
}

int main(int argc, char **argv)
{
    coord_keeper *keeper;
    coord_session_options session_options = COORD_SESSION_OPTIONS_INIT;
    coord_watch_options options = COORD_WATCH_OPTIONS_INIT;
    session_options.callback = on_session;
    options.what = COORD_WATCH_CHILDREN;
    if (argc != 3) {
        fprintf(stderr, "usage: children ENDPOINTS PATH\n");
        return 2;
    }
    if (sem_init(&again, 0, 0) != 0)
        return 1;
    coord_error error = coord_keeper_connect(argv[1], NULL, &session_options, &keeper);
    while (error == COORD_OK || error == COORD_ERR_EXPIRED) {
        coord_session *session = NULL;
        coord_watch *watch = NULL;
        error = coord_keeper_borrow(keeper, COORD_FOREVER, &session);
        if (error == COORD_OK)
            error = name_all(session, argv[2], &options.from_revision);
        if (error == COORD_OK)
            error = coord_watch_open_with(session, argv[2], &options, on_event, NULL, COORD_FOREVER,
                                          NULL, &watch);
        while (error == COORD_OK && sem_wait(&again) != 0) /* a signal came */
            continue;
        coord_watch_close(watch);
        coord_keeper_return(session);
    }
    fprintf(stderr, "%s: %s\n", argv[2], coord_error_text(error));
    return 1;
}
