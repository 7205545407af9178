/* test_session_random.c - a session and a fake cell, hundreds of seeded lives
 * full of faults, each checked at every millisecond:
 *
 * - a write told OK was applied once, one told TIMEOUT, THROTTLED, CANCELLED or
 *   "not applied" never;
 * - every call is answered exactly once, and not after its deadline;
 * - while the client believes in its session, the servers have not ended it,
 *   although the two clocks' rates differ by up to rho each;
 * - a lock whose acquire was given up is not kept;
 * - watch events never go back, and the last is told;
 * - states come in order, JEOPARDY and SAFE in turn. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/fake_cell.h"

enum {
    SEEDS = 300,
    STORM_MS = 40000,
    CALM_MS = 30000,
    TOKENS_MAX = 8192,
    DRIFT_PPM_MAX = 4900,
};

enum kind { PUT, GET, ACQUIRE, RELEASE };

struct token {
    enum kind kind;
    uint64_t seq;   /* of a write, once it was seen on the wire: the latest */
    uint32_t times; /* that it was applied, by whatever seq */
    int64_t deadline_ns;
    bool in_order; /* what was submitted later is not applied before it */
    bool answered;
    enum err status;
    bool maybe_applied;
};

struct life {
    struct fake_cell cell;
    struct client_session *session;
    struct client_effects out;
    struct prng prng;
    int64_t drift_ppm, now_ns, wake_at_ns;
    uint64_t link_up; /* to be told, 0: none */
    struct token tokens[TOKENS_MAX];
    uint64_t tokens_count;
    uint64_t token_of[FAKE_SEQS_MAX];
    enum client_session_state state;
    uint64_t held; /* token of the acquire that was told OK; 0: none */
    uint64_t acquiring;
    uint64_t watched, watch_token;
    uint32_t jeopardies_count, late_grants_count;
};

static uint64_t seed_under_test;
static struct {
    uint64_t calls, ok, timeouts, maybe, expiries, jeopardies, late_grants, redirects, throttled;
    uint64_t beats_inside;
} totals;

#define DEMAND(condition)                                                            \
    do {                                                                             \
        if (!(condition)) {                                                          \
            printf("\nseed %llu, at %lld ms\n", (unsigned long long)seed_under_test, \
                   (long long)l->cell.now_ms);                                       \
            fflush(stdout);                                                          \
        }                                                                            \
        CHECK(condition);                                                            \
    } while (0)

/* A clock that runs fast or slow. */
static int64_t client_ns(const struct life *l)
{
    return ms_to_ns(l->cell.now_ms) / 1000000 * (1000000 + l->drift_ppm) + NS_PER_S;
}

/* ---- effects ---- */

/* Seqs in the order in which writes were submitted: the pure session numbers them
 * when it sends them, so the token is found by a mark in its path. */
static void note_seqs(struct life *l, const struct buffer *bytes)
{
    Coord__V1__SessionRequest *m =
        coord__v1__session_request__unpack(NULL, bytes->length, bytes->data);
    DEMAND(m != NULL);
    for (size_t i = 0; i < m->n_requests; i++) {
        const Coord__V1__Request *r = m->requests[i];
        const char *mark = NULL;
        if (r->kind_case != COORD__V1__REQUEST__KIND_WRITE)
            continue;
        if (r->write->op_case == COORD__V1__WRITE__OP_PUT)
            mark = r->write->put->path;
        if (r->write->op_case == COORD__V1__WRITE__OP_ACQUIRE)
            mark = r->write->acquire->path;
        if (mark == NULL)
            continue;
        uint64_t token = strtoull(mark + 1, NULL, 10);
        struct token *t = &l->tokens[token];
        /* It keeps its number, unless the cell refused that for overload. */
        DEMAND(t->seq == 0 || t->seq == r->seq || l->cell.applied[t->seq].times == 0);
        t->seq = r->seq;
        l->token_of[r->seq] = token;
    }
    coord__v1__session_request__free_unpacked(m, NULL);
}

static void note_answer(struct life *l, const struct client_effect *e)
{
    DEMAND(e->token > 0 && e->token <= l->tokens_count);
    struct token *t = &l->tokens[e->token];
    DEMAND(!t->answered);
    DEMAND(e->status != ERR_NOT_LEADER);
    t->answered = true;
    t->status = e->status;
    t->maybe_applied = e->maybe_applied;
    if (e->token == l->watch_token) {
        if (e->status == ERR_OK)
            l->watched = e->answer->revision;
        return;
    }
    bool over = l->state >= CLIENT_SESSION_EXPIRED;
    if (e->status == ERR_OK && !over)
        DEMAND(client_session_safe_ns(l->session, l->now_ns) > 0);
    if (t->kind == ACQUIRE) {
        l->acquiring = 0;
        if (e->status == ERR_OK) {
            DEMAND(l->cell.holder == t->seq);
            l->held = e->token;
        }
    }
}

