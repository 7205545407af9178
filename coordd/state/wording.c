/* wording.c - the error messages that clients see.
 *
 * Below feature level 8, the messages of a session's answers are part of the state's hash
 * (answer.h). So the texts in this folder's checks and handlers stay while a cell can be below that
 * level. This table replaces some of them when an answer is sent to a client.
 *
 * The members of a Byzantine cell must send equal bytes, so there a new wording needs a level. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "coordd/state/machine.h"
#include "libcoord/base/check.h"

enum { MESSAGE_BYTES_MAX = 200 };

struct wording {
    const char *stored, *shown; /* shown NULL: as stored */
    uint32_t limit;
    const char *unit; /* the limit's unit; NULL: the message names no limit */
};

/* Writes the shown form of a stored message to `out`, or returns false if it has none. The message
 * may have a prefix, such as "part 3: ". */
static bool reword(const struct state *s, const char *message, char out[MESSAGE_BYTES_MAX])
{
    const struct limits *l = &s->limits;
#define LIMIT(text, limit, unit) \
    {                            \
        text, text, limit, unit  \
    }
#define PLAIN(stored, shown)   \
    {                          \
        stored, shown, 0, NULL \
    }
    const struct wording wordings[] = {
        LIMIT("content: too large", l->content_bytes, "bytes per node"),
        LIMIT("path: too long", l->path_bytes, "bytes per path"),
        LIMIT("path: a component is too long", l->component_bytes, "bytes per component"),
        LIMIT("path: too many levels", l->path_levels, "levels"),
        LIMIT("transaction: too many parts", l->transaction_parts, "checks and changes"),
        LIMIT("host: too long", STATE_HOST_BYTES_MAX, "bytes"),
        LIMIT("principal: too long", STATE_PRINCIPAL_BYTES_MAX, "bytes"),
        LIMIT("lock_delay_ms: too long", l->lock_delay_ms, "ms"),
        LIMIT("ttl_ms: too short", l->session_ttl_min_ms, "ms"),
        LIMIT("ttl_ms: too long", l->session_ttl_max_ms, "ms"),
        LIMIT("session: holds or waits for too many locks", l->session_locks, "locks per session"),
        LIMIT("session: waits for too many locks", l->session_waits,
              "waiting acquires per session"),
        LIMIT("ephemeral: the session has too many such nodes", l->session_ephemerals,
              "ephemeral nodes per session"),
        LIMIT("sessions: the cell has too many", l->sessions, "sessions per cell"),
        {"content: of all changes together too large", "content: too large in total",
         l->transaction_bytes, "bytes per transaction"},
        PLAIN("absent: and something about the node",
              "absent: cannot be combined with exists, instance or content_generation"),
        PLAIN("changes: no operation that is known", "changes: missing or unknown operation"),
        PLAIN("checks: asks for nothing", "checks: a check has no condition"),
        PLAIN("content: set only by who is alone", "content: requires an exclusive lock"),
        PLAIN("content_generation: is another", "content_generation: does not match the node's"),
        PLAIN("handle: 0", "handle: must not be 0"),
        PLAIN("path: a control character", "path: contains a control character"),
        PLAIN("path: an ephemeral node has no children",
              "path: an ephemeral node cannot have children"),
        PLAIN("path: the lock waits out its delay",
              "path: the lock is unavailable until its lock delay ends"),
        PLAIN("sequencer: of another cell", "sequencer: was issued by another cell"),
        PLAIN("sequencer: the lock that it names is no longer held",
              may_tell_news(s) ? err_text(ERR_STALE_SEQUENCER) : NULL),
        PLAIN("session: 0", "session: must not be 0"),
        PLAIN("session: none of this number", "session: no such session"),
        PLAIN("session: this needs one", "session: this request requires a session"),
    };
    size_t length = strlen(message);

    for (size_t i = 0; i < sizeof wordings / sizeof wordings[0]; i++) {
        const struct wording *w = &wordings[i];
        int prefix = (int)length - (int)strlen(w->stored);

        if (w->shown == NULL || prefix < 0 || strcmp(message + prefix, w->stored) != 0)
            continue;
        if (w->unit == NULL)
            (void)snprintf(out, MESSAGE_BYTES_MAX, "%.*s%s", prefix, message, w->shown);
        else
            (void)snprintf(out, MESSAGE_BYTES_MAX, "%.*s%s; the limit is %" PRIu32 " %s", prefix,
                           message, w->shown, w->limit, w->unit);
        return true;
    }
    return false;
}

struct slice state_reword_error(const struct state *s, struct slice answer, struct buffer *room)
{
    Coord__V1__Answer *stored = coord__v1__answer__unpack(NULL, answer.length, answer.data);
    char message[MESSAGE_BYTES_MAX];

    CHECK(stored != NULL);
    Coord__V1__Answer shown = *stored;

    if (reword(s, stored->message, message))
        shown.message = message;
    if (!may_tell_news(s))
        shown.reason = COORD__V1__ANSWER__REASON__UNSAID;
    if (shown.message != stored->message || shown.reason != stored->reason) {
        buffer_clear(room);
        coord__v1__answer__pack(&shown,
                                buffer_extend(room, coord__v1__answer__get_packed_size(&shown)));
        answer = buffer_slice(room);
    }
    coord__v1__answer__free_unpacked(stored, NULL);
    return answer;
}
