/* member_list.h - builds the public member list from the status answers of servers. */
#ifndef LIBCOORD_MEMBER_LIST_H
#define LIBCOORD_MEMBER_LIST_H

#include <coord/coord.h>

#include "libcoord/src/session/session.h"

/* Returns the member list as one server knows it. */
coord_member_list *member_list_new(const Coord__V1__MemberStatus *from);
/* Merges an answer into *list, which may be NULL: keeps the newer list, and what each member
 * reported about itself. `leads`: the answer is from the latest leader seen so far. */
void member_list_note(coord_member_list **list, const Coord__V1__MemberStatus *from, bool leads);
coord_member_info *member_list_find(const coord_member_list *list, uint32_t id); /* or NULL */

bool member_leads(const Coord__V1__MemberStatus *m);
/* A filter for unary_search that refuses every answer but the leader's status. */
const char *member_is_no_leader(const Coord__V1__Answer *a);
uint64_t member_epoch(const Coord__V1__MemberStatus *m);

#endif
