/* greeting.c - who calls, and may they?
 *
 *   coord-cell         32 hexadecimal digits; from a client too, if it knows
 *   coord-member       who speaks, decimal
 *   coord-seat         the speaker's seat, decimal; absent: its id
 *   coord-incarnation  of the speaker's data directory, 16 hexadecimal digits
 *   coord-epoch        decimal; absent: 1. From a client: the highest that it has seen
 *   coord-target       whom the dialler thinks it reached, decimal
 *
 * Until it has founded the cell, the dialler adds what `coordd init` was given:
 *
 *   coord-name         the cell's name
 *   coord-ids          the member ids in rising order, separated by commas
 *   coord-address-N    the address of member N
 *
 * A leader binds the directories only after hearing from every member, so a link that is refused
 * for a difference leaves them all unbound.
 *
 * All that arrives is a stranger's until it is judged. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/rpc/link.h"
#include "libcoord/base/epoch.h"

enum {
    CELL_TEXT_BYTES = 2 * REPLICA_CELL_ID_BYTES + 1,
    NUMBER_TEXT_BYTES = 24,
    KEY_BYTES = 32,
    IDS_TEXT_BYTES = REPLICA_MEMBERS_MAX * sizeof "65535,",
};

void greeting_add(struct greeting *g, const char *key, struct slice value)
{
    grpc_metadata *m = &g->list[g->count++];
    memset(m, 0, sizeof *m);
    m->key = grpc_slice_from_copied_string(key);
    m->value = grpc_slice_from_copied_buffer((const char *)value.data, value.length);
}

static void add(struct greeting *g, const char *key, const char *value)
{
    greeting_add(g, key, slice_of_string(value));
}

void greeting_add_number(struct greeting *g, const char *key, uint64_t value)
{
    char number[NUMBER_TEXT_BYTES];
    (void)snprintf(number, sizeof number, "%" PRIu64, value);
    add(g, key, number);
}

/* The founders' list has no free places between members. */
static uint32_t founders_count(const struct rpc *rpc)
{
    return mask_count(cell_servers(&rpc->members));
}

static void format_ids(const struct rpc *rpc, char out[IDS_TEXT_BYTES])
{
    out[0] = '\0';
    for (uint32_t i = 0; i < founders_count(rpc); i++) {
        size_t length = strlen(out);
        (void)snprintf(out + length, IDS_TEXT_BYTES - length, "%s%" PRIu32, i == 0 ? "" : ",",
                       rpc->members.members[i].id);
    }
}

static const char *address_key(uint32_t id, char out[KEY_BYTES])
{
    (void)snprintf(out, KEY_BYTES, "coord-address-%" PRIu32, id);
    return out;
}

static void add_member_list(struct greeting *g, const struct rpc *rpc)
{
    char ids[IDS_TEXT_BYTES], key[KEY_BYTES];
    format_ids(rpc, ids);
    add(g, "coord-name", rpc->cell_name);
    add(g, "coord-ids", ids);
    for (uint32_t i = 0; i < founders_count(rpc); i++)
        add(g, address_key(rpc->members.members[i].id, key), rpc->members.members[i].address);
}

void greeting_init(struct greeting *g, const struct rpc *rpc, uint32_t target)
{
    char cell[CELL_TEXT_BYTES], number[NUMBER_TEXT_BYTES];
    g->count = 0;
    hex_encode(rpc->cell, sizeof rpc->cell, cell);
    add(g, "coord-cell", cell);
    greeting_add_number(g, "coord-member", rpc->self);
    greeting_add_number(g, "coord-seat", cell_seat(&rpc->members, rpc->self));
    (void)snprintf(number, sizeof number, "%016" PRIx64, rpc->incarnation);
    add(g, "coord-incarnation", number);
    greeting_add_number(g, "coord-epoch", rpc->members.epoch);
    if (target != 0)
        greeting_add_number(g, "coord-target", target);
    if (target != 0 && rpc->founding)
        add_member_list(g, rpc);
}

void greeting_release(struct greeting *g)
{
    for (size_t i = 0; i < g->count; i++) {
        grpc_slice_unref(g->list[i].key);
        grpc_slice_unref(g->list[i].value);
    }
}

