/* report.c - reports the failures that a keeper retries. Each report passes through the client's
 * callback queue, so the rules for all callbacks hold for it. */
#include <stdio.h>
#include <string.h>

#include "libcoord/src/io/uncancellable.h"
#include "libcoord/src/keeper/keeper.h"

/* The minimum pause before a different line on stderr, and before the same line again. */
enum { OTHER_LINE_MS = 5000, SAME_LINE_MS = 60000 };

static void print(struct keeper_reports *r, const char *detail)
{
    UNCANCELLABLE;
    int64_t pause_ms = strcmp(detail, r->printed) == 0 ? SAME_LINE_MS : OTHER_LINE_MS;
    if (r->printed_ns != 0 && now_ns() - r->printed_ns < ms_to_ns(pause_ms))
        return;
    r->printed_ns = now_ns();
    (void)snprintf(r->printed, sizeof r->printed, "%s", detail);
    (void)fprintf(stderr, "libcoord: retrying: %s\n", detail);
}

static void deliver(void *context, const coord_result *result)
{
    coord_keeper *k = context;
    pthread_mutex_lock(&k->mutex);
    coord_retry_callback *callback = k->reports.callback;
    void *callback_context = k->reports.context;
    k->reports.is_queued = false;
    if (!k->closed && !atomic_load(&k->client->closing) &&
        !dispatch_is_stopped(&k->client->dispatch)) {
        keeper_callback_begin(k);
        if (callback != NULL)
            callback(callback_context, result->error, result->detail);
        else
            print(&k->reports, result->detail);
        keeper_callback_end(k);
    }
    keeper_leave(k);
}

void keeper_report(coord_keeper *k, coord_error error, const char *detail)
{
    if (!k->reports.are_wanted || k->reports.is_queued || k->closed)
        return;
    struct call *c = call_new(deliver, k);
    c->essential = true;
    coord_error e = call_begin_client(c, k->client, COORD_FOREVER);
    c->reports_later = e == COORD_OK;
    k->reports.is_queued = call_run(c, e != COORD_OK ? e : fail(error, "%s", detail)) == COORD_OK;
    if (k->reports.is_queued)
        (void)keeper_ref(k);
}

void keeper_report_path(coord_keeper *k, coord_error error, const char *path, const char *detail)
{
    char text[DETAIL_BYTES];
    (void)snprintf(text, sizeof text, "%.80s: %.160s", path, detail);
    keeper_report(k, error, text);
}

void coord_keeper_on_retry(coord_keeper *keeper, coord_retry_callback *callback, void *context)
{
    if (keeper == NULL || client_is_inherited(keeper->client))
        return;
    pthread_mutex_lock(&keeper->mutex);
    keeper->reports.are_wanted = true;
    keeper->reports.callback = callback;
    keeper->reports.context = context;
    pthread_mutex_unlock(&keeper->mutex);
}
