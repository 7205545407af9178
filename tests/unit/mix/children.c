/* children.c - many children come and go in few revisions, below a node that is watched by somebody
 * slow. Whoever makes up the events has what a listing shows, unless it was told to read anew. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/mix/mix.h"

enum {
    BLOCK = 100, /* children of one transaction */
    BLOCKS = 3,  /* of a worker */
    BURST = 4,   /* transactions, one after the other */
    CHILDREN = WORKERS * BLOCKS * BLOCK,
    LAST = CHILDREN, /* made when the round is over */
    WATCHES = 2,
    SLOW_ONE_IN = 64,
    SLOW_MS = 30,
    TOLD_MS = 30000,
};

static struct watching {
    pthread_mutex_t mutex;
    coord_watch *watch;
    bool there[CHILDREN + 1];
    uint64_t anew; /* what is not later than this is to be read; 0: nothing is */
    uint64_t random;
} watching[WATCHES] = {{.mutex = PTHREAD_MUTEX_INITIALIZER}, {.mutex = PTHREAD_MUTEX_INITIALIZER}};

static void on_event(void *context, const coord_event *e)
{
    struct watching *w = context;
    pthread_mutex_lock(&w->mutex);
    if (e->kind == COORD_EVENT_RESYNC)
        w->anew = e->revision;
    else
        w->there[strtoul(strrchr(e->path, '/') + 1, NULL, 10)] = e->kind == COORD_EVENT_CHILD_ADDED;
    bool slow = ++w->random % SLOW_ONE_IN == 0;
    pthread_mutex_unlock(&w->mutex);
    if (slow)
        sleep_ms(SLOW_MS);
}

void children_begin(struct mix *m)
{
    char path[PATH_BYTES];
    coord_watch_options o = COORD_WATCH_OPTIONS_INIT;
    path_of(m, "children", 0, path);
    coord_error e = coord_create(m->judge, path, NULL, 0, NULL, CALL_MS, NULL);
    for (int i = 0; i < WATCHES; i++) {
        memset(watching[i].there, 0, sizeof watching[i].there);
        watching[i].anew = 0;
    }
    o.what = COORD_WATCH_CHILDREN;
    if (e == COORD_OK)
        e = coord_watch_open(m->slow_session, path, o.what, on_event, &watching[0], CALL_MS, NULL,
                             &watching[0].watch);
    if (e == COORD_OK)
        e = coord_watch_open_with(m->slow_session, path, &o, on_event, &watching[1], CALL_MS, NULL,
                                  &watching[1].watch);
    if (e != COORD_OK)
        wrong(m, "%s cannot be watched: %s", path, coord_error_name(e));
}

/* All of a block are made, or else deleted. */
static void change(struct worker *w, int block, bool makes)
{
    char folder[PATH_BYTES], path[PATH_BYTES + 16];
    coord_txn *txn = NULL;
    path_of(w->mix, "children", 0, folder);
    if (coord_txn_new(w->session, &txn) != COORD_OK)
        return;
    for (int i = 0; i < BLOCK; i++) {
        int child = (w->number * BLOCKS + block) * BLOCK + i;
        (void)snprintf(path, sizeof path, "%s/%d", folder, child);
        coord_error e =
            makes ? coord_txn_create(txn, path, NULL, 0, NULL) : coord_txn_delete(txn, path, NULL);
        if (e != COORD_OK)
            wrong(w->mix, "%s is no part of a transaction: %s", path, coord_error_name(e));
    }
    struct timed t = timed("transaction", CALL_MS);
    /* What is there already, or not, is refused. */
    sane(w->mix, "a transaction", coord_txn_commit(txn, CALL_MS, NULL));
    in_time(w->mix, &t);
    coord_txn_free(txn);
}

void children_act(struct worker *w)
{
    for (int i = 0; i < BURST && !atomic_load(&w->mix->over); i++) {
        bool makes = prng_chance(&w->prng, 1, 2);
        change(w, (int)prng_below(&w->prng, BLOCKS), makes);
    }
}

static bool all_heard_the_last(void *context)
{
    (void)context;
    bool all = true;
    for (int i = 0; i < WATCHES; i++) {
        pthread_mutex_lock(&watching[i].mutex);
        all = all && watching[i].there[LAST];
        pthread_mutex_unlock(&watching[i].mutex);
    }
    return all;
}

/* A child that is there; and one that was read anew counts only if it is later. */
static int count_unknown(const struct watching *w, const coord_listing *page, bool *listed)
{
    int unknown = 0;
    for (size_t i = 0; i < page->count; i++) {
        unsigned long child = strtoul(page->entries[i].name, NULL, 10);
        listed[child] = true;
        unknown += !w->there[child] && page->entries[i].stat.instance > w->anew;
    }
    return unknown;
}

static void judge_one(struct mix *m, const struct watching *w, const char *path)
{
    static bool listed[CHILDREN + 1];
    char after[PATH_BYTES] = "";
    int unknown = 0, gone = 0;
    memset(listed, 0, sizeof listed);
    for (bool more = true; more;) {
        coord_listing *page = NULL;
        coord_error e =
            coord_list(m->judge, path, after[0] != '\0' ? after : NULL, 0, CALL_MS, &page);
        if (e != COORD_OK) {
            wrong(m, "%s cannot be listed: %s", path, coord_error_name(e));
            return;
        }
        unknown += count_unknown(w, page, listed);
        more = page->more;
        if (page->count > 0)
            (void)snprintf(after, sizeof after, "%s", page->entries[page->count - 1].name);
        coord_listing_free(page);
    }
    for (int i = 0; i <= CHILDREN; i++)
        gone += w->there[i] && !listed[i];
    if (unknown > 0 || (gone > 0 && w->anew == 0))
        wrong(m, "watch %d was not told of %d children that came and %d that went%s",
              (int)(w - watching), unknown, gone,
              w->anew > 0 ? ", behind what it had to read" : "");
}

void children_judge(struct mix *m)
{
    char path[PATH_BYTES], last[PATH_BYTES + 16];
    path_of(m, "children", 0, path);
    (void)snprintf(last, sizeof last, "%s/%d", path, LAST);
    coord_error e = coord_create(m->judge, last, NULL, 0, NULL, CALL_MS, NULL);
    if (e != COORD_OK)
        wrong(m, "%s cannot be made: %s", last, coord_error_name(e));
    if (!eventually(all_heard_the_last, NULL, TOLD_MS))
        wrong(m, "a watch is not told of what comes now");
    for (int i = 0; i < WATCHES; i++) {
        coord_watch_close(watching[i].watch);
        judge_one(m, &watching[i], path);
    }
}
