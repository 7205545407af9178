/* change_page.c - lists the entries of a path or a subtree. See reading.h. */
#include "coordd/state/acl.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/past/reading.h"
#include "coordd/state/path.h"

enum { NUMBERS_BYTES = 64 }; /* about what the numbers of a change take in the answer */

/* ---- the values around a change ---- */

/* Returns the nearest entry from `v` on that creates, writes or deletes its node, or NULL. */
static const struct version *node_change_from(struct past_reading *r, const struct version *v,
                                              bool backwards)
{
    for (; v != NULL && v->facts.kind > VERSION_DELETED; v = backwards ? v->older : v->newer)
        r->steps++;
    return v;
}

/* True if the write of this revision came after recording began, and is not in the trail up to
 * `newest`. */
static bool is_missing(struct past_reading *r, uint64_t revision, const struct version *newest)
{
    const struct version *v = node_change_from(r, newest, true);
    return revision > r->state->versions.since && (v == NULL || v->facts.revision != revision);
}

/* What a change wrote is in the entry of the next one, or still in the node. */
static Coord__V1__PastValue *value_after(struct past_reading *r, const struct version *v)
{
    const struct version *next = node_change_from(r, v->newer, false);
    const struct node *node = next != NULL ? NULL : node_find(r->state, trail_path(v->trail));
    if (node != NULL && node->content_generation == v->facts.revision)
        return past_value_of_node(r, node);
    if (next == NULL || !version_replaced_content(next) || next->facts.from != v->facts.revision)
        return past_no_value(r, COORD__V1__PAST_VALUE__STATE__LOST);
    return past_read_then(r, next) ? past_value_of_entry(r, next) /* HI9 */
                                   : past_no_value(r, COORD__V1__PAST_VALUE__STATE__HIDDEN);
}

/* Returns the record of an access list as text, or NULL if it is empty. */
static Coord__V1__PastValue *list_value(struct past_reading *r, struct slice record)
{
    struct reader entries = acl_entries_of_value(record);
    struct buffer text = BUFFER_INIT;
    for (struct acl_entry entry; acl_take_entry(&entries, &entry); r->steps++) {
        struct slice right = slice_of_string(acl_right_name(entry.right));
        if (text.length > 0)
            buffer_put_u8(&text, ' ');
        buffer_put(&text, entry.who.data, entry.who.length);
        buffer_put_u8(&text, '=');
        buffer_put(&text, right.data, right.length);
    }
    Coord__V1__PastValue *value =
        text.length == 0
            ? NULL
            : past_value(r, slice_of(past_text(r, buffer_slice(&text)), text.length), false);
    buffer_release(&text);
    return value;
}

static Coord__V1__PastValue *list_after(struct past_reading *r, const struct version *v)
{
    if (v->newer_list != NULL)
        return past_read_then(r, v->newer_list)
                   ? list_value(r, version_value(v->newer_list))
                   : past_no_value(r, COORD__V1__PAST_VALUE__STATE__HIDDEN);
    const struct acl *present = acl_find(r->state, trail_path(v->trail));
    struct buffer record = BUFFER_INIT;
    if (present != NULL)
        acl_put_value(present, &record);
    Coord__V1__PastValue *value = list_value(r, buffer_slice(&record));
    buffer_release(&record);
    return value;
}

/* ---- one change ---- */

static Coord__V1__Author *author_of(struct past_reading *r, const struct version *v)
{
    Coord__V1__Author *author = arena_take(r->arena, sizeof *author);
    coord__v1__author__init(author);
    author->principal = past_text(r, version_principal(v));
    author->host = past_text(r, version_host(v));
    author->pid = v->facts.pid;
    author->session = v->facts.session;
    return author;
}

/* Returns the last revocation of the path before the entry, or NULL. */
static const struct version *revocation_before(struct past_reading *r, const struct version *v)
{
    const struct versions *all = &r->state->versions;
    if (v->revocation <= all->purged || v->revocation < v->trail->branch.oldest->serial)
        return NULL;
    r->steps++;
    return version_above_serial(all, v->revocation - 1);
}

/* Returns who first forced the lock during the grant, or who killed its holder; or NULL. */
static Coord__V1__Author *revoker_of(struct past_reading *r, const struct version *grant)
{
    const struct version_facts *f = &grant->facts;
    const struct version *first = NULL;
    for (const struct version *v = revocation_before(r, grant);
         v != NULL && v->facts.revision >= f->from; v = revocation_before(r, v)) {
        if (v->facts.end == f->end && (f->end == COORD__V1__PAST_CHANGE__END__FORCED ||
                                       v->facts.grant.holder == f->grant.holder))
            first = v;
    }
    return first != NULL && past_read_then(r, first) ? author_of(r, first) : NULL;
}

static void describe_grant(struct past_reading *r, const struct version *v,
                           Coord__V1__PastChange *c)
{
    c->shared = (v->facts.flags & VERSION_SHARED) != 0;
    c->token = v->facts.from;
    c->granted_ms = v->facts.from_ms;
    c->waited_ms = v->facts.grant.waited_ms;
    c->end = (Coord__V1__PastChange__End)v->facts.end;
    if ((v->facts.flags & VERSION_OF_LEADER) != 0)
        c->before = past_value_of_entry(r, v);
    if (v->facts.kind == VERSION_GRANT)
        c->ended_by = revoker_of(r, v);
}

