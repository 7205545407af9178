/* audit.c - see audit.h. Commands are named as in the .proto files. */
#include "coordd/service/audit.h"

#include <string.h>

#include "coordd/contract/audit_entry.h"
#include "coordd/service/wire.h"
#include "coordd/service/zookeeper/zookeeper.h"
#include "coordd/state/acl.h"
#include "coordd/state/command_table.h"
#include "coordd/state/quota.h"
#include "coordd/state/who.h"

static const void *member_at(const ProtobufCMessage *m, unsigned offset)
{
    return (const char *)m + offset;
}

void audit_denied(struct service *sv, const char *who, const char *op, const char *path,
                  const char *list)
{
    struct buffer entry = audit_entry_begin("", "denied", who);

    sv->activity.denials++;
    audit_entry_text(&entry, "op", op);
    audit_entry_text(&entry, "path", path);
    audit_entry_text(&entry, "list", list);
    audit_entry_end(&entry, AUDIT_CLASS_REFUSAL, sv->out);
}

/* ---- commands ---- */

static void report_write(struct service *sv, const struct state_audit *applied, struct operation op)
{
    struct buffer entry = audit_entry_begin("", "write", applied->command->principal);

    audit_entry_text(&entry, "op", op.name);
    audit_entry_text(&entry, "path", wire_operation_path(op));
    if (applied->command->session != 0)
        audit_entry_number(&entry, "session", applied->command->session);
    audit_entry_number(&entry, "revision", applied->revision);
    audit_entry_end(&entry, AUDIT_CLASS_WRITE, sv->out);
}

static void put_quota(struct buffer *entry, const Coord__V1__Quota *quota)
{
    audit_entry_text(entry, "for", quota->who);
    for (size_t i = 0; i < quota->n_limits; i++) {
        const char *kind = quota_kind_name((enum quota_kind)quota->limits[i]->kind);

        if (quota->limits[i]->limit == QUOTA_NONE)
            audit_entry_text(entry, kind, "none");
        else
            audit_entry_number(entry, kind, quota->limits[i]->limit);
    }
}

static void put_acl(struct buffer *entry, const Coord__V1__Acl *list)
{
    if (list->n_entries == 0)
        audit_entry_text(entry, "list", "removed");
    else
        audit_entry_number(entry, "entries", list->n_entries);
    for (size_t i = 0; i < list->n_entries; i++)
        audit_entry_text(entry, acl_right_name((enum acl_right)list->entries[i]->right),
                         list->entries[i]->who);
}

static void put_history_limits(struct buffer *entry, const Coord__V1__SetHistory *limits)
{
    if (limits->new_days_case == COORD__V1__SET_HISTORY__NEW_DAYS_DAYS)
        audit_entry_number(entry, "days", limits->days);
    if (limits->new_bytes_case == COORD__V1__SET_HISTORY__NEW_BYTES_BYTES)
        audit_entry_number(entry, "bytes", limits->bytes);
}

/* Returns the audit class of an action. An action that a client can repeat at will without an
 * admin's right counts as a write, so that it cannot displace an admin's entries. */
static enum audit_class class_of_action(const struct state_audit *applied)
{
    const Coord__V1__Command *c = applied->command;
    bool kills_own =
        c->op_case == COORD__V1__COMMAND__OP_KILL_SESSION &&
        (applied->session == c->session || (who_is_known(slice_of_string(c->principal)) &&
                                            strcmp(applied->owner, c->principal) == 0));

    return kills_own || command_traits(c)->audit == AUDITED_AS_WRITE ? AUDIT_CLASS_WRITE
                                                                     : AUDIT_CLASS_ADMIN;
}

static void report_action(struct service *sv, const struct state_audit *applied,
                          struct operation op)
{
    const Coord__V1__Command *c = applied->command;
    struct buffer entry = audit_entry_begin("", op.name, c->principal);

    audit_entry_text(&entry, "path", wire_operation_path(op));
    if (applied->session != 0)
        audit_entry_number(&entry, "session", applied->session);
    audit_entry_text(&entry, "owner", applied->owner);
    if (c->op_case == COORD__V1__COMMAND__OP_SET_ACL)
        put_acl(&entry, c->set_acl);
    if (c->op_case == COORD__V1__COMMAND__OP_SET_QUOTA)
        put_quota(&entry, c->set_quota);
    if (c->op_case == COORD__V1__COMMAND__OP_SET_HISTORY)
        put_history_limits(&entry, c->set_history);
    if (c->op_case == COORD__V1__COMMAND__OP_KEEP)
        audit_entry_text(&entry, "note", c->keep->note);
    audit_entry_end(&entry, class_of_action(applied), sv->out);
}

