/* supervisor.h - starts and stops the cells of a running process, as their directories ask
 * (admin/cell_files.h), and finds new directories in cells_dir.
 *
 * With several --dir or a cells_dir, each directory has a thread, its supervisor, so that a hung
 * disk holds up only its own cell. A supervisor does the work on the disk. It hands each change of
 * the process to the network thread, and waits for it. These functions are for the network
 * thread. */
#ifndef COORD_MAIN_SUPERVISOR_H
#define COORD_MAIN_SUPERVISOR_H

#include "coordd/main/process.h"

/* Adds the directories in cells_dir, before the process starts. Returns an exit status. */
int supervisors_find_cells(struct process *p);
/* Starts missing supervisors and runs their errands. Call it several times a second. */
void keepers_look(struct process *p);
/* Stops the supervisors. A cell whose supervisor does not end in time gets a fault. */
void keepers_stop(struct process *p);

#endif
