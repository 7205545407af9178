/* mock_peer.c - see mock_peer.h. Frames are as in RFC 9113, 4.1; headers as in RFC 7541, 6.2.2. */
#define _GNU_SOURCE
#include "tests/unit/libcoord/mock_peer.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/check.h"

enum { PATIENCE_S = 60, FRAME_HEADER_BYTES = 9, PREFACE_BYTES = 24 };

void peer_init(struct peer *p, coord_client *client)
{
    static const int on = 1;
    socklen_t length = sizeof p->at;
    *p = (struct peer){.client = client, .fd = -1, .at.sin_family = AF_INET};
    p->at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    p->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CHECK(p->listener >= 0 && bind(p->listener, (struct sockaddr *)&p->at, length) == 0);
    CHECK(setsockopt(p->listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
    CHECK(listen(p->listener, SOMAXCONN) == 0);
    CHECK(getsockname(p->listener, (struct sockaddr *)&p->at, &length) == 0);
    (void)snprintf(p->address, sizeof p->address, "127.0.0.1:%d", ntohs(p->at.sin_port));
}

void peer_hang_up(struct peer *p)
{
    if (p->fd >= 0)
        (void)close(p->fd);
    p->fd = -1;
}

void peer_release(struct peer *p)
{
    peer_hang_up(p);
    (void)close(p->listener);
}

void peer_wait(const struct peer *p, int fd, const bool *done)
{
    struct pollfd fds[] = {{fd, POLLIN, 0}, {coord_client_fd(p->client), POLLIN, 0}};
    for (time_t end = time(NULL) + PATIENCE_S; fds[0].revents == 0 && (done == NULL || !*done);) {
        CHECK(poll(fds, 2, 1000 * PATIENCE_S) > 0 && time(NULL) < end);
        if (fds[0].revents == 0)
            coord_client_dispatch(p->client);
    }
}

void peer_accept(struct peer *p)
{
    peer_wait(p, p->listener, NULL);
    peer_hang_up(p);
    p->fd = accept4(p->listener, NULL, NULL, SOCK_CLOEXEC);
    CHECK(p->fd >= 0);
}

void peer_fill_backlog(struct peer *p)
{
    p->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CHECK(p->fd >= 0 && listen(p->listener, 0) == 0);
    CHECK(connect(p->fd, (struct sockaddr *)&p->at, sizeof p->at) == 0);
    peer_wait(p, p->listener, NULL);
}

static void read_all(const struct peer *p, uint8_t *into, size_t length)
{
    for (size_t at = 0; at < length;) {
        peer_wait(p, p->fd, NULL);
        ssize_t got = read(p->fd, into + at, length - at);
        CHECK(got > 0);
        at += (size_t)got;
    }
}

void peer_handshake(struct peer *p, struct slice settings)
{
    peer_accept(p);
    read_all(p, p->payload, PREFACE_BYTES);
    peer_frame(p, SETTINGS, 0, 0, settings);
}

void peer_write(const struct peer *p, struct slice bytes)
{
    CHECK(send(p->fd, bytes.data, bytes.length, MSG_NOSIGNAL) == (ssize_t)bytes.length);
}

void peer_frame(const struct peer *p, uint8_t type, uint8_t flags, uint8_t stream,
                struct slice payload)
{
    const uint8_t header[] = {
        0, (uint8_t)(payload.length >> 8), (uint8_t)payload.length, type, flags, 0, 0, 0, stream};
    peer_write(p, slice_of(header, sizeof header));
    peer_write(p, payload);
}

void peer_headers(const struct peer *p, uint8_t flags, uint8_t stream, const char *lines)
{
    struct buffer block = BUFFER_INIT;
    for (bool is_name = true; *lines != '\0'; is_name = !is_name) {
        size_t length = strcspn(lines, is_name ? " " : "\n");
        if (is_name)
            buffer_put_u8(&block, 0);
        buffer_put_u8(&block, (uint8_t)length);
        buffer_put(&block, lines, length);
        lines += length + 1;
    }
    peer_frame(p, HEADERS, flags | END_HEADERS, stream, buffer_slice(&block));
    buffer_release(&block);
}

uint8_t peer_expect(struct peer *p, uint8_t type)
{
    uint8_t header[FRAME_HEADER_BYTES];
    do {
        read_all(p, header, sizeof header);
        p->length = (uint32_t)(header[0] << 16 | header[1] << 8 | header[2]);
        CHECK(p->length <= FRAME_BYTES_MAX);
        read_all(p, p->payload, p->length);
    } while (header[3] != type);
    return header[FRAME_HEADER_BYTES - 1];
}
