/* judge.c - a block is decided when the first honest member has it in its log. Its inputs then
 * become the model's commands.
 *
 * Only the decoders are the product's. Which inputs count is judged here again, from the rules. */
#include <inttypes.h>
#include <stdlib.h>

#include "coordd/state/command_table.h"
#include "libcoord/base/check.h"
#include "libcoord/base/unpack.h"
#include "tests/sim/byzantine/cell/cell.h"

enum { SETTLED_MS = 20000 }; /* after the faults, for every client to have a link that lasts */

struct decided {
    const struct bft_key_set *key_set;
    struct body body;
    uint32_t index;
    struct input in;
    char principal[INPUT_PRINCIPAL_BYTES_MAX + 1];
};

static bool is_alive(const struct cell *c, uint64_t session)
{
    const struct model_session *s = model_session(&c->sim.model, session);

    return s != NULL && s->alive && s->keep_ms == 0;
}

static struct judged_link *link_of(struct cell *c, uint64_t session)
{
    struct judge *j = &c->judge;

    CHECK(session <= c->sim.model.sessions_count);
    for (; j->links_count <= session; j->links_count++) {
        j->links = check_realloc(j->links, (j->links_count + 1) * sizeof *j->links);
        j->links[j->links_count] = (struct judged_link){0};
    }
    return &j->links[session];
}

/* By force: it is killed, or a lock of it is revoked and not acknowledged. */
static bool is_held(const struct model *m, uint64_t session)
{
    for (uint32_t i = 0; i < m->paths_count; i++)
        for (uint32_t k = 0; k < m->paths[i].claims_count; k++)
            if (m->paths[i].claims[k].session == session && m->paths[i].claims[k].revoked &&
                !m->paths[i].claims[k].acknowledged)
                return true;
    return model_session(m, session)->killed;
}

/* Two of the input's signers lack space. */
static bool is_short(const struct decided *d)
{
    struct bft_hash hash;
    uint32_t members = 0;

    input_hash(d->key_set, d->body.inputs[d->index], &hash);
    for (uint32_t i = 0; i < d->body.receipts_count; i++) {
        const struct receipt *w = &d->body.receipts[i];

        if (receipt_names(w, &hash) && w->shortage != SHORTAGE_NONE)
            members |= 1u << w->member;
    }
    return bft_count(members) >= 2;
}

static void stamp_acquire(const struct cell *c, const Coord__V1__Write *w,
                          Coord__V1__Command *command)
{
    bool campaigns = w->acquire->on_grant_case == COORD__V1__ACQUIRE__ON_GRANT_CONTENT;

    if (w->stops_admissions || (campaigns && c->judge.level >= LEVEL_HOLDERS))
        command->level = c->judge.level;
    command->creates_node = w->creates_node && c->judge.level >= LEVEL_0_5;
    command->awaits_permits = w->awaits_permits && c->judge.level >= LEVEL_HOLDERS;
}

static void apply_writes(struct cell *c, struct decided *d, uint64_t session,
                         const Coord__V1__SessionRequest *m)
{
    Coord__V1__KeepClock clock = COORD__V1__KEEP_CLOCK__INIT;

    if (liar_has_forged(m))
        journal_fail(&c->sim.journal, VERDICT_SAFETY,
                     "session %" PRIu64 " writes what its client never sent", session);
    for (size_t i = 0; i < m->n_requests; i++) {
        Coord__V1__Command command = COORD__V1__COMMAND__INIT;

        if (m->requests[i]->kind_case != COORD__V1__REQUEST__KIND_WRITE)
            continue;
        CHECK(command_of_write(&command, m->requests[i]->write));
        command.session = session;
        command.seq = m->requests[i]->seq;
        command.lowest = m->lowest;
        command.principal = d->principal;
        clock.clock_ms = c->judge.time_ms;
        if (command.op_case == COORD__V1__COMMAND__OP_KEEP)
            command.keep->clock = &clock;
        if (command.op_case == COORD__V1__COMMAND__OP_ACQUIRE) {
            if (c->judge.level == 0 &&
                (command.acquire->transient || command.acquire->permits != 0))
                continue;
            stamp_acquire(c, m->requests[i]->write, &command);
        } else if (c->judge.level >= LEVEL_HOLDERS) {
            command.level = c->judge.level;
        }
        command.pins = c->judge.level >= LEVEL_0_5;
        if (!is_short(d) || command_allowed_when_full(&command))
            model_apply(&c->sim.model, &command);
    }
}

