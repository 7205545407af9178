/* now.c - the transport's clock. It stands alone, so that a program that only calls close does not
 * link the whole server through connection.c. */
#define _GNU_SOURCE
#include <time.h>

#include "coordd/net/net.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

int64_t rpc_now_ns(void)
{
    struct timespec now;
    CHECK(clock_gettime(CLOCK_BOOTTIME, &now) == 0);
    return (int64_t)now.tv_sec * NS_PER_S + now.tv_nsec;
}
