/* zookeeper.h - runs in which ZooKeeper's clients take the place of the native ones (README.md).
 *
 * The cell and its faults are those of any run. s->zookeeper is NULL in all other runs. */
#ifndef TESTS_SIM_ZOOKEEPER_H
#define TESTS_SIM_ZOOKEEPER_H

#include "tests/sim/sim.h"

enum { ZOOKEEPER_OWNER = 2000 }; /* of the relays' channels; no client has this index */

/* Turns a drawn run into such a run. */
void zookeeper_adapt_swarm(struct swarm *w, uint64_t seed);
/* Prints what happened in a series. */
void zookeeper_summarize(const uint64_t *counts);

void zookeeper_begin(struct sim *s, uint64_t seed);
void zookeeper_end(struct sim *s);
/* Applies what has been chosen since. */
void zookeeper_follow(struct sim *s);
bool zookeeper_has_tree(const struct sim *s);
void zookeeper_input(struct host *h, const struct host_input *input);
/* All clients have closed their sessions, and all other sessions have expired. */
bool zookeeper_is_done(const struct sim *s, char *why, size_t why_bytes);
/* Compares the final states with the model. */
void zookeeper_check_end(struct sim *s);

#endif
