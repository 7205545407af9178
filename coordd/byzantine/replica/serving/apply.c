/* apply.c - a decided block becomes commands of the state machine.
 *
 * Each command is applied and delivered alone, so that the reads, watches and writes of a message
 * take effect in its order. Nothing that changes the state depends on which links this server has,
 * or on whether it serves yet.
 *
 * Each input, request, event and answer is a unit of a block's work, and a read is READ_WORK. That
 * count decides which inputs are skipped, so a change of it needs a feature level. */
#include "coordd/byzantine/replica/inner.h"
#include "coordd/service/wire.h"
#include "coordd/state/epoch.h"
#include "coordd/state/scan.h"
#include "libcoord/base/check.h"
#include "libcoord/base/narrow.h"
#include "libcoord/base/unpack.h"

enum {
    BATCH_TIME_MS = 1, /* field numbers of coord.v1.Batch */
    BATCH_COMMANDS = 2,
    BATCH_SHORT_OF_SPACE = 4,
    WHY_BYTES_MAX = 200,
    /* A read's work is fixed, because a server that lacks the link does not know its result. */
    READ_WORK = 16,
};

static const char *const shortages[] = {
    [SHORTAGE_NONE] = NULL,
    [SHORTAGE_DISK] = "the disks of the cell are full; deletes, unlocks and session requests are "
                      "still accepted",
    [SHORTAGE_MEMORY] = "the state has reached the limit (state_mib, by default set from each "
                        "server's memory); deletes and unlocks are still accepted",
};

static void *unpack(struct arena *arena, const ProtobufCMessageDescriptor *type, struct slice bytes)
{
    const char *field;

    return scan_strings(type, bytes, &field) == ERR_OK ? unpack_message(arena, type, bytes) : NULL;
}

void *apply_unpack(struct bft_replica *r, const ProtobufCMessageDescriptor *type,
                   struct slice bytes)
{
    return unpack(&r->arena, type, bytes);
}

/* ---- commands ---- */

/* Applies one command, and leaves its results in r->said. */
static void run_under(struct bft_replica *r, const Coord__V1__Command *command,
                      enum shortage shortage)
{
    Coord__V1__Command copy = *command;
    struct buffer *batch = &r->blocks.command;
    struct narrow narrow;
    size_t length;

    narrow_message(&narrow, &copy.base, copy.op_case);
    length = protobuf_c_message_get_packed_size(&copy.base);
    buffer_clear(batch);
    if (shortage == SHORTAGE_DISK)
        wire_put_varint(batch, BATCH_SHORT_OF_SPACE, 1);
    wire_put_header(batch, BATCH_COMMANDS, length);
    protobuf_c_message_pack(&copy.base, buffer_extend(batch, length));
    state_apply(r->state, buffer_slice(batch), &r->said);
    r->applying.work += r->said.events_count + r->said.answers_count;
    for (uint32_t i = 0; i < r->said.sessions_count; i++) {
        const struct state_session_note *note = &r->said.sessions[i];

        if (note->change == STATE_SESSION_ENDED || note->change == STATE_SESSION_EXPIRED)
            state_link_end(r->state, note->session);
    }
    if (is_serving(r)) /* the service sees each command as a slot */
        link_applied(&r->service, &r->applying.links, ++r->commands_count, &r->said);
}

static void run(struct bft_replica *r, const Coord__V1__Command *command)
{
    run_under(r, command, SHORTAGE_NONE);
}

/* Each member runs it by itself, so that no leader can order a request ahead of it. */
static void begin_cell(struct bft_replica *r)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__BeginCell begin = COORD__V1__BEGIN_CELL__INIT;

    begin.wait_ms = r->config.first_wait_ms;
    command.op_case = COORD__V1__COMMAND__OP_BEGIN_CELL;
    command.begin_cell = &begin;
    run(r, &command);
}

void apply_time(struct bft_replica *r, uint64_t time_ms)
{
    buffer_clear(&r->scratch);
    wire_put_varint(&r->scratch, BATCH_TIME_MS, time_ms);
    if (time_ms > state_time_ms(r->state))
        state_apply(r->state, buffer_slice(&r->scratch), &r->said);
}

static void run_over(struct bft_replica *r, const struct input *in)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__ExpireSession lease = COORD__V1__EXPIRE_SESSION__INIT;
    Coord__V1__ExpireKept kept = COORD__V1__EXPIRE_KEPT__INIT;
    Coord__V1__ExpireRevoked revoked = COORD__V1__EXPIRE_REVOKED__INIT;
    Coord__V1__EndLockDelay delay = COORD__V1__END_LOCK_DELAY__INIT;
    char path[LIMIT_PATH_BYTES + 1] = "";

    if (in->kind == INPUT_LEASE_OVER) {
        lease.session = in->session;
        command.op_case = COORD__V1__COMMAND__OP_EXPIRE_SESSION;
        command.expire_session = &lease;
    } else if (in->kind == INPUT_KEPT_OVER) {
        kept.session = in->session;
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
    upgrade_adopt(r);
    link_stamp(&r->service, &command);
    run(r, &command);
}

