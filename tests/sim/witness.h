/* witness.h - the witness of a client's process reports its death.
 *
 * Its reports come late, more than once, and to any server. So they race with a process that takes
 * the session over, and with changes of leader. The other checks judge the result. */
#ifndef TESTS_SIM_WITNESS_H
#define TESTS_SIM_WITNESS_H

enum { WITNESS_OWNER = 2500 }; /* of its channels; no client has this index */

struct client;

/* The process of this client is about to die. */
void witness_sees_death(const struct client *c);

#endif
