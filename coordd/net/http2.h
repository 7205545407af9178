/* http2.h - the constants of HTTP/2's framing: RFC 9113, sections 3.4, 4.1 and 6. */
#ifndef COORD_NET_HTTP2_H
#define COORD_NET_HTTP2_H

#define HTTP2_PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

enum { HTTP2_FRAME_HEADER_BYTES = 9 };
enum { AT_TYPE = 3, AT_FLAGS = 4, AT_STREAM = 5 }; /* offsets in a frame's header */
enum {
    FRAME_DATA = 0,
    FRAME_HEADERS = 1,
    FRAME_RST_STREAM = 3,
    FRAME_SETTINGS = 4,
    FRAME_PING = 6,
    FRAME_CONTINUATION = 9,
};
enum { FLAG_ACK = 1, FLAG_END_STREAM = 1, FLAG_END_HEADERS = 4 };

#endif
