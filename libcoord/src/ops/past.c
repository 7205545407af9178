/* past.c - lists recorded changes, and reads a subtree as it was. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/api/cause.h"
#include "libcoord/src/ops/ops.h"

coord_error op_explain_no_past(struct call *c, coord_error e)
{
    (void)c;
    /* A cell that has a history numbers these refusals. */
    if (e == COORD_ERR_INVALID && (detail_cause() & (CAUSE_UNKNOWN_REQUEST | CAUSE_UNSAID)) != 0)
        return fail(COORD_ERR_UNSUPPORTED,
                    "the history needs feature level 8: upgrade all servers, "
                    "then run `coordctl level raise`");
    return e;
}

static coord_value value_of(const Coord__V1__PastValue *from)
{
    if (from == NULL)
        return (coord_value){.status = COORD_VALUE_NONE};
    if (from->state != COORD__V1__PAST_VALUE__STATE__KNOWN)
        return (coord_value){.status = (coord_value_status)from->state};
    coord_value value = {.status = COORD_VALUE_KNOWN,
                         .of_leader = from->of_leader,
                         .data = check_calloc(from->data.len + 1, 1),
                         .length = from->data.len,
                         .full_length = from->data.len + from->omitted_bytes};
    if (value.length > 0)
        memcpy(value.data, from->data.data, value.length);
    return value;
}

static coord_moment moment_of(const Coord__V1__Moment *from)
{
    return from == NULL ? (coord_moment){0} : (coord_moment){from->revision, from->time_ms};
}

static coord_error put_moment(const char *name, coord_moment moment, Coord__V1__Moment *m)
{
    if (moment.revision != 0 && moment.time_ms != 0)
        return fail(COORD_ERR_INVALID, "%s: has both a revision and a time", name);
    coord__v1__moment__init(m);
    m->revision = moment.revision;
    m->time_ms = moment.time_ms;
    return COORD_OK;
}

/* On the wire, the number of bytes is one higher, and 0 stands for whole values. */
static uint32_t values_below(uint32_t value_bytes)
{
    return value_bytes == COORD_WHOLE_VALUES ? 0 : value_bytes + 1;
}

/* ---- changes ---- */

static coord_author author_of(const Coord__V1__Author *from)
{
    static const Coord__V1__Author nobody = COORD__V1__AUTHOR__INIT;
    if (from == NULL)
        from = &nobody;
    return (coord_author){check_strdup(from->principal), check_strdup(from->host), from->pid,
                          from->session};
}

static coord_change change_of(const Coord__V1__PastChange *from)
{
    return (coord_change){.kind = (coord_change_kind)from->kind,
                          .revision = from->revision,
                          .time_ms = from->time_ms,
                          .path = check_strdup(from->path),
                          .author = author_of(from->author),
                          .before = value_of(from->before),
                          .after = value_of(from->after),
                          .follows_gap = from->follows_gap,
                          .by_election = from->by_election,
                          .subtree = from->subtree,
                          .shared = from->shared,
                          .token = from->token,
                          .granted_ms = from->granted_ms,
                          .waited_ms = from->waited_ms,
                          .end = (coord_grant_end)from->end,
                          .ended_by = author_of(from->ended_by)};
}

/* Changes of a kind that only a later release knows are left out. */
static bool take_changes(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_CHANGES)
        return false;
    const Coord__V1__ChangePage *from = answer->changes;
    coord_change_page *page = check_malloc(sizeof *page);
    *page = (coord_change_page){.changes = check_calloc(from->n_changes, sizeof *page->changes),
                                .more = from->more,
                                .cursor = from->cursor,
                                .revision = answer->revision,
                                .since = moment_of(from->since),
                                .hidden_count = from->hidden_count,
                                .misses_latest = from->misses_latest};
    for (size_t i = 0; i < from->n_changes; i++) {
        int kind = (int)from->changes[i]->kind;
        if (kind >= COORD_CHANGE_CREATED && kind <= COORD_CHANGE_GRANT)
            page->changes[page->count++] = change_of(from->changes[i]);
    }
    c->result.changes = page;
    return true;
}

static coord_error ask_changes(struct call *c, coord_session *session, const char *path,
                               bool subtree, const coord_changes_options *options,
                               const coord_change_page *after, int64_t deadline_ms)
{
    const coord_changes_options *o =
        OPTIONS_OF(coord_changes_options, COORD_CHANGES_OPTIONS_INIT, options);
    Coord__V1__ListChanges m = COORD__V1__LIST_CHANGES__INIT;
    Coord__V1__Moment since, until;
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e == COORD_OK && o->size != sizeof *o)
        e = fail(COORD_ERR_INVALID, "options: initialize them with COORD_CHANGES_OPTIONS_INIT");
    if (e == COORD_OK)
        e = put_moment("since", o->since, &since);
    if (e == COORD_OK)
        e = put_moment("until", o->until, &until);
    if (e != COORD_OK)
        return e;

    m.path = c->path;
    m.subtree = subtree;
    m.cursor = after == NULL ? 0 : after->cursor;
    m.newest_first = o->newest_first;
    m.limit = o->limit;
    m.kinds = o->kinds;
    m.values_below = values_below(o->value_bytes);
    m.since = &since;
    m.until = &until;
    call_then(c, op_explain_no_past);
    return call_read(c, READ_OF(CHANGES, changes, &m), take_changes);
}

