/* root_list.c - gives "/" an access list in a cell that requires TLS, and keeps it there.
 *
 * Without that list, every certificate may do everything. So the leader of a new, founded or
 * restored cell proposes one before any other command. It is an ordinary SetAcl. A cell that has
 * served without the list keeps its rights, because its clients depend on them. A Byzantine cell
 * has the list in its first state instead, because its leader may lie.
 *
 * Invariant RL1: while the list is awaited, no command of a user enters the log. */
#include "coordd/service/root_list.h"

#include <stdio.h>

#include "coordd/service/status_paxos.h"
#include "coordd/state/acl.h"
#include "coordd/state/epoch.h"
#include "coordd/state/path.h"
#include "coordd/state/who.h"

static char root[] = "/";

/* A member that has joined needs no check. It starts from a snapshot that has its own admission,
 * and that entry follows the list. */
bool root_list_is_awaited(const struct service *sv)
{
    return sv->config->is_new && state_is_unused(sv->state) &&
           acl_find(sv->state, slice_of_string(root)) == NULL;
}

void root_list_propose(struct service *sv)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *entries[] = {&entry};
    const char *admin = sv->config->first_admin;
    bool has_admin = admin != NULL && admin[0] != '\0';
    char principal[sizeof "member:4294967295"];

    if (sv->root_list_slot != 0 || !root_list_is_awaited(sv))
        return;
    (void)snprintf(principal, sizeof principal, "member:%u",
                   cell_seat(status_members(sv), sv->config->self));
    entry.who = (char *)(uintptr_t)(has_admin ? admin : "anyone");
    entry.right = (Coord__V1__AclEntry__Right)(has_admin ? ACL_ADMIN : ACL_NONE);
    list.path = root;
    list.entries = entries;
    list.n_entries = 1;
    command.op_case = COORD__V1__COMMAND__OP_SET_ACL;
    command.set_acl = &list;
    command.principal = principal;
    level_stamp(sv, &command);
    sv->root_list_slot = requests_queue(sv, &command, 0);
}

/* An operator gets in once the command is applied, even if the state has refused the list because
 * the other lists have used up their space. */
bool root_list_keeps_out(const struct service *sv, const char *principal)
{
    if (!root_list_is_awaited(sv))
        return false;
    bool was_tried = sv->root_list_slot != 0 && status_applied(sv) >= sv->root_list_slot;

    return !was_tried || !who_is_operator(slice_of_string(principal));
}

const char *root_list_objection(const struct service *sv, const Coord__V1__Command *command)
{
    bool removes_it = command->op_case == COORD__V1__COMMAND__OP_SET_ACL &&
                      command->set_acl->n_entries == 0 &&
                      path_is_root(slice_of_string(command->set_acl->path));

    /* All servers of a Byzantine cell must answer alike, so there the level decides. */
    bool keeps_it = sv->link_host != NULL ? status_members(sv)->level >= LEVEL_HOLDERS
                                          : sv->config->requires_tls;

    return keeps_it && removes_it
               ? "a cell with `tls = require` keeps a list on /; to give every certificate all "
                 "rights, run `coordctl acl set / known=admin`"
               : NULL;
}
