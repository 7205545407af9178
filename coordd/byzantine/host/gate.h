/* gate.h - what the servers and their local users may ask of a Byzantine cell.
 *
 * The principals member:N and uid:N may ask only for the status. In a Paxos cell a member is an
 * operator. Here a liar has a member's certificate, and would be an operator at all five
 * servers. */
#ifndef COORD_BYZANTINE_GATE_H
#define COORD_BYZANTINE_GATE_H

#include "coordd/contract/event.h"

/* Checks a STREAM_MESSAGE. Returns NULL, or a constant that says why its stream must end. */
const char *gate_refusal(const struct replica_event *event);

#endif
