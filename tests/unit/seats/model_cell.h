/* model_cell.h - the cells of the model: their majorities, and what their leaders do. A returned
 * text is an invariant that was broken. */
#ifndef COORD_TESTS_SEATS_MODEL_CELL_H
#define COORD_TESTS_SEATS_MODEL_CELL_H

#include "coordd/replica/member_policy.h"
#include "tests/unit/seats/model.h"

enum stage {
    STAGE_ASKING,
    STAGE_DOWN,
    STAGE_RETIRED,
    STAGE_FOUNDING,
    STAGE_REQUESTED,
    STAGE_ACCEPTED
};

extern const struct replica_member seats[MODEL_SEATS_MAX];

int cell_index(const struct world *w, uint8_t epoch);
bool is_up(const struct machine *m);
bool runs(const struct world *w, const struct model_cell *c, int seat, uint8_t boot);
/* Whether a majority of the voters have their data. With SEAT_VOTER they must be up and vote. */
bool has_majority(const struct world *w, const struct model_cell *c, enum seat_phase phase);
/* The index of the cell, or -1 unless it has a leader. */
int led_cell(const struct world *w, uint8_t epoch);
bool leads(const struct world *w, int seat);
void take_list(const struct cell_config *list, struct model_cell *c);
/* *ret_accepted is set if the leader answers with a list. */
const char *rejoin(struct world *w, uint8_t epoch, int seat, uint8_t boot, bool deaf,
                   bool *ret_accepted);
const char *plan(struct world *w, uint8_t epoch);
/* Forgets the cells without members, and notes which have served. */
const char *review_cells(struct world *w);

#endif
