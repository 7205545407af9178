/* member_show.h - prints the member list and the feature level. */
#ifndef COORDCTL_MEMBER_SHOW_H
#define COORDCTL_MEMBER_SHOW_H

#include "tools/coordctl/output.h"

/* Adds the fields that describe the whole cell: epoch, configuration, level. */
void json_add_cell(cJSON *object, const coord_member_list *list);
/* The same, and the array "members". */
void json_add_member_list(cJSON *object, const coord_member_list *list);
/* Prints a warning if the loss of one zone would stop the cell. */
void member_warn_of_zone(const coord_member_list *list);

#endif
