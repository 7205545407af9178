/* writes.c - prints the changes of nodes and access lists; see history.h. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/utf8.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/hunks.h"
#include "tools/coordctl/commands/data/nodes.h"
#include "tools/coordctl/commands/past/history.h"
#include "tools/coordctl/commands/past/moment.h"

/* So many changes of several nodes by one session, without such a pause, are one row. */
enum { MASS_COUNT_MIN = 10, MASS_PAUSE_MS = 10000 };

struct row {
    const coord_change *first, *last;
    size_t place;                            /* of `last` among the changes */
    size_t counts[COORD_CHANGE_DELETED + 1]; /* by kind; all 0 for a single change */
    char *folder;                            /* owned; of a mass change, or NULL */
};

static const char *verb_of(coord_change_kind kind)
{
    static const char *const verbs[] = {"", "created", "wrote", "deleted", "set rights", "forgot"};
    return kind <= COORD_CHANGE_FORGOT ? verbs[kind] : "changed";
}

static int by_place(const void *left, const void *right)
{
    const struct row *a = left, *b = right;
    return (a->place > b->place) - (a->place < b->place);
}

/* 0 for a change that is never part of a mass. */
static uint64_t caller_of(const struct row *r)
{
    return r->first->kind <= COORD_CHANGE_DELETED ? r->first->author.session : 0;
}

static int by_caller(const void *left, const void *right)
{
    uint64_t a = caller_of(left), b = caller_of(right);
    return a != b ? (a > b) - (a < b) : by_place(left, right);
}

/* Returns whether the rows are of several nodes, and then describes them in *ret. */
static bool join(const struct row *rows, size_t count, struct row *ret)
{
    struct row mass = {.first = rows[0].first,
                       .last = rows[count - 1].last,
                       .place = rows[count - 1].place,
                       .folder = memory_join(rows[0].first->path, "", "")};
    bool has_several = false;
    for (const struct row *r = rows; r < rows + count; r++) {
        mass.counts[r->first->kind]++;
        has_several |= strcmp(r->first->path, mass.first->path) != 0;
        while (!nodes_within(r->first->path, mass.folder))
            nodes_cut_to_parent(mass.folder);
    }
    if (has_several)
        *ret = mass;
    else
        free(mass.folder);
    return has_several;
}

/* Returns the number of rows that are left. */
static size_t join_masses(struct row *rows, size_t count)
{
    size_t kept = 0;
    qsort(rows, count, sizeof(*rows), by_caller);
    for (size_t from = 0, to; from < count; from = to) {
        uint64_t caller = caller_of(&rows[from]);
        for (to = from + 1; to < count && caller != 0 && caller_of(&rows[to]) == caller &&
                            rows[to].first->time_ms - rows[to - 1].first->time_ms < MASS_PAUSE_MS;)
            to++;
        if (to - from >= MASS_COUNT_MIN && join(rows + from, to - from, &rows[kept]))
            kept++;
        else
            for (size_t i = from; i < to; i++)
                rows[kept++] = rows[i];
    }
    qsort(rows, kept, sizeof(*rows), by_place);
    return kept;
}

static void add_mass(struct table *t, const struct row *r, const struct view *v)
{
    char what[96] = "";
    for (coord_change_kind kind = COORD_CHANGE_CREATED; kind <= COORD_CHANGE_DELETED; kind++)
        if (r->counts[kind] > 0)
            snprintf(what + strlen(what), sizeof(what) - strlen(what), "%s%s %zu",
                     what[0] != '\0' ? ", " : "", verb_of(kind), r->counts[kind]);
    table_add(t, "%s nodes in", what);
    table_add(t, "%s", cell_spell(v->cell, r->folder));
    table_add(t, "%s", "");
}

static void add_single(struct table *t, const coord_change *c, const struct view *v)
{
    char *before = changes_describe_value(&c->before), *after = changes_describe_value(&c->after);
    table_add(t, "%s", verb_of(c->kind));
    if (v->has_paths)
        table_add(t, "%s", cell_spell(v->cell, c->path));
    if (c->kind == COORD_CHANGE_FORGOT)
        table_add(t, "the old values%s", c->subtree ? " of the subtree" : "");
    else if (c->kind == COORD_CHANGE_CREATED || c->kind == COORD_CHANGE_DELETED)
        table_add(t, "%s", c->kind == COORD_CHANGE_CREATED ? after : before);
    else
        table_add(t, "%s -> %s", before, after);
    free(before);
    free(after);
}

static void add_gap(struct table *t, const coord_change *c, const struct view *v, const char *text)
{
    for (int i = 0; i < 3; i++)
        table_add(t, "%s", i == 0 ? "..." : "");
    table_add(t, "gap");
    if (v->has_paths)
        table_add(t, "%s", cell_spell(v->cell, c->path));
    table_add(t, "%s", text);
}