coord_error coord_changes_with(coord_session *session, const char *path, bool subtree,
                               const coord_changes_options *options, const coord_change_page *after,
                               int64_t deadline_ms, coord_change_page **ret_page)
{
    if (ret_page == NULL)
        return fail_null("ret_page");
    struct call c = {.ret = RETURNS(.changes = ret_page)};
    return call_run(&c, ask_changes(&c, session, path, subtree, options, after, deadline_ms));
}

coord_error coord_changes_with_async(coord_session *session, const char *path, bool subtree,
                                     const coord_changes_options *options,
                                     const coord_change_page *after, int64_t deadline_ms,
                                     coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, ask_changes(c, session, path, subtree, options, after, deadline_ms));
}

coord_error coord_changes(coord_session *session, const char *path, bool subtree,
                          const coord_change_page *after, int64_t deadline_ms,
                          coord_change_page **ret_page)
{
    return coord_changes_with(session, path, subtree, NULL, after, deadline_ms, ret_page);
}

coord_error coord_changes_async(coord_session *session, const char *path, bool subtree,
                                const coord_change_page *after, int64_t deadline_ms,
                                coord_done_callback *done, void *context)
{
    return coord_changes_with_async(session, path, subtree, NULL, after, deadline_ms, done,
                                    context);
}

void coord_change_page_free(coord_change_page *page)
{
    if (page == NULL)
        return;
    for (coord_change *change = page->changes; change < page->changes + page->count; change++) {
        free(change->path);
        free(change->author.principal);
        free(change->author.host);
        free(change->before.data);
        free(change->after.data);
        free(change->ended_by.principal);
        free(change->ended_by.host);
    }
    free(page->changes);
    free(page);
}

/* ---- a subtree as it was ---- */

static bool take_past(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_PAST)
        return false;
    const Coord__V1__PastPage *from = answer->past;
    coord_past_page *page = check_malloc(sizeof *page);
    *page = (coord_past_page){.nodes = check_calloc(from->n_nodes, sizeof *page->nodes),
                              .count = from->n_nodes,
                              .more = from->more,
                              .cursor = check_strdup(from->cursor),
                              .moment = moment_of(from->moment),
                              .revision = answer->revision,
                              .hidden_count = from->hidden_count,
                              .withheld_count = from->withheld_count};
    for (size_t i = 0; i < page->count; i++) {
        const Coord__V1__PastNode *node = from->nodes[i];
        page->nodes[i] = (coord_past_node){check_strdup(node->path), value_of(node->value),
                                           node->children_lost, node->transient};
    }
    c->result.past = page;
    return true;
}

static coord_error ask_past(struct call *c, coord_session *session, const char *path,
                            uint32_t depth, coord_moment moment, const coord_past_options *options,
                            const coord_past_page *after, int64_t deadline_ms)
{
    const coord_past_options *o = OPTIONS_OF(coord_past_options, COORD_PAST_OPTIONS_INIT, options);
    Coord__V1__GetPast m = COORD__V1__GET_PAST__INIT;
    Coord__V1__Moment at;
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e == COORD_OK && o->size != sizeof *o)
        e = fail(COORD_ERR_INVALID, "options: initialize them with COORD_PAST_OPTIONS_INIT");
    if (e == COORD_OK && moment.revision == 0 && moment.time_ms == 0)
        e = fail(COORD_ERR_INVALID, "moment: needs a revision or a time");
    if (e == COORD_OK)
        e = put_moment("moment", after == NULL ? moment : after->moment, &at);
    if (e != COORD_OK)
        return e;

    m.path = c->path;
    m.depth = depth;
    m.moment = &at;
    m.partial = o->partial;
    m.values_below = values_below(o->value_bytes);
    if (after != NULL)
        m.cursor = after->cursor;
    call_then(c, op_explain_no_past);
    return call_read(c, READ_OF(PAST, past, &m), take_past);
}

coord_error coord_past_with(coord_session *session, const char *path, uint32_t depth,
                            coord_moment moment, const coord_past_options *options,
                            const coord_past_page *after, int64_t deadline_ms,
                            coord_past_page **ret_page)
{
    if (ret_page == NULL)
        return fail_null("ret_page");
    struct call c = {.ret = RETURNS(.past = ret_page)};
    return call_run(&c, ask_past(&c, session, path, depth, moment, options, after, deadline_ms));
}

coord_error coord_past_with_async(coord_session *session, const char *path, uint32_t depth,
                                  coord_moment moment, const coord_past_options *options,
                                  const coord_past_page *after, int64_t deadline_ms,
                                  coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, ask_past(c, session, path, depth, moment, options, after, deadline_ms));
}

coord_error coord_past(coord_session *session, const char *path, uint32_t depth,
                       coord_moment moment, const coord_past_page *after, int64_t deadline_ms,
                       coord_past_page **ret_page)
{
    return coord_past_with(session, path, depth, moment, NULL, after, deadline_ms, ret_page);
}

coord_error coord_past_async(coord_session *session, const char *path, uint32_t depth,
                             coord_moment moment, const coord_past_page *after, int64_t deadline_ms,
                             coord_done_callback *done, void *context)
{
    return coord_past_with_async(session, path, depth, moment, NULL, after, deadline_ms, done,
                                 context);
}

void coord_past_page_free(coord_past_page *page)
{
    if (page == NULL)
        return;
    for (size_t i = 0; i < page->count; i++) {
        free(page->nodes[i].path);
        free(page->nodes[i].value.data);
    }
    free(page->nodes);
    free(page->cursor);
    free(page);
}
