/* words.c - see words.h. */
#include "tests/unit/golden/words.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "coord/v1/command.pb-c.h"
#include "coordd/paxos/ballot.h"
#include "libcoord/base/check.h"

enum { WORDS_MAX = 512, ENTRIES_NAMED = 3 /* of a message with more, only the range is said */ };

void words(struct buffer *to, const char *format, ...)
{
    char text[WORDS_MAX];
    va_list arguments;
    int length;

    va_start(arguments, format);
    length = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    CHECK(length >= 0 && length < WORDS_MAX);
    buffer_put(to, text, (size_t)length);
}

/* ---- anything of proto ---- */

static bool is_one_of(const char *name, const char *const *list)
{
    while (*list != NULL && strcmp(*list, name) != 0)
        list++;
    return *list != NULL;
}

/* What nobody cares about here. */
static bool is_left_out(const char *name)
{
    static const char *const list[] = {"secret",  "nonce",   "stat",   "cell",
                                       "message", "address", "lowest", NULL};

    return is_one_of(name, list);
}

/* `ok` and `nobody` are worth a word, too. */
static bool is_always_said(const char *name)
{
    static const char *const list[] = {"status", "leader", NULL};

    return is_one_of(name, list);
}

/* What is in it speaks for itself. */
static bool is_wrapping(const char *name)
{
    static const char *const list[] = {"requests", "items", "answered", "answer", "write",
                                       "read",     "begun", "commands", "event",  NULL};

    return is_one_of(name, list);
}

static void say_enum(struct buffer *to, const ProtobufCEnumDescriptor *type, int number)
{
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(type, number);

    CHECK(value != NULL);
    for (const char *at = value->name; *at != '\0'; at++)
        words(to, "%c", *at == '_' ? ' ' : tolower((unsigned char)*at));
}

static void say_value(struct buffer *to, const ProtobufCFieldDescriptor *f, const void *at)
{
    const ProtobufCBinaryData *bytes = at;

    switch (f->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        words_of_fields(to, *(const ProtobufCMessage *const *)at);
        break;
    case PROTOBUF_C_TYPE_ENUM:
        say_enum(to, f->descriptor, *(const int *)at);
        break;
    case PROTOBUF_C_TYPE_STRING:
        words(to, "%s", *(const char *const *)at);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        words(to, "\"%.*s\"", (int)bytes->len, (const char *)bytes->data);
        break;
    case PROTOBUF_C_TYPE_UINT32:
        words(to, "%u", *(const uint32_t *)at);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        break; /* its name says it */
    default:
        words(to, "%llu", (unsigned long long)*(const uint64_t *)at);
    }
}

static bool is_set(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, const void *at)
{
    if (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
        return *(const uint32_t *)((const char *)m + f->quantifier_offset) == f->id;
    if (is_always_said(f->name))
        return true;
    switch (f->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        return *(const ProtobufCMessage *const *)at != NULL;
    case PROTOBUF_C_TYPE_STRING:
        return **(const char *const *)at != '\0';
    case PROTOBUF_C_TYPE_BYTES:
        return ((const ProtobufCBinaryData *)at)->len > 0;
    case PROTOBUF_C_TYPE_ENUM:
        return *(const int *)at != 0;
    case PROTOBUF_C_TYPE_UINT32:
        return *(const uint32_t *)at != 0;
    case PROTOBUF_C_TYPE_BOOL:
        return *(const protobuf_c_boolean *)at != 0;
    default:
        return *(const uint64_t *)at != 0;
    }
}

static void say_field(struct buffer *to, const ProtobufCFieldDescriptor *f, const void *at)
{
    bool inside = f->type == PROTOBUF_C_TYPE_MESSAGE && !is_wrapping(f->name);

    if (to->length > 0 && to->data[to->length - 1] != '(' && to->data[to->length - 1] != ' ')
        words(to, " ");
    if (inside) {
        words(to, "%s (", f->name);
    } else if (f->type == PROTOBUF_C_TYPE_BOOL) {
        words(to, "%s", f->name);
    } else if (f->type != PROTOBUF_C_TYPE_MESSAGE && f->type != PROTOBUF_C_TYPE_ENUM) {
        words(to, "%s ", f->name);
    }
    say_value(to, f, at);
    if (inside)
        words(to, ")");
}

void words_of_fields(struct buffer *to, const ProtobufCMessage *m)
{
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        const char *at = (const char *)m + f->offset;

        if (is_left_out(f->name))
            continue;
        if (f->label != PROTOBUF_C_LABEL_REPEATED) {
            if (is_set(m, f, at))
                say_field(to, f, at);
            continue;
        }
        CHECK(f->type == PROTOBUF_C_TYPE_MESSAGE);
        for (size_t k = 0; k < *(const size_t *)((const char *)m + f->quantifier_offset); k++)
            say_field(to, f, *(const ProtobufCMessage *const *const *)at + k);
    }
}

