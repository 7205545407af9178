/* slow_rounds.h - logs rounds of the network thread that take long.
 *
 * A long round can delay the renewal of a leader's lease. If a round reaches the limit, a log line
 * gives the longest elapsed time and CPU time since the previous line. Lines are at least
 * SLOW_ROUNDS_EVERY_MS apart. A round with little CPU time has waited, for example for a processor
 * or the disk. */
#ifndef COORD_MAIN_SLOW_ROUNDS_H
#define COORD_MAIN_SLOW_ROUNDS_H

#include <stdint.h>

enum { SLOW_ROUNDS_EVERY_MS = 1000 };

struct slow_rounds {
    int64_t limit_ns;                   /* 0: nothing is logged */
    int64_t sampled_ns, sampled_cpu_ns; /* the last reading of the thread's CPU clock */
    /* The maxima since the last line; they may be of two rounds. */
    int64_t longest_ns, longest_cpu_ns;
    int64_t log_at_ns;
};

/* Counts a round. Call it on the network thread after each round. */
void slow_rounds_count(struct slow_rounds *s, int64_t began_ns, int64_t now_ns);

#endif
