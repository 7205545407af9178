/* lifecycle.h - decides when a job is awaited, gets TERM or KILL, and is over. Pure: guardian.c
 * supplies the facts, and carries out the effects. docs/reference/jobs.md explains the rules.
 *
 * Invariant: a job is over only after a look has found it dead. Every look from the order's kill_ns
 * on kills what still lives, so the job is dead before its lock can pass on. A lost job stays lost,
 * and nothing leaves it. */
#ifndef LIBCOORD_GUARD_LIFECYCLE_H
#define LIBCOORD_GUARD_LIFECYCLE_H

#include "libcoord/src/guard/guardian.h"

/* The phase never goes back. */
enum phase {
    PHASE_RUNNING,  /* the command runs */
    PHASE_WAITING,  /* it has exited with 0, and the rest of its job is awaited */
    PHASE_DRAINING, /* it has ended after TERM, and the service in its group still stops */
    PHASE_LEAVING,  /* it has ended, and daemons have a moment to leave */
    PHASE_ENDING,   /* the rest has got TERM */
    PHASE_KILLING,
    PHASE_OVER,
};

enum job_kind { JOB_AWAITED, JOB_ENDS_WITH_COMMAND, JOB_SERVICE };

/* The strongest so far: HUP, QUIT or Ctrl-C; TERM, INT or KILL; TERM to a running service. */
enum request { REQUEST_NONE, REQUEST_TOLD, REQUEST_END, REQUEST_STOP_SERVICE };

/* To begin, zero it, and set the first four fields. Times are of CLOCK_BOOTTIME. */
struct lifecycle {
    struct guard_order order;
    enum job_kind kind;
    bool has_terminal;
    bool is_closed; /* nothing leaves the job any more */
    bool is_lost;   /* time ran low, or the holder is gone */
    enum phase phase;
    enum request request;
    int code;       /* the job's exit code */
    int end_signal; /* the signal that is held to have ended the command, or 0 */
    int look_ms;    /* between looks */
    int64_t look_ns, name_ns;
    int64_t due_ns; /* after the command's end: when the rest gets its next signal */
};

struct lifecycle_event {
    enum lifecycle_event_kind {
        LIFECYCLE_START, /* the command is ready to run */
        LIFECYCLE_ORDER,
        LIFECYCLE_HOLDER_GONE,
        LIFECYCLE_SIGNAL,
        LIFECYCLE_CTRL_C,
        LIFECYCLE_EXIT,        /* of the command */
        LIFECYCLE_STEP_KILLED, /* see heirs.h */
        LIFECYCLE_LOOK,
    } kind;
    int64_t now_ns; /* for a look: its beginning */
    struct guard_order order;
    int code;
    int signal_number;  /* to forward; for an exit, that of signal_of_status */
    bool was_signalled; /* the command died of that signal, and did not just report it */
    /* What a look has found. */
    bool is_dead;    /* the command is reaped, and the whole job is dead */
    bool has_work;   /* an awaited process lives, or may live */
    bool has_group;  /* we have a child in the command's group */
    bool is_probing; /* an answer of the probe is pending */
};

enum lifecycle_effect {
    EFFECT_START = 1 << 0,        /* let the command run */
    EFFECT_ARM = 1 << 1,          /* set the timer that kills us to the order's end_ns */
    EFFECT_PIN = 1 << 2,          /* the job's present sessions no longer leave it */
    EFFECT_PIN_HUNG_UP = 1 << 3,  /* the same, until the command exits with 0 */
    EFFECT_FORWARD = 1 << 4,      /* send the event's signal to the command's group */
    EFFECT_FREE_DAEMONS = 1 << 5, /* the command has exited by itself */
    EFFECT_NAME = 1 << 6,         /* report an awaited process */
    EFFECT_TERM = 1 << 7,         /* to the job, as the look has found it */
    EFFECT_KILL = 1 << 8,         /* likewise */
};

/* Returns a set of effects. */
unsigned lifecycle_step(struct lifecycle *l, const struct lifecycle_event *event);

/* How the guardian goes on. */
struct lifecycle_plan {
    bool looks;         /* a look is due */
    bool kills_first;   /* the command's group gets KILL before that look */
    bool is_ending;     /* see descendants_sort */
    int64_t until_ns;   /* a search stops then, because the next signal is due */
    int64_t alarm_ns;   /* unless it kills, the guardian sleeps at most until then */
    int wait_ms;        /* and for at most this long */
    int command_signal; /* see launchers.h */
};

struct lifecycle_plan lifecycle_plan(const struct lifecycle *l, int64_t now_ns);

#endif
