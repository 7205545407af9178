/* ports.h - ports for the servers of a test: other tests run at the same time. */
#ifndef COORD_TESTS_SUPPORT_PORTS_H
#define COORD_TESTS_SUPPORT_PORTS_H

#include <stdbool.h>

/* The first of `count` ports in a row that are free on loopback, of a place in their range
 * that differs from call to call; 0: there are none. No other test gets them as long as
 * this process lives. */
int ports_free(int count);

/* Whether the port accepts a connection on loopback. */
bool ports_listens(int port);

#endif
