/* pass.c - see pass.h. */
#include "coordd/seats/pass.h"

#include <stdio.h>
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "coord/v1/replica.pb-c.h"
#include "coordd/admin/build_date.h"
#include "coordd/os/clock.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

void pass_init(struct pass *p, const struct serve_config *config, struct epoch_poll *epoch_poll)
{
    const struct seats_config *c = &config->seating;
    *p = (struct pass){.config = config,
                       .epoch_poll = epoch_poll,
                       .settings = hash_bytes(0, slice_of_string(c->name))};
    for (uint32_t i = 0; i < c->seats_count; i++) {
        struct address address;
        CHECK(address_parse(c->seats[i].address, &address));
        p->seats[i].resolver = resolver_new(&address);
        p->settings =
            hash_bytes(p->settings + c->seats[i].id, slice_of_string(c->seats[i].address));
    }
    /* This adds 0 for a memory cell with FOUNDING_EMPTY, as the hash of 0.12.0 does. */
    p->settings += 2 * (uint64_t)c->founding + !c->in_memory;
}

void pass_release(struct pass *p)
{
    for (struct pass_seat *s = p->seats; s < p->seats + SEATS_MAX; s++) {
        unary_free(s->call);
        resolver_free(s->resolver);
    }
    *p = (struct pass){0};
}

static void set_why(struct pass_seat *s, const char *text)
{
    (void)snprintf(s->why, sizeof s->why, "%s", text);
}

static void begin_call(struct pass *p, uint32_t index, const char *method, struct slice request)
{
    struct pass_seat *s = &p->seats[index];
    const char *error = resolver_refresh(s->resolver, clock_now_ns());
    const struct address *address = resolver_next(s->resolver);
    if (address != NULL)
        s->call = unary_begin(p->epoch_poll->cell, address, p->config->seating.seats[index].id,
                              method, request);
    else if (error != NULL || s->why[0] == '\0')
        set_why(s, error != NULL ? error : "its name is being resolved");
}

static void end_call(struct pass_seat *s, const struct unary_result *result)
{
    if (!result->answered) /* gRPC's own text for a refused connection is long */
        set_why(s, result->refused ? "nobody listens" : result->why);
    unary_free(s->call);
    s->call = NULL;
}

/* ---- reports ---- */

void pass_fill_report(const struct pass *p, const struct seat_report *own,
                      const struct backup_names *names, Coord__V1__SeatReport *m)
{
    m->phase = own->phase;
    m->incarnation = own->incarnation;
    m->settings = p->settings;
    m->seat = p->config->seat;
    m->backup = own->backup.rank;
    m->backup_slot = own->backup.slot;
    m->epoch = own->epoch;
    m->leads = own->leads;
    m->level = LEVEL_LATEST;
    m->order = own->order;
    m->wall_ms = (uint64_t)clock_wall_ms();
    m->backup_name = (char *)(uintptr_t)names->newest;
    m->backup_size = own->contents.size;
    m->backup_begun = own->contents.begun;
    m->fullest_name = (char *)(uintptr_t)names->fullest;
    m->fullest_size = own->contents.fullest_size;
    m->fullest_revision = own->contents.fullest_revision;
}

static void take_report(struct pass *p, uint32_t index, struct slice bytes)
{
    Coord__V1__SeatReport *m = coord__v1__seat_report__unpack(NULL, bytes.length, bytes.data);
    if (m != NULL && m->phase == SEAT_SILENT) {
        set_why(&p->seats[index], "its cell is stopped, or it runs without --members");
    } else if (m == NULL || m->phase > SEAT_VOTER || m->order > ORDER_FOUND ||
               m->incarnation == 0 || m->wall_ms > INT64_MAX / 2) {
        set_why(&p->seats[index], "its answer is invalid");
    } else if (m->seat != p->config->seating.seats[index].id) {
        set_why(&p->seats[index], "the server at this address has another --seat");
    } else {
        p->reports[index] = (struct seat_report){
            .phase = (enum seat_phase)m->phase,
            .differs = m->settings != p->settings,
            .leads = m->leads,
            .order = (enum seat_order)m->order,
            .incarnation = m->incarnation,
            .epoch = m->epoch,
            .backup = {m->backup, m->backup_slot},
            .contents = {m->backup_size, m->backup_begun, m->fullest_size, m->fullest_revision},
            .clock_unset = m->wall_ms < build_date_ms(),
            .clock_ahead_ms = (int64_t)m->wall_ms - clock_wall_ms()};
        p->seats[index].founded = m->standing != NULL && m->standing->founded;
        p->seats[index].served = m->standing == NULL || m->standing->served;
        p->seats[index].wait_ms = m->wait_ms;
        p->seats[index].level = m->level;
        struct backup_names *names = &p->seats[index].names;
        (void)snprintf(names->newest, sizeof names->newest, "%s", m->backup_name);
        (void)snprintf(names->fullest, sizeof names->fullest, "%s", m->fullest_name);
        if (m->standing != NULL)
            epoch_poll_hear(p->epoch_poll, m->standing);
        /* Confirm the address only after the checks, because two seats may have swapped
         * addresses. */
        resolver_confirm(p->seats[index].resolver);
    }
    coord__v1__seat_report__free_unpacked(m, NULL);
}