static void add_row(struct table *t, const struct row *r, const struct view *v)
{
    char time[MOMENT_TEXT_BYTES], *who = changes_describe_author(&r->first->author);
    bool is_single = r->folder == NULL;

    moment_format_minute(r->first->time_ms, time);
    if (is_single && r->first->follows_gap)
        add_gap(t, r->first, v, "earlier writes were not kept");
    if (r->first->revision == r->last->revision)
        table_add(t, "%" PRIu64, r->first->revision);
    else
        table_add(t, "%" PRIu64 "-%" PRIu64, r->first->revision, r->last->revision);
    table_add(t, "%s", time);
    table_add(t, "%s", who);
    if (is_single)
        add_single(t, r->first, v);
    else
        add_mass(t, r, v);
    if (is_single && r->first->after.status == COORD_VALUE_LOST)
        add_gap(t, r->first, v, "later writes were too frequent to keep");
    free(who);
}

void writes_print_table(const struct shown *s, const struct view *v)
{
    const char *const titles[] = {
        "REVISION", "TIME", "WHO", "WHAT", v->has_paths ? "PATH" : "VALUE", "VALUE"};
    struct row *rows = memory_resize(NULL, s->count + 1, sizeof(*rows));
    for (size_t i = 0; i < s->count; i++)
        rows[i] = (struct row){.first = s->list[i], .last = s->list[i], .place = i};
    size_t count = v->has_paths ? join_masses(rows, s->count) : s->count;

    struct table t;
    table_begin(&t, titles, (uint32_t)(sizeof(titles) / sizeof(titles[0])) - !v->has_paths);
    for (size_t i = 0; i < count; i++) {
        if (i >= view_first(v, count))
            add_row(&t, &rows[i], v);
        free(rows[i].folder);
    }
    table_print(&t, stdout);
    table_release(&t);
    free(rows);
}

/* Returns NULL unless the value is known text, or there was none. */
static const char *text_of(const coord_value *value)
{
    if (value->status != COORD_VALUE_KNOWN)
        return value->status == COORD_VALUE_NONE ? "" : NULL;
    return utf8_is_text(value->data, value->length) ? value->data : NULL;
}

static bool ends_line(const char *text)
{
    return text[0] != '\0' && text[strlen(text) - 1] == '\n';
}

static void print_diff(const coord_change *c)
{
    const char *before = text_of(&c->before), *after = text_of(&c->after);
    if (before != NULL && after != NULL) {
        /* Two values without a final line break need no remark on that. */
        const char *end = ends_line(before) || ends_line(after) ? "" : "\n";
        char *old = memory_join(before, before[0] != '\0' ? end : "", "");
        char *new = memory_join(after, after[0] != '\0' ? end : "", "");
        char *hunks = hunks_format(old, new);
        free(old);
        free(new);
        text_write_lines(stdout, hunks, strlen(hunks));
        free(hunks);
        return;
    }
    char *old = changes_describe_value(&c->before), *new = changes_describe_value(&c->after);
    text_line("%s -> %s", old, new);
    free(old);
    free(new);
}

void writes_print_diffs(const struct shown *s, const struct view *v)
{
    for (size_t i = view_first(v, s->count); i < s->count; i++) {
        const coord_change *c = s->list[i];
        char time[MOMENT_TEXT_BYTES], *who = changes_describe_author(&c->author);
        moment_format_minute(c->time_ms, time);
        if (c->follows_gap)
            text_line("...  earlier writes of %s were not kept", cell_spell(v->cell, c->path));
        text_line("%" PRIu64 "  %s  %s  %s  %s", c->revision, time, who, verb_of(c->kind),
                  cell_spell(v->cell, c->path));
        print_diff(c);
        free(who);
    }
}

void writes_add_json(cJSON *array, const struct shown *s, const struct view *v)
{
    static const char *const words[] = {"", "created", "content", "deleted", "acl", "forgot"};
    for (size_t i = view_first(v, s->count); i < s->count; i++) {
        const coord_change *c = s->list[i];
        cJSON *item = json_append_object(array);
        json_add_u64(item, "revision", c->revision);
        json_add_u64(item, "time_ms", c->time_ms);
        json_add_text(item, "event", words[c->kind]);
        json_add_text(item, "path", cell_spell(v->cell, c->path));
        changes_add_author(item, &c->author);
        changes_add_value(item, "before", &c->before);
        changes_add_value(item, "after", &c->after);
        json_add_bool(item, "follows_gap", c->follows_gap);
    }
}
