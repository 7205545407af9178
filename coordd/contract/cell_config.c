/* cell_config.c - see cell_config.h. The encodings are in docs/internals/storage-format.md. */
#include "coordd/contract/cell_config.h"

#include <string.h>

#define SLOT_MAX (UINT64_MAX >> 2) /* peers refuse a message that names a higher slot */

int cell_place(const struct cell_config *c, uint32_t id)
{
    for (int i = 0; id != 0 && i < CELL_MEMBERS_MAX; i++)
        if (c->members[i].id == id)
            return i;
    return -1;
}

const struct cell_member *cell_find(const struct cell_config *c, uint32_t id)
{
    int place = cell_place(c, id);

    return place < 0 ? NULL : &c->members[place];
}

int cell_next_by_id(const struct cell_config *c, uint32_t mask, uint32_t after)
{
    int found = -1;

    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if ((mask >> i & 1) != 0 && c->members[i].id > after &&
            (found < 0 || c->members[i].id < c->members[found].id))
            found = i;
    return found;
}

uint32_t cell_mask(const struct cell_config *c, enum member_role role)
{
    uint32_t mask = 0;

    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        if (c->members[i].role == role)
            mask |= 1u << i;
    return mask;
}

uint32_t cell_servers(const struct cell_config *c)
{
    return cell_mask(c, MEMBER_LEARNER) | cell_mask(c, MEMBER_VOTER) | cell_mask(c, MEMBER_LEAVING);
}

uint32_t cell_seat(const struct cell_config *c, uint32_t id)
{
    const struct cell_member *m = cell_find(c, id);

    return m == NULL ? id : member_seat(m);
}

uint32_t cell_awaited_seats(const struct cell_config *c)
{
    uint32_t mask = 0;

    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        if (c->members[i].pending == PENDING_PROMOTE &&
            (c->memory || c->members[i].invited_until_ms == INVITED_BY_FOUNDING))
            mask |= 1u << i;
    return mask;
}

/* A list without seats keeps the encoding of level 2. */
static void put_seats(const struct cell_config *c, struct buffer *b)
{
    bool needed = c->memory;

    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        needed |= c->members[i].seat != 0;
    if (!needed)
        return;
    buffer_put_u8(b, c->memory);
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        buffer_put_u32(b, c->members[i].seat);
}

static bool take_seats(struct reader *r, struct cell_config *c)
{
    if (r->left == 0)
        return true;
    uint8_t memory = reader_u8(r);
    bool valid = memory <= 1 && c->level >= LEVEL_BOUNDS, needed = memory != 0;

    c->memory = memory != 0;
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++) {
        struct cell_member *m = &c->members[i];

        m->seat = reader_u32(r);
        valid &= m->seat <= (m->id == 0 ? 0 : CELL_ID_MAX);
        needed |= m->seat != 0;
    }
    return valid && needed;
}

static void put_member(const struct cell_member *m, struct buffer *b)
{
    buffer_put_u8(b, (uint8_t)m->role);
    if (m->role == MEMBER_NONE)
        return;
    buffer_put_u32(b, m->id);
    buffer_put_u8(b, (uint8_t)m->pending);
    buffer_put_u32(b, m->replaces);
    buffer_put_u32(b, m->priority);
    buffer_put_u8(b, m->moved);
    buffer_put_u64(b, m->incarnation);
    buffer_put_u64(b, m->joined_slot);
    buffer_put_u64(b, m->token_hash);
    buffer_put_u64(b, m->invited_until_ms);
    buffer_put_slice(b, slice_of(m->address, strlen(m->address)));
    buffer_put_slice(b, slice_of(m->zone, strlen(m->zone)));
}

void cell_encode(const struct cell_config *c, struct buffer *bytes)
{
    buffer_put_u32(bytes, c->level);
    buffer_put_u64(bytes, c->epoch);
    buffer_put_u64(bytes, c->origin);
    buffer_put_u64(bytes, c->version);
    buffer_put_u32(bytes, c->configuration);
    buffer_put_u64(bytes, c->voters_slot);
    buffer_put_u32(bytes, c->next_id);
    buffer_put_u64(bytes, c->auto_after_ms);
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        put_member(&c->members[i], bytes);
    put_seats(c, bytes);
}

