/* listen.c - see listen.h. */
#define _GNU_SOURCE
#include "coordd/rpc/listen.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "coordd/rpc/address.h"

enum {
    /* What is sent and not acknowledged for so long ends a connection, as its pings do. */
    UNACKNOWLEDGED_MS_MAX = 10000,
};

/* Connections have these options from the socket on which they came. */
static bool prepare(int fd, int family)
{
    const int yes = 1, no = 0;
    const unsigned unacknowledged_ms = UNACKNOWLEDGED_MS_MAX;
    return setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
           setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) == 0 &&
           setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms,
                      sizeof unacknowledged_ms) == 0 &&
           (family != AF_INET6 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no) == 0);
}

/* 0, or errno. */
static int add(struct listeners *l, const struct sockaddr *to, socklen_t length)
{
    if (l->count == LISTENERS_MAX)
        return ENOBUFS;
    int fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    if ((to->sa_family == AF_UNIX || prepare(fd, to->sa_family)) && bind(fd, to, length) == 0 &&
        listen(fd, SOMAXCONN) == 0) {
        l->fds[l->count++] = fd;
        return 0;
    }
    int error = errno;
    (void)close(fd);
    return error;
}

static enum rpc_result explain(const char *text, int error, char *why)
{
    bool taken = error == EADDRINUSE;
    (void)snprintf(why, RPC_WHY_BYTES, "cannot listen on %s: %s", text,
                   taken ? "the port is taken by another process" : strerror(error));
    return taken ? RPC_ADDRESS_TAKEN : RPC_ADDRESS_FAILED;
}

static bool is_wildcard(const struct address *a)
{
    struct in_addr v4;
    struct in6_addr v6;
    return (a->kind == ADDRESS_IPV4 && inet_pton(AF_INET, a->host, &v4) == 1 &&
            v4.s_addr == INADDR_ANY) ||
           (a->kind == ADDRESS_IPV6 && inet_pton(AF_INET6, a->host, &v6) == 1 &&
            IN6_IS_ADDR_UNSPECIFIED(&v6));
}

static int add_wildcard(struct listeners *l, uint16_t port)
{
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    int error = add(l, (const struct sockaddr *)&v6, sizeof v6);
    if (error == EAFNOSUPPORT || error == EADDRNOTAVAIL) /* a machine without IPv6 */
        error = add(l, (const struct sockaddr *)&v4, sizeof v4);
    return error;
}

/* Many a machine without IPv6 has ::1 in its /etc/hosts. */
static bool may_be_left_out(int error)
{
    return error == EAFNOSUPPORT || error == EADDRNOTAVAIL;
}

/* The resolver returns an address once for each line of /etc/hosts that has the name. */
static bool is_duplicate(const struct addrinfo *first, const struct addrinfo *a)
{
    for (const struct addrinfo *at = first; at != a; at = at->ai_next) {
        if (at->ai_addrlen == a->ai_addrlen && memcmp(at->ai_addr, a->ai_addr, a->ai_addrlen) == 0)
            return true;
    }
    return false;
}

static enum rpc_result add_all(struct listeners *l, const char *text, const struct address *a,
                               char *why)
{
    char port[8];
    (void)snprintf(port, sizeof port, "%u", a->port);
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int failure = getaddrinfo(a->host, port, &hints, &found);
    if (failure != 0) {
        (void)snprintf(why, RPC_WHY_BYTES, "cannot listen on %s: %s", text, gai_strerror(failure));
        return RPC_ADDRESS_FAILED;
    }
    int error = 0, left_out = 0;
    for (const struct addrinfo *at = found; at != NULL && error == 0; at = at->ai_next) {
        if (is_duplicate(found, at))
            continue;
        error = add(l, at->ai_addr, at->ai_addrlen);
        if (may_be_left_out(error)) {
            left_out = error;
            error = 0;
        }
    }
    freeaddrinfo(found);
    if (error == 0 && l->count == 0)
        error = left_out;
    return error == 0 ? RPC_OK : explain(text, error, why);
}

static enum rpc_result add_local(struct listeners *l, const struct address *a, char *why)
{
    char name[ADDRESS_LOCAL_BYTES_MAX];
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    if (!address_local_name(a, name))
        return RPC_OK;
    memcpy(to.sun_path + 1, name, strlen(name));
    int error = add(l, (const struct sockaddr *)&to,
                    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + strlen(name)));
    if (error == 0)
        return RPC_OK;
    /* Going on would send local clients to somebody else's server. */
    (void)snprintf(why, RPC_WHY_BYTES, "cannot listen on the abstract UNIX socket %s: %s", name,
                   error == EADDRINUSE ? "it is taken by another process" : strerror(error));
    return error == EADDRINUSE ? RPC_ADDRESS_TAKEN : RPC_ADDRESS_FAILED;
}

enum rpc_result listeners_open(const char *text, struct listeners *ret, char *why)
{
    struct address a;
    struct listeners l = {.count = 0};
    enum rpc_result result = RPC_OK;
    if (!address_parse(text, &a)) {
        (void)snprintf(why, RPC_WHY_BYTES, "not an address: %s (wanted host:port)", text);
        return RPC_ADDRESS_INVALID;
    }
    l.port = a.port;
    if (is_wildcard(&a)) {
        int error = add_wildcard(&l, a.port);
        if (error != 0)
            result = explain(text, error, why);
    } else {
        result = add_all(&l, text, &a, why);
    }
    if (result == RPC_OK)
        result = add_local(&l, &a, why);
    if (result == RPC_OK)
        *ret = l;
    else
        listeners_close(&l);
    return result;
}

void listeners_close(struct listeners *l)
{
    while (l->count > 0)
        (void)close(l->fds[--l->count]);
}
