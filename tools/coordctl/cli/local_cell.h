/* local_cell.h - finds the cell of `coordd dev` on this machine. */
#ifndef COORDCTL_CLI_LOCAL_CELL_H
#define COORDCTL_CLI_LOCAL_CELL_H

/* The address of the first member that accepts a connection, in static memory; or NULL. It tries
 * three ports, because a majority of five members includes one of the first three. */
const char *local_cell_find(void);

#endif