/* ---- the log ---- */

/* `put /a`, `open_session`. */
static void say_command(struct buffer *to, const Coord__V1__Command *command)
{
    const ProtobufCFieldDescriptor *op =
        protobuf_c_message_descriptor_get_field(command->base.descriptor, command->op_case);
    const ProtobufCMessage *body;
    const ProtobufCFieldDescriptor *path;

    CHECK(op != NULL);
    body = *(const ProtobufCMessage *const *)((const char *)command + op->offset);
    path = protobuf_c_message_descriptor_get_field_by_name(body->descriptor, "path");
    words(to, "%s", op->name);
    if (path != NULL)
        words(to, " %s", *(const char *const *)((const char *)body + path->offset));
}

static void say_batch(struct buffer *to, struct slice value)
{
    Coord__V1__Batch *batch = coord__v1__batch__unpack(NULL, value.length, value.data);

    CHECK(batch != NULL);
    for (size_t i = 0; i < batch->n_commands; i++) {
        words(to, "%s", i == 0 ? "" : ", ");
        say_command(to, batch->commands[i]);
    }
    coord__v1__batch__free_unpacked(batch, NULL);
}

static void say_ballot(struct buffer *to, uint64_t ballot)
{
    if (ballot == 0)
        words(to, "none");
    else
        words(to, "%llu.%u", (unsigned long long)ballot_round(ballot), ballot_member(ballot));
}

/* `5 (put /a)` */
static void say_entry(struct buffer *to, const struct log_entry *entry)
{
    static const char *const kinds[] = {"the same", "noop", "leader start",
                                        "found",    "open", [ENTRY_MEMBERS] = "members"};

    words(to, "%llu (", (unsigned long long)entry->slot);
    if (entry->kind == ENTRY_BATCH)
        say_batch(to, blob_slice(entry->value));
    else
        words(to, "%s", kinds[entry->kind]);
    words(to, ")");
}

static void say_entries(struct buffer *to, const struct message *m, bool with_ballots)
{
    if (m->entries_count == 0)
        return;
    words(to, "  slot%s ", m->entries_count == 1 ? "" : "s");
    if (m->entries_count > ENTRIES_NAMED) {
        words(to, "%llu to %llu", (unsigned long long)m->entries[0].slot,
              (unsigned long long)m->entries[m->entries_count - 1].slot);
        return;
    }
    for (uint32_t i = 0; i < m->entries_count; i++) {
        words(to, "%s", i == 0 ? "" : ", ");
        say_entry(to, &m->entries[i]);
        if (with_ballots) {
            words(to, " of ");
            say_ballot(to, m->entries[i].ballot);
        }
    }
}

/* ---- between replicas ---- */

static void say_ballot_of(struct buffer *to, const char *what, uint64_t ballot)
{
    words(to, "%s ", what);
    say_ballot(to, ballot);
}

static void say_number(struct buffer *to, const char *what, uint64_t number)
{
    words(to, "  %s %llu", what, (unsigned long long)number);
}

static void say_if(struct buffer *to, bool is_so, const char *what)
{
    if (is_so)
        words(to, "  %s", what);
}

static void say_election(struct buffer *to, const struct message *m)
{
    if (m->kind == MESSAGE_PREPARE) {
        say_ballot_of(to, "prepare", m->ballot);
        say_number(to, "from slot", m->first_slot);
    } else if (m->kind == MESSAGE_PROMISE) {
        say_ballot_of(to, "promise", m->ballot);
        say_number(to, "chosen", m->chosen);
        say_entries(to, m, true);
        say_if(to, !m->done, "and more");
    } else if (m->kind == MESSAGE_REFUSED) {
        say_ballot_of(to, "refused: promised", m->ballot);
        say_if(to, m->lease, "a lease is out");
        say_if(to, m->stranger, "a stranger");
    } else if (m->kind == MESSAGE_PROBE) {
        words(to, "%s", m->bid ? "I stand now, unless another does" : "may I stand?");
    } else if (m->kind == MESSAGE_PROBED) {
        words(to, "%s", m->happy ? "no, I hear a healthy leader" : "yes");
        words(to, "  promised ");
        say_ballot(to, m->ballot);
        say_number(to, "chosen", m->chosen);
    } else {
        CHECK(m->kind == MESSAGE_RELINQUISH);
        say_ballot_of(to, "I lead no longer with", m->ballot);
        say_number(to, "heir", m->number);
    }
}

