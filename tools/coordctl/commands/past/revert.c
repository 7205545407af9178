/* revert.c - puts a subtree back: its past is the source of an import that overwrites and deletes.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/bytes.h"
#include "tools/common/text.h"
#include "tools/coordctl/commands/data/apply.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/data/report.h"
#include "tools/coordctl/commands/past/changes.h"
#include "tools/coordctl/commands/past/earlier.h"
#include "tools/coordctl/commands/past/gains.h"
#include "tools/coordctl/commands/past/undo.h"

#define NOT_WHOLE "nothing was written; --partial reverts the other nodes"

enum { PATHS_SHOWN_MAX = 10 }; /* the others are counted */

static const struct option_row option_partial = {
    .name = "partial",
    .kind = OPTION_SWITCH,
    .help = "leave the nodes whose past was not kept, and revert the others"};

struct revert {
    struct cell *cell;
    const struct arguments *a;
    coord_moment moment;
    struct earlier past; /* its nodes move to the plan */
    struct plan plan;
    struct nodes authors; /* their names, as sorted paths */
    bool has_unknown_author;
    size_t transactions;
};

/* Names what is not known of the moment. Returns whether there is any. */
static bool name_unknown(const struct earlier *e)
{
    size_t count = 0;
    for (size_t i = 0; i < e->nodes.count; i++) {
        const struct item *item = &e->nodes.items[i];
        bool is_hole = nodes_find(&e->holes, item->path) != NULL;
        if ((item->implied || is_hole) && count++ < PATHS_SHOWN_MAX)
            text_message("%s: its %s at that moment %s not kept, or you may not read that",
                         item->path, is_hole ? "children" : "value", is_hole ? "were" : "was");
    }
    if (count > PATHS_SHOWN_MAX)
        text_message("the same holds for %zu further nodes", count - PATHS_SHOWN_MAX);
    if (e->withheld_count > 0)
        text_message("you could not read %" PRIu64 " of the deleted nodes", e->withheld_count);
    return count > 0 || e->withheld_count > 0;
}

static int read_past(struct revert *r)
{
    const char *path = r->a->operands[0];
    coord_past_options options = COORD_PAST_OPTIONS_INIT;
    options.partial = true;
    coord_error error = earlier_read(r->cell, path, COORD_ANY_DEPTH, r->moment, options, &r->past);
    if (error != COORD_OK)
        return cell_refused(r->cell, path, error);
    if (name_unknown(&r->past) && !option_is_set(r->a, &option_partial))
        return text_fail(EXIT_REFUSED, NOT_WHOLE);

    for (size_t i = 0; i < r->past.nodes.count; i++) {
        struct item *item = &r->past.nodes.items[i];
        bool leads = item->lock == TREE_LEADS;
        r->plan.skipped.of[LIVE_LEADER] += leads;
        item->only_if_needed = item->implied || item->transient || leads;
        item->implied |= leads;
        item->length = leads ? 0 : item->length;
        item->transient = false;
        item->lock = TREE_FREE;
        item->may_lack_children =
            r->past.withheld_count > 0 || nodes_find(&r->past.holes, item->path) != NULL;
    }
    r->plan.nodes = r->past.nodes;
    r->past.nodes = (struct nodes){0};
    return EXIT_DONE;
}

/* It asks after the planner has read the cell, so it sees every change that the plan takes back. */
static int read_authors(struct revert *r)
{
    const struct plan *p = &r->plan;
    struct changes c = {0};
    struct nodes changed = {0}; /* `unwanted` once an author is found */
    const coord_changes_options options = {.size = sizeof(options),
                                           .kinds = 1U << COORD_CHANGE_CREATED |
                                                    1U << COORD_CHANGE_WRITTEN |
                                                    1U << COORD_CHANGE_DELETED,
                                           .since = r->moment};
    coord_error error = changes_read(&c, r->cell, r->a->operands[0], true, &options);

    for (size_t i = 0; i < p->nodes.count; i++)
        if (p->actions[i] <= PLAN_DELETE)
            nodes_add(&changed, p->nodes.items[i].path, "", 0);
    nodes_sort(&changed);
    for (size_t i = 0; i < c.count; i++) {
        struct item *item = nodes_find(&changed, c.list[i]->path);
        const char *name = c.list[i]->author.principal;
        if (item == NULL)
            continue;
        item->unwanted = true;
        r->has_unknown_author |= c.list[i]->after.status == COORD_VALUE_LOST;
        if (name[0] != '\0' && nodes_find(&r->authors, name) == NULL) {
            nodes_add(&r->authors, name, "", 0);
            nodes_sort(&r->authors);
        }
    }
    nodes_drop_unwanted(&changed);
    r->has_unknown_author |= changed.count > 0;
    nodes_release(&changed);
    changes_release(&c);
    return error == COORD_OK ? EXIT_DONE : cell_refused(r->cell, r->a->operands[0], error);
}

