/* source.c - see source.h. */
#define _GNU_SOURCE
#include "tools/zookeeper/source.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/daemon/address.h"
#include "libcoord/src/io/reason.h"
#include "tools/zookeeper/jute.h"
#include "tools/zookeeper/passwords.h"
#include "tools/zookeeper/sasl/login.h"
#include "tools/zookeeper/security.h"

enum {
    SESSION_TIMEOUT_MS = 600000, /* the server lowers it to its maximum */
    READ_BYTES = 256 * 1024,
    PASSWORD_BYTES = 16,
    DIGESTS_MAX = 64, /* lines of the digest file */
    XID_AUTH = -4,
    OP_CLOSE = -11,
};

bool source_fail(struct source_server *s, int status, const char *format, ...)
{
    va_list arguments;
    if (s->status != 0)
        return false;
    s->status = status;
    va_start(arguments, format);
    (void)vsnprintf(s->why, sizeof s->why, format, arguments);
    va_end(arguments);
    return false;
}

/* ---- frames ---- */

static void put_frame(struct source_server *s, struct buffer *frame)
{
    jute_put_bytes(&s->out, buffer_slice(frame));
    buffer_release(frame);
}

static struct buffer request_of(int32_t xid, int32_t op)
{
    struct buffer frame = BUFFER_INIT;
    jute_put_int(&frame, xid);
    jute_put_int(&frame, op);
    return frame;
}

/* For a server that ends the connection, or answers in another protocol. */
static const char *advice(const struct source_server *s)
{
    if (s->has_session)
        return "";
    if (s->security != NULL)
        return "; check the files of --source-tls, and that this is the secureClientPort of a "
               "ZooKeeper that serves";
    return "; check that this is the clientPort of a ZooKeeper that serves. A secureClientPort "
           "needs --source-tls";
}

/* Writes what it can, and waits for some input. */
static bool exchange(struct source_server *s)
{
    if (s->taken_bytes > 0) {
        s->in.length -= s->taken_bytes;
        memmove(s->in.data, s->in.data + s->taken_bytes, s->in.length);
        s->taken_bytes = 0;
    }
    while (s->socket.failure == NULL && !s->socket.ended) {
        size_t put = s->out.length > 0 ? socket_write(&s->socket, buffer_slice(&s->out)) : 0;
        if (put > 0)
            memmove(s->out.data, s->out.data + put, s->out.length -= put);
        size_t got = socket_read(&s->socket, buffer_extend(&s->in, READ_BYTES), READ_BYTES);
        s->in.length -= READ_BYTES - got;
        if (got > 0)
            return true;
        bool writes = s->socket.needs_room || (s->out.length > 0 && socket_is_ready(&s->socket));
        struct pollfd wait = {.fd = s->socket.fd, .events = POLLIN | (writes ? POLLOUT : 0)};
        if (s->socket.failure == NULL && !s->socket.ended && poll(&wait, 1, s->timeout_ms) == 0)
            return source_fail(s, EXIT_UNREACHABLE, "no answer in time");
    }
    return source_fail(s, EXIT_UNREACHABLE, "%s%s",
                       s->socket.failure != NULL ? s->socket.failure : reason_of_errno(ECONNRESET),
                       advice(s));
}

static bool next_frame(struct source_server *s, struct reader *ret)
{
    while (s->status == 0) {
        size_t left = s->in.length - s->taken_bytes;
        int32_t length = left >= JUTE_INT_BYTES ? jute_int_at(s->in.data + s->taken_bytes) : 0;
        if (length < 0 || length > SOURCE_REPLY_BYTES_MAX)
            return source_fail(s, EXIT_REFUSED, "%s%s",
                               s->has_session ? "a reply is above 1 GiB"
                                              : "the answer is not ZooKeeper's",
                               advice(s));
        if (left >= JUTE_INT_BYTES + (size_t)length) {
            *ret =
                reader_of(slice_of(s->in.data + s->taken_bytes + JUTE_INT_BYTES, (size_t)length));
            s->taken_bytes += JUTE_INT_BYTES + (size_t)length;
            return true;
        }
        (void)exchange(s);
    }
    return false;
}

static bool next_reply(struct source_server *s, int32_t xid, int32_t *ret_error, struct reader *ret)
{
    if (!next_frame(s, ret))
        return false;
    int32_t found = jute_int(ret);
    int64_t zxid = jute_long(ret);
    *ret_error = jute_int(ret);
    s->zxid = zxid > s->zxid ? zxid : s->zxid;
    if (*ret_error == JUTE_SASL_REQUIRED)
        return source_fail(
            s, EXIT_REFUSED,
            "the server requires a valid SASL login; see --sasl-file and --kerberos");
    return (found == xid && !ret->failed) ||
           source_fail(s, EXIT_REFUSED, "the server's reply belongs to no request");
}

void source_ask(struct source_server *s, enum source_op op, const char *path)
{
    struct buffer frame = request_of(++s->asked_xid, (int32_t)op);
    jute_put_bytes(&frame, slice_of_string(path));
    if (op == SOURCE_GET_DATA || op == SOURCE_LIST)
        buffer_put_u8(&frame, false); /* no watch */
    put_frame(s, &frame);
}

