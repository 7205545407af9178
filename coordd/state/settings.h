/* settings.h - walks the nodes that outlast their clients: what an export of a subtree has. */
#ifndef COORD_STATE_SETTINGS_H
#define COORD_STATE_SETTINGS_H

#include "coordd/state/state.h"

/* Both arguments are borrowed for the call, and a NUL follows the path. */
typedef void state_take_setting(void *context, struct slice path, struct slice content);

/* Walks the subtree at `path`, parents first. It leaves out ephemeral nodes, transient nodes and
 * leaders' values, but keeps each ancestor of another node. `path` may be any text. Returns false
 * if that leaves nothing. */
bool state_walk_settings(const struct state *s, const char *path, state_take_setting *take,
                         void *context);

#endif
