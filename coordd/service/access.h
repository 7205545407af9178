/* access.h - applies the access lists to reads, watches, and requests about the cell. They are
 * judged when they are served, by this server's state and the principal of their stream.
 * The state judges writes (command_authorize.c). */
#ifndef COORD_SERVICE_ACCESS_H
#define COORD_SERVICE_ACCESS_H

#include "coordd/service/inner.h"
#include "coordd/state/acl.h"

/* Returns true if the stream's principal lacks the right `needed` at `path`. It then answers the
 * request with PERMISSION, and audits it as `op`. A cell without lists denies nothing. A malformed
 * path is not denied either; the caller refuses it. */
bool access_denies(struct service *sv, struct client_stream *s, uint64_t seq, const char *op,
                   const char *path, enum acl_right needed);
/* Returns true, and answers with PERMISSION, if the stream's principal may not make this read. A
 * listing that passes must still leave out what the principal may not read. */
bool access_denies_read(struct service *sv, struct client_stream *s, uint64_t seq,
                        const Coord__V1__Read *read);
/* Returns true, and ends the stream with PERMISSION, if acl_may_attach does not let its principal
 * attach the session. */
bool access_denies_session(struct service *sv, struct client_stream *s, uint64_t session);
/* True if `principal` may learn that `other` is a client of the cell. */
bool access_shows_principal(const struct service *sv, const char *principal, const char *other);

/* Answers a GetAcl request (acl_answer.c). */
void acl_answer(struct service *sv, struct client_stream *s, uint64_t seq,
                const Coord__V1__GetAcl *asked);

#endif
