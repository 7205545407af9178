/* zookeeper.h - ZooKeeper's rules at the leader: the hooks that the rest of the service calls.
 *
 * README.md in this folder has the map. sv->zookeeper is NULL until a relay connects or a leader
 * has nodes to reap, and every hook then returns at once. */
#ifndef COORD_SERVICE_ZOOKEEPER_H
#define COORD_SERVICE_ZOOKEEPER_H

#include "coordd/service/service.h"

struct client_stream;

/* ---- a stream of kind REPLICA_STREAM_ZOOKEEPER ---- */

void zookeeper_message(struct service *sv, struct client_stream *s, struct slice bytes);
void zookeeper_put_redirect(struct client_stream *s, const Coord__V1__Redirect *redirect);
enum { ZOOKEEPER_REPLY_MEMBERS = 5 }; /* the field of a MemberList */
/* The answer to the oldest OpenSession of this stream. */
void zookeeper_session_opened(struct service *sv, struct client_stream *s, struct slice answer);

/* ---- any stream ---- */

void zookeeper_stream_ended(struct service *sv, struct client_stream *s);
size_t zookeeper_watches_count(const struct client_stream *s);

/* ---- a native client's command ---- */

/* Whether it has what only feature level 5 allows. */
bool zookeeper_import_is_large(const Coord__V1__ZooKeeperImport *import);
/* Gives a Delete or an import the limits of trees, if it needs them. */
void zookeeper_stamp(const struct service *sv, Coord__V1__Command *command);

/* ---- an entry ---- */

/* For state_output.zookeeper.before_write. */
void zookeeper_before_write(void *service, const Coord__V1__ZooKeeperWrite *write);
/* Sends the events and results of sv->delivery. False: the budget did not suffice. */
bool zookeeper_deliver(struct service *sv);
void zookeeper_audit_write(struct service *sv, const struct state_audit *applied);
/* It has ended, or is being ended by force. */
void zookeeper_session_lost(struct service *sv, uint64_t session);

/* ---- a new leader ---- */

/* How long it waits for the client of such a session, whatever was handed over. */
uint32_t zookeeper_return_ms(uint32_t timeout_ms);

/* ---- a step ---- */

/* At the leader: answers and orders what can be, and reaps. */
void zookeeper_serve(struct service *sv);
/* Moves the connections' output to their streams. */
void zookeeper_flush(struct service *sv);
int64_t zookeeper_wake_at(const struct service *sv);
/* After all streams have ended. */
void zookeeper_release(struct service *sv);

#endif
