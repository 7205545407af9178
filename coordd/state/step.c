/* step.c - see step.h. */
#include "coordd/state/step.h"

#include <string.h>

#include "coordd/state/answer.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/sequencer.h"
#include "coordd/state/session.h"
#include "libcoord/base/check.h"
#include "libcoord/base/narrow.h"
#include "libcoord/base/varint.h"

void step_begin(struct step *step, struct state *s, struct state_output *out,
                const Coord__V1__Command *command, uint32_t index)
{
    *step = (struct step){.state = s,
                          .out = out,
                          .command = command,
                          .index = index,
                          .why = "",
                          .reason = REASON_OTHER};
    coord__v1__answer__init(&step->answer);
}

enum err step_refuse(struct step *step, enum err e, const char *why)
{
    return step_refuse_for(step, e, REASON_OTHER, why);
}

enum err step_refuse_for(struct step *step, enum err e, enum reason reason, const char *why)
{
    step->why = why;
    step->reason = reason;
    return e;
}

enum err step_find(struct step *step, const char *path, uint64_t instance, struct node **ret)
{
    struct node *node = node_find(step->state, slice_of_string(path));
    if (instance != 0 && (node == NULL || node->instance != instance))
        return step_refuse(step, ERR_INSTANCE_GONE, "instance: that node was deleted");
    if (node == NULL)
        return step_refuse(step, ERR_NO_NODE, "path: no such node");
    *ret = node;
    return ERR_OK;
}

enum err step_guard(struct step *step, const char *sequencer)
{
    if (*sequencer == '\0')
        return ERR_OK;
    return sequencer_check(step->state, slice_of_string(sequencer), &step->why);
}

uint64_t step_revision(struct step *step)
{
    if (!step->changed) {
        step->changed = true;
        step->state->revision++;
    }
    return step->state->revision;
}

void step_take_back(struct step *step, uint32_t events_before)
{
    undo_roll_back(step->state);
    step->out->events_count = events_before;
    step->changed = false;
}

/* Room for one more in a list of the output. */
static void *grow(void *list, uint32_t count, uint32_t *capacity, size_t element_bytes)
{
    if (count < *capacity)
        return list;
    CHECK(*capacity <= UINT32_MAX / 2);
    *capacity = *capacity == 0 ? 16 : *capacity * 2;
    return check_realloc(list, *capacity * element_bytes);
}

static struct slice arena_copy(struct state *s, const void *bytes, size_t length)
{
    uint8_t *copy = arena_take(&s->arena, length);
    memcpy(copy, bytes, length);
    return slice_of(copy, length);
}

/* A tag takes at most 2 bytes, and a number or a length at most 10. */
enum { STAT_FIELDS_MAX = 32, STAT_BYTES_MAX = STATE_PATH_BYTES_HARD + STAT_FIELDS_MAX * (2 + 10) };

struct slice step_event(struct step *step, enum state_event_kind kind, struct slice path,
                        const struct node *node)
{
    struct state *s = step->state;
    struct state_output *out = step->out;
    char *copy = arena_take(&s->arena, path.length + 1);
    memcpy(copy, path.data, path.length);
    copy[path.length] = '\0';
    struct state_event event = {
        .kind = kind, .revision = s->revision, .path = slice_of(copy, path.length)};
    if (out->events_count > 0 && out->events[out->events_count - 1].revision == s->revision)
        event.index = out->events[out->events_count - 1].index + 1;
    if (node != NULL) {
        Coord__V1__Stat stat;
        uint8_t packed[STAT_BYTES_MAX];
        node_stat(s, node, copy, &stat);
        event.stat = arena_copy(s, packed, coord__v1__stat__pack(&stat, packed));
        if (node->znode != NULL)
            event.zookeeper = znode_acls(node);
    } else if (kind == STATE_EVENT_DELETED) {
        event.zookeeper = s->zookeeper.removed;
    }
    out->events = grow(out->events, out->events_count, &out->events_capacity, sizeof *out->events);
    out->events[out->events_count++] = event;
    return event.stat;
}

