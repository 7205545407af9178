/* request.h - turns the text of an HTTP request into a checked operation. Pure. */
#ifndef GATEWAY_REQUEST_H
#define GATEWAY_REQUEST_H

#include "libcoord/base/bytes.h"
#include "tools/common/problem.h"

enum {
    REQUEST_TTL_MS_MIN = 2000,
    REQUEST_TTL_MS_DEFAULT = 12000,
    REQUEST_TTL_MS_MAX = 60000,
    REQUEST_DELAY_MS_MAX = 60000,
    REQUEST_WAIT_MS_MAX = 50000, /* proxies usually give up after 60 s */
    REQUEST_TAGS_MAX = 8,
    TAG_ABSENT = 0, /* the ETag of a missing node or leader */
};

enum operation {
    OP_CLAIM,
    OP_RENEW,
    OP_RELEASE,
    OP_KEEP,
    OP_KEPT_RENEW,
    OP_KEPT_RELEASE,
    OP_LEADER,
    OP_GET,
    OP_CHILDREN,
    OP_HOLDERS,
    OP_PUT,
    OP_DELETE,
    OP_CHECK,
    OP_ONCE_CHECK,
    OP_ONCE_RECORD,
    OP_READY,
    OP_OPENAPI,
};

enum claim_state { CLAIM_WAITING, CLAIM_HELD, CLAIM_JEOPARDY, CLAIM_LOST, CLAIM_STATES_COUNT };
extern const char *const claim_state_words[CLAIM_STATES_COUNT];

/* An If-Match or If-None-Match header. */
struct tags {
    bool any;     /* it has a star */
    bool foreign; /* it has a tag that the gateway never sends */
    size_t count;
    uint64_t list[REQUEST_TAGS_MAX];
};

struct request_text {
    const char *method, *target;          /* the target is still percent-encoded */
    const char *if_match, *if_none_match; /* may be NULL */
    struct slice body;
};

/* A parsed request. It owns its texts, which are UTF-8. A field that was not given is NULL or 0. */
struct request {
    enum operation operation;
    char *path, *id, *value, *note, *sequencer, *seen;
    bool shared, transient, try_once;
    int64_t limit, ttl_ms, delay_ms, keep_ms, wait_ms, period_ms, tick_ms, called_ms;
    struct tags if_match, if_none_match;
    char allow[sizeof("GET, PUT, DELETE")]; /* the methods of the route */
};

/* Returns the path and the query of a target. For an absolute target (RFC 9112, 3.2.2),
 * `ret_authority` gets its host and port; otherwise its `data` is NULL. */
const char *request_split_target(const char *target, struct slice *ret_authority);
/* Parses and checks a request into `q`. Returns the status 200, or else 400, 404 or 405 with the
 * reason in `why`. The caller releases `q` in each case. */
unsigned request_parse(const struct request_text *text, struct request *q, struct problem *why);
void request_release(struct request *q);
bool tags_match(const struct tags *tags, uint64_t tag);

#endif
