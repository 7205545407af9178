/* config_text.h - the server's reading of a settings file, for `coordctl setup`, which writes such
 * files on a machine without coordd. */
#ifndef COORD_SETTINGS_CONFIG_TEXT_H
#define COORD_SETTINGS_CONFIG_TEXT_H

#include "coordd/daemon/settings.h"
#include "libcoord/base/address.h"

/* Checks whether `coordd serve --config` accepts a file with this text. `name` is for the error
 * message. */
MUST_USE enum err config_text_check(const char *name, const char *text, char *why);
/* Returns the seat of this address in the text's `members`, or 0. Errors in other lines are
 * ignored. */
uint32_t config_text_seat_of(const char *text, const struct address *address);

#endif
