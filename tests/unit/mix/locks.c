/* locks.c - locks that are waited for, tried, shared, given back in no time, and held on nodes that
 * their holder deletes. Two believers must never be, and what was given back can be had again. */
#include <string.h>

#include "tests/unit/mix/mix.h"

enum { PASSES_ON_MS = 20000, HOLD_MS_MAX = 4, DELETED_MS_MAX = 100 };

static pthread_mutex_t inside_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct belief inside[PLACES][WORKERS];

static bool believes(const struct belief *b)
{
    return (b->lock != NULL && coord_lock_safe_ms(b->lock) > 0) ||
           (b->election != NULL && coord_election_safe_ms(b->election) > 0);
}

/* Nobody frees what it is about while the mutex is held. */
bool belief_enter(struct worker *w, int place, struct belief belief)
{
    pthread_mutex_lock(&inside_mutex);
    bool safe = believes(&belief);
    for (int i = 0; i < WORKERS && safe; i++) {
        const struct belief *other = &inside[place][i];
        if (!(belief.shared && other->shared) && believes(other) && believes(&belief))
            wrong(w->mix, "workers %d and %d both believe to hold %d", w->number, i, place);
    }
    if (safe)
        inside[place][w->number] = belief;
    pthread_mutex_unlock(&inside_mutex);
    return safe;
}

void belief_leave(struct worker *w, int place)
{
    pthread_mutex_lock(&inside_mutex);
    memset(&inside[place][w->number], 0, sizeof inside[place][0]);
    pthread_mutex_unlock(&inside_mutex);
}

static void close_node(struct worker *w, int lock)
{
    coord_node_close(w->nodes[lock]);
    w->nodes[lock] = NULL;
}

void locks_close(struct worker *w)
{
    for (int i = 0; i < LOCKS; i++)
        close_node(w, i);
}

static bool open_node_of(struct worker *w, int lock)
{
    char path[PATH_BYTES];
    path_of(w->mix, "lock", lock, path);
    if (w->nodes[lock] != NULL)
        return true;
    struct timed t = timed("open", CALL_MS);
    coord_error e = any_open(w, w->session, path, COORD_CREATE, CALL_MS, &w->nodes[lock]);
    in_time(w->mix, &t);
    return e == COORD_OK;
}

/* What the cell says of a lock that we believe in before and afterwards. */
static void check(struct worker *w, coord_lock *lock)
{
    bool before = coord_lock_safe_ms(lock) > 0;
    struct timed t = timed("check", CALL_MS);
    coord_error e = any_check_sequencer(w, w->session, coord_lock_sequencer(lock), CALL_MS);
    in_time(w->mix, &t);
    if (before && e == COORD_ERR_STALE_SEQUENCER && coord_lock_safe_ms(lock) > 0)
        wrong(w->mix, "worker %d believes in a lock that the cell does not know", w->number);
}

static void hold(struct worker *w, int lock, coord_lock *held, bool shared)
{
    if (!belief_enter(w, lock, (struct belief){.lock = held, .shared = shared}))
        return;
    if (prng_chance(&w->prng, 1, 2))
        sleep_ms((int)prng_below(&w->prng, HOLD_MS_MAX));
    if (prng_chance(&w->prng, 1, 8))
        check(w, held);
    /* Given back in jeopardy, when others may have taken it by force. */
    while (atomic_load(&w->mix->cut) && coord_lock_safe_ms(held) > 0)
        sleep_ms(HOLD_MS_MAX);
    if (!shared && prng_chance(&w->prng, 1, 8)) {
        struct timed t = timed("delete", CALL_MS);
        sane(w->mix, "deleting", any_node_delete(w, w->nodes[lock], CALL_MS));
        in_time(w->mix, &t);
        check(w, held);
        /* Somebody else makes it anew, and locks that. */
        sleep_ms((int)prng_below(&w->prng, DELETED_MS_MAX));
    }
    belief_leave(w, lock);
}

void locks_act(struct worker *w)
{
    int lock = (int)prng_below(&w->prng, LOCKS);
    coord_lock_options o = COORD_LOCK_OPTIONS_INIT;
    coord_lock *held = NULL;
    int64_t ms = some_ms(w);
    if (!open_node_of(w, lock))
        return;
    o.shared = prng_chance(&w->prng, 1, 4);
    bool tries = prng_chance(&w->prng, 1, 8);
    struct timed t = timed(tries ? "try" : "acquire", ms);
    coord_error e = tries ? any_trylock_with(w, w->nodes[lock], &o, ms, &held)
                          : any_lock_acquire_with(w, w->nodes[lock], &o, ms, &held);
    in_time(w->mix, &t);
    sane(w->mix, "a lock", e);
    if (e == COORD_OK) {
        hold(w, lock, held, o.shared);
        ms = some_ms(w);
        t = timed("unlock", ms);
        sane(w->mix, "an unlock", any_unlock(w, held, ms));
        in_time(w->mix, &t);
    }
    if (e == COORD_ERR_INSTANCE_GONE || prng_chance(&w->prng, 1, 16))
        close_node(w, lock);
}

static bool none_is_left(void *context)
{
    struct mix *m = context;
    coord_lock_listing *left = NULL;
    if (coord_locks(m->judge, m->folder, NULL, 0, CALL_MS, &left) != COORD_OK)
        return false;
    bool none = left->count == 0;
    coord_lock_listing_free(left);
    return none;
}

/* All were given back, or never had: the sessions live on, and nothing else ends what they hold. */
void locks_judge(struct mix *m)
{
    if (!eventually(none_is_left, m, PASSES_ON_MS)) {
        coord_lock_listing *left = NULL;
        if (coord_locks(m->judge, m->folder, NULL, 0, CALL_MS, &left) != COORD_OK)
            wrong(m, "the locks cannot be listed");
        for (size_t i = 0; left != NULL && i < left->count; i++)
            wrong(m, "%s was given back, and yet %zu hold it and %zu wait", left->locks[i].path,
                  left->locks[i].holders_count, left->locks[i].waiters_count);
        coord_lock_listing_free(left);
    }
    for (int i = 0; i < LOCKS; i++) {
        char path[PATH_BYTES];
        coord_node *node = NULL;
        coord_lock *lock = NULL;
        path_of(m, "lock", i, path);
        coord_error e = coord_open(m->judge, path, COORD_CREATE, CALL_MS, &node);
        if (e == COORD_OK)
            e = coord_lock_acquire(node, CALL_MS, &lock);
        if (e == COORD_OK)
            e = coord_unlock(lock, CALL_MS);
        if (e != COORD_OK)
            wrong(m, "%s cannot be locked any more: %s", path, coord_error_name(e));
        coord_node_close(node);
    }
}
