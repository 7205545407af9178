/* address.c - see address.h. */
#define _GNU_SOURCE
#include "coordd/daemon/address.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>

#include "libcoord/base/check.h"

void address_target(const struct address *a, char *out, size_t out_bytes)
{
    CHECK(a->kind != ADDRESS_NAME && out_bytes >= ADDRESS_TARGET_BYTES_MAX);
    size_t length = (size_t)snprintf(out, out_bytes, a->kind == ADDRESS_IPV6 ? "ipv6:" : "ipv4:");
    address_format(a, out + length, out_bytes - length);
}

int address_resolve(const struct address *a, struct addrinfo **ret)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    char port[ADDRESS_PORT_DIGITS_MAX + 1];
    (void)snprintf(port, sizeof port, "%u", a->port);
    return getaddrinfo(a->host, port, &hints, ret);
}

struct address address_of_socket(const struct sockaddr *from)
{
    struct address a = {.kind = from->sa_family == AF_INET ? ADDRESS_IPV4 : ADDRESS_IPV6};
    if (a.kind == ADDRESS_IPV4) {
        const struct sockaddr_in *v4 = (const void *)from;
        (void)inet_ntop(AF_INET, &v4->sin_addr, a.host, sizeof a.host);
        a.port = ntohs(v4->sin_port);
    } else {
        const struct sockaddr_in6 *v6 = (const void *)from;
        (void)inet_ntop(AF_INET6, &v6->sin6_addr, a.host, sizeof a.host);
        a.port = ntohs(v6->sin6_port);
    }
    return a;
}
