/* template_expand.c - fills a parsed template with the values of a tree; see template.h. */
#include <string.h>

#include "tools/coordctl/render/template.h"
#include "tools/coordctl/units.h"

struct expansion {
    const struct tag *tags;
    const struct tree *nodes;
    struct quoted *out;
    struct problem *why;
    size_t steps;
};

struct scope {
    const struct tree *item; /* the current child of the nearest list, or NULL */
    const struct tree *dot;  /* the same, or the node of a nearer condition */
    bool first, last;
};

static bool expand(struct expansion *e, size_t from, size_t to, struct scope scope);

static const struct tree *look_up(const struct expansion *e, const char *name, struct scope scope)
{
    if (name[0] == '/')
        return tree_find(e->nodes, units_path_inside(name));
    if (strcmp(name, ".") == 0)
        return scope.dot;
    if (scope.item == NULL || strcmp(name, "value") == 0 || strcmp(name, "name") == 0)
        return scope.item;
    return tree_find(scope.item, strncmp(name, "./", 2) == 0 ? name + 2 : name);
}

static bool expand_value(struct expansion *e, const struct tag *tag, struct scope scope)
{
    const struct tree *node = look_up(e, tag->text, scope);
    const char *wrong = "does not exist";
    if (node != NULL) {
        bool is_name = strcmp(tag->text, "name") == 0;
        const char *text = is_name ? node->name : node->value;
        size_t length = is_name ? strlen(text) : node->length;
        if (tag->kind == TAG_RAW)
            quoted_add_literal(e->out, text, length);
        wrong = tag->kind == TAG_RAW ? NULL : quoted_add_value(e->out, text, length);
    }
    bool relative = tag->text[0] != '/' && scope.item != NULL;
    return wrong == NULL ||
           problem_set(e->why, "template line %zu: %s%s%s %s", tag->line, tag->text,
                       relative ? " of " : "", relative ? scope.item->name : "", wrong);
}

static bool is_true(const struct tree *node)
{
    size_t at = strncmp(node->value, "false", strlen("false")) == 0 ? strlen("false") : 0;
    return at + strspn(node->value + at, "\r\n") < node->length;
}

static bool expand_section(struct expansion *e, size_t index, struct scope scope)
{
    const struct tag *tag = &e->tags[index];
    bool inverted = tag->kind == TAG_INVERTED, asks_first = strcmp(tag->text, "@first") == 0;
    if (asks_first || strcmp(tag->text, "@last") == 0)
        return (asks_first ? scope.first : scope.last) == inverted ||
               expand(e, index + 1, tag->end, scope);
    const struct tree *node = look_up(e, tag->text, scope);
    size_t end = node != NULL && strcmp(tag->text, "value") != 0 ? node->count : 0;
    while (end > 0 && !node->children[end - 1].exists)
        end--;
    if (inverted || end == 0) {
        bool holds = end > 0 || (node != NULL && !tag->is_list && is_true(node));
        scope.dot = inverted ? scope.dot : node;
        return holds == inverted || expand(e, index + 1, tag->end, scope);
    }
    for (size_t i = 0, shown = 0; i < end; i++) {
        const struct tree *child = &node->children[i];
        if (child->exists && !expand(e, index + 1, tag->end,
                                     (struct scope){child, child, shown++ == 0, i + 1 == end}))
            return false;
    }
    return true;
}

static bool expand(struct expansion *e, size_t from, size_t to, struct scope scope)
{
    for (size_t i = from; i < to; i = e->tags[i].end) {
        const struct tag *tag = &e->tags[i];
        bool is_value = tag->kind == TAG_VALUE || tag->kind == TAG_RAW;
        if (tag->kind == TAG_TEXT)
            quoted_add_literal(e->out, tag->text, strlen(tag->text));
        else if (!(is_value ? expand_value(e, tag, scope) : expand_section(e, i, scope)))
            return false;
        if (++e->steps > TEMPLATE_STEPS_MAX || e->out->length > TEMPLATE_OUTPUT_BYTES_MAX)
            return problem_set(e->why, "the template expands to more than %d parts or %d bytes",
                               TEMPLATE_STEPS_MAX, TEMPLATE_OUTPUT_BYTES_MAX);
    }
    return true;
}

bool template_expand(const struct mustache *t, const struct tree *nodes, struct quoted *out,
                     struct problem *why)
{
    struct expansion e = {t->tags, nodes, out, why, 0};
    return expand(&e, 0, t->count, (struct scope){0});
}
