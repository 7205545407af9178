/* member_show.h - prints the member list and the feature level. */
#ifndef COORDCTL_COMMANDS_MEMBER_MEMBER_SHOW_H
#define COORDCTL_COMMANDS_MEMBER_MEMBER_SHOW_H

#include "tools/common/json_forms.h"
#include "tools/coordctl/cli/output.h"

/* Prints a warning if the loss of one zone would stop the cell. */
void member_warn_of_zone(const coord_member_list *list);

#endif