void pass_begin(struct pass *p)
{
    struct buffer question = BUFFER_INIT;
    epoch_poll_put_question(p->epoch_poll, &question);
    memset(p->reports, 0, sizeof p->reports);
    for (uint32_t i = 0; i < p->config->seating.seats_count; i++)
        begin_call(p, i, SEAT_METHOD, buffer_slice(&question));
    buffer_release(&question);
}

bool pass_poll(struct pass *p)
{
    bool complete = true;
    for (uint32_t i = 0; i < SEATS_MAX; i++) {
        struct pass_seat *s = &p->seats[i];
        struct unary_result result;
        if (s->call != NULL && unary_poll(s->call, &result)) {
            if (result.answered)
                take_report(p, i, result.answer);
            end_call(s, &result);
        }
        complete &= s->call == NULL;
    }
    return complete;
}

uint32_t pass_lowest_level(const struct pass *p)
{
    uint32_t lowest = LEVEL_LATEST;
    for (uint32_t i = 0; i < p->config->seating.seats_count; i++)
        lowest = p->seats[i].level < lowest ? p->seats[i].level : lowest;
    return lowest;
}

void pass_describe(const struct pass *p, uint32_t mask, char *text, size_t text_bytes)
{
    static const char *const phases[] = {[SEAT_EMPTY] = "is empty",
                                         [SEAT_CLAIMING] = "is founding the cell",
                                         [SEAT_LEARNER] = "is a member without a vote",
                                         [SEAT_VOTER] = "is a member without a leader"};
    text[0] = '\0';
    for (uint32_t i = 0; mask >> i != 0; i++) {
        const struct seat_report *r = &p->reports[i];
        const struct replica_member *seat = &p->config->seating.seats[i];
        size_t length = strlen(text);
        if ((mask >> i & 1) != 0)
            (void)snprintf(text + length, text_bytes - length, "%sseat %u (%s): %s",
                           length == 0 ? "" : "; ", seat->id, seat->address,
                           r->phase == SEAT_SILENT ? p->seats[i].why
                           : r->differs ? "has other --members, --name, --founding or --memory"
                           : r->leads   ? "leads"
                                        : phases[r->phase]);
    }
}

/* ---- rejoining ---- */

void pass_begin_rejoin(struct pass *p, uint32_t leader, uint64_t incarnation)
{
    const struct seats_config *c = &p->config->seating;
    Coord__V1__MemberRejoin rejoin = COORD__V1__MEMBER_REJOIN__INIT;
    Coord__V1__Admin admin = COORD__V1__ADMIN__INIT;
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    struct buffer bytes = BUFFER_INIT;
    rejoin.seat = p->config->seat;
    rejoin.incarnation = incarnation;
    rejoin.address = (char *)(uintptr_t)c->seats[c->own].address;
    rejoin.level = LEVEL_LATEST;
    rejoin.on_disk = !c->in_memory;
    admin.op_case = COORD__V1__ADMIN__OP_REJOIN;
    admin.rejoin = &rejoin;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN;
    request.admin = &admin;
    put_message(&request.base, &bytes);
    begin_call(p, leader, EXECUTE_METHOD, buffer_slice(&bytes));
    buffer_release(&bytes);
}

static void take_answer(struct slice bytes, struct rejoin_answer *ret)
{
    Coord__V1__Answer *a = coord__v1__answer__unpack(NULL, bytes.length, bytes.data);
    const char *why = "the leader's answer is invalid";
    if (a != NULL && a->status != COORD__V1__STATUS__OK) {
        ret->status = (enum err)a->status;
        why = ret->status == ERR_NOT_LEADER ? "the leader has changed" : a->message;
    } else if (a != NULL && a->body_case == COORD__V1__ANSWER__BODY_JOINED &&
               cell_decode(slice_of(a->joined->list.data, a->joined->list.len), &ret->list)) {
        ret->status = ERR_OK;
    }
    (void)snprintf(ret->why, sizeof ret->why, "%s", why);
    coord__v1__answer__free_unpacked(a, NULL);
}

bool pass_poll_rejoin(struct pass *p, uint32_t leader, struct rejoin_answer *ret)
{
    struct pass_seat *s = &p->seats[leader];
    struct unary_result result = {.why = s->why};
    if (s->call != NULL && !unary_poll(s->call, &result))
        return false;
    ret->status = ERR_UNAVAILABLE;
    ret->epoch = (struct epoch_facts){.mark = s->served ? MARK_SERVED : MARK_UNUSED,
                                      .founded = s->founded,
                                      .wait_ms = s->wait_ms};
    (void)snprintf(ret->why, sizeof ret->why, "%s", result.why);
    if (result.answered)
        take_answer(result.answer, ret);
    if (ret->status == ERR_OK && ret->list.epoch != p->reports[leader].epoch) {
        ret->status = ERR_UNAVAILABLE; /* ret->epoch describes the epoch of the pass */
        (void)snprintf(ret->why, sizeof ret->why, "the leader's epoch has changed");
    }
    if (s->call != NULL)
        end_call(s, &result);
    return true;
}
