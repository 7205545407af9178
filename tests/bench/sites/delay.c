/* delay.c - carries packets between the TUN devices of sites, and delays or drops them.
 *
 *     delay DIALS FD...
 *
 * The last byte of an IPv4 address is the number of its site, from 1. The file DIALS has a struct
 * route for each sender and receiver. */
#define _GNU_SOURCE
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/queue.h>
#include <time.h>

#include "tests/bench/sites/dials.h"

enum {
    SITES_MAX = 8,
    ROUTES = SITES_MAX * SITES_MAX,
    HELD_MAX = 32768, /* further packets wait in their device */
    MTU = 1500,
    HEADER_BYTES = 20,
    IPV4 = 4,
    MILLION = 1000 * 1000,
};

struct route {
    uint32_t delay_us, lost_ppm;
};

struct packet {
    STAILQ_ENTRY(packet) place;
    uint64_t due_ns;
    size_t length;
    uint8_t bytes[MTU];
};

static const volatile struct route *routes;
static STAILQ_HEAD(queue, packet) held[ROUTES], unused = STAILQ_HEAD_INITIALIZER(unused);
static struct pollfd sites[SITES_MAX];
static size_t sites_count;

static void move_first(struct queue *from, struct queue *to)
{
    struct packet *p = STAILQ_FIRST(from);
    STAILQ_REMOVE_HEAD(from, place);
    STAILQ_INSERT_HEAD(to, p, place);
}

static void take(size_t sender)
{
    const uint64_t now_ns = clock_ns();
    for (struct packet *p; (p = STAILQ_FIRST(&unused)) != NULL;) {
        ssize_t length = read(sites[sender].fd, p->bytes, sizeof p->bytes);
        if (length < HEADER_BYTES)
            return;
        size_t receiver = (size_t)p->bytes[HEADER_BYTES - 1] - 1;
        size_t route = sender * SITES_MAX + receiver;
        if (p->bytes[0] >> 4 != IPV4 || receiver >= sites_count ||
            random() % MILLION < routes[route].lost_ppm)
            continue;
        p->length = (size_t)length;
        p->due_ns = now_ns + (uint64_t)routes[route].delay_us * 1000;
        STAILQ_REMOVE_HEAD(&unused, place);
        STAILQ_INSERT_TAIL(&held[route], p, place);
    }
}

/* Returns when the next packet is due, at the latest in half a second. */
static uint64_t pass_due(void)
{
    uint64_t now_ns = clock_ns(), next_ns = now_ns + NS_PER_S / 2;
    for (size_t route = 0; route < ROUTES; route++) {
        const struct packet *p;
        while ((p = STAILQ_FIRST(&held[route])) != NULL && p->due_ns <= now_ns) {
            if (write(sites[route % SITES_MAX].fd, p->bytes, p->length) < 0)
                die("a site takes no packets");
            move_first(&held[route], &unused);
        }
        if (p != NULL && p->due_ns < next_ns)
            next_ns = p->due_ns;
    }
    return next_ns;
}

int main(int argc, char **argv)
{
    static struct packet packets[HELD_MAX];
    sites_count = (size_t)argc - 2;
    if (argc < 3 || sites_count > SITES_MAX)
        die("usage: delay DIALS FD...");
    routes = dials_map(argv[1], ROUTES * sizeof *routes);
    for (size_t i = 0; i < sites_count; i++)
        sites[i] = (struct pollfd){(int)option_number("FD", argv[i + 2], 1e6), POLLIN, 0};
    for (size_t i = 0; i < ROUTES; i++)
        STAILQ_INIT(&held[i]);
    for (size_t i = 0; i < HELD_MAX; i++)
        STAILQ_INSERT_HEAD(&unused, &packets[i], place);
    (void)prctl(PR_SET_TIMERSLACK, 1000UL);
    (void)prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL);
    for (;;) {
        uint64_t due_ns = pass_due(), now_ns = clock_ns();
        struct timespec wait = {.tv_nsec = due_ns > now_ns ? (long)(due_ns - now_ns) : 0};
        (void)ppoll(sites, sites_count, &wait, NULL);
        for (size_t i = 0; i < sites_count; i++)
            if (sites[i].revents != 0)
                take(i);
    }
}
