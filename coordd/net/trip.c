/* trip.c - see trip.h. */
#include "coordd/net/trip.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdint.h>
#include <sys/socket.h>

bool trip_is_long(int fd)
{
    struct tcp_info info = {0};
    socklen_t length = sizeof info;

    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length) == 0 &&
           info.tcpi_min_rtt >= TRIP_LONG_US && info.tcpi_min_rtt != UINT32_MAX; /* no sample */
}