/* ---- requests ---- */

static void run_write(struct bft_replica *r, struct client_input *m, const Coord__V1__Request *q)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__KeepClock clock = COORD__V1__KEEP_CLOCK__INIT;

    command.session = m->session;
    command.principal = m->principal;
    if (!link_write(&r->service, m->stream, m->request, q, shortages[m->shortage], &command))
        return;
    if (command.op_case == COORD__V1__COMMAND__OP_KEEP) {
        clock.clock_ms = clock.wall_ms = state_time_ms(r->state);
        command.keep->clock = &clock;
    }
    run_under(r, &command, m->shortage);
}

static void run_request(struct bft_replica *r, struct client_input *m, const Coord__V1__Request *q)
{
    r->applying.work += q->kind_case == COORD__V1__REQUEST__KIND_READ ? READ_WORK : 1;
    if (q->kind_case == COORD__V1__REQUEST__KIND_WRITE)
        run_write(r, m, q);
    else
        link_look(&r->service, m->stream, q);
}

static void run_message(struct bft_replica *r, struct client_input *m, const struct input *in)
{
    state_link_advance(r->state, in->session);
    reports_confirm(r, in->link, in->number);
    if (m->request == NULL)
        link_fail(&r->service, m->stream, "malformed SessionRequest");
    else if (m->request->begin_case != COORD__V1__SESSION_REQUEST__BEGIN__NOT_SET)
        link_fail(&r->service, m->stream, "begin: only the first message may open or attach");
    else
        m->session = in->session;
}

/* ---- beginning a link; each function returns the session, or refuses and returns 0 ---- */

static uint64_t refuse(struct bft_replica *r, const struct client_input *m, enum err e,
                       const char *why)
{
    link_refuse(&r->service, m->stream, e, why);
    return 0;
}

static uint64_t if_own(struct bft_replica *r, const struct client_input *m, uint64_t session)
{
    if (strcmp(state_session_principal(r->state, session), m->principal) == 0)
        return session;
    return refuse(r, m, ERR_PERMISSION,
                  "in a Byzantine cell, only the user who opened a session can attach it");
}

static uint64_t open_session(struct bft_replica *r, struct client_input *m)
{
    const Coord__V1__Open *open = m->request->open;
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__OpenSession asked = COORD__V1__OPEN_SESSION__INIT;
    char why[WHY_BYTES_MAX] = "";
    const Coord__V1__Answer *answer;
    enum err e;

    asked.nonce = asked.secret = open->nonce;
    asked.ttl_ms = open->ttl_ms;
    asked.host = open->host;
    asked.pid = open->pid;
    command.op_case = COORD__V1__COMMAND__OP_OPEN_SESSION;
    command.open_session = &asked;
    command.principal = m->principal;
    command.level = LEVEL_BOUNDS;
    if ((e = state_check_command(&command, why, sizeof why)) != ERR_OK)
        return refuse(r, m, e, why);
    if (m->request->n_requests > 0)
        return refuse(r, m, ERR_INVALID, "requests: the session is not open yet");
    if (state_epoch_wait(r->state) != 0) /* it was taken before the first block */
        return refuse(r, m, ERR_UNAVAILABLE, EPOCH_WAITS " for the leases of an earlier cell");
    run(r, &command);
    CHECK(r->said.answers_count == 1);
    answer = unpack_message(&r->blocks.arena, &coord__v1__answer__descriptor,
                            r->said.answers[0].encoded);
    CHECK(answer != NULL);
    if (answer->status != COORD__V1__STATUS__OK)
        return refuse(r, m, (enum err)answer->status, answer->message);
    return if_own(r, m, answer->opened->session);
}

static uint64_t find_session(struct bft_replica *r, const struct client_input *m, uint64_t session,
                             struct slice secret)
{
    if (state_predates_epoch(r->state, session))
        return refuse(r, m, ERR_EXPIRED,
                      "attach: the session is from an earlier epoch; the cell has been restored");
    if (session == state_epoch_wait(r->state) ||
        !state_session_authentic(r->state, session, secret))
        return refuse(r, m, ERR_EXPIRED, "attach: no such session, or wrong secret");
    return if_own(r, m, session);
}

