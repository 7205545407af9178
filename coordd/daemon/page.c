/* page.c - see page.h. */
#include "coordd/daemon/page.h"

#include <string.h>

#include "libcoord/base/check.h"

enum { NUMBER_BYTES = 32, US_PER_S = 1000 * 1000 };

static void put(struct buffer *b, const char *text)
{
    buffer_put(b, text, strlen(text));
}

static void put_label(struct buffer *labels, const char *key, const char *value)
{
    put(labels, labels->length == 0 ? "" : ",");
    put(labels, key);
    put(labels, "=\"");
    for (const char *c = value; *c != '\0'; c++) {
        if (*c == '"' || *c == '\\' || *c == '\n')
            put(labels, "\\");
        buffer_put(labels, *c == '\n' ? "n" : c, 1);
    }
    put(labels, "\"");
}

struct page *page_with(struct page *p, const char *key, const char *value)
{
    put_label(&p->label, key, value);
    return p;
}

/* Completes the labels of a series, and returns its family. */
static struct page_family *begin(struct page *p, const char *name, const char *type,
                                 const char *help)
{
    if (p->cell != NULL)
        put_label(&p->label, "cell", p->cell);
    for (uint32_t i = 0; i < p->count; i++) {
        if (strcmp(p->families[i].name, name) == 0)
            return &p->families[i];
    }
    CHECK(p->count < PAGE_FAMILIES_MAX);
    p->families[p->count] = (struct page_family){.name = name, .type = type, .help = help};
    return &p->families[p->count++];
}

static void put_line(struct page_family *f, const char *suffix, const struct buffer *labels,
                     double value)
{
    char number[NUMBER_BYTES];
    put(&f->lines, f->name);
    put(&f->lines, suffix);
    if (labels->length > 0) {
        put(&f->lines, "{");
        buffer_put(&f->lines, labels->data, labels->length);
        put(&f->lines, "}");
    }
    (void)snprintf(number, sizeof number, " %.15g\n", value);
    put(&f->lines, number);
}

void page_gauge(struct page *p, const char *name, double value, const char *help)
{
    put_line(begin(p, name, "gauge", help), "", &p->label, value);
    buffer_clear(&p->label);
}

void page_counter(struct page *p, const char *name, double value, const char *help)
{
    put_line(begin(p, name, "counter", help), "", &p->label, value);
    buffer_clear(&p->label);
}

void page_histogram(struct page *p, const char *name, const struct histogram *h, const char *help)
{
    struct page_family *f = begin(p, name, "histogram", help);
    size_t without_bound = p->label.length;
    uint64_t count = 0;
    for (uint32_t i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        char bound[NUMBER_BYTES] = "+Inf";
        if (i < HISTOGRAM_BOUNDS)
            (void)snprintf(bound, sizeof bound, "%.15g", (double)histogram_bound_us(i) / US_PER_S);
        count += h->counts[i];
        put_label(&p->label, "le", bound);
        put_line(f, "_bucket", &p->label, (double)count);
        p->label.length = without_bound;
    }
    put_line(f, "_sum", &p->label, (double)h->sum_us / US_PER_S);
    put_line(f, "_count", &p->label, (double)count);
    buffer_clear(&p->label);
}

void page_finish(struct page *p, FILE *out)
{
    for (struct page_family *f = p->families; f < p->families + p->count; f++) {
        (void)fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", f->name, f->help, f->name, f->type);
        (void)fwrite(f->lines.data, 1, f->lines.length, out);
        buffer_release(&f->lines);
    }
    buffer_release(&p->label);
}
