/* reader.h - which server answers a client's stale reads.
 *
 * Pure, and a part of the search: each function runs within one of its steps (search.h). The reads
 * go on one stream, to the *home*. A second stream, the *trial*, carries no reads. It times one
 * server that may be better, which then becomes the home or is left again. README.md has the rules.
 *
 * Both streams are errands of the kind ERRAND_READS. When the caller is ordered to end the home's
 * stream, the reads on it get no answer, and it must send them elsewhere. */
#ifndef LIBCOORD_SEARCH_READER_H
#define LIBCOORD_SEARCH_READER_H

#include "libcoord/src/search/search.h"

enum {
    /* The home is left if it owes an answer and sends nothing for this long, plus a round trip. */
    READER_SILENCE_MS = 250,
    /* The same in the middle of a reply, or while one waits for its turn. On a full line, TCP
     * pauses for longer than the above, and to ask another server for the same bytes would fill the
     * line further. */
    READER_PARTIAL_SILENCE_MS = 2000,
    /* The home is slow if one reply has been arriving for this long, plus the round trips of TCP's
     * slow start. The client leaves a slow home at most once in READER_SLOW_PAUSE_MS, because its
     * own line may be the cause. */
    READER_SLOW_MS = 375,
    READER_SLOW_PAUSE_MS = 60000,
    /* The home may be out of touch for this long, so that an election moves no client. */
    READER_ADRIFT_MS = 1000,
    /* Unanswered reads on the stream; reader_ask refuses more. A server defers as many. */
    READER_OWED_MAX = 4096,
    /* Unanswered reads that nobody waits for. With more, the home's stream is ended. */
    READER_UNWANTED_MAX = 8,
};

/* What one message of a server says. */
struct reader_news {
    uint32_t answers_count;
    bool has_echo;
    enum reader_touch { READER_UNSAID, READER_IN_TOUCH, READER_ADRIFT } touch;
};

/* Chooses a home without timing it, if there is none and a given server may serve. With
 * `is_brief` it prefers a server that needs no new connection. */
void reader_begin(struct client_search *s, bool is_brief);
/* Counts one read that the caller sends now, and returns the home. Returns NULL if the read must
 * be a call of its own. It gives no order. */
struct remote *reader_ask(struct client_search *s);
/* Returns the round trip to the home, as far as it is known. */
int64_t reader_trip_ns(const struct client_search *s);

/* The next three report on the stream to `r`, which must be open. The first two give no order. */
void reader_heard(struct remote *r, struct reader_news news);
/* Reports when the stream's connection last showed that the server lives, and whether a reply
 * has arrived only in part. */
void reader_advanced(struct remote *r, int64_t at_ns, bool is_partial);
/* Reports that the stream has ended, or is of no use. `is_old`: the server lacks the method. */
void reader_ended(struct remote *r, bool is_old);

/* Reports how many reads on the home's stream are still awaited. A server sends the answers to the
 * others all the same, unless their stream ends. */
void reader_awaits(struct client_search *s, uint32_t count);

/* Call it no later than reader_wake_at. search_tick does not include it. */
void reader_tick(struct client_search *s);
int64_t reader_wake_at(const struct client_search *s);

#endif
