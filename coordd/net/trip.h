/* trip.h - what the kernel has measured of a connection's round trip. */
#ifndef COORD_NET_TRIP_H
#define COORD_NET_TRIP_H

#include <stdbool.h>

/* From here on, HTTP/2's first window of 64 KiB limits a connection to about 30 MB a second. */
enum { TRIP_LONG_US = 2000 };

/* Whether its shortest round trip so far was long. False for a UNIX socket. */
bool trip_is_long(int fd);

#endif
