/* Follows a node in libuv's loop, until SIGTERM.
 *   cc loop_libuv.c $(pkg-config --cflags --libs coord libuv) && ./a.out /app/config */
#define _GNU_SOURCE
#include <uv.h>

#include "follow.h"

static struct follower follower;

static void on_readable(uv_poll_t *handle, int status, int events)
{
    (void)status, (void)events;
    coord_client_dispatch(follower.client);
    if (follower.finished)
        uv_close((uv_handle_t *)handle, NULL);
}

static void on_term(uv_signal_t *handle, int number)
{
    (void)number;
    follower_stop(&follower);
    uv_close((uv_handle_t *)handle, NULL);
}

int main(int argc, char **argv)
{
    uv_loop_t *loop = uv_default_loop();
    uv_poll_t readable;
    uv_signal_t term;
    follower_start(&follower, argc > 1 ? argv[1] : "/");
    if (uv_poll_init(loop, &readable, coord_client_fd(follower.client)) != 0 ||
        uv_poll_start(&readable, UV_READABLE, on_readable) != 0 ||
        uv_signal_init(loop, &term) != 0 || uv_signal_start(&term, on_term, SIGTERM) != 0)
        return 1;
    uv_run(loop, UV_RUN_DEFAULT);
    coord_client_close(follower.client); /* after libuv has stopped polling its descriptor */
    return uv_loop_close(loop) == 0 ? 0 : 1;
}
