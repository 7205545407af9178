/* blocked.c - writes that wait until no client keeps what they change (caches.h).
 *
 * Those of one stream stay in order: behind one that waits all later ones do, and reads of
 * the same stream, which may ask what became of it. Other streams read what is there. What ends
 * with its stream was never ordered. The leader's own commands wait each for itself. */
#include <stdlib.h>

#include "coordd/replica/inner.h"
#include "libcoord/base/check.h"

struct blocked {
    uint64_t released; /* the handle, if it is a Release; else 0 */
    struct list place;
    uint64_t seq, origin; /* as of requests_enter */
    uint64_t number;      /* in its stream */
    size_t length;
    uint8_t bytes[]; /* a packed Command */
};

static struct blocked *blocked_new(const Coord__V1__Command *command)
{
    size_t length = coord__v1__command__get_packed_size(command);
    struct blocked *h = check_calloc(1, sizeof *h + length);

    h->length = length;
    if (command->op_case == COORD__V1__COMMAND__OP_RELEASE)
        h->released = command->release->handle;
    coord__v1__command__pack(command, h->bytes);
    list_init(&h->place);
    return h;
}

/* Its memory is the arena's. */
static const Coord__V1__Command *command_of(struct replica *r, const struct blocked *h)
{
    ProtobufCAllocator allocator = arena_allocator(&r->arena);
    const Coord__V1__Command *command = coord__v1__command__unpack(&allocator, h->length, h->bytes);

    CHECK(command != NULL); /* it was packed here */
    return command;
}

static void unlink_blocked(struct replica *r, struct client_stream *s, struct blocked *h)
{
    r->blocked_bytes -= h->length;
    r->blocked_count--;
    list_remove(&h->place);
    if (--s->blocked_count == 0)
        list_remove(&s->blocking);
}

static void link_blocked(struct replica *r, struct client_stream *s, struct blocked *h, bool first)
{
    r->blocked_bytes += h->length;
    r->blocked_count++;
    if (first)
        list_prepend(&s->blocked, &h->place);
    else
        list_append(&s->blocked, &h->place);
    if (s->blocked_count++ == 0)
        list_append(&r->blocking, &s->blocking);
}

void blocked_on_revoked(struct replica *r, struct client_stream *s)
{
    for (struct list *at = s->blocked.next; at != &s->blocked; at = at->next)
        leases_on_release(r, s->session, container_of(at, struct blocked, place)->released);
}

bool blocked_take(struct replica *r, struct client_stream *s, uint64_t seq,
                  const Coord__V1__Command *command, uint64_t origin)
{
    /* Also behind others: those who keep what it changes can forget it meanwhile. */
    bool let = caches_let(r, command);
    size_t times = command_traits(command)->queue == QUEUE_RESERVE ? 2 : 1;
    struct blocked *h;

    if (let && s->blocked_count == 0)
        return false;
    if (s->blocked_count >= times * STREAM_BLOCKED_MAX ||
        r->blocked_bytes >= times * BLOCKED_BYTES_MAX) {
        streams_answer_status(r, s, seq, false, COORD__V1__STATUS__THROTTLED,
                              "too many writes are waiting for client caches to be invalidated");
        return true;
    }
    h = blocked_new(command);
    h->seq = seq;
    h->origin = origin;
    h->number = ++s->blocked_last;
    link_blocked(r, s, h, false);
    return true;
}

void blocked_drop_all(struct replica *r, struct client_stream *s)
{
    struct list *at;

    while ((at = list_first(&s->blocked)) != NULL) {
        struct blocked *h = container_of(at, struct blocked, place);

        unlink_blocked(r, s, h);
        free(h);
    }
}

/* What it came to for the first of a stream. */
enum entry { ENTERED, BLOCKED_STILL, NO_ROOM, NO_ROOM_FOR_ANY };

static enum entry enter_first(struct replica *r, struct client_stream *s, struct blocked *h)
{
    const Coord__V1__Command *command = command_of(r, h);

    if (!caches_let(r, command))
        return BLOCKED_STILL;
    unlink_blocked(r, s, h); /* first: a refusal may end the stream */
    if (requests_enter(r, s, h->seq, command, h->origin)) {
        free(h);
        return ENTERED;
    }
    link_blocked(r, s, h, true);
    return command_traits(command)->queue == QUEUE_RESERVE ? NO_ROOM_FOR_ANY : NO_ROOM;
}

static enum entry serve(struct replica *r, struct client_stream *s)
{
    enum entry entry = ENTERED;
    uint64_t number = 0;
    struct list *at;

    while (entry == ENTERED && (at = list_first(&s->blocked)) != NULL) {
        struct blocked *h = container_of(at, struct blocked, place);
        uint64_t tried = h->number;

        entry = enter_first(r, s, h);
        if (entry == ENTERED)
            number = tried;
        arena_reset(&r->arena);
    }
    if (number != 0)
        deferred_entered(r, s, number);
    return entry;
}

/* ---- the leader's own ---- */

static bool enter_own(struct replica *r, const Coord__V1__Command *command)
{
    if (requests_queue(r, command, 0) == 0)
        return false;
    delays_queued(r, command);
    return true;
}

bool blocked_own(struct replica *r, const Coord__V1__Command *command)
{
    if (caches_let(r, command))
        return enter_own(r, command);
    r->blocked_count++;
    list_append(&r->blocked_own, &blocked_new(command)->place);
    return true;
}

static void drop_own(struct replica *r, struct blocked *h)
{
    r->blocked_count--;
    list_remove(&h->place);
    free(h);
}

void blocked_own_drop_all(struct replica *r)
{
    struct list *at;

    while ((at = list_first(&r->blocked_own)) != NULL)
        drop_own(r, container_of(at, struct blocked, place));
}

static bool serve_own(struct replica *r)
{
    struct list *next;
    bool entered = true;

    for (struct list *at = r->blocked_own.next; at != &r->blocked_own && entered; at = next) {
        struct blocked *h = container_of(at, struct blocked, place);
        const Coord__V1__Command *command = command_of(r, h);

        next = at->next;
        if (caches_let(r, command)) {
            entered = enter_own(r, command);
            if (entered)
                drop_own(r, h);
        }
        arena_reset(&r->arena);
    }
    return entered;
}

void blocked_serve(struct replica *r)
{
    struct list todo, *at;
    bool has_room;

    if (!r->caches.look || r->handing_over)
        return;
    r->caches.look = false;
    if (r->blocked_count == 0)
        return;
    has_room = serve_own(r);
    list_init(&todo);
    list_move_all(&todo, &r->blocking);
    while ((at = list_first(&todo)) != NULL) {
        enum entry entry;

        list_remove(at);
        list_append(&r->blocking, at);
        if (!has_room)
            continue;
        entry = serve(r, container_of(at, struct client_stream, blocking));
        has_room = entry != NO_ROOM_FOR_ANY;
        r->caches.look |= entry == NO_ROOM; /* again, when there is */
    }
    r->caches.look |= !has_room;
}
