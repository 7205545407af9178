/* expiry.c - see expiry.h. */
#include "coordd/rpc/expiry.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "coordd/net/tls_report.h"
#include "libcoord/base/check.h"
#include "libcoord/base/validity.h"

/* Orders entries by their certificate's end. The streams of one certificate are neighbours, so a
 * report skips them in one step. */
static int by_end(const void *key, const struct avl_node *node)
{
    const struct expiry *a = key, *b = container_of(node, struct expiry, by_end);
    if (a->from->certificate_end_s != b->from->certificate_end_s)
        return a->from->certificate_end_s < b->from->certificate_end_s ? -1 : 1;
    if (a->from->certificate_start_s != b->from->certificate_start_s)
        return a->from->certificate_start_s < b->from->certificate_start_s ? -1 : 1;
    int order = strcmp(a->from->principal, b->from->principal);
    if (order != 0)
        return order;
    return a->id < b->id ? -1 : a->id > b->id;
}

void expiry_add(struct avl *all, struct expiry *e, const struct connection *from, uint64_t id)
{
    *e = (struct expiry){.from = from, .id = id};
    CHECK(avl_insert(all, &e->by_end, e, by_end) == NULL);
}

void expiry_remove(struct avl *all, struct expiry *e)
{
    avl_remove(all, &e->by_end);
}

static struct client_certificate describe(const struct connection *from)
{
    struct client_certificate c = {.start_s = from->certificate_start_s,
                                   .end_s = from->certificate_end_s};
    (void)snprintf(c.principal, sizeof c.principal, "%s", from->principal);
    c.days = tls_days_until(c.end_s);
    c.ends_soon = validity_ends_soon(c.start_s, c.end_s, time(NULL));
    return c;
}

static bool is_listed(const struct client_certificates *report, const char *principal)
{
    for (uint32_t i = 0; i < report->expiring_count; i++)
        if (strcmp(report->expiring[i].principal, principal) == 0)
            return true;
    return false;
}

void expiry_report(const struct avl *all, struct client_certificates *ret)
{
    const struct avl_node *at = avl_first(all);
    ret->first = (struct client_certificate){.end_s = 0};
    ret->expiring_count = 0;
    for (uint32_t i = 0; at != NULL && i < EXPIRY_EXAMINED_MAX; i++) {
        const struct connection *from = container_of(at, struct expiry, by_end)->from;
        const struct client_certificate c = describe(from);
        if (i == 0)
            ret->first = c;
        if (c.days >= VALIDITY_WARNING_DAYS_MAX || ret->expiring_count == VALIDITY_CLIENTS_MAX)
            return;
        if (c.ends_soon && !is_listed(ret, c.principal))
            ret->expiring[ret->expiring_count++] = c;
        at = avl_above(all, &(struct expiry){.from = from, .id = UINT64_MAX}, by_end);
    }
}
