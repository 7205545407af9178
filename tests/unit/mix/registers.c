/* registers.c - each worker writes rising numbers into a node of its own, by calls that block and
 * by others; everybody reads all of them, also from the cache. What was acknowledged is seen, and
 * what was certainly not applied is never seen. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/mix/mix.h"

enum { VALUES_MAX = 1 << 17, TOLD_LATE_MS = 15000 };

/* By number of the worker. */
static struct {
    atomic_uint_fast64_t acknowledged;
    _Atomic unsigned char not_applied[VALUES_MAX];
} registers[WORKERS];

void registers_begin(struct mix *m)
{
    for (int i = 0; i < WORKERS; i++) {
        char path[PATH_BYTES];
        path_of(m, "register", i, path);
        atomic_store(&registers[i].acknowledged, 0);
        for (int value = 0; value < VALUES_MAX; value++)
            atomic_store_explicit(&registers[i].not_applied[value], 0, memory_order_relaxed);
        coord_error e = coord_create(m->judge, path, "0", 1, NULL, CALL_MS, NULL);
        if (e != COORD_OK)
            wrong(m, "%s cannot be made: %s", path, coord_error_name(e));
    }
}

static void on_event(void *context, const coord_event *e)
{
    atomic_store(&((struct worker *)context)->told, e->revision);
}

void registers_watch(struct worker *w)
{
    char path[PATH_BYTES];
    path_of(w->mix, "register", w->number, path);
    sane(w->mix, "a watch",
         coord_watch_open(w->session, path, COORD_WATCH_CONTENT, on_event, w, CALL_MS, NULL,
                          &w->watch));
}

/* The event of a write comes before its answer, unless the deadline is there, or callbacks once
 * took so long that the library waits for them no more. */
static coord_error set_and_hear(struct worker *w, const char *path, const char *text, size_t length,
                                int64_t ms)
{
    coord_stat stat;
    int64_t begun_ms = now_ms();
    coord_error e = coord_set(w->session, path, text, length, NULL, ms, &stat);
    uint64_t told = atomic_load(&w->told);
    if (e == COORD_OK && ms > LONG_MS && w->watch != NULL && told < stat.content_generation &&
        now_ms() - begun_ms < LONG_MS && !atomic_load(&w->mix->waited))
        wrong(w->mix, "write %s was answered after %d ms, at %" PRIu64 ", and told was %" PRIu64,
              text, (int)(now_ms() - begun_ms), stat.content_generation, told);
    return e;
}

/* A call that does not block: its answer, told once. */
struct later {
    atomic_int told;
    coord_error error;
    uint64_t value;
};

static void on_told(void *context, const coord_result *result)
{
    struct later *l = context;
    l->error = result->error;
    l->value = result->content != NULL ? strtoull(result->content, NULL, 10) : 0;
    atomic_fetch_add(&l->told, 1);
}

static bool was_told(void *context)
{
    return atomic_load(&((struct later *)context)->told) > 0;
}

/* One that is never told may still be told later: then nobody frees it. */
static coord_error wait_for(struct worker *w, struct later *l, int64_t ms, uint64_t *ret_value)
{
    if (!eventually(was_told, l, (int)ms + TOLD_LATE_MS)) {
        wrong(w->mix, "a call that does not block was never answered");
        return COORD_ERR_MAYBE_APPLIED;
    }
    coord_error e = l->error;
    *ret_value = l->value;
    free(l);
    return e;
}

static coord_error set(struct worker *w, const char *path, const char *text, size_t length,
                       int64_t ms)
{
    struct later *l = NULL;
    uint64_t unused;
    if (prng_chance(&w->prng, 1, 2))
        return set_and_hear(w, path, text, length, ms);
    l = calloc(1, sizeof *l);
    coord_error e = coord_set_async(w->session, path, text, length, NULL, ms, on_told, l);
    if (e == COORD_OK)
        return wait_for(w, l, ms, &unused);
    free(l);
    return e;
}

void registers_write(struct worker *w)
{
    char path[PATH_BYTES], text[24];
    int64_t ms = some_ms(w);
    uint64_t value = w->written + 1;
    if (value >= VALUES_MAX)
        return;
    w->written = value;
    path_of(w->mix, "register", w->number, path);
    int length = snprintf(text, sizeof text, "%" PRIu64, value);
    struct timed t = timed("set", ms);
    coord_error e = set(w, path, text, (size_t)length, ms);
    in_time(w->mix, &t);
    if (e == COORD_OK)
        atomic_store(&registers[w->number].acknowledged, value);
    else if (e == COORD_ERR_TIMEOUT || e == COORD_ERR_CANCELLED || e == COORD_ERR_THROTTLED)
        atomic_store(&registers[w->number].not_applied[value], 1);
    else if (e != COORD_ERR_MAYBE_APPLIED && e != COORD_ERR_EXPIRED)
        wrong(w->mix, "a write is %s: %s", coord_error_name(e), coord_error_detail());
}

static coord_error get(struct worker *w, const char *path, coord_freshness freshness, int64_t ms,
                       uint64_t *ret_value)
{
    coord_read_options o = COORD_READ_OPTIONS_INIT;
    void *content = NULL;
    size_t length = 0;
    if (freshness == COORD_LEASE && prng_chance(&w->prng, 1, 2)) {
        struct later *l = calloc(1, sizeof *l);
        coord_error e = coord_get_async(w->session, path, ms, on_told, l);
        if (e == COORD_OK)
            return wait_for(w, l, ms, ret_value);
        free(l);
        return e;
    }
    o.freshness = freshness;
    coord_error e = coord_get_with(w->session, path, &o, ms, &content, &length, NULL, NULL);
    if (e == COORD_OK) {
        *ret_value = strtoull(content, NULL, 10);
        coord_free(content);
    }
    return e;
}

void registers_read(struct worker *w)
{
    static const coord_freshness all[] = {COORD_CACHED, COORD_CACHED, COORD_LEASE, COORD_QUORUM};
    char path[PATH_BYTES];
    int64_t ms = some_ms(w);
    int number = (int)prng_below(&w->prng, WORKERS);
    coord_freshness freshness = all[prng_below(&w->prng, sizeof all / sizeof all[0])];
    uint64_t least = atomic_load(&registers[number].acknowledged), value = 0;
    path_of(w->mix, "register", number, path);
    struct timed t = timed("get", ms);
    coord_error e = get(w, path, freshness, ms, &value);
    in_time(w->mix, &t);
    if (e != COORD_OK)
        return;
    if (value < least)
        wrong(w->mix, "%s (freshness %d) is %" PRIu64 ", and %" PRIu64 " was acknowledged before",
              path, (int)freshness, value, least);
    if (value >= VALUES_MAX || atomic_load(&registers[number].not_applied[value]))
        wrong(w->mix, "%s is %" PRIu64 ", which was not applied", path, value);
}
