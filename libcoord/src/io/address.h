/* address.h - where a server is: host:port, [v6]:port, unix:/path. */
#ifndef LIBCOORD_ADDRESS_H
#define LIBCOORD_ADDRESS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "libcoord/src/session/session.h"

struct socket_address {
    socklen_t length; /* 0: there is none */
    union {
        struct sockaddr_un un; /* the largest, so that {0} clears all */
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
        struct sockaddr any;
    } as;
};

struct endpoint {
    struct socket_address literal; /* none for a name */
    /* A server on this machine also listens on the abstract UNIX socket coord-<IP address>-<port>.
     */
    struct socket_address local;
    bool is_name; /* the host has to be resolved */
};
bool address_parse_endpoint(const char *text, struct endpoint *ret);

struct address_list {
    char list[CLIENT_SESSION_ADDRESSES_MAX][CLIENT_SESSION_ADDRESS_BYTES_MAX + 1];
    uint32_t count;
};
/* False if it is full; an address that is there already is not added again. */
bool address_list_add(struct address_list *l, const char *text);
/* Commas and white space separate endpoints. Returns NULL, or a constant error message. */
const char *address_list_parse(const char *text, struct address_list *ret);

#endif