/* Reads a string into `text`, which the caller has zeroed. Returns false if the string is too long
 * or contains a NUL. */
static bool take_text(struct reader *r, char *text, size_t length_max)
{
    struct slice s = reader_slice(r);

    if (s.length == 0)
        return true;
    if (s.length > length_max || memchr(s.data, '\0', s.length) != NULL)
        return false;
    memcpy(text, s.data, s.length);
    return true;
}

static bool take_member(struct reader *r, struct cell_member *m)
{
    uint8_t role = reader_u8(r), pending;

    if (role == MEMBER_NONE)
        return true;
    m->id = reader_u32(r);
    pending = reader_u8(r);
    if (m->id == 0 || role > MEMBER_LEAVING || pending > PENDING_DEMOTE)
        return false;
    m->role = (enum member_role)role;
    m->pending = (enum member_pending)pending;
    m->replaces = reader_u32(r);
    m->priority = reader_u32(r);
    m->moved = reader_u8(r) != 0;
    m->incarnation = reader_u64(r);
    m->joined_slot = reader_u64(r);
    m->token_hash = reader_u64(r);
    m->invited_until_ms = reader_u64(r);
    return (m->incarnation == 0) == (role == MEMBER_INVITED) &&
           take_text(r, m->address, CELL_ADDRESS_BYTES_MAX) &&
           take_text(r, m->zone, CELL_ZONE_BYTES_MAX);
}

bool cell_decode(struct slice bytes, struct cell_config *ret)
{
    struct reader r = reader_of(bytes);

    memset(ret, 0, sizeof *ret);
    ret->level = reader_u32(&r);
    ret->epoch = reader_u64(&r);
    ret->origin = reader_u64(&r);
    ret->version = reader_u64(&r);
    ret->configuration = reader_u32(&r);
    ret->voters_slot = reader_u64(&r);
    ret->next_id = reader_u32(&r);
    ret->auto_after_ms = reader_u64(&r);
    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        struct cell_member *m = &ret->members[i];

        if (!take_member(&r, m) || m->id >= ret->next_id ||
            (m->id != 0 && cell_place(ret, m->id) != i))
            return false;
    }
    return take_seats(&r, ret) && reader_done(&r) && ret->level >= LEVEL_MEMBERS &&
           ret->level <= LEVEL_LATEST && ret->epoch > 0 && ret->version > 0 &&
           ret->next_id <= CELL_ID_MAX + 1 && ret->configuration <= CELL_CONFIGURATION_MAX &&
           ret->voters_slot <= SLOT_MAX && cell_mask(ret, MEMBER_VOTER) != 0;
}

uint32_t cell_encoded_level(struct slice bytes)
{
    struct reader r = reader_of(bytes);
    uint32_t level = reader_u32(&r);

    return level > LEVEL_MEMBERS ? level : LEVEL_MEMBERS;
}

enum cell_change cell_apply(struct cell_config *c, struct slice value)
{
    struct cell_config next;
    bool new_voters;

    if (!cell_decode(value, &next) || next.version != c->version + 1)
        return CELL_VOID;
    new_voters = next.configuration != c->configuration;
    *c = next;
    return new_voters ? CELL_NEW_VOTERS : CELL_SAME_VOTERS;
}

struct blob *member_record_encode(const struct member_record *record)
{
    struct buffer b = BUFFER_INIT;
    struct blob *bytes;

    buffer_put_u32(&b, record->level);
    buffer_put_u8(&b, record->removed);
    buffer_put_u64(&b, record->chosen);
    if (record->list.version != 0)
        cell_encode(&record->list, &b);
    bytes = blob_copy(buffer_slice(&b));
    buffer_release(&b);
    return bytes;
}

bool member_record_decode(struct slice bytes, struct member_record *ret)
{
    struct reader r = reader_of(bytes);

    memset(ret, 0, sizeof *ret);
    ret->level = reader_u32(&r);
    ret->removed = reader_u8(&r) != 0;
    ret->chosen = reader_u64(&r);
    return !r.failed && ret->level >= LEVEL_MEMBERS &&
           (r.left == 0 || cell_decode(reader_bytes(&r, r.left), &ret->list));
}