bool source_answer(struct source_server *s, int32_t *ret_error, struct reader *ret_body)
{
    return next_reply(s, ++s->answered_xid, ret_error, ret_body);
}

/* ---- the session ---- */

/* 0, or an errno value. */
static int connect_to(struct source_server *s, const struct addrinfo *to)
{
    int error = ETIMEDOUT, yes = 1;
    socklen_t length = sizeof error;
    socket_close(&s->socket);
    s->socket.fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (s->socket.fd < 0 ||
        (connect(s->socket.fd, to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS))
        return errno;
    (void)setsockopt(s->socket.fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    if (poll(&(struct pollfd){.fd = s->socket.fd, .events = POLLOUT}, 1, s->timeout_ms) > 0)
        (void)getsockopt(s->socket.fd, SOL_SOCKET, SO_ERROR, &error, &length);
    return error;
}

static bool dial(struct source_server *s, const struct options *o)
{
    struct address address;
    struct addrinfo *found = NULL;
    char why[SECURITY_WHY_BYTES];
    if (o->source_tls[0] != '\0' && (s->security = security_new(o->source_tls, NULL, why)) == NULL)
        return source_fail(s, EXIT_USAGE, "%s", why);
    int error = address_parse(o->source, &address) ? address_resolve(&address, &found) : EAI_NONAME;
    if (error != 0)
        return source_fail(s, EXIT_UNREACHABLE, "%s", gai_strerror(error));
    for (const struct addrinfo *at = found; at != NULL && (error = connect_to(s, at)) != 0;)
        at = at->ai_next;
    freeaddrinfo(found);
    if (error != 0)
        return source_fail(s, EXIT_UNREACHABLE, "%s", strerror(error));
    if (s->security != NULL)
        s->socket.ssl = security_connect(s->security, s->socket.fd, address.host);
    return true;
}

static bool shake_hands(struct source_server *s)
{
    static const uint8_t no_password[PASSWORD_BYTES];
    struct buffer frame = BUFFER_INIT;
    struct reader reply;
    jute_put_int(&frame, 0);  /* the protocol's version */
    jute_put_long(&frame, 0); /* the last zxid seen */
    jute_put_int(&frame, SESSION_TIMEOUT_MS);
    jute_put_long(&frame, 0); /* a new session */
    jute_put_bytes(&frame, slice_of(no_password, sizeof no_password));
    buffer_put_u8(&frame, false); /* a read-only server may be behind */
    put_frame(s, &frame);
    if (!next_frame(s, &reply))
        return false;
    (void)jute_int(&reply);
    s->has_session = jute_int(&reply) > 0;
    return s->has_session || source_fail(s, EXIT_REFUSED, "the server gives no session");
}

static bool add_digest(struct source_server *s, const char *secret)
{
    struct buffer frame = request_of(XID_AUTH, JUTE_OP_AUTH);
    struct reader reply;
    int32_t error;
    jute_put_int(&frame, 0);
    jute_put_bytes(&frame, slice_of_string("digest"));
    jute_put_bytes(&frame, slice_of_string(secret));
    put_frame(s, &frame);
    return next_reply(s, XID_AUTH, &error, &reply) &&
           (error == 0 || source_fail(s, EXIT_REFUSED, "the server refuses the scheme digest"));
}

bool source_trade_token(struct source_server *s, struct slice token, struct slice *ret)
{
    struct buffer frame = request_of(++s->asked_xid, JUTE_OP_SASL);
    struct reader reply;
    int32_t error;
    jute_put_bytes(&frame, token);
    put_frame(s, &frame);
    if (!source_answer(s, &error, &reply))
        return false;
    *ret = jute_bytes(&reply);
    return error == 0 || source_fail(s, EXIT_REFUSED, "the server refuses the SASL login");
}

bool source_open(struct source_server *s, const struct options *o)
{
    struct passwords digests = {0};
    char why[SETTINGS_WHY_BYTES];
    *s = (struct source_server){.socket.fd = -1, .timeout_ms = (int)o->deadline_ms};
    bool open = o->digest_file[0] == '\0' ||
                passwords_read(o->digest_file, DIGESTS_MAX, &digests, why) ||
                source_fail(s, EXIT_USAGE, "%s", why);
    open = open && dial(s, o) && shake_hands(s) && login_run(s, o);
    for (size_t i = 0; open && i < digests.count; i++)
        open = add_digest(s, digests.lines[i]);
    passwords_release(&digests);
    return open;
}

/* A session that is not closed expires by itself. */
void source_close(struct source_server *s)
{
    struct reader reply;
    int32_t error;
    if (s->status == 0 && s->asked_xid == s->answered_xid) {
        struct buffer frame = request_of(++s->asked_xid, OP_CLOSE);
        put_frame(s, &frame);
        (void)source_answer(s, &error, &reply);
    }
    socket_close(&s->socket);
    security_free(s->security);
    buffer_release(&s->in);
    buffer_release(&s->out);
}