static void begin_link(struct bft_replica *r, struct client_input *m, const struct input *in,
                       uint64_t id)
{
    const Coord__V1__SessionRequest *q = m->request;
    bool opens = in->kind == INPUT_OPEN;
    struct slice secret;
    uint64_t session;

    if (q == NULL || q->begin_case != (opens ? COORD__V1__SESSION_REQUEST__BEGIN_OPEN
                                             : COORD__V1__SESSION_REQUEST__BEGIN_ATTACH)) {
        link_fail(&r->service, m->stream, "malformed SessionRequest");
        return;
    }
    secret = opens ? slice_of(q->open->nonce.data, q->open->nonce.len)
                   : slice_of(q->attach->secret.data, q->attach->secret.len);
    session = opens ? open_session(r, m) : find_session(r, m, in->session, secret);
    if (session == 0)
        return;
    state_link_begin(r->state, session, id, in->tag);
    reports_set_session(r, id, session);
    link_attach(&r->service, m->stream, session, secret);
    m->session = session;
}

/* ---- inputs ---- */

static uint32_t count_receipts(const struct body *b, const struct bft_hash *input,
                               uint64_t applied_min)
{
    uint32_t members = 0;

    for (uint32_t i = 0; i < b->receipts_count; i++)
        if (b->receipts[i].applied >= applied_min && receipt_names(&b->receipts[i], input))
            members |= 1u << b->receipts[i].member;
    return bft_count(members);
}

static void run_client(struct bft_replica *r, const struct input *in, const struct bft_hash *hash,
                       uint32_t index, enum shortage shortage)
{
    uint64_t id = in->kind == INPUT_MESSAGE ? in->link : input_link_id(r->applying.slot, index);
    struct client_input *m = &r->applying.message;

    *m = (struct client_input){.stream = LINK_STREAM | id, .shortage = shortage};
    if (in->principal.length > 0)
        memcpy(m->principal, in->principal.data, in->principal.length);
    upgrade_adopt(r);
    arena_reset(&r->blocks.arena);
    m->request = unpack(&r->blocks.arena, &coord__v1__session_request__descriptor, in->request);
    if (in->kind == INPUT_MESSAGE) {
        run_message(r, m, in);
        return;
    }
    if (is_serving(r) && reports_begin(r, hash, id))
        link_open(&r->service, m->stream, m->principal);
    begin_link(r, m, in, id);
}

/* Applies an input. Returns false if it is skipped, and may be proposed again. The checks are
 * needed because a lying leader may repeat inputs, or change their order. */
static bool run_input(struct bft_replica *r, const struct body *b, uint32_t index,
                      const struct bft_hash *hash)
{
    struct input_turn turn;
    struct input in;

    if (r->applying.work++ >= BLOCK_WORK_MAX || !input_decode(b->inputs[index], &in))
        return false;
    turn = input_turn_of(r->state, r->applying.slot, &in);
    if (in.number != turn.next ||
        (turn.applied_min > 0 && count_receipts(b, hash, turn.applied_min) < INPUT_RECEIPTS_MIN))
        return false;
    if (in.kind <= INPUT_MESSAGE)
        run_client(r, &in, hash, index, body_shortage(b, hash));
    else if (in.kind == INPUT_LEVEL)
        state_set_level(r->state, in.level);
    else if (in.kind != INPUT_REPLACE) /* a REPLACE takes effect after its block */
        run_over(r, &in);
    return true;
}

bool apply_next(struct bft_replica *r)
{
    struct applying *a = &r->applying;
    struct client_input *m = &a->message;
    struct bft_hash hash;
    bool skipped;

    if (r->config.begins_cell && state_may_begin_cell(r->state)) {
        begin_cell(r);
        return true;
    }
    if (m->session != 0 && m->next < m->request->n_requests) {
        run_request(r, m, m->request->requests[m->next++]);
    } else if (m->session != 0) {
        link_settle(&r->service, m->stream);
        m->session = 0;
    } else if (a->next < a->body.inputs_count) {
        input_hash(&r->signing, a->body.inputs[a->next], &hash);
        skipped = !run_input(r, &a->body, a->next++, &hash);
        if (r->inputs != NULL)
            inputs_applied(r->inputs, &hash, skipped);
    } else {
        return false;
    }
    return true;
}

bool apply_entry(struct bft_replica *r, const struct log_entry *entry)
{
    struct bft_message m;
    bool good;

    if (entry->slot != r->applied + 1 ||
        !bft_decode(&r->signing, &r->arena, blob_slice(entry->value), &m))
        return false;
    good = m.kind == BFT_MESSAGE_FETCHED && m.fetched.blocks_count == 1 &&
           m.fetched.blocks[0].ref.slot == entry->slot;
    if (good)
        blocks_add(r, entry->slot, m.fetched.blocks[0].time_ms, m.fetched.blocks[0].body);
    bft_message_release(&m);
    return good;
}