static bool has_seen(const struct decided *d, const struct judged_link *latest)
{
    struct bft_hash hash;
    uint32_t members = 0;

    input_hash(d->key_set, d->body.inputs[d->index], &hash);
    for (uint32_t i = 0; i < d->body.receipts_count; i++) {
        const struct receipt *w = &d->body.receipts[i];

        if (receipt_names(w, &hash) && input_link_id(w->applied + 1, 0) > latest->id)
            members |= 1u << w->member;
    }
    return bft_count(members) >= 3;
}

/* The last that had it, or 0. */
static uint64_t session_of_nonce(struct cell *c, const uint8_t *nonce)
{
    uint64_t session = c->sim.model.sessions_count;

    while (session > 0 && memcmp(link_of(c, session)->nonce, nonce, STATE_NONCE_BYTES) != 0)
        session--;
    return session;
}

static bool begin_link(struct cell *c, struct decided *d, const Coord__V1__SessionRequest *m)
{
    bool opens = d->in.kind == INPUT_OPEN;
    uint64_t session = opens ? session_of_nonce(c, d->in.nonce) : d->in.session;
    struct judged_link *l;

    if (!has_seen(d, link_of(c, session)))
        return false;
    if (opens && !is_alive(c, session)) {
        Coord__V1__Command command = COORD__V1__COMMAND__INIT;
        Coord__V1__OpenSession open = COORD__V1__OPEN_SESSION__INIT;

        open.nonce = m->open->nonce;
        command.op_case = COORD__V1__COMMAND__OP_OPEN_SESSION;
        command.open_session = &open;
        command.principal = d->principal;
        model_apply(&c->sim.model, &command);
        session = c->sim.model.sessions_count;
        memcpy(link_of(c, session)->nonce, d->in.nonce, STATE_NONCE_BYTES);
    }
    if (!is_alive(c, session))
        return true;
    c->tallies[CELL_LINKS]++;
    l = link_of(c, session);
    l->id = input_link_id(c->sim.truth.prefix, d->index);
    l->number = 0;
    memcpy(l->tag, d->in.tag, sizeof l->tag);
    if (!is_held(&c->sim.model, session))
        l->renewal = l->id;
    apply_writes(c, d, session, m);
    return true;
}

static bool apply_client(struct cell *c, struct decided *d)
{
    const Coord__V1__SessionRequest *m;
    struct judged_link *l;

    arena_reset(&c->scratch);
    m = unpack_message(&c->scratch, &coord__v1__session_request__descriptor, d->in.request);
    CHECK(m != NULL);
    memset(d->principal, 0, sizeof d->principal);
    memcpy(d->principal, d->in.principal.data, d->in.principal.length);
    if (d->in.kind != INPUT_MESSAGE)
        return begin_link(c, d, m);
    if (!is_alive(c, d->in.session))
        return false;
    l = link_of(c, d->in.session);
    if (l->id != d->in.link || l->number + 1 != d->in.number)
        return false;
    l->number++;
    apply_writes(c, d, d->in.session, m);
    return true;
}

/* Long after the faults, one liar must not cost a client its session. */
static void check_expiry(struct cell *c, uint64_t session)
{
    struct sim *s = &c->sim;

    if (s->phase != PHASE_HEALED || s->now_ns < s->healed_ns + ms_to_ns(SETTLED_MS) ||
        is_held(&s->model, session))
        return;
    for (uint32_t i = 0; i < s->swarm.clients; i++)
        if (s->clients[i].id == session && !s->clients[i].adopted)
            journal_fail(&s->journal, VERDICT_LIVENESS,
                         "session %" PRIu64 " of client %u expires in a healed cell", session, i);
}

