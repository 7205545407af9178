/* report.c - see report.h. */
#include "tools/coordctl/commands/data/report.h"

#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"

enum { CONFLICTS_SHOWN_MAX = 10 }; /* the others are counted */
static const char *const verbs[] = {"create", "update", "delete"};

static int check_sizes(const struct plan *p)
{
    for (size_t i = 0; i < p->nodes.count; i++) {
        const struct item *item = &p->nodes.items[i];
        if (p->actions[i] > PLAN_UPDATE || item->length <= NODES_CONTENT_BYTES_MAX)
            continue;
        return text_fail(EXIT_USAGE, "%s: the content has %zu bytes; the limit is %d", item->path,
                         item->length, NODES_CONTENT_BYTES_MAX);
    }
    return EXIT_DONE;
}

static int check_conflicts(const struct plan *p)
{
    size_t conflicts = 0;
    for (size_t i = 0; i < p->nodes.count; i++)
        if (p->actions[i] >= PLAN_CONFLICT && conflicts++ < CONFLICTS_SHOWN_MAX)
            text_message("%s: exists %s", p->nodes.items[i].path,
                         p->actions[i] == PLAN_OWNED ? "as an ephemeral node"
                                                     : "with other content");
    if (conflicts == 0)
        return EXIT_DONE;
    return text_fail(EXIT_REFUSED, "%zu conflict%s; nothing was written%s", conflicts,
                     conflicts == 1 ? "" : "s",
                     p->counts[PLAN_CONFLICT] > 0 ? "; use --overwrite or --skip-existing" : "");
}

int report_obstacles(const struct plan *p)
{
    int code = check_sizes(p);
    return code == EXIT_DONE ? check_conflicts(p) : code;
}

void report_changes(const struct plan *p)
{
    for (size_t i = 0; i < p->nodes.count; i++)
        if (p->actions[i] <= PLAN_DELETE)
            text_line("%s  %s", verbs[p->actions[i]], p->nodes.items[i].path);
}

cJSON *report_json(const struct plan *p, bool dry_run, size_t transactions)
{
    static const char *const totals[] = {"created", "updated", "deleted", "unchanged", "skipped"};
    cJSON *object = cJSON_CreateObject();
    json_add_bool(object, "dry_run", dry_run);
    for (size_t i = PLAN_CREATE; i <= PLAN_SKIP; i++)
        json_add_u64(object, totals[i], p->counts[i]);
    json_add_u64(object, "transactions", transactions);
    cJSON *changes = dry_run ? cJSON_AddArrayToObject(object, "changes") : NULL;
    for (size_t i = 0; dry_run && i < p->nodes.count; i++) {
        if (p->actions[i] > PLAN_DELETE)
            continue;
        cJSON *change = json_append_object(changes);
        json_add_text(change, "path", p->nodes.items[i].path);
        json_add_text(change, "action", verbs[p->actions[i]]);
    }
    return object;
}