static Coord__V1__PastChange *change_of(struct past_reading *r, const struct version *v)
{
    const struct version_facts *f = &v->facts;
    Coord__V1__PastChange *c = arena_take(r->arena, sizeof *c);
    coord__v1__past_change__init(c);
    c->kind = (Coord__V1__PastChange__Kind)f->kind;
    c->revision = f->revision;
    c->time_ms = f->time_ms;
    c->path = v->trail->path;
    c->author = author_of(r, v);
    c->by_election = (f->flags & VERSION_BY_ELECTION) != 0;
    c->subtree = (f->flags & VERSION_SUBTREE) != 0;
    r->bytes += v->trail->length + (uint64_t)NUMBERS_BYTES;
    if (version_replaced_content(v)) {
        c->before = past_value_of_entry(r, v);
        c->follows_gap = is_missing(r, f->from, v->older);
    }
    if (f->kind == VERSION_CREATED || f->kind == VERSION_WRITTEN)
        c->after = value_after(r, v);
    if (f->kind == VERSION_LIST) {
        c->before = list_value(r, version_value(v));
        c->after = list_after(r, v);
    }
    if (f->kind == VERSION_GRANT || f->kind == VERSION_REVOKED)
        describe_grant(r, v, c);
    return c;
}

/* ---- the page ---- */

/* The serials that a request covers, bounds included. */
struct range {
    uint64_t first, last;
};

/* Returns the serial of the first entry after the moment, or `unset` if the request has none. */
static uint64_t serial_after(const struct versions *all, const Coord__V1__Moment *m, uint64_t unset)
{
    if (m == NULL || (m->revision == 0 && m->time_ms == 0))
        return unset;
    const struct version *v = m->revision != 0 ? version_above_revision(all, m->revision)
                                               : version_above_time(all, m->time_ms);
    return v == NULL ? all->serials_given + 1 : v->serial;
}

static void raise_first(struct range *range, uint64_t serial)
{
    range->first = serial > range->first ? serial : range->first;
}

static struct range range_of(const struct versions *all, const Coord__V1__ListChanges *asked)
{
    const struct version *oldest = trails_oldest_within(all, slice_of_string(asked->path));
    struct range range = {all->purged + 1,
                          serial_after(all, asked->until, all->serials_given + 1) - 1};
    raise_first(&range, oldest == NULL ? UINT64_MAX : oldest->serial);
    raise_first(&range, serial_after(all, asked->since, 0));
    if (!asked->newest_first)
        raise_first(&range, asked->cursor);
    else if (asked->cursor != 0 && asked->cursor < range.last)
        range.last = asked->cursor;
    return range;
}

/* Returns the entry at which the page begins. For a single path that is the cursor's entry, or else
 * an end of its trail, which may lie outside the range. */
static const struct version *first_of(const struct versions *all, const struct trail *t,
                                      const Coord__V1__ListChanges *asked, struct range range)
{
    const struct version *v = asked->newest_first
                                  ? version_before(all, version_above_serial(all, range.last))
                                  : version_above_serial(all, range.first - 1);
    if (asked->subtree || v == NULL || v->trail == t)
        return v;
    return t == NULL ? NULL : asked->newest_first ? t->newest : t->branch.oldest;
}

static const struct version *next_of(const struct version *v, const Coord__V1__ListChanges *asked)
{
    if (!asked->subtree)
        return asked->newest_first ? v->older : v->newer;
    return version_of(asked->newest_first ? avl_previous(&v->by_serial) : avl_next(&v->by_serial));
}

static bool is_wanted(const struct version *v, const Coord__V1__ListChanges *asked)
{
    return (asked->kinds == 0 || (asked->kinds >> v->facts.kind & 1) != 0) &&
           path_within(trail_path(v->trail), slice_of_string(asked->path));
}

static bool misses_latest(struct past_reading *r, struct slice path, const struct trail *t)
{
    const struct node *node = node_find(r->state, path);
    return versions_are_on(&r->state->versions) && node != NULL && node_has_past(node) &&
           past_reads_now(r, path) &&
           is_missing(r, node->content_generation, t == NULL ? NULL : t->newest);
}

Coord__V1__ChangePage *change_page(struct past_reading *r, const Coord__V1__ListChanges *asked)
{
    const struct versions *all = &r->state->versions;
    const struct trail *t = trails_find(all, slice_of_string(asked->path));
    struct range range = range_of(all, asked);
    size_t limit = asked->limit == 0 || asked->limit > PAST_PAGE_CHANGES_MAX ? PAST_PAGE_CHANGES_MAX
                                                                             : asked->limit;
    Coord__V1__ChangePage *page = arena_take(r->arena, sizeof *page);
    coord__v1__change_page__init(page);
    page->changes = arena_take(r->arena, limit * sizeof(Coord__V1__PastChange *));
    page->since = past_since(r);
    r->values_below = asked->values_below;

    for (const struct version *v = first_of(all, t, asked, range); v != NULL;
         v = next_of(v, asked)) {
        if (asked->newest_first ? v->serial < range.first : v->serial > range.last)
            break;
        if (v->serial < range.first || v->serial > range.last)
            continue;
        if (past_page_is_full(r) || (page->n_changes == limit && is_wanted(v, asked))) {
            page->more = true;
            page->cursor = v->serial;
            break;
        }
        r->steps++;
        if (!is_wanted(v, asked))
            continue;
        if (past_reads_now(r, trail_path(v->trail)) && past_read_then(r, v)) /* HI9 */
            page->changes[page->n_changes++] = change_of(r, v);
        else
            page->hidden_count++;
    }
    page->misses_latest = misses_latest(r, slice_of_string(asked->path), t);
    return page;
}
