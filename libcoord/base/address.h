/* address.h - parses and compares host:port, without resolving it.
 *
 * [::1]:7400, 127.0.0.1:7400, name:7400. */
#ifndef COORD_BASE_ADDRESS_H
#define COORD_BASE_ADDRESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    ADDRESS_HOST_BYTES_MAX = 255,
    ADDRESS_PORT_DIGITS_MAX = 5,
    /* Scheme and slashes in front of host and port. */
    ADDRESS_TARGET_BYTES_MAX = ADDRESS_HOST_BYTES_MAX + 32,
    ADDRESS_LOCAL_BYTES_MAX = 64,
};

enum address_kind {
    ADDRESS_IPV4,
    ADDRESS_IPV6,
    ADDRESS_NAME,
};

struct address {
    enum address_kind kind;
    char host[ADDRESS_HOST_BYTES_MAX + 1]; /* without brackets */
    uint16_t port;                         /* never 0 */
};

/* False, *ret untouched, unless `text` is host:port in one of the forms above. */
bool address_parse(const char *text, struct address *ret);

/* The reverse of address_parse. */
void address_format(const struct address *a, char *out, size_t out_bytes);

/* A host that is neither an IP address nor a possible name, such as 10.0.0.256 or a..b.
 * address_parse accepts it, because an existing data directory may contain it. */
bool address_is_mistyped(const struct address *a);

/* 0.0.0.0 or [::]. */
bool address_is_wildcard(const struct address *a);
/* In 127.0.0.0/8, or [::1], or localhost. */
bool address_is_loopback(const struct address *a);
/* Whether other machines may reach a socket at the address. They cannot reach ::ffff:127.0.0.1. */
bool address_is_beyond_loopback(const struct address *a);

/* Whether two spellings can mean the same server, without resolving: case and the form of an IPv6
 * address do not matter, localhost is 127.0.0.1, and a wildcard matches any host. */
bool address_matches(const struct address *a, const struct address *b);

/* The name of the abstract UNIX socket beside it, coord-<IP address>-<port>; false if
 * loopback does not reach it: it is in 127.0.0.0/8, ::1, localhost (which is 127.0.0.1
 * here), or a wildcard (which has the name of the first of its family). */
bool address_local_name(const struct address *a, char out[ADDRESS_LOCAL_BYTES_MAX]);

#endif
