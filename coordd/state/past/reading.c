/* reading.c - rights in the past, and the parts that all answers share. See reading.h. */
#include "coordd/state/past/reading.h"

#include <string.h>

#include "coordd/state/acl.h"
#include "coordd/state/leader.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "coordd/state/who.h"

enum { MESSAGE_BYTES = 16 }; /* about what a part takes in the answer, besides its texts */

bool past_page_is_full(const struct past_reading *r)
{
    return r->steps >= PAST_PAGE_STEPS_MAX || r->bytes >= PAST_PAGE_BYTES_MAX;
}

/* ---- rights ---- */

bool past_reads_now(const struct past_reading *r, struct slice path)
{
    return r->principal == NULL || acl_allows(r->state, r->principal, path, ACL_READ);
}

/* Returns the first change of the path's access list from this serial on, or NULL. */
static const struct version *list_change_from(struct past_reading *r, struct slice path,
                                              uint64_t serial)
{
    const struct trail *t = trails_find(&r->state->versions, path);
    if (t == NULL || t->newest_list == NULL || t->newest_list->serial < serial)
        return NULL;
    const struct version *v = t->oldest_list;
    for (; v->serial < serial; v = v->newer_list)
        r->steps++;
    return v;
}

/* The entry of a list that matches a principal best. */
struct match {
    uint32_t rank;
    enum acl_right right;
};

static void consider(struct past_reading *r, struct match *best, struct acl_entry entry)
{
    uint32_t rank = who_rank(entry.who, slice_of_string(r->principal));
    if (rank > best->rank)
        *best = (struct match){rank, entry.right};
    r->steps++;
}

/* Finds the right that the path's own list gave just before the entry of this serial. Returns false
 * if the path had no list. */
static bool right_then(struct past_reading *r, struct slice path, uint64_t serial,
                       enum acl_right *ret_right)
{
    const struct version *change = list_change_from(r, path, serial);
    const struct acl *list = change == NULL ? acl_find(r->state, path) : NULL;
    struct match best = {0, ACL_NONE};
    if (change != NULL ? change->value_length == 0 : list == NULL)
        return false;
    if (change != NULL) {
        struct reader entries = acl_entries_of_value(version_value(change));
        for (struct acl_entry entry; acl_take_entry(&entries, &entry);)
            consider(r, &best, entry);
    }
    for (uint32_t i = 0; list != NULL && i < list->entries_count; i++)
        consider(r, &best, list->entries[i]);
    *ret_right = best.right;
    return true;
}

/* As in acl_judge, the nearest list decides, unless one above it made the principal an admin. */
bool past_read_then(struct past_reading *r, const struct version *v)
{
    bool is_denied = false;
    if (r->principal == NULL)
        return true;
    for (struct slice path = trail_path(v->trail);; path = path_parent(path)) {
        enum acl_right right;
        r->steps++;
        if (right_then(r, path, v->serial, &right)) {
            if (right >= (is_denied ? ACL_ADMIN : ACL_READ))
                return true;
            is_denied = true;
        }
        if (path_is_root(path))
            return !is_denied;
    }
}

/* ---- parts of answers ---- */

char *past_text(struct past_reading *r, struct slice text)
{
    char *copy = arena_take(r->arena, text.length + 1);
    if (text.length > 0)
        memcpy(copy, text.data, text.length);
    copy[text.length] = '\0';
    r->bytes += text.length + MESSAGE_BYTES;
    return copy;
}

Coord__V1__Moment *past_moment(struct past_reading *r, uint64_t revision, uint64_t time_ms)
{
    Coord__V1__Moment *m = arena_take(r->arena, sizeof *m);
    coord__v1__moment__init(m);
    m->revision = revision;
    m->time_ms = time_ms;
    return m;
}

Coord__V1__Moment *past_since(struct past_reading *r)
{
    const struct versions *v = &r->state->versions;
    return versions_are_on(v) ? past_moment(r, v->since, v->since_ms) : NULL;
}

Coord__V1__PastValue *past_no_value(struct past_reading *r, Coord__V1__PastValue__State state)
{
    Coord__V1__PastValue *value = arena_take(r->arena, sizeof *value);
    coord__v1__past_value__init(value);
    value->state = state;
    r->bytes += MESSAGE_BYTES;
    return value;
}

Coord__V1__PastValue *past_value(struct past_reading *r, struct slice data, bool of_leader)
{
    Coord__V1__PastValue *value = past_no_value(r, COORD__V1__PAST_VALUE__STATE__KNOWN);
    bool is_cut = r->values_below != 0 && data.length >= r->values_below;
    value->data.data = (uint8_t *)(uintptr_t)data.data;
    value->data.len = is_cut ? r->values_below - 1 : data.length;
    value->omitted_bytes = (uint32_t)(data.length - value->data.len);
    value->of_leader = of_leader;
    r->bytes += value->data.len;
    return value;
}

Coord__V1__PastValue *past_value_of_node(struct past_reading *r, const struct node *node)
{
    return past_value(r, node_content(node), leader_has_value_in(node->lock));
}

Coord__V1__PastValue *past_value_of_entry(struct past_reading *r, const struct version *v)
{
    if ((v->facts.flags & VERSION_BLANKED) != 0)
        return past_no_value(r, COORD__V1__PAST_VALUE__STATE__BLANKED);
    return past_value(r, version_value(v), (v->facts.flags & VERSION_OF_LEADER) != 0);
}

Coord__V1__HistoryLimits *past_limits(struct past_reading *r)
{
    const struct versions *v = &r->state->versions;
    Coord__V1__HistoryLimits *limits = arena_take(r->arena, sizeof *limits);
    coord__v1__history_limits__init(limits);
    limits->days = v->started ? v->days : VERSIONS_DAYS;
    limits->bytes = v->started ? v->budget : VERSIONS_BUDGET_BYTES;
    limits->used_bytes = trails_bytes(v);
    limits->changes_count = v->by_serial.count;
    limits->since = past_since(r);
    return limits;
}