const grpc_slice *metadata_value(const grpc_metadata_array *metadata, const char *key)
{
    for (size_t i = 0; i < metadata->count; i++) {
        if (rpc_slice_is(metadata->metadata[i].key, key))
            return &metadata->metadata[i].value;
    }
    return NULL;
}

/* The value of `key` as a string; false if it is missing or too long. */
static bool metadata_text(const grpc_metadata_array *metadata, const char *key, char *out,
                          size_t out_bytes)
{
    const grpc_slice *value = metadata_value(metadata, key);
    if (value == NULL || GRPC_SLICE_LENGTH(*value) >= out_bytes)
        return false;
    memcpy(out, GRPC_SLICE_START_PTR(*value), GRPC_SLICE_LENGTH(*value));
    out[GRPC_SLICE_LENGTH(*value)] = '\0';
    return true;
}

uint64_t metadata_number(const grpc_metadata_array *metadata, const char *key, uint64_t absent)
{
    char text[NUMBER_TEXT_BYTES];
    if (!metadata_text(metadata, key, text, sizeof text))
        return absent;
    return text[strspn(text, "0123456789")] == '\0' ? strtoull(text, NULL, 10) : 0;
}

uint32_t metadata_member(const grpc_metadata_array *metadata, const char *key)
{
    uint64_t id = metadata_number(metadata, key, 0);
    return id <= CELL_ID_MAX ? (uint32_t)id : 0;
}

static uint64_t member_epoch(const grpc_metadata_array *metadata)
{
    return metadata_number(metadata, "coord-epoch", CELL_EPOCH_FIRST);
}

uint32_t greeting_member(const grpc_metadata_array *metadata)
{
    return metadata_member(metadata, "coord-member");
}

uint32_t greeting_seat(const grpc_metadata_array *metadata)
{
    uint32_t seat = metadata_member(metadata, "coord-seat");
    return seat != 0 ? seat : greeting_member(metadata);
}

uint32_t greeting_target(const grpc_metadata_array *metadata)
{
    return metadata_member(metadata, "coord-target");
}

static bool is_cell(const char *text)
{
    return strspn(text, "0123456789abcdef") == CELL_TEXT_BYTES - 1;
}

bool rpc_greeting_allows(const struct rpc *rpc, const grpc_metadata_array *metadata,
                         enum reason *ret_reason, char *why, size_t why_bytes)
{
    char ours[CELL_TEXT_BYTES];
    bool member = false, wrong = false;
    hex_encode(rpc->cell, sizeof rpc->cell, ours);
    for (size_t i = 0; i < metadata->count; i++) {
        const grpc_metadata *m = &metadata->metadata[i];
        member |= rpc_slice_is(m->key, "coord-member"); /* which is judged more strictly */
        wrong |= rpc_slice_is(m->key, "coord-cell") && !rpc_slice_is(m->value, ours);
    }
    if (member || (!wrong && member_epoch(metadata) <= rpc->members.epoch))
        return true;
    *ret_reason = wrong ? REASON_OTHER_CELL : REASON_OUTDATED;
    if (wrong)
        (void)snprintf(why, why_bytes, "wrong cell: this server belongs to cell %s", ours);
    else
        (void)snprintf(why, why_bytes, EPOCH_OUTDATED_FORMAT, rpc->members.epoch,
                       member_epoch(metadata));
    return false;
}

