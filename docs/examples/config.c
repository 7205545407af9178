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
static coord_session *session;
static coord_watch *config_watch, *own_watch;

/* After an expiry the keeper starts over. The two other errors mean that the program is closing. */
static void check(coord_error e, const char *detail)
{
    if (e == COORD_OK || e == COORD_ERR_EXPIRED || e == COORD_ERR_CANCELLED ||
        e == COORD_ERR_MAYBE_APPLIED)
        return;
    fprintf(stderr, "config: %s\n", detail);
    if (e != COORD_ERR_NODE_EXISTS) /* on_own_node tries again when the node has gone */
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
    check(result->error, result->detail);
    if (result->watch != NULL)
        *(coord_watch **)context = result->watch;
}

/* After a crash, the node of the previous process stays until its lease has ended. */
static void on_own_node(void *context, const coord_event *event)
{
    if (event->kind != COORD_EVENT_PRESENT && event->kind != COORD_EVENT_DELETED)
        return;
    coord_write_options ephemeral = COORD_WRITE_OPTIONS_INIT;
    ephemeral.flags = COORD_CREATE | COORD_EPHEMERAL | COORD_PARENTS;
    coord_error e = coord_set_async(session, path, address, strlen(address), &ephemeral,
                                    COORD_FOREVER, on_done, context);
    check(e, coord_error_detail());
}

static void close_watches(void)
{
    coord_watch_close(config_watch);
    coord_watch_close(own_watch);
    config_watch = own_watch = NULL;
}

static void on_start(void *context, coord_session *fresh)
{
    (void)context;
    const uint32_t what = COORD_WATCH_CONTENT | COORD_WATCH_VALUE | COORD_WATCH_PRESENT;
    close_watches(); /* of the previous session */
    session = fresh;
    coord_error e = coord_watch_open_async(session, "/demo/config", what, on_config, COORD_FOREVER,
                                           on_done, &config_watch);
    if (e == COORD_OK)
        e = coord_watch_open_async(session, path, what, on_own_node, COORD_FOREVER, on_done,
                                   &own_watch);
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
    coord_keeper_on_retry(keeper, NULL, NULL); /* says on stderr why it has no session */
    sigwait(&ends, &(int){0});
    coord_keeper_close(keeper, 2000);
    close_watches();
    coord_client_close(client);
    return 0;
}
