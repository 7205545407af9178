/* check_keep.h - kept locks: which runs have them, and whether they end on time. */
#ifndef TESTS_SIM_CHECK_KEEP_H
#define TESTS_SIM_CHECK_KEEP_H

#include <stdbool.h>
#include <stdint.h>

struct clock;
struct server;
struct sim;

bool keeps_are_drawn(const struct sim *s);
/* A server's Unix time. With kept locks, only a minority of the voters has a wrong one. */
int64_t keeps_wall_ms(const struct sim *s, const struct server *n);
/* Sets this wall clock right. */
void keeps_set_clock(const struct sim *s, struct clock *c);
/* Of a leader with kept locks: what it knows of the wall clocks contains the true time. */
void check_walls(const struct server *n);
/* The shortest true time that the contract allows for a timer of this length. */
int64_t timer_least_ns(const struct sim *s, uint64_t length_ms);
/* A lock that was to be kept for keep_ms from asked_ns has left_ms to go on the leader's clock. */
void check_keep_lasts(struct sim *s, int64_t asked_ns, uint64_t keep_ms, uint64_t left_ms);
/* A lock expires that was to be kept for keep_ms from asked_ns. */
void check_keep_over(void *sim, int64_t asked_ns, uint64_t keep_ms);

#endif
