/* audit.c - the audit log's entries for a ZooKeeper write, one for each change up to a limit. */
#include "coordd/contract/audit_entry.h"
#include "coordd/service/zookeeper/inner.h"

enum { AUDITED_PARTS_MAX = LIMIT_TRANSACTION_PARTS }; /* the last entry counts the further parts */

static void report(struct service *sv, const struct state_audit *applied, const char *op,
                   const char *path, size_t omitted)
{
    const Coord__V1__ZooKeeperWrite *w = applied->command->zookeeper_write;
    struct buffer entry = audit_entry_begin("", "write", applied->command->principal);

    audit_entry_text(&entry, "op", op);
    audit_entry_text(&entry, "tree", w->root);
    audit_entry_text(&entry, "path", path);
    audit_entry_number(&entry, "session", w->session);
    audit_entry_number(&entry, "revision", applied->revision);
    if (omitted > 0)
        audit_entry_number(&entry, "more_parts", omitted);
    audit_entry_end(&entry, AUDIT_CLASS_WRITE, sv->out);
    budget_spend(&sv->budget, WORK_SEND);
}

/* Returns the path of a part. For a create it is the resulting path, which has the suffix of a
 * sequential node. */
static const char *path_of_part(const struct state_audit *applied, size_t i)
{
    const Coord__V1__ZooKeeperPart *part = applied->command->zookeeper_write->parts[i];

    return part->kind == COORD__V1__ZOO_KEEPER_PART__KIND__CREATE
               ? (const char *)applied->zookeeper->parts[i].path.data
               : part->path;
}

void zookeeper_audit_write(struct service *sv, const struct state_audit *applied)
{
    static const char *const names[] = {
        [COORD__V1__ZOO_KEEPER_PART__KIND__CREATE] = "zookeeper_create",
        [COORD__V1__ZOO_KEEPER_PART__KIND__DELETE] = "zookeeper_delete",
        [COORD__V1__ZOO_KEEPER_PART__KIND__SET] = "zookeeper_set",
        [COORD__V1__ZOO_KEEPER_PART__KIND__SET_ACL] = "zookeeper_set_acl"};
    const Coord__V1__ZooKeeperWrite *w = applied->command->zookeeper_write;
    size_t reported = 0;

    if (w->close)
        report(sv, applied, "end_session", "", 0);
    for (size_t i = 0; i < w->n_parts && !w->close && reported < AUDITED_PARTS_MAX; i++) {
        if (w->parts[i]->kind == COORD__V1__ZOO_KEEPER_PART__KIND__CHECK)
            continue;
        reported++;
        report(sv, applied, names[w->parts[i]->kind], path_of_part(applied, i),
               reported == AUDITED_PARTS_MAX ? w->n_parts - i - 1 : 0);
    }
}
