/* config_text.h - parses the text of a settings file as the server does, without starting one.
 * `coordd check` and `coordctl setup` use it. */
#ifndef COORD_SETTINGS_CONFIG_TEXT_H
#define COORD_SETTINGS_CONFIG_TEXT_H

#include "coordd/daemon/settings.h"
#include "libcoord/base/address.h"

/* Checks settings against each other. The server itself finds these mistakes only later in its
 * start, because they depend on the cell. */
struct serve_config;
MUST_USE enum err config_check_together(const struct serve_config *c, char *why);
/* Validates the text of a file for `coordd serve --config`. It does not look at a data directory.
 * `name` is for the error message. */
MUST_USE enum err config_text_check(const char *name, const char *text, char *why);
/* Returns the seat of this address in the text's `members`, or 0. Errors in other lines are
 * ignored. */
uint32_t config_text_seat_of(const char *text, const struct address *address);

#endif
