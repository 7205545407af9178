/* span.c - see span.h. */
#include "libcoord/src/api/span.h"

#include "libcoord/base/check.h"
#include "libcoord/src/api/call.h"

static atomic_uint_fast64_t spans_count;
static _Thread_local uint64_t current; /* 0 outside a span */
static _Thread_local unsigned depth;
/* Guards `confirmation` of all clients. No other mutex is taken while it is held. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

void span_begin(void)
{
    if (depth++ == 0)
        current = atomic_fetch_add(&spans_count, 1) + 1;
}

void span_end(void)
{
    CHECK(depth > 0);
    if (--depth == 0)
        current = 0;
}

uint64_t span_current(void)
{
    return current;
}

Coord__V1__Confirmation span_ask(struct coord_client *client, uint64_t span)
{
    pthread_mutex_lock(&mutex);
    Coord__V1__Confirmation m = confirmation_ask(&client->confirmation, span);
    pthread_mutex_unlock(&mutex);
    return m;
}

void span_note(struct coord_client *client, uint64_t span, uint64_t term, uint64_t revision)
{
    pthread_mutex_lock(&mutex);
    confirmation_note(&client->confirmation, span, term, revision);
    pthread_mutex_unlock(&mutex);
}
