/* template_parse.c - turns a template into a flat list of tags; see template.h. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/files/text_file.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/coordctl/cli/typed.h"
#include "tools/coordctl/render/template.h"

enum { DELIMITER_BYTES = 16, NAME_BYTES_MAX = 1024 };

struct parser {
    struct mustache *t;
    struct problem *why;
    const char *begin, *at, *tag_end;
    size_t line, capacity;
    size_t sections[TEMPLATE_DEPTH_MAX], depth; /* the indexes of the open sections */
    char open[DELIMITER_BYTES], close[DELIMITER_BYTES];
};

static const char *add_tag(struct parser *p, enum tag_kind kind, const char *text, size_t length)
{
    struct mustache *t = p->t;
    if (t->count == p->capacity) {
        p->capacity = 2 * p->capacity + 1;
        t->tags = memory_resize(t->tags, p->capacity, sizeof(*t->tags));
    }
    t->tags[t->count] = (struct tag){.kind = kind,
                                     .text = memory_copy(text, length),
                                     .line = p->line,
                                     .end = t->count + 1,
                                     .parent = p->depth > 0 ? p->sections[p->depth - 1] : 0,
                                     .from = (size_t)(p->at - p->begin)};
    return t->tags[t->count++].text;
}

static void advance(struct parser *p, const char *to)
{
    for (; p->at < to; p->at++)
        p->line += *p->at == '\n';
}

static bool covers(struct source a, struct source b)
{
    const char *outer = paths_inside(a.path), *inner = paths_inside(b.path);
    size_t n = strlen(outer);
    if (strcmp(outer, inner) == 0)
        return a.subtree || !b.subtree;
    return a.subtree && strncmp(outer, inner, n) == 0 && (n == 1 || inner[n] == '/');
}

static bool add_source(struct parser *p, struct source source)
{
    struct mustache *t = p->t;
    size_t kept = 0;
    for (size_t i = 0; i < t->sources_count; i++)
        if (covers(t->sources[i], source))
            return true;
    for (size_t i = 0; i < t->sources_count; i++)
        if (!covers(source, t->sources[i]))
            t->sources[kept++] = t->sources[i];
    if (kept == TEMPLATE_SOURCES_MAX)
        return problem_set(p->why, "line %zu: more than %d paths", p->line, TEMPLATE_SOURCES_MAX);
    t->sources[kept] = source;
    t->sources_count = kept + 1;
    return true;
}

size_t template_skip_ups(const char **name)
{
    size_t ups = 0;
    for (; strncmp(*name, "../", strlen("../")) == 0; *name += strlen("../"))
        ups++;
    return ups;
}

bool template_is_position(const char *name)
{
    (void)template_skip_ups(&name);
    return strcmp(name, "@first") == 0 || strcmp(name, "@last") == 0;
}

/* Such a name matches no node, so a section would be false for ever. */
static bool has_bad_component(const char *name)
{
    if (strcmp(name, ".") == 0)
        return false;
    const char *at = name + (strncmp(name, "./", 2) == 0 ? 2 : name[0] == '/');
    for (size_t length;; at += length + 1) {
        length = strcspn(at, "/");
        if (length > 0 && length <= 2 && strspn(at, ".") == length)
            return true;
        if (at[length] == '\0')
            return false;
    }
}

/* A name such as *.example.com is ordinary, so only a star at the end of a component counts. */
static bool has_wildcard(const char *name)
{
    return name[strlen(name) - 1] == '*' || strstr(name, "*/") != NULL;
}

/* A relative name makes the outermost section a list if it can refer to no other one. */
static bool bind_relative(struct parser *p, const char *name)
{
    const char *rest = name;
    size_t ups = template_skip_ups(&rest), sections = 0, outermost = 0;
    for (size_t i = p->depth; i-- > 0;) {
        if (p->t->tags[p->sections[i]].kind == TAG_SECTION) {
            sections++;
            outermost = i;
        }
    }
    if (sections == 0)
        return problem_set(p->why, "line %zu: '%s' is outside a section; a path starts with /",
                           p->line, name);
    if (sections <= ups)
        return problem_set(p->why, "line %zu: '%s' leads out of the outermost list", p->line, name);
    p->t->tags[p->sections[outermost]].is_list |=
        outermost + 1 + ups == p->depth && strcmp(name, ".") != 0;
    return true;
}

/* The same for the spellings of one name, as far as the template shows that. */
static const char *plain_name(const char *name)
{
    return name[0] == '/' ? paths_inside(name) : name + (strncmp(name, "./", 2) == 0 ? 2 : 0);
}

