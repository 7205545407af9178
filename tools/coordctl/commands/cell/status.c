/* status.c - status and hash: what the servers say of themselves. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/endpoints.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/api/cause.h"
#include "tools/common/findings.h"
#include "tools/common/memory.h"
#include "tools/common/roster.h"
#include "tools/common/standing.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/cell/agreement.h"
#include "tools/coordctl/commands/member/member_show.h"

enum {
    HASH_PAUSE_MS = 100,
    NS_PER_MS = 1000000,
};

/* ---- status ---- */

static bool any_certificate(const coord_member_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->members[i]->has_certificate)
            return true;
    return false;
}

static void add_tls_cells(struct table *t, const coord_member_info *m)
{
    bool known = m != NULL && m->has_certificate;
    if (known && m->certificate_days < 0)
        table_add(t, "expired");
    else
        table_add_number(t, known ? (uint64_t)m->certificate_days : 0, known);
    table_add_number(t, known ? m->plain_connections : 0, known);
}

/* Members that differ get a warning. */
static void revocations_line(const coord_status *status)
{
    const coord_member_info *leader = roster_find(status->list, status->leader);
    if (leader != NULL && leader->revoked_count > 0)
        printf("revoked   %" PRIu64 " certificate%s\n", leader->revoked_count,
               leader->revoked_count == 1 ? "" : "s");
}

static void warn_of_certificates(const coord_member_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const coord_member_info *m = list->members[i];
        if (m->has_certificate && m->certificate_days < 0)
            text_line("warning: the certificate of member %u has expired; renew it", m->id);
        else if (m->certificate_ends_soon)
            text_line("warning: the certificate of member %u expires in %d days; renew it", m->id,
                      m->certificate_days);
    }
}

static void members_table(const coord_status *status)
{
    static const char *const titles[] = {"ID",     "ADDRESS",   "ROLE",     "PID",
                                         "BALLOT", "APPLIED",   "REVISION", "SESSIONS",
                                         "NODES",  "CERT-DAYS", "PLAIN"};
    const uint32_t columns = sizeof(titles) / sizeof(titles[0]);
    bool tls = any_certificate(status->list);
    struct table t;
    table_begin(&t, titles, tls ? columns : columns - 2);
    for (size_t i = 0; i < status->servers_count; i++) {
        const coord_member *m = &status->members[i];
        const uint64_t numbers[] = {
            m->id, m->pid, m->ballot, m->applied, m->revision, m->sessions_count, m->nodes_count};
        table_add_number(&t, numbers[0], numbers[0] != 0);
        table_add(&t, "%s", m->address);
        bool has_hidden_role = i >= status->members_count && strcmp(m->role, "learner") != 0;
        const coord_member_info *listed = roster_find(status->list, m->id);
        table_add(&t, "%s%s%s", m->role, has_hidden_role ? ",learner" : "",
                  listed != NULL && listed->lied ? ",lied" : "");
        for (size_t n = 1; n < sizeof(numbers) / sizeof(numbers[0]); n++)
            table_add_number(&t, numbers[n], m->pid != 0);
        if (tls)
            add_tls_cells(&t, listed);
    }
    table_print(&t, stdout);
    table_release(&t);
}

/* One line for each member that makes scheduled backups. */
static void backup_lines(const coord_member_list *list)
{
    uint64_t now_ms = (uint64_t)kernel_unix_ms();
    for (size_t i = 0; i < list->count; i++) {
        const coord_member_info *m = list->members[i];
        char age[UNITS_TIME_BYTES] = "none";
        if (m->backup_time_ms != 0)
            units_format_span(now_ms > m->backup_time_ms ? now_ms - m->backup_time_ms : 0, age);
        if (m->backup_every_ms != 0)
            text_line("backup    %s %s on member %" PRIu32 "%s%s", age,
                      m->backup_time_ms != 0 ? "ago" : "yet", m->id,
                      m->backup_error[0] != '\0' ? "; the last attempt failed: " : "",
                      m->backup_error);
    }
}

/* One line for each invitation or change of role that is not done yet. */
static void pending_lines(const coord_status *status)
{
    char note[ROSTER_TEXT_BYTES];
    for (size_t i = 0; i < status->list->count; i++) {
        const coord_member_info *m = status->list->members[i];
        if (m->role != COORD_ROLE_INVITED && m->replaces == 0 && m->pending == COORD_PENDING_NONE)
            continue;
        roster_note(status, m, note);
        text_line("pending   member %" PRIu32 ": %s", m->id, note);
    }
}

static void users_line(const coord_member_list *list)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++)
        count += list->members[i]->enforces_admitted;
    if (count == 0)
        printf("users     all whom the CA certifies; no member reports an admitted.txt\n");
    else
        printf("users     admitted.txt is in force on %zu of %zu members\n", count, list->count);
}

