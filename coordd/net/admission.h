/* admission.h - decides who is at the other end of a connection, and whether it is served.
 *
 * A principal gets only a share (tally.h) of a server's connections and calls. Exempt are members
 * on the UNIX socket, members' certificates unless the cell is Byzantine, and `anonymous` at a
 * server without TLS, where it stands for everybody. */
#ifndef COORD_NET_ADMISSION_H
#define COORD_NET_ADMISSION_H

#include "coordd/net/rejection.h"
#include "coordd/net/shim/connection.h"
#include "coordd/net/tls.h"
#include "libcoord/base/reasons.h"

#define ADMISSION_WANTS_TLS "this cell wants TLS: set COORD_TLS"

enum {
    /* The file descriptors that are kept from clients, because members, files and tools need some.
     * With a low limit, a quarter of the limit is kept instead. */
    ADMISSION_KEPT_FILES = 256,
    /* For each cell that the process may have, members get this many connections beyond
     * `connections_max`, in one common pool. Further ones count as clients. */
    ADMISSION_RESERVED_MAX = 64,
};

struct admission {
    struct tls *tls; /* borrowed; NULL: off */
    uint32_t self;
    bool local_users;
    uint32_t further_cells;   /* how many cells the process may have besides the first */
    uint32_t connections_max; /* 0: no limit */
    uint64_t (*quota)(void *context, const char *principal); /* on connections; may be NULL */
    void *quota_context;
    struct connection_counts *counts; /* borrowed; NULL: connections are not counted */
};

/* The connections that may use a descriptor: all, only those of members, or none. */
enum zone { ZONE_ALL, ZONE_MEMBERS, ZONE_NONE };
enum zone admission_zone(int fd);
/* Returns a number above every descriptor that a connection may have. */
int admission_descriptors_end(void);

struct verdict {
    enum { VERDICT_ADMITTED, VERDICT_UNAUTHENTICATED, VERDICT_FULL, VERDICT_NO_FILES } kind;
    char who[TLS_NAME_BYTES];
    char text[REJECTION_TEXT_BYTES_MAX + 1]; /* if unauthenticated or full */
    enum reason reason;                      /* goes with `text` */
};

/* Decides whether to admit a connection that has sent the preface, or finished its handshake on
 * `socket`. An admitted connection is registered in connection.h, which takes `socket` over. */
struct verdict admission_decide(const struct admission *a, int fd, bool local,
                                struct tls_socket *socket);

/* Copies the dates of the peer's certificate, which is the first of `chain`. Accepts NULL. */
void admission_note_dates(struct connection *c, const STACK_OF(X509) * chain);

/* Decides whether to admit a client whose calls another member forwards over `carrier`. `chain` may
 * be NULL. */
struct verdict admission_decide_forwarded(const struct admission *a,
                                          const struct connection *carrier,
                                          const STACK_OF(X509) * chain, bool *ret_has_share);

/* Returns whether the clients use more than `eighths`/8 of `connections_max`, or of their
 * descriptors. It assumes that all descriptors below `fd` are in use. */
bool admission_exceeds_part(const struct admission *a, int fd, uint32_t eighths);
/* Returns whether a principal uses more than `eighths`/8 of its connection quota. */
bool admission_exceeds_part_of_quota(const struct admission *a, const char *principal,
                                     uint32_t eighths);
/* Returns the lowest free descriptor, or the limit if none is free. */
int admission_free_descriptor(void);

/* Returns whether this connection may carry the link of the member in seat `id`. */
bool admission_allows_link(const struct admission *a, const struct connection *c, uint32_t id,
                           char *why, size_t why_bytes);
/* Returns whether this connection may carry a call with this :authority. If only `tls = allow`
 * permits that, the connection counts as plain from now on. */
bool admission_allows_call(const struct admission *a, const struct connection *c,
                           struct slice authority);

enum call_pool { CALLS_STREAMS, CALLS_HEALTH, CALLS_FORWARDED };
/* Counts a call in the tallies. Returns false if its principal's share leaves it none of the
 * `free_count` places. */
bool admission_begin_call(struct avl *calls, const struct connection *c, enum call_pool pool,
                          uint32_t free_count);
void admission_end_call(struct avl *calls, const char *principal, enum call_pool pool);

#endif
