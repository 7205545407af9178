/* renew.h - a new session for a command that follows the cell until it is told to end. */
#ifndef COORDCTL_CLI_RENEW_H
#define COORDCTL_CLI_RENEW_H

#include "tools/coordctl/cli/cell.h"

/* Not an exit code: the command must go on in a new session. */
enum { RENEW_WANTED = -1 };

/* Replaces the session, and waits for the cell without a limit. Close the old session's handles
 * first. Returns RENEW_WANTED with a new session. Otherwise it returns an exit code: INT, TERM or
 * HUP has come, or another cell has the addresses. During an attempt, those signals exit with 0. */
int renew_session(struct cell *cell, const char *subject);
/* Judges a failed call in a renewed session. Returns RENEW_WANTED if an outage or an overload
 * explains the error. Otherwise it prints the error, and returns its exit code. */
int renew_or_refuse(const struct cell *cell, const char *subject, coord_error error,
                    const char *detail);

#endif
