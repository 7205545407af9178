/* hunks.c - see hunks.h. Source: E. Myers, An O(ND) difference algorithm, 1986, section 3. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/data/hunks.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"

static const long context_lines = 3;

struct line {
    const char *text; /* borrowed; includes the line feed */
    size_t length;
    bool changed;
};

struct side {
    struct line *lines;
    long count;
};

/* An empty, unchanged line follows the last one. The caller frees `lines`. */
static struct side split(const char *text)
{
    for (struct side s = {0};; s.count++) {
        size_t length = strcspn(text, "\n");
        length += text[length] == '\n';
        s.lines = memory_grow(s.lines, (size_t)s.count, sizeof(*s.lines));
        s.lines[s.count] = (struct line){.text = text, .length = length};
        if (length == 0)
            return s;
        text += length;
    }
}

static bool same(const struct line *a, const struct line *b)
{
    return a->length == b->length && memcmp(a->text, b->text, a->length) == 0;
}

/* The place in `reach` of the furthest x on diagonal k = x - y after d edits. */
static long place(long d, long k)
{
    return d * (d + 1) / 2 + (k + d) / 2;
}

static bool is_insertion(const long *reach, long d, long k)
{
    return k == -d || (k != d && reach[place(d - 1, k - 1)] < reach[place(d - 1, k + 1)]);
}

/* Returns the number of edits, or -1 beyond the bound. */
static long search(struct side a, struct side b, long *reach)
{
    for (long d = 0; d <= HUNKS_EDITS_MAX; d++) {
        for (long k = -d; k <= d; k += 2) {
            long x = 0;
            if (d > 0)
                x = is_insertion(reach, d, k) ? reach[place(d - 1, k + 1)]
                                              : reach[place(d - 1, k - 1)] + 1;
            while (x < a.count && x - k < b.count && same(&a.lines[x], &b.lines[x - k]))
                x++;
            reach[place(d, k)] = x;
            if (x == a.count && x - k == b.count)
                return d;
        }
    }
    return -1;
}

static void mark_changes(struct side a, struct side b)
{
    while (a.count > 0 && b.count > 0 && same(a.lines, b.lines)) {
        a = (struct side){a.lines + 1, a.count - 1};
        b = (struct side){b.lines + 1, b.count - 1};
    }
    while (a.count > 0 && b.count > 0 && same(&a.lines[a.count - 1], &b.lines[b.count - 1])) {
        a.count--;
        b.count--;
    }
    long most = a.count + b.count < HUNKS_EDITS_MAX ? a.count + b.count : HUNKS_EDITS_MAX;
    long *reach = memory_resize(NULL, (size_t)place(most, most) + 1, sizeof(*reach));
    long d = search(a, b, reach);
    for (long i = 0; d < 0 && i < a.count; i++)
        a.lines[i].changed = true;
    for (long i = 0; d < 0 && i < b.count; i++)
        b.lines[i].changed = true;
    for (long k = a.count - b.count; d > 0; d--) {
        bool inserts = is_insertion(reach, d, k);
        k += inserts ? 1 : -1;
        long x = reach[place(d - 1, k)];
        (inserts ? &b.lines[x - k] : &a.lines[x])->changed = true;
    }
    free(reach);
}

struct point {
    long x, y;
};

/* Moves past one line, and returns its sign; 0 at the end. */
static char advance(struct side a, struct side b, struct point *p)
{
    if (p->x == a.count && p->y == b.count)
        return 0;
    int sign = a.lines[p->x].changed ? '-' : b.lines[p->y].changed ? '+' : ' ';
    p->x += sign != '+';
    p->y += sign != '-';
    return (char)sign;
}

/* Prints the hunk whose first change is at p, and returns its end. */
static struct point print_hunk(struct side a, struct side b, struct point p, FILE *out)
{
    long lead = p.x < context_lines ? p.x : context_lines, unchanged = 0;
    struct point at = {p.x - lead, p.y - lead}, end = p;
    for (char sign; unchanged <= 2 * context_lines && (sign = advance(a, b, &p)) != 0;) {
        unchanged = sign == ' ' ? unchanged + 1 : 0;
        if (unchanged <= context_lines)
            end = p;
    }
    fprintf(out, "@@ -%ld,%ld +%ld,%ld @@\n", at.x + (end.x > at.x), end.x - at.x,
            at.y + (end.y > at.y), end.y - at.y);
    while (at.x < end.x || at.y < end.y) {
        char sign = advance(a, b, &at);
        const struct line *line = sign == '+' ? &b.lines[at.y - 1] : &a.lines[at.x - 1];
        fputc(sign, out);
        fwrite(line->text, 1, line->length, out);
        if (line->text[line->length - 1] != '\n')
            fputs("\n\\ No newline at end of file\n", out);
    }
    return end;
}

char *hunks_format(const char *before, const char *after)
{
    char *text, sign;
    size_t length;
    FILE *out = open_memstream(&text, &length);
    if (out == NULL)
        abort();
    struct side a = split(before), b = split(after);
    mark_changes(a, b);
    for (struct point p = {0, 0}, next = p; (sign = advance(a, b, &next)) != 0; p = next)
        if (sign != ' ')
            next = print_hunk(a, b, p, out);
    free(a.lines);
    free(b.lines);
    if (fclose(out) != 0)
        abort();
    return text;
}