/* Marks the open sections whose node the value tag `name` prints. */
static void note_printed(struct parser *p, const char *name)
{
    bool is_nearest = true;
    for (size_t i = p->depth; i-- > 0;) {
        struct tag *section = &p->t->tags[p->sections[i]];
        if (section->kind != TAG_SECTION || template_is_position(section->text))
            continue;
        section->false_is_value |=
            strcmp(plain_name(name), plain_name(section->text)) == 0
                ? name[0] != '.' || is_nearest
                : is_nearest && (strcmp(name, ".") == 0 ||
                                 (strcmp(name, "value") == 0 && strcmp(section->text, ".") == 0));
        is_nearest = false;
    }
}

static bool add_named(struct parser *p, enum tag_kind kind, const char *name)
{
    bool opens = kind == TAG_SECTION || kind == TAG_INVERTED;
    name += strspn(name, " \t");
    if (name[0] == '\0' || strchr(name, '\n') != NULL)
        return problem_set(p->why, "line %zu: a tag needs a name on one line", p->line);
    if (strlen(name) > NAME_BYTES_MAX)
        return problem_set(p->why, "line %zu: a name exceeds %d bytes", p->line, NAME_BYTES_MAX);
    if (strstr(name, p->open) != NULL)
        return problem_set(p->why, "line %zu: a tag cannot contain another tag", p->line);
    if (opens && has_wildcard(name))
        return problem_set(p->why,
                           "line %zu: '%s' has a wildcard; a section lists the children of its "
                           "node without one",
                           p->line, name);
    const char *rest = name;
    if ((template_skip_ups(&rest) > 0 && strcspn(rest, "/") == 0) || has_bad_component(rest))
        return problem_set(p->why, "line %zu: a component of '%s' is empty, . or ..", p->line,
                           name);
    if (opens && p->depth == TEMPLATE_DEPTH_MAX)
        return problem_set(p->why, "line %zu: more than %d nested sections", p->line,
                           TEMPLATE_DEPTH_MAX);
    name = add_tag(p, kind, name, strlen(name));
    if (!(name[0] == '/' ? add_source(p, (struct source){name, opens}) : bind_relative(p, name)))
        return false;
    if (opens)
        p->sections[p->depth++] = p->t->count - 1;
    else
        note_printed(p, name);
    p->t->has_inverted |= kind == TAG_INVERTED;
    return true;
}

static bool names_open_section(const struct parser *p, const char *name)
{
    return p->depth > 0 && strcmp(name, p->t->tags[p->sections[p->depth - 1]].text) == 0;
}

static bool is_closing(const struct parser *p, const char *tag)
{
    return tag[0] == '/' && (tag[1] == '\0' || tag[1] == '/' || names_open_section(p, tag + 1));
}

static bool close_section(struct parser *p, const char *name)
{
    if (p->depth == 0 || (name[0] != '\0' && !names_open_section(p, name)))
        return problem_set(p->why, "line %zu: {{/%s}} matches no open section", p->line, name);
    struct tag *section = &p->t->tags[p->sections[--p->depth]];
    section->end = p->t->count;
    section->to = (size_t)(p->tag_end - p->begin);
    return true;
}

static bool set_delimiters(struct parser *p, const char *tag)
{
    int length = 0;
    if (sscanf(tag, "= %15[^ =]%*[ ]%15[^ =] =%n", p->open, p->close, &length) == 2 &&
        tag[length] == '\0')
        return true;
    return problem_set(p->why, "line %zu: write new delimiters like {{=<%% %%>=}}", p->line);
}

/* As part of a name, a special blank would make a section false for ever. */
static bool check_blanks(struct parser *p, const char *tag)
{
    if (tag[0] == '!')
        return true;
    const char *space = NULL, *stray = typed_stray_blank(tag + strspn(tag, "=#^&{"), &space);
    if (p->t->space == NULL) {
        p->t->space = space;
        p->t->space_line = p->line;
    }
    return stray == NULL ||
           problem_set(p->why, "line %zu: a tag contains %s; retype it in ASCII", p->line, stray);
}

static bool take_tag(struct parser *p, const char *tag)
{
    switch (tag[0]) {
    case '!':
        return true;
    case '=':
        return set_delimiters(p, tag);
    case '#':
        return add_named(p, TAG_SECTION, tag + 1);
    case '^':
        return add_named(p, TAG_INVERTED, tag + 1);
    case '&':
    case '{':
        return add_named(p, TAG_RAW, tag + 1);
    case '>':
        return problem_set(p->why, "line %zu: partials are not supported", p->line);
    default:
        return is_closing(p, tag) ? close_section(p, tag + 1) : add_named(p, TAG_VALUE, tag);
    }
}

static const char *before_blanks(const char *begin, const char *end)
{
    while (end > begin && (end[-1] == ' ' || end[-1] == '\t'))
        end--;
    return end;
}

/* Extends a tag to its whole line if the line has nothing else. */
static void take_line(const struct parser *p, const char **from, const char **to)
{
    const char *left = before_blanks(p->at, *from), *right = *to + strspn(*to, " \t\r");
    if ((left == p->begin || left[-1] == '\n') && (*right == '\n' || *right == '\0')) {
        *from = left;
        *to = right + (*right == '\n');
    }
}

