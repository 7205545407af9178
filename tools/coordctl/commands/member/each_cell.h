/* each_cell.h - changes the feature level in every cell of the servers. They share one program, so
 * the way back to the previous release needs all of them. */
#ifndef COORDCTL_COMMANDS_MEMBER_EACH_CELL_H
#define COORDCTL_COMMANDS_MEMBER_EACH_CELL_H

#include "tools/coordctl/commands/member/member_wait.h"

#define EACH_CELL_DETAILS \
    "It acts on every cell of the servers, unless --cell or COORD_CELL names one.\n"
typedef int change_submit(struct cell *cell, const struct arguments *a, struct change *c);
/* Submits the change to the chosen cell, or else to each. A failure in one does not stop the
 * others. Returns the first exit code that is not EXIT_DONE. */
int each_cell_change(struct cell *cell, const struct arguments *a, struct change *c,
                     change_submit *submit);
/* Reports the result of the cell whose turn it is. */
void each_cell_note(struct each_cell *each, const struct change *c);

#endif
