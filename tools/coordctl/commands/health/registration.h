/* registration.h - the node of `coordctl register`, which a keeper creates in every session.
 *
 * Only registration_open can fail. Later trouble is printed once, and retried for ever. */
#ifndef COORDCTL_COMMANDS_HEALTH_REGISTRATION_H
#define COORDCTL_COMMANDS_HEALTH_REGISTRATION_H

#include "tools/coordctl/cli/cell.h"

struct registration;

/* Returns an exit code, and does not wait for the cell. The arguments are borrowed until
 * registration_close. */
int registration_open(const struct cell *cell, const char *path, const char *value,
                      struct registration **ret);
/* Creates or deletes the node in the background, and prints news. Call it after each signals_wake.
 * Returns the milliseconds until it must be called again, or -1. */
int64_t registration_update(struct registration *r, bool is_wanted);
/* Ends the session, and with it the node. It waits a short time for the cell, and returns whether
 * the node was ever wanted. Later calls do nothing. */
bool registration_withdraw(struct registration *r);
void registration_close(struct registration *r);

#endif
