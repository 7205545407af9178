/* connections.c - bounds the connections without shutting out a renewal.
 *
 * At the bound, a new connection replaces the one that has been idle longest. One that is slow to
 * send or to read counts as idle. Those that last served a claim are replaced last. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tools/common/text.h"
#include "tools/gateway/gateway.h"

enum {
    CLOSING_MAX = 64,   /* replaced, but still known to libmicrohttpd */
    LINGERING_MAX = 64, /* further ones are closed at once */
    OTHER_FDS = CLOSING_MAX + LINGERING_MAX + 128,
    LINGER_MS = 2000,
    FAREWELL_BYTES = 256,
    SPARE_CONNECTIONS = 96, /* beside one for each request that may wait */
    NEWCOMERS_COUNT = 64,   /* so many of the newest connections get time to send their request */
};

struct connection {
    struct list link; /* in a list while it is idle */
    int fd;
    struct exchange *x; /* the request in progress, or NULL */
    bool is_replaced, lingers;
    struct wakeup wakeup; /* while it lingers */
    int64_t linger_end_ms;
};

static struct list claimants = {&claimants, &claimants}, others = {&others, &others};
static unsigned open_count, open_max, lingering_count;

unsigned connections_max(void)
{
    return 2 * (unsigned)gateway.claims_max + WATCHERS_MAX + CALLS_MAX + SPARE_CONNECTIONS;
}

unsigned connections_init(void)
{
    struct rlimit limit;
    CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    if (setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max}) == 0)
        limit.rlim_cur = limit.rlim_max;
    open_max = connections_max();
    if (limit.rlim_cur < open_max + OTHER_FDS) {
        unsigned fds = (unsigned)limit.rlim_cur;
        open_max = fds > 2 * OTHER_FDS ? fds - OTHER_FDS : fds / 2;
    }
    if (open_max <= gateway.claims_max)
        text_message("gateway: the limit on descriptors leaves only %u connections, and each claim "
                     "needs one",
                     open_max);
    return open_max + CLOSING_MAX;
}

int connection_fd(struct MHD_Connection *c)
{
    return MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

static struct connection *state_of(struct MHD_Connection *c)
{
    return MHD_get_connection_info(c, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

void connection_set_exchange(struct MHD_Connection *c, struct exchange *x)
{
    state_of(c)->x = x;
}

void connection_set_busy(struct MHD_Connection *c)
{
    list_remove(&state_of(c)->link);
}

void connection_set_idle(struct MHD_Connection *c, bool serves_claim)
{
    struct connection *k = state_of(c);
    list_remove(&k->link);
    if (!k->is_replaced)
        list_append(serves_claim ? &claimants : &others, &k->link);
}

void connection_linger(struct MHD_Connection *c)
{
    state_of(c)->lingers = true;
}

static void close_oldest(struct list *from)
{
    struct connection *k = container_of(from->next, struct connection, link);
    list_remove(&k->link);
    k->is_replaced = true;
    open_count--;
    (void)shutdown(k->fd, SHUT_RDWR);
}

/* HTTP clients expect 408 on an idle connection, and may repeat the request (RFC 9110, 15.5.9). */
void connections_close_idle(void)
{
    static const char body[] = "{\"error\":\"UNAVAILABLE\",\"text\":\"the gateway is stopping\"}\n";
    char farewell[FAREWELL_BYTES];
    int length =
        snprintf(farewell, sizeof(farewell),
                 "HTTP/1.1 408 Request Timeout\r\nConnection: close\r\nCoord-Resumes: true\r\n"
                 "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                 strlen(body), body);
    while (!list_empty(&others) || !list_empty(&claimants)) {
        struct list *from = list_empty(&others) ? &claimants : &others;
        const struct connection *k = container_of(from->next, struct connection, link);
        if (k->x == NULL || k->x->status == 0) /* else its answer is being sent */
            (void)send(k->fd, farewell, (size_t)length, MSG_DONTWAIT | MSG_NOSIGNAL);
        close_oldest(from);
    }
}

static void replace_one(void)
{
    const struct list *at = others.next;
    for (size_t i = 0; i < NEWCOMERS_COUNT && at != &others; i++)
        at = at->next;
    close_oldest(at != &others || list_empty(&claimants) ? &others : &claimants);
}

/* Closing a socket with unread data resets it, and the client would not see our refusal
 * (RFC 9112, 9.6). */
static void discard_input(void *context)
{
    static char sink[64 << 10];
    struct connection *k = context;
    ssize_t count = recv(k->fd, sink, sizeof(sink), MSG_DONTWAIT);
    if ((count > 0 || (count < 0 && errno == EAGAIN)) && loop_now_ms() < k->linger_end_ms) {
        wakeup_set(&k->wakeup, k->linger_end_ms);
        return;
    }
    loop_forget(k->fd);
    close(k->fd);
    lingering_count--;
    free(k);
}

static void on_closed(struct connection *k)
{
    exchange_free(k->x);
    list_remove(&k->link);
    open_count -= !k->is_replaced;
    k->fd = k->lingers && lingering_count < LINGERING_MAX ? fcntl(k->fd, F_DUPFD_CLOEXEC, 0) : -1;
    if (k->fd < 0) {
        free(k);
        return;
    }
    lingering_count++;
    k->linger_end_ms = loop_now_ms() + LINGER_MS;
    wakeup_init(&k->wakeup, discard_input, k);
    wakeup_set(&k->wakeup, k->linger_end_ms);
    loop_watch(k->fd, EPOLLIN, &k->wakeup);
}

void connections_notify(void *context, struct MHD_Connection *c, void **state,
                        enum MHD_ConnectionNotificationCode code)
{
    (void)context;
    if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
        on_closed(*state);
        return;
    }
    struct connection *k = *state = check_calloc(1, sizeof(*k));
    k->fd = connection_fd(c);
    list_init(&k->link);
    list_append(&others, &k->link);
    if (++open_count > open_max)
        replace_one();
}
