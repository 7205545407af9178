/* line.h - what the transport knows of the server's network link, its line. */
#ifndef COORD_CONTRACT_LINE_H
#define COORD_CONTRACT_LINE_H

enum { LINE_FAST_MS = 125 };

enum line_speed {
    LINE_UNKNOWN,     /* slow, or not measured; always so in a Byzantine cell */
    LINE_BEING_TIMED, /* large messages are on their way to near clients */
    /* One has lately reached a near client within LINE_FAST_MS. Such a line has room for the
     * transfers of several servers. */
    LINE_FAST,
};

#endif