uint32_t greeting_judge_caller(const struct rpc *rpc, const grpc_metadata_array *metadata,
                               char *why, size_t why_bytes)
{
    char theirs[CELL_TEXT_BYTES], ours[CELL_TEXT_BYTES], incarnation[NUMBER_TEXT_BYTES];
    uint8_t number[8];
    hex_encode(rpc->cell, sizeof rpc->cell, ours);
    uint32_t id = metadata_member(metadata, "coord-member");
    uint32_t target = greeting_target(metadata);
    if (id == 0 || target == 0 || !metadata_text(metadata, "coord-cell", theirs, sizeof theirs) ||
        !is_cell(theirs) ||
        !metadata_text(metadata, "coord-incarnation", incarnation, sizeof incarnation) ||
        !hex_decode(incarnation, number, sizeof number)) {
        (void)snprintf(why, why_bytes,
                       "the caller did not identify itself as a member: greeting incomplete");
        return 0;
    }
    if (strcmp(theirs, ours) != 0) {
        (void)snprintf(why, why_bytes,
                       "wrong cell: member %" PRIu32 " of cell %s connected to cell %s", id, theirs,
                       ours);
        return 0;
    }
    if (member_epoch(metadata) != rpc->members.epoch) {
        (void)snprintf(
            why, why_bytes,
            "wrong epoch: member %u is in epoch %" PRIu64 ", member %u in epoch %" PRIu64 "; %s",
            id, member_epoch(metadata), rpc->self, rpc->members.epoch,
            tls_is_byzantine(rpc->port->admission.tls)
                ? "restore all five members with the same --epoch"
                : "the cell was restored or recovered, and `coordctl doctor` shows which "
                  "epoch gives way");
        return 0;
    }
    if (target != rpc->self || id == rpc->self) {
        (void)snprintf(why, why_bytes,
                       "wrong member: member %" PRIu32 " dialled member %" PRIu32
                       " but reached member %" PRIu32,
                       id, target, rpc->self);
        return 0;
    }
    return id;
}

static bool addresses_agree(const struct rpc *rpc, const grpc_metadata_array *metadata,
                            uint32_t caller, char *why, size_t why_bytes)
{
    for (uint32_t i = 0; i < founders_count(rpc); i++) {
        const struct cell_member *m = &rpc->members.members[i];
        char key[KEY_BYTES], text[REPLICA_ADDRESS_BYTES_MAX + 1] = "";
        struct address ours, theirs;
        if (metadata_text(metadata, address_key(m->id, key), text, sizeof text) &&
            address_parse(text, &theirs) && address_parse(m->address, &ours) &&
            address_matches(&ours, &theirs))
            continue;
        (void)snprintf(why, why_bytes,
                       "member lists differ: member %u has %u=%s, member %u has %u=%s; "
                       "correct the wrong list with `coordd set-addresses`, or serve with "
                       "--compare-members 0 if the difference is intended",
                       caller, m->id, text, rpc->self, m->id, m->address);
        return false;
    }
    return true;
}

bool greeting_agrees(const struct rpc *rpc, const grpc_metadata_array *metadata, uint32_t caller,
                     char *why, size_t why_bytes)
{
    static const char advice[] = "the cell is not founded yet, so delete the wrong member's "
                                 "directory and repeat `coordd init`";
    char ours[IDS_TEXT_BYTES], theirs[IDS_TEXT_BYTES], name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    if (!rpc->founding || !metadata_text(metadata, "coord-ids", theirs, sizeof theirs))
        return true;
    format_ids(rpc, ours);
    if (strcmp(ours, theirs) != 0) {
        (void)snprintf(why, why_bytes,
                       "member lists differ: member %u has ids %s, member %u has ids %s; %s",
                       caller, theirs, rpc->self, ours, advice);
        return false;
    }
    if (metadata_text(metadata, "coord-name", name, sizeof name) &&
        strcmp(name, rpc->cell_name) != 0) {
        (void)snprintf(why, why_bytes,
                       "cell names differ: member %u has '%s', member %u has '%s'; %s", caller,
                       name, rpc->self, rpc->cell_name, advice);
        return false;
    }
    return addresses_agree(rpc, metadata, caller, why, why_bytes);
}

void rpc_set_founded(struct rpc *rpc)
{
    rpc->founding = false;
}

bool greeting_is_from(const struct rpc *rpc, const grpc_metadata_array *metadata, uint32_t id)
{
    char theirs[CELL_TEXT_BYTES], ours[CELL_TEXT_BYTES];
    hex_encode(rpc->cell, sizeof rpc->cell, ours);
    return metadata_member(metadata, "coord-member") == id &&
           member_epoch(metadata) == rpc->members.epoch &&
           metadata_text(metadata, "coord-cell", theirs, sizeof theirs) &&
           strcmp(theirs, ours) == 0;
}
