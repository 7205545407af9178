/* config_cells.h - the settings of each cell of `coordd serve --dir A --dir B ...`. */
#ifndef COORD_SETTINGS_CONFIG_CELLS_H
#define COORD_SETTINGS_CONFIG_CELLS_H

#include "coordd/settings/config.h"

enum { CONFIG_CELLS_MAX = 32 };

struct config_cells {
    struct serve_config *cells; /* owned; in the order of the arguments */
    uint32_t count;
    char **words; /* owned: each cell's arguments, which have only its own --dir */
};

/* Parses the arguments like config_serve, once for each --dir. The strings of `argv` stay
 * borrowed. Unless `needs_dir` is set, arguments without --dir give one cell without a directory.
 */
MUST_USE enum err config_cells_read(int argc, char **argv, bool needs_dir, struct config_cells *ret,
                                    char *why);
void config_cells_release(struct config_cells *c);

/* Returns a copy of the settings that owns its arguments. */
struct serve_config *config_cell_copy(const struct serve_config *config);
/* Reads the settings of the cell in `dir` as one of several, with the other arguments of `first`.
 * Returns NULL and sets `why` if an argument or a settings file is wrong. */
struct serve_config *config_cell_read(const struct serve_config *first, const char *dir, char *why);
void config_cell_free(struct serve_config *config);

#endif
