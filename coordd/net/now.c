/* now.c - the transport's clock. shim/connection.c uses it, and a mere call of close links that
 * file. The clock has a file of its own so that it does not pull in the whole server. */
#include "coordd/net/net.h"
#include "coordd/os/clock.h"

int64_t rpc_now_ns(void)
{
    return clock_now_ns();
}