static void say_log(struct buffer *to, const struct message *m)
{
    if (m->kind == MESSAGE_ACCEPT) {
        say_ballot_of(to, m->entries_count > 0 ? "accept" : "heartbeat", m->ballot);
        say_entries(to, m, false);
        say_number(to, "chosen", m->chosen);
        say_number(to, "round", m->round);
        say_if(to, !m->healthy, "not healthy");
    } else if (m->kind == MESSAGE_ACCEPTED) {
        say_ballot_of(to, "accepted", m->ballot);
        say_number(to, "held", m->held);
        say_number(to, "round", m->round);
        say_if(to, m->granted, "lease granted");
        say_if(to, m->gap, "there is a gap");
        say_if(to, m->low, "low on space");
    } else if (m->kind == MESSAGE_FETCH) {
        words(to, "fetch  slots %llu to %llu", (unsigned long long)m->first_slot,
              (unsigned long long)m->last_slot);
    } else {
        CHECK(m->kind == MESSAGE_FETCHED);
        words(to, "fetched");
        say_entries(to, m, false);
        if (m->checkpoint > 0)
            say_number(to, "my log begins behind", m->checkpoint);
    }
}

static void say_state(struct buffer *to, const struct message *m)
{
    if (m->kind == MESSAGE_TRANSFER) {
        words(to, "send me your state  chunk %u", m->chunk);
        say_number(to, "not older than slot", m->first_slot);
    } else if (m->kind == MESSAGE_TRANSFERRED) {
        words(to, "state of slot %llu  chunk %u%s", (unsigned long long)m->first_slot, m->chunk,
              m->done ? ", the last" : "");
    } else {
        CHECK(m->kind == MESSAGE_STATE_HASH);
        words(to, "hash of the state of slot %llu", (unsigned long long)m->first_slot);
    }
}

static void say_hello(struct buffer *to, const struct message *m)
{
    struct reader r = reader_of(blob_slice(m->hello));

    words(to, "hello");
    say_number(to, "level", reader_u32(&r));
    say_number(to, "stored", reader_u32(&r));
}

void words_of_message(struct buffer *to, const struct message *m)
{
    switch (m->kind) {
    case MESSAGE_ACCEPT:
    case MESSAGE_ACCEPTED:
    case MESSAGE_FETCH:
    case MESSAGE_FETCHED:
        say_log(to, m);
        break;
    case MESSAGE_TRANSFER:
    case MESSAGE_TRANSFERRED:
    case MESSAGE_STATE_HASH:
        say_state(to, m);
        break;
    case MESSAGE_HELLO:
        say_hello(to, m);
        break;
    default:
        say_election(to, m);
    }
}

/* ---- disks ---- */

uint32_t words_of_rows(struct buffer *to, const struct effect *list, uint32_t count)
{
    uint64_t ballot = list[0].entry.ballot;
    uint32_t rows = 0;

    while (rows < count && list[rows].kind == EFFECT_PERSIST_ENTRY &&
           list[rows].entry.ballot == ballot)
        rows++;
    if (rows <= ENTRIES_NAMED) {
        rows = 1;
        words(to, "write: slot ");
        say_entry(to, &list[0].entry);
    } else {
        words(to, "write: slots %llu to %llu", (unsigned long long)list[0].entry.slot,
              (unsigned long long)list[rows - 1].entry.slot);
    }
    say_ballot_of(to, " of", ballot);
    return rows;
}

bool words_of_disk(struct buffer *to, const struct effect *e)
{
    if (e->kind == EFFECT_PERSIST_PROMISE) {
        say_ballot_of(to, "write: promised", e->ballot);
    } else if (e->kind == EFFECT_PERSIST_LEASE) {
        words(to, "write: leases are up to %u ms", e->lease_ms);
    } else if (e->kind == EFFECT_PERSIST_FLOOR) {
        words(to, "write: the log begins behind slot %llu", (unsigned long long)e->last_slot);
    } else if (e->kind == EFFECT_PERSIST_RECORD) {
        words(to, "write: the member record, of level %llu", (unsigned long long)e->number);
    } else if (e->kind == EFFECT_READ_LOG) {
        words(to, "read slots %llu to %llu", (unsigned long long)e->first_slot,
              (unsigned long long)e->last_slot);
    } else if (e->kind == EFFECT_CHECKPOINT_BEGIN) {
        words(to, "begin a checkpoint%s", e->whole ? ", anew" : "");
    } else if (e->kind == EFFECT_CHECKPOINT_PUT) {
        words(to, "put records into it");
    } else if (e->kind == EFFECT_CHECKPOINT_COMMIT) {
        words(to, "commit it: the state of slot %llu", (unsigned long long)e->last_slot);
    } else if (e->kind == EFFECT_CHECKPOINT_ABORT) {
        words(to, "forget the checkpoint under way");
    } else if (e->kind == EFFECT_READ_CHECKPOINT) {
        words(to, e->bytes_max > 0 ? "read the checkpoint" : "stop reading the checkpoint");
    } else {
        return false;
    }
    return true;
}
