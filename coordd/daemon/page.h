/* page.h - writes Prometheus' text format.
 *
 * The format wants all series of a metric together, under one description. A page takes them in any
 * order, and groups them by name. */
#ifndef COORD_DAEMON_PAGE_H
#define COORD_DAEMON_PAGE_H

#include <stdio.h>

#include "libcoord/base/bytes.h"
#include "libcoord/base/histogram.h"

enum { PAGE_FAMILIES_MAX = 96 }; /* more are a bug */

/* A page of metrics. A zeroed page is empty. Names and descriptions are constants. */
struct page {
    const char *cell;    /* borrowed; if set, a label of each series that is added */
    struct buffer label; /* of the next series */
    struct page_family {
        const char *name, *type, *help;
        struct buffer lines;
    } families[PAGE_FAMILIES_MAX];
    uint32_t count;
};

/* Gives the next series one more label. Returns `p`. */
struct page *page_with(struct page *p, const char *key, const char *value);
void page_gauge(struct page *p, const char *name, double value, const char *help);
void page_counter(struct page *p, const char *name, double value, const char *help);
void page_histogram(struct page *p, const char *name, const struct histogram *h, const char *help);
/* Prints the page, and releases its memory. */
void page_finish(struct page *p, FILE *out);

#endif
