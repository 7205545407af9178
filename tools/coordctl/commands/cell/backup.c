/* backup.c - the backup command. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "libcoord/progress/progress.h"
#include "tools/common/stream.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/new_file.h"
#include "tools/coordctl/cli/output.h"

struct saving {
    struct new_file file;
    struct progress progress;
    coord_backup_info info;
    int error; /* an errno of the file */
};

static bool take_piece(void *context, const coord_backup_piece *piece)
{
    struct saving *s = context;
    if (piece->length == 0) {
        s->progress.task = piece->file.member == 0 ? "waiting" : "snapshot";
        progress_update(&s->progress, piece->prepared_bytes, 0);
        return true;
    }
    s->info = piece->file;
    s->error = piece->offset == 0 ? new_file_rewind(&s->file) : 0;
    if (s->error == 0)
        s->error = new_file_write(&s->file, piece->data, piece->length);
    s->progress.task = "backup";
    progress_update(&s->progress, piece->offset + piece->length, piece->file.bytes);
    return s->error == 0;
}

static void print_result(const struct arguments *a, const coord_backup_info *info)
{
    bool is_taken = stream_is_standard_output(a->operands[0]);
    if (a->format != OUTPUT_JSON) {
        (is_taken ? text_message
                  : text_line)("%s: %s, epoch %" PRIu64 ", revision %" PRIu64 ", %" PRIu64
                               " records, %" PRIu64 " bytes, from member %" PRIu32,
                               a->operands[0], info->cell_name, info->epoch, info->revision,
                               info->records_count, info->bytes, info->member);
        return;
    }
    cJSON *object = cJSON_CreateObject();
    json_add_content(object, "file", a->operands[0], strlen(a->operands[0]));
    json_add_text(object, "cell", info->cell);
    json_add_text(object, "name", info->cell_name);
    json_add_u64(object, "epoch", info->epoch);
    json_add_u64(object, "revision", info->revision);
    json_add_u64(object, "time_ms", info->time_ms);
    json_add_u64(object, "records", info->records_count);
    json_add_u64(object, "bytes", info->bytes);
    json_add_u64(object, "member", info->member);
    json_finish(object, false, is_taken ? stderr : stdout);
}

/* The caller reports s->error. */
static int download(struct cell *cell, const struct arguments *a, struct saving *s)
{
    int code = cell_need_client(cell);
    if (code != EXIT_DONE)
        return code;
    progress_begin(&s->progress, "backup", PROGRESS_BYTES);
    coord_error error =
        coord_backup(cell->client, option_is_set(a, &option_stale), take_piece, s, a->deadline_ms);
    if (error == COORD_OK)
        s->error = new_file_commit(&s->file);
    progress_end(&s->progress);
    if (s->error != 0)
        return EXIT_REFUSED;
    if (error != COORD_OK) {
        text_message("backup failed: %s", coord_error_detail());
        if (error == COORD_ERR_TIMEOUT && !option_is_set(a, &option_stale))
            text_message(
                "--stale saves the state of any member that answers; recent writes may be missing");
        return cell_exit_code(error);
    }
    print_result(a, &s->info);
    return EXIT_DONE;
}

static int backup_save(struct cell *cell, const struct arguments *a)
{
    const char *path = a->operands[0];
    struct saving s;
    if (!new_file_check_name(path))
        return EXIT_USAGE;
    s.error = new_file_begin(&s.file, path);
    if (s.error == 0 && isatty(s.file.fd)) {
        text_message("%s: a backup is binary; send it to a file or a pipe, not a terminal", path);
        new_file_release(&s.file);
        return EXIT_USAGE;
    }
    if (s.error == 0) /* the download starts again if a member fails */
        s.error = new_file_hold_back(&s.file);
    int code = s.error == 0 ? download(cell, a, &s) : EXIT_REFUSED;
    if (s.error != 0)
        text_message("cannot write %s%s: %s", s.file.stream >= 0 ? "a copy in $TMPDIR for " : "",
                     path, strerror(s.error));
    new_file_release(&s.file);
    return code;
}

static const struct command rows[] = {
    {.name = "backup",
     .summary = "save the cell's state in a file",
     .details = "The backup contains every write that was acknowledged before the command began.\n"
                "FILE is replaced only by a complete backup. The deadline applies to each answer,\n"
                "not to the whole download. With --stale no leader is needed, but recent writes\n"
                "may be missing. Exits with 1 if FILE cannot be written, and with 69 if no member\n"
                "can supply a backup. FILE may be a pipe, or - for standard output.\n",
     .example = "backup prod.backup",
     .form = {.operands = "FILE",
              .operands_min = 1,
              .operands_max = 1,
              .options = {&option_stale, &option_quorum}},
     .run = backup_save},
};

const struct topic topic_backup = TOPIC("Cell", rows);
