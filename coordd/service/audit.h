/* audit.h - describes requests for the audit log (docs/operate/monitoring.md). Contents, sequencers
 * and secrets are never part of an entry. */
#ifndef COORD_SERVICE_AUDIT_H
#define COORD_SERVICE_AUDIT_H

#include "coordd/service/service.h"

/* Counts and audits a request that was refused for lack of a right. `path` and `list` may be
 * empty. */
void audit_denied(struct service *sv, const char *who, const char *op, const char *path,
                  const char *list);
void audit_applied(struct service *sv, const struct state_audit *applied);
/* A follower writes so many entries of one command, such as a force of a lock with many holders. It
 * cannot spread them over several rounds, as the leader does. */
enum { AUDIT_COPIES_MAX = 100 };
/* Writes the entries of the commands that took effect, for a member that does not answer them. */
void audit_changes(struct service *sv, const struct state_output *said);
void audit_step_down(struct service *sv, const char *who, uint32_t to);
/* Writes the audit entry for an accepted Admin request. `invited` is the id of the member that it
 * invites, or 0. */
void audit_admin(struct service *sv, const char *who, const Coord__V1__Admin *request,
                 uint32_t invited);

#endif