static void note_state(struct life *l, enum client_session_state state)
{
    switch (state) {
    case CLIENT_SESSION_SAFE:
        DEMAND(l->state == CLIENT_SESSION_OPENING || l->state == CLIENT_SESSION_JEOPARDY);
        break;
    case CLIENT_SESSION_JEOPARDY:
        DEMAND(l->state == CLIENT_SESSION_SAFE);
        l->jeopardies_count++;
        break;
    default:
        DEMAND(l->state < CLIENT_SESSION_EXPIRED);
    }
    l->state = state;
}

static void note_watched(struct life *l, const Coord__V1__Event *event)
{
    DEMAND(event->revision > l->watched);
    l->watched = event->revision;
}

static void carry_out(struct life *l)
{
    for (uint32_t i = 0; i < l->out.count; i++) {
        const struct client_effect *e = &l->out.list[i];
        switch (e->kind) {
        case CLIENT_EFFECT_CONNECT:
            fake_connect(&l->cell, e->address, e->link);
            l->link_up = e->link;
            break;
        case CLIENT_EFFECT_DISCONNECT:
            fake_connect(&l->cell, fake_address(0), 0);
            l->cell.session_stream.server = -1;
            break;
        case CLIENT_EFFECT_SEND:
            note_seqs(l, &e->bytes);
            fake_send(&l->cell, buffer_slice(&e->bytes));
            break;
        case CLIENT_EFFECT_KEEPALIVE:
            fake_keepalive(&l->cell, buffer_slice(&e->bytes));
            break;
        case CLIENT_EFFECT_ANSWER:
            note_answer(l, e);
            break;
        case CLIENT_EFFECT_WATCHED:
            note_watched(l, e->event);
            break;
        case CLIENT_EFFECT_STATE:
            note_state(l, e->state);
            break;
        case CLIENT_EFFECT_REVOKED:
            break; /* nobody takes locks by force here */
        case CLIENT_EFFECT_LATE_GRANT:
            l->late_grants_count++;
            break;
        }
    }
}

static void step(struct life *l, struct client_event event)
{
    l->now_ns = client_ns(l);
    event.now_ns = l->now_ns;
    client_session_step(l->session, &event, &l->out);
    l->wake_at_ns = l->out.wake_at_ns;
    carry_out(l);
}

/* ---- the network's side ---- */

static void deliver(struct life *l)
{
    struct fake_message *m;
    if (l->link_up != 0) {
        uint64_t link = l->link_up;
        l->link_up = 0;
        step(l, (struct client_event){
                    .kind = CLIENT_EVENT_LINK_UP, .link = link, .alone = seed_under_test % 2 == 0});
    }
    while ((m = fake_receive(&l->cell)) != NULL) {
        step(l, (struct client_event){.kind = CLIENT_EVENT_MESSAGE,
                                      .link = m->link,
                                      .bytes = slice_of(m->bytes, m->length)});
        free(m);
    }
    if (fake_link_is_down(&l->cell))
        step(l, (struct client_event){.kind = CLIENT_EVENT_LINK_DOWN,
                                      .link = l->cell.session_stream.link});
    while ((m = fake_receive_keepalive(&l->cell)) != NULL) {
        Coord__V1__KeepAliveReply *r =
            coord__v1__keep_alive_reply__unpack(NULL, m->length, m->bytes);
        for (size_t i = 0; i < r->n_answers; i++)
            step(l, (struct client_event){.kind = CLIENT_EVENT_KEEPALIVE,
                                          .status = (enum err)r->answers[i]->status,
                                          .stamp = r->answers[i]->stamp});
        if (r->redirect != NULL)
            step(l, (struct client_event){.kind = CLIENT_EVENT_KEEPALIVE,
                                          .status = ERR_NOT_LEADER,
                                          .address = r->redirect->address});
        coord__v1__keep_alive_reply__free_unpacked(r, NULL);
        free(m);
    }
}

/* ---- the application's side ---- */

static struct token *token_new(struct life *l, enum kind kind, int64_t deadline_ns)
{
    DEMAND(l->tokens_count + 1 < TOKENS_MAX);
    struct token *t = &l->tokens[++l->tokens_count];
    *t = (struct token){.kind = kind, .deadline_ns = deadline_ns};
    totals.calls++;
    return t;
}

