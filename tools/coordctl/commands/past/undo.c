/* undo.c - see undo.h. */
#include "tools/coordctl/commands/past/undo.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/text.h"
#include "tools/common/walk.h"
#include "tools/coordctl/commands/past/earlier.h"

uint64_t undo_begin(struct cell *cell, const struct arguments *a, const char *path)
{
    coord_change_page *page = NULL;
    const coord_changes_options options = {
        .size = sizeof(options), .newest_first = true, .limit = 1};
    if (a->format == OUTPUT_JSON || !isatty(STDOUT_FILENO))
        return 0;
    char *address = walk_address(path);
    coord_error error =
        coord_changes_with(cell->session, address, false, &options, NULL, cell->deadline_ms, &page);
    uint64_t revision = error == COORD_OK && page->since.time_ms != 0 ? page->revision : 0;
    coord_change_page_free(page);
    free(address);
    return revision;
}

static coord_error try_past(struct cell *cell, uint64_t revision, const char *path)
{
    struct earlier e = {0};
    char *address = walk_address(path);
    coord_error error = earlier_read(cell, address, COORD_ANY_DEPTH, (coord_moment){revision, 0},
                                     (coord_past_options){.size = sizeof(coord_past_options)}, &e);
    if (error == COORD_OK && e.hidden_count > 0)
        error = COORD_ERR_PERMISSION;
    earlier_release(&e);
    free(address);
    return error;
}

static void print_word(const char *option, const char *text)
{
    if (text == NULL)
        return;
    char *word = text_for_shell(text);
    fputs(option, stdout);
    text_write(stdout, word, strlen(word));
    free(word);
}

/* The command keeps the options that have chosen the cell and the caller. */
static void print_command(struct cell *cell, const struct arguments *a, uint64_t revision,
                          const char *path)
{
    fputs("coordctl", stdout);
    print_word(" --endpoints ", a->has_endpoints ? a->endpoints : NULL);
    print_word(" --cell ", a->cell);
    print_word(" --tls-dir ", a->tls_dir);
    print_word(" --tls-server-name ", a->server_name);
    print_word(" revert ", cell_spell(cell, path));
    printf(" --before %" PRIu64, revision + 1);
}

void undo_tell(struct cell *cell, const struct arguments *a, uint64_t revision, const char *first,
               const char *second)
{
    if (revision == 0)
        return;
    coord_error error = try_past(cell, revision, first);
    if (error == COORD_OK && second != NULL)
        error = try_past(cell, revision, second);
    if (error == COORD_ERR_FORGOTTEN) {
        text_line("too little was kept to undo all of this; 'coordd export' reads a backup");
        return;
    }
    fputs(error == COORD_ERR_PERMISSION ? "to undo, with the right to read all below it: "
                                        : "to undo: ",
          stdout);
    print_command(cell, a, revision, first);
    if (second != NULL) {
        fputs(" && ", stdout);
        print_command(cell, a, revision, second);
    }
    putchar('\n');
}
