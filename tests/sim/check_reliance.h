/* check_reliance.h - whatever a client relies on now, the newest leader waits for.
 *
 * A client relies on its session, on its cached copies and on the time of a kept lock. The newest
 * leader is the one whose barrier was chosen last. Its timers must outlast that reliance at any
 * clock rates that the contract allows, so the check needs no unlucky expiry to find a mistake. */
#ifndef TESTS_SIM_CHECK_RELIANCE_H
#define TESTS_SIM_CHECK_RELIANCE_H

#include <stdint.h>

struct client;
struct server;
struct sim;

/* After a step of this server, or of this client. */
void check_reliance_on(const struct server *n);
void check_reliance_of(const struct client *c);
/* The revisions after this one have just been chosen. They change nothing that a client caches. */
void check_reliance_chosen(struct sim *s, uint64_t revision);

#endif