static void submit(struct life *l, enum kind kind)
{
    int64_t deadline_ns = prng_chance(&l->prng, 1, 4)
                              ? NEVER_NS
                              : client_ns(l) + ms_to_ns((int64_t)prng_between(&l->prng, 5, 3000));
    (void)token_new(l, kind, deadline_ns);
    char mark[32];
    (void)snprintf(mark, sizeof mark, "/%llu", (unsigned long long)l->tokens_count);
    Coord__V1__Put put = COORD__V1__PUT__INIT;
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    struct client_event event = {.kind = CLIENT_EVENT_SUBMIT_WRITE,
                                 .token = l->tokens_count,
                                 .deadline_ns = deadline_ns,
                                 .write = &write};
    put.path = acquire.path = release.path = get.path = mark;
    acquire.wait = 1;
    switch (kind) {
    case PUT:
        write.op_case = COORD__V1__WRITE__OP_PUT;
        write.put = &put;
        break;
    case ACQUIRE:
        l->acquiring = l->tokens_count;
        write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
        write.acquire = &acquire;
        break;
    case RELEASE:
        l->held = 0;
        write.op_case = COORD__V1__WRITE__OP_RELEASE;
        write.release = &release;
        break;
    case GET:
        event.kind = CLIENT_EVENT_SUBMIT_READ;
        event.read = &read;
        read.op_case = COORD__V1__READ__OP_GET;
        read.get = &get;
        break;
    }
    event.in_order = l->tokens[l->tokens_count].in_order =
        kind == PUT && prng_chance(&l->prng, 1, 2);
    step(l, event);
}

static void act(struct life *l)
{
    switch (prng_below(&l->prng, 160)) {
    case 0:
    case 1:
    case 2:
        submit(l, PUT);
        break;
    case 3:
        submit(l, GET);
        break;
    case 4:
        if (l->held != 0)
            submit(l, RELEASE);
        else if (l->acquiring == 0)
            submit(l, ACQUIRE);
        break;
    case 5:
        if (prng_chance(&l->prng, 1, 4))
            step(l, (struct client_event){.kind = CLIENT_EVENT_GIVE_UP,
                                          .token = 1 + prng_below(&l->prng, l->tokens_count)});
        break;
    default:
        break;
    }
}

static void watch(struct life *l)
{
    (void)token_new(l, GET, NEVER_NS);
    l->watch_token = l->tokens_count;
    Coord__V1__Watch m = COORD__V1__WATCH__INIT;
    m.id = 1;
    m.path = (char[]){"/a"};
    m.content = 1;
    step(l, (struct client_event){.kind = CLIENT_EVENT_WATCH,
                                  .token = l->tokens_count,
                                  .deadline_ns = NEVER_NS,
                                  .watch = &m});
}

/* ---- what must hold ---- */

static void check_now(struct life *l)
{
    if (client_session_safe_ns(l->session, client_ns(l)) > 0)
        DEMAND(fake_session_lives(&l->cell));
}

static void check_deadlines(struct life *l)
{
    int64_t late_ns = client_ns(l) - ms_to_ns(3); /* time goes in steps */
    for (uint64_t i = 1; i <= l->tokens_count; i++)
        DEMAND(l->tokens[i].answered || l->tokens[i].deadline_ns > late_ns);
}

static void look_at_applied(struct life *l)
{
    uint64_t latest = 0;
    for (uint64_t seq = 1; seq < FAKE_SEQS_MAX; seq++) {
        uint64_t token = l->token_of[seq];
        if (token == 0 || l->cell.applied[seq].times == 0)
            continue;
        l->tokens[token].times += l->cell.applied[seq].times;
        DEMAND(!l->tokens[token].in_order || token > latest);
        latest = token > latest ? token : latest;
    }
}

static void check_outcome(struct life *l, const struct token *t)
{
    DEMAND(t->answered);
    totals.ok += t->status == ERR_OK;
    totals.timeouts += t->status == ERR_TIMEOUT;
    totals.maybe += t->status == ERR_MAYBE_APPLIED;
    if (t->kind == ACQUIRE) {
        DEMAND(t->status == ERR_OK || t->status == ERR_TIMEOUT || t->status == ERR_CANCELLED ||
               t->status == ERR_EXPIRED || t->status == ERR_THROTTLED);
        return;
    }
    if (t->kind != PUT)
        return;
    if (t->status == ERR_OK)
        DEMAND(t->times == 1);
    else if (t->status == ERR_MAYBE_APPLIED || (t->status == ERR_EXPIRED && t->maybe_applied))
        DEMAND(t->times <= 1);
    else
        DEMAND(t->times == 0);
}

