/* member_show.c - the commands `member ls` and `level`. Both work without a leader. */
#include "tools/coordctl/commands/member/member_show.h"

#include <inttypes.h>

#include "tools/common/roster.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/command.h"

void member_warn_of_zone(const coord_member_list *list)
{
    size_t count;
    const char *zone = roster_critical_zone(list, &count);
    if (zone == NULL)
        return;
    putchar('\n');
    text_line("warning: %zu of %zu voters are in zone %s; losing it leaves no majority", count,
              roster_voters_count(list), zone);
}

static void members_table(const coord_status *status)
{
    static const char *const titles[] = {"ID", "ROLE", "ADDRESS", "BEHIND", "NOTE"};
    const coord_member_list *list = status->list;
    char note[ROSTER_TEXT_BYTES], span[UNITS_TIME_BYTES];
    struct table t;
    table_begin(&t, titles, sizeof(titles) / sizeof(titles[0]));
    for (size_t i = 0; i < list->count; i++) {
        const coord_member_info *m = list->members[i];
        roster_note(status, m, note);
        table_add_number(&t, m->id, true);
        table_add(&t, "%s", roster_role(m));
        table_add(&t, "%s", m->address[0] != '\0' ? m->address : "-");
        table_add_number(&t, m->behind, m->alive);
        table_add(&t, "%s", note);
    }
    table_print(&t, stdout);
    table_release(&t);
    units_format_span(list->auto_after_ms, span);
    if (list->auto_after_ms != 0)
        printf("\na spare replaces a voter that has not answered for %s\n", span);
    member_warn_of_zone(list);
}

static void levels_table(const coord_status *status)
{
    static const char *const titles[] = {"ID", "ADDRESS", "PROGRAM", "DATA"};
    char level[ROSTER_TEXT_BYTES];
    struct table t;
    roster_level(status->list, level);
    printf("level %s\n\n", level);
    table_begin(&t, titles, sizeof(titles) / sizeof(titles[0]));
    for (size_t i = 0; i < status->list->count; i++) {
        const coord_member_info *m = status->list->members[i];
        if (m->role == COORD_ROLE_INVITED)
            continue;
        table_add_number(&t, m->id, true);
        table_add(&t, "%s", m->address);
        table_add_number(&t, m->program_level, m->program_level != 0);
        table_add_number(&t, m->stored_level, m->stored_level != 0);
    }
    table_print(&t, stdout);
    table_release(&t);
}

static void level_number(const coord_status *status)
{
    printf("%" PRIu32 "\n", status->list->level);
}

static int show(struct cell *cell, const struct arguments *a, void (*print)(const coord_status *))
{
    coord_status *status;
    int code = cell_ask_all(cell, &status);
    if (code != EXIT_DONE)
        return code;
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_u64(object, "leader", status->leader);
        json_add_member_list(object, status->list);
        json_finish(object, false, stdout);
    } else {
        print(status);
    }
    (void)output_flush();
    if (status->leader == 0)
        text_message("no leader answered; this information may be out of date");
    coord_status_free(status);
    return EXIT_DONE;
}

static int member_show(struct cell *cell, const struct arguments *a)
{
    return show(cell, a, members_table);
}

static int level_show(struct cell *cell, const struct arguments *a)
{
    return show(cell, a, a->format == OUTPUT_RAW ? level_number : levels_table);
}

static const struct command member_ls_rows[] = {
    {.name = "member ls",
     .summary = "list the members of the cell and their roles",
     .details = "A voter counts towards the majority. A learner receives the log but has no\n"
                "vote; an idle one is a spare. An invited member has not joined yet, and a\n"
                "leaving one has been voted out. BEHIND is in log slots.\n",
     .example = "member ls",
     .form = {.operands = ""},
     .run = member_show},
};

const struct topic topic_member_ls = TOPIC("Member", member_ls_rows);

static const struct command level_rows[] = {
    {.name = "level",
     .summary = "show the feature level and the members that hold it back",
     .details = "PROGRAM is the highest level that a member's program supports. DATA is the\n"
                "lowest level of a program that can open its directory. The level rises an hour\n"
                "after all members support a higher one. See also: level hold, level raise.\n",
     .example = "level",
     .form = {.operands = ""},
     .run = level_show},
};

const struct topic topic_level = TOPIC("Member", level_rows);
