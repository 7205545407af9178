/* each_cell.c - see each_cell.h. */
#include "tools/coordctl/commands/member/each_cell.h"

#include <stdio.h>
#include <string.h>

#include "tools/common/json.h"
#include "tools/common/json_forms.h"
#include "tools/common/paths.h"
#include "tools/common/roster.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"

/* The list of cells does not wait long for a silent server, unless no other answers. */
enum { CELLS_MS_MAX = 1000 };

struct each_cell {
    enum output_format format;
    const char *name; /* borrowed; of the cell whose turn it is */
    cJSON *results;   /* owned */
};

void each_cell_note(struct each_cell *each, const struct change *c)
{
    char level[ROSTER_TEXT_BYTES];
    const bool is_done = change_state(c) == CHANGE_DONE;
    cJSON *result = json_append_object(each->results);
    json_add_text(result, "name", each->name);
    json_add_bool(result, "done", is_done);
    json_add_member_list(result, c->list);
    roster_level(c->list, level);
    if (each->format == OUTPUT_TABLE)
        text_line("%s: %s%s", each->name, is_done ? "level " : "accepted", is_done ? level : "");
}

/* The client does not wait for the default cell, because that may be the one that is down. */
static int list_cells(struct cell *cell, const char *command, coord_cell_listing **ret)
{
    const int64_t wait_ms = cell->deadline_ms < CELLS_MS_MAX ? cell->deadline_ms : CELLS_MS_MAX;
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    coord_client *client = NULL;
    options.flags = COORD_CLIENT_NO_WAIT;
    options.cell = "";
    coord_error error = coord_client_open(cell->endpoints, &options, &client);
    if (error == COORD_OK)
        error = coord_cells(client, wait_ms, ret);
    coord_client_close(client);
    int code = error == COORD_OK ? EXIT_DONE : cell_need_client(cell);
    if (error == COORD_OK || code != EXIT_DONE)
        return code;
    error = coord_cells(cell->client, cell->deadline_ms, ret);
    return error == COORD_OK ? EXIT_DONE : cell_refused(cell, command, error);
}

static bool is_new_name(const coord_cell_listing *l, size_t row)
{
    for (size_t i = 0; i < row; i++)
        if (strcmp(l->cells[i]->name, l->cells[row]->name) == 0)
            return false;
    return l->cells[row]->name[0] != '\0';
}

static int change_one(struct each_cell *each, const struct arguments *a, struct change c,
                      change_submit *submit)
{
    char subject[2 * PATHS_CELL_NAME_BYTES];
    struct arguments chosen = *a;
    struct cell cell;
    chosen.cell = each->name;
    cell_init(&cell, &chosen);
    (void)snprintf(subject, sizeof(subject), "%s in cell %s", c.name, each->name);
    c.name = subject;
    c.each = each;
    int code = submit(&cell, &chosen, &c);
    if (code != EXIT_DONE)
        text_message("%s has failed; repeat it with --cell %s", subject, each->name);
    cell_release(&cell);
    return code;
}

static int change_all(const coord_cell_listing *l, const struct arguments *a,
                      const struct change *c, change_submit *submit)
{
    cJSON *object = cJSON_CreateObject();
    struct each_cell each = {.format = a->format,
                             .results = cJSON_AddArrayToObject(object, "cells")};
    int code = EXIT_DONE;
    for (size_t i = 0; i < l->count; i++) {
        each.name = l->cells[i]->name;
        int own = is_new_name(l, i) ? change_one(&each, a, *c, submit) : EXIT_DONE;
        code = code != EXIT_DONE ? code : own;
    }
    if (a->format == OUTPUT_JSON)
        json_finish(object, true, stdout);
    else
        cJSON_Delete(object);
    return code;
}

int each_cell_change(struct cell *cell, const struct arguments *a, struct change *c,
                     change_submit *submit)
{
    coord_cell_listing *l = NULL;
    size_t count = 0;
    int code = cell->name[0] == '\0' ? list_cells(cell, c->name, &l) : EXIT_DONE;
    for (size_t i = 0; l != NULL && i < l->count; i++)
        count += is_new_name(l, i);
    if (code == EXIT_DONE)
        code = count > 1 ? change_all(l, a, c, submit) : submit(cell, a, c);
    coord_cell_listing_free(l);
    return code;
}
