/* address.c - see address.h.
 *
 * A UNIX socket halves the latency to a server on the same machine. The abstract
 * one belongs to the same network namespace as the loopback port beside it, so
 * it cannot be reached where the port could not. */
#define _GNU_SOURCE
#include "libcoord/src/io/address.h"

#include <arpa/inet.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "libcoord/base/address.h"
#include "libcoord/base/endpoints.h"
#include "libcoord/src/io/reason.h"

/* A path ends with a NUL, and an abstract name begins with one. */
static bool unix_address(const char *name, bool abstract, struct socket_address *ret)
{
    size_t length = strlen(name);
    if (length == 0 || length >= sizeof ret->as.un.sun_path)
        return false;
    ret->as.un = (struct sockaddr_un){.sun_family = AF_UNIX};
    memcpy(ret->as.un.sun_path + abstract, name, length);
    ret->length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length + 1);
    return true;
}

/* As in a URI, %20 stands for a space. */
static bool parse_unix(const char *text, struct endpoint *ret)
{
    char name[DETAIL_BYTES];
    bool abstract = strncmp(text, "unix-abstract:", strlen("unix-abstract:")) == 0;
    if (!abstract && strncmp(text, "unix:", strlen("unix:")) != 0)
        return false;
    for (const char *at = text; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            return false;
    percent_decode(slice_of_string(strchr(text, ':') + 1), name);
    return unix_address(name, abstract, &ret->literal);
}

static bool parse_host(const char *text, struct endpoint *ret)
{
    struct address a;
    struct socket_address *ip = &ret->literal;
    char local[ADDRESS_LOCAL_BYTES_MAX];
    if (!address_parse(text, &a))
        return false;
    if (a.kind == ADDRESS_IPV6) {
        ip->as.v6 = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(a.port)};
        ip->length = sizeof ip->as.v6;
        (void)inet_pton(AF_INET6, a.host, &ip->as.v6.sin6_addr);
    } else if (a.kind == ADDRESS_IPV4) {
        ip->as.v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(a.port)};
        ip->length = sizeof ip->as.v4;
        (void)inet_pton(AF_INET, a.host, &ip->as.v4.sin_addr);
    }
    ret->is_name = a.kind == ADDRESS_NAME;
    if (!address_is_wildcard(&a) && address_local_name(&a, local))
        (void)unix_address(local, true, &ret->local);
    return true;
}

bool address_parse_endpoint(const char *text, struct endpoint *ret)
{
    struct endpoint e = {0};
    if (strlen(text) > CLIENT_SESSION_ADDRESS_BYTES_MAX ||
        !(parse_unix(text, &e) || parse_host(text, &e)))
        return false;
    *ret = e;
    return true;
}

bool address_list_add(struct address_list *l, const char *text)
{
    for (uint32_t i = 0; i < l->count; i++)
        if (strcmp(l->list[i], text) == 0)
            return true;
    if (l->count == CLIENT_SESSION_ADDRESSES_MAX)
        return false;
    (void)snprintf(l->list[l->count++], sizeof l->list[0], "%s", text);
    return true;
}

_Static_assert(CLIENT_SESSION_ADDRESS_BYTES_MAX == 255 && CLIENT_SESSION_ENDPOINTS_MAX == 16,
               "the messages below name these limits");

const char *address_list_parse(const char *text, struct address_list *ret)
{
    struct address_list list = {.count = 0};
    for (size_t length; (length = endpoints_next(&text)) > 0; text += length) {
        char one[CLIENT_SESSION_ADDRESS_BYTES_MAX + 1];
        struct endpoint ignored;
        if (length >= sizeof one)
            return "an endpoint is longer than 255 bytes";
        memcpy(one, text, length);
        one[length] = '\0';
        if (!address_parse_endpoint(one, &ignored))
            return "one is not host:port";
        if (!address_list_add(&list, one) || list.count > CLIENT_SESSION_ENDPOINTS_MAX)
            return "too many endpoints; the limit is 16";
    }
    if (list.count == 0)
        return "the list is empty";
    *ret = list;
    return NULL;
}
