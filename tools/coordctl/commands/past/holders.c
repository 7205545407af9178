/* holders.c - the present and former holders of locks; see history.h. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/clock/lease_clock.h"
#include "tools/common/arrivals.h"
#include "tools/common/memory.h"
#include "tools/common/walk.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/past/history.h"
#include "tools/coordctl/commands/past/moment.h"

struct leader_query {
    coord_value *value;
    const char *sequencer; /* of the grant */
    struct arrivals done;
};

static void take_leader(void *context, const coord_result *r)
{
    struct leader_query *q = context;
    if (r->error == COORD_OK && strcmp(r->sequencer, q->sequencer) == 0)
        *q->value = (coord_value){COORD_VALUE_KNOWN, true, memory_copy(r->content, r->length),
                                  r->length, r->length};
    arrivals_note(&q->done);
}

/* The cell lists neither the principal nor the value with a holder. Without an answer they are
 * left out, as for a subtree, where they would cost a round trip for each lock. */
static void complete(struct cell *cell, coord_change *grant, const char *listed)
{
    struct leader_query q = {.value = &grant->before, .sequencer = listed};
    coord_session_listing *page = NULL;
    char *address = walk_address(grant->path);
    arrivals_begin(&q.done);
    bool is_asked = !grant->shared && coord_leader_async(cell->session, address, cell->deadline_ms,
                                                         take_leader, &q) == COORD_OK;
    if (coord_sessions(cell->session, grant->author.session - 1, 1, cell->deadline_ms, &page) ==
            COORD_OK &&
        page->count == 1 && page->sessions[0].session == grant->author.session) {
        free(grant->author.principal);
        grant->author.principal = memory_join(page->sessions[0].principal, "", "");
    }
    arrivals_await(&q.done, is_asked);
    coord_session_listing_free(page);
    free(address);
}

static void add_lock(struct holders *h, const coord_lock_info *lock)
{
    for (size_t i = 0; i < lock->holders_count; i++) {
        const coord_claim *c = &lock->holders[i];
        h->list = memory_grow(h->list, h->count, sizeof(*h->list));
        h->list[h->count++] = (coord_change){
            .kind = COORD_CHANGE_GRANT,
            .path = memory_join(lock->path, "", ""),
            .author = {memory_join("", "", ""), memory_join(c->host, "", ""), c->pid, c->session},
            .shared = !c->exclusive,
            .token = c->generation,
            .granted_ms = c->since_ms};
    }
}

coord_error holders_read(struct holders *h, struct cell *cell, const char *path, bool subtree)
{
    coord_lock_listing *page = NULL;
    do {
        coord_lock_listing *next = NULL;
        coord_error error = coord_locks(cell->session, path,
                                        page != NULL ? page->locks[page->count - 1].path : NULL,
                                        subtree ? 0 : 1, cell->deadline_ms, &next);
        coord_lock_listing_free(page);
        if (error != COORD_OK)
            return error;
        page = next;
        for (size_t i = 0; i < page->count; i++)
            if (subtree || strcmp(page->locks[i].path, paths_inside(path)) == 0)
                add_lock(h, &page->locks[i]);
    } while (subtree && page->more && page->count > 0);
    if (!subtree && h->count == 1)
        complete(cell, h->list, page->locks[0].sequencer);
    coord_lock_listing_free(page);
    return COORD_OK;
}

void holders_release(struct holders *h)
{
    for (size_t i = 0; i < h->count; i++) {
        free(h->list[i].path);
        free(h->list[i].author.principal);
        free(h->list[i].author.host);
        free(h->list[i].before.data);
    }
    free(h->list);
}

static const char *end_word(const coord_change *grant)
{
    static const char *const words[] = {"held",          "released", "released", "expired",
                                        "reported dead", "forced",   "killed",   "restored"};
    return grant->end <= COORD_GRANT_RESTORED ? words[grant->end] : "ended";
}

static bool has_ender(const coord_change *grant)
{
    return grant->end != 0 &&
           (grant->ended_by.principal[0] != '\0' || grant->ended_by.host[0] != '\0');
}

/* The two largest units, as in "3h 2m". */
static void add_duration(struct table *t, uint64_t ms)
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{86400000, "d"}, {3600000, "h"}, {60000, "m"}, {1000, "s"}};
    for (size_t i = 0; i + 1 < sizeof(units) / sizeof(units[0]); i++) {
        if (ms >= units[i].ms) {
            table_add(t, "%" PRIu64 "%s %" PRIu64 "%s", ms / units[i].ms, units[i].name,
                      ms % units[i].ms / units[i + 1].ms, units[i + 1].name);
            return;
        }
    }
    table_add(t, "%" PRIu64 "%s", ms >= 1000 ? ms / 1000 : ms, ms >= 1000 ? "s" : "ms");
}

static void add_row(struct table *t, const coord_change *g, const struct view *v)
{
    char from[MOMENT_TEXT_BYTES], to[MOMENT_TEXT_BYTES] = "-";
    char *holder = changes_describe_author(&g->author), *value = changes_describe_value(&g->before);
    char *ender = has_ender(g) ? changes_describe_author(&g->ended_by) : NULL;
    uint64_t until_ms = g->end != 0 ? g->time_ms : (uint64_t)kernel_unix_ms();

    moment_format_second(g->granted_ms, from);
    if (g->end != 0)
        moment_format_second(g->time_ms, to);
    table_add(t, "%s%s", holder, g->shared ? ", shared" : "");
    table_add(t, "%s", from);
    table_add(t, "%s", to);
    if (g->end != 0)
        add_duration(t, g->waited_ms);
    else
        table_add(t, "-");
    table_add(t, "%s", value);
    table_add(t, "%s%s%s", end_word(g), ender != NULL ? " by " : "", ender != NULL ? ender : "");
    add_duration(t, until_ms > g->granted_ms ? until_ms - g->granted_ms : 0);
    table_add(t, "%" PRIu64, g->token);
    if (v->has_paths)
        table_add(t, "%s", cell_spell(v->cell, g->path));
    free(holder);
    free(value);
    free(ender);
}

void holders_print_table(const struct shown *s, const struct view *v)
{
    static const char *const titles[] = {"HOLDER", "FROM", "TO",    "WAITED", "VALUE",
                                         "END",    "HELD", "TOKEN", "PATH"};
    struct table t;
    table_begin(&t, titles, (uint32_t)(sizeof(titles) / sizeof(titles[0])) - !v->has_paths);
    for (size_t i = view_first(v, s->count); i < s->count; i++)
        add_row(&t, s->list[i], v);
    table_print(&t, stdout);
    table_release(&t);
}

void holders_add_json(cJSON *array, const struct shown *s, const struct view *v)
{
    for (size_t i = view_first(v, s->count); i < s->count; i++) {
        const coord_change *g = s->list[i];
        cJSON *item = json_append_object(array);
        json_add_text(item, "path", cell_spell(v->cell, g->path));
        changes_add_author(item, &g->author);
        json_add_u64(item, "token", g->token);
        json_add_text(item, "mode", g->shared ? "shared" : "exclusive");
        json_add_u64(item, "from_ms", g->granted_ms);
        changes_add_value(item, "value", &g->before);
        json_add_text(item, "end", end_word(g));
        if (g->end == 0)
            continue;
        json_add_u64(item, "to_ms", g->time_ms);
        json_add_u64(item, "waited_ms", g->waited_ms);
        if (has_ender(g))
            changes_add_author(cJSON_AddObjectToObject(item, "ended_by"), &g->ended_by);
    }
}
