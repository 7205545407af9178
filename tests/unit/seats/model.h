/* model.h - a model of the seats of one cell, around the rules that ship: seat_decide,
 * and the leader's member_request and member_plan.
 *
 * Consensus is one step: a cell can change its list while a majority of its voters run. Everything
 * else takes steps of its own, in any order: each answer of a pass, the decision, a founding, a
 * rejoin request and its answer, a snapshot, and the news of a vote. A world has no pointers and no
 * padding, so it can be hashed. */
#ifndef COORD_TESTS_SEATS_MODEL_H
#define COORD_TESTS_SEATS_MODEL_H

#include "coordd/seats/rule/seat.h"

enum { MODEL_SEATS_MAX = 5, MODEL_CELLS_MAX = MODEL_SEATS_MAX + 1, MODEL_STEPS_MAX = 128 };

struct model_report {
    uint8_t phase, leads, boot, epoch, backup;
    uint8_t clock;  /* enum clock in model.c */
    uint8_t listed; /* the count of seats in its settings */
};

struct machine {
    struct model_report own; /* `boot` is the incarnation */
    uint8_t boots;
    uint8_t has_state;
    uint8_t stage;  /* enum stage in model_cell.h */
    uint8_t target; /* the epoch of the leader that it asks */
    uint8_t asked;  /* mask */
    uint8_t seen[MODEL_SEATS_MAX];
    struct model_report pass[MODEL_SEATS_MAX];
};

struct model_cell {
    uint8_t epoch;  /* 0: unused */
    uint8_t served; /* it has had a leader with all seats as voters */
    uint8_t role[MODEL_SEATS_MAX], holder[MODEL_SEATS_MAX], successor[MODEL_SEATS_MAX];
    uint8_t awaited; /* mask */
};

struct world {
    uint8_t count, epoch, on_disk, founding;
    uint8_t aside_seat;
    struct model_report aside; /* a voter's directory that is not mounted */
    uint8_t reboots, losses, recoveries, crashes, skews; /* that may still happen */
    struct {
        uint8_t epoch, seat, boot;
    } late; /* a rejoin request whose sender has rebooted */
    struct model_cell cells[MODEL_CELLS_MAX];
    struct machine machines[MODEL_SEATS_MAX];
};

struct model {
    const char *name;
    uint8_t count;
    uint8_t slow; /* mask of the seats whose passes interleave; the others' take one step */
    uint8_t reboots, losses, recoveries;
    uint8_t crashes, skews;
    uint8_t added;    /* the last seats, which the others do not list at first */
    uint8_t founding; /* enum seat_founding */
    bool on_disk;
    bool running; /* it begins with a cell in which all vote */
    bool backups; /* a machine may boot with a folder of backups */
    bool rolling; /* slow seats reboot first, and then one other at a time */
};

enum step_kind {
    STEP_ANSWER,  /* of seat `other` */
    STEP_PROCEED, /* decide, found, have the request taken, or take its answer */
    STEP_LEARN,   /* the state, the vote, or the removal */
    STEP_PLAN,    /* at the leader of this machine's cell */
    STEP_LIST,    /* its settings get the added seats */
    STEP_LATE,    /* `other`: the leader hears no member */
    /* The faults. */
    STEP_LOSE,    /* the answer of seat `other`, or the rejoin request or its answer */
    STEP_REBOOT,  /* `other`: it has a folder of backups */
    STEP_CRASH,   /* it keeps its directory; `other`: but starts with an empty one */
    STEP_REMOUNT, /* the kept directory is back */
    STEP_SKEW,    /* `other`: its new clock */
    STEP_RECOVER,
};

struct step {
    uint8_t kind, seat, other;
};

void model_begin(const struct model *m, struct world *w);
uint32_t model_steps(const struct model *m, const struct world *w, struct step ret[]);
/* Returns NULL, or the invariant that the step breaks. */
const char *model_take(const struct model *m, struct world *w, struct step step);
/* Gives every machine one turn, without faults. */
const char *model_round(struct world *w);
/* All seats vote in one cell, a voter has survived the loss of a majority, or `founding` forbids a
 * founding. */
bool model_is_settled(const struct world *w);
bool model_all_vote(const struct world *w);
void model_print(const struct world *w, struct step next);

#endif
