/* member.c - the commands that change the member list or the feature level. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tools/common/roster.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/commands/byzantine/member_key.h"
#include "tools/coordctl/commands/member/each_cell.h"
#include "tools/coordctl/commands/member/member_show.h"
#include "tools/coordctl/commands/member/member_wait.h"

static const struct option_row option_with = {.name = "with",
                                              .kind = OPTION_TEXT,
                                              .argument = "ID",
                                              .help = "use this spare instead of a new machine"};
static const struct option_row option_force = {
    .name = "force", .kind = OPTION_SWITCH, .help = "replace the member although it still answers"};
static const struct option_row option_cert = {.name = "cert",
                                              .kind = OPTION_TEXT,
                                              .argument = "FILE",
                                              .help =
                                                  "Byzantine cell: the new machine's certificate"};
static const struct option_row option_address = {.name = "address",
                                                 .kind = OPTION_TEXT,
                                                 .argument = "HOST:PORT",
                                                 .help =
                                                     "Byzantine cell: the new machine's address"};
static const struct option_row option_zone = {.name = "zone",
                                              .kind = OPTION_TEXT,
                                              .argument = "ZONE",
                                              .help =
                                                  "the member's failure domain, such as a rack"};
static const struct option_row option_priority = {.name = "priority",
                                                  .kind = OPTION_TEXT,
                                                  .argument = "N",
                                                  .help =
                                                      "preference for leadership (initially 0)"};
static const struct option_row option_even = {
    .name = "even", .kind = OPTION_SWITCH, .help = "allow an even number of voters"};
static const struct option_row option_after = {
    .name = "after",
    .kind = OPTION_DURATION,
    .default_ms = -1,
    .argument = "DURATION",
    .help = "replace a voter that has not answered for this long",
    .maximum_ms = UNITS_DURATION_MS_MAX};
static const struct option_row option_off = {
    .name = "off", .kind = OPTION_SWITCH, .help = "stop replacing voters"};
static const struct option_row option_without = {
    .name = "without",
    .kind = OPTION_IDS,
    .argument = "ID,...",
    .help = "lost members; they can return only with a new program"};
static const struct option_row option_no_wait = {
    .name = "no-wait",
    .kind = OPTION_SWITCH,
    .excludes = "wait",
    .help = "return as soon as the cell has accepted the change"};
static const struct option_row option_wait = {.name = "wait",
                                              .kind = OPTION_DURATION,
                                              .default_ms = -1,
                                              .argument = "DURATION",
                                              .help =
                                                  "maximum wait for completion (default: no limit)",
                                              .maximum_ms = UNITS_DURATION_MS_MAX};

enum { KIB = 1024, MIB = 1024 * KIB, SURVEY_MS = 500 };

static void print_json(const struct change *c)
{
    cJSON *object = cJSON_CreateObject();
    json_add_bool(object, "done", change_state(c) == CHANGE_DONE);
    if (c->newcomer != 0)
        json_add_u64(object, "id", c->newcomer);
    if (c->list->token != NULL)
        json_add_text(object, "token", c->list->token);
    json_add_member_list(object, c->list);
    json_finish(object, true, stdout);
}

static void print_invitation(const struct change *c)
{
    const coord_member_info *old =
        c->request.ids_count > 0 ? roster_find(c->list, c->request.ids[0]) : NULL;
    const char *next = "On the new machine, within 24 h:";
    const char *quote = strchr(c->list->token, '[') != NULL ? "'" : ""; /* IPv6, for the shell */
    char span[UNITS_TIME_BYTES];
    if (old == NULL) {
        text_line("%" PRIu32 " is invited as a spare. %s", c->newcomer, next);
    } else if (old->alive) {
        text_line("%" PRIu32 " (%s) serves until its successor is ready. %s", old->id, old->address,
                  next);
    } else {
        units_format_span(old->silent_ms, span);
        text_line("%" PRIu32 " (%s) has not answered for %s. %s", old->id, old->address, span,
                  next);
    }
    const char *tls = getenv("COORD_TLS");
    bool has_tls = tls != NULL && tls[0] != '\0';
    text_line("  coordd join --dir /var/lib/coord --address HOST:PORT %s%s%s%s",
              has_tls ? "--tls require --tls-dir FOLDER " : "", quote, c->list->token, quote);
    if (!has_tls)
        return;
    text_line("'coordctl cert member DIR %" PRIu32 "' makes FOLDER, with the present crl.pem.",
              c->newcomer);
    text_line("With your own CA, put its crl.pem into FOLDER, and add %" PRIu32
              "=NAME to tls_members "
              "on every member.",
              c->newcomer);
}

