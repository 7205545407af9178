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
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "libcoord/base/endpoints.h"
#include "libcoord/src/io/reason.h"

enum { PORT_DIGITS_MAX = 5 };

static bool port_sound(const char *text)
{
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > PORT_DIGITS_MAX || text[digits] != '\0')
        return false;
    unsigned long port = strtoul(text, NULL, 10);
    return port > 0 && port <= UINT16_MAX;
}

static bool name_sound(const char *host)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789-._";
    return host[0] != '\0' && host[strspn(host, letters)] == '\0';
}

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
static bool parse_unix(const char *text, struct address *ret)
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

/* ret_local: the address, if it is this machine's own. */
static bool parse_host(const char *host, uint16_t port, struct address *ret,
                       char ret_local[INET6_ADDRSTRLEN])
{
    struct in_addr v4;
    struct in6_addr v6;
    size_t length = strlen(host);
    if (length >= 2 && host[0] == '[' && host[length - 1] == ']') {
        char inner[INET6_ADDRSTRLEN];
        if (length - 2 >= sizeof inner)
            return false;
        memcpy(inner, host + 1, length - 2);
        inner[length - 2] = '\0';
        if (inet_pton(AF_INET6, inner, &v6) != 1)
            return false;
        if (IN6_IS_ADDR_LOOPBACK(&v6))
            (void)inet_ntop(AF_INET6, &v6, ret_local, INET6_ADDRSTRLEN);
        ret->literal.as.v6 = (struct sockaddr_in6){
            .sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = v6};
        ret->literal.length = sizeof ret->literal.as.v6;
    } else if (inet_pton(AF_INET, host, &v4) == 1) {
        if (ntohl(v4.s_addr) >> 24 == 127)
            (void)inet_ntop(AF_INET, &v4, ret_local, INET6_ADDRSTRLEN);
        ret->literal.as.v4 =
            (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = v4};
        ret->literal.length = sizeof ret->literal.as.v4;
    } else {
        if (!name_sound(host))
            return false;
        ret->is_name = true;
        if (strcasecmp(host, "localhost") == 0)
            (void)snprintf(ret_local, INET6_ADDRSTRLEN, "127.0.0.1");
    }
    return true;
}

bool address_parse_endpoint(const char *text, struct address *ret)
{
    struct address a = {0};
    if (strlen(text) > CLIENT_SESSION_ADDRESS_BYTES_MAX)
        return false;
    if (parse_unix(text, &a)) {
        *ret = a;
        return true;
    }
    const char *colon = strrchr(text, ':');
    if (colon == NULL || !port_sound(colon + 1))
        return false;
    char host[CLIENT_SESSION_ADDRESS_BYTES_MAX + 1];
    memcpy(host, text, (size_t)(colon - text));
    host[colon - text] = '\0';
    char local[INET6_ADDRSTRLEN] = "";
    uint16_t port = (uint16_t)strtoul(colon + 1, NULL, 10);
    if (!parse_host(host, port, &a, local))
        return false;
    if (local[0] != '\0') {
        char name[sizeof a.local.as.un.sun_path];
        (void)snprintf(name, sizeof name, "coord-%s-%u", local, port);
        (void)unix_address(name, true, &a.local);
    }
    *ret = a;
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
        struct address ignored;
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
