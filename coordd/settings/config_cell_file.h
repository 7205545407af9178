/* config_cell_file.h - DIR/coordd.conf, which overrides the process's settings for one cell.
 *
 * Among several cells it may not name a setting of the process. A lone cell's file may name most
 * of those, but a value that would weaken the security of the process is ignored. */
#ifndef COORD_SETTINGS_CONFIG_CELL_FILE_H
#define COORD_SETTINGS_CONFIG_CELL_FILE_H

#include "coordd/settings/config.h"

/* Reads the cell's coordd.conf, if it has one. `settings` is the table of `coordd serve`, and
 * already holds the values of the process. */
MUST_USE enum err config_cell_file_take(struct setting *settings, size_t count,
                                        struct serve_config *c, bool shared, char *why);
/* Logs each file that was read, and the keys that were ignored. */
void config_log_files(const struct serve_config *c);

#endif
