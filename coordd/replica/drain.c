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
                                             EFFECT_PERSIST_LEASE, EFFECT_PERSIST_FLOOR};
    struct effect *e = effects_add(r->out, kinds[p->kind]);

    e->sequence = p->sequence;
    e->ballot = p->ballot;
    e->lease_ms = p->lease_ms;
    e->last_slot = p->floor;
    e->entry = p->entry; /* the reference moves */
    p->entry.value = NULL;
}

/* Encoded once, however many it goes to. */
static void put_send(struct replica *r, const struct paxos_send *send)
{
    struct blob *bytes = peer_encode(&r->config, &send->message);
    const struct cell_member *members = replica_members(r)->members;

    for (uint32_t i = 0; send->to_mask >> i != 0; i++) {
        struct effect *e;

        if ((send->to_mask >> i & 1) == 0)
            continue;
        e = effects_add(r->out, EFFECT_SEND_PEER);
        e->peer = members[i].id;
        e->bytes = blob_ref(bytes);
    }
    blob_unref(bytes);
}

static void put_note(struct replica *r, const struct paxos_note *note)
{
    switch (note->kind) {
    case PAXOS_NOTE_ROLE:
        break; /* told at the end of the step, if it lasted */
    case PAXOS_NOTE_COPY:
        replica_note(r, NOTE_WARNING, note->member,
                     "vote withheld: this data directory is a copy; it votes once enough other "
                     "members (2 in a cell of 3, 3 in a cell of 5) confirm that it is current");
        break;
    case PAXOS_NOTE_COPY_CONFIRMED:
        replica_note(r, NOTE_WARNING, note->member,
                     "the copied data directory is current; this member votes again");
        break;
    case PAXOS_NOTE_ROLLBACK:
        replica_note(r, NOTE_PEER, note->member,
                     "runs on an old copy of its data directory; it has no vote and halts");
        break;
    case PAXOS_NOTE_ROLLBACK_LATE:
        replica_note(r, NOTE_WARNING, note->member,
                     "this data directory was an old copy, and voted before a peer could tell: "
                     "acknowledged writes may be lost");
        break;
    case PAXOS_NOTE_STRANGER:
        replica_note(r, NOTE_PEER, note->member,
                     "this peer uses a data directory that is not the one bound to its id; its "
                     "messages are ignored");
        break;
    case PAXOS_NOTE_FULL:
        replica_note(r, NOTE_WARNING, note->member,
                     "no space on disk: accepting no new log entries until space is freed");
        break;
    case PAXOS_NOTE_CROWDED:
        replica_note(r, NOTE_WARNING, note->member,
                     "unapplied-log limit reached: accepting no new log entries until a snapshot "
                     "from another member is installed");
        break;
    case PAXOS_NOTE_SILENT:
        replica_note(r, NOTE_WARNING, note->member,
                     "vote withheld: this member has lost its state and cannot supply log entries "
                     "that the candidate may need; it votes again after installing a snapshot");
        break;
    case PAXOS_NOTE_BEHIND:
        replica_note(r, NOTE_WARNING, note->member,
                     "too far behind: the other member has truncated the missing log entries, so "
                     "its state is fetched as a snapshot");
        break;
    case PAXOS_NOTE_STALLED:
        replica_note(
            r, NOTE_WARNING, note->member,
            "stepped down: no quorum answered, or no log entry became durable, for too long");
        break;
    }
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
    if (owed->halt != NULL)
        effect_say(effects_add(r->out, EFFECT_HALT), owed->halt);
    paxos_effects_clear(owed);
}
