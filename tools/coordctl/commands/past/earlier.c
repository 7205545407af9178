/* earlier.c - see earlier.h. */
#include "tools/coordctl/commands/past/earlier.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tools/common/text.h"
#include "tools/coordctl/cli/output.h"

static void take_page(struct earlier *e, const coord_past_page *page)
{
    for (const coord_past_node *node = page->nodes; node < page->nodes + page->count; node++) {
        bool is_known = node->value.status == COORD_VALUE_KNOWN;
        struct item *item =
            nodes_add(&e->nodes, node->path, is_known ? node->value.data : "", node->value.length);
        item->implied = !is_known;
        item->transient = node->transient && node->value.length == 0;
        item->lock = node->value.of_leader ? TREE_LEADS : TREE_FREE;
        if (node->children_lost)
            nodes_add(&e->holes, node->path, "", 0);
    }
    e->revision = page->moment.revision;
    e->hidden_count += page->hidden_count;
    e->withheld_count += page->withheld_count;
}

coord_error earlier_read(struct cell *cell, const char *path, uint32_t depth, coord_moment moment,
                         coord_past_options options, struct earlier *e)
{
    coord_past_page *page = NULL;
    do {
        coord_past_page *next = NULL;
        coord_error error = coord_past_with(cell->session, path, depth, moment, &options, page,
                                            cell->deadline_ms, &next);
        coord_past_page_free(page);
        if (error != COORD_OK)
            return error;
        page = next;
        take_page(e, page);
    } while (page->more);
    coord_past_page_free(page);
    nodes_sort(&e->nodes);
    nodes_sort(&e->holes);
    return COORD_OK;
}

static int fetch(struct cell *cell, const struct arguments *a, uint32_t depth,
                 coord_past_options options, struct earlier *e)
{
    coord_moment moment;
    int code = moment_of(a, &moment);
    if (code == EXIT_DONE)
        code = cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = earlier_read(cell, a->operands[0], depth, moment, options, e);
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, a->operands[0], error);
}

static int refuse_missing(const struct cell *cell, const char *path)
{
    return cell_refused_with(cell, path, COORD_ERR_NO_NODE, "no such node at that moment");
}

int earlier_fetch(struct cell *cell, const struct arguments *a, uint32_t depth, bool may_be_missing,
                  struct nodes *n, uint64_t *ret_revision)
{
    struct earlier e = {0};
    int code = fetch(cell, a, depth, (coord_past_options)COORD_PAST_OPTIONS_INIT, &e);
    nodes_release(&e.holes);
    *n = e.nodes;
    *ret_revision = e.revision;
    if (code == EXIT_DONE && e.hidden_count > 0)
        return text_fail(EXIT_REFUSED, "%s: permission denied: %" PRIu64 " unreadable below it",
                         a->operands[0], e.hidden_count);
    return code == EXIT_DONE && n->count == 0 && !may_be_missing
               ? refuse_missing(cell, a->operands[0])
               : code;
}

void earlier_release(struct earlier *e)
{
    nodes_release(&e->nodes);
    nodes_release(&e->holes);
}

static void print_names(struct cell *cell, const struct arguments *a, const struct earlier *e,
                        bool is_recursive)
{
    struct json_list entries = {0};
    if (a->format == OUTPUT_JSON) {
        cJSON *head = cJSON_CreateObject();
        json_add_text(head, "path", a->operands[0]);
        json_add_u64(head, "revision", e->revision);
        entries = json_list_begin(head, "entries", stdout);
    }
    for (size_t i = 1; i < e->nodes.count; i++) {
        const char *path = cell_spell(cell, e->nodes.items[i].path), *name = strrchr(path, '/') + 1;
        if (a->format == OUTPUT_JSON) {
            cJSON *entry = cJSON_CreateObject();
            json_add_text(entry, "name", name);
            json_add_text(entry, "path", path);
            json_list_add(&entries, entry);
        } else if (a->format == OUTPUT_RAW) {
            puts(is_recursive ? path : name);
        } else {
            text_line("%s", is_recursive ? path : name);
        }
    }
    if (a->format == OUTPUT_JSON)
        json_list_end(&entries);
}

/* A lost value leaves its name known, so a listing asks for partial pages. */
int earlier_list(struct cell *cell, const struct arguments *a, bool is_recursive)
{
    const char *path = a->operands[0];
    struct earlier e = {0};
    const coord_past_options names = {.size = sizeof(names), .partial = true};
    int code = fetch(cell, a, is_recursive ? COORD_ANY_DEPTH : 1, names, &e);
    for (size_t i = 0; code <= EXIT_REFUSED && i < e.holes.count; i++)
        code = text_fail(EXIT_REFUSED, "%s: its children at that moment were not kept",
                         e.holes.items[i].path);
    if (code == EXIT_DONE && e.withheld_count > 0)
        code = text_fail(EXIT_REFUSED,
                         "%s: permission denied: it had nodes that you could not read", path);
    if (code == EXIT_DONE && e.nodes.count == 0)
        code = refuse_missing(cell, path);
    if (code == EXIT_DONE)
        print_names(cell, a, &e, is_recursive);
    if (code == EXIT_DONE && is_recursive && e.hidden_count > 0)
        code = text_fail(EXIT_REFUSED, "%s: permission denied: %" PRIu64 " unreadable below it",
                         path, e.hidden_count);
    earlier_release(&e);
    return code;
}
