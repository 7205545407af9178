/* Follows a node in a poll loop, until SIGTERM.
 *   cc loop_poll.c $(pkg-config --cflags --libs coord) && ./a.out /app/config */
#define _GNU_SOURCE
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>

#include "follow.h"

int main(int argc, char **argv)
{
    sigset_t term;
    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    sigprocmask(SIG_BLOCK, &term, NULL);
    struct follower f;
    follower_start(&f, argc > 1 ? argv[1] : "/");

    struct pollfd fds[] = {{coord_client_fd(f.client), POLLIN, 0},
                           {signalfd(-1, &term, SFD_CLOEXEC), POLLIN, 0}};
    while (!f.finished && poll(fds, 2, -1) > 0) {
        if (fds[0].revents != 0)
            coord_client_dispatch(f.client);
        if (fds[1].revents != 0) {
            fds[1].events = 0;
            follower_stop(&f);
        }
    }
    coord_client_close(f.client);
    return f.finished ? 0 : 1;
}
