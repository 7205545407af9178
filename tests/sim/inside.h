/* inside.h - what the checks read of a leader's service. The service's private header shares names
 * with the simulator's, so only inside.c includes it. */
#ifndef TESTS_SIM_INSIDE_H
#define TESTS_SIM_INSIDE_H

#include "coordd/service/service.h"

enum inside_timer { INSIDE_NO_TIMER, INSIDE_TIMER_RUNS, INSIDE_TIMER_IS_OVER };

/* *ret_until_ns is when a running timer ends, by the server's clock. */
enum inside_timer inside_session_timer(const struct service *sv, uint64_t session,
                                       int64_t *ret_until_ns);
/* A hash of the timers that its HandOver has passed on; 0: it has proposed none. */
uint64_t inside_handed_over_timers(const struct service *sv);

#endif
