/* slow_rounds.c - see slow_rounds.h. */
#include "coordd/main/slow_rounds.h"

#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "libcoord/base/units.h"

/* Reading the CPU clock is a system call, so readings are at least this far apart. The CPU time of
 * a round includes all that the thread has used since the previous reading. */
enum { SAMPLE_MS = 1 };

void slow_rounds_count(struct slow_rounds *s, int64_t began_ns, int64_t now_ns)
{
    if (s->limit_ns == 0 || now_ns - s->sampled_ns < ms_to_ns(SAMPLE_MS))
        return;
    int64_t used_ns = clock_thread_ns();
    if (s->sampled_ns != 0) /* the first reading includes the loading of the state */
        s->longest_cpu_ns = ns_max(s->longest_cpu_ns, used_ns - s->sampled_cpu_ns);
    s->longest_ns = ns_max(s->longest_ns, now_ns - began_ns);
    s->sampled_ns = now_ns;
    s->sampled_cpu_ns = used_ns;
    int64_t longest_ns = ns_max(s->longest_ns, s->longest_cpu_ns);
    if (now_ns < s->log_at_ns || longest_ns < s->limit_ns)
        return;
    LOG_INFO("slow-round", log_number("ms", (uint64_t)(longest_ns / NS_PER_MS)),
             log_number("cpu_ms", (uint64_t)(s->longest_cpu_ns / NS_PER_MS)));
    s->longest_ns = s->longest_cpu_ns = 0;
    s->log_at_ns = now_ns + ms_to_ns(SLOW_ROUNDS_EVERY_MS);
}
