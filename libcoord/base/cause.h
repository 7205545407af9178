/* cause.h - causes that have no code of their own. The protocol and the public API carry them only
 * in a message, so its words are fixed. Callers ask here and search no text. */
#ifndef LIBCOORD_BASE_CAUSE_H
#define LIBCOORD_BASE_CAUSE_H

#include <string.h>

#include "libcoord/base/epoch.h"

#define NO_ANSWER "no answer in time"

enum error_cause {
    CAUSE_NO_ANSWER,
    CAUSE_CERTIFICATE,
    CAUSE_EPOCH_WAITS,
    CAUSE_OUTDATED,
    CAUSE_UNKNOWN_REQUEST,
    CAUSE_UNKNOWN_FIELD,
    CAUSE_NO_PARENT,
    CAUSE_SUCCESSOR, /* the member that a step-down names */
};

static inline bool has_cause(const char *message, enum error_cause cause)
{
    static const char *const words[] = {
        [CAUSE_NO_ANSWER] = NO_ANSWER,           [CAUSE_EPOCH_WAITS] = EPOCH_WAITS,
        [CAUSE_OUTDATED] = EPOCH_OUTDATED,       [CAUSE_UNKNOWN_REQUEST] = ": has no kind",
        [CAUSE_UNKNOWN_FIELD] = "unknown field", [CAUSE_NO_PARENT] = "parent",
    };
    if (cause == CAUSE_CERTIFICATE)
        return strstr(message, " certificate") != NULL || strstr(message, " TLS") != NULL;
    return cause == CAUSE_SUCCESSOR ? strncmp(message, "to:", 3) == 0
                                    : strstr(message, words[cause]) != NULL;
}

#endif
