/* default_cell.h - the cell for clients that name none.
 *
 * If it changed on one server, such clients could hold the same lock in two cells. So each
 * directory of a process with several records its name, and only the setting default_cell changes
 * it. Functions that return an int return an exit status, and have logged a failure. */
#ifndef COORD_MAIN_DEFAULT_CELL_H
#define COORD_MAIN_DEFAULT_CELL_H

#include "coordd/main/process.h"

/* After the directories were peeked at. The name stays empty if the first cannot be read. */
int default_cell_choose(struct process *p);
/* For a cell whose name has become known. */
int default_cell_admit(struct process_cell *c);
bool default_cell_is(const struct process_cell *c);
/* Waits for the disk. */
void default_cell_record(struct process_cell *c);

#endif