static void print_newcomer(const struct change *c)
{
    uint64_t unit = c->list->state_bytes < MIB ? KIB : MIB;
    uint64_t size = (c->list->state_bytes + unit - 1) / unit;
    printf("%" PRIu32 " ", c->newcomer);
    if (c->request.spare == 0)
        printf("has joined; state %" PRIu64 " of %" PRIu64 " %s; ", size, size,
               unit == MIB ? "MiB" : "KiB");
    fputs(roster_find(c->list, c->newcomer)->role == COORD_ROLE_VOTER ? "votes" : "is a spare",
          stdout);
    if (c->request.ids_count > 0)
        printf(" in place of %" PRIu32 " (configuration %" PRIu32 ")", c->request.ids[0],
               c->list->configuration);
    putchar('\n');
}

static void print_roles(const struct change *c, const char *verb)
{
    size_t voters = roster_voters_count(c->list);
    for (size_t i = 0; i < c->request.ids_count; i++)
        printf("%s %" PRIu32, i == 0 ? verb : ",", c->request.ids[i]);
    printf("; the cell has %zu voter%s (configuration %" PRIu32 ")\n", voters,
           voters == 1 ? "" : "s", c->list->configuration);
}

static void print_done(const struct change *c)
{
    const coord_member_change *r = &c->request;
    const coord_member_info *m = r->ids_count > 0 ? roster_find(c->list, r->ids[0]) : NULL;
    char text[ROSTER_TEXT_BYTES];
    switch (r->kind) {
    case COORD_MEMBER_ADD:
    case COORD_MEMBER_REPLACE:
        print_newcomer(c);
        break;
    case COORD_MEMBER_PROMOTE:
        print_roles(c, "promoted");
        break;
    case COORD_MEMBER_DEMOTE:
        print_roles(c, "demoted");
        break;
    case COORD_MEMBER_REMOVE:
        print_roles(c, "removed");
        break;
    case COORD_MEMBER_MOVE:
        text_line("%" PRIu32 " has the address %s; start it there with --listen %s", r->ids[0],
                  r->address, r->address);
        break;
    case COORD_MEMBER_CANCEL:
        printf("no change is pending for %" PRIu32 "\n", r->ids[0]);
        break;
    case COORD_MEMBER_SET:
        if (m != NULL)
            text_line("%" PRIu32 " has %s%s and priority %" PRIu32, m->id,
                      m->zone[0] != '\0' ? "zone " : "no zone", m->zone, m->priority);
        break;
    case COORD_MEMBER_AUTO:
        units_format_span(r->after_ms, text);
        if (r->after_ms == 0)
            puts("automatic replacement is off");
        else
            printf("a spare replaces a voter that has not answered for %s\n", text);
        break;
    case COORD_LEVEL_HOLD:
    case COORD_LEVEL_RAISE:
        roster_level(c->list, text);
        printf("level %s\n", text);
        break;
    }
    member_warn_of_zone(c->list);
}

/* Reports the change as far as it has come. The join line must be readable while we wait. */
static int report(const struct change *c, enum output_format format)
{
    if (c->each != NULL)
        each_cell_note(c->each, c);
    else if (format == OUTPUT_JSON)
        print_json(c);
    else if (c->list->token != NULL && format == OUTPUT_RAW)
        text_line("%s", c->list->token);
    else if (c->list->token != NULL)
        print_invitation(c);
    else if (format == OUTPUT_TABLE && change_state(c) == CHANGE_DONE)
        print_done(c);
    else if (format == OUTPUT_TABLE)
        puts("accepted; the leader carries the change out when the members are ready");
    if (output_flush() || c->list->token == NULL)
        return EXIT_DONE;
    return text_fail(EXIT_REFUSED,
                     "the token cannot be written; run 'coordctl member cancel %" PRIu32 "'",
                     c->newcomer);
}

/* A moved leader still listens at its old address while clients, this one too, are sent to the new
 * one. A move to an address in the list is refused or changes nothing. */
static void hand_over_before_move(struct cell *cell, uint32_t id, const char *address)
{
    coord_status *status;
    if (coord_status_get(cell->client, SURVEY_MS, &status) != COORD_OK)
        return;
    bool needed = status->leader == id && status->members_count > 1;
    for (size_t i = 0; i < status->list->count; i++)
        needed &= strcmp(status->list->members[i]->address, address) != 0;
    if (needed && coord_step_down(cell->client, 0, cell->deadline_ms) != COORD_OK)
        text_message("member %" PRIu32 " still leads; restart it at the new address at once", id);
    coord_status_free(status);
}