/* The deletion of a ZooKeeper tree could not be taken back. */
static int check_whole(const struct revert *r)
{
    if (r->plan.spared != NULL)
        text_message("%s: a ZooKeeper tree is not recorded, so it is left as it is",
                     cell_spell(r->cell, r->plan.spared));
    if (r->past.hidden_count > 0)
        text_message("you may not read %" PRIu64 " of the deleted subtrees", r->past.hidden_count);
    bool is_whole = r->plan.spared == NULL && r->past.hidden_count == 0;
    return is_whole || option_is_set(r->a, &option_partial) ? EXIT_DONE
                                                            : text_fail(EXIT_REFUSED, NOT_WHOLE);
}

static int check(struct revert *r)
{
    bool has_gain = false;
    int code = check_whole(r);
    if (code == EXIT_DONE)
        code = report_obstacles(&r->plan);
    if (code == EXIT_DONE && !option_is_set(r->a, &option_accept_rights))
        code = gains_check(r->cell, &r->plan, r->moment, &has_gain);
    if (code == EXIT_DONE && has_gain)
        return text_fail(EXIT_REFUSED,
                         "nothing was written; --accept-rights accepts that, and changes no list");
    return code == EXIT_DONE ? read_authors(r) : code;
}

static void report_text(const struct revert *r, bool dry_run)
{
    const struct plan *p = &r->plan;
    struct buffer names = BUFFER_INIT;
    for (size_t i = 0; i < r->authors.count + r->has_unknown_author; i++) {
        const char *start = i == 0 ? "; takes back changes of " : ", ";
        const char *name = i < r->authors.count ? r->authors.items[i].path : "unrecorded authors";
        buffer_put(&names, start, strlen(start));
        buffer_put(&names, name, strlen(name));
    }
    buffer_put_u8(&names, 0);
    if (dry_run)
        report_changes(p);
    text_line("%zu created, %zu updated, %zu deleted%s%s", p->counts[PLAN_CREATE],
              p->counts[PLAN_UPDATE], p->counts[PLAN_DELETE], (const char *)names.data,
              dry_run ? " (dry run: nothing was written)" : "");
    buffer_release(&names);
}

static void report(const struct revert *r, bool dry_run)
{
    live_report(&r->plan.skipped);
    if (r->a->format != OUTPUT_JSON) {
        report_text(r, dry_run);
        return;
    }
    cJSON *object = report_json(&r->plan, dry_run, r->transactions);
    cJSON *authors = cJSON_AddArrayToObject(object, "authors");
    for (size_t i = 0; i < r->authors.count; i++)
        cJSON_AddItemToArray(authors, cJSON_CreateString(r->authors.items[i].path));
    json_finish(object, false, stdout);
}

static int carry_out(struct revert *r, bool dry_run)
{
    bool writes = !dry_run && plan_changes_count(&r->plan) > 0;
    char *top = writes ? plan_changed_top(&r->plan) : NULL;
    uint64_t revision = writes ? undo_begin(r->cell, r->a, top) : 0;
    r->transactions = apply_count_transactions(&r->plan);
    int code = dry_run ? EXIT_DONE : apply_plan(&r->plan, r->cell, "revert", &r->transactions);
    if (code == EXIT_DONE)
        report(r, dry_run);
    if (r->transactions > 0)
        undo_tell(r->cell, r->a, revision, top, NULL);
    free(top);
    return code;
}

static int past_revert(struct cell *cell, const struct arguments *a)
{
    struct revert r = {.cell = cell,
                       .a = a,
                       .plan = {.overwrites = true,
                                .deletes = true,
                                .spares_zookeeper = true,
                                .top = paths_inside(a->operands[0])}};
    bool dry_run = option_is_set(a, &option_dry_run);
    int code = moment_of(a, &r.moment);
    if (code == EXIT_DONE)
        code = dry_run ? cell_need_reader(cell) : cell_need_session(cell);
    if (code == EXIT_DONE)
        code = read_past(&r);
    if (code == EXIT_DONE)
        code = plan_make(&r.plan, cell, NULL);
    if (code == EXIT_DONE)
        code = check(&r);
    if (code == EXIT_DONE)
        code = carry_out(&r, dry_run);
    nodes_release(&r.authors);
    earlier_release(&r.past);
    plan_release(&r.plan);
    return code;
}

static const char *check_revert(const struct arguments *a)
{
    return moment_is_given(a) ? NULL : "--at or --before is missing";
}

static const struct command rows[] = {
    {.name = "revert",
     .summary = "put a node and its descendants back as they were",
     .details =
         "Takes back all later changes, and names their authors. It writes like 'import\n"
         "--overwrite --delete': it leaves job records, leaders' values, ephemeral nodes and\n"
         "access lists, deletes no locked node, and stops at a concurrent writer. Up to 128\n"
         "changes are one transaction. A revert can itself be reverted.\n" MOMENT_HELP,
     .example = "revert /app --at 0s --dry-run",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_at, &option_before, &option_dry_run, &option_partial,
                          &option_accept_rights, &option_always_subtree},
              .check = check_revert},
     .run = past_revert},
};

const struct topic topic_revert = TOPIC("Data", rows);
