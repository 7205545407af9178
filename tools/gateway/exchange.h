/* exchange.h - one HTTP request and its answer.
 *
 * A handler answers each exchange exactly once, at once or later. The exchange stays valid until
 * then, even if its client has left. The handler must not use it afterwards. */
#ifndef GATEWAY_EXCHANGE_H
#define GATEWAY_EXCHANGE_H

#include "tools/common/json.h"
#include "tools/gateway/loop.h"
#include "tools/gateway/request.h"
#include "tools/web/web.h"

enum {
    BODY_BYTES_MAX = 256 << 10,    /* beyond it 413 */
    BUFFERS_BYTES_MAX = 64 << 20,  /* of all bodies, answers and values; beyond it 429 */
    BUFFER_BYTES_EXEMPT = 2 << 10, /* a smaller one is never refused, so renewals go on */
};

struct exchange {
    struct MHD_Connection *connection; /* borrowed */
    char *target;                      /* owned; the path and the query */
    char *authority;                   /* owned; of an absolute target, else NULL */
    struct list link;                  /* in the list of requests that server.c has gathered */
    int64_t arrival_ms;
    struct buffer body;
    size_t reserved_bytes;
    struct request request;
    bool has_headers, is_suspended, is_probed;
    bool lacks_place;      /* it would wait for a lock, but the gateway has no room for a waiter */
    struct wakeup *hangup; /* borrowed; NULL: nobody watches for one */
    struct wakeup watch_start; /* it is set until the loop watches the socket for `hangup` */

    bool has_tag; /* the handler sets both for an answer with an ETag */
    uint64_t tag;
    unsigned status;               /* 0 until it is answered */
    struct MHD_Response *response; /* owned until it is queued */
};

struct exchange *exchange_new(struct MHD_Connection *c, const char *target);
void exchange_free(struct exchange *x);
/* Raises the exchange's share of the buffers to `bytes`, or answers 429 and returns false. */
bool exchange_reserve(struct exchange *x, size_t bytes);
/* The same for further bytes that outlast the exchange, until buffers_return. `bytes` is 0 or
 * above BUFFER_BYTES_EXEMPT. */
bool exchange_reserve_lasting(struct exchange *x, size_t bytes);
void buffers_return(size_t bytes);
/* Fires the wakeup if the client closes its connection, or only its sending side, before the
 * answer. */
void exchange_on_hangup(struct exchange *x, struct wakeup *t);
/* Call it before the wakeup is freed, unless the exchange is answered by then. */
void exchange_ignore_hangup(struct exchange *x);
/* Whether the client can no longer receive the answer, even if the loop has not reported that yet.
 * If that takes a round trip to find out, the wakeup fires again. */
bool exchange_has_left(struct exchange *x);

void answer_bytes(struct exchange *x, unsigned status, const char *type, struct slice bytes);
void answer_empty(struct exchange *x, unsigned status);
/* Frees the object. */
void answer_json(struct exchange *x, unsigned status, cJSON *object);
/* The same with status 200, or 429 if the buffers have no room for it. */
void answer_large_json(struct exchange *x, cJSON *object);
cJSON *refusal_json(coord_error error, const char *text);
void answer_refusal(struct exchange *x, unsigned status, coord_error error, const char *text);
/* The same with the usual status of the error. */
void answer_error(struct exchange *x, coord_error error, const char *text);
/* The same for a write, which may have been applied before its session expired. */
void answer_write_error(struct exchange *x, const coord_result *r);
/* Adds "token" and "sequencer"; for NULL they are 0 and empty. Returns the object. */
cJSON *grant_json(cJSON *object, const char *sequencer);

#endif
