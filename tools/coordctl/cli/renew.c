/* renew.c - see renew.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/renew.h"

#include "libcoord/src/api/cause.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/signals.h"

enum { PAUSE_MS = 250 };

int renew_session(struct cell *cell, const char *subject)
{
    if (atomic_load(&cell->session_lost))
        text_message("%s: the session expired; going on in a new one", subject);
    cell_end_session(cell);
    for (coord_error printed = COORD_OK; !signals_end_within(PAUSE_MS);) {
        signals_end_with(EXIT_DONE);
        coord_error error = cell_try_session(cell);
        signals_end_no_more();
        if (error == COORD_OK)
            return RENEW_WANTED;
        if ((detail_cause() & CAUSE_OTHER_CELL) != 0)
            return text_fail(EXIT_LOST, "%s: the cell was replaced: %s", subject,
                             coord_error_detail());
        if (error != printed)
            text_message("%s: %s (%s); retrying", subject, coord_error_text(error),
                         coord_error_detail());
        printed = error;
    }
    return EXIT_DONE;
}

int renew_or_refuse(const struct cell *cell, const char *subject, coord_error error,
                    const char *detail)
{
    bool may_pass = cell_exit_code(error) == EXIT_UNREACHABLE || error == COORD_ERR_EXPIRED ||
                    error == COORD_ERR_THROTTLED;
    return may_pass ? RENEW_WANTED : cell_refused_with(cell, subject, error, detail);
}
