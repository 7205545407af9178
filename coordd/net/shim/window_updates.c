/* window_updates.c - see window_updates.h. */
#include "coordd/net/shim/window_updates.h"

#include <string.h>

enum {
    TYPE_WINDOW_UPDATE = 8,
    AT_INCREMENT = 9,
    /* A write of up to this many pieces ends at a frame's end. gRPC splits only a write of far more
     * pieces, and may then cut through a frame. */
    PIECES_MAX = 32,
};

static bool is_small_update(const uint8_t *frame)
{
    static const uint8_t start[] = {0, 0, 4, TYPE_WINDOW_UPDATE};
    const uint8_t *n = frame + AT_INCREMENT;
    return memcmp(frame, start, sizeof start) == 0 && n[0] == 0 && n[1] == 0 &&
           (n[2] << 8 | n[3]) <= WINDOW_UPDATE_SMALL_MAX;
}

static bool hold(struct window_updates *w, const struct msghdr *message, size_t length)
{
    if (!w->at_frame || length % WINDOW_UPDATE_BYTES != 0 || length > sizeof w->bytes - w->length)
        return false;
    uint8_t *first = w->bytes + w->length, *end = first;
    for (size_t i = 0; i < message->msg_iovlen; end += message->msg_iov[i++].iov_len)
        memcpy(end, message->msg_iov[i].iov_base, message->msg_iov[i].iov_len);
    for (const uint8_t *frame = first; frame < end; frame += WINDOW_UPDATE_BYTES)
        if (!is_small_update(frame))
            return false;
    w->length = (uint8_t)(end - w->bytes);
    return true;
}

/* Sends the waiting updates, and then as much of the message as fits. The result counts only the
 * message's bytes. */
static ssize_t send_behind(struct window_updates *w, const struct msghdr *message,
                           window_updates_sender *send, void *context)
{
    struct iovec pieces[1 + PIECES_MAX] = {{w->bytes, w->length}};
    struct msghdr joined = *message;
    size_t count = message->msg_iovlen < PIECES_MAX ? message->msg_iovlen : PIECES_MAX;
    memcpy(pieces + 1, message->msg_iov, count * sizeof pieces[0]);
    joined.msg_iov = pieces;
    joined.msg_iovlen = 1 + count;
    for (;;) {
        ssize_t sent = send(context, &joined);
        if (sent < 0)
            return sent;
        if (sent > w->length) {
            sent -= w->length;
            w->length = 0;
            return sent;
        }
        w->length = (uint8_t)(w->length - sent);
        memmove(w->bytes, w->bytes + sent, w->length);
        pieces[0].iov_len = w->length;
    }
}

ssize_t window_updates_send(struct window_updates *w, const struct msghdr *message,
                            window_updates_sender *send, void *context)
{
    size_t length = 0;
    for (size_t i = 0; i < message->msg_iovlen; i++)
        length += message->msg_iov[i].iov_len;
    if (length == 0 || hold(w, message, length))
        return (ssize_t)length;
    ssize_t sent = w->length == 0 ? send(context, message) : send_behind(w, message, send, context);
    w->at_frame = sent == (ssize_t)length && message->msg_iovlen <= PIECES_MAX;
    return sent;
}
