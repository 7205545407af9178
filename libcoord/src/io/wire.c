/* wire.c - see wire.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/wire.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "libcoord/src/io/descriptor.h"
#include "libcoord/src/io/reason.h"
#include "libcoord/src/io/uncancellable.h"

enum { AWAIT_US = 2000 }; /* wire_await's timeout, which the kernel rounds up to a tick */

/* Shuts the socket down, so that `ready` is called and wire_read fails. */
static void hang_up(struct wire *w)
{
    (void)shutdown(w->source.fd, SHUT_RDWR);
}

static const char *socket_read(struct wire *w, size_t most, struct slice *ret)
{
    ssize_t got = recv(w->source.fd, w->poller->scratch, most, MSG_DONTWAIT);
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) {
        int error = got == 0 ? ECONNRESET : errno;
        w->cause = cause_of_errno(error);
        return reason_of_errno(error);
    }
    *ret = slice_of(w->poller->scratch, got > 0 ? (size_t)got : 0);
    return NULL;
}

static void subscribe(struct wire *w)
{
    poller_modify(w->poller, &w->source, (w->lent ? 0u : EPOLLIN) | (w->full ? EPOLLOUT : 0u));
}

static size_t socket_write(struct wire *w, struct slice bytes)
{
    UNCANCELLABLE;
    ssize_t sent = send(w->source.fd, bytes.data, bytes.length, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0 && errno != EAGAIN && errno != EINTR)
        hang_up(w);
    size_t taken = sent > 0 ? (size_t)sent : 0;
    bool was_full = w->full;
    w->full = taken < bytes.length;
    if (w->full != was_full)
        subscribe(w);
    return taken;
}

static void send_sealed(struct wire *w)
{
    struct buffer *sealed = &w->tls->sealed;
    if (sealed->length > 0) {
        size_t taken = socket_write(w, buffer_slice(sealed));
        sealed->length -= taken;
        memmove(sealed->data, sealed->data + taken, sealed->length);
    }
    if (w->tls->failure[0] != '\0')
        hang_up(w);
}

static const char *read_encrypted(struct wire *w, struct slice *ret)
{
    struct tls *t = w->tls;
    if (t->failure[0] != '\0')
        return t->failure;
    const char *failure = socket_read(w, POLLER_READ_BYTES - TLS_RECORD_BYTES_MAX, ret);
    if (failure != NULL && !t->established) {
        w->cause = CAUSE_CERTIFICATE | CAUSE_HUNG_UP;
        return "connection closed in the TLS handshake: does the server have tls = off?";
    }
    if (failure != NULL)
        return failure;
    ret->length = tls_decrypt(t, w->poller->scratch, ret->length);
    send_sealed(w);
    return t->failure[0] != '\0' ? t->failure : NULL;
}

/* Encrypts and sends the bytes. It takes none while an earlier write is still waiting in encrypted
 * form. */
static size_t write_encrypted(struct wire *w, struct slice bytes)
{
    if (!w->tls->established || w->full)
        return 0;
    tls_encrypt(w->tls, bytes);
    send_sealed(w);
    return bytes.length;
}

/* Lets recv block for AWAIT_US, for wire_await. If this fails, wire_await returns at once and the
 * polling thread reads. */
static void allow_blocking(int fd)
{
    const struct timeval timeout = {.tv_usec = AWAIT_US};
    if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0)
        (void)fcntl(fd, F_SETFL, 0);
}

int wire_open(struct wire *w, struct poller *poller, int fd, struct tls *tls,
              void (*ready)(struct source *source, uint32_t events))
{
    *w = (struct wire){.poller = poller, .source = {fd, ready}, .tls = tls};
    if (tls == NULL)
        allow_blocking(fd);
    int error = poller_add(poller, &w->source, EPOLLIN);
    if (error == 0 && tls != NULL)
        send_sealed(w);
    return error;
}

const char *wire_read(struct wire *w, uint32_t events, struct slice *ret)
{
    if (w->tls != NULL)
        return read_encrypted(w, ret);
    return events != EPOLLOUT ? socket_read(w, POLLER_READ_BYTES, ret) : NULL;
}

size_t wire_write(struct wire *w, struct slice bytes)
{
    return w->tls != NULL ? write_encrypted(w, bytes) : socket_write(w, bytes);
}

int64_t wire_upload_age_ms(struct wire *w, int queued_bytes)
{
    struct tcp_info info = {0};
    socklen_t length = sizeof info;
    int queued;
    if (ioctl(w->source.fd, SIOCOUTQ, &queued) != 0 || queued < queued_bytes ||
        getsockopt(w->source.fd, IPPROTO_TCP, TCP_INFO, &info, &length) != 0 ||
        info.tcpi_bytes_acked == w->acked_bytes)
        return -1;
    w->acked_bytes = info.tcpi_bytes_acked;
    return info.tcpi_last_ack_recv;
}

void wire_lend(struct wire *w)
{
    w->lent = w->has_borrower = true;
    subscribe(w);
}

/* recv is faster than poll here: its timeout programs no hardware timer, and on a UNIX socket it
 * begins to wake up when the server takes the request. */
bool wire_await(const struct wire *w)
{
    char byte;
    return recv(w->source.fd, &byte, 1, MSG_PEEK) == 1;
}

void wire_recall(struct wire *w)
{
    bool changes = w->lent && w->poller != NULL;
    w->lent = false;
    if (changes)
        subscribe(w);
}

void wire_return(struct wire *w)
{
    wire_recall(w);
    w->has_borrower = false;
    if (w->poller == NULL)
        descriptor_close(w->source.fd);
}

void wire_release(struct wire *w)
{
    tls_free(w->tls);
}

void wire_close(struct wire *w)
{
    if (w->poller == NULL)
        return;
    poller_remove(w->poller, &w->source);
    if (w->has_borrower)
        hang_up(w);
    else
        descriptor_close(w->source.fd);
    w->poller = NULL;
}
