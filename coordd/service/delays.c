/* delays.c - locks whose holder died: how long each stays closed, at the leader.
 *
 * The delay is state; its end is an entry that names the ballot. A new leader
 * starts each anew at its full length, unless the one before handed it over. */
#include <stdlib.h>
#include <string.h>

#include "coordd/service/inner.h"
#include "coordd/state/epoch.h"
#include "libcoord/base/check.h"

AVL_BY_SLICE(by_path, struct delay, by_path, slice_of(element->path, element->length))

static int by_deadline(const void *key, const struct avl_node *node)
{
    const struct delay *a = key, *b = container_of(node, struct delay, by_deadline);

    if (a->deadline_ns != b->deadline_ns)
        return a->deadline_ns < b->deadline_ns ? -1 : 1;
    return slice_compare(slice_of(a->path, a->length), slice_of(b->path, b->length));
}

static struct delay *find(const struct service *sv, struct slice path)
{
    return container_of_or_null(avl_find(&sv->delays, &path, by_path), struct delay, by_path);
}

static void drop(struct service *sv, struct delay *d)
{
    avl_remove(&sv->delays, &d->by_path);
    if (!d->ends)
        avl_remove(&sv->delay_deadlines, &d->by_deadline);
    free(d);
}

static void start(struct service *sv, const struct state_delay *delay)
{
    struct delay *d = find(sv, delay->path);
    uint32_t left_ms = delay->delay_ms;

    if (d != NULL && d->instance == delay->instance && d->generation == delay->generation)
        return;
    if (d != NULL)
        drop(sv, d);
    (void)state_delay_handed_over(sv->state, delay->path, delay->generation, &left_ms);
    d = check_calloc(1, sizeof *d + delay->path.length + 1);
    d->length = delay->path.length;
    memcpy(d->path, delay->path.data, delay->path.length);
    d->instance = delay->instance;
    d->generation = delay->generation;
    d->deadline_ns = leases_clock_ns(sv) + ms_to_ns(left_ms);
    avl_insert(&sv->delays, &d->by_path, &delay->path, by_path);
    avl_insert(&sv->delay_deadlines, &d->by_deadline, d, by_deadline);
}

/* After a restore, a delay begins when its holder's lease in the earlier epoch has run out. */
static bool has_unread(const struct service *sv)
{
    return sv->delays_unread && state_epoch_wait(sv->state) == 0;
}

/* Starts the delays that the term found in the state. */
static void read_on(struct service *sv)
{
    struct state_delay delay = {.path = buffer_slice(&sv->delays_after)};

    while (state_delay_next(sv->state, delay.path, &delay)) {
        start(sv, &delay);
        budget_spend(&sv->budget, 3 * WORK_ITEM);
        if (!budget_left(&sv->budget)) {
            buffer_clear(&sv->delays_after);
            buffer_put(&sv->delays_after, delay.path.data, delay.path.length);
            return;
        }
    }
    sv->delays_unread = false;
}

void delays_begin(struct service *sv)
{
    sv->delays_unread = true;
    if (has_unread(sv))
        read_on(sv);
}

void delays_look(struct service *sv, struct slice path)
{
    struct state_delay delay;

    budget_spend(&sv->budget, WORK_ITEM);
    if (state_epoch_wait(sv->state) == 0 && state_delay_at(sv->state, path, &delay))
        start(sv, &delay);
}

bool delays_end(struct service *sv)
{
    struct avl_node *node;

    buffer_release(&sv->delays_after);
    while ((node = avl_first(&sv->delays)) != NULL && budget_take(&sv->budget, WORK_ITEM))
        drop(sv, container_of(node, struct delay, by_path));
    return node == NULL;
}

/* Proposes the end of what is over. One for which the queue has no room stays, and
 * is tried again after LEASE_SLACK_MS. The end of one that ended otherwise (its
 * node was deleted) is refused when it is applied, and so is a second end. */
void delays_tick(struct service *sv)
{
    struct avl_node *node;

    if (has_unread(sv))
        read_on(sv);
    while ((node = avl_first(&sv->delay_deadlines)) != NULL) {
        struct delay *d = container_of(node, struct delay, by_deadline);
        Coord__V1__Command command = COORD__V1__COMMAND__INIT;
        Coord__V1__EndLockDelay end = COORD__V1__END_LOCK_DELAY__INIT;

        if (d->deadline_ns > leases_clock_ns(sv) || !timers_may_fire(sv))
            return;
        end.path = (char *)d->path;
        end.instance = d->instance;
        end.generation = d->generation;
        end.ballot = sv->leading_ballot;
        command.op_case = COORD__V1__COMMAND__OP_END_LOCK_DELAY;
        command.end_lock_delay = &end;
        avl_remove(&sv->delay_deadlines, node);
        d->ends = true;
        if (!blocked_own(sv, &command)) {
            d->ends = false;
            d->deadline_ns = leases_clock_ns(sv) + ms_to_ns(LEASE_SLACK_MS);
            avl_insert(&sv->delay_deadlines, &d->by_deadline, d, by_deadline);
        }
    }
}

/* Until then it counts: who hands leadership over says that nothing of it is left. */
void delays_queued(struct service *sv, const Coord__V1__Command *command)
{
    const Coord__V1__EndLockDelay *end = command->end_lock_delay;
    struct delay *d = command->op_case != COORD__V1__COMMAND__OP_END_LOCK_DELAY
                          ? NULL
                          : find(sv, slice_of_string(end->path));

    if (d != NULL && d->instance == end->instance && d->generation == end->generation)
        drop(sv, d);
}

uint64_t delays_left_ms(void *service, struct slice path)
{
    const struct service *sv = service;
    const struct delay *d = find(sv, path);
    struct state_delay delay;

    if (sv->link_host != NULL) /* all servers must show the same */
        return state_delay_at(sv->state, path, &delay) ? delay.delay_ms : 0;
    return d == NULL ? 0 : leases_ms_until(sv, d->deadline_ns);
}

int64_t delays_wake_at(const struct service *sv)
{
    const struct avl_node *node = avl_first(&sv->delay_deadlines);

    if (has_unread(sv))
        return sv->now_ns;
    if (node == NULL)
        return NEVER_NS;
    return leases_clock_reaches(sv, container_of(node, struct delay, by_deadline)->deadline_ns);
}
