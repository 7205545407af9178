/* default_cell.c - see default_cell.h. */
#include "coordd/main/default_cell.h"

#include <errno.h>
#include <string.h>

#include "coordd/host/exit_codes.h"

static int refuse(const struct process_cell *c, const char *text)
{
    LOG_ERROR("cells", log_text("text", text), log_text("dir", c->dir),
              log_text("so", "give all machines the same --default-cell NAME"));
    return COORDD_EXIT_USAGE;
}

int default_cell_choose(struct process *p)
{
    const struct process_cell *first = p->cells;
    memcpy(p->default_name, p->config->default_cell, sizeof p->default_name - 1);
    if (p->default_name[0] != '\0')
        return COORDD_EXIT_OK;
    for (const struct process_cell *c = first; c < first + p->count; c++) {
        if (host_fault(c->host) != 0)
            continue;
        if (p->default_name[0] == '\0')
            memcpy(p->default_name, c->recorded, sizeof p->default_name);
        else if (c->recorded[0] != '\0' && strcmp(c->recorded, p->default_name) != 0)
            return refuse(c, "the directories were served with different default cells");
    }
    if (p->default_name[0] == '\0' && p->count > 1)
        return refuse(first, "the first start with several cells needs the setting default_cell");
    return COORDD_EXIT_OK;
}

bool default_cell_is(const struct process_cell *c)
{
    const struct process *p = c->process;
    return p->default_name[0] == '\0' ? c == p->cells : strcmp(c->name, p->default_name) == 0;
}

int default_cell_admit(struct process_cell *c)
{
    struct process *p = c->process;
    if (c == p->cells && p->default_name[0] == '\0')
        memcpy(p->default_name, c->name, sizeof p->default_name);
    if (default_cell_is(c) || strcmp(c->name, "local") != 0)
        return COORDD_EXIT_OK;
    return refuse(c, "the cell named local must be the default_cell, because "
                     "/ls/local means the default cell");
}

void default_cell_record(struct process_cell *c)
{
    const char *name = c->process->default_name;
    bool has_record = cell_file_read(c->dir, CELL_FILE_DEFAULT, c->recorded);
    if ((has_record || process_is_shared(c->process)) && name[0] != '\0' &&
        strcmp(name, c->recorded) != 0 && !cell_file_write(c->dir, CELL_FILE_DEFAULT, name) &&
        errno != ENOENT)
        LOG_WARNING("cells", log_text("dir", c->dir), log_text("text", strerror(errno)),
                    log_text("so", "the default cell is not recorded here; set default_cell"));
}
