/* semaphore.c - see semaphore.h. */
#include "coordd/state/semaphore.h"

#include <stdio.h>
#include <string.h>

#include "coordd/state/commands/family.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "libcoord/base/permit.h"

enum { PATH_BYTES = LIMIT_PATH_BYTES + PERMIT_NAME_BYTES, WHY_BYTES = PATH_BYTES + 80 };

/* ---- names ---- */

static void path_of(const char *gate, uint32_t number, uint32_t limit, char out[PATH_BYTES])
{
    (void)snprintf(out, PATH_BYTES, PERMIT_PATH_FORMAT, gate[1] != '\0' ? gate : "", number, limit);
}

/* Returns the prefix that the paths of all the gate's permits share. The paths with this prefix are
 * adjacent in the tree's order. */
static struct slice stem_of(const char *gate, char out[PATH_BYTES])
{
    (void)snprintf(out, PATH_BYTES, "%s/" PERMIT_PREFIX, gate[1] != '\0' ? gate : "");
    return slice_of_string(out);
}

static bool begins_with(struct slice path, struct slice stem)
{
    return path.length >= stem.length && memcmp(path.data, stem.data, stem.length) == 0;
}

static struct permit permit_at(struct slice path, struct slice stem)
{
    size_t start = stem.length - strlen(PERMIT_PREFIX);
    return permit_of_name(slice_of(path.data + start, path.length - start));
}

bool semaphore_names_permit(struct slice path)
{
    return !path_is_root(path) && permit_of_name(path_name(path)).limit != 0;
}

bool semaphore_has_permits(const struct node *node)
{
    const struct node *first = node_child_above(node, slice_of_string(PERMIT_PREFIX));
    return first != NULL && permit_of_name(node_name(first)).limit != 0;
}

enum err semaphore_check(const Coord__V1__Acquire *c, const struct checking *k)
{
    char longest[PATH_BYTES];
    if (c->permits > PERMITS_MAX)
        return no(k, ERR_INVALID, "permits: more than 1000");
    if (c->mode != COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE ||
        c->on_grant_case != COORD__V1__ACQUIRE__ON_GRANT__NOT_SET)
        return no(k, ERR_INVALID, "permits: a permit is exclusive, and sets no content");
    path_of(c->path, c->permits, c->permits, longest);
    return check_path(longest, k);
}

/* The caller may get any permit, and some may have lists of their own. */
enum err semaphore_authorize(struct step *step, const Coord__V1__Acquire *c)
{
    char buffer[PATH_BYTES];
    struct slice stem = stem_of(c->path, buffer);
    enum err e = ERR_OK;
    for (const struct acl *list = acl_above(step->state, stem);
         e == ERR_OK && list != NULL && begins_with(list->path, stem);
         list = acl_above(step->state, list->path)) {
        if (permit_at(list->path, stem).limit == c->permits)
            e = need_at(step, list->path, ACL_LOCK);
    }
    return e;
}

/* ---- which permits are taken ---- */

struct permit_usage {
    uint32_t limit;
    uint32_t other_limit; /* the limit of a taken permit, if it differs; 0: none */
    bool crowded;         /* there were more than SEMAPHORE_LOOKS_MAX locks to examine */
    bool taken[PERMITS_MAX];
};

/* Finds out which permits are taken. A permit that is held, delayed or waited for has a struct
 * lock. */
static void survey_take(struct permit_usage *v, const struct state *s, const char *gate,
                        uint32_t limit)
{
    char buffer[PATH_BYTES];
    struct slice stem = stem_of(gate, buffer);
    uint32_t looks = 0;
    *v = (struct permit_usage){.limit = limit};
    for (const struct lock *l = lock_at_least(s, stem);
         l != NULL && !v->crowded && begins_with(lock_path(l), stem); l = lock_next_in_tree(l)) {
        struct permit permit = permit_at(lock_path(l), stem);
        if (permit.limit == limit)
            v->taken[permit.number - 1] = true;
        else if (permit.limit != 0)
            v->other_limit = permit.limit;
        v->crowded = ++looks > SEMAPHORE_LOOKS_MAX;
    }
}

/* Returns the number of the lowest free permit, or 0. */
static uint32_t first_free(const struct permit_usage *v)
{
    const bool *found = memchr(v->taken, false, v->limit);
    return found == NULL ? 0 : (uint32_t)(found - v->taken) + 1;
}

static struct claim *first_applicant(const struct lock *gate)
{
    return container_of(gate->applicants.next, struct claim, place);
}

bool semaphore_is_full(const struct state *s, const struct lock *gate)
{
    struct permit_usage v;
    survey_take(&v, s, gate->path, first_applicant(gate)->permits);
    return v.crowded || first_free(&v) == 0;
}

/* ---- judging ---- */

