/* blocked.c - writes that wait until no client keeps what they change (caches.h).
 *
 * Those of one stream stay in order: behind one that waits all later ones do, and reads of
 * the same stream, which may ask what became of it. Other streams read what is there. What ends
 * with its stream was never ordered. The leader's own commands wait each for itself. */
#include <stdlib.h>

#include "coordd/service/inner.h"
#include "libcoord/base/check.h"

struct blocked {
    uint64_t released; /* as leases_released_by returns it */
    struct list place;
    uint64_t seq, origin; /* as of requests_enter */
    uint64_t number;      /* in its stream */
    int64_t since_ns;
    size_t length;
    uint8_t bytes[]; /* a packed Command */
};

static struct blocked *blocked_new(const Coord__V1__Command *command)
{
    size_t length = coord__v1__command__get_packed_size(command);
    struct blocked *h = check_calloc(1, sizeof *h + length);

    h->length = length;
    h->released = leases_released_by(command);
    coord__v1__command__pack(command, h->bytes);
    list_init(&h->place);
    return h;
}

/* Its memory is the arena's. */
static const Coord__V1__Command *command_of(struct service *sv, const struct blocked *h)
{
    ProtobufCAllocator allocator = arena_allocator(&sv->arena);
    const Coord__V1__Command *command = coord__v1__command__unpack(&allocator, h->length, h->bytes);

    CHECK(command != NULL); /* it was packed here */
    budget_spend(&sv->budget, WORK_CHANGE + h->length / WORK_BYTES);
    return command;
}

static void unlink_blocked(struct service *sv, struct client_stream *s, struct blocked *h)
{
    sv->blocked_bytes -= h->length;
    sv->blocked_count--;
    list_remove(&h->place);
    if (--s->blocked_count == 0)
        list_remove(&s->blocking);
}

static void link_blocked(struct service *sv, struct client_stream *s, struct blocked *h, bool first)
{
    sv->blocked_bytes += h->length;
    sv->blocked_count++;
    if (first)
        list_prepend(&s->blocked, &h->place);
    else
        list_append(&s->blocked, &h->place);
    if (s->blocked_count++ == 0)
        list_append(&sv->blocking, &s->blocking);
}

void blocked_on_revoked(struct service *sv, struct client_stream *s)
{
    budget_spend(&sv->budget, s->blocked_count * WORK_LOOK);
    for (struct list *at = s->blocked.next; at != &s->blocked; at = at->next)
        leases_on_release(sv, s->session, container_of(at, struct blocked, place)->released);
}

/* A heavy command has a large write set. Once the budget is spent, it waits for blocked_serve. */
static bool may_look(struct service *sv, const Coord__V1__Command *command)
{
    if (!budget_is_spent(&sv->budget) || state_command_weight(sv->state, command) == 0)
        return true;
    sv->caches.look = sv->budget.unfinished = true;
    return false;
}

bool blocked_take(struct service *sv, struct client_stream *s, uint64_t seq,
                  const Coord__V1__Command *command, uint64_t origin)
{
    /* Also behind others: those who keep what it changes can forget it meanwhile. */
    bool let = sv->caches.cachers.count == 0 || (may_look(sv, command) && caches_let(sv, command));
    size_t times = command_traits(command)->queue == QUEUE_RESERVE ? 2 : 1;
    struct blocked *h;

    if (let && s->blocked_count == 0)
        return false;
    if (s->blocked_count >= times * STREAM_BLOCKED_MAX ||
        sv->blocked_bytes >= times * BLOCKED_BYTES_MAX) {
        streams_answer_status(sv, s, seq, false, COORD__V1__STATUS__THROTTLED,
                              "too many writes are waiting for client caches to be invalidated");
        return true;
    }
    h = blocked_new(command);
    h->since_ns = sv->now_ns;
    h->seq = seq;
    h->origin = origin;
    h->number = ++s->blocked_last;
    link_blocked(sv, s, h, false);
    return true;
}

void blocked_drop_all(struct service *sv, struct client_stream *s)
{
    struct list *at;

    while ((at = list_first(&s->blocked)) != NULL) {
        struct blocked *h = container_of(at, struct blocked, place);

        budget_spend(&sv->budget, WORK_LOOK);
        unlink_blocked(sv, s, h);
        free(h);
    }
}

