/* leaders.c - what observers of an election were told, against who was elected. A leader that
 * is named was granted the lock by a campaign, and is told once, in order, with its own value.
 * One that is called superseded does not hold the lock any more. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/checkers/history/judge.h"

/* What campaigns and others did on one path. */
struct election {
    bool perhaps;       /* a campaign of unknown outcome: nobody knows its generation */
    int64_t written_ns; /* last, other than by campaigns: a leader may change its value */
    bool forced;
};

struct elections {
    struct history_report *report;
    const struct history *history;
    struct election *list; /* owned; by string number of the path */
};

static bool is_acquire(const struct history_call *c)
{
    return c->ask.op == HISTORY_ACQUIRE || c->ask.op == HISTORY_TRY;
}

static void note_write(struct elections *e, const struct history_ask *a, int64_t returned_ns)
{
    bool writes = a->op == HISTORY_PUT || a->op == HISTORY_CREATE;
    int64_t *last = writes ? &e->list[history_number(a->path)].written_ns : NULL;
    if (last != NULL && *last < returned_ns)
        *last = returned_ns;
}

static void gather(struct elections *e)
{
    for (size_t i = 0; i < e->history->calls_count; i++) {
        const struct history_call *c = &e->history->calls[i];
        note_write(e, &c->ask, c->returned_ns);
        for (uint32_t k = 0; k < c->parts_count; k++)
            note_write(e, &c->parts[k], c->returned_ns);
        if (c->ask.op == HISTORY_FORCE)
            e->list[history_number(c->ask.path)].forced = true;
        if (is_acquire(c) && c->ask.value != NULL && history_outcome(c) != HISTORY_DONE)
            e->list[history_number(c->ask.path)].perhaps = true; /* or granted, and given back */
    }
}

static const struct history_call *grant_of(const struct elections *e, const char *path,
                                           uint64_t generation)
{
    for (size_t i = 0; i < e->history->calls_count; i++) {
        const struct history_call *c = &e->history->calls[i];
        if (is_acquire(c) && c->ask.path == path && c->told.grant == generation &&
            history_outcome(c) == HISTORY_DONE)
            return c;
    }
    return NULL;
}

static void wrong(struct elections *e, const struct history_leader *l, const char *why,
                  const struct history_call *c)
{
    char name[HISTORY_NAME_BYTES] = "";
    history_anomaly(e->report, HISTORY_BY_LEADERS,
                    "client %" PRIu32 ", observer %" PRIu64
                    ": the leader of %.80s with generation %" PRIu64 " %s%s",
                    l->client, l->observer, l->path, l->generation, why,
                    c == NULL ? "" : history_call_name(c, name));
}

static void check_elected(struct elections *e, const struct history_leader *l)
{
    const struct election *known = &e->list[history_number(l->path)];
    const struct history_call *c = grant_of(e, l->path, l->generation);
    if (c == NULL) {
        if (!known->perhaps)
            wrong(e, l, "was never elected", NULL);
    } else if (c->ask.value == NULL) {
        wrong(e, l, "only took the lock: ", c);
    } else if (l->at_ns < c->invoked_ns) {
        wrong(e, l, "is told before it campaigned: ", c);
    } else if (l->value != NULL && l->value != c->ask.value && known->written_ns < c->invoked_ns) {
        wrong(e, l, "is told with the value of another: ", c);
    }
}

/* By then it had asked to resign, or had heard that the lock was taken from it. */
static bool had_ended(const struct history *h, const struct history_leader *l, uint32_t client)
{
    for (size_t i = 0; i < h->calls_count; i++) {
        const struct history_call *c = &h->calls[i];
        if (c->ask.op == HISTORY_RELEASE && c->client == client && c->ask.path == l->path &&
            c->ask.generation == l->generation && c->invoked_ns <= l->at_ns)
            return true;
    }
    return false;
}

static void check_superseded(struct elections *e, const struct history_leader *l)
{
    const struct history *h = e->history;
    if (e->list[history_number(l->path)].forced)
        return; /* its holder is told of that later */
    for (size_t i = 0; i < h->beliefs_count; i++) {
        const struct history_belief *b = &h->beliefs[i];
        if (b->path != l->path || b->generation != l->generation || b->from_ns > l->at_ns ||
            b->until_ns <= l->at_ns || had_ended(h, l, b->client))
            continue;
        wrong(e, l,
              "is called superseded, and holds the lock: ", grant_of(e, l->path, l->generation));
        return;
    }
}

/* Of the same observer the one before that named a leader. */
static const struct history_leader *before(const struct history *h, size_t at)
{
    const struct history_leader *l = &h->leaders[at];
    while (at-- > 0)
        if (h->leaders[at].client == l->client && h->leaders[at].observer == l->observer &&
            h->leaders[at].generation != 0)
            return &h->leaders[at];
    return NULL;
}

void history_leaders(const struct history *h, struct history_report *r)
{
    struct elections e = {.report = r, .history = h};
    if (h->leaders_count == 0)
        return;
    e.list = check_calloc(history_strings_count(h) + 1, sizeof(e.list[0]));
    gather(&e);
    for (size_t i = 0; i < h->leaders_count; i++) {
        const struct history_leader *l = &h->leaders[i], *last = before(h, i);
        r->judged[HISTORY_BY_LEADERS]++;
        if (l->generation == 0)
            continue; /* nobody leads */
        check_elected(&e, l);
        if (l->value == NULL)
            check_superseded(&e, l);
        if (last != NULL && last->generation >= l->generation)
            wrong(&e, l,
                  last->generation == l->generation ? "is told twice"
                                                    : "is told behind a later one",
                  NULL);
    }
    free(e.list);
}
