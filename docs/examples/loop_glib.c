/* Follows a node in GLib's main loop, until SIGTERM.
 *   cc loop_glib.c $(pkg-config --cflags --libs coord glib-2.0) && ./a.out /app/config */
#include <glib-unix.h>

#include "follow.h"

static struct follower follower;

static gboolean on_readable(gint fd, GIOCondition condition, gpointer loop)
{
    (void)fd, (void)condition;
    coord_client_dispatch(follower.client);
    if (!follower.finished)
        return G_SOURCE_CONTINUE;
    g_main_loop_quit(loop);
    return G_SOURCE_REMOVE;
}

static gboolean on_term(gpointer f)
{
    follower_stop(f);
    return G_SOURCE_REMOVE;
}

int main(int argc, char **argv)
{
    GMainLoop *loop = g_main_loop_new(NULL, FALSE);
    follower_start(&follower, argc > 1 ? argv[1] : "/");
    g_unix_fd_add(coord_client_fd(follower.client), G_IO_IN, on_readable, loop);
    g_unix_signal_add(SIGTERM, on_term, &follower);
    g_main_loop_run(loop);
    g_main_loop_unref(loop);
    coord_client_close(follower.client);
    return 0;
}
