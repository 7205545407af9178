/* caller.h - a scripted client of tests/sim/byzantine/solo.h. What it sends is decided only when
 * the test says so. */
#ifndef TESTS_BFT_CALLER_H
#define TESTS_BFT_CALLER_H

#include "tests/sim/byzantine/solo.h"
#include "tests/support/runner.h"

#define TEXT(text) slice_of_string(text)

enum { TTL_MS = 2000, NO_ANSWER = -1 };

struct caller {
    struct solo *solo;
    const char *principal;
    uint8_t nonce[STATE_NONCE_BYTES], tag[LINK_TAG_BYTES];
    uint64_t stream, beats; /* its streams; 0: none yet */
    uint64_t session, link, number, seq;
    uint64_t reports_count;
    Coord__V1__Report *report; /* the last */
};

/* Without a stream. `name` makes its nonce and tags differ from those of others. */
struct caller caller_of(struct solo *s, const char *principal, uint8_t name);
/* The same, with an open session. */
struct caller caller_open(struct solo *s, const char *principal, uint8_t name);

/* The inputs of a new link, or of the present link's next message. Nothing is sent. */
struct input caller_opening(struct caller *c);
struct input caller_attaching(struct caller *c);
struct input caller_asking(struct caller *c, Coord__V1__Request *requests, size_t count);
/* Sends it as its client would; an Open or Attach on a new stream. */
void caller_send(struct caller *c, const struct input *in);
/* It has the receipts of four servers that had applied this slot, or the last one. */
void decide_as_of(struct solo *s, const struct input *in, uint64_t applied);
/* This one also waits until the block is applied. */
void decide(struct solo *s, const struct input *in);
void await_applied(struct solo *s);
/* The items of the reports that have come since the last call. */
Coord__V1__SessionReply *caller_hear(struct caller *c);

/* These send, decide and hear. */
Coord__V1__Answer *caller_attach(struct caller *c);
Coord__V1__SessionReply *caller_ask(struct caller *c, Coord__V1__Request request);
Coord__V1__Status caller_write(struct caller *c, Coord__V1__Request request);
/* A status, or NO_ANSWER. */
int caller_beat(struct caller *c);
/* Sends a read that bypasses the log, as a client that has so many reports, and hears. */
Coord__V1__SessionReply *caller_read_directly(struct caller *c, Coord__V1__Request request,
                                              uint64_t reports);

/* Requests, in the solo's memory. */
Coord__V1__Request write_of(struct solo *s, Coord__V1__Write__OpCase op, const void *arguments,
                            size_t bytes);
Coord__V1__Request put_of(struct solo *s, const char *path, struct slice content);
Coord__V1__Request lock_of(struct solo *s, const char *path, uint32_t delay_ms);
Coord__V1__Request read_of(struct solo *s, Coord__V1__Read__OpCase op, const void *arguments,
                           size_t bytes);
Coord__V1__Request get_of(struct solo *s, const char *path);
#define WRITE_OF(s, op, arguments) \
    write_of(s, COORD__V1__WRITE__OP_##op, &(arguments), sizeof(arguments))
#define READ_OF(s, op, arguments) \
    read_of(s, COORD__V1__READ__OP_##op, &(arguments), sizeof(arguments))

static inline const struct state *state_of(const struct solo *s)
{
    return bft_replica_state(s->replica);
}

static inline struct replica_view view_of(const struct solo *s)
{
    struct replica_view view;

    bft_replica_view(s->replica, s->now_ns, &view);
    return view;
}

#endif
