/* tls_socket.c - see tls_socket.h. A small message costs one system call, as without TLS. */
#define _GNU_SOURCE
#include "coordd/net/tls_socket.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "coordd/net/shim/intake.h"
#include "libcoord/base/check.h"

struct tls_socket {
    pthread_mutex_t mutex;
    SSL *ssl;     /* owned */
    int fd;       /* borrowed */
    int error;    /* not 0: the connection has failed with this errno */
    bool drained; /* the kernel had nothing more at the last read */
    bool distrusted;
    uint32_t key_updates; /* counted in the second `key_updates_at` */
    time_t key_updates_at;
    size_t overhead_bytes;
    const char *failure; /* static */
};

/* ---- ciphertext ---- */

static int bio_read(BIO *bio, char *to, int length)
{
    struct tls_socket *s = BIO_get_data(bio);
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {0};
    struct iovec piece = {.iov_len = (size_t)length};
    struct msghdr message = {.msg_iov = &piece,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof control};
    int queued = 1;
    piece.iov_base = to;
    BIO_clear_retry_flags(bio);
    if (s->error != 0 || s->overhead_bytes > TLS_OVERHEAD_BYTES_MAX)
        return -1;
    if (!intake_may_read(s->fd)) {
        BIO_set_retry_read(bio);
        return -1;
    }
    long count = syscall(SYS_recvmsg, s->fd, &message, 0); /* recvmsg() would lead back here */
    if (count < 0 && errno == EAGAIN)
        BIO_set_retry_read(bio);
    if (count <= 0)
        return (int)count;
    struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    if (header != NULL && header->cmsg_level == SOL_TCP && header->cmsg_type == TCP_CM_INQ)
        memcpy(&queued, CMSG_DATA(header), sizeof queued);
    s->drained = queued == 0;
    s->overhead_bytes += (size_t)count;
    return (int)count;
}

static int bio_write(BIO *bio, const char *from, int length)
{
    const struct tls_socket *s = BIO_get_data(bio);
    ssize_t count = send(s->fd, from, (size_t)length, MSG_NOSIGNAL);
    BIO_clear_retry_flags(bio);
    if (count < 0 && errno == EAGAIN)
        BIO_set_retry_write(bio);
    return (int)count;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *bio_method; /* lives as long as the process */

static void make_bio_method(void)
{
    bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "coordd");
    CHECK(bio_method != NULL && BIO_meth_set_read(bio_method, bio_read) &&
          BIO_meth_set_write(bio_method, bio_write) && BIO_meth_set_ctrl(bio_method, bio_control));
}

/* ---- life cycle ---- */

struct tls_socket *tls_socket_new(SSL_CTX *context, int fd, bool accepts)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    CHECK(pthread_once(&once, make_bio_method) == 0);
    struct tls_socket *s = check_calloc(1, sizeof *s);
    BIO *bio = BIO_new(bio_method);
    s->fd = fd;
    s->ssl = SSL_new(context);
    CHECK(bio != NULL && s->ssl != NULL && pthread_mutex_init(&s->mutex, NULL) == 0);
    BIO_set_data(bio, s);
    BIO_set_init(bio, 1);
    SSL_set_bio(s->ssl, bio, bio);
    (void)SSL_set_mode(s->ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (accepts)
        SSL_set_accept_state(s->ssl);
    else
        SSL_set_connect_state(s->ssl);
    return s;
}

void tls_socket_free(struct tls_socket *s)
{
    if (s == NULL)
        return;
    SSL_free(s->ssl);
    (void)pthread_mutex_destroy(&s->mutex);
    free(s);
}

/* Empties the thread's error queue. SSL_get_error blames the connection for any error there, and
 * other code may have left one. Peeking first is cheaper than always clearing. */
static void forget_errors(void)
{
    if (ERR_peek_error() != 0)
        ERR_clear_error();
}

