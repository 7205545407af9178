/* address.c - see address.h. */
#define _GNU_SOURCE
#include "libcoord/base/address.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool parse_port(const char *text, uint16_t *ret)
{
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > ADDRESS_PORT_DIGITS_MAX || text[digits] != '\0')
        return false;
    unsigned long port = strtoul(text, NULL, 10);
    if (port == 0 || port > UINT16_MAX)
        return false;
    *ret = (uint16_t)port;
    return true;
}

static bool is_name(const char *host)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    return host[0] != '\0' && host[strspn(host, letters)] == '\0';
}

bool address_parse(const char *text, struct address *ret)
{
    struct address a = {0};
    const char *colon = strrchr(text, ':');
    if (colon == NULL || !parse_port(colon + 1, &a.port))
        return false;
    const char *host = text;
    size_t length = (size_t)(colon - text);
    bool bracketed = length >= 2 && host[0] == '[' && host[length - 1] == ']';
    if (bracketed) {
        host++;
        length -= 2;
    }
    if (length == 0 || length > ADDRESS_HOST_BYTES_MAX)
        return false;
    memcpy(a.host, host, length);

    struct in_addr v4;
    struct in6_addr v6;
    if (bracketed) {
        a.kind = ADDRESS_IPV6;
        if (inet_pton(AF_INET6, a.host, &v6) != 1)
            return false;
    } else if (inet_pton(AF_INET, a.host, &v4) == 1) {
        a.kind = ADDRESS_IPV4;
    } else {
        a.kind = ADDRESS_NAME;
        if (!is_name(a.host))
            return false;
    }
    *ret = a;
    return true;
}

void address_format(const struct address *a, char *out, size_t out_bytes)
{
    (void)snprintf(out, out_bytes, a->kind == ADDRESS_IPV6 ? "[%s]:%u" : "%s:%u", a->host, a->port);
}

/* As its text is always written. */
static bool loopback_of(const struct address *a, char out[INET6_ADDRSTRLEN])
{
    struct in_addr v4;
    struct in6_addr v6;
    switch (a->kind) {
    case ADDRESS_IPV4:
        if (inet_pton(AF_INET, a->host, &v4) != 1)
            return false;
        if (v4.s_addr == INADDR_ANY)
            v4.s_addr = htonl(INADDR_LOOPBACK);
        return ntohl(v4.s_addr) >> 24 == 127 && inet_ntop(AF_INET, &v4, out, INET6_ADDRSTRLEN);
    case ADDRESS_IPV6:
        if (inet_pton(AF_INET6, a->host, &v6) != 1)
            return false;
        if (IN6_IS_ADDR_UNSPECIFIED(&v6))
            v6 = in6addr_loopback;
        return IN6_IS_ADDR_LOOPBACK(&v6) && inet_ntop(AF_INET6, &v6, out, INET6_ADDRSTRLEN);
    case ADDRESS_NAME:
        (void)snprintf(out, INET6_ADDRSTRLEN, "127.0.0.1");
        return strcasecmp(a->host, "localhost") == 0;
    }
    return false;
}

bool address_is_mistyped(const struct address *a)
{
    struct in_addr v4;
    if (a->host[strspn(a->host, "0123456789.")] == '\0' && strchr(a->host, '.') != NULL)
        return inet_aton(a->host, &v4) == 0; /* the resolver accepts short forms such as 127.1 */
    return a->host[0] == '.' || strstr(a->host, "..") != NULL;
}

bool address_is_wildcard(const struct address *a)
{
    struct in_addr v4;
    struct in6_addr v6;
    return (a->kind == ADDRESS_IPV4 && inet_pton(AF_INET, a->host, &v4) == 1 &&
            v4.s_addr == INADDR_ANY) ||
           (a->kind == ADDRESS_IPV6 && inet_pton(AF_INET6, a->host, &v6) == 1 &&
            IN6_IS_ADDR_UNSPECIFIED(&v6));
}

bool address_is_loopback(const struct address *a)
{
    char ip[INET6_ADDRSTRLEN];
    return !address_is_wildcard(a) && loopback_of(a, ip);
}

bool address_is_beyond_loopback(const struct address *a)
{
    struct in6_addr v6;
    if (a->kind == ADDRESS_IPV6 && inet_pton(AF_INET6, a->host, &v6) == 1 &&
        IN6_IS_ADDR_V4MAPPED(&v6))
        return v6.s6_addr[12] != 127;
    return !address_is_loopback(a);
}

bool address_matches(const struct address *a, const struct address *b)
{
    char ip_a[INET6_ADDRSTRLEN], ip_b[INET6_ADDRSTRLEN];
    struct in6_addr v6_a, v6_b;
    if (a->port != b->port)
        return false;
    if (address_is_wildcard(a) || address_is_wildcard(b))
        return true;
    if (loopback_of(a, ip_a) && loopback_of(b, ip_b))
        return strcmp(ip_a, ip_b) == 0;
    if (inet_pton(AF_INET6, a->host, &v6_a) == 1 && inet_pton(AF_INET6, b->host, &v6_b) == 1)
        return IN6_ARE_ADDR_EQUAL(&v6_a, &v6_b);
    return strcasecmp(a->host, b->host) == 0;
}

bool address_local_name(const struct address *a, char out[ADDRESS_LOCAL_BYTES_MAX])
{
    char ip[INET6_ADDRSTRLEN];
    if (!loopback_of(a, ip))
        return false;
    (void)snprintf(out, ADDRESS_LOCAL_BYTES_MAX, "coord-%s-%u", ip, a->port);
    return true;
}