/* The caller needs the token before the newcomer can join, so `token=$(coordctl ...)` must end. */
static bool should_wait(const struct arguments *a, const struct change *c)
{
    if (c->list->token != NULL && (c->request.kind == COORD_MEMBER_ADD || a->format == OUTPUT_RAW))
        return option_ms(a, &option_wait) >= 0;
    return !option_is_set(a, &option_no_wait);
}

static int submit(struct cell *cell, const struct arguments *a, struct change *c)
{
    int code = cell_need_client(cell);
    if (code != EXIT_DONE)
        return code;
    if (c->request.kind == COORD_MEMBER_MOVE)
        hand_over_before_move(cell, c->request.ids[0], c->request.address);
    coord_error error = coord_members_change(cell->client, &c->request, a->deadline_ms, &c->list);
    bool replaces = c->request.kind == COORD_MEMBER_REPLACE;
    if (error == COORD_ERR_INVALID && replaces && !option_is_set(a, &option_force)) {
        member_wait_for_liveness(cell, c->request.ids[0]);
        error = coord_members_change(cell->client, &c->request, a->deadline_ms, &c->list);
    }
    if (cell_exit_code(error) == EXIT_UNREACHABLE && error != COORD_ERR_UNAVAILABLE) {
        code = cell_refused(cell, c->name, error);
        if (replaces || c->request.kind == COORD_MEMBER_REMOVE)
            text_message("this needs a majority of the voters; if that is lost for good, see "
                         "'coordd recover --help'");
        return code;
    }
    if (error == COORD_ERR_PERMISSION)
        return cell_refused(cell, c->name, error);
    if (error != COORD_OK) { /* the leader's refusal is a whole sentence */
        return text_fail(EXIT_REFUSED, "%s: %s", c->name, coord_error_detail());
    }
    CHECK(c->list != NULL);
    c->newcomer = c->request.spare != 0 ? c->request.spare : c->list->invited;
    bool waits = should_wait(a, c);
    if (c->list->token != NULL || !waits)
        code = report(c, a->format);
    if (code == EXIT_DONE && waits)
        code = change_wait(cell, c, option_ms(a, &option_wait));
    if (code == EXIT_DONE && waits)
        code = report(c, a->format);
    coord_member_list_free(c->list);
    return code;
}

static int refuse(const char *name, const char *text, const char *why)
{
    return text_fail(EXIT_USAGE, "%s: '%.64s'%s", name, text, why);
}

static int run(struct cell *cell, const struct arguments *a, const char *name,
               coord_member_change_kind kind)
{
    const char *address =
        kind == COORD_MEMBER_MOVE ? a->operands[1] : option_text(a, &option_address);
    struct member_ids ids = *option_ids(a, &option_without), spare = {0};
    uint64_t priority = 0;
    for (uint32_t i = 0; i < (address != NULL ? 1 : a->operands_count); i++)
        if (!units_parse_ids(a->operands[i], &ids))
            return refuse(name, a->operands[i], " is not a member id, or is named twice");
    if (option_text(a, &option_with) != NULL &&
        (!units_parse_ids(option_text(a, &option_with), &spare) || spare.count != 1))
        return refuse(name, option_text(a, &option_with), " is not a member id");
    if (option_text(a, &option_priority) != NULL &&
        (!units_parse_u64(option_text(a, &option_priority), &priority) || priority > UINT32_MAX))
        return refuse(name, option_text(a, &option_priority),
                      " is not a priority from 0 to 4294967295");
    if (address != NULL && (units_check_endpoints(address) != NULL || strpbrk(address, ", \t\n")))
        return refuse(name, address, " is not an address of the form HOST:PORT");
    if (option_text(a, &option_cert) != NULL)
        return member_replace_key(
            cell, &(struct key_change){.id = ids.list[0],
                                       .cert_file = option_text(a, &option_cert),
                                       .address = address,
                                       .format = a->format,
                                       .wait_ms = option_ms(a, &option_wait),
                                       .waits = !option_is_set(a, &option_no_wait)});
    struct change c = {
        .name = name,
        .request = {.size = sizeof(c.request),
                    .kind = kind,
                    .ids = ids.list,
                    .ids_count = ids.count,
                    .address = address,
                    .zone = option_text(a, &option_zone),
                    .spare = spare.list[0],
                    .priority = (uint32_t)priority,
                    .has_priority = option_text(a, &option_priority) != NULL,
                    .even = option_is_set(a, &option_even),
                    .force = option_is_set(a, &option_force),
                    .after_ms = option_ms(a, &option_after) > 0
                                    ? (uint64_t)option_ms(a, &option_after)
                                    : 0},
    };
    if (kind == COORD_LEVEL_HOLD || kind == COORD_LEVEL_RAISE)
        return each_cell_change(cell, a, &c, submit);
    return submit(cell, a, &c);
}

