/* membership.c - see membership.h. */
#include "coordd/paxos/membership.h"

#include <string.h>

#include "libcoord/base/hash.h"

/* Bits of the first saved byte. */
enum { SAVED_OPEN = 1, SAVED_LIST = 2 };

struct quorums membership_quorums(const struct membership *m, const struct cell_config *list)
{
    uint32_t voters = cell_mask(list, MEMBER_VOTER), majority = mask_count(voters) / 2 + 1;

    if (list->configuration == 0 && voters != 0 && voters == m->founding.voters)
        return m->founding;
    return (struct quorums){.voters = voters, .prepare = majority, .accept = majority};
}

void membership_derive(struct membership *m)
{
    m->quorums = membership_quorums(m, &m->applied);
    m->servers = cell_servers(&m->list);
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        m->ids[i] = (m->servers >> i & 1) != 0 ? m->list.members[i].id : 0;
        m->bound[i] = m->list.members[i].incarnation;
        if (m->ids[i] != 0)
            m->places = i + 1;
        /* A voter leaves the list only after later voters have chosen a barrier. */
        if (membership_votes(m, i) && m->ids[i] != m->applied.members[i].id)
            m->quorums.voters = 0;
    }
}

void membership_set_list(struct membership *m, const struct cell_config *list)
{
    m->list = *list;
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        struct cell_member *member = &m->list.members[i];
        const struct cell_member *founder = cell_find(&m->founders, member->id);

        if (founder != NULL && !member->moved)
            memcpy(member->address, founder->address, sizeof member->address);
    }
    membership_derive(m);
}

int membership_index(const struct membership *m, uint32_t id)
{
    for (uint32_t i = 0; id != 0 && i < m->places; i++)
        if (m->ids[i] == id)
            return (int)i;
    return -1;
}

uint32_t membership_others(const struct membership *m)
{
    return m->servers & ~(1u << m->self);
}

uint32_t membership_other_voters(const struct membership *m)
{
    return m->quorums.voters & ~(1u << m->self);
}

bool membership_hear(struct membership *m, uint32_t index, uint64_t incarnation)
{
    if (m->bound[index] != 0 && m->bound[index] != incarnation)
        return false;
    m->heard[index] = incarnation;
    return true;
}

bool membership_can_found(const struct membership *m)
{
    if (m->founded_slot != 0)
        return false;
    for (uint32_t i = 0; i < m->places; i++)
        if (m->heard[i] == 0)
            return false;
    return true;
}

static void put_binding(const struct membership *m, bool heard, struct buffer *b)
{
    uint32_t count = mask_count(m->founding.voters);

    buffer_put_u32(b, count);
    for (uint32_t i = 0; i < count; i++) {
        buffer_put_u32(b, m->founders.members[i].id);
        buffer_put_u64(b, heard ? m->heard[i] : m->applied.members[i].incarnation);
    }
    buffer_put_u32(b, m->founding.prepare);
    buffer_put_u32(b, m->founding.accept);
}

struct blob *membership_encode(const struct membership *m)
{
    struct buffer b = BUFFER_INIT;
    struct blob *value;

    put_binding(m, true, &b);
    value = blob_copy(buffer_slice(&b));
    buffer_release(&b);
    return value;
}

static void put_list(const struct cell_config *list, bool open, struct buffer *bytes)
{
    buffer_put_u8(bytes, open ? SAVED_LIST | SAVED_OPEN : SAVED_LIST);
    cell_encode(list, bytes);
}

void membership_save_list(const struct cell_config *list, struct buffer *bytes)
{
    put_list(list, true, bytes);
}

void membership_save(const struct membership *m, struct buffer *bytes)
{
    if (m->applied.version != 0) {
        put_list(&m->applied, m->open, bytes);
        return;
    }
    buffer_put_u8(bytes, m->open);
    buffer_put_u64(bytes, m->founded_slot);
    if (m->founded_slot != 0)
        put_binding(m, false, bytes);
}

bool membership_saved_list(struct slice bytes, struct cell_config *ret)
{
    struct reader r = reader_of(bytes);

    return (reader_u8(&r) & ~SAVED_OPEN) == SAVED_LIST &&
           cell_decode(reader_bytes(&r, r.left), ret);
}

uint32_t membership_saved_next_id(struct slice bytes)
{
    struct reader r = reader_of(bytes);
    struct cell_config list;
    uint32_t highest = 0;

    if (membership_saved_list(bytes, &list))
        return list.next_id;
    if (reader_u8(&r) > SAVED_OPEN)
        return 0;
    for (uint32_t left = reader_u64(&r) != 0 ? reader_u32(&r) : 0; left > 0 && !r.failed; left--) {
        uint32_t id = reader_u32(&r);

        (void)reader_u64(&r);
        highest = id > highest ? id : highest;
    }
    return r.failed ? 0 : highest + 1;
}

static const char *load_list(struct membership *m, const struct cell_config *list)
{
    const struct cell_member *self = cell_find(list, m->ids[m->self]);

    if (list->epoch != m->list.epoch)
        return "the checkpoint belongs to another epoch of the cell";
    if (self != NULL && self->incarnation != m->heard[m->self])
        return MEMBERSHIP_OTHER_DIRECTORY;
    m->applied = *list;
    if (m->founded_slot == 0)
        m->founded_slot = 1; /* every founder held it before the first list was proposed */
    membership_derive(m);
    return NULL;
}

const char *membership_load(struct membership *m, struct slice bytes)
{
    struct reader r = reader_of(bytes);
    uint8_t flags = reader_u8(&r);
    uint64_t slot = reader_u64(&r);
    struct cell_config list;
    const char *why = NULL;

    if (membership_saved_list(bytes, &list))
        why = load_list(m, &list);
    else if (r.failed || flags > SAVED_OPEN || (slot == 0 && (flags != 0 || r.left > 0)))
        why = "the checkpoint's member list is damaged";
    else if (slot != 0)
        why = membership_found(m, slot, reader_bytes(&r, r.left));
    if (why == NULL)
        m->open = (flags & SAVED_OPEN) != 0;
    return why;
}

const char *membership_found(struct membership *m, uint64_t slot, struct slice value)
{
    struct reader r = reader_of(value);
    struct cell_config list = m->founders;
    uint32_t count = reader_u32(&r);

    if (m->founded_slot != 0)
        return NULL; /* a second leader proposed it as well; the first binds */
    if (count != mask_count(m->founding.voters))
        return "the cell was founded with a different number of members than configured here";
    for (uint32_t i = 0; i < count; i++) {
        if (reader_u32(&r) != list.members[i].id)
            return "the cell was founded with other member ids than configured here";
        list.members[i].incarnation = reader_u64(&r);
    }
    if (reader_u32(&r) != m->founding.prepare || reader_u32(&r) != m->founding.accept)
        return "the cell was founded with other quorums than configured here";
    if (!reader_done(&r))
        return "the founding entry is damaged";
    if (list.members[m->self].incarnation != m->heard[m->self])
        return MEMBERSHIP_OTHER_DIRECTORY;
    list.origin = hash_bytes(0, value);
    m->applied = list;
    if (m->list.version == 0)
        m->list = list;
    m->founded_slot = slot;
    membership_derive(m);
    return NULL;
}
