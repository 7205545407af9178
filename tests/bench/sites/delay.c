/* delay.c - carries packets between the TUN devices of sites, and holds each for a fixed time.
 *
 *     delay ONE_WAY_US FD...
 *
 * The last byte of an IPv4 address is the number of its site, from 1. */
#define _GNU_SOURCE
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "tools/bench/measure.h"

enum { SITES_MAX = 8, HELD_MAX = 32768, MTU = 1500, HEADER_BYTES = 20, IPV4 = 4 };

/* All packets wait equally long, so one ring keeps them in the order in which they are due. */
static struct packet {
    uint64_t due_ns;
    size_t length;
    uint8_t bytes[MTU];
} held[HELD_MAX];
static size_t first, count;

static void take(int fd, uint64_t due_ns)
{
    while (count < HELD_MAX) {
        struct packet *p = &held[(first + count) % HELD_MAX];
        ssize_t length = read(fd, p->bytes, sizeof p->bytes);
        if (length < HEADER_BYTES)
            return;
        p->length = (size_t)length;
        p->due_ns = due_ns;
        count += p->bytes[0] >> 4 == IPV4;
    }
}

static void pass_due(const struct pollfd *sites, size_t sites_count)
{
    for (; count > 0 && held[first].due_ns <= clock_ns(); count--) {
        const struct packet *p = &held[first];
        size_t site = (size_t)p->bytes[HEADER_BYTES - 1] - 1;
        if (site < sites_count && write(sites[site].fd, p->bytes, p->length) < 0)
            die("a site takes no packets");
        first = (first + 1) % HELD_MAX;
    }
}

int main(int argc, char **argv)
{
    struct pollfd sites[SITES_MAX];
    size_t sites_count = (size_t)argc - 2;
    if (argc < 3 || sites_count > SITES_MAX)
        die("usage: delay ONE_WAY_US FD...");
    uint64_t delay_ns = (uint64_t)option_number("ONE_WAY_US", argv[1], 5e5) * 1000;
    for (size_t i = 0; i < sites_count; i++)
        sites[i] = (struct pollfd){(int)option_number("FD", argv[i + 2], 1e6), POLLIN, 0};
    (void)prctl(PR_SET_TIMERSLACK, 1000UL);
    for (;;) {
        uint64_t now_ns = clock_ns(), due_ns = count > 0 ? held[first].due_ns : now_ns + delay_ns;
        struct timespec wait = {.tv_nsec = due_ns > now_ns ? (long)(due_ns - now_ns) : 0};
        (void)ppoll(sites, sites_count, count > 0 ? &wait : NULL, NULL);
        for (size_t i = 0; i < sites_count; i++)
            if (sites[i].revents != 0)
                take(sites[i].fd, clock_ns() + delay_ns);
        pass_due(sites, sites_count);
    }
}