static void check_end(struct life *l)
{
    bool over = l->state >= CLIENT_SESSION_EXPIRED;
    look_at_applied(l);
    for (uint64_t i = 1; i <= l->tokens_count; i++) {
        /* One may wait for ever: for a lock that it holds itself. */
        if (!l->tokens[i].answered && i == l->acquiring)
            continue;
        if (i != l->watch_token)
            check_outcome(l, &l->tokens[i]);
    }
    if (over) {
        totals.expiries++;
        return;
    }
    DEMAND(l->state == CLIENT_SESSION_SAFE);
    if (l->tokens[l->watch_token].status == ERR_OK) /* it may have been given up */
        DEMAND(l->watched >= l->cell.node_revision);
    uint64_t holder = l->cell.holder;
    if (holder != 0 && holder != FAKE_SOMEBODY_ELSE)
        DEMAND(l->held != 0 && l->tokens[l->held].seq == holder);
    for (uint32_t i = 0; i < l->cell.line_count; i++)
        DEMAND(l->cell.line[i] == FAKE_SOMEBODY_ELSE ||
               l->cell.line[i] == l->tokens[l->acquiring].seq);
}

static void live(uint64_t seed)
{
    static struct life life, *const l = &life;
    seed_under_test = seed;
    memset(l, 0, sizeof *l);
    prng_init(&l->prng, seed ^ UINT64_C(0x9e3779b97f4a7c15));
    fake_init(&l->cell, seed);
    l->drift_ppm = (int64_t)prng_below(&l->prng, 2 * DRIFT_PPM_MAX) - DRIFT_PPM_MAX;
    const char *endpoints[] = {fake_address(0), fake_address(1)};
    struct client_session_config config = {.ttl_ms = FAKE_TTL_MS,
                                           .grace_ms = 20000,
                                           .nonce = {3},
                                           .seed = seed,
                                           .endpoints = endpoints,
                                           .endpoints_count = 2};
    l->session = client_session_new(&config);
    client_effects_init(&l->out);
    step(l, (struct client_event){.kind = CLIENT_EVENT_TIME});
    watch(l);
    for (int ms = 0; ms < STORM_MS + CALM_MS && l->state < CLIENT_SESSION_EXPIRED; ms++) {
        l->cell.calm = ms >= STORM_MS;
        fake_tick(&l->cell);
        deliver(l);
        if (l->wake_at_ns <= client_ns(l))
            step(l, (struct client_event){.kind = CLIENT_EVENT_TIME});
        if (!l->cell.calm)
            act(l);
        check_now(l);
        if (ms % 50 == 0)
            check_deadlines(l);
    }
    check_end(l);
    totals.jeopardies += l->jeopardies_count;
    totals.late_grants += l->late_grants_count;
    totals.redirects += l->cell.redirects_count;
    totals.throttled += l->cell.throttled_count;
    totals.beats_inside += l->cell.beats_inside_count;
    client_effects_release(&l->out);
    client_session_free(l->session);
    fake_release(&l->cell);
}

static uint64_t first_seed = 1, seeds_count = SEEDS / RUNNER_FEWER;

static void test_session_random__holds_through_many_lives(void)
{
    for (uint64_t i = 0; i < seeds_count; i++)
        live(first_seed + i);
    printf("\n    %llu calls: %llu OK, %llu TIMEOUT, %llu MAYBE_APPLIED; %llu throttled, %llu "
           "jeopardies, %llu expiries, %llu late grants, %llu redirects ",
           (unsigned long long)totals.calls, (unsigned long long)totals.ok,
           (unsigned long long)totals.timeouts, (unsigned long long)totals.maybe,
           (unsigned long long)totals.throttled, (unsigned long long)totals.jeopardies,
           (unsigned long long)totals.expiries, (unsigned long long)totals.late_grants,
           (unsigned long long)totals.redirects);
    /* A fault that never happened proves nothing. */
    if (seeds_count >= SEEDS) {
        CU_ASSERT(totals.ok > 0 && totals.timeouts > 0 && totals.maybe > 0);
        CU_ASSERT(totals.jeopardies > 0 && totals.expiries > 0 && totals.beats_inside > 0);
        CU_ASSERT(totals.late_grants > 0 && totals.redirects > 0 && totals.throttled > 0);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_random__holds_through_many_lives),
    };
    /* COORD_SEED=17 lives that life alone. */
    const char *seed = getenv("COORD_SEED");
    if (seed != NULL) {
        first_seed = strtoull(seed, NULL, 10);
        seeds_count = 1;
    }
    return run_suite("session_random", cases, sizeof cases / sizeof cases[0], argc, argv);
}
