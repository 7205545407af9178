/* address.h - converts addresses for the resolver, for sockets and for gRPC. */
#ifndef COORD_DAEMON_ADDRESS_H
#define COORD_DAEMON_ADDRESS_H

#include "libcoord/base/address.h"

struct addrinfo;
struct sockaddr;
/* Calls getaddrinfo, which may block, and returns its result. */
int address_resolve(const struct address *a, struct addrinfo **ret);
/* The family is AF_INET or AF_INET6. */
struct address address_of_socket(const struct sockaddr *from);

/* gRPC's target for an IP address: ipv4:... or ipv6:[...]. Names must be resolved first. */
void address_target(const struct address *a, char *out, size_t out_bytes);

#endif
