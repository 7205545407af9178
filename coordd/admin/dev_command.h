/* dev_command.h - builds the command line of each process of a development cell; private. */
#ifndef COORD_ADMIN_DEV_COMMAND_H
#define COORD_ADMIN_DEV_COMMAND_H

#include "coordd/admin/dev_cell.h"

enum { FILE_NAME_BYTES_MAX = DEV_PATH_BYTES_MAX + 32 };

struct words {
    char *list[DEV_WORDS_MAX + 1]; /* owned; ends with NULL */
    uint32_t count;
};

struct dev_front {
    const char *name, *option;            /* the option without its dashes also names its folder */
    const char *program, *command, *flag; /* the program is installed beside this one */
    const char *probe, *ready; /* a request, and how its answer begins once the front serves */
    uint16_t usual_port;
    bool needs_token; /* when on all addresses; the token then replaces the flag */
};

uint32_t dev_cells_count(const struct dev_cell *c);
/* Returns the path of a member's data directory for one cell. The caller frees it. */
char *dev_data_dir(const struct dev_cell *c, const struct dev_member *m, uint32_t cell);
/* Fills in the identity of one cell, whose id is derived from the id in the plan. */
void dev_identify(const struct dev_cell *c, uint32_t cell, struct store_identity *ret);
struct words dev_front_words(const struct dev_cell *c, const struct dev_member *m);
struct words dev_member_words(const struct dev_cell *c, const struct dev_member *m);
void dev_words_release(struct words *w);

#endif
