/* command_authorize.c - checks the rights that a command needs.
 *
 * No node is looked up here, so a denial does not tell whether one exists. */
#include "coordd/state/commands/family.h"

enum err need_at(struct step *step, struct slice path, enum acl_right needed)
{
    char why[ACL_WHY_BYTES];
    struct acl_verdict v = acl_judge(step->state, step->command->principal, path);
    if (v.right >= needed)
        return ERR_OK;
    acl_explain(v, step->command->principal, needed, why);
    step_audit_denied(step, path, v.list == NULL ? slice_of_string("") : v.list->path);
    return step_refuse(step, ERR_PERMISSION, step_keep_text(step, slice_of_string(why)));
}

enum err need(struct step *step, const char *path, enum acl_right needed)
{
    return need_at(step, slice_of_string(path), needed);
}

enum err command_authorize(struct step *step)
{
    return command_kind(step->command)->authorize(step, step->command->create);
}
