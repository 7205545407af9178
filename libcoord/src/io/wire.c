/* wire.c - see wire.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/wire.h"

#include <errno.h>
#include <sys/socket.h>

#include "libcoord/src/io/descriptor.h"
#include "libcoord/src/io/reason.h"
#include "libcoord/src/io/uncancellable.h"

int wire_open(struct wire *w, struct poller *poller, int fd,
              void (*ready)(struct source *source, uint32_t events))
{
    *w = (struct wire){.poller = poller, .source = {fd, ready}};
    return poller_add(poller, &w->source, EPOLLIN);
}

const char *wire_read(struct wire *w, struct slice *ret)
{
    ssize_t got = recv(w->source.fd, w->poller->scratch, POLLER_READ_BYTES, 0);
    if (got == 0)
        return reason_of_errno(ECONNRESET);
    if (got < 0 && errno != EAGAIN && errno != EINTR)
        return reason_of_errno(errno);
    *ret = slice_of(w->poller->scratch, got > 0 ? (size_t)got : 0);
    return NULL;
}

size_t wire_write(struct wire *w, struct slice bytes)
{
    UNCANCELLABLE;
    ssize_t sent = send(w->source.fd, bytes.data, bytes.length, MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR)
        (void)shutdown(w->source.fd, SHUT_RDWR);
    size_t taken = sent > 0 ? (size_t)sent : 0;
    bool full = taken < bytes.length;
    if (full != w->full)
        poller_modify(w->poller, &w->source, full ? EPOLLIN | EPOLLOUT : EPOLLIN);
    w->full = full;
    return taken;
}

void wire_close(struct wire *w)
{
    if (w->poller == NULL)
        return;
    poller_remove(w->poller, &w->source);
    descriptor_close(w->source.fd);
    w->poller = NULL;
}
