/* lifecycle.c - see lifecycle.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/lifecycle.h"

#include <signal.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/src/guard/child.h"

enum {
    LOOK_MS_MIN = 10, /* grows by a quarter with each look */
    LOOK_MS_MAX = 500,
    LEAVE_MS = 250, /* after the command's end: a daemon calls setsid, a filter writes its rest */
    PROBE_MS_MAX = 2000,  /* the rest's TERM waits so long for the probe, which may free a daemon */
    CODE_TIMED_OUT = 124, /* timeout(1) has sent its command a signal, by default TERM */
};

static void enter(struct lifecycle *l, enum phase phase, int64_t due_ns)
{
    CHECK(phase >= l->phase);
    if (phase != l->phase) {
        l->look_ms = 0;
        l->look_ns = 0;
    }
    l->phase = phase;
    l->due_ns = due_ns;
}

static enum request request_of(int number)
{
    if (number == SIGTERM || number == SIGINT || number == SIGKILL)
        return REQUEST_END;
    return number == SIGHUP || number == SIGQUIT ? REQUEST_TOLD : REQUEST_NONE;
}

/* A request that went through us has pinned its orphans. What a trap started later may leave. */
static int command_signal(const struct lifecycle *l)
{
    bool is_requested = l->end_signal != SIGKILL && request_of(l->end_signal) != REQUEST_NONE;
    return is_requested && l->request != REQUEST_NONE ? 0 : l->end_signal;
}

/* The awaited work is then incomplete, so the job has this code instead of the command's. */
static void fail_rest(struct lifecycle *l, int code, int64_t now_ns)
{
    if (l->phase == PHASE_DRAINING && code == CODE_SIGNAL + SIGINT) /* no more patience */
        enter(l, PHASE_LEAVING, now_ns);
    if (l->phase != PHASE_WAITING)
        return;
    l->code = code;
    enter(l, PHASE_LEAVING, now_ns);
}

/* The signal may end launchers, even with the code 0. HUP and QUIT may also mean a reload. */
static unsigned take_signal(struct lifecycle *l, int number, int64_t now_ns)
{
    enum request request = request_of(number);
    if (request == REQUEST_NONE)
        return EFFECT_FORWARD;
    unsigned effects = request == REQUEST_END ? EFFECT_PIN : EFFECT_PIN_HUNG_UP;
    effects |= l->phase != PHASE_WAITING ? EFFECT_FORWARD : 0;
    if (number == SIGTERM && l->kind == JOB_SERVICE && l->phase == PHASE_RUNNING)
        request = REQUEST_STOP_SERVICE;
    l->request = request > l->request ? request : l->request;
    fail_rest(l, CODE_SIGNAL + number, now_ns);
    l->is_closed |= number == SIGKILL;
    if (number == SIGKILL && l->phase != PHASE_RUNNING)
        enter(l, PHASE_KILLING, NEVER_NS);
    return effects;
}

static unsigned take_exit(struct lifecycle *l, const struct lifecycle_event *e)
{
    /* If the command has given the foreground to another group, only its code tells of Ctrl-C. */
    bool is_interrupted = l->has_terminal && e->code == CODE_SIGNAL + SIGINT;
    l->code = e->code;
    l->end_signal = is_interrupted ? SIGINT : e->signal_number;
    if (e->code == CODE_TIMED_OUT)
        l->end_signal = SIGTERM;
    l->name_ns = e->now_ns + ms_to_ns(LEAVE_MS);
    bool may_leave = !l->is_lost && (!e->was_signalled || command_signal(l) == 0);
    bool waits = l->kind == JOB_AWAITED && e->code == 0 && l->request == REQUEST_NONE;
    enum phase next = l->request == REQUEST_STOP_SERVICE ? PHASE_DRAINING : PHASE_LEAVING;
    if (l->phase == PHASE_RUNNING)
        enter(l, waits && !l->is_lost ? PHASE_WAITING : next,
              e->now_ns + ms_to_ns(may_leave ? LEAVE_MS : 0));
    return l->end_signal == 0 && l->request < REQUEST_END ? EFFECT_FREE_DAEMONS : 0;
}

/* An awaited rest gets TERM once nothing has kept it going for LEAVE_MS. So one search that misses
 * a process ends nothing, and nor does a launcher that soon returns to its script. */
