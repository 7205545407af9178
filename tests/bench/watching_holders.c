/* watching_holders.c - clients that each hold a lock and follow /config, on a connection of their
 * own.
 *
 *     watching_holders NAME COUNT BYTES value|read|cached|follow
 *
 * They get the value with its event, read it after the event, poll it through the cache, or let a
 * keeper follow it. Once all hold their locks, a line is printed whenever one of two numbers
 * changes: how many have a value of BYTES, and how many locks have lapsed. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The holders begin within a third of the lease, so that their KeepAlives are spread evenly. */
enum { START_US = 4000000, CALL_MS = 30000, POLL_US = 200000, LOOK_US = 50000 };

struct holder {
    coord_session *session;
    coord_lock *lock;
    atomic_bool has_value;
    bool has_lapsed;
};

static size_t value_bytes;

static void must(coord_error e)
{
    if (e == COORD_OK)
        return;
    fprintf(stderr, "%s\n", coord_error_detail());
    exit(1);
}

static void on_read(void *context, const coord_result *result)
{
    struct holder *h = context;
    h->has_value = result->error == COORD_OK && result->length == value_bytes;
}

static void on_event(void *context, const coord_event *event)
{
    struct holder *h = context;
    if (event->value != NULL)
        h->has_value = strlen(event->value) == value_bytes;
    else if (coord_get_async(h->session, "/config", COORD_FOREVER, on_read, h) != COORD_OK)
        h->has_value = false;
}

static void on_view(void *context, const coord_view *view)
{
    struct holder *h = context;
    h->has_value = view->length == value_bytes;
}

static void *poll_cache(void *context)
{
    struct holder *h = context;
    coord_read_options options = COORD_READ_OPTIONS_INIT;
    void *content;
    size_t length;

    options.freshness = COORD_CACHED;
    while (coord_get_with(h->session, "/config", &options, COORD_FOREVER, &content, &length, NULL,
                          NULL) == COORD_OK) {
        h->has_value = length == value_bytes;
        coord_free(content);
        usleep(POLL_US);
    }
    return NULL;
}

static void start(struct holder *h, const char *path, const char *way)
{
    unsigned kinds = COORD_WATCH_CONTENT | (strcmp(way, "value") == 0 ? COORD_WATCH_VALUE : 0);
    coord_client *client;
    coord_watch *watch;
    coord_keeper *keeper;
    bool follows = strcmp(way, "follow") == 0;
    pthread_t thread;

    if (follows) {
        must(coord_keeper_connect(NULL, NULL, NULL, &keeper));
        must(coord_keeper_borrow(keeper, CALL_MS, &h->session));
    } else {
        must(coord_client_open(NULL, NULL, &client));
        must(coord_session_open(client, NULL, &h->session));
    }
    must(coord_lock_path(h->session, path, NULL, CALL_MS, &h->lock));
    if (follows)
        must(coord_keeper_follow(keeper, "/config", on_view, h, NULL));
    else if (strcmp(way, "cached") != 0)
        must(coord_watch_open(h->session, "/config", kinds, on_event, h, CALL_MS, NULL, &watch));
    else if (pthread_create(&thread, NULL, poll_cache, h) != 0)
        exit(1);
}

int main(int argc, char **argv)
{
    unsigned count = argc == 5 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
    struct holder *all = count > 0 ? calloc(count, sizeof *all) : NULL;

    if (all == NULL)
        return 2;
    value_bytes = strtoul(argv[3], NULL, 10);
    for (unsigned i = 0; i < count; i++) {
        char path[64];
        snprintf(path, sizeof path, "/%s%u", argv[1], i);
        start(&all[i], path, argv[4]);
        usleep(START_US / count);
    }
    for (int said_values = -1, said_lapses = -1;; usleep(LOOK_US)) {
        int values = 0, lapses = 0;
        for (struct holder *h = all; h < all + count; h++) {
            if (!h->has_lapsed && coord_lock_safe_ms(h->lock) == 0) {
                h->has_lapsed = true;
                if (coord_session_safe_ms(h->session) > 0) /* it was forced */
                    (void)coord_unlock(h->lock, 1);
            }
            values += h->has_value;
            lapses += h->has_lapsed;
        }
        if (values != said_values || lapses != said_lapses)
            printf("%d %d\n", said_values = values, said_lapses = lapses);
        fflush(stdout);
    }
}
