/* found.c - found: lets waiting seats found their cell. */
#include <inttypes.h>
#include <string.h>

#include "libcoord/base/epoch.h"
#include "tools/common/text.h"
#include "tools/common/units.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"

static const struct option_row option_first = {
    .name = "no-wait",
    .kind = OPTION_SWITCH,
    .help = "serve at once: the cell has never had a client"};

enum { STATUS_MS = 5000 };

static void add_backup_json(cJSON *object, const coord_founding *f)
{
    cJSON *backup = cJSON_AddObjectToObject(object, "backup");
    json_add_u64(backup, "seat", f->seat);
    json_add_text(backup, "file", f->backup_file);
    json_add_u64(backup, "time_ms", f->backup_time_ms);
    json_add_u64(backup, "bytes", f->backup_bytes);
    json_add_u64(backup, "nodes_count", f->nodes_count);
}

/* `s` may be NULL. With JSON, the sentences go to standard error. */
static void describe_source(const coord_status *s, bool is_json)
{
    void (*print_line)(const char *format, ...) = is_json ? text_message : text_line;
    const coord_founding *f = s != NULL ? s->founding : NULL;
    char time[UNITS_TIME_BYTES];
    if (f == NULL) {
        print_line(
            "the founder does not say which backup it used, if any; see the line 'founded' in "
            "the servers' logs");
        return;
    }
    const coord_member_info *founder = s->list->members[0];
    bool is_open = !founder->has_certificate || strcmp(founder->tls_setting, "allow") == 0;
    units_format_time(f->backup_time_ms, time);
    if (f->backup_file[0] == '\0')
        print_line("no seat had a backup: the cell is empty%s",
                   is_open ? ", and open to everybody who reaches it" : "");
    else
        print_line("restored the backup %s of seat %" PRIu32 ": made at %s, %" PRIu64
                   " bytes, %" PRIu64 " node%s",
                   f->backup_file, f->seat, time, f->backup_bytes, f->nodes_count,
                   f->nodes_count == 1 ? "" : "s");
    if (is_open && f->backup_file[0] != '\0' && !f->has_access_lists)
        print_line("the backup has no access list: the cell is open to everybody who reaches it");
    else if (!f->has_access_lists && strcmp(founder->tls_setting, "require") == 0)
        print_line("only operators have rights, and the user in the servers' setting first_admin");
}

static void report(coord_client *client, bool has_founded, bool is_json)
{
    coord_status *s = NULL;
    if (has_founded && coord_status_get(client, STATUS_MS, &s) != COORD_OK)
        s = NULL;
    if (is_json) {
        cJSON *object = cJSON_CreateObject();
        json_add_bool(object, "founded", has_founded);
        if (s != NULL && s->founding != NULL && s->founding->backup_file[0] != '\0')
            add_backup_json(object, s->founding);
        json_finish(object, false, stdout);
    } else {
        text_line("%s", has_founded ? "founded the cell" : "the cell exists; nothing was changed");
    }
    if (has_founded)
        describe_source(s, is_json);
    coord_status_free(s);
}

static int found_cell(struct cell *cell, const struct arguments *a)
{
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    coord_client *client = NULL;
    options.flags = COORD_CLIENT_NO_WAIT;
    options.cell = cell->name;
    coord_error error = coord_client_open(cell->endpoints, &options, &client);
    bool is_open = error == COORD_OK;
    if (is_open)
        error = coord_found(client, option_is_set(a, &option_first), a->deadline_ms);
    int code = EXIT_DONE;
    if (error != COORD_OK && error != COORD_ERR_NODE_EXISTS)
        code = cell_refused(cell, "found", error);
    else
        report(client, error == COORD_OK, a->format == OUTPUT_JSON);
    if (is_open && error == COORD_ERR_INVALID)
        text_message(EPOCH_ADVICE_ON_BACKUPS ", and run `coordctl found` again");
    coord_client_close(client);
    return code;
}

static const struct command rows[] = {
    {.name = "found",
     .summary = "found the cell of seats that are all empty",
     .details =
         "Waits until all seats are up, at most for --deadline, and returns when all vote. They\n"
         "start from their newest scheduled backup, if they have one. Clients are served after\n"
         "the servers' setting `wait` (60 s), so that the leases of a lost cell run out.\n"
         "It names the backup with its time and size, or says that the cell is empty.\n"
         "If the cell exists, nothing changes, and the exit code is 0. With TLS, it needs a\n"
         "member's certificate.\n",
     .example = "found --no-wait",
     .form = {.operands = "", .options = {&option_first}},
     .run = found_cell},
};

const struct topic topic_found = TOPIC("Cell", rows);
