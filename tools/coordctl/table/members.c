/* members.c - the member commands and their options. */
#include "tools/coordctl/table/table.h"

static const struct option_row option_with = {.name = "with",
                                              SETS_TEXT(spare),
                                              .argument = "ID",
                                              .help = "use this spare instead of a new machine"};
static const struct option_row option_force = {
    .name = "force", SETS_SWITCH(force), .help = "replace the member although it still answers"};
static const struct option_row option_zone = {.name = "zone",
                                              SETS_TEXT(zone),
                                              .argument = "ZONE",
                                              .help =
                                                  "the member's failure domain, such as a rack"};
static const struct option_row option_priority = {.name = "priority",
                                                  SETS_TEXT(priority),
                                                  .argument = "N",
                                                  .help =
                                                      "preference for leadership (initially 0)"};
static const struct option_row option_even = {
    .name = "even", SETS_SWITCH(even), .help = "allow an even number of voters"};
static const struct option_row option_after = {
    .name = "after",
    SETS_DURATION(after_ms),
    .argument = "DURATION",
    .help = "replace a voter that has not answered for this long",
    .maximum_ms = UNITS_DURATION_MS_MAX};
static const struct option_row option_off = {
    .name = "off", SETS_SWITCH(off), .help = "stop replacing voters"};
static const struct option_row option_without = {
    .name = "without",
    SETS_IDS(without),
    .argument = "ID,...",
    .help = "lost members; they can return only with a new program"};
static const struct option_row option_no_wait = {
    .name = "no-wait",
    SETS_SWITCH(no_wait),
    .help = "return as soon as the cell has accepted the change"};
static const struct option_row option_wait = {.name = "wait",
                                              SETS_DURATION(wait_ms),
                                              .argument = "DURATION",
                                              .help =
                                                  "maximum wait for completion (default: no limit)",
                                              .maximum_ms = UNITS_DURATION_MS_MAX};

static const char *check_replace(const struct arguments *a)
{
    if (a->spare != NULL && a->zone != NULL)
        return "--with and --zone exclude each other: a spare keeps its zone";
    return NULL;
}

static const char *check_set(const struct arguments *a)
{
    if (a->priority == NULL && a->zone == NULL)
        return "--zone or --priority is missing";
    return NULL;
}

static const char *check_auto(const struct arguments *a)
{
    if (a->off == (a->after_ms >= 0))
        return "give either --after or --off";
    return NULL;
}

static const struct command rows[] = {
    {.name = "member ls",
     .summary = "list the members of the cell and their roles",
     .details = "A voter counts towards the majority. A learner receives the log but has no\n"
                "vote; an idle one is a spare. An invited member has not joined yet, and a\n"
                "leaving one has been voted out. BEHIND is in log slots.\n",
     .example = "member ls",
     .form = {.operands = ""},
     .run = member_show},
    {.name = "member add",
     .summary = "invite a new machine as a spare",
     .details = "Prints the 'coordd join' command for the new machine, and returns. With --wait,\n"
                "it waits until that machine has caught up. With -o raw, prints only the token.\n"
                "'member cancel' withdraws the invitation.\n",
     .example = "member add --zone rack-b",
     .form = {.operands = "", .options = {&option_zone, &option_no_wait, &option_wait}},
     .run = member_add},
    {.name = "member replace",
     .summary = "replace a member with a new machine or a spare",
     .details = "Prints the 'coordd join' command for the new machine, and waits until that has\n"
                "caught up and votes in place of ID. ID is then removed for good. With -o raw,\n"
                "prints only the token, and waits for a new machine only with --wait. The change\n"
                "continues if the wait is interrupted.\n",
     .example = "member replace 3",
     .form = {.operands = "ID",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_with, &option_force, &option_zone, &option_no_wait, &option_wait},
              .check = check_replace},
     .run = member_replace},
    {.name = "member promote",
     .summary = "make spares voters",
     .details = "They get their votes together, when all of them have caught up.\n",
     .example = "member promote 6 7",
     .form = {.operands = "ID...",
              .operands_min = 1,
              .operands_max = UNITS_IDS_MAX,
              .options = {&option_even, &option_no_wait, &option_wait}},
     .run = member_promote},
    {.name = "member demote",
     .summary = "make voters spares",
     .details = "They keep their data and can be promoted again.\n",
     .example = "member demote 6 7",
     .form = {.operands = "ID...",
              .operands_min = 1,
              .operands_max = UNITS_IDS_MAX,
              .options = {&option_even, &option_no_wait, &option_wait}},
     .run = member_demote},
    {.name = "member remove",
     .summary = "remove members for good",
     .details = "Keep them running until the command returns. A removed server exits with 20,\n"
                "and so does every later start of its directory.\n",
     .example = "member remove 6 7",
     .form = {.operands = "ID...",
              .operands_min = 1,
              .operands_max = UNITS_IDS_MAX,
              .options = {&option_even, &option_no_wait, &option_wait}},
     .run = member_remove},
    {.name = "member move",
     .summary = "change the address of a member",
     .details = "The member keeps its id and data directory, and may be down. Start it at the\n"
                "new address with 'coordd serve --listen HOST:PORT'.\n",
     .example = "member move 7 127.0.0.1:7410",
     .form = {.operands = "ID HOST:PORT", .operands_min = 2, .operands_max = 2},
     .run = member_move},
    {.name = "member cancel",
     .summary = "withdraw an invitation or a pending change",
     .details = "A successor that has already joined stays as a spare.\n",
     .example = "member cancel 6",
     .form = {.operands = "ID", .operands_min = 1, .operands_max = 1},
     .run = member_cancel},
    {.name = "member set",
     .summary = "set the zone or the leader priority of a member",
     .details = "'member auto' avoids a majority of voters in one zone, and 'status' warns of\n"
                "one. Leadership moves to the healthy voter with the highest priority, at most\n"
                "once a minute.\n",
     .example = "member set 1 --zone rack-b --priority 2",
     .form = {.operands = "ID",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_zone, &option_priority},
              .check = check_set},
     .run = member_set},
    {.name = "member auto",
     .summary = "let spares replace lost voters automatically",
     .details = "Off by default. The leader swaps one voter at a time for a spare that has\n"
                "caught up. The lost voter stays in the list, and is a spare if it returns.\n",
     .example = "member auto --after 10m",
     .form = {.operands = "", .options = {&option_after, &option_off}, .check = check_auto},
     .run = member_auto},
    {.name = "level",
     .summary = "show the feature level and the members that hold it back",
     .details = "PROGRAM is the highest level that a member's program supports. DATA is the\n"
                "lowest level of a program that can open its directory. The level rises an hour\n"
                "after all members support a higher one. See also: level hold, level raise.\n",
     .example = "level",
     .form = {.operands = ""},
     .run = level_show},
    {.name = "level hold",
     .summary = "keep the feature level until 'level raise'",
     .details = "While the level stays, any member can return to the previous release.\n",
     .example = "level hold",
     .form = {.operands = ""},
     .run = level_hold},
    {.name = "level raise",
     .summary = "raise the feature level now",
     .details = "This cannot be undone: older programs can no longer open the data directories.\n",
     .example = "level raise",
     .form = {.operands = "", .options = {&option_without, &option_no_wait, &option_wait}},
     .run = level_raise},
};

const struct topic topic_members = TOPIC("Member", rows);
