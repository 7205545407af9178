/* default_cell.h - the cell for clients that name none.
 *
 * If the default changed on one server, such clients could hold the same lock in two cells. So in a
 * process with several cells, each directory records the default's name, and only the setting
 * default_cell changes it. Functions that return an int return an exit status, and have logged a
 * failure. */
#ifndef COORD_MAIN_DEFAULT_CELL_H
#define COORD_MAIN_DEFAULT_CELL_H

#include "coordd/main/process.h"

/* Chooses the default cell, after the directories have been peeked at. The name stays empty if the
 * first directory cannot be read. */
int default_cell_choose(struct process *p);
/* Checks a cell against the default, once the cell's name is known. */
int default_cell_admit(struct process_cell *c);
bool default_cell_is(const struct process_cell *c);
/* Records the default's name in the cell's directory. It waits for the disk. */
void default_cell_record(struct process_cell *c);

#endif
