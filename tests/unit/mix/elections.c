/* elections.c - candidates, who now and then lead, and observers, who must be told the truth: each
 * leader once and in order, with the value that it was elected with, and in the end the present
 * one. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tests/unit/mix/mix.h"

enum { REIGNS_MAX = 16384, OBSERVERS = 2, VALUE_BYTES = 24, TOLD_MS = 20000, LEADS_MS_MAX = 30 };

/* What somebody writes who was not elected. */
#define IMPOSTOR "impostor"

struct reign {
    uint64_t generation;
    char value[VALUE_BYTES];
    bool superseded, missed;
    int64_t at_ms; /* when it was told; of one that we had: when it was certainly ours still */
};

struct reigns {
    pthread_mutex_t mutex;
    struct reign list[REIGNS_MAX];
    int count;
    coord_observer *observer; /* owned; NULL: of our own */
};

static struct reigns ours = {.mutex = PTHREAD_MUTEX_INITIALIZER};
static struct reigns told[OBSERVERS] = {{.mutex = PTHREAD_MUTEX_INITIALIZER},
                                        {.mutex = PTHREAD_MUTEX_INITIALIZER}};

static uint64_t generation_of(const char *sequencer)
{
    coord_sequencer parsed = {.size = sizeof parsed};
    return coord_sequencer_parse(sequencer, &parsed) == COORD_OK ? parsed.generation : 0;
}

static void add(struct reigns *r, const struct reign *reign)
{
    pthread_mutex_lock(&r->mutex);
    if (r->count < REIGNS_MAX)
        r->list[r->count++] = *reign;
    pthread_mutex_unlock(&r->mutex);
}

static void on_leader(void *context, const coord_leadership *l)
{
    struct reign reign = {.superseded = l->superseded, .missed = l->missed, .at_ms = now_ms()};
    if (l->sequencer != NULL) {
        reign.generation = generation_of(l->sequencer);
        (void)snprintf(reign.value, sizeof reign.value, "%s", (const char *)l->value);
    }
    add(context, &reign);
}

void elections_begin(struct mix *m)
{
    char path[PATH_BYTES];
    path_of(m, "leader", 0, path);
    ours.count = 0;
    for (int i = 0; i < OBSERVERS; i++) {
        told[i].count = 0;
        coord_error e =
            coord_observe(m->judge, path, on_leader, &told[i], CALL_MS, &told[i].observer);
        if (e != COORD_OK)
            wrong(m, "nobody can observe: %s", coord_error_name(e));
    }
}

static void lead(struct worker *w, coord_election *election, struct reign *reign)
{
    if (!belief_enter(w, PLACES - 1, (struct belief){.election = election}))
        return;
    sleep_ms((int)prng_below(&w->prng, LEADS_MS_MAX));
    int64_t before_ms = now_ms();
    if (coord_election_safe_ms(election) > 0)
        reign->at_ms = before_ms;
    belief_leave(w, PLACES - 1);
}

static void check_not_leader(struct worker *w, const char *path, coord_lock *lock)
{
    void *value = NULL;
    char *sequencer = NULL;
    size_t length = 0;
    if (coord_leader(w->session, path, CALL_MS, &value, &length, &sequencer) != COORD_OK)
        return;
    if (strcmp(sequencer, coord_lock_sequencer(lock)) == 0)
        wrong(w->mix, "the holder of a plain lock is named as leader");
    coord_free(value);
    coord_free(sequencer);
}

/* Has the lock for something else, and writes the node: whoever leads is somebody else, or nobody.
 */
static void pretend(struct worker *w, const char *path)
{
    coord_node *node = NULL;
    coord_lock *lock = NULL;
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    if (any_open(w, w->session, path, COORD_CREATE, CALL_MS, &node) == COORD_OK &&
        coord_lock_acquire(node, some_ms(w), &lock) == COORD_OK) {
        o.if_sequencer = coord_lock_sequencer(lock);
        sane(w->mix, "a write",
             coord_set(w->session, path, IMPOSTOR, strlen(IMPOSTOR), &o, CALL_MS, NULL));
        check_not_leader(w, path, lock);
        sane(w->mix, "a write", coord_set(w->session, path, NULL, 0, &o, CALL_MS, NULL));
        sane(w->mix, "an unlock", any_unlock(w, lock, CALL_MS));
    }
    coord_node_close(node);
}

void elections_act(struct worker *w)
{
    char path[PATH_BYTES];
    struct reign reign = {0};
    coord_election *election = NULL;
    int64_t ms = some_ms(w);
    path_of(w->mix, "leader", 0, path);
    if (prng_chance(&w->prng, 1, 8)) {
        pretend(w, path);
        return;
    }
    int length = snprintf(reign.value, sizeof reign.value, "%d.%" PRIu64, w->number,
                          prng_next(&w->prng) >> 32);
    struct timed t = timed("campaign", ms);
    coord_error e = any_campaign(w, w->session, path, reign.value, (size_t)length, ms, &election);
    in_time(w->mix, &t);
    sane(w->mix, "a campaign", e);
    if (e != COORD_OK)
        return;
    reign.generation = generation_of(coord_election_sequencer(election));
    lead(w, election, &reign);
    add(&ours, &reign);
    ms = some_ms(w);
    t = timed("resign", ms);
    sane(w->mix, "a resignation", any_resign(w, election, ms));
    in_time(w->mix, &t);
}

