/* render.h - watch --render: keeps a file or folder equal to nodes of the cell. */
#ifndef COORDCTL_RENDER_RENDER_H
#define COORDCTL_RENDER_RENDER_H

#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/render/options.h"

int render_run(struct cell *cell, const struct arguments *a, const struct render_options *options);

#endif
