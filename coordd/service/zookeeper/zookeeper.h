/* zookeeper.h - ZooKeeper's rules at the leader: the hooks that the rest of the service calls.
 *
 * README.md in this folder has the map. sv->zookeeper is NULL until a relay connects or a leader's
 * state has a tree. The hooks accept that. */
#ifndef COORD_SERVICE_ZOOKEEPER_H
#define COORD_SERVICE_ZOOKEEPER_H

#include "coordd/service/service.h"

struct client_stream;

/* ---- a stream of kind REPLICA_STREAM_ZOOKEEPER ---- */

void zookeeper_message(struct service *sv, struct client_stream *s, struct slice bytes);
void zookeeper_put_redirect(struct client_stream *s, const Coord__V1__Redirect *redirect);
enum { ZOOKEEPER_REPLY_MEMBERS = 5 }; /* the number of the reply's MemberList field */
/* Passes the answer to the stream's oldest OpenSession to the connection that asked for it. */
void zookeeper_session_opened(struct service *sv, struct client_stream *s, struct slice answer);

/* ---- any stream ---- */

void zookeeper_stream_ended(struct service *sv, struct client_stream *s);
size_t zookeeper_watches_count(const struct client_stream *s);

/* ---- a native client's command ---- */

/* Sets command->level to ZK_LARGE_LEVEL for an import that needs that level. It does so for the
 * Delete of a long path in a tree too, if the cell has the level. Pass no other command. */
void zookeeper_stamp(const struct service *sv, Coord__V1__Command *command);

/* ---- an entry ---- */

/* Builds the replies to the reads that `write` has overtaken, just before it is applied. It is the
 * hook state_output.zookeeper.before_write. */
void zookeeper_before_write(void *service, const Coord__V1__ZooKeeperWrite *write);
/* Sends the events and results of sv->delivery to ZooKeeper clients. Returns false if the budget
 * ran out first. */
bool zookeeper_deliver(struct service *sv);
void zookeeper_audit_write(struct service *sv, const struct state_audit *applied);
/* Closes the ZooKeeper connection, if any, of a session that has ended or is being killed. */
void zookeeper_session_lost(struct service *sv, uint64_t session);

/* ---- a new leader ---- */

/* Returns how long a new leader waits for the client of a ZooKeeper session with this timeout,
 * whatever time was handed over. */
uint32_t zookeeper_return_ms(uint32_t timeout_ms);

/* ---- a step ---- */

/* Answers the reads and queues the writes that are ready, and proposes to delete due container and
 * TTL nodes. In a Paxos cell, only the leader calls it. */
void zookeeper_serve(struct service *sv);
/* Moves the connections' output to their streams. */
void zookeeper_flush(struct service *sv);
int64_t zookeeper_wake_at(const struct service *sv);
/* Frees sv->zookeeper. Call it after all streams have ended. */
void zookeeper_release(struct service *sv);

#endif
