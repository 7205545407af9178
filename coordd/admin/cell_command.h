/* cell_command.h - `coordd cell start|stop|remove`. */
#ifndef COORD_ADMIN_CELL_COMMAND_H
#define COORD_ADMIN_CELL_COMMAND_H

#include "coordd/admin/cell_files.h"

struct cell_command {
    enum cell_wish wish;
    char dir[SETTING_TEXT_BYTES_MAX];
    uint64_t timeout_ms;
};

MUST_USE enum err cell_command_parse(int argc, char **argv, struct cell_command *c, char *why);
/* Runs the command, prints its outcome and returns an exit status. */
int cell_command_run(const struct cell_command *c);

#endif
