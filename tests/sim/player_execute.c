/* player_execute.c - calls without a session, as any gRPC client can make them:
 * one request, one answer, at most once. */
#include <inttypes.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/sim/check_access.h"
#include "tests/sim/check_read.h"
#include "tests/sim/paths.h"
#include "tests/sim/player.h"
#include "tests/sim/player_internal.h"
#include "tests/sim/recorder.h"
#include "tests/sim/scratch.h"
#include "tests/sim/sim.h"

enum { EXECUTE_REQUEST_BYTES_MAX = 512, QUOTA_ONE_IN = 8 /* runs */ };

static struct call *new_execute(struct client *c, enum op op, uint32_t path)
{
    struct player *p = &c->player;
    if (p->executes_count == p->executes_capacity) {
        p->executes_capacity = p->executes_capacity == 0 ? 8 : 2 * p->executes_capacity;
        p->executes = check_realloc(p->executes, p->executes_capacity * sizeof(p->executes[0]));
    }
    struct call *call = &p->executes[p->executes_count++];
    *call = (struct call){
        .token = p->next_token++, .op = op, .path = path, .floor = c->sim->acknowledged_revision};
    c->sim->journal.counts[COUNT_CALLS]++;
    return call;
}

static void send_execute(struct client *c, struct call *call, const Coord__V1__ExecuteRequest *r)
{
    struct sim *s = c->sim;
    uint8_t bytes[EXECUTE_REQUEST_BYTES_MAX];
    CHECK(coord__v1__execute_request__get_packed_size(r) <= sizeof(bytes));
    size_t length = coord__v1__execute_request__pack(r, bytes);
    uint32_t server = c->player.guess_leader;
    if (server >= s->servers_count || call->stale || prng_chance(&s->work_random, 1, 10))
        server = server_draw_member(s, &s->work_random)->index;
    call->server = server;
    journal_trace(&s->journal, "c%" PRIu32 " #%" PRIu64 " %s %s without a session, to %" PRIu32,
                  c->index, call->token, op_text(call->op), path_text(call->path), server + 1);
    call->channel = channel_open(s, c->host->index, server, REPLICA_STREAM_EXECUTE, c->index);
    if (r->request_case == COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE)
        record_write(c, call, r->write);
    else if (r->request_case == COORD__V1__EXECUTE_REQUEST__REQUEST_READ)
        record_read(c, call, r->read);
    channel_send_to_server(s, call->channel, slice_of(bytes, length));
}

/* Clients of one principal share these limits. Every other such run limits only the rate. */
static void set_quota(struct client *c)
{
    static const struct {
        Coord__V1__QuotaLimit__Kind kind;
        uint64_t values[4];
    } kinds[] = {{COORD__V1__QUOTA_LIMIT__KIND__RATE, {30, 100, 300, UINT64_MAX}},
                 {COORD__V1__QUOTA_LIMIT__KIND__WAITS, {0, 1, 2, UINT64_MAX}},
                 {COORD__V1__QUOTA_LIMIT__KIND__MEMORY, {2000, 5000, 20000, UINT64_MAX}}};
    struct prng *random = &c->sim->work_random;
    size_t kind = c->sim->seed / QUOTA_ONE_IN % 2 == 0 ? 0 : prng_below(random, 3);
    Coord__V1__ExecuteRequest r = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    Coord__V1__QuotaLimit limit = COORD__V1__QUOTA_LIMIT__INIT, *limits = &limit;
    limit.kind = kinds[kind].kind;
    limit.limit = kinds[kind].values[prng_below(random, 4)];
    quota.who = (char *)"anyone";
    quota.limits = &limits;
    quota.n_limits = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_QUOTA;
    write.set_quota = &quota;
    r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    r.write = &write;
    send_execute(c, new_execute(c, OP_WATCH, 0), &r); /* nothing to compare */
}

