/* history.c - chooses what `coordctl history` shows. The cell's limits bound its size. */
#include "tools/coordctl/commands/past/history.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/past/moment.h"
#include "tools/coordctl/commands/past/unlisted.h"

static const struct option_row option_limit = {.name = "limit",
                                               .letter = 'n',
                                               .kind = OPTION_NUMBER,
                                               .argument = "N",
                                               .help = "show only the latest N rows"};

static const struct option_row option_since = {.name = "since",
                                               .kind = OPTION_TEXT,
                                               .argument = "WHEN",
                                               .help = "show only what came after this moment",
                                               .excludes = "events"};

static const struct option_row option_holder_at = {.name = "at",
                                                   .kind = OPTION_TEXT,
                                                   .argument = "WHEN",
                                                   .help = "show only who held the lock then",
                                                   .excludes = "since"};

static const struct option_row option_diff = {.name = "diff",
                                              .kind = OPTION_SWITCH,
                                              .help = "show each change with its changed lines",
                                              .excludes = "events"};

static const struct option_row option_events = {
    .name = "events",
    .kind = OPTION_SWITCH,
    .help = "list the latest events instead, as a watch gets them",
    .excludes = "at"};

struct history {
    const struct arguments *a;
    struct view view;
    coord_moment at; /* all 0 without --at */
    struct changes changes;
    struct changes latest; /* again, with whole values; only if some in `changes` are cut */
    struct holders present;
    struct shown writes, grants;
    struct unlisted unlisted; /* only of a subtree */
};

void shown_add(struct shown *s, const coord_change *change)
{
    s->list = memory_grow(s->list, s->count, sizeof(const coord_change *));
    s->list[s->count++] = change;
}

size_t view_first(const struct view *v, size_t count)
{
    return v->limit > 0 && v->limit < count ? count - v->limit : 0;
}

static bool asks_for_holder(const struct history *h)
{
    return h->at.revision != 0 || h->at.time_ms != 0;
}

/* The cell has left out the grants that had ended by then. A time without a fraction covers its
 * whole second, so that the column FROM can be copied. */
static bool had_begun(const struct history *h, const coord_change *grant)
{
    uint64_t last_ms = h->at.time_ms + (h->at.time_ms % 1000 == 0 ? 999 : 0);
    return h->at.revision != 0 ? grant->token <= h->at.revision
                               : h->at.time_ms == 0 || grant->granted_ms <= last_ms;
}

/* A table leaves out what the holders explain: a leader's value, and the node made for its lock. */
static bool is_of_locks(const struct history *h, const coord_change *c)
{
    bool is_empty =
        c->after.status == COORD_VALUE_KNOWN && (c->after.full_length == 0 || c->after.of_leader);
    bool replaces_setting = c->before.full_length > 0 && !c->before.of_leader;
    return h->a->format != OUTPUT_JSON && !replaces_setting &&
           (c->by_election || (c->kind == COORD_CHANGE_CREATED && is_empty && h->grants.count > 0 &&
                               !h->view.has_paths));
}

static void choose(struct history *h, const struct changes *c)
{
    h->writes.count = h->grants.count = 0;
    for (size_t i = 0; i < c->count; i++)
        if (c->list[i]->kind == COORD_CHANGE_GRANT && had_begun(h, c->list[i]))
            shown_add(&h->grants, c->list[i]);
    for (size_t i = 0; i < h->present.count; i++)
        if (had_begun(h, &h->present.list[i]))
            shown_add(&h->grants, &h->present.list[i]);
    for (size_t i = 0; i < c->count; i++)
        if (c->list[i]->kind <= COORD_CHANGE_FORGOT && !is_of_locks(h, c->list[i]))
            shown_add(&h->writes, c->list[i]);
}

/* Returns the revision after which the changes show no gap. */
static uint64_t complete_after(const struct history *h)
{
    const coord_change_page *page = h->changes.pages[0];
    bool lacks_some = page->misses_latest || h->changes.hidden_count + h->unlisted.count > 0;
    uint64_t revision = lacks_some ? page->revision : page->since.revision;
    for (size_t i = 0; i < h->changes.count; i++) {
        const coord_change *c = h->changes.list[i];
        if (c->after.status == COORD_VALUE_LOST && h->view.has_paths)
            return page->revision;
        if (c->follows_gap && c->revision > revision)
            revision = c->revision - 1;
    }
    return revision;
}

static void print_json(const struct history *h)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", h->a->operands[0]);
    json_add_u64(object, "revision", h->changes.pages[0]->revision);
    json_add_u64(object, "complete_after", complete_after(h));
    writes_add_json(cJSON_AddArrayToObject(object, "events"), &h->writes, &h->view);
    holders_add_json(cJSON_AddArrayToObject(object, "holders"), &h->grants, &h->view);
    json_finish(object, false, stdout);
}

static void print_text(const struct history *h)
{
    const char *path = h->a->operands[0];
    if (h->writes.count > 0)
        (option_is_set(h->a, &option_diff) ? writes_print_diffs : writes_print_table)(&h->writes,
                                                                                      &h->view);
    if (h->writes.count > 0 && h->grants.count > 0)
        putchar('\n');
    if (h->grants.count > 0)
        holders_print_table(&h->grants, &h->view);
    (void)output_flush();
    if (h->unlisted.count > 0) {
        text_message("%s: gap: nodes whose last write is not listed: %zu, such as %s", path,
                     h->unlisted.count, cell_spell(h->view.cell, h->unlisted.example));
    } else if (h->writes.count + h->grants.count + h->changes.hidden_count == 0) {
        char time[MOMENT_TEXT_BYTES];
        moment_format_minute(h->changes.pages[0]->since.time_ms, time);
        text_message("%s: no change is recorded; the history began on %s, and --events also "
                     "shows ephemeral nodes and brief locks",
                     path, time);
    } else if (h->changes.pages[0]->misses_latest && !asks_for_holder(h)) {
        text_message("%s: the write of its present value was not kept", path);
    }
}

