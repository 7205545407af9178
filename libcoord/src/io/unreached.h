/* unreached.h - remembers which member the followers name as the leader, and why connections
 * failed, so that an error can tell an unreachable leader from a cell without one. */
#ifndef LIBCOORD_UNREACHED_H
#define LIBCOORD_UNREACHED_H

#include "libcoord/src/inner.h"

/* Records the leader's address as another server has named it; "" if that server knows no
 * leader. */
void unreached_note_leader(struct coord_client *client, const char *address);
/* Records that a call or stream to this server failed, and why. */
void unreached_note_failure(struct conn *c, const char *why, unsigned cause);
/* Records that a call ended as H2_UNAUTHENTICATED. Error messages prefer this reason to ordinary
 * failures. */
void unreached_note_refusal(struct conn *c, const char *why);
/* Records a refusal by a limit on connections, or of a session by another cell. */
void unreached_note_turned_away(struct conn *c, const char *why);
/* Writes the last reason from unreached_note_refusal to `ret`, or else the last one from
 * unreached_note_turned_away. Returns false if neither is recent. */
bool unreached_refusal(struct coord_client *client, char ret[DETAIL_BYTES]);
/* Records as a failure that the server answered from an earlier epoch, and writes the reason to
 * `ret`. The reason assumes that the server is in epoch 1. */
void unreached_note_outdated(struct conn *c, char ret[DETAIL_BYTES]);
/* True if a recent failure of this server is known. */
bool unreached_has_failure(const struct conn *c);
/* Writes why this server failed last, and returns the cause. The reason is NO_ANSWER if no recent
 * failure is known, or if `c` is NULL. */
unsigned unreached_last_failure(const struct conn *c, char ret[DETAIL_BYTES]);
/* Writes why no leader answered; `last_failure` may be "". */
void unreached_explain(struct coord_client *client, const char *last_failure,
                       char ret[DETAIL_BYTES]);

#endif