void player_change_history(struct client *c, uint32_t path)
{
    static const uint64_t budgets[] = {0, 1000, 3000, 3000, 10000, 10000, 30000, 30000, 100000};
    struct prng *random = &c->sim->work_random;
    Coord__V1__ExecuteRequest r = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__SetHistory limits = COORD__V1__SET_HISTORY__INIT;
    Coord__V1__Forget forget = COORD__V1__FORGET__INIT;
    if (prng_chance(random, 1, 3)) {
        forget.subtree = prng_chance(random, 1, 3);
        forget.path = (char *)(forget.subtree ? "/dir" : path_text(path));
        write.op_case = COORD__V1__WRITE__OP_FORGET;
        write.forget = &forget;
    } else {
        limits.new_bytes_case = COORD__V1__SET_HISTORY__NEW_BYTES_BYTES;
        limits.bytes = budgets[prng_below(random, sizeof(budgets) / sizeof(budgets[0]))];
        if (prng_chance(random, 1, 2)) {
            limits.new_days_case = COORD__V1__SET_HISTORY__NEW_DAYS_DAYS;
            limits.days = prng_below(random, 10);
        }
        write.op_case = COORD__V1__WRITE__OP_SET_HISTORY;
        write.set_history = &limits;
    }
    r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    r.write = &write;
    send_execute(c, new_execute(c, OP_WATCH, 0), &r); /* check_past.c sees what it did */
}

/* Sets or removes an access list. The list of /final comes before that of the root, and lets every
 * client make its last write. */
static void set_list(struct client *c)
{
    static const char *const paths[] = {"/",      "/",   "/dir", "/dir/sub", "/dir/d3",
                                        "/dir/s", "/d0", "/l0",  "/locks"};
    struct prng *random = &c->sim->work_random;
    Coord__V1__ExecuteRequest r = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__AclEntry entries[MODEL_PATTERNS], *pointers[MODEL_PATTERNS];
    const char *path = paths[prng_below(random, sizeof(paths) / sizeof(paths[0]))];
    bool final = path[1] == '\0' && !model_has_list(&c->sim->model, "/final");
    bool removes = prng_chance(random, 1, 4);
    for (uint32_t i = 0; i < MODEL_PATTERNS; i++) {
        coord__v1__acl_entry__init(&entries[i]);
        entries[i].who = (char *)model_patterns[i];
        entries[i].right = final ? RIGHT_WRITE : (uint32_t)prng_below(random, RIGHT_ADMIN + 1);
        if (final || (!removes && prng_chance(random, 1, 2)))
            pointers[list.n_entries++] = &entries[i];
    }
    if (c->sim->variant != NULL && path[1] == '\0' && list.n_entries == 0)
        pointers[list.n_entries++] = &entries[0]; /* a Byzantine cell keeps the list of the root */
    list.path = (char *)(final ? "/final" : path);
    list.entries = pointers;
    write.op_case = COORD__V1__WRITE__OP_SET_ACL;
    write.set_acl = &list;
    if (c->sim->variant != NULL) {
        player_set_list(c, &write);
        return;
    }
    r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    r.write = &write;
    struct call *call = new_execute(c, OP_WATCH, 0); /* later revisions show what it did */
    send_execute(c, call, &r);
    if (prng_chance(random, 2, 3)) {
        channel_find(c->sim, call->channel)->principal = MODEL_OPERATOR;
        record_principal(c, call, MODEL_OPERATOR);
    }
}

void player_execute(struct client *c)
{
    struct sim *s = c->sim;
    Coord__V1__ExecuteRequest r = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    Coord__V1__GetStatus status = COORD__V1__GET_STATUS__INIT;
    Coord__V1__Confirmation confirmation;
    Coord__V1__Put put = COORD__V1__PUT__INIT;
    uint8_t content[8];
    uint32_t path = PATHS_DATA + (uint32_t)prng_below(&s->work_random, s->swarm.data_paths);
    struct call *call;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;
    Coord__V1__KillSession kill = COORD__V1__KILL_SESSION__INIT;
    struct transaction_parts parts;
    if (s->swarm.set_list_ppm != 0 &&
        prng_chance(&s->work_random, s->swarm.set_list_ppm, 1000000)) {
        set_list(c);
        return;
    }
    switch (prng_below(&s->work_random, 9)) {
    case 0:
    case 2:
        call = new_execute(c, OP_PUT, path);
        call->content = s->next_content++;
        for (int i = 0; i < 8; i++)
            content[i] = (uint8_t)(call->content >> (8 * i));
        put.path = (char *)path_text(path);
        put.content = (ProtobufCBinaryData){sizeof(content), content};
        put.create = put.parents = true;
        write.op_case = COORD__V1__WRITE__OP_PUT;
        write.put = &put;
        r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
        r.write = &write;
        break;
    case 1:
        if (s->seed % QUOTA_ONE_IN == 5) {
            set_quota(c);
            return;
        }
        call = new_execute(c, OP_WATCH, path); /* of itself: nothing to compare */
        read.op_case = COORD__V1__READ__OP_STATUS;
        read.status = &status;
        r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
        r.read = &read;
        break;
    case 3:
        call = new_execute(c, OP_TRANSACTION, 0);
        player_make_transaction(c, call, false, &parts);
        write.op_case = COORD__V1__WRITE__OP_TRANSACTION;
        write.transaction = &parts.transaction;
        r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
        r.write = &write;
        break;
    case 4:
        if (s->swarm.weight_force == 0)
            return;
        path = PATHS_LOCK + (uint32_t)prng_below(&s->work_random, s->swarm.lock_paths);
        call = new_execute(c, OP_FORCE, path);
        force.path = (char *)path_text(path);
        write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
        write.force_unlock = &force;
        r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
        r.write = &write;
        break;
    case 5:
        kill.session = s->clients[prng_below(&s->work_random, s->swarm.clients)].id;
        if (s->swarm.weight_kill == 0 || kill.session == 0 || prng_chance(&s->work_random, 3, 4))
            return;
        call = new_execute(c, OP_KILL, 0);
        write.op_case = COORD__V1__WRITE__OP_KILL_SESSION;
        write.kill_session = &kill;
        r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
        r.write = &write;
        break;
    default:
        call = new_execute(c, OP_GET, path);
        read.freshness = player_freshness(s, call);
        get.path = (char *)path_text(path);
        read.op_case = COORD__V1__READ__OP_GET;
        read.get = &get;
        player_span_ask(c, call, &read, &confirmation);
        r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
        r.read = &read;
        break;
    }
    send_execute(c, call, &r);
}