static bool parse_tag(struct parser *p, const char *from)
{
    const char *inner = from + strlen(p->open), *text = p->at;
    char close[DELIMITER_BYTES + 1];
    snprintf(close, sizeof(close), "%s%s", *inner == '{' ? "}" : "", p->close);
    inner += strspn(inner, " \t");
    const char *end = strstr(inner, close);
    if (end == NULL) {
        advance(p, from);
        return problem_set(p->why, "line %zu: %s is missing", p->line, close);
    }
    const char *to = end + strlen(close);
    char *tag = memory_copy(inner, (size_t)(before_blanks(inner, end) - inner));
    if (strchr("!=#^", tag[0]) != NULL || is_closing(p, tag))
        take_line(p, &from, &to);
    add_tag(p, TAG_TEXT, text, (size_t)(from - text));
    advance(p, from);
    p->tag_end = to;
    bool ok = check_blanks(p, tag) && take_tag(p, tag);
    advance(p, to);
    free(tag);
    return ok;
}

/* All sections of one path agree on whether it is a list. */
static void share_lists(struct mustache *t)
{
    struct tree lists = {0};
    for (size_t i = 0; i < t->count; i++)
        if (t->tags[i].is_list)
            tree_set(&lists, t->tags[i].text, "", 0);
    for (size_t i = 0; i < t->count; i++)
        t->tags[i].is_list =
            t->tags[i].text[0] == '/' && tree_find(&lists, t->tags[i].text) != NULL;
    tree_release(&lists);
}

/* 0 for sections of one name in the same enclosing section. */
static int compare_subjects(const struct tag *a, const struct tag *b)
{
    if (a->parent != b->parent)
        return a->parent < b->parent ? -1 : 1;
    return strcmp(plain_name(a->text), plain_name(b->text));
}

static int by_subject(const void *x, const void *y)
{
    const struct tag *a = *(struct tag *const *)x, *b = *(struct tag *const *)y;
    int order = compare_subjects(a, b);
    return order != 0 ? order : (a > b) - (a < b);
}

/* The distance between a section and a later one of the opposite kind, or else SIZE_MAX. */
static size_t pair_distance(const struct tag *a, const struct tag *b)
{
    return a->kind != b->kind && compare_subjects(a, b) == 0 ? b->from - a->to : SIZE_MAX;
}

/* A section and the inverted one beside it are the two branches of one choice, so they must agree
 * on `false`. Other conditions on the same node are independent of them. */
static void pair_branches(struct mustache *t)
{
    struct tag **s = memory_resize(NULL, t->count, sizeof(struct tag *));
    size_t count = 0;
    for (size_t i = 0; i < t->count; i++)
        if (t->tags[i].kind == TAG_SECTION || t->tags[i].kind == TAG_INVERTED)
            s[count++] = &t->tags[i];
    qsort(s, count, sizeof(struct tag *), by_subject);
    for (size_t i = 0; i + 1 < count; i++) {
        size_t distance = pair_distance(s[i], s[i + 1]);
        if (distance == SIZE_MAX || (i + 2 < count && pair_distance(s[i + 1], s[i + 2]) < distance))
            continue;
        s[i]->false_is_value |= s[i + 1]->false_is_value;
        s[i + 1]->false_is_value = s[i]->false_is_value;
        i++;
    }
    free(s);
}

bool template_parse(struct mustache *t, const char *text, size_t length, struct problem *why)
{
    const struct text_file file = text_file_of(text, length);
    *t = (struct mustache){.sources =
                               memory_resize(NULL, TEMPLATE_SOURCES_MAX, sizeof(*t->sources))};
    if (file.bad_line != 0)
        return problem_set(why, "line %zu: " TEXT_FILE_ERROR, file.bad_line);
    text = file.text;
    struct parser p = {t, why, text, text, .line = 1, .open = "{{", .close = "}}"};
    for (const char *from; (from = strstr(p.at, p.open)) != NULL;)
        if (!parse_tag(&p, from))
            return false;
    add_tag(&p, TAG_TEXT, p.at, strlen(p.at));
    if (p.depth > 0) {
        const struct tag *open = &t->tags[p.sections[p.depth - 1]];
        return problem_set(why, "line %zu: the section %s is not closed with {{/}}", open->line,
                           open->text);
    }
    share_lists(t);
    pair_branches(t);
    return t->sources_count > 0 || problem_set(why, "names no node, such as {{/app/port}}");
}

void template_release(struct mustache *t)
{
    for (size_t i = 0; i < t->count; i++)
        free(t->tags[i].text);
    free(t->tags);
    free(t->sources);
    *t = (struct mustache){0};
}