void step_remove_node(struct step *step, struct node *node, bool was_free)
{
    char buffer[STATE_PATH_BYTES_HARD + 1];
    struct slice path = node_path(node, buffer);
    node_remove(step->state, node, step_revision(step));
    step_event(step, STATE_EVENT_DELETED, path, NULL);
    step->out->events[step->out->events_count - 1].was_free = was_free;
}

void step_session_note(struct step *step, enum state_session_change change, uint64_t session,
                       uint32_t ttl_ms)
{
    struct state_output *out = step->out;
    out->sessions =
        grow(out->sessions, out->sessions_count, &out->sessions_capacity, sizeof *out->sessions);
    out->sessions[out->sessions_count++] =
        (struct state_session_note){.change = change, .session = session, .ttl_ms = ttl_ms};
}

const char *step_keep_text(struct step *step, struct slice text)
{
    char *copy = arena_take(&step->state->arena, text.length + 1);
    if (text.length > 0)
        memcpy(copy, text.data, text.length);
    copy[text.length] = '\0';
    return copy;
}

static void add_audit(struct step *step, struct state_audit audit)
{
    struct state_output *out = step->out;
    audit.command = step->command;
    out->audits = grow(out->audits, out->audits_count, &out->audits_capacity, sizeof *out->audits);
    out->audits[out->audits_count++] = audit;
}

void step_audit_admin(struct step *step, const struct session *target)
{
    struct state_audit audit = {.kind = STATE_AUDIT_ADMIN};
    if (target != NULL) {
        audit.session = target->id;
        audit.owner = step_keep_text(step, slice_of_string(target->principal));
    }
    add_audit(step, audit);
}

void step_audit_denied(struct step *step, struct slice path, struct slice list)
{
    add_audit(step, (struct state_audit){.kind = STATE_AUDIT_DENIED,
                                         .path = step_keep_text(step, path),
                                         .list = step_keep_text(step, list)});
}

void step_audit_write(struct step *step)
{
    const struct state_output *out = step->out;
    if (step->command->principal[0] == '\0' ||
        (out->audits_count > 0 && out->audits[out->audits_count - 1].command == step->command))
        return;
    add_audit(step, (struct state_audit){.kind = STATE_AUDIT_WRITE,
                                         .revision = step->state->revision,
                                         .zookeeper = step->state->zookeeper.last_result});
}

static void put_answer(struct step *step, uint64_t session, uint64_t seq, struct slice encoded)
{
    struct state_output *out = step->out;
    uint32_t capacity = out->answers_capacity;
    out->answer_revisions =
        grow(out->answer_revisions, out->answers_count, &capacity, sizeof *out->answer_revisions);
    out->answers =
        grow(out->answers, out->answers_count, &out->answers_capacity, sizeof *out->answers);
    out->answer_revisions[out->answers_count] = step->state->revision;
    out->answers[out->answers_count++] = (struct state_answer){
        .session = session, .seq = seq, .index = step->index, .encoded = encoded};
}

uint8_t *step_put_field(uint8_t *out, uint32_t field, struct slice bytes)
{
    out = varint_put(out, field << 3 | 2); /* length-delimited */
    out = varint_put(out, bytes.length);
    if (bytes.length > 0)
        memcpy(out, bytes.data, bytes.length);
    return out + bytes.length;
}

/* Packs the answer at *ret, and leaves `more` bytes of room behind it. Returns its end. */
static uint8_t *pack_head(struct arena *arena, const Coord__V1__Answer *answer, size_t more,
                          uint8_t **ret)
{
    enum { REVISION_TAG = 3 << 3 };
    /* The answer to most writes has no other field, and every member packs it. */
    if (answer->status == COORD__V1__STATUS__OK && *answer->message == '\0' &&
        answer->body_case == 0 && answer->revision != 0) {
        *ret = arena_take(arena, 1 + VARINT_BYTES_MAX + more);
        return varint_put(varint_put(*ret, REVISION_TAG), answer->revision);
    }
    Coord__V1__Answer copy = *answer;
    struct narrow narrow;
    narrow_message(&narrow, &copy.base, copy.body_case);
    *ret = arena_take(arena, protobuf_c_message_get_packed_size(&copy.base) + more);
    return *ret + protobuf_c_message_pack(&copy.base, *ret);
}

