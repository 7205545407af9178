/* tree.c - tree: all that is below a node. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/node/options.h"
#include "tools/coordctl/commands/node/stats.h"

static void print_details(const coord_stat *stat)
{
    printf("  (%s%" PRIu32 " bytes, generation %" PRIu64 "%s%s)",
           stat->owner_session != 0 ? "ephemeral, " : "", stat->content_bytes,
           stat->content_generation, stat->lock_exclusive || stat->lock_shared ? ", locked " : "",
           stat->lock_exclusive || stat->lock_shared ? lock_word(stat) : "");
}

static void print_name(const struct arguments *a, const char *name, const struct tree *node)
{
    const coord_stat stat = stats_of(node);
    text_write(stdout, name, strlen(name));
    if (option_is_set(a, &option_long))
        print_details(&stat);
    putchar('\n');
}

/* The depth of a path bounds this recursion and the next. */
static void draw_children(const struct arguments *a, const struct tree *node, const char *indent)
{
    for (size_t i = 0; i < node->count; i++) {
        bool is_last = i + 1 == node->count;
        char *below = memory_join(indent, is_last ? "    " : "│   ", "");
        printf("%s%s", indent, is_last ? "└── " : "├── ");
        print_name(a, node->children[i].name, &node->children[i]);
        draw_children(a, &node->children[i], below);
        free(below);
    }
}

/* `siblings` is NULL at the top. */
static void print_json(const char *path, const struct tree *node, struct json_list *siblings)
{
    const coord_stat stat = stats_of(node);
    cJSON *head = cJSON_CreateObject();
    if (siblings != NULL)
        json_add_text(head, "name", node->name);
    json_add_text(head, "path", path);
    json_add_stat(head, &stat);
    struct json_list children = siblings != NULL ? json_list_nest(siblings, head, "children")
                                                 : json_list_begin(head, "children", stdout);
    for (size_t i = 0; i < node->count; i++) {
        char *child = tree_path(path, node->children[i].name);
        print_json(child, &node->children[i], &children);
        free(child);
    }
    json_list_end(&children);
}

static int node_tree(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands_count > 0 ? a->operands[0] : "/";
    struct stats s = {0};
    int code = cell_need_reader(cell);
    if (code == EXIT_DONE)
        code = stats_fetch(cell, path, COORD_LEASE, &s);
    if (code == EXIT_DONE && a->format == OUTPUT_JSON) {
        print_json(path, &s.nodes, NULL);
    } else if (code == EXIT_DONE) {
        print_name(a, path, &s.nodes);
        draw_children(a, &s.nodes, "");
    }
    tree_release(&s.nodes);
    return unreadable_finish(&s.unreadable, code);
}

static const struct command rows[] = {
    {.name = "tree",
     .summary = "show a node and its descendants as a tree",
     .details = "Each node is listed separately, so the tree is not a snapshot of one moment.\n",
     .example = "tree /app",
     .form = {.operands = "[PATH]", .operands_max = 1, .options = {&option_long}},
     .shell = SHELL_SESSION | SHELL_PAGED | SHELL_HERE,
     .is_span = true,
     .run = node_tree},
};

const struct topic topic_tree = TOPIC("Node", rows);
