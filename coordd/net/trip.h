/* trip.h - what the kernel has measured of a connection: its round trip, and its progress. */
#ifndef COORD_NET_TRIP_H
#define COORD_NET_TRIP_H

#include <stdbool.h>
#include <stdint.h>

/* From this round trip on, HTTP/2's first window of 64 KiB limits a connection to about 30 MB a
 * second. */
enum { TRIP_LONG_US = 2000 };

/* Returns whether the connection's shortest recent round trip was long; false for a UNIX socket. */
bool trip_is_long(int fd);

struct trip_progress {
    uint32_t round_trip_us;   /* the shortest recent one; 0: unknown */
    uint64_t acked_bytes;     /* since the connection began */
    uint64_t sacked_bytes;    /* selectively acknowledged (SACK); an estimate */
    uint64_t in_flight_bytes; /* sent, and not among acked_bytes; an estimate */
    uint32_t resent_count;    /* of segments, since the connection began */
};

/* Reads the connection's counters from the kernel. Returns false for a UNIX socket. */
bool trip_read_progress(int fd, struct trip_progress *ret);
/* Returns what acked_bytes will be when all that was written so far has arrived, or 0. */
uint64_t trip_written_bytes(int fd);

#endif