void audit_applied(struct service *sv, const struct state_audit *applied)
{
    const Coord__V1__Command *c = applied->command;
    struct operation op = wire_operation(&c->base, c->op_case);

    if (applied->kind == STATE_AUDIT_DENIED) {
        audit_denied(sv, c->principal, op.name, applied->path, applied->list);
    } else if (applied->kind == STATE_AUDIT_ADMIN) {
        report_action(sv, applied, op);
    } else if (c->op_case == COORD__V1__COMMAND__OP_ZOOKEEPER_WRITE) {
        zookeeper_audit_write(sv, applied);
    } else if (c->op_case != COORD__V1__COMMAND__OP_TRANSACTION) {
        report_write(sv, applied, op);
    } else {
        for (size_t i = 0; i < c->transaction->n_changes; i++) {
            const Coord__V1__Change *change = c->transaction->changes[i];

            report_write(sv, applied, wire_operation(&change->base, change->op_case));
        }
    }
}

/* ---- members ---- */

void audit_step_down(struct service *sv, const char *who, uint32_t to)
{
    struct buffer entry = audit_entry_begin("", "step-down", who);

    if (to != 0)
        audit_entry_number(&entry, "to", to);
    audit_entry_end(&entry, AUDIT_CLASS_ADMIN, sv->out);
}

/* Fields of type bytes are left out, because they may hold the secret of a join token. */
static void put_argument(struct buffer *entry, const ProtobufCMessage *m,
                         const ProtobufCFieldDescriptor *f)
{
    const void *value = member_at(m, f->offset), *quantifier = member_at(m, f->quantifier_offset);
    bool optional = (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;

    if (optional && *(const uint32_t *)quantifier != f->id)
        return;
    if (f->label == PROTOBUF_C_LABEL_REPEATED) {
        for (size_t i = 0; f->type == PROTOBUF_C_TYPE_UINT32 && i < *(const size_t *)quantifier;
             i++)
            audit_entry_number(entry, strcmp(f->name, "ids") == 0 ? "id" : f->name,
                               (*(const uint32_t *const *)value)[i]);
    } else if (f->type == PROTOBUF_C_TYPE_STRING) {
        audit_entry_text(entry, f->name, *(const char *const *)value);
    } else if (f->type == PROTOBUF_C_TYPE_UINT64) {
        audit_entry_number(entry, f->name, *(const uint64_t *)value);
    } else if (f->type == PROTOBUF_C_TYPE_UINT32 || f->type == PROTOBUF_C_TYPE_BOOL) {
        if (optional || *(const uint32_t *)value != 0)
            audit_entry_number(entry, f->name, *(const uint32_t *)value);
    }
}

void audit_admin(struct service *sv, const char *who, const Coord__V1__Admin *request,
                 uint32_t invited)
{
    struct operation op = wire_operation(&request->base, request->op_case);
    bool raises = request->op_case == COORD__V1__ADMIN__OP_RAISE_LEVEL;
    bool level = raises || request->op_case == COORD__V1__ADMIN__OP_HOLD;
    struct buffer entry =
        audit_entry_begin(level ? "level-" : "member-", raises ? "raise" : op.name, who);

    if (invited != 0)
        audit_entry_number(&entry, "invited", invited);
    for (unsigned i = 0; i < op.arguments->descriptor->n_fields; i++)
        put_argument(&entry, op.arguments, &op.arguments->descriptor->fields[i]);
    audit_entry_end(&entry, AUDIT_CLASS_ADMIN, sv->out);
}

void audit_changes(struct service *sv, const struct state_output *said)
{
    for (uint32_t i = 0, first = 0; i < said->audits_count; i++) {
        if (said->audits[i].command != said->audits[first].command)
            first = i;
        if (said->audits[i].kind == STATE_AUDIT_DENIED || i - first >= AUDIT_COPIES_MAX)
            continue;
        audit_applied(sv, &said->audits[i]);
        budget_spend(&sv->budget, WORK_SEND);
    }
}