static unsigned follow_rest(struct lifecycle *l, const struct lifecycle_event *e)
{
    int64_t probed_ns = e->now_ns - ms_to_ns(e->is_probing ? PROBE_MS_MAX : 0);
    if (l->phase == PHASE_WAITING)
        l->due_ns = e->has_work ? NEVER_NS : ns_min(l->due_ns, e->now_ns + ms_to_ns(LEAVE_MS));
    if (l->phase == PHASE_WAITING && e->has_work && probed_ns >= l->name_ns)
        return EFFECT_NAME;
    if (l->phase == PHASE_DRAINING && !e->has_group)
        enter(l, PHASE_LEAVING, l->due_ns);
    if ((l->phase != PHASE_WAITING && l->phase != PHASE_LEAVING) || probed_ns < l->due_ns)
        return 0;
    int rest_ms = l->request == REQUEST_STOP_SERVICE ? CHILD_SERVICE_REST_MS : CHILD_REST_MS;
    enter(l, PHASE_ENDING, e->now_ns + ms_to_ns(rest_ms));
    return EFFECT_TERM;
}

static unsigned take_look(struct lifecycle *l, const struct lifecycle_event *e)
{
    if (e->is_dead) {
        enter(l, PHASE_OVER, NEVER_NS);
        return 0;
    }
    unsigned effects = follow_rest(l, e);
    if (!l->is_lost && e->now_ns >= l->order.term_ns) {
        l->is_lost = true;
        effects |= EFFECT_TERM;
        if (l->phase == PHASE_WAITING)
            enter(l, PHASE_LEAVING, l->due_ns);
    }
    if (e->now_ns >= l->order.kill_ns || (l->phase == PHASE_ENDING && e->now_ns >= l->due_ns))
        enter(l, PHASE_KILLING, NEVER_NS);
    l->is_closed |= l->is_lost || l->phase == PHASE_KILLING;
    if (e->now_ns >= l->look_ns) {
        l->look_ms = (int)ns_min(ns_max(l->look_ms, LOOK_MS_MIN) * 5 / 4, LOOK_MS_MAX);
        l->look_ns = e->now_ns + ms_to_ns(l->look_ms / 2); /* an order may save us a wake-up */
    }
    CHECK(e->now_ns < l->order.kill_ns || (l->phase == PHASE_KILLING && l->is_closed));
    return effects | (l->phase == PHASE_KILLING ? EFFECT_KILL : 0);
}

unsigned lifecycle_step(struct lifecycle *l, const struct lifecycle_event *e)
{
    switch (e->kind) {
    case LIFECYCLE_START: /* the holder may have died or lost the lock since its first order */
    case LIFECYCLE_HOLDER_GONE:
        if (e->kind == LIFECYCLE_START && !l->is_lost && e->now_ns < l->order.term_ns)
            return EFFECT_START;
        l->is_lost = true;
        enter(l, PHASE_KILLING, NEVER_NS);
        return 0;
    case LIFECYCLE_ORDER:
        if (l->is_lost)
            return 0;
        l->order = e->order;
        return EFFECT_ARM;
    case LIFECYCLE_SIGNAL:
        return take_signal(l, e->signal_number, e->now_ns);
    case LIFECYCLE_CTRL_C:
        l->request = l->request == REQUEST_NONE ? REQUEST_TOLD : l->request;
        fail_rest(l, CODE_SIGNAL + SIGINT, e->now_ns);
        return 0;
    case LIFECYCLE_EXIT:
        return take_exit(l, e);
    case LIFECYCLE_STEP_KILLED: /* the workers of a dead master must not keep the lock */
        fail_rest(l, e->code, e->now_ns);
        return 0;
    case LIFECYCLE_LOOK:
        return take_look(l, e);
    }
    return 0;
}

struct lifecycle_plan lifecycle_plan(const struct lifecycle *l, int64_t now_ns)
{
    bool is_killing = l->phase == PHASE_KILLING;
    bool is_late = l->is_lost || now_ns >= l->order.term_ns;
    bool has_due = l->phase != PHASE_RUNNING && l->phase != PHASE_DRAINING && l->due_ns != NEVER_NS;
    struct lifecycle_plan plan = {
        .kills_first = l->is_closed && (is_killing || now_ns >= l->order.kill_ns),
        .is_ending = l->phase != PHASE_RUNNING || is_late,
        .until_ns = is_late ? l->order.kill_ns : l->order.term_ns,
        .alarm_ns = l->is_lost ? l->order.kill_ns : l->order.term_ns,
        .wait_ms = has_due || l->look_ms < LOOK_MS_MIN ? LOOK_MS_MIN : l->look_ms,
        .command_signal = command_signal(l)};
    plan.looks = is_killing || l->phase == PHASE_WAITING || l->phase == PHASE_DRAINING ||
                 now_ns >= ns_min(l->look_ns, plan.alarm_ns) || (has_due && now_ns >= l->due_ns);
    plan.until_ns = plan.kills_first ? NEVER_NS : plan.until_ns;
    return plan;
}
