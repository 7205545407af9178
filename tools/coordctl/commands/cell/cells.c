/* cells.c - cell ls: the cells that the servers have. */
#include <inttypes.h>
#include <string.h>

#include "tools/common/findings.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"

/* The rows of one cell, taken together. */
struct summary {
    const coord_cell_info *first, *leader; /* the leader may be NULL */
    uint64_t up_count, down_count;
};

static bool is_down(const coord_cell_info *row)
{
    return strcmp(row->role, "down") == 0;
}

/* False if an earlier row is of the same cell. */
static bool summarise(const coord_cell_listing *l, size_t index, struct summary *ret)
{
    *ret = (struct summary){.first = l->cells[index]};
    for (size_t i = 0; i < l->count; i++) {
        const coord_cell_info *row = l->cells[i];
        if (strcmp(row->id, ret->first->id) != 0)
            continue;
        if (i < index)
            return false;
        ret->up_count += !is_down(row);
        ret->down_count += is_down(row);
        if (strcmp(row->role, "leader") == 0)
            ret->leader = row;
    }
    return true;
}

static void add_servers(cJSON *cell, const coord_cell_listing *l, const char *id)
{
    cJSON *servers = cJSON_AddArrayToObject(cell, "servers");
    for (size_t i = 0; i < l->count; i++) {
        const coord_cell_info *row = l->cells[i];
        if (strcmp(row->id, id) != 0)
            continue;
        cJSON *server = json_append_object(servers);
        json_add_text(server, "address", row->address);
        json_add_u64(server, "member", row->member);
        json_add_text(server, "role", row->role);
        json_add_text(server, "reason", row->reason);
    }
}

static void print_json(const coord_cell_listing *l)
{
    cJSON *object = cJSON_CreateObject(), *cells = cJSON_AddArrayToObject(object, "cells");
    struct summary s;
    for (size_t i = 0; i < l->count; i++) {
        if (!summarise(l, i, &s))
            continue;
        cJSON *cell = json_append_object(cells);
        json_add_text(cell, "name", s.first->name);
        json_add_text(cell, "id", s.first->id);
        json_add_u64(cell, "leader", s.leader != NULL ? s.leader->member : 0);
        add_servers(cell, l, s.first->id);
    }
    json_finish(object, false, stdout);
}

static void print_table(const coord_cell_listing *l)
{
    static const char *const titles[] = {"NAME", "ID", "LEADER", "UP", "DOWN"};
    struct table t;
    struct summary s;
    table_begin(&t, titles, sizeof(titles) / sizeof(titles[0]));
    for (size_t i = 0; i < l->count; i++) {
        if (!summarise(l, i, &s) || s.first->id[0] == '\0')
            continue;
        table_add(&t, "%s", s.first->name);
        table_add(&t, "%s", s.first->id);
        table_add(&t, "%s", s.leader != NULL ? s.leader->address : "-");
        table_add_number(&t, s.up_count, true);
        table_add_number(&t, s.down_count, true);
    }
    table_print(&t, stdout);
    table_release(&t);
    for (size_t i = 0; i < l->count; i++) {
        const coord_cell_info *row = l->cells[i];
        if (is_down(row))
            text_line("%s is down at %s: %s", row->id[0] != '\0' ? row->name : "a cell",
                      row->address, row->reason);
    }
    struct findings f = {0};
    findings_of_cells(&f, l);
    for (size_t i = 0; i < f.count; i++)
        text_message("warning: %s; %s", f.list[i].cause, f.list[i].remedy);
    findings_release(&f);
}

static void print_names(const coord_cell_listing *l)
{
    struct summary s;
    for (size_t i = 0; i < l->count; i++)
        if (summarise(l, i, &s) && s.first->id[0] != '\0')
            text_line("%s", s.first->name);
}

/* The client does not wait for a cell, because that may be the one that is down. */
static int cells_list(struct cell *cell, const struct arguments *a)
{
    coord_client_options options = COORD_CLIENT_OPTIONS_INIT;
    coord_client *client = NULL;
    coord_cell_listing *listing = NULL;
    options.flags = COORD_CLIENT_NO_WAIT;
    options.cell = "";
    coord_error error = coord_client_open(cell->endpoints, &options, &client);
    if (error == COORD_OK)
        error = coord_cells(client, a->deadline_ms, &listing);
    int code = error == COORD_OK ? EXIT_DONE : cell_refused(cell, "", error);
    if (error == COORD_OK && a->format == OUTPUT_JSON)
        print_json(listing);
    else if (error == COORD_OK && a->format == OUTPUT_RAW)
        print_names(listing);
    else if (error == COORD_OK)
        print_table(listing);
    coord_cell_listing_free(listing);
    coord_client_close(client);
    return code;
}

static const struct command rows[] = {
    {.name = "cell ls",
     .summary = "list the cells that the servers have",
     .details =
         "Shows each cell's name, its id as in sequencers, its leader, and on how many of the\n"
         "servers that answer it is up or down. A line below says why it is down.\n"
         "-o raw prints only the names.\n",
     .example = "cell ls",
     .form = {.operands = ""},
     .run = cells_list},
};

const struct topic topic_cells = TOPIC("Cell", rows);
