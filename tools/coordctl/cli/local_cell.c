/* local_cell.c - see local_cell.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/local_cell.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "libcoord/base/endpoints.h"

/* Loopback answers at once, unless a firewall drops the packet. */
enum { PORTS_COUNT = 3, CONNECT_US = 250000 };

static bool accepts(int port)
{
    const struct timeval limit = {.tv_usec = CONNECT_US};
    const struct sockaddr_in at = {.sin_family = AF_INET,
                                   .sin_port = htons((uint16_t)port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
    bool connected = connect(fd, (const struct sockaddr *)&at, sizeof(at)) == 0;
    (void)close(fd);
    return connected;
}

const char *local_cell_find(void)
{
    static char address[sizeof("127.0.0.1:65535")];
    for (int port = ENDPOINTS_DEV_PORT; port < ENDPOINTS_DEV_PORT + PORTS_COUNT; port++) {
        if (accepts(port)) {
            snprintf(address, sizeof(address), "127.0.0.1:%d", port);
            return address;
        }
    }
    return NULL;
}