/* What it came to for the first of a stream. */
enum entry { ENTERED, BLOCKED_STILL, NO_ROOM, NO_ROOM_FOR_ANY, NO_BUDGET };

static enum entry enter_first(struct service *sv, struct client_stream *s, struct blocked *h)
{
    const Coord__V1__Command *command = command_of(sv, h);

    if (!caches_let(sv, command))
        return BLOCKED_STILL;
    unlink_blocked(sv, s, h); /* first: a refusal may end the stream */
    sv->queue.held_ns = sv->now_ns - h->since_ns;
    bool entered = requests_enter(sv, s, h->seq, command, h->origin);

    sv->queue.held_ns = 0;
    if (entered) {
        free(h);
        return ENTERED;
    }
    link_blocked(sv, s, h, true);
    return command_traits(command)->queue == QUEUE_RESERVE ? NO_ROOM_FOR_ANY : NO_ROOM;
}

static enum entry serve(struct service *sv, struct client_stream *s)
{
    enum entry entry = ENTERED;
    uint64_t number = 0;
    struct list *at;

    while (entry == ENTERED && (at = list_first(&s->blocked)) != NULL) {
        struct blocked *h = container_of(at, struct blocked, place);
        uint64_t tried = h->number;

        entry = budget_left(&sv->budget) ? enter_first(sv, s, h) : NO_BUDGET;
        if (entry == ENTERED)
            number = tried;
        arena_reset(&sv->arena);
    }
    if (number != 0)
        deferred_entered(sv, s, number);
    return entry;
}

/* ---- the leader's own ---- */

static bool enter_own(struct service *sv, const Coord__V1__Command *command)
{
    if (requests_queue(sv, command, 0) == 0)
        return false;
    delays_queued(sv, command);
    return true;
}

bool blocked_own(struct service *sv, const Coord__V1__Command *command)
{
    if (sv->link_host != NULL)
        return link_timer_is_over(sv, command);
    if (caches_let(sv, command))
        return enter_own(sv, command);
    sv->blocked_count++;
    list_append(&sv->blocked_own, &blocked_new(command)->place);
    return true;
}

static void drop_own(struct service *sv, struct blocked *h)
{
    sv->blocked_count--;
    list_remove(&h->place);
    free(h);
}

bool blocked_own_drop_all(struct service *sv)
{
    struct list *at;

    list_append_all(&sv->blocked_own, &sv->blocked_own_todo);
    while ((at = list_first(&sv->blocked_own)) != NULL && budget_take(&sv->budget, WORK_LOOK))
        drop_own(sv, container_of(at, struct blocked, place));
    return at == NULL;
}

/* Without room in the queue the rest stays to be looked at in a later step. */
static void serve_own(struct service *sv)
{
    struct list *at;
    bool has_room = true;

    budget_next_turn(&sv->budget);
    while (has_room && (at = list_first(&sv->blocked_own_todo)) != NULL && timers_have_room(sv) &&
           budget_left(&sv->budget)) {
        struct blocked *h = container_of(at, struct blocked, place);
        const Coord__V1__Command *command = command_of(sv, h);

        if (!caches_let(sv, command)) {
            list_remove(at);
            list_append(&sv->blocked_own, at);
        } else if ((has_room = enter_own(sv, command))) {
            drop_own(sv, h);
        }
        arena_reset(&sv->arena);
    }
}

static void serve_streams(struct service *sv)
{
    struct list *at;

    budget_next_turn(&sv->budget);
    while ((at = list_first(&sv->blocking_todo)) != NULL && budget_left(&sv->budget)) {
        enum entry entry;

        list_remove(at);
        list_append(&sv->blocking, at);
        entry = serve(sv, container_of(at, struct client_stream, blocking));
        sv->caches.look |= entry != ENTERED && entry != BLOCKED_STILL; /* again, when there is */
        if (entry == NO_ROOM_FOR_ANY)
            return;
    }
}

void blocked_serve(struct service *sv)
{
    if (sv->caches.look) {
        sv->caches.look = false;
        list_append_all(&sv->blocked_own_todo, &sv->blocked_own);
        list_append_all(&sv->blocking_todo, &sv->blocking);
    }
    serve_own(sv);
    serve_streams(sv);
}
