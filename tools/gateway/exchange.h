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
    BODY_BYTES_MAX = 256 << 10,    /* a larger body gets 413 */
    BUFFERS_BYTES_MAX = 64 << 20,  /* limits all bodies, answers and values together */
    BUFFER_BYTES_EXEMPT = 2 << 10, /* so small a body, such as a renewal's, always fits */
};

struct exchange {
    struct MHD_Connection *connection; /* borrowed */
    char *target;                      /* owned; the path and the query */
    char *authority;                   /* owned; the host of an absolute target, or NULL */
    struct list link; /* among the requests of server.c, or the answers of budget.c */
    int64_t arrival_ms;
    struct buffer body;
    size_t reserved_bytes;
    struct request request;
    bool has_headers, is_suspended, is_probed;
    bool lacks_place;      /* it would wait for a lock, but the gateway has no room for a waiter */
    struct wakeup *hangup; /* borrowed; fires if the client leaves; may be NULL */
    struct wakeup watch_start; /* it is set until the loop watches the socket for `hangup` */

    bool has_tag; /* the handler sets this and `tag` for an answer with an ETag */
    uint64_t tag;
    unsigned status;               /* 0 until it is answered */
    struct MHD_Response *response; /* owned until it is queued */
    size_t answer_bytes;           /* the length of its body */
};

/* The start of a JSON object, which many answers send from the same memory. It counts once against
 * the buffers, for as long as one of them is under way. */
struct shared_json;

/* Formats the object, which must have a field, and frees it. */
struct shared_json *shared_json_new(cJSON *object);
size_t shared_json_bytes(const struct shared_json *json);
/* Frees it once the answers that use it have ended. */
void shared_json_free(struct shared_json *json);

struct exchange *exchange_new(struct MHD_Connection *c, const char *target);
void exchange_free(struct exchange *x);
/* Raises the exchange's share of the buffers to `bytes`, or answers 429 and returns false. */
bool exchange_reserve(struct exchange *x, size_t bytes);
/* Reserves `bytes` of the buffers until buffers_return, even beyond the end of the exchange. If
 * they do not fit, it answers 429 and returns false. `bytes` is 0 or above BUFFER_BYTES_EXEMPT. */
bool exchange_reserve_lasting(struct exchange *x, size_t bytes);
/* Gives back reserved bytes of the buffers. */
void buffers_return(size_t bytes);
/* Makes the wakeup fire if the client closes its connection, or only its sending side, before the
 * answer. The watch begins 30 ms after the arrival of the request. */
void exchange_on_hangup(struct exchange *x, struct wakeup *t);
/* Undoes exchange_on_hangup. Call it before you free the wakeup of an unanswered exchange. */
void exchange_ignore_hangup(struct exchange *x);
/* Returns whether the client can no longer receive the answer. If that takes a round trip to find
 * out, it returns false, and the wakeup of exchange_on_hangup reports the hangup later. */
bool exchange_has_left(struct exchange *x);

/* Answers with the status and a copy of the bytes, whose Content-Type is `type`. */
void answer_bytes(struct exchange *x, unsigned status, const char *type, struct slice bytes);
void answer_empty(struct exchange *x, unsigned status);
/* Answers with the status and the object as one line of JSON, and frees the object. */
void answer_json(struct exchange *x, unsigned status, cJSON *object);
/* Answers 200 with the object, or 429 if the buffers have no room for it. Frees the object. */
void answer_large_json(struct exchange *x, cJSON *object);
/* Answers 200 with the object and a last field "revision", or 429 if the buffers have no room. */
void answer_shared_json(struct exchange *x, struct shared_json *json, uint64_t revision);
/* Returns a new object with the fields "error" and "text". */
cJSON *refusal_json(coord_error error, const char *text);
/* Answers with the status, and a body that has the error and the text. */
void answer_refusal(struct exchange *x, unsigned status, coord_error error, const char *text);
/* Answers with the HTTP status that belongs to the error, and a body that has the error and the
 * text. */
void answer_error(struct exchange *x, coord_error error, const char *text);
/* Answers a failed write with its error. An expired session is reported as MAYBE_APPLIED, because
 * the write may have come first. */
void answer_write_error(struct exchange *x, const coord_result *r);
/* Adds the fields "token" and "sequencer" to the object, and returns it. If `sequencer` is NULL,
 * they are 0 and empty. */
cJSON *grant_json(cJSON *object, const char *sequencer);

#endif
