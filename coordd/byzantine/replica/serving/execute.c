/* execute.c - requests without a session. Each server answers on its own, so a Byzantine cell
 * refuses those whose answer would need agreement. */
#include "coordd/byzantine/replica/inner.h"

static void refuse(struct bft_replica *r, const struct caller *c, const char *why)
{
    link_execute_refuse(&r->service, c->stream, ERR_UNSUPPORTED, why);
}

static void read_stale(struct bft_replica *r, const struct caller *c, Coord__V1__Read *read)
{
    bool of_status = read->op_case == COORD__V1__READ__OP_STATUS;

    if (!of_status && read->freshness != COORD__V1__FRESHNESS__STALE)
        refuse(r, c, "a Byzantine cell answers only stale reads without a session");
    else if (!of_status && !is_serving(r))
        link_execute_refuse(&r->service, c->stream, ERR_UNAVAILABLE, "this server has no state");
    else
        link_execute_read(&r->service, c->stream, read);
}

/* Asks for the next view, unless `to` already leads. So a request that arrives after `to` has taken
 * over is harmless. */
static void step_down(struct bft_replica *r, const struct caller *c, uint32_t to)
{
    uint64_t view = bft_status(r->bft).view;
    bool is_done = to == bft_leader_of(view) + 1;

    if (to != 0 && !is_done && to != bft_leader_of(view + 1) + 1) {
        link_execute_refuse(&r->service, c->stream, ERR_INVALID,
                            "to: the members of a Byzantine cell lead in the order of their ids");
    } else if (!link_execute_denies_step_down(&r->service, c->stream, to)) {
        if (!is_done)
            agreement_step(r, (struct bft_event){.kind = BFT_EVENT_STEP_DOWN});
        link_execute_status(&r->service, c->stream);
    }
}

/* Answers with the root of a slot, which is its hash followed by the size of the records (8 bytes,
 * little-endian). */
static void give_root(struct bft_replica *r, const struct caller *c, uint64_t slot)
{
    const struct lthash_digest *known = roots_at(r, slot != 0 ? slot : r->applied);
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__Root root = COORD__V1__ROOT__INIT;

    if (known == NULL) {
        link_execute_refuse(&r->service, c->stream,
                            slot > r->applied ? ERR_UNAVAILABLE : ERR_NO_NODE,
                            "slot: this server does not know its root");
        return;
    }
    buffer_clear(&r->scratch);
    buffer_put(&r->scratch, known->hash, sizeof known->hash);
    buffer_put_u64(&r->scratch, known->bytes);
    root.slot = slot != 0 ? slot : r->applied;
    root.root = bft_binary(r->scratch.data, r->scratch.length);
    answer.body_case = COORD__V1__ANSWER__BODY_ROOT;
    answer.root = &root;
    link_execute_answer(&r->service, c->stream, &answer);
}

static void give_evidence(struct bft_replica *r, const struct caller *c, uint32_t member)
{
    const struct blob *evidence = bft_evidence_against(r->bft, member - 1);
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__Lie lie = COORD__V1__LIE__INIT;

    if (evidence == NULL) {
        link_execute_refuse(&r->service, c->stream, ERR_NO_NODE,
                            "member: this server has no proof against it");
        return;
    }
    lie.member = member;
    lie.term = r->key_set.number;
    lie.evidence = bft_binary(evidence->data, evidence->length);
    lie.genesis = bft_binary(&r->signing.genesis.block, BFT_HASH_BYTES);
    lie.key = bft_binary(&r->key_set.keys[member - 1], BFT_KEY_BYTES);
    answer.body_case = COORD__V1__ANSWER__BODY_LIE;
    answer.lie = &lie;
    link_execute_answer(&r->service, c->stream, &answer);
}

static void dispatch(struct bft_replica *r, const struct caller *c, Coord__V1__ExecuteRequest *m)
{
    switch (m->request_case) {
    case COORD__V1__EXECUTE_REQUEST__REQUEST_READ:
        read_stale(r, c, m->read);
        break;
    case COORD__V1__EXECUTE_REQUEST__REQUEST_STEP_DOWN:
        step_down(r, c, m->step_down->to);
        break;
    case COORD__V1__EXECUTE_REQUEST__REQUEST_REPLACE_KEY:
        replace_request(r, c->stream, c->principal, m->replace_key);
        break;
    case COORD__V1__EXECUTE_REQUEST__REQUEST_ROOT:
        give_root(r, c, m->root->slot);
        break;
    case COORD__V1__EXECUTE_REQUEST__REQUEST_EVIDENCE:
        give_evidence(r, c, m->evidence->member);
        break;
    case COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE:
        refuse(r, c, "a Byzantine cell takes writes only in a session");
        break;
    case COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN:
        if (m->admin->op_case == COORD__V1__ADMIN__OP_HOLD ||
            m->admin->op_case == COORD__V1__ADMIN__OP_RAISE_LEVEL)
            upgrade_request(r, c->stream, m->admin);
        else
            refuse(r, c, "a Byzantine cell always has five members; one can only get a new key");
        break;
    case COORD__V1__EXECUTE_REQUEST__REQUEST_DEATH:
        refuse(r, c, "a Byzantine cell takes no report of a death; the session's lease runs out");
        break;
    case COORD__V1__EXECUTE_REQUEST__REQUEST__NOT_SET:
        link_execute_refuse(&r->service, c->stream, ERR_INVALID, "request: has no kind");
        break;
    default:
        refuse(r, c, "a Byzantine cell does not take this request");
    }
}

void execute_request(struct bft_replica *r, struct caller *c, struct slice bytes)
{
    Coord__V1__ExecuteRequest *m = apply_unpack(r, &coord__v1__execute_request__descriptor, bytes);

    serving_enter(r);
    service_stream_event(&r->service,
                         &(struct replica_event){.kind = REPLICA_EVENT_STREAM_OPENED,
                                                 .stream = c->stream,
                                                 .stream_kind = REPLICA_STREAM_EXECUTE,
                                                 .principal = c->principal},
                         r->service.health);
    if (m == NULL)
        link_execute_refuse(&r->service, c->stream, ERR_INVALID, "malformed ExecuteRequest");
    else
        dispatch(r, c, m);
    serving_leave(r);
    serving_forget(r, c->stream);
}
