/* default_cell.h - the cell for clients that name none.
 *
 * If the default changed on one server, such clients could hold the same lock in two cells. So in a
 * process with several cells, each directory records the default's name, and only the setting
 * default_cell changes it. Functions that return an int return an exit status, and have logged a
 * failure. */
#ifndef COORD_MAIN_DEFAULT_CELL_H
#define COORD_MAIN_DEFAULT_CELL_H

#include "coordd/main/process.h"

/* Takes the default's name from the setting default_cell, or else from the directories' records.
 * With neither, the name stays empty until default_cell_admit. Call it after the directories have
 * been peeked at. */
int default_cell_choose(struct process *p);
/* Makes the first cell the default if none is chosen yet. Refuses a cell named "local" unless it is
 * the default. */
int default_cell_admit(struct process_cell *c);
bool default_cell_is(const struct process_cell *c);
/* Records the default's name in the cell's directory, if the process is shared or the directory has
 * a record already. It waits for the disk. */
void default_cell_record(struct process_cell *c);

#endif
