/* root_list.h - the access list of "/" in a cell that requires TLS; private. See root_list.c. */
#ifndef COORD_SERVICE_ROOT_LIST_H
#define COORD_SERVICE_ROOT_LIST_H

#include "coordd/service/inner.h"

#define ROOT_LIST_WAITS "the cell is new, and is still setting the access list of /"

/* Returns whether this member's state may be that of a new cell before it got the list. */
bool root_list_is_awaited(const struct service *sv);
/* Queues the list, once in a term, if it is awaited. The leader calls it in each step. */
void root_list_propose(struct service *sv);
/* Returns whether the principal must wait for the list before it reads or changes the state. */
bool root_list_keeps_out(const struct service *sv, const char *principal);
/* Returns why the leader refuses a valid command that would remove the list, or NULL. */
const char *root_list_objection(const struct service *sv, const Coord__V1__Command *command);

#endif