static enum err refuse(struct step *step, enum err e, const char *why)
{
    return step_refuse(step, e, step_keep_text(step, slice_of_string(why)));
}

/* Writes the path of the permit to grant next. Returns ERR_LOCK_HELD if none is free, or another
 * error that refuses the applicant. */
static enum err choose(struct step *step, const struct permit_usage *v, const char *gate,
                       char path[PATH_BYTES])
{
    char why[WHY_BYTES];
    if (v->crowded)
        return step_refuse(step, ERR_QUOTA,
                           "path: too many locks are named like its permits; the limit is 4096");
    if (v->other_limit != 0) {
        (void)snprintf(why, sizeof why, "limit: is %u, but the current holders use the limit %u",
                       v->limit, v->other_limit);
        return refuse(step, ERR_INVALID, why);
    }
    if (first_free(v) == 0) {
        (void)snprintf(why, sizeof why, "all %u permits are held", v->limit);
        return refuse(step, ERR_LOCK_HELD, why);
    }
    path_of(gate, first_free(v), v->limit, path);
    const struct node *node = node_find(step->state, slice_of_string(path));
    if (node != NULL && (node->ephemeral != NULL || node->znode != NULL))
        return step_refuse(step, ERR_INVALID,
                           "path: the node of its permit is ephemeral, or a ZooKeeper tree");
    return node != NULL ? ERR_OK : command_judge_node(step, path, 0);
}

enum err semaphore_judge(struct step *step, const Coord__V1__Acquire *c, const struct node *node)
{
    char path[PATH_BYTES], why[WHY_BYTES];
    struct permit_usage v;
    survey_take(&v, step->state, c->path, c->permits);
    enum err e = choose(step, &v, c->path, path);
    if (e != ERR_OK || node == NULL || node->lock == NULL)
        return e;
    /* A permit is free, so a client that holds the gate to choose one itself will soon release it.
     * This answer is stored and hashed. */
    const struct list *holder = list_first(&node->lock->holders);
    if (!c->wait && holder != NULL && !container_of(holder, struct claim, place)->stops)
        return step_refuse_for(step, ERR_UNSUPPORTED, REASON_GATE_HELD,
                               "permits: an older client holds the queue");
    (void)snprintf(why, sizeof why, "a permit is free, but the lock of %s stops admissions",
                   c->path);
    return refuse(step, ERR_LOCK_HELD, why);
}

/* ---- admitting ---- */

static void grant(struct step *step, struct claim *applicant, const char *path)
{
    struct node *node = command_make_node(step, path, applicant->lock->node->transient);
    struct session *session = applicant->session;
    const struct claim_terms terms = {.handle = applicant->handle,
                                      .seq = applicant->seq,
                                      .mode = applicant->mode,
                                      .lock_delay_ms = applicant->lock_delay_ms};
    uint64_t since_ms = applicant->since_ms;
    lock_leave(step->state, applicant);
    struct claim *claim = lock_join(step->state, node, session, &terms);
    claim->since_ms = since_ms; /* it is granted at once, and its wait began at the gate */
    command_settle_lock(step, claim->lock, false);
}

static void admit_at(struct step *step, struct lock *gate)
{
    uint32_t before = gate->applicants_count;
    struct permit_usage v = {.limit = 0};
    while (lock_is_headed(gate)) {
        char path[PATH_BYTES];
        struct claim *first = first_applicant(gate);
        if (v.limit != first->permits)
            survey_take(&v, step->state, gate->path, first->permits);
        enum err e = choose(step, &v, gate->path, path);
        if (e == ERR_LOCK_HELD)
            break;
        if (e == ERR_OK) {
            v.taken[first_free(&v) - 1] = true;
            grant(step, first, path);
        } else {
            step_answer_claim(step, first, e);
            lock_leave(step->state, first);
        }
    }
    if (gate->applicants_count < before || lock_next(step->state, gate) != NULL)
        command_settle_lock(step, gate, false);
}

void semaphore_admit(struct step *step)
{
    const char *why = step->why; /* save the command's own refusal */
    enum reason reason = step->reason;
    for (struct list *due; (due = list_first(&step->state->gates_due)) != NULL;) {
        list_remove(due);
        admit_at(step, container_of(due, struct lock, due));
    }
    step->why = why;
    step->reason = reason;
}

uint64_t semaphore_weight_of_leaving(const struct lock *lock)
{
    const struct lock *gate = lock->node->parent == NULL ? NULL : lock->node->parent->lock;
    uint64_t weight = 2 * (uint64_t)lock->applicants_count;
    if (gate != NULL && gate->applicants_count > 0)
        weight += first_applicant(gate)->permits / SEMAPHORE_LOOKS_PER_RECORD;
    if (gate != NULL && semaphore_names_permit(lock_path(lock)))
        weight += gate->sharers_waiting;
    return weight;
}