/* A message's fields may follow each other in any order, so a body that is packed
 * already is put behind the rest of the answer. So is the text of a numbered refusal.
 *
 * Invariant SA1: from feature level 8 on, the text of an answer is not part of the state's hash. */
static struct slice pack_answer(struct step *step, Coord__V1__Answer *answer, enum err status,
                                const char *why, uint32_t field, struct slice body)
{
    bool is_numbered = status != ERR_OK && is_explicit(step->state);
    struct slice text = slice_of_string(is_numbered ? why : "");
    answer->status = (Coord__V1__Status)status;
    answer->message = (char *)(is_numbered ? "" : why);
    answer->revision = step->state->revision;
    if (is_numbered)
        answer->reason = (Coord__V1__Answer__Reason)step->reason;
    uint8_t *bytes;
    uint8_t *end = pack_head(&step->state->arena, answer,
                             2 * (size_t)STEP_FIELD_BYTES_MAX + body.length + text.length, &bytes);
    if (body.data != NULL)
        end = step_put_field(end, field, body);
    size_t hashed_bytes = (size_t)(end - bytes);
    if (text.length > 0)
        end = step_put_field(end, ANSWER_FIELD_MESSAGE, text);
    struct slice encoded = slice_of(bytes, (size_t)(end - bytes));
    CHECK(!is_numbered || answer_hashed_bytes(encoded) == hashed_bytes); /* SA1 */
    return encoded;
}

void step_answer(struct step *step, enum err status)
{
    const Coord__V1__Command *c = step->command;
    bool done = step->done.data != NULL;
    struct slice encoded =
        pack_answer(step, &step->answer, status, status == ERR_OK ? "" : step->why,
                    done ? COORD__V1__ANSWER__BODY_DONE : COORD__V1__ANSWER__BODY_STAT,
                    done ? step->done : step->stat);
    put_answer(step, c->session, c->seq, encoded);
    if (step->session != NULL)
        kept_add(step->state, step->session, c->seq, encoded);
}

static inline void set_granted(struct step *step, const struct claim *claim,
                               Coord__V1__Sequencer *granted, Coord__V1__Answer *answer)
{
    granted->cell.data = step->state->cell;
    granted->cell.len = sizeof step->state->cell;
    granted->path = claim->lock->path;
    granted->instance = claim->lock->node->instance;
    granted->mode = claim->mode;
    granted->generation = claim->generation;
    answer->body_case = COORD__V1__ANSWER__BODY_GRANTED;
    answer->granted = granted;
}

void step_answer_grant(struct step *step, const struct claim *claim)
{
    Coord__V1__Sequencer *granted = arena_take(&step->state->arena, sizeof *granted);
    coord__v1__sequencer__init(granted);
    set_granted(step, claim, granted, &step->answer);
}

void step_answer_claim(struct step *step, const struct claim *claim, enum err status)
{
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__Sequencer granted = COORD__V1__SEQUENCER__INIT;
    const char *why = step->why;
    if (status == ERR_OK) {
        why = "";
        set_granted(step, claim, &granted, &answer);
    }
    struct slice encoded = pack_answer(step, &answer, status, why, 0, slice_of(NULL, 0));
    put_answer(step, claim->session->id, claim->seq, encoded);
    kept_add(step->state, claim->session, claim->seq, encoded);
}

void step_answer_again(struct step *step, struct slice kept)
{
    /* Copied: a later command of the batch may drop what was kept. */
    put_answer(step, step->command->session, step->command->seq,
               arena_copy(step->state, kept.data, kept.length));
}

void step_answer_unapplied(struct step *step, enum err status, const char *why)
{
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    struct slice encoded = pack_answer(step, &answer, status, why, 0, slice_of(NULL, 0));
    put_answer(step, step->command->session, step->command->seq, encoded);
}
