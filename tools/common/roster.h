/* roster.h - describes a member list in words: roles, pending changes, level and zones. Pure. */
#ifndef COMMON_ROSTER_H
#define COMMON_ROSTER_H

#include <coord/coord.h>

enum { ROSTER_TEXT_BYTES = 1024 };

const coord_member_info *roster_find(const coord_member_list *list, uint32_t id); /* or NULL */
size_t roster_voters_count(const coord_member_list *list);
const char *roster_role(const coord_member_info *m);
const char *roster_pending(const coord_member_info *m); /* "" if nothing is pending */
/* The NOTE column of `member ls`. */
void roster_note(const coord_status *status, const coord_member_info *m,
                 char text[ROSTER_TEXT_BYTES]);

/* The highest level that the program of any member supports. */
uint32_t roster_level_offered(const coord_member_list *list);
/* Whether the member keeps the cell below that level: its program is older, or unknown. */
bool roster_holds_level_back(const coord_member_list *list, const coord_member_info *m);
/* The level, and what its next rise waits for. */
void roster_level(const coord_member_list *list, char text[ROSTER_TEXT_BYTES]);

/* A zone whose loss leaves no majority, and its number of voters. NULL if there is none, or if
 * the cell has a single voter. */
const char *roster_critical_zone(const coord_member_list *list, size_t *ret_count);

#endif
