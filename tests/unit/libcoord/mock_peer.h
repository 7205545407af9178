/* mock_peer.h - a loopback server whose HTTP/2 frames a test writes and reads one by one. While it
 * waits it dispatches a loop client, so a test has one thread. */
#ifndef COORD_TESTS_LIBCOORD_MOCK_PEER_H
#define COORD_TESTS_LIBCOORD_MOCK_PEER_H

#include <coord/coord.h>
#include <netinet/in.h>

#include "libcoord/base/bytes.h"

enum {
    DATA = 0,
    HEADERS = 1,
    RST_STREAM = 3,
    SETTINGS = 4,
    PING = 6,
    GOAWAY = 7,
    WINDOW_UPDATE = 8
};
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4, FRAME_BYTES_MAX = 16384 };

/* Of a string literal, which may contain NULs. */
#define BYTES(literal) slice_of(literal, sizeof(literal) - 1)

struct peer {
    coord_client *client; /* borrowed; may be NULL */
    int listener, fd;     /* `fd` is the connection that was accepted last, or -1 */
    struct sockaddr_in at;
    char address[32];
    uint8_t payload[FRAME_BYTES_MAX]; /* of the frame that was read last */
    uint32_t length;
};

void peer_init(struct peer *p, coord_client *client);
void peer_release(struct peer *p);
/* Dispatches until `fd` is readable, or *done; fails the test after a long time. */
void peer_wait(const struct peer *p, int fd, const bool *done);
void peer_accept(struct peer *p);
/* Accepts, reads the client's preface, and sends these SETTINGS. */
void peer_handshake(struct peer *p, struct slice settings);
void peer_hang_up(struct peer *p);
/* From now on the kernel does not answer connection requests. */
void peer_fill_backlog(struct peer *p);

void peer_write(const struct peer *p, struct slice bytes);
void peer_frame(const struct peer *p, uint8_t type, uint8_t flags, uint8_t stream,
                struct slice payload);
/* `lines` is "name value\n" for each header. */
void peer_headers(const struct peer *p, uint8_t flags, uint8_t stream, const char *lines);
/* Skips frames up to one of this type, and returns its stream. */
uint8_t peer_expect(struct peer *p, uint8_t type);

#endif