void player_step_down(struct client *c)
{
    struct sim *s = c->sim;
    Coord__V1__ExecuteRequest r = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__StepDown m = COORD__V1__STEP_DOWN__INIT;
    struct call *call = new_execute(c, OP_STEP_DOWN, 0);
    m.to = (uint32_t)prng_below(&s->work_random, s->servers_count + 1);
    r.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_STEP_DOWN;
    r.step_down = &m;
    send_execute(c, call, &r);
}

static void answered(struct client *c, const struct call *call, const Coord__V1__Answer *a)
{
    struct sim *s = c->sim;
    enum err status = (enum err)a->status;
    journal_mix(&s->journal, 256 + (uint64_t)a->status, a->revision);
    journal_trace(&s->journal, "c%" PRIu32 " #%" PRIu64 " %s: %s, revision %" PRIu64, c->index,
                  call->token, op_text(call->op), err_name(status), a->revision);
    if (status == ERR_NOT_LEADER) {
        s->journal.counts[COUNT_REDIRECTS]++;
        c->player.guess_leader = server_at(s, server_parse_port(a->message));
    } else if (status == ERR_OK && call->op == OP_STEP_DOWN) {
        s->journal.counts[COUNT_STEP_DOWNS]++;
        c->player.guess_leader = UINT32_MAX;
    } else if (status == ERR_OK && call->op != OP_WATCH && !call->stale) {
        c->player.guess_leader = call->server;
    }
    record_answer(c, call, status, false, a);
    player_span_note(c, call, a);
    bool unknown = status == ERR_MAYBE_APPLIED || status == ERR_INTERNAL;
    if (status != ERR_OK && !unknown)
        player_never_of(&c->player, call);
    if (a->revision > 0 && call->op != OP_WATCH && call->op != OP_STEP_DOWN)
        check_answer(s, c->index, call, status, a);
}

void player_execute_input(struct client *c, const struct host_input *input)
{
    struct player *p = &c->player;
    uint32_t at = 0;
    while (at < p->executes_count && p->executes[at].channel != input->channel)
        at++;
    if (input->kind == HOST_CHANNEL_UP || at == p->executes_count)
        return;
    struct call call = p->executes[at];
    p->executes[at] = p->executes[--p->executes_count];
    if (input->kind == HOST_CHANNEL_DOWN) {
        c->sim->journal.counts[COUNT_CALLS_OF_UNKNOWN_OUTCOME] +=
            call.content != 0 || call.changes != 0;
        p->guess_leader = UINT32_MAX;
        return;
    }
    struct scratch scratch;
    scratch_init(&scratch);
    const Coord__V1__Answer *a = coord__v1__answer__unpack(
        scratch_allocator(&scratch), input->bytes->length, input->bytes->data);
    if (a == NULL)
        journal_fail(&c->sim->journal, VERDICT_SAFETY, "an Answer that nobody can read");
    else
        answered(c, &call, a);
    scratch_release(&scratch);
}
