/* trip.c - see trip.h. */
#include "coordd/net/trip.h"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

bool trip_read_progress(int fd, struct trip_progress *ret)
{
    struct tcp_info info = {0};
    socklen_t length = sizeof info;

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length) != 0)
        return false;
    *ret = (struct trip_progress){
        .round_trip_us = info.tcpi_min_rtt == UINT32_MAX ? 0 : info.tcpi_min_rtt,
        .acked_bytes = info.tcpi_bytes_acked,
        .sacked_bytes = (uint64_t)info.tcpi_sacked * info.tcpi_snd_mss,
        .in_flight_bytes = (uint64_t)info.tcpi_unacked * info.tcpi_snd_mss,
        .resent_count = info.tcpi_total_retrans,
    };
    return true;
}

bool trip_is_long(int fd)
{
    struct trip_progress progress;

    return trip_read_progress(fd, &progress) && progress.round_trip_us >= TRIP_LONG_US;
}

/* An acknowledgement between the two calls makes the sum too small. In the other order it would be
 * too large, and might never be reached. */
uint64_t trip_written_bytes(int fd)
{
    struct trip_progress progress;
    int queued_bytes;

    if (!trip_read_progress(fd, &progress) || ioctl(fd, SIOCOUTQ, &queued_bytes) != 0)
        return 0;
    return progress.acked_bytes + (uint64_t)queued_bytes;
}
