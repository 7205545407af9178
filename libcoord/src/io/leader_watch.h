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

struct lookout {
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

void lookout_init(struct coord_client *c);
/* Before the client's connections close. */
void lookout_close(struct lookout *l);
void lookout_release(struct lookout *l);

/* A session begins to look out while it waits for this server, which may be NULL. */
void lookout_join(struct lookout *l, struct conn *awaited);
void lookout_leave(struct lookout *l);
/* A session has attached to this leader. */
void lookout_attached(struct lookout *l, uint64_t term, struct conn *leader);
/* The last known term, or 0. Its leader's address is valid until the client closes. */
uint64_t lookout_term(struct lookout *l, const char **ret_address);

#endif
