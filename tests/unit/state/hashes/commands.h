/* commands.h - random commands of every kind: those of script.h, and the others. */
#ifndef COORD_TESTS_STATE_HASHES_COMMANDS_H
#define COORD_TESTS_STATE_HASHES_COMMANDS_H

#include "tests/unit/state/script.h"

enum { COMMANDS_HISTORY_BYTES = 64 * 1024 }; /* so small that a log fills it */

/* The result is in the script's arena. It may be invalid, or need a higher level. */
Coord__V1__Command *command_at_random(struct script *s, const struct state *state, uint32_t level);

#endif
