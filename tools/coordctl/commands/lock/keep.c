/* keep.c - see keep.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/lock/keep.h"

#include <signal.h>

#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/lock/options.h"

bool keep_is_sequencer(const char *word)
{
    coord_sequencer parsed = {.size = sizeof parsed};
    return coord_sequencer_parse(word, &parsed) == COORD_OK;
}

static const char *path_of(const char *sequencer)
{
    coord_sequencer parsed = {.size = sizeof parsed};
    return coord_sequencer_parse(sequencer, &parsed) == COORD_OK ? parsed.path : sequencer;
}

static void print(const struct arguments *a, const char *sequencer, bool kept)
{
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "path", path_of(sequencer));
        json_add_text(object, "sequencer", sequencer);
        json_add_bool(object, "kept", kept);
        json_finish(object, true, stdout);
    } else if (kept) {
        puts(sequencer);
    }
}

int keep_lock(struct cell *cell, const struct arguments *a, coord_lock *lock)
{
    const char *path = a->operands[0];
    char *sequencer;
    coord_error error = coord_lock_keep(lock, option_ms(a, &option_keep),
                                        option_text(a, &option_note), a->deadline_ms, &sequencer);
    if (error != COORD_OK) {
        int code = cell_refused(cell, path, error);
        if (error == COORD_ERR_MAYBE_APPLIED || error == COORD_ERR_EXPIRED)
            text_message("%s: the lock may be kept; 'coordctl locks --json' shows its sequencer",
                         path);
        return error == COORD_ERR_NOT_HELD ? EXIT_NOT_ACQUIRED : code;
    }
    signal(SIGPIPE, SIG_IGN);
    print(a, sequencer, true);
    /* The command then fails, so its caller would never unlock. */
    if (!output_flush() && coord_kept_release(cell->session, sequencer, a->deadline_ms) != COORD_OK)
        text_message("%s: the lock may still be kept: %s", path, sequencer);
    coord_free(sequencer);
    return EXIT_DONE;
}

static int change(struct cell *cell, const struct arguments *a, bool renews)
{
    const char *sequencer = a->operands[0];
    const char *path = path_of(sequencer); /* later it would clear the error detail */
    int code = cell_need_session_or_none(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = renews
                            ? coord_kept_renew(cell->session, sequencer, option_ms(a, &option_keep),
                                               option_text(a, &option_note), a->deadline_ms)
                            : coord_kept_release(cell->session, sequencer, a->deadline_ms);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    print(a, sequencer, renews);
    return EXIT_DONE;
}

int keep_renew(struct cell *cell, const struct arguments *a)
{
    return change(cell, a, true);
}

int keep_release(struct cell *cell, const struct arguments *a)
{
    return change(cell, a, false);
}
