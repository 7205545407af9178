/* A service that follows its configuration in /demo/config and announces its address in
 * /demo/services/NAME. It may start before the cell does, and survives the loss of its session. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char path[300];
static const char *address;
static coord_watch *watch;

/* After an expiry the keeper starts over. A cancel means that the program is closing. */
static void check(coord_error e, const char *detail)
{
    if (e == COORD_OK || e == COORD_ERR_EXPIRED || e == COORD_ERR_CANCELLED)
        return;
    fprintf(stderr, "config: %s\n", detail);
    exit(1);
}

/* Other events have no value, and a newer event follows them. */
static void on_config(void *context, const coord_event *event)
{
    (void)context;
    if (event->value != NULL)
        printf("config: %s\n", (const char *)event->value);
    else if (event->kind == COORD_EVENT_PRESENT || event->kind == COORD_EVENT_DELETED)
        puts("config: defaults");
}

static void on_done(void *context, const coord_result *result)
{
    (void)context;
    check(result->error, result->detail);
    if (result->watch != NULL)
        watch = result->watch;
}

static void on_start(void *context, coord_session *session)
{
    const uint32_t what = COORD_WATCH_CONTENT | COORD_WATCH_VALUE | COORD_WATCH_PRESENT;
    coord_write_options ephemeral = COORD_WRITE_OPTIONS_INIT;
    ephemeral.flags = COORD_CREATE | COORD_EPHEMERAL | COORD_PARENTS;
    coord_watch_close(watch); /* of the previous session */
    watch = NULL;
    coord_error e = coord_watch_open_async(session, "/demo/config", what, on_config, COORD_FOREVER,
                                           on_done, context);
    if (e == COORD_OK)
        e = coord_set_async(session, path, address, strlen(address), &ephemeral, COORD_FOREVER,
                            on_done, context);
    check(e, coord_error_detail());
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: config NAME ADDRESS\n");
        return 2;
    }
    snprintf(path, sizeof path, "/demo/services/%s", argv[1]);
    address = argv[2];
    setvbuf(stdout, NULL, _IOLBF, 0);
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigprocmask(SIG_BLOCK, &ends, NULL);

    coord_client *client = NULL;
    coord_keeper *keeper = NULL;
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    options.flags = COORD_CLIENT_NO_WAIT;
    coord_error e = coord_client_open(NULL, &options, &client);
    if (e == COORD_OK)
        e = coord_keeper_open(client, NULL, on_start, NULL, &keeper);
    check(e, coord_error_detail());
    sigwait(&ends, &(int){0});
    coord_keeper_close(keeper, 5000);
    coord_watch_close(watch);
    coord_client_close(client);
    return 0;
}
