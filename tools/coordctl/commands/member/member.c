/* member.c - the commands that change the member list or the feature level. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/roster.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/commands/member/member_show.h"
#include "tools/coordctl/commands/member/member_wait.h"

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
    if (format == OUTPUT_JSON)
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
    text_message("the token cannot be written; run 'coordctl member cancel %" PRIu32 "'",
                 c->newcomer);
    return EXIT_REFUSED;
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
        return a->wait_ms >= 0;
    return !a->no_wait;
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
    if (error == COORD_ERR_INVALID && replaces && !a->force) {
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
        text_message("%s: %s", c->name, coord_error_detail());
        return EXIT_REFUSED;
    }
    c->newcomer = c->request.spare != 0 ? c->request.spare : c->list->invited;
    bool waits = should_wait(a, c);
    if (c->list->token != NULL || !waits)
        code = report(c, a->format);
    if (code == EXIT_DONE && waits)
        code = change_wait(cell, c, a->wait_ms);
    if (code == EXIT_DONE && waits)
        code = report(c, a->format);
    coord_member_list_free(c->list);
    return code;
}

static int refuse(const char *name, const char *text, const char *why)
{
    text_message("%s: '%.64s'%s", name, text, why);
    return EXIT_USAGE;
}

static int run(struct cell *cell, const struct arguments *a, const char *name,
               coord_member_change_kind kind)
{
    const char *address = kind == COORD_MEMBER_MOVE ? a->operands[1] : NULL;
    struct member_ids ids = a->without, spare = {0};
    uint64_t priority = 0;
    for (uint32_t i = 0; i < (address != NULL ? 1 : a->operands_count); i++)
        if (!units_parse_ids(a->operands[i], &ids))
            return refuse(name, a->operands[i], " is not a member id, or is named twice");
    if (a->spare != NULL && (!units_parse_ids(a->spare, &spare) || spare.count != 1))
        return refuse(name, a->spare, " is not a member id");
    if (a->priority != NULL && (!units_parse_u64(a->priority, &priority) || priority > UINT32_MAX))
        return refuse(name, a->priority, " is not a priority from 0 to 4294967295");
    if (address != NULL && (units_check_endpoints(address) != NULL || strpbrk(address, ", \t\n")))
        return refuse(name, address, " is not an address of the form HOST:PORT");
    struct change c = {
        .name = name,
        .request = {.size = sizeof(c.request),
                    .kind = kind,
                    .ids = ids.list,
                    .ids_count = ids.count,
                    .address = address,
                    .zone = a->zone,
                    .spare = spare.list[0],
                    .priority = (uint32_t)priority,
                    .has_priority = a->priority != NULL,
                    .even = a->even,
                    .force = a->force,
                    .after_ms = a->after_ms > 0 ? (uint64_t)a->after_ms : 0},
    };
    return submit(cell, a, &c);
}

int member_add(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member add", COORD_MEMBER_ADD);
}

int member_replace(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member replace", COORD_MEMBER_REPLACE);
}

int member_promote(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member promote", COORD_MEMBER_PROMOTE);
}

int member_demote(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member demote", COORD_MEMBER_DEMOTE);
}

int member_remove(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member remove", COORD_MEMBER_REMOVE);
}

int member_move(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member move", COORD_MEMBER_MOVE);
}

int member_cancel(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member cancel", COORD_MEMBER_CANCEL);
}

int member_set(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member set", COORD_MEMBER_SET);
}

int member_auto(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "member auto", COORD_MEMBER_AUTO);
}

int level_hold(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "level hold", COORD_LEVEL_HOLD);
}

int level_raise(struct cell *cell, const struct arguments *a)
{
    return run(cell, a, "level raise", COORD_LEVEL_RAISE);
}