static void byzantine_lines(const coord_member_list *list)
{
    printf("kind      byzantine (term %" PRIu64 ", view %" PRIu64 ")\n", list->term, list->view);
    users_line(list);
    for (size_t i = 0; i < list->count; i++)
        if (list->members[i]->lied)
            printf("lied      member %" PRIu32 "; three members hold the proof\n"
                   "proof     coordctl evidence %" PRIu32 "\n",
                   list->members[i]->id, list->members[i]->id);
}

static void status_table(const coord_status *status)
{
    char crowded[STANDING_BYTES], level[ROSTER_TEXT_BYTES];
    roster_level(status->list, level);
    text_line("cell      %s (%s)", status->cell_name, status->cell);
    printf("epoch     %" PRIu64 "\n", status->list->epoch);
    if (status->list->memory)
        printf("storage   memory\n");
    if (status->list->epoch_wait_ms != 0)
        printf("waiting   %" PRIu64 " s for the leases of the earlier epoch; no client is served\n",
               (status->list->epoch_wait_ms + 999) / 1000);
    if (status->list->byzantine) {
        byzantine_lines(status->list);
    } else {
        printf("level     %s\n", level);
        printf("voters    %zu (configuration %" PRIu32 ")\n", status->members_count,
               status->list->configuration);
    }
    pending_lines(status);
    backup_lines(status->list);
    revocations_line(status);
    printf("revision  %" PRIu64 "\n", status->revision);
    if (status->leader != 0)
        printf("leader    %" PRIu32 "\n\n", status->leader);
    else if (status->unreachable_leader != 0)
        printf("leader    %" PRIu32 " (cannot be reached from here)\n\n",
               status->unreachable_leader);
    else
        printf("leader    none\n\n");
    members_table(status);
    standing_crowded(status, crowded);
    if (crowded[0] != '\0')
        printf("\n%s\n", crowded);
    if (status->state_bytes_max != 0 && status->state_bytes >= status->state_bytes_max)
        puts("\nwarning: the state has reached its size limit; delete nodes or raise state_mib");
    if (standing_serves(status) && status->members_count > 1 &&
        standing_failures_tolerated(status, 0) <= 0)
        printf(
            "\nwarning: only %zu of %zu members are available; one more failure stops the cell\n",
            (size_t)__builtin_popcount(standing_mesh(status).counting), status->members_count);
    struct findings found = {0};
    findings_of_quorum(&found, status, status);
    findings_of_clients(&found, status);
    for (size_t i = 0; i < found.count; i++)
        text_line("warning: %s", found.list[i].cause);
    findings_release(&found);
    for (size_t i = 0; i < status->warnings_count; i++)
        text_line("warning: %s", status->warnings[i]);
    warn_of_certificates(status->list);
    member_warn_of_zone(status->list);
}

/* Nobody said who he is: what is known is where they were looked for. */
static void status_of_nobody(const struct arguments *a)
{
    static char unreachable[] = "unreachable", unknown[] = "";
    char *list = memory_join(a->endpoints, "", "");
    const char *next = a->endpoints;
    coord_status status = {.cell_name = unknown, .list = &(coord_member_list){0}};
    for (size_t length; (length = endpoints_next(&next)) > 0; next += length) {
        char *at = list + (next - a->endpoints);
        at[length] = '\0';
        status.members =
            memory_resize(status.members, status.members_count + 1, sizeof(*status.members));
        status.members[status.members_count++] =
            (coord_member){.address = at, .role = unreachable, .version = unknown};
    }
    status.servers_count = status.members_count;
    if (a->format == OUTPUT_JSON)
        json_finish(status_json(&status), false, stdout);
    else
        members_table(&status);
    free(status.members);
    free(list);
}

static int status_show(struct cell *cell, const struct arguments *a)
{
    coord_status *status;
    int code = cell_ask_all(cell, &status);
    if (code == EXIT_UNREACHABLE) {
        const char *advice = findings_for_refusal(detail_cause());
        if (advice != NULL)
            text_message("%s", advice);
        status_of_nobody(a);
    }
    if (code != EXIT_DONE)
        return code;
    if (a->format == OUTPUT_JSON)
        json_finish(status_json(status), false, stdout);
    else
        status_table(status);
    if (!standing_serves(status)) {
        char standing[STANDING_BYTES];
        standing_text(status, standing);
        (void)output_flush(); /* where both go to the same place the table is above */
        text_message("%s", standing);
        code = EXIT_NOT_SERVING;
    }
    coord_status_free(status);
    return code;
}

/* ---- hash ---- */

static bool any_quarantined(const coord_status *status)
{
    for (size_t i = 0; i < status->servers_count; i++)
        if (agreement_quarantined(&status->members[i]))
            return true;
    return false;
}

