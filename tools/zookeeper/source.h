/* source.h - a blocking client of a ZooKeeper server, which only reads. */
#ifndef ZOOKEEPER_SOURCE_H
#define ZOOKEEPER_SOURCE_H

#include "tools/zookeeper/options.h"
#include "tools/zookeeper/socket.h"

enum {
    /* Callers keep at most so many reads unanswered. */
    SOURCE_AHEAD_MAX = 128,
    SOURCE_REPLY_BYTES_MAX = 1024 * 1024 * 1024, /* as a cell serves; a larger one fails */
    SOURCE_WHY_BYTES = 1024,
};

enum source_op { SOURCE_GET_DATA = 4, SOURCE_GET_ACL = 6, SOURCE_SYNC = 9, SOURCE_LIST = 12 };
enum source_error { SOURCE_NO_NODE = -101, SOURCE_NO_AUTH = -102 };

struct source_server {
    struct socket socket;
    struct security *security; /* owned; NULL: plain */
    int timeout_ms;            /* of silence */
    bool has_session;
    struct buffer in, out;
    size_t taken_bytes; /* of `in` */
    int32_t asked_xid, answered_xid;
    int64_t zxid; /* the highest in a reply */
    int status;   /* 0, or the exit status of a failure. Then every function fails */
    char why[SOURCE_WHY_BYTES];
};

/* Opens a session with o->source. Either way source_close follows. */
bool source_open(struct source_server *s, const struct options *o);
void source_close(struct source_server *s);

void source_ask(struct source_server *s, enum source_op op, const char *path);
/* The reply to the oldest unanswered read. Its body is valid until the next call. */
bool source_answer(struct source_server *s, int32_t *ret_error, struct reader *ret_body);
/* One step of SASL. The server's token is valid until the next call. */
bool source_trade_token(struct source_server *s, struct slice token, struct slice *ret);
/* Notes the first failure. Returns false. */
__attribute__((format(printf, 3, 4))) bool source_fail(struct source_server *s, int status,
                                                       const char *format, ...);

#endif
