/* listen.c - see listen.h. */
#define _GNU_SOURCE
#include "coordd/daemon/listen.h"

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

#include "coordd/daemon/address.h"

enum {
    /* The default for how long sent data may stay unacknowledged before a TCP connection ends. It
     * equals the timeout of a ping to a client (rpc/args.c). */
    UNACKNOWLEDGED_MS_MAX = 10000,
};

/* Sets the options of a listening socket. Accepted connections inherit them. */
static bool prepare(int fd, int family, bool absent)
{
    const int yes = 1, no = 0;
    const unsigned unacknowledged_ms = UNACKNOWLEDGED_MS_MAX;
    return setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
           setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) == 0 &&
           setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms,
                      sizeof unacknowledged_ms) == 0 &&
           (!absent || setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes) == 0) &&
           (family != AF_INET6 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no) == 0);
}

static void record_address(struct rpc_addresses *all, const struct sockaddr *to, bool absent)
{
    struct address a = address_of_socket(to);
    char *list = absent ? all->absent : all->bound;
    size_t length = strlen(list);
    all->is_beyond_loopback |= address_is_beyond_loopback(&a);
    if (length > 0 && length + 1 < RPC_ADDRESSES_BYTES)
        list[length++] = ',';
    address_format(&a, list + length, RPC_ADDRESSES_BYTES - length);
}

/* Listens on one address. Returns 0 or an errno. With `absent` it binds although no interface has
 * the address yet. */
static int add(struct listeners *l, const struct sockaddr *to, socklen_t length, bool absent)
{
    if (l->count == LISTENERS_MAX)
        return ENOBUFS;
    int fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    if ((to->sa_family == AF_UNIX || prepare(fd, to->sa_family, absent)) &&
        bind(fd, to, length) == 0 && listen(fd, SOMAXCONN) == 0) {
        l->fds[l->count++] = fd;
        if (to->sa_family != AF_UNIX)
            record_address(&l->addresses, to, absent);
        return 0;
    }
    int error = errno;
    (void)close(fd);
    return error;
}

static enum rpc_result explain(const char *text, int error, char *why)
{
    if (error == EADDRNOTAVAIL) {
        (void)snprintf(why, RPC_WHY_BYTES,
                       "cannot listen on %s: no interface of this machine has the address; "
                       "wait until the network is up, or set --listen",
                       text);
        return RPC_ADDRESS_ABSENT;
    }
    bool taken = error == EADDRINUSE;
    (void)snprintf(why, RPC_WHY_BYTES, "cannot listen on %s: %s", text,
                   taken ? "the port is taken by another process" : strerror(error));
    return taken ? RPC_ADDRESS_TAKEN : RPC_ADDRESS_FAILED;
}

static int add_wildcard(struct listeners *l, uint16_t port)
{
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    int error = add(l, (const struct sockaddr *)&v6, sizeof v6, false);
    if (error == EAFNOSUPPORT || error == EADDRNOTAVAIL) /* a machine without IPv6 */
        error = add(l, (const struct sockaddr *)&v4, sizeof v4, false);
    return error;
}

/* Returns whether an earlier entry has the same address. /etc/hosts may list an address twice. */
static bool is_duplicate(const struct addrinfo *first, const struct addrinfo *one)
{
    for (const struct addrinfo *at = first; at != one; at = at->ai_next)
        if (at->ai_addrlen == one->ai_addrlen &&
            memcmp(at->ai_addr, one->ai_addr, at->ai_addrlen) == 0)
            return true;
    return false;
}

/* Listens on each address of a name. Returns 0 or an errno. At boot the addresses appear one by
 * one, so the absent ones are bound in advance, provided that at least one is present. */
static int add_each(struct listeners *l, const struct addrinfo *found)
{
    l->addresses.loopback_only = true;
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        if (is_duplicate(found, at))
            continue;
        struct address a = address_of_socket(at->ai_addr);
        int error = add(l, at->ai_addr, at->ai_addrlen, false);
        if (error == EAFNOSUPPORT || (error == EADDRNOTAVAIL && address_is_loopback(&a)))
            continue; /* machines without IPv6 still have ::1 in /etc/hosts */
        if (error == EADDRNOTAVAIL)
            error = add(l, at->ai_addr, at->ai_addrlen, true);
        if (error != 0)
            return error;
        l->addresses.loopback_only &= address_is_loopback(&a);
    }
    return l->addresses.bound[0] == '\0' ? EADDRNOTAVAIL : 0;
}

static enum rpc_result add_all(struct listeners *l, const char *text, const struct address *a,
                               char *why)
{
    struct addrinfo *found = NULL;
    int failure = address_resolve(a, &found);
    if (failure != 0) {
        (void)snprintf(why, RPC_WHY_BYTES, "cannot listen on %s: cannot resolve the name: %s", text,
                       gai_strerror(failure));
        return RPC_ADDRESS_ABSENT;
    }
    int error = add_each(l, found);
    freeaddrinfo(found);
    l->addresses.loopback_only &= !address_is_loopback(a);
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
                    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + strlen(name)), false);
    if (error == 0)
        return RPC_OK;
    /* This is fatal, because local clients would otherwise reach somebody else's server. */
    (void)snprintf(why, RPC_WHY_BYTES, "cannot listen on the abstract UNIX socket %s: %s", name,
                   error == EADDRINUSE ? "it is taken by another process" : strerror(error));
    return error == EADDRINUSE ? RPC_ADDRESS_TAKEN : RPC_ADDRESS_FAILED;
}

static enum rpc_result open_all(const char *text, bool with_local, struct listeners *ret, char *why)
{
    struct address a;
    struct listeners l = {.count = 0};
    enum rpc_result result = RPC_OK;
    if (!address_parse(text, &a)) {
        (void)snprintf(why, RPC_WHY_BYTES, "invalid address: %s (expected host:port)", text);
        return RPC_ADDRESS_INVALID;
    }
    l.port = a.port;
    if (address_is_wildcard(&a)) {
        int error = add_wildcard(&l, a.port);
        if (error != 0)
            result = explain(text, error, why);
    } else {
        result = add_all(&l, text, &a, why);
    }
    if (result == RPC_OK && with_local)
        result = add_local(&l, &a, why);
    if (result == RPC_OK)
        *ret = l;
    else
        listeners_close(&l);
    return result;
}

enum rpc_result listeners_open(const char *text, struct listeners *ret, char *why)
{
    return open_all(text, true, ret, why);
}

enum rpc_result listeners_open_tcp(const char *text, struct listeners *ret, char *why)
{
    return open_all(text, false, ret, why);
}

void listeners_close(struct listeners *l)
{
    while (l->count > 0)
        (void)close(l->fds[--l->count]);
}
