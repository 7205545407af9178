/* now.c - the transport's clock. It stands alone, so that a program that only calls close does not
 * link the whole server through connection.c. */
#include "coordd/net/net.h"
#include "coordd/os/clock.h"

int64_t rpc_now_ns(void)
{
    return clock_now_ns();
}