/* Whether an option asks for more than events can tell. */
static bool wants_more(const struct arguments *a)
{
    return option_is_set(a, &option_diff) || option_text(a, &option_since) != NULL ||
           option_text(a, &option_holder_at) != NULL;
}

static bool shows_whole_values(const struct arguments *a)
{
    return a->format == OUTPUT_JSON || option_is_set(a, &option_diff);
}

/* With -n, only the changes from the first shown row on are read with their whole values. */
static coord_error complete_values(struct history *h, coord_changes_options options)
{
    bool is_cut = false;
    for (size_t i = 0; i < h->changes.count; i++) {
        const coord_change *c = h->changes.list[i];
        is_cut |=
            c->before.length < c->before.full_length || c->after.length < c->after.full_length;
    }
    if (!is_cut || !shows_whole_values(h->a))
        return COORD_OK;
    size_t first = view_first(&h->view, h->writes.count);
    if (first > 0 && h->grants.count == 0)
        options.since = (coord_moment){.revision = h->writes.list[first]->revision - 1};
    options.value_bytes = COORD_WHOLE_VALUES;
    coord_error error =
        changes_read(&h->latest, h->view.cell, h->a->operands[0], h->view.has_paths, &options);
    choose(h, &h->latest);
    return error;
}

static int show(struct history *h, coord_changes_options options)
{
    const char *path = h->a->operands[0];
    struct cell *cell = h->view.cell;
    coord_error error = holders_read(&h->present, cell, path, h->view.has_paths);
    choose(h, &h->changes);
    if (error == COORD_OK)
        error = complete_values(h, options);
    if (error == COORD_OK && h->view.has_paths && !asks_for_holder(h))
        error = unlisted_find(cell, path, &h->changes, options.since, &h->unlisted);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    if (h->changes.hidden_count > 0)
        text_message("%s: changes left out for lack of rights: %" PRIu64, path,
                     h->changes.hidden_count);
    if (asks_for_holder(h) && h->grants.count == 0)
        return text_fail(EXIT_REFUSED, "%s: no holder is recorded for that moment", path);

    /* Events still tell of ephemeral nodes, ZooKeeper trees, and nodes older than the history. */
    if (h->changes.count + h->present.count + h->changes.hidden_count + h->unlisted.count == 0 &&
        !wants_more(h->a)) {
        text_message("%s: no change is recorded with its author; trying --events", path);
        return events_show(cell, h->a, &h->view);
    }
    (h->a->format == OUTPUT_JSON ? print_json : print_text)(h);
    return EXIT_DONE;
}

/* A cell without a history still has its events. */
static int read_and_show(struct history *h, coord_changes_options options)
{
    const struct arguments *a = h->a;
    struct cell *cell = h->view.cell;
    if (!shows_whole_values(a) || h->view.limit > 0)
        options.value_bytes = CHANGES_VALUE_BYTES;
    coord_error error =
        changes_read(&h->changes, cell, a->operands[0], h->view.has_paths, &options);
    bool is_off = error == COORD_OK && h->changes.pages[0]->since.time_ms == 0;
    if ((is_off || error == COORD_ERR_UNSUPPORTED) && !wants_more(a))
        return events_show(cell, a, &h->view);
    if (is_off)
        return text_fail(EXIT_REFUSED, "the history is off; 'coordctl history-limit' shows why");
    return error == COORD_OK ? show(h, options) : cell_refused(cell, a->operands[0], error);
}

static int past_history(struct cell *cell, const struct arguments *a)
{
    struct history h = {
        .a = a, .view = {cell, option_is_set(a, &option_subtree), option_number(a, &option_limit)}};
    coord_changes_options options = COORD_CHANGES_OPTIONS_INIT;
    int code = EXIT_DONE;
    if (option_is_set(a, &option_events))
        return events_show(cell, a, &h.view);
    if (option_text(a, &option_since) != NULL)
        code = moment_of_option(a, &option_since, &options.since);
    if (option_text(a, &option_holder_at) != NULL) {
        code = moment_of_option(a, &option_holder_at, &h.at);
        options.since = h.at;
        options.kinds = 1U << COORD_CHANGE_GRANT;
    }
    if (code == EXIT_DONE)
        code = cell_need_reader(cell);
    if (code == EXIT_DONE)
        code = read_and_show(&h, options);
    free(h.writes.list);
    free(h.grants.list);
    free(h.unlisted.example);
    holders_release(&h.present);
    changes_release(&h.changes);
    changes_release(&h.latest);
    return code;
}

static const struct command rows[] = {
    {.name = "history",
     .summary = "show who changed a node, or who held a lock",
     .details =
         "Lists the changes with their authors and values, oldest first, and marks gaps. With\n"
         "-r, a mass change by one caller is one row; --diff and -o json list each change.\n"
         "For a lock or an election, lists each recorded holder, and why its grant ended.\n"
         "A cell below feature level 8, or with its history off, shows --events.\n" MOMENT_HELP,
     .example = "history -r /app",
     .form = {.operands = "PATH",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_subtree, &option_limit, &option_since, &option_holder_at,
                          &option_diff, &option_events}},
     .shell = SHELL_PAGED,
     .run = past_history},
};

const struct topic topic_history = TOPIC("Data", rows);