/* ---- what is left ---- */

struct present {
    struct mix *mix;
    const char *path;
    char value[VALUE_BYTES]; /* of who leads */
    uint64_t generation;     /* 0: nobody */
};

static bool look(struct present *p)
{
    void *value = NULL;
    char *sequencer = NULL;
    size_t length = 0;
    coord_error e = coord_leader(p->mix->judge, p->path, CALL_MS, &value, &length, &sequencer);
    p->generation = 0;
    p->value[0] = '\0';
    if (e != COORD_OK)
        return e == COORD_ERR_NOT_HELD || e == COORD_ERR_NO_NODE;
    p->generation = generation_of(sequencer);
    (void)snprintf(p->value, sizeof p->value, "%s", (const char *)value);
    coord_free(value);
    coord_free(sequencer);
    return true;
}

static bool last_is(struct reigns *r, const struct present *p)
{
    pthread_mutex_lock(&r->mutex);
    const struct reign *last = r->count > 0 ? &r->list[r->count - 1] : NULL;
    bool right = last == NULL ? p->generation == 0
                              : last->generation == p->generation && !last->superseded &&
                                    strcmp(last->value, p->value) == 0;
    pthread_mutex_unlock(&r->mutex);
    return right;
}

static bool all_know_the_present(void *context)
{
    struct present *p = context;
    if (!look(p))
        return false;
    for (int i = 0; i < OBSERVERS; i++)
        if (!last_is(&told[i], p))
            return false;
    return true;
}

static void judge_present(struct present *p, const char *when)
{
    if (eventually(all_know_the_present, p, TOLD_MS))
        return;
    for (int i = 0; i < OBSERVERS; i++) {
        const struct reign *last = &told[i].list[told[i].count > 0 ? told[i].count - 1 : 0];
        if (!last_is(&told[i], p))
            wrong(p->mix,
                  "%s, '%s' leads (%" PRIu64 "), and an observer was told '%s' (%" PRIu64 "%s)",
                  when, p->value, p->generation, last->value, last->generation,
                  last->superseded ? ", superseded" : "");
    }
}

static bool is_cleared(void *context)
{
    const struct present *p = context;
    void *content = NULL;
    size_t length = 0;
    coord_error e = coord_get(p->mix->judge, p->path, CALL_MS, &content, &length, NULL);
    bool cleared = e == COORD_ERR_NO_NODE ||
                   (e == COORD_OK && (length == 0 || strcmp(content, IMPOSTOR) == 0));
    if (e == COORD_OK)
        coord_free(content);
    return cleared;
}

/* What an observer was told of one of ours; later words on the same one count. */
static const struct reign *find(const struct reigns *r, uint64_t generation)
{
    for (int i = r->count - 1; i >= 0; i--)
        if (r->list[i].generation == generation)
            return &r->list[i];
    return NULL;
}

static void judge_told(struct mix *m, const struct reigns *r)
{
    bool missed = false;
    uint64_t last = 0;
    for (int i = 0; i < r->count; i++) {
        missed |= r->list[i].missed;
        if (r->list[i].generation != 0 && r->list[i].generation < last)
            wrong(m, "an observer was told of a leader after its successor");
        if (r->list[i].generation != 0)
            last = r->list[i].generation;
        if (strcmp(r->list[i].value, IMPOSTOR) == 0)
            wrong(m, "an observer was told that somebody led who was never elected");
    }
    for (int i = 0; i < ours.count; i++) {
        const struct reign *own = &ours.list[i], *heard = find(r, own->generation);
        if (heard == NULL && !missed)
            wrong(m, "an observer was never told that '%s' led", own->value);
        if (heard != NULL && !heard->superseded && strcmp(heard->value, own->value) != 0)
            wrong(m, "'%s' led, and an observer was told '%s'", own->value, heard->value);
        if (heard != NULL && heard->superseded && heard->at_ms < own->at_ms)
            wrong(m, "an observer was told that '%s' was superseded, while it led", own->value);
    }
}

void elections_judge(struct mix *m)
{
    char path[PATH_BYTES];
    struct present present = {.mix = m, .path = path};
    coord_election *election = NULL;
    path_of(m, "leader", 0, path);
    judge_present(&present, "after the round");
    trouble_outsider_ends(m);
    if (!eventually(is_cleared, &present, TOLD_MS))
        wrong(m, "nobody leads, and somebody's value stands in the node");
    coord_error e = coord_campaign(m->judge, path, "last", 4, CALL_MS, &election);
    if (e != COORD_OK)
        wrong(m, "nobody can be elected any more: %s", coord_error_name(e));
    judge_present(&present, "at the end");
    if (e == COORD_OK)
        (void)coord_resign(election, CALL_MS);
    for (int i = 0; i < OBSERVERS; i++) {
        coord_observe_close(told[i].observer);
        judge_told(m, &told[i]);
    }
}
