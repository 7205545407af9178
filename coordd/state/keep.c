/* keep.c - see keep.h. */
#include "coordd/state/keep.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/lock.h"
#include "coordd/state/session.h"
#include "coordd/state/text.h"
#include "libcoord/base/check.h"

static int compare_end(const void *key, const struct avl_node *node)
{
    const struct keep_end *a = key, *b = &container_of(node, struct keep, by_end)->end;
    return a->ends_ms != b->ends_ms ? compare_numbers(a->ends_ms, b->ends_ms)
                                    : compare_numbers(a->session, b->session);
}

static void insert(struct state *s, struct keep *keep)
{
    CHECK(avl_insert(&s->keeps.by_end, &keep->by_end, &keep->end, compare_end) == NULL);
}

void keep_attach(struct state *s, struct session *session)
{
    session->keep = check_calloc(1, sizeof *session->keep);
    session->keep->end.session = session->id;
    insert(s, session->keep);
}

void keep_set_end(struct state *s, struct keep *keep, uint64_t ends_ms)
{
    avl_remove(&s->keeps.by_end, &keep->by_end);
    keep->end.ends_ms = ends_ms;
    insert(s, keep);
}

void keep_set_note(struct keep *keep, struct slice note)
{
    CHECK(note.length <= KEEP_NOTE_BYTES_MAX);
    if (note.length == 0)
        return;
    memcpy(keep->note, note.data, note.length);
    keep->note[note.length] = '\0';
}

uint32_t keeps_of_lock(const struct lock *lock)
{
    return lock == NULL ? 0 : lock->kept_count;
}

/* ---- for the service ---- */

struct keep_clock state_keep_clock(const struct state *s)
{
    return s->keeps.clock;
}

size_t state_keeps_count(const struct state *s)
{
    return s->keeps.by_end.count;
}

const struct keep_end *state_keep_after(const struct state *s, struct keep_end after)
{
    const struct avl_node *found = avl_above(&s->keeps.by_end, &after, compare_end);
    return found == NULL ? NULL : &container_of(found, struct keep, by_end)->end;
}

const struct keep_end *state_keep_of(const struct state *s, uint64_t session)
{
    const struct session *found = sessions_find(s, session);
    return found == NULL || found->keep == NULL ? NULL : &found->keep->end;
}

/* ---- records ---- */

void keep_put_value(const struct keep *keep, struct buffer *value)
{
    buffer_put_u64(value, keep->end.ends_ms);
    buffer_put_u64(value, keep->until_ms);
    buffer_put_slice(value, slice_of_string(keep->note));
}

bool keep_load(struct state *s, struct keep *keep, struct reader *r)
{
    keep_set_end(s, keep, reader_u64(r));
    keep->until_ms = reader_u64(r);
    struct slice note = reader_slice(r);
    if (note.length > KEEP_NOTE_BYTES_MAX || !text_is_utf8(note))
        return false;
    keep_set_note(keep, note);
    return true;
}

struct record *keep_load_clock(struct state *s, struct slice key, struct slice value)
{
    struct reader r = reader_of(value);
    struct keep_clock *clock = &s->keeps.clock;
    clock->clock_ms = reader_u64(&r);
    clock->wall_ms = reader_u64(&r);
    s->keeps.has_clock = true;
    bool in_range = clock->clock_ms <= KEEP_CLOCK_MS_MAX && clock->wall_ms <= KEEP_CLOCK_MS_MAX;
    return key.length == 0 && reader_done(&r) && in_range ? &s->keeps.record : NULL;
}

/* ---- invariants ---- */

static int compare_generations(const void *a, const void *b)
{
    return compare_numbers(*(const uint64_t *)a, *(const uint64_t *)b);
}

/* True if no other holder of the lock has the generation of a kept holder. */
static bool kept_generations_are_unique(const struct lock *lock)
{
    const struct list *head = &lock->holders;
    uint64_t *kept = check_calloc(lock->kept_count, sizeof *kept);
    size_t count = 0, matches = 0;
    for (const struct list *at = head->next; at != head; at = at->next) {
        const struct claim *claim = container_of(at, struct claim, place);
        if (claim->session->keep != NULL)
            kept[count++] = claim->generation;
    }
    qsort(kept, count, sizeof *kept, compare_generations);
    for (size_t i = 1; i < count; i++)
        matches += kept[i - 1] == kept[i];
    for (const struct list *at = head->next; at != head; at = at->next)
        matches += bsearch(&container_of(at, struct claim, place)->generation, kept, count,
                           sizeof *kept, compare_generations) != NULL;
    free(kept);
    return matches == count;
}

const char *keep_check(const struct state *s)
{
    for (struct avl_node *a = avl_first(&s->keeps.by_end); a != NULL; a = avl_next(a)) {
        const struct keep *keep = container_of(a, struct keep, by_end);
        const struct session *n = sessions_find(s, keep->end.session);
        if (n == NULL || n->keep != keep)
            return "keep: session";
        if (n->locks_count != 1 || n->waits_count != 0 || n->ephemerals.count != 0 ||
            n->kept.count != 0 || session_hold(n) != STATE_HOLD_NONE)
            return "keep: its session must have one lock and nothing else";
        if (!s->keeps.has_clock || n->ttl_ms == 0 || n->ttl_ms > KEEP_MS_MAX ||
            keep->end.ends_ms > s->keeps.clock.clock_ms + n->ttl_ms)
            return "keep: end";
    }
    for (struct avl_node *a = avl_first(&s->locks); a != NULL; a = avl_next(a)) {
        const struct lock *lock = container_of(a, struct lock, by_path);
        if (lock->kept_count > 0 && !kept_generations_are_unique(lock))
            return "keep: another holder has its sequencer";
    }
    return NULL;
}