static bool apply_over(struct cell *c, const struct input *in)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__ExpireSession lease = COORD__V1__EXPIRE_SESSION__INIT;
    Coord__V1__ExpireKept kept = COORD__V1__EXPIRE_KEPT__INIT;
    Coord__V1__ExpireRevoked revoked = COORD__V1__EXPIRE_REVOKED__INIT;
    Coord__V1__EndLockDelay delay = COORD__V1__END_LOCK_DELAY__INIT;
    char path[LIMIT_PATH_BYTES + 1] = "";

    lease.session = kept.session = in->session;
    if (in->kind == INPUT_LEASE_OVER) {
        if (!is_alive(c, in->session) || link_of(c, in->session)->renewal != in->renewal)
            return false;
        check_expiry(c, in->session);
        command.op_case = COORD__V1__COMMAND__OP_EXPIRE_SESSION;
        command.expire_session = &lease;
    } else if (in->kind == INPUT_KEPT_OVER) {
        kept.ends_ms = in->ends_ms;
        command.op_case = COORD__V1__COMMAND__OP_EXPIRE_KEPT;
        command.expire_kept = &kept;
    } else if (in->kind == INPUT_REVOKED_OVER) {
        revoked.session = in->session;
        revoked.handle = in->handle;
        revoked.generation = in->generation;
        command.op_case = COORD__V1__COMMAND__OP_EXPIRE_REVOKED;
        command.expire_revoked = &revoked;
    } else {
        delay.path = memcpy(path, in->path.data, in->path.length);
        delay.instance = in->instance;
        delay.generation = in->generation;
        command.op_case = COORD__V1__COMMAND__OP_END_LOCK_DELAY;
        command.end_lock_delay = &delay;
    }
    command.level = c->judge.level;
    model_apply(&c->sim.model, &command);
    return true;
}

static bool raise_level(struct cell *c, uint32_t level)
{
    if (level <= c->judge.level)
        return false;
    c->judge.level = level;
    c->tallies[CELL_RISES]++;
    return true;
}

static void decide(struct cell *c, const struct bft_key_set *key_set, const struct bft_block *block)
{
    struct judge *j = &c->judge;
    struct decided d = {.key_set = key_set};
    uint64_t slot = ++c->sim.truth.prefix;

    c->sim.truth.open = true;
    c->tallies[CELL_BLOCKS]++;
    j->slots = check_realloc(j->slots, (slot / 256 + 1) * 256 * sizeof *j->slots);
    j->slots[slot] = (struct judged_slot){.block = block->ref.block};
    j->time_ms = block->time_ms > j->time_ms ? block->time_ms : j->time_ms;
    CHECK(body_decode(blob_slice(block->body), &d.body));
    if (d.body.inputs_count > 0)
        liar_remember(c, &c->gang.decided, blob_slice(block->body));
    for (; d.index < d.body.inputs_count; d.index++) {
        bool counts;

        CHECK(input_decode(d.body.inputs[d.index], &d.in));
        if (d.in.kind == INPUT_REPLACE)
            counts = replacing_judge(c, &d.in, block->ref.view);
        else if (d.in.kind == INPUT_LEVEL)
            counts = raise_level(c, d.in.level);
        else
            counts = d.in.kind <= INPUT_MESSAGE ? apply_client(c, &d) : apply_over(c, &d.in);
        c->tallies[CELL_SKIPPED] += !counts;
        journal_trace(&c->sim.journal,
                      "slot %" PRIu64 " of view %" PRIu64 ": input of kind %d, session %" PRIu64
                      ", number %" PRIu64 "%s; revision %" PRIu64,
                      slot, block->ref.view, (int)d.in.kind, d.in.session, d.in.number,
                      counts ? "" : ", skipped", c->sim.model.revision);
    }
    body_release(&d.body);
}

void judge_write(struct server *n, const struct disk_job *job)
{
    struct cell *c = cell_of(n->sim);
    struct bft_message m;

    for (uint32_t i = 0; i < job->entries_count && !is_liar(c, n->index); i++) {
        const struct bft_block *block = &m.fetched.blocks[0];
        uint64_t slot = job->entries[i].slot;
        const struct bft_key_set *key_set = replacing_key_set_of(c, slot);

        if (key_set == NULL) {
            journal_fail(&c->sim.journal, VERDICT_SAFETY,
                         "member %u logs slot %" PRIu64 " behind the end of its term", n->id, slot);
            return;
        }
        CHECK(bft_decode(key_set, &c->scratch, blob_slice(job->entries[i].value), &m));
        CHECK(slot == block->ref.slot && slot <= c->sim.truth.prefix + 1);
        if (slot > c->sim.truth.prefix)
            decide(c, key_set, block);
        else if (!bft_same_hash(&c->judge.slots[slot].block, &block->ref.block))
            journal_fail(&c->sim.journal, VERDICT_SAFETY,
                         "honest members have different blocks in slot %" PRIu64, slot);
        bft_message_release(&m);
    }
}

void judge_release(struct judge *j)
{
    free(j->links);
    free(j->slots);
}
