/* drain.c - what consensus owes to the world goes out as effects. */
#include "coordd/replica/inner.h"
#include "coordd/replica/peer_codec.h"

void replica_note(struct replica *r, enum note_kind note, uint64_t number, const char *text)
{
    effects_note(r->out, note, number, text);
}

static void put_persist(struct replica *r, struct paxos_persist *p)
{
    static const enum effect_kind kinds[] = {EFFECT_PERSIST_PROMISE, EFFECT_PERSIST_ENTRY,
                                             EFFECT_PERSIST_LEASE, EFFECT_PERSIST_FLOOR,
                                             EFFECT_PERSIST_RECORD};
    struct effect *e = effects_add(r->out, kinds[p->kind]);

    e->sequence = p->sequence;
    e->ballot = p->ballot;
    e->lease_ms = p->lease_ms;
    e->last_slot = p->floor;
    e->number = p->level;
    if (p->kind == PAXOS_PERSIST_RECORD)
        e->bytes = p->entry.value;
    else
        e->entry = p->entry;
    p->entry.value = NULL; /* the reference has moved */
}

static void send_to(struct replica *r, uint32_t id, struct blob *bytes)
{
    struct effect *e;

    if (id == 0)
        return;
    e = effects_add(r->out, EFFECT_SEND_PEER);
    e->peer = id;
    e->bytes = blob_ref(bytes);
}

/* Encoded once, however many it goes to. */
static void put_send(struct replica *r, const struct paxos_send *send)
{
    struct blob *bytes = peer_encode(&r->config, &send->message);
    const struct cell_member *members = replica_members(r)->members;

    for (uint32_t i = 0; send->to_mask >> i != 0; i++)
        if ((send->to_mask >> i & 1) != 0)
            send_to(r, members[i].id, bytes);
    send_to(r, send->to_id, bytes);
    blob_unref(bytes);
}

/* PAXOS_NOTE_ROLE has no text: it is told at the end of the step, if it lasted. */
static const struct {
    enum note_kind kind;
    const char *text;
} notes[] = {
    [PAXOS_NOTE_COPY] = {NOTE_WARNING,
                         "vote withheld: this data directory is a copy; it votes once enough other "
                         "members (2 in a cell of 3, 3 in a cell of 5) confirm that it is current"},
    [PAXOS_NOTE_COPY_CONFIRMED] = {NOTE_WARNING,
                                   "the copied data directory is current; this member votes again"},
    [PAXOS_NOTE_ROLLBACK] = {NOTE_PEER,
                             "runs on an old copy of its data directory; it has no vote and halts"},
    [PAXOS_NOTE_ROLLBACK_LATE] =
        {NOTE_WARNING, "this data directory was an old copy, and voted before a peer could tell: "
                       "acknowledged writes may be lost"},
    [PAXOS_NOTE_STRANGER] =
        {NOTE_PEER, "this peer uses a data directory that is not the one bound to its id; its "
                    "messages are ignored"},
    [PAXOS_NOTE_FULL] = {NOTE_WARNING,
                         "no space on disk: accepting no new log entries until space is freed"},
    [PAXOS_NOTE_CROWDED] =
        {NOTE_WARNING, "unapplied-log limit reached: accepting no new log entries until a snapshot "
                       "from another member is installed"},
    [PAXOS_NOTE_SILENT] =
        {NOTE_WARNING,
         "vote withheld: this member has lost its state and cannot supply log entries "
         "that the candidate may need; it votes again after installing a snapshot"},
    [PAXOS_NOTE_BEHIND] =
        {NOTE_WARNING, "too far behind: the other member has truncated the missing log entries, so "
                       "its state is fetched as a snapshot"},
    [PAXOS_NOTE_STALLED] =
        {NOTE_WARNING,
         "stepped down: no quorum answered, or no log entry became durable, for too long"},
    [PAXOS_NOTE_LOW_LEVEL] = {NOTE_PEER, "this peer's program is too old for the cell's feature "
                                         "level; its messages are ignored until it is upgraded"},
    [PAXOS_NOTE_FOREIGN_LIST] = {NOTE_PEER, "this peer's cell has the same id but was not founded "
                                            "with this data directory; its member list is ignored"},
};

static void put_note(struct replica *r, const struct paxos_note *note)
{
    if (note->kind == PAXOS_NOTE_BEHIND && saving_is_first(r))
        return;
    if (notes[note->kind].text != NULL)
        replica_note(r, notes[note->kind].kind, note->member, notes[note->kind].text);
}

void replica_drain(struct replica *r)
{
    struct paxos_effects *owed = &r->owed;

    for (uint32_t i = 0; i < owed->persists_count; i++)
        put_persist(r, &owed->persists[i]);
    for (uint32_t i = 0; i < owed->sends_count; i++)
        put_send(r, &owed->sends[i]);
    for (uint32_t i = 0; i < owed->reads_count; i++) {
        struct effect *e = effects_add(r->out, EFFECT_READ_LOG);

        e->token = owed->reads[i].token;
        e->first_slot = owed->reads[i].first_slot;
        e->last_slot = owed->reads[i].last_slot;
        e->bytes_max = owed->reads[i].bytes_max;
    }
    for (uint32_t i = 0; i < owed->notes_count; i++)
        put_note(r, &owed->notes[i]);
    if (owed->save_positions)
        effects_add(r->out, EFFECT_SAVE_POSITIONS)->bytes = paxos_positions(r->paxos);
    if (owed->members_changed)
        (void)effects_add(r->out, EFFECT_MEMBERS);
    if (owed->halt != NULL) {
        struct effect *e = effects_add(r->out, EFFECT_HALT);

        e->number = owed->removed ? HALT_REMOVED : 0;
        effect_say(e, owed->halt);
    }
    paxos_effects_clear(owed);
}
