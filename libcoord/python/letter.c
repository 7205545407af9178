/* letter.c - the library's callbacks, which turn their arguments into letters. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/python/mailbox.h"
#include "libcoord/src/api/call.h"

struct letter *letter_new(void)
{
    return check_calloc(1, sizeof(struct letter));
}

void letter_free(struct letter *letter)
{
    if (letter == NULL)
        return;
    coord_result *r = &letter->result;
    if (r->lock != NULL)
        (void)coord_unlock_async(r->lock, COORD_FOREVER, NULL, NULL);
    if (r->election != NULL)
        (void)coord_resign_async(r->election, COORD_FOREVER, NULL, NULL);
    coord_watch_close(r->watch);
    coord_observe_close(r->observer);
    free(unconst(r->detail));
    result_clear(r);
    free(letter);
}

/* Moves the data, as a blocking call does; the library frees what remains in the result. */
void post_result(void *box, const coord_result *result)
{
    struct letter *letter = letter_new();
    letter->result = *result;
    letter->result.detail = check_strdup(result->detail);
    /* In Python, Cancelled means a closed cell. */
    if (result->error == COORD_ERR_CANCELLED && (detail_cause() & CAUSE_KILLED) != 0)
        letter->result.error = COORD_ERR_EXPIRED;
    *(coord_result *)unconst(result) = (coord_result){.size = sizeof *result};
    mailbox_post(box, letter);
}

static const void *content_copy(const void *content, size_t length)
{
    return content == NULL ? NULL : check_strndup(content, length);
}

static const coord_children *children_copy(const coord_children *from)
{
    if (from == NULL)
        return NULL;
    coord_children *to = check_malloc(sizeof *to);
    *to = *from;
    to->entries = check_calloc(from->count, sizeof *to->entries);
    for (size_t i = 0; i < from->count; i++) {
        coord_child child = from->entries[i];
        child.name = check_strdup(child.name);
        child.content = content_copy(child.content, child.length);
        to->entries[i] = child;
    }
    return to;
}

void post_event(void *box, const coord_event *event)
{
    struct letter *letter = letter_new();
    letter->event = *event;
    letter->event.path = letter->result.path = check_strdup(event->path);
    letter->event.value = letter->result.content = content_copy(event->value, event->value_length);
    letter->event.children = letter->result.children = children_copy(event->children);
    mailbox_post(mailbox_items(box), letter);
}

void post_leader(void *box, const coord_leadership *leader)
{
    struct letter *letter = letter_new();
    letter->leader = *leader;
    letter->leader.value = letter->result.content = content_copy(leader->value, leader->length);
    if (leader->sequencer != NULL)
        letter->leader.sequencer = letter->result.sequencer = check_strdup(leader->sequencer);
    mailbox_post(mailbox_items(box), letter);
}

void post_start(void *box, coord_session *session)
{
    mailbox_session_set(box, session);
    post_state(box, session, COORD_SESSION_SAFE);
}

void post_state(void *box, coord_session *session, coord_session_state state)
{
    struct letter *letter = letter_new();
    letter->state = state;
    letter->number = coord_session_id(session);
    mailbox_post(box, letter);
}

void post_loss(void *box, coord_session *session, const coord_loss *loss)
{
    (void)session, (void)loss;
    mailbox_post(box, letter_new());
}
