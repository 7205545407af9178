/* leader_watch.h - a client's streams to followers, on which it learns of the next leader.
 *
 * They stand while any session watches for a leader (session/session_leader_watch.c). All sessions
 * of the client get the news with their next TIME. Any thread may call these functions, also under
 * session.mutex; only the polling thread opens a stream. */
#ifndef LIBCOORD_LEADER_WATCH_H
#define LIBCOORD_LEADER_WATCH_H

#include <stdbool.h>

#include "libcoord/src/io/timer.h"

struct coord_client;

/* A cell of five survives the loss of its leader and one follower, so two are asked. */
enum { LEADER_WATCH_POSTS = 2 };

struct leader_watch_post {
    struct stream *stream;   /* owned, or NULL */
    struct conn *follower;   /* of `stream`; borrowed */
    uint64_t after_term;     /* of its request */
    uint32_t failures_count; /* streams in a row that ended soon, and without news */
    int64_t since_ns;        /* when the last stream began or failed */
};

struct leader_watch {
    pthread_mutex_t mutex;
    struct timer timer;
    bool closed;
    uint32_t sessions_count; /* that look out */
    int64_t wanted_until_ns; /* if there are none */
    uint64_t term;           /* 0: unknown */
    /* The servers are borrowed from the client, and may be NULL. */
    struct conn *leader;  /* of that term */
    struct conn *awaited; /* by the session that began to look out last */
    uint32_t turn;        /* in the client's endpoints */
    struct leader_watch_post posts[LEADER_WATCH_POSTS];
};

void leader_watch_init(struct coord_client *c);
/* Before the client's connections close. */
void leader_watch_close(struct leader_watch *l);
void leader_watch_release(struct leader_watch *l);

/* A session begins to look out while it waits for this server, which may be NULL. */
void leader_watch_join(struct leader_watch *l, struct conn *awaited);
void leader_watch_leave(struct leader_watch *l);
/* A session has attached to this leader. */
void leader_watch_attached(struct leader_watch *l, uint64_t term, struct conn *leader);
/* The last known term, or 0. Its leader's address is valid until the client closes. */
uint64_t leader_watch_term(struct leader_watch *l, const char **ret_address);

#endif
