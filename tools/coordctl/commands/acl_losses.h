/* acl_losses.h - tells who loses a right when an access list changes. The path of the list is the
 * command's first operand. */
#ifndef COORDCTL_COMMANDS_ACL_LOSSES_H
#define COORDCTL_COMMANDS_ACL_LOSSES_H

#include "tools/coordctl/cli/command.h"

/* Two principals that match the same entries of the old and the new list have the same rights. So
 * it is enough to ask the cell about the patterns in those lists, before and after the change. */
struct acl_stakes {
    coord_acl_entry had[2 * COORD_ACL_ENTRIES_MAX]; /* the names are borrowed from the lists */
    size_t count;
};

/* Call this before the change. `before` is the listing of the path, and `list` is not empty. */
void acl_gather_stakes(struct acl_stakes *s, struct cell *cell, const struct arguments *a,
                       const coord_acl_listing *before, const coord_acl *list);
/* Call this after the change. It prints the losses, including the caller's own. */
void acl_note_losses(const struct acl_stakes *s, struct cell *cell, const struct arguments *a,
                     const coord_acl_listing *before, const coord_acl *list);

const char *acl_right_name(uint32_t right);
/* Returns the listing of the path for `who`, or NULL on failure: the notes are optional. */
coord_acl_listing *acl_look(struct cell *cell, const struct arguments *a, const char *who);
/* Returns the entry with exactly this pattern, or NULL. */
coord_acl_entry *acl_find_entry(const coord_acl *list, const char *who);
bool acl_has_own_list(const char *path, const coord_acl_listing *l);

#endif
