/* originals.c - see originals.h. */
#include "coordd/seats/originals.h"

#include <stdlib.h>

#include "coord/v1/coord.pb-c.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/seats/epoch_claim.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

#define WAITS_TEXT EPOCH_COPY_TEXT("too few originals answer")
enum { ORIGINALS_MIN = 3, ASK_EVERY_MS = 500, TELL_FIRST_MS = 1000, TELL_EVERY_MS = 5000 };

struct asked {
    uint32_t id;
    struct resolver *resolver; /* owned */
    struct unary *call;        /* owned; NULL: none is under way */
    int64_t due_ns;
    bool has_answered;
};

struct originals {
    struct port_cell *cell; /* borrowed */
    uint64_t epoch;
    struct asked members[CELL_MEMBERS_MAX];
    uint32_t count;
    int64_t tell_ns;
};

struct originals *originals_new(struct port_cell *cell, const struct cell_config *list,
                                uint32_t self)
{
    struct originals *o = check_calloc(1, sizeof *o);
    struct address address;
    o->cell = cell;
    o->epoch = list->epoch;
    o->tell_ns = clock_now_ns() + ms_to_ns(TELL_FIRST_MS);
    for (const struct cell_member *m = list->members; m < list->members + CELL_MEMBERS_MAX; m++)
        if (m->id != 0 && m->id != self && address_parse(m->address, &address))
            o->members[o->count++] = (struct asked){m->id, .resolver = resolver_new(&address)};
    port_cell_explain(cell, WAITS_TEXT);
    return o;
}

static void ask(const struct originals *o, struct asked *m, int64_t now_ns)
{
    Coord__V1__GetStatus status = COORD__V1__GET_STATUS__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    struct buffer bytes = BUFFER_INIT;
    (void)resolver_refresh(m->resolver, now_ns);
    const struct address *address = resolver_next(m->resolver);
    if (address == NULL)
        return;
    read.op_case = COORD__V1__READ__OP_STATUS;
    read.status = &status;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    request.read = &read;
    put_message(&request.base, &bytes);
    m->call = unary_begin(o->cell, address, m->id, EXECUTE_METHOD, buffer_slice(&bytes));
    m->due_ns = now_ns + ms_to_ns(ASK_EVERY_MS);
    buffer_release(&bytes);
}

static bool is_status_of_epoch(struct slice bytes, uint64_t epoch)
{
    Coord__V1__Answer *a = coord__v1__answer__unpack(NULL, bytes.length, bytes.data);
    bool is_such =
        a != NULL && a->body_case == COORD__V1__ANSWER__BODY_MEMBER && a->member->epoch == epoch;
    coord__v1__answer__free_unpacked(a, NULL);
    return is_such;
}

bool originals_poll(struct originals *o, int64_t now_ns)
{
    uint32_t answered_count = 0;
    for (struct asked *m = o->members; m < o->members + o->count; m++) {
        struct unary_result result;
        if (m->call != NULL && unary_poll(m->call, &result)) {
            m->has_answered = result.answered && is_status_of_epoch(result.answer, o->epoch);
            unary_free(m->call);
            m->call = NULL;
        }
        if (m->call == NULL && !m->has_answered && now_ns >= m->due_ns)
            ask(o, m, now_ns);
        answered_count += m->has_answered;
    }
    if (answered_count < ORIGINALS_MIN && now_ns >= o->tell_ns) {
        LOG_WARNING("epoch", log_text("text", WAITS_TEXT),
                    log_text("so", "start three members whose directories are no copies; if there "
                                   "are fewer, run `coordd recover --force`, and restore its "
                                   "backup; or if no original has run since a move of the disks, "
                                   "delete the file `positions` of each copy and restart it"));
        o->tell_ns = now_ns + ms_to_ns(TELL_EVERY_MS);
    }
    return answered_count >= ORIGINALS_MIN;
}

void originals_free(struct originals *o)
{
    for (uint32_t i = 0; o != NULL && i < o->count; i++) {
        unary_free(o->members[i].call);
        resolver_free(o->members[i].resolver);
    }
    free(o);
}
