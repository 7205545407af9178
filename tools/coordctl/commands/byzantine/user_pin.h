/* user_pin.h - cert pin: prints a user's line for the members' admitted.txt. */
#ifndef COORDCTL_BYZANTINE_USER_PIN_H
#define COORDCTL_BYZANTINE_USER_PIN_H

#include "tools/coordctl/cli/command.h"

int user_pin_print(struct cell *cell, const struct arguments *a);

#endif
