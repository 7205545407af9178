/* found.c - asks empty seats to found their cell. An order lapses within seconds, so it is repeated
 * until a member answers. */
#include "libcoord/src/io/reason.h"
#include "libcoord/src/ops/ops.h"

enum { ROUND_MS_MAX = 2000, PAUSE_MS = 100 };

struct founding {
    struct address_list asked;
    bool no_wait;
    bool is_taken; /* a seat that found all seats empty has accepted the order */
    char why[DETAIL_BYTES];
};

static call_step asked;

static coord_error ask(struct call *c, coord_error e)
{
    struct founding *f = c->state;
    Coord__V1__FoundCell m = COORD__V1__FOUND_CELL__INIT;
    int64_t wait_ms = unary_wait_ms(c->deadline_ns, ROUND_MS_MAX);
    if (e != COORD_OK)
        return e;
    if (wait_ms < PAUSE_MS && f->why[0] != '\0')
        return fail(f->is_taken ? COORD_ERR_MAYBE_APPLIED : COORD_ERR_UNAVAILABLE, "%s", f->why);
    m.no_wait = f->no_wait;
    m.is_first = !f->is_taken;
    return call_ask_all(c, EXECUTE_OF(FOUND, found, &m), &f->asked, 0, wait_ms, asked);
}

static coord_error asked(struct call *c, coord_error e)
{
    struct founding *f = c->state;
    if (e != COORD_OK)
        return e;
    bool was_taken = f->is_taken;
    f->why[0] = '\0';
    for (uint32_t i = 0; i < f->asked.count; i++) {
        const char *why;
        const Coord__V1__Answer *a = call_reply(c, i, &why);
        enum err status = a != NULL ? client_status_of(a) : ERR_UNAVAILABLE;
        if (a != NULL)
            why = a->message;
        if (status == ERR_PERMISSION)
            return fail(COORD_ERR_PERMISSION, "%s", why);
        if (status == ERR_INVALID && was_taken)
            return fail(COORD_ERR_INVALID, "%s", why);
        /* Any other refusal but UNAVAILABLE shows that the cell exists. */
        if (status != ERR_OK && status != ERR_UNAVAILABLE && !f->is_taken)
            return fail(COORD_ERR_NODE_EXISTS, "the cell exists");
        if (a != NULL && status == ERR_NODE_EXISTS &&
            a->epoch != 0) /* an empty seat sends no epoch */
            return COORD_OK;
        f->is_taken |= status == ERR_OK;
        reason_add(f->why, f->asked.list[i], why[0] != '\0' ? why : "the founding is under way");
    }
    return call_pause(c, PAUSE_MS, ask);
}

static coord_error found(struct call *c, coord_client *client, bool no_wait, int64_t deadline_ms)
{
    coord_error e = call_begin_client(c, client, deadline_ms);
    if (e != COORD_OK)
        return e;
    struct founding *f = call_state(c, sizeof *f);
    f->no_wait = no_wait;
    client_endpoints(client, &f->asked);
    return ask(c, COORD_OK);
}

coord_error coord_found(coord_client *client, bool no_wait, int64_t deadline_ms)
{
    struct call c = {0};
    return call_run(&c, found(&c, client, no_wait, deadline_ms));
}

coord_error coord_found_async(coord_client *client, bool no_wait, int64_t deadline_ms,
                              coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, found(c, client, no_wait, deadline_ms));
}