static const char *compared_text(const struct agreement *c, const coord_status *status,
                                 const coord_member *m)
{
    if (m->state_hash[0] == '\0')
        return "not reached";
    if (agreement_quarantined(m))
        return "quarantined";
    if (agreement_is_odd(c, m->id, status->members_count))
        return "DIFFERS";
    return agreement_compared(c, m->id) ? "yes" : "no";
}

static void hash_table(const coord_status *status, const struct agreement *c)
{
    static const char *const titles[] = {"ID", "ADDRESS", "APPLIED", "HASH", "COMPARED", "BY-LOG"};
    struct table t;
    table_begin(&t, titles, sizeof(titles) / sizeof(titles[0]));
    for (size_t i = 0; i < status->servers_count; i++) {
        const coord_member *m = &status->members[i];
        bool reached = m->state_hash[0] != '\0';
        table_add(&t, "%" PRIu32, m->id);
        table_add(&t, "%s", m->address);
        table_add_number(&t, m->applied, reached);
        table_add(&t, "%s", reached ? m->state_hash : "-");
        table_add(&t, "%s", compared_text(c, status, m));
        table_add_number(&t, m->compared, m->compared != 0);
    }
    table_print(&t, stdout);
    table_release(&t);
    if (c->differs)
        printf("DIFFER  at %" PRIu64 ": member %" PRIu32 " said %s, member %" PRIu32 " %s\n",
               c->one.applied, c->one.id, c->one.hash, c->other.id, c->other.hash);
    else if (any_quarantined(status))
        puts("DIFFER");
    else
        puts(c->compared_count != 0 ? "AGREE" : "UNDECIDED");
}

static void hash_json(const coord_status *status, const struct agreement *c)
{
    cJSON *object = cJSON_CreateObject(), *members = cJSON_CreateArray();
    json_add_text(object, "result",
                  c->differs || any_quarantined(status) ? "differ"
                  : c->compared_count != 0              ? "agree"
                                                        : "undecided");
    if (c->differs)
        json_add_u64(object, "differ_at", c->one.applied);
    for (size_t i = 0; i < status->servers_count; i++) {
        const coord_member *m = &status->members[i];
        cJSON *member = cJSON_CreateObject();
        json_add_u64(member, "id", m->id);
        json_add_text(member, "address", m->address);
        json_add_bool(member, "reached", m->state_hash[0] != '\0');
        json_add_bool(member, "compared", agreement_compared(c, m->id));
        json_add_bool(member, "differs",
                      agreement_quarantined(m) ||
                          agreement_is_odd(c, m->id, status->members_count));
        json_add_bool(member, "quarantined", agreement_quarantined(m));
        json_add_u64(member, "applied", m->applied);
        json_add_text(member, "state_hash", m->state_hash);
        json_add_u64(member, "compared_by_log", m->compared);
        cJSON_AddItemToArray(members, member);
    }
    cJSON_AddItemToObject(object, "members", members);
    json_finish(object, false, stdout);
}

static int status_hash(struct cell *cell, const struct arguments *a)
{
    const int64_t end_ms = signals_now_ms() + a->deadline_ms;
    const struct timespec pause = {.tv_nsec = HASH_PAUSE_MS * NS_PER_MS};
    struct agreement *c = memory_resize(NULL, 1, sizeof(*c));
    memset(c, 0, sizeof(*c));
    coord_status *status = NULL;
    int code;
    for (;;) {
        coord_status_free(status);
        status = NULL;
        code = cell_ask_all(cell, &status);
        if (code != EXIT_DONE || agreement_add(c, status) == 0 || c->differs ||
            signals_now_ms() + HASH_PAUSE_MS > end_ms)
            break;
        nanosleep(&pause, NULL);
    }
    if (code == EXIT_DONE) {
        if (a->format == OUTPUT_JSON)
            hash_json(status, c);
        else
            hash_table(status, c);
        code = c->differs || any_quarantined(status) ? EXIT_REFUSED
               : c->compared_count == 0              ? EXIT_UNREACHABLE
                                                     : EXIT_DONE;
    }
    if (code == EXIT_UNREACHABLE && status != NULL)
        text_message("no two servers could be compared in time");
    coord_status_free(status);
    free(c);
    return code;
}

static const struct command rows[] = {
    {.name = "status",
     .summary = "show the status of each server",
     .details = "Unreachable servers are listed too. Exits with 69 if no server answers. Exits\n"
                "with 70, and prints the reason, if there is no leader, the leader cannot be\n"
                "reached from here, or the cell is not founded yet.\n",
     .example = "status",
     .form = {.operands = ""},
     .run = status_show},
    {.name = "hash",
     .summary = "check that all servers have the same state",
     .details = "Compares state hashes at the same log position, retrying until the deadline.\n"
                "Prints AGREE and exits with 0, or DIFFER and 1. Exits with 69 if no two servers\n"
                "could be compared.\n",
     .example = "hash",
     .form = {.operands = ""},
     .run = status_hash},
};

const struct topic topic_status = TOPIC("Cell", rows);
