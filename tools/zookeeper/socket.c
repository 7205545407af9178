/* socket.c - see socket.h. */
#define _GNU_SOURCE
#include "tools/zookeeper/socket.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libcoord/src/io/reason.h"

static size_t plain_result(struct socket *s, ssize_t result)
{
    if (result < 0 && errno != EAGAIN && errno != EINTR)
        s->failure = reason_of_errno(errno);
    return result > 0 ? (size_t)result : 0;
}

/* Returns OpenSSL's kind of error. */
static int note_tls_error(struct socket *s)
{
    int error = errno, kind = SSL_get_error(s->ssl, 0);
    if (kind == SSL_ERROR_SSL) {
        long verdict = SSL_get_verify_result(s->ssl);
        const char *text = verdict != X509_V_OK ? X509_verify_cert_error_string(verdict)
                                                : ERR_reason_error_string(ERR_peek_error());
        s->failure = text != NULL ? text : "TLS failed";
    } else if (kind == SSL_ERROR_SYSCALL) {
        s->failure = reason_of_errno(error != 0 ? error : ECONNRESET);
    }
    ERR_clear_error();
    return kind;
}

size_t socket_read(struct socket *s, uint8_t *into, size_t room)
{
    size_t length = 0;
    if (s->failure != NULL)
        return 0;
    if (s->ssl == NULL) {
        ssize_t got = recv(s->fd, into, room, 0);
        s->ended |= got == 0;
        return plain_result(s, got);
    }
    s->needs_room = false;
    for (size_t got; room - length >= SOCKET_RECORD_BYTES; length += got) {
        if (SSL_read_ex(s->ssl, into + length, room - length, &got) != 1) {
            int kind = note_tls_error(s);
            s->needs_room = kind == SSL_ERROR_WANT_WRITE;
            s->ended |= kind == SSL_ERROR_ZERO_RETURN;
            break;
        }
    }
    return length;
}

size_t socket_write(struct socket *s, struct slice bytes)
{
    size_t length = 0;
    if (s->ssl == NULL)
        return plain_result(s, send(s->fd, bytes.data, bytes.length, MSG_NOSIGNAL));
    for (size_t put; length < bytes.length; length += put) {
        if (SSL_write_ex(s->ssl, bytes.data + length, bytes.length - length, &put) != 1) {
            if (note_tls_error(s) == SSL_ERROR_ZERO_RETURN)
                s->failure = reason_of_errno(ECONNRESET);
            break;
        }
    }
    return length;
}

bool socket_is_ready(const struct socket *s)
{
    return s->ssl == NULL || SSL_is_init_finished(s->ssl);
}

void socket_finish(struct socket *s)
{
    if (s->ssl != NULL && socket_is_ready(s))
        (void)SSL_shutdown(s->ssl);
    ERR_clear_error();
    SSL_free(s->ssl);
    s->ssl = NULL;
    s->needs_room = false;
    (void)shutdown(s->fd, SHUT_WR);
}

void socket_close(struct socket *s)
{
    SSL_free(s->ssl);
    if (s->fd >= 0)
        (void)close(s->fd);
    *s = (struct socket){.fd = -1};
}
