/* ports.c - see ports.h. */
#define _GNU_SOURCE
#include "tests/support/ports.h"

#include <arpa/inet.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum {
    /* Below those that the kernel gives to whoever connects. */
    PORT_MIN = 10000,
    PORT_MAX = 32000,
    PROBES_MAX = 1000,
    PORTS_MAX = 16, /* in a row */
};

static struct sockaddr_in loopback(int port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

bool ports_listens(int port)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = loopback(port);
    bool listens = fd >= 0 && connect(fd, (const struct sockaddr *)&at, sizeof at) == 0;
    if (fd >= 0)
        (void)close(fd);
    return listens;
}

static bool is_free(int port)
{
    int yes = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = loopback(port);
    /* As the servers bind: a port in TIME_WAIT is free. */
    bool free = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
                bind(fd, (const struct sockaddr *)&at, sizeof at) == 0;
    if (fd >= 0)
        (void)close(fd);
    return free;
}

/* Keeps other tests (tests/e2e/support/cell.py does the same) from choosing the port before anybody
 * listens there. The name is in no file system, and ends with this process, which is why
 * nobody closes the socket. -1: another test has it. */
static int reserve(int port)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    int length = snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "coord-test-port-%d", port);
    socklen_t bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)length);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&name, bytes) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static bool reserve_row(int first, int count)
{
    int held[PORTS_MAX], i = 0;
    while (i < count && is_free(first + i) && (held[i] = reserve(first + i)) >= 0)
        i++;
    if (i == count)
        return true;
    while (i-- > 0)
        (void)close(held[i]);
    return false;
}

int ports_free(int count)
{
    if (count > PORTS_MAX)
        return 0;
    const int rows = (PORT_MAX - PORT_MIN) / count;
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t now_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
    int row = (int)((now_ms + getpid() * INT64_C(7919)) % rows);
    for (int probe = 0; probe < PROBES_MAX; probe++, row = (row + 1) % rows) {
        int port = PORT_MIN + row * count;
        if (reserve_row(port, count))
            return port;
    }
    return 0;
}