static int member_add(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member add", COORD_MEMBER_ADD);
}

static int member_replace(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member replace", COORD_MEMBER_REPLACE);
}

static int member_promote(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member promote", COORD_MEMBER_PROMOTE);
}

static int member_demote(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member demote", COORD_MEMBER_DEMOTE);
}

static int member_remove(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member remove", COORD_MEMBER_REMOVE);
}

static int member_move(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member move", COORD_MEMBER_MOVE);
}

static int member_cancel(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member cancel", COORD_MEMBER_CANCEL);
}

static int member_set(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member set", COORD_MEMBER_SET);
}

static int member_auto(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member auto", COORD_MEMBER_AUTO);
}

static int level_hold(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "level hold", COORD_LEVEL_HOLD);
}

static int level_raise(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "level raise", COORD_LEVEL_RAISE);
}

static const char *check_replace(const struct arguments *a)
{
    if (option_text(a, &option_with) != NULL && option_text(a, &option_zone) != NULL)
        return "--with and --zone exclude each other: a spare keeps its zone";
    if ((option_text(a, &option_cert) != NULL) != (option_text(a, &option_address) != NULL))
        return "--cert and --address need each other";
    if (option_text(a, &option_cert) != NULL &&
        (option_text(a, &option_with) != NULL || option_text(a, &option_zone) != NULL))
        return "a Byzantine cell has no spares or zones; leave out --with and --zone";
    return NULL;
}

static const char *check_set(const struct arguments *a)
{
    if (option_text(a, &option_priority) == NULL && option_text(a, &option_zone) == NULL)
        return "--zone or --priority is missing";
    return NULL;
}

static const char *check_auto(const struct arguments *a)
{
    if (option_is_set(a, &option_off) == (option_ms(a, &option_after) >= 0))
        return "give either --after or --off";
    return NULL;
}

static const struct command member_add_rows[] = {
    {.name = "member add",
     .summary = "invite a new machine as a spare",
     .details = "Prints the 'coordd join' command for the new machine, and returns. With --wait,\n"
                "it waits until that machine has caught up. With -o raw, prints only the token.\n"
                "'member cancel' withdraws the invitation.\n"
                "A cell with seats grows by 'coordctl setup' with more hosts instead.\n",
     .example = "member add --zone rack-b",
     .form = {.operands = "", .options = {&option_zone, &option_no_wait, &option_wait}},
     .run = member_add},
    {.name = "member replace",
     .summary = "replace a member with a new machine or a spare",
     .details = "Prints the 'coordd join' command for the new machine, and waits until that has\n"
                "caught up and votes in place of ID. ID is then removed for good. With -o raw,\n"
                "prints only the token, and waits for a new machine only with --wait. The change\n"
                "continues if the wait is interrupted.\n"
                "A seat needs no command: start its server with an empty directory.\n"
                "In a Byzantine cell the new machine keeps the ID and needs a new key. The\n"
                "command must run until it has ended, or be run again.\n",
     .example = "member replace 3",
     .form = {.operands = "ID",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_with, &option_force, &option_zone, &option_cert, &option_address,
                          &option_no_wait, &option_wait},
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
};

const struct topic topic_member_add = TOPIC("Member", member_add_rows);

static const struct command level_hold_rows[] = {
    {.name = "level hold",
     .summary = "keep the feature level until 'level raise'",
     .details = "While the level stays, any member can return to the previous "
                "release.\n" EACH_CELL_DETAILS,
     .example = "level hold",
     .form = {.operands = ""},
     .run = level_hold},
    {.name = "level raise",
     .summary = "raise the feature level now",
     .details = "This cannot be undone: older programs can no longer open the data "
                "directories.\n" EACH_CELL_DETAILS,
     .example = "level raise",
     .form = {.operands = "", .options = {&option_without, &option_no_wait, &option_wait}},
     .run = level_raise},
};

const struct topic topic_level_hold = TOPIC("Member", level_hold_rows);
