/* whole_job.h - the part of command.c that only coordctl uses: a command whose job may outlast it.
 */
#ifndef LIBCOORD_GUARD_WHOLE_JOB_H
#define LIBCOORD_GUARD_WHOLE_JOB_H

#include <coord/coord.h>

/* A bit of coord_command_options.flags. If the command exits with 0, and was not told to end, its
 * job goes on until the rest of it has ended (rest.h). A signal that ends that rest gives the code
 * 128 + N. With COORD_COMMAND_NO_DAEMONS, the rest includes the daemons, and is a service. */
enum { COMMAND_WHOLE_JOB = 1 << 29 };
enum { COMMAND_CODE_CUT = 143 }; /* 128 + SIGTERM; see command_has_cut_work */

/* Returns the pid of a process for which the job goes on or went on, or 0. *ret_name is borrowed
 * until coord_command_close. */
int command_awaited(const coord_command *command, const char **ret_name);
/* For a command that has ended. Returns whether it had the terminal, and its group got INT. */
bool command_had_ctrl_c(const coord_command *command);
/* For a command that has ended. Returns whether a daemon's launcher, for which nobody waits, was
 * ended in the middle of other work, or has taken its daemon along. */
bool command_has_cut_work(const coord_command *command);

#endif
