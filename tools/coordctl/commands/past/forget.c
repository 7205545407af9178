/* forget.c - forget and history-limit, which bound what the cell remembers. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "libcoord/base/units.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/data/fetch.h"
#include "tools/coordctl/commands/data/options.h"
#include "tools/coordctl/commands/past/changes.h"
#include "tools/coordctl/commands/past/moment.h"

/* Whoever names the wrong path must not believe that the secret is gone. */
static int check_aim(struct cell *cell, const char *path, bool subtree, bool exists)
{
    if (subtree && exists)
        return EXIT_DONE;
    struct changes c = {0};
    coord_error error = changes_read(
        &c, cell, path, true, &(coord_changes_options){.size = sizeof(coord_changes_options)});
    bool is_unknown = error == COORD_OK && !exists && c.count + c.hidden_count == 0 &&
                      c.pages[0]->since.time_ms != 0;
    size_t below_count = 0;
    for (size_t i = 0; !subtree && i < c.count; i++)
        below_count += c.list[i]->kind != COORD_CHANGE_ACL && c.list[i]->before.full_length > 0 &&
                       strcmp(c.list[i]->path, paths_inside(path)) != 0;
    changes_release(&c);
    if (below_count > 0)
        text_message("%s: the old values of its descendants stay; -r forgets them too", path);
    return is_unknown
               ? cell_refused_with(cell, path, COORD_ERR_NO_NODE, "the history has no change of it")
               : EXIT_DONE;
}

static int past_forget(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    coord_stat stat;
    int code = cell_need_session(cell);
    if (code == EXIT_DONE)
        code = fetch_stat(cell, path, &stat);
    if (code == EXIT_DONE)
        code = check_aim(cell, path, option_is_set(a, &option_subtree), stat.size != 0);
    if (code != EXIT_DONE)
        return code;
    coord_error error =
        coord_forget(cell->session, path, option_is_set(a, &option_subtree), a->deadline_ms);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    if (stat.content_bytes > 0)
        text_message(
            "%s: its present value stays; if that is the secret, replace it and forget again",
            path);
    if (a->format != OUTPUT_JSON)
        text_line("%s: old values forgotten; logs and backups may still have them, so change the "
                  "secret",
                  path);
    return EXIT_DONE;
}

static bool parse_limit(const char *text, uint64_t *days, uint64_t *bytes)
{
    uint64_t number;
    const char *unit = units_parse_digits(text, &number);
    if (unit == NULL || strcmp(unit, "d") != 0)
        return *bytes == COORD_HISTORY_UNCHANGED && units_parse_size(text, bytes);
    bool is_first = *days == COORD_HISTORY_UNCHANGED;
    *days = number;
    return is_first && number != COORD_HISTORY_UNCHANGED;
}

/* As bytes, a number that was meant as days would empty the history. */
static bool lacks_unit(const char *text)
{
    uint64_t number;
    return units_parse_u64(text, &number) && number > 0 && number <= COORD_HISTORY_DAYS_MAX;
}

static void print_limits(const coord_history_limits *l, enum output_format format)
{
    if (format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_u64(object, "days", l->days);
        json_add_u64(object, "bytes", l->bytes);
        json_add_u64(object, "used_bytes", l->used_bytes);
        json_add_u64(object, "changes_count", l->changes_count);
        json_add_u64(object, "since_revision", l->since.revision);
        json_add_u64(object, "since_ms", l->since.time_ms);
        json_finish(object, false, stdout);
        return;
    }
    char time[MOMENT_TEXT_BYTES];
    moment_format_minute(l->since.time_ms, time);
    printf("%" PRIu64 " days, %.4g MiB; ", l->days, (double)l->bytes / MIB);
    if (l->days == 0 || l->bytes == 0)
        text_line("the history is off");
    else if (l->since.time_ms == 0) /* the feature level has just risen */
        text_line("recording begins with the next change");
    else
        text_line("%" PRIu64 " changes take %.1f MiB; recording since %s", l->changes_count,
                  (double)l->used_bytes / MIB, time);
}

/* The cell drops the entries in several steps, and a backup would still have the rest. */
static coord_error await_empty(struct cell *cell, coord_history_limits *limits)
{
    enum { POLL_MS = 20 };
    coord_error error = COORD_OK;
    while (error == COORD_OK && (limits->days == 0 || limits->bytes == 0) &&
           limits->changes_count > 0) {
        signals_sleep(POLL_MS);
        error = coord_history_limits_get(cell->session, cell->deadline_ms, limits);
    }
    return error;
}

static int past_limit(struct cell *cell, const struct arguments *a)
{
    uint64_t days = COORD_HISTORY_UNCHANGED, bytes = COORD_HISTORY_UNCHANGED;
    coord_history_limits limits;
    for (uint32_t i = 0; i < a->operands_count; i++)
        if (lacks_unit(a->operands[i]) || !parse_limit(a->operands[i], &days, &bytes))
            return text_fail(EXIT_USAGE,
                             "history-limit: '%s': expected days such as 90d, a size "
                             "such as 64MiB, or one of each",
                             a->operands[i]);
    int code = a->operands_count > 0 ? cell_need_session(cell) : cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = a->operands_count > 0
                            ? coord_history_limits_set(cell->session, days, bytes, a->deadline_ms)
                            : COORD_OK;
    if (error == COORD_OK)
        error = coord_history_limits_get(cell->session, a->deadline_ms, &limits);
    if (error == COORD_OK && a->operands_count > 0)
        error = await_empty(cell, &limits);
    if (error != COORD_OK)
        return cell_refused(cell, "history-limit", error);
    print_limits(&limits, a->format);
    return EXIT_DONE;
}

static const struct command rows[] = {
    {.name = "forget",
     .summary = "blank the old values of a node in the history",
     .details =
         "Authors, times and the present value stay. It needs the right write. The servers'\n"
         "logs and earlier backups may still have the values, so change a secret too.\n",
     .example = "forget -r /app",
     .form =
         {.operands = "PATH", .operands_min = 1, .operands_max = 1, .options = {&option_subtree}},
     .run = past_forget},
    {.name = "history-limit",
     .summary = "show or set how much history the cell keeps",
     .details = "A LIMIT is a number of days, such as 90d, or a size, such as 64MiB. With 0, the\n"
                "history is off, and what it held is gone; a size turns it on again. Setting\n"
                "needs the right admin on /.\n",
     .example = "history-limit 90d 64MiB",
     .form = {.operands = "[LIMIT [LIMIT]]", .operands_max = 2},
     .run = past_limit},
};

const struct topic topic_forget = TOPIC("Data", rows);
