/* doctor.c - doctor: examines the cell, and names each fault with its remedy. */
#include <unistd.h>

#include "libcoord/clock/lease_clock.h"
#include "tools/common/findings.h"
#include "tools/common/pulse.h"
#include "tools/common/reader.h"
#include "tools/common/roster.h"
#include "tools/common/standing.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/expiry.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"

/* Between the two looks: members examine their disks, and an election ends. */
enum { SECOND_LOOK_MS = 300 };

/* A silent server is reported already, so the list of cells does not wait long for it. */
enum { CELLS_MS_MAX = 1000 };

/* In a Paxos cell it opens no session, so it also works when the cell refuses writes. */
static void check_quotas(struct cell *cell, struct findings *f)
{
    coord_quota_listing *listing;
    coord_error error = reader_open(cell->client, cell->deadline_ms, &cell->session);
    if (error == COORD_OK)
        error = coord_quotas(cell->session, NULL, NULL, cell->deadline_ms, &listing);
    if (error == COORD_OK) {
        findings_of_quotas(f, listing);
        coord_quota_listing_free(listing);
    } else if (cell_exit_code(error) == EXIT_UNREACHABLE || error == COORD_ERR_THROTTLED) {
        findings_remedy(
            findings_add(f, true, "reads", 0, "the leader does not serve a read: %s",
                         coord_error_detail()),
            "look for overload with 'coordctl top', or move the leadership: coordctl step-down");
    }
}

static void check_cells(struct cell *cell, struct findings *f)
{
    coord_cell_listing *listing = NULL;
    if (coord_cells(cell->client,
                    cell->deadline_ms < CELLS_MS_MAX ? cell->deadline_ms : CELLS_MS_MAX,
                    &listing) == COORD_OK)
        findings_of_cells(f, listing);
    coord_cell_listing_free(listing);
}

/* No finding, since nothing is known to be wrong. */
static void name_the_unexamined(const coord_status *s)
{
    for (const coord_member *m = s->members; m < s->members + s->servers_count; m++) {
        const coord_member_info *listed = roster_find(s->list, m->id);
        if (m->pid != 0 && listed != NULL && !listed->vitals.known)
            text_message("doctor: member %u runs an older release, so its disk, clock and file "
                         "descriptors are not examined",
                         m->id);
    }
}

/* Looks again until the leader can tell a hung member from one that is hidden from this machine. */
static int second_look(struct cell *cell, const coord_status *earlier, coord_status **ret)
{
    for (const int64_t start_ms = signals_now_ms();;) {
        coord_status *status;
        signals_sleep(SECOND_LOOK_MS);
        int64_t apart_ms = signals_now_ms() - start_ms;
        int code = cell_ask_all(cell, &status);
        if (code != EXIT_DONE)
            return code;
        if (apart_ms >= cell->deadline_ms ||
            !findings_are_premature(status, earlier, (uint64_t)apart_ms)) {
            *ret = status;
            return EXIT_DONE;
        }
        coord_status_free(status);
    }
}

static int examine(struct cell *cell, struct findings *f)
{
    coord_status *earlier = NULL, *status = NULL;
    struct problem own;
    int code = cell_ask_all(cell, &earlier);
    if (code == EXIT_DONE)
        code = second_look(cell, earlier, &status);
    if (code == EXIT_UNREACHABLE)
        findings_remedy(
            findings_add(f, true, "reach", 0, "no server answers at %s: %s", cell->endpoints,
                         coord_error_detail()),
            "check the endpoints and COORD_TLS, or start the members with " FINDINGS_START);
    if (code == EXIT_DONE) {
        findings_of_status(f, status, earlier, kernel_unix_ms());
        name_the_unexamined(status);
        check_cells(cell, f);
        if (!standing_serves(status))
            code = EXIT_NOT_SERVING;
        else if (status->list->epoch_wait_ms == 0)
            check_quotas(cell, f);
    }
    if (expiry_of_own(&own))
        findings_remedy(findings_add(f, false, "certificate", 0, "%s", own.text),
                        "coordctl cert renew DIR NAME");
    coord_status_free(earlier);
    coord_status_free(status);
    return code == EXIT_DONE && f->count > 0 ? EXIT_REFUSED : code;
}

static int doctor(struct cell *cell, const struct arguments *a)
{
    struct findings f = {0};
    int code = examine(cell, &f);
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_bool(object, "healthy", code == EXIT_DONE);
        findings_add_json(object, &f);
        json_finish(object, false, stdout);
    } else if (code == EXIT_DONE && isatty(STDOUT_FILENO)) {
        puts("the cell is healthy");
    }
    for (size_t i = 0; a->format != OUTPUT_JSON && i < f.count; i++) {
        text_line("%s: %s: %s", f.list[i].critical ? "critical" : "warning", f.list[i].check,
                  f.list[i].cause);
        text_line("    fix: %s", f.list[i].remedy);
    }
    findings_release(&f);
    return code;
}

static const struct command rows[] = {
    {.name = "doctor",
     .summary = "examine the cell, and name each fault with its remedy",
     .details = "Checks members, versions, lag, disks, clocks, file descriptors, certificates,\n"
                "revocation lists, backups, quotas and zones. It changes nothing, and prints\n"
                "nothing into a pipe if the cell is healthy. Exits with 0 then, with 1 if it\n"
                "finds something, with 70 if nobody leads, and with 69 if no server answers.\n",
     .example = "doctor",
     .form = {.operands = ""},
     .run = doctor},
};

const struct topic topic_doctor = TOPIC("Cell", rows);
