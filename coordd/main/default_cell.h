/* default_cell.h - the cell for clients that name none.
 *
 * If the default changed on one server, such clients could hold the same lock in two cells. So in a
 * process with several cells, the directories record the default's name for the next start.
 * Functions that return an int return an exit status, and have logged a failure. */
#ifndef COORD_MAIN_DEFAULT_CELL_H
#define COORD_MAIN_DEFAULT_CELL_H

#include "coordd/main/process.h"

/* Takes the default's name from the setting default_cell, or else from the directories' records.
 * With neither, it refuses several cells, and leaves a single one to default_cell_admit. Call it
 * after the directories have been peeked at. */
int default_cell_choose(struct process *p);
/* Makes `c` the default if it is the first cell and none is chosen yet. Refuses a cell named
 * "local" unless it is the default. */
int default_cell_admit(struct process_cell *c);
bool default_cell_is(const struct process_cell *c);
/* Tries to record the default's name, if one is chosen, in the cell's directory. A process that is
 * not shared only updates an existing record. It waits for the disk. */
void default_cell_record(struct process_cell *c);

#endif
