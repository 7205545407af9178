/* read_stream.h - carries a client's stale reads on the stream that search/reader.h chooses.
 *
 * A read that the stream cannot answer is handed back, and its caller asks in another way. */
#ifndef LIBCOORD_READ_STREAM_H
#define LIBCOORD_READ_STREAM_H

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/arena.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/list.h"
#include "libcoord/src/io/timer.h"

struct channel;
struct conn;
struct coord_client;

/* Guarded by client.search_mutex, except for the timer and the arena. */
struct read_stream {
    struct conn *server;  /* the server that has got the reads in `sent` */
    struct list sent;     /* unanswered reads (struct sent_read), by rising number */
    struct list returned; /* reads whose stream has ended; the timer ends their waits */
    uint64_t last_seq;
    /* The latest read that timed out or was cancelled, until it is answered; else 0. Meanwhile no
     * read is sent. On a slow line, unwanted answers would otherwise pile up ahead of KeepAlives.
     */
    uint64_t unwanted_seq;
    struct buffer request;
    struct timer timer;
    struct arena arena; /* of the polling thread or its guest */
};

enum read_fate {
    READ_UNSERVED, /* the stream cannot answer it */
    READ_AGAIN,    /* the stream can take it now, or the client has moved to a better server */
    READ_OVERDUE,
    READ_ANSWERED,
};

/* One read. The caller sets began_ns and deadline_ns, and zeroes the rest. */
struct sent_read {
    struct list link;
    uint64_t seq;
    int64_t began_ns, deadline_ns; /* of its call */
    int64_t sent_ns;
    bool is_held; /* it was not sent, because of unwanted_seq */
    enum read_fate fate;
    const Coord__V1__Answer *answer; /* with READ_ANSWERED; borrowed during stream_reads_finish */
};

void read_stream_init(struct coord_client *client);
/* Lets go of all reads. Call it after search_close, when all calls are cancelled. */
void read_stream_close(struct coord_client *client);
void read_stream_release(struct coord_client *client);

/* Sends the packed Read, or returns false if the stream cannot take it. `r` is borrowed until it is
 * passed to stream_reads_finish (api/group.h). Unless ret_borrowed is NULL, a lone read sets it as
 * stream_borrow does. */
bool read_stream_send(struct coord_client *client, struct sent_read *r, struct slice read,
                      struct channel **ret_borrowed);

/* Returns the round trip to the stream's server, as far as it is known. */
int64_t read_stream_trip_ns(struct coord_client *client);

/* Makes a read that has not been passed to stream_reads_finish overdue now. */
void read_stream_give_up(struct coord_client *client, struct sent_read *r);

/* The next three carry out the search's orders for ERRAND_READS, within its step. */
void read_stream_open(struct conn *c);
void read_stream_nudge(struct conn *c, bool wants_echo);
void read_stream_dropped(struct conn *c);

#endif