static enum tls_step step_after(struct tls_socket *s, int result)
{
    int error = SSL_get_error(s->ssl, result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
        return error == SSL_ERROR_WANT_READ ? TLS_STEP_READ : TLS_STEP_WRITE;
    s->failure = error == SSL_ERROR_SSL ? ERR_reason_error_string(ERR_peek_error()) : NULL;
    s->error = error == SSL_ERROR_SSL ? EPROTO : ECONNRESET;
    ERR_clear_error();
    return TLS_STEP_FAILED;
}

/* Fails an accepted connection whose peer updates its key too often. OpenSSL calls this when its
 * handshake state changes, so not for application data. */
static void limit_key_updates(const SSL *ssl, int where, int result)
{
    struct tls_socket *s = BIO_get_data(SSL_get_rbio(ssl));
    (void)result;
    if ((where & SSL_CB_LOOP) == 0 || SSL_get_state(ssl) != TLS_ST_SR_KEY_UPDATE)
        return;
    time_t now = time(NULL);
    if (now != s->key_updates_at)
        s->key_updates = 0;
    s->key_updates_at = now;
    if (++s->key_updates > TLS_KEY_UPDATES_PER_SECOND)
        s->error = EPROTO;
}

enum tls_step tls_socket_handshake(struct tls_socket *s)
{
    forget_errors();
    int result = SSL_do_handshake(s->ssl);
    if (result != 1)
        return step_after(s, result);
    (void)SSL_free_buffers(s->ssl);
    SSL_set_read_ahead(s->ssl, 1);
    SSL_set_info_callback(s->ssl, limit_key_updates);
    return TLS_STEP_DONE;
}

const char *tls_socket_failure(const struct tls_socket *s)
{
    return s->failure;
}

void tls_socket_peer_key(const struct tls_socket *s, uint8_t ret[TLS_KEY_BYTES])
{
    const ASN1_BIT_STRING *point =
        X509_get0_pubkey_bitstr(SSL_get0_peer_certificate(tls_socket_ssl(s)));
    memset(ret, 0, TLS_KEY_BYTES);
    if (point != NULL && ASN1_STRING_length(point) == TLS_KEY_BYTES)
        memcpy(ret, ASN1_STRING_get0_data(point), TLS_KEY_BYTES);
}

const SSL *tls_socket_ssl(const struct tls_socket *s)
{
    return s->ssl;
}

void tls_socket_distrust(struct tls_socket *s)
{
    s->distrusted = true;
}

void tls_socket_cut(struct tls_socket *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    s->error = ECONNABORTED;
    (void)shutdown(s->fd, SHUT_RDWR);
    (void)pthread_mutex_unlock(&s->mutex);
}

/* ---- plaintext ---- */

static ssize_t unlock_with(struct tls_socket *s, size_t count)
{
    int error = s->error != 0 ? s->error : EAGAIN;
    (void)pthread_mutex_unlock(&s->mutex);
    if (count > 0)
        return (ssize_t)count;
    errno = error;
    return -1;
}

/* Reads plaintext into one piece. Returns false if nothing more can be read now. */
static bool fill(struct tls_socket *s, const struct iovec *piece, size_t *total)
{
    for (size_t at = 0, count = 0; at < piece->iov_len; at += count) {
        if (!s->distrusted)
            s->overhead_bytes = 0;
        if (!SSL_read_ex(s->ssl, (char *)piece->iov_base + at, piece->iov_len - at, &count)) {
            (void)step_after(s, 0);
            return false;
        }
        *total += count;
        if (s->drained && !SSL_has_pending(s->ssl))
            return false;
    }
    return true;
}

static void report_queued(struct msghdr *message, int queued)
{
    struct cmsghdr *header = message->msg_control;
    bool fits = message->msg_controllen >= CMSG_SPACE(sizeof queued);
    message->msg_flags = 0;
    message->msg_controllen = fits ? CMSG_SPACE(sizeof queued) : 0;
    if (!fits)
        return;
    header->cmsg_len = CMSG_LEN(sizeof queued);
    header->cmsg_level = SOL_TCP;
    header->cmsg_type = TCP_CM_INQ;
    memcpy(CMSG_DATA(header), &queued, sizeof queued);
}

ssize_t tls_socket_receive(struct tls_socket *s, struct msghdr *message)
{
    size_t total = 0;
    forget_errors();
    (void)pthread_mutex_lock(&s->mutex);
    bool more = s->error == 0;
    s->drained = false; /* the caller may have consumed an edge of epoll since the last read */
    for (size_t i = 0; more && i < message->msg_iovlen; i++)
        more = fill(s, &message->msg_iov[i], &total);
    report_queued(message, more || s->error != 0);
    return unlock_with(s, total);
}

struct cursor {
    const struct iovec *piece, *end; /* borrowed */
    size_t offset;
};

static size_t gather(struct cursor *c, char record[TLS_RECORD_BYTES_MAX])
{
    size_t length = 0;
    while (c->piece < c->end && length < TLS_RECORD_BYTES_MAX) {
        size_t count = c->piece->iov_len - c->offset;
        if (count > TLS_RECORD_BYTES_MAX - length)
            count = TLS_RECORD_BYTES_MAX - length;
        if (count > 0)
            memcpy(record + length, (const char *)c->piece->iov_base + c->offset, count);
        length += count;
        c->offset += count;
        if (c->offset == c->piece->iov_len) {
            c->piece++;
            c->offset = 0;
        }
    }
    return length;
}

ssize_t tls_socket_send(struct tls_socket *s, const struct msghdr *message)
{
    char record[TLS_RECORD_BYTES_MAX];
    struct cursor cursor = {message->msg_iov, message->msg_iov + message->msg_iovlen, 0};
    size_t total = 0, written = 0, length = gather(&cursor, record);
    if (length == 0)
        return 0;
    forget_errors();
    (void)pthread_mutex_lock(&s->mutex);
    for (; s->error == 0 && length > 0; length = gather(&cursor, record)) {
        if (!SSL_write_ex(s->ssl, record, length, &written)) {
            (void)step_after(s, 0);
            break;
        }
        total += written;
    }
    return unlock_with(s, total);
}
