/* unary_begin.h - non-blocking calls of unary.c. With gRPC's core, each takes a thread. */
#ifndef LIBCOORD_UNARY_BEGIN_H
#define LIBCOORD_UNARY_BEGIN_H

#include "libcoord/src/inner.h"

struct unary_found {
    Coord__V1__Answer *answer; /* to be freed; NULL if there was none */
    const char *address;       /* of the server that answered; valid until the client closes */
    char why[DETAIL_BYTES];    /* if there was none */
};

struct unary;
typedef void unary_done(void *context);
struct unary *unary_all_begin(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
                              struct unary_reply *replies, size_t count, int64_t timeout_ms,
                              unary_done *done, void *context);
struct unary *unary_first_begin(struct coord_client *client,
                                const Coord__V1__ExecuteRequest *request,
                                const struct unary_search *search, struct unary_found *ret,
                                unary_done *done, void *context);
/* Asks nobody and is done at that time: a pause between two attempts. */
struct unary *unary_pause_begin(struct coord_client *client, int64_t until_ns, unary_done *done,
                                void *context);
/* Makes `done` come soon, unless it has come. */
void unary_cancel(struct unary *u);
/* Gives the handle up, before, in or after `done`; does not cancel. Accepts NULL. */
void unary_release(struct unary *u);

#endif
