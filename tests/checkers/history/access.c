/* access.c - a call is denied if, and only if, its principal lacks the right, and an event goes
 * only to a principal that may read its node. Answers without a revision are not judged. */
#include <inttypes.h>
#include <stdio.h>

#include "tests/checkers/history/facts.h"
#include "tests/checkers/history/judge.h"
#include "tests/checkers/history/rights.h"
#include "tests/checkers/history/times.h"

static uint32_t needed_for(const struct history_ask *a)
{
    switch (a->op) {
    case HISTORY_GET:
    case HISTORY_STAT:
    case HISTORY_WATCH:
    case HISTORY_EXISTS:
    case HISTORY_ABSENT:
    case HISTORY_GENERATION:
        return RIGHTS_READ;
    case HISTORY_KEEP:
    case HISTORY_RELEASE_KEPT:
        return RIGHTS_LOCK;
    case HISTORY_ACQUIRE:
    case HISTORY_TRY:
        return a->value == NULL ? RIGHTS_LOCK : RIGHTS_WRITE;
    case HISTORY_CREATE:
        return a->ephemeral || (a->value != NULL && a->value[0] != '\0') ? RIGHTS_WRITE
                                                                         : RIGHTS_LOCK;
    case HISTORY_PUT:
    case HISTORY_DELETE:
        return RIGHTS_WRITE;
    case HISTORY_FORCE:
        return RIGHTS_UNLISTED;
    case HISTORY_SET_LIST:
        return RIGHTS_ADMIN;
    default:
        return RIGHTS_NONE;
    }
}

/* An acquire is judged when it joins the queue, and a change of a list by the lists before it. */
static struct rights_span span_of(const struct floors *floors, const struct history_call *c)
{
    struct rights_span span = {c->told.revision, c->told.revision, c->returned_ns, NULL};
    if (c->ask.op == HISTORY_ACQUIRE || c->ask.op == HISTORY_TRY)
        span.first = floor_before(floors, c->invoked_ns).revision;
    if (c->ask.op == HISTORY_SET_LIST && c->error == ERR_OK) {
        span.first--;
        span.without = c;
    }
    return span;
}

static void check_call(const struct rights *rights, const struct floors *floors,
                       const struct history_call *c, struct history_report *r)
{
    char name[HISTORY_NAME_BYTES], numbered[HISTORY_PATH_BYTES + 2];
    enum history_outcome outcome = history_outcome(c);
    bool denied = c->error == ERR_PERMISSION, may_allow = true, may_deny = false;
    uint32_t count;
    const struct history_ask *parts = history_parts(c, &count);
    if (c->principal == NULL || c->told.revision == 0 || c->ask.op == HISTORY_KILL ||
        (outcome != HISTORY_DONE && outcome != HISTORY_REFUSED && !denied))
        return;
    for (uint32_t i = 0; i < count; i++) {
        const char *path = parts[i].path;
        if (path == NULL)
            continue;
        if (parts[i].sequential) {
            snprintf(numbered, sizeof(numbered), "%s0", path);
            path = numbered;
        }
        uint32_t has = rights_at(rights, c->principal, path, span_of(floors, c));
        may_allow &= rights_may_allow(has, needed_for(&parts[i]));
        may_deny |= rights_may_deny(has, needed_for(&parts[i]));
    }
    r->judged[HISTORY_BY_ACCESS]++;
    if (denied ? !may_deny : !may_allow)
        history_anomaly(r, HISTORY_BY_ACCESS,
                        "%s gets %s at revision %" PRIu64 ", but %.80s %s the right",
                        history_call_name(c, name), err_name(c->error), c->told.revision,
                        c->principal, denied ? "has" : "lacks");
}

/* An event is judged when it is sent, which may be at any later revision. */
static void check_events(const struct rights *rights, const struct history_call *watch,
                         struct history_report *r)
{
    const struct history *h = rights->history;
    for (size_t i = 0; i < h->events_count; i++) {
        const struct history_event *e = &h->events[i];
        if (e->client != watch->client || e->watch != watch->watch || e->path == NULL ||
            e->kind == HISTORY_EVENT_RESYNC || e->kind == HISTORY_EVENT_TOLD)
            continue;
        struct rights_span span = {e->revision, UINT64_MAX, e->at_ns, NULL};
        r->judged[HISTORY_BY_ACCESS]++;
        if (!rights_may_allow(rights_at(rights, watch->principal, e->path, span), RIGHTS_READ))
            history_anomaly(r, HISTORY_BY_ACCESS,
                            "client %" PRIu32 " is told of revision %" PRIu64
                            " of %.80s, which it may not read",
                            e->client, e->revision, e->path);
    }
}

void history_access(const struct history *h, struct history_report *r)
{
    struct rights rights;
    struct floors floors;
    rights_init(&rights, h);
    floors_init(&floors, h);
    for (size_t i = 0; i < h->calls_count; i++) {
        check_call(&rights, &floors, &h->calls[i], r);
        if (rights.count > 0 && h->calls[i].ask.op == HISTORY_WATCH)
            check_events(&rights, &h->calls[i], r);
    }
    floors_release(&floors);
    rights_release(&rights);
}
