/* data.h - the commands that move, compare and search data (docs/use/data.md). */
#ifndef COORDCTL_COMMANDS_DATA_DATA_H
#define COORDCTL_COMMANDS_DATA_DATA_H

#include "tools/coordctl/cli/command.h"

int data_export(struct cell *cell, const struct arguments *a);
int data_import(struct cell *cell, const struct arguments *a);
int data_diff(struct cell *cell, const struct arguments *a);
int data_edit(struct cell *cell, const struct arguments *a);
int data_copy(struct cell *cell, const struct arguments *a);
int data_move(struct cell *cell, const struct arguments *a);
int data_find(struct cell *cell, const struct arguments *a);
int data_grep(struct cell *cell, const struct arguments *a);
int data_history(struct cell *cell, const struct arguments *a);

#endif
