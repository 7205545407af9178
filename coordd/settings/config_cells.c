/* config_cells.c - see config_cells.h. */
#define _GNU_SOURCE
#include "coordd/settings/config_cells.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "libcoord/base/check.h"

/* Returns how many words from `at` on make up a --dir option: 0, 1 or 2. */
static int dir_words(int argc, char **argv, int at)
{
    if (strncasecmp(argv[at], "--dir=", strlen("--dir=")) == 0)
        return 1;
    if (strcasecmp(argv[at], "--dir") != 0)
        return 0;
    return at + 1 < argc && strncmp(argv[at + 1], "--", 2) != 0 ? 2 : 1;
}

/* Copies the arguments without the --dir options of other cells, and returns their number. */
static int words_of_cell(int argc, char **argv, uint32_t cell, char **out)
{
    int count = 0;
    uint32_t seen = 0;
    for (int at = 0; at < argc;) {
        int length = dir_words(argc, argv, at);
        bool wanted = length == 0 || seen++ == cell;
        for (int end = at + (length == 0 ? 1 : length); at < end; at++) {
            if (wanted)
                out[count++] = argv[at];
        }
    }
    return count;
}

enum err config_cells_read(int argc, char **argv, bool needs_dir, struct config_cells *ret,
                           char *why)
{
    struct config_cells c = {.count = 0};
    for (int at = 0; at < argc; at++)
        c.count += dir_words(argc, argv, at) > 0;
    if (c.count > CONFIG_CELLS_MAX)
        return settings_refuse(why, "--dir is given %u times; a process serves at most %d cells",
                               c.count, CONFIG_CELLS_MAX);
    c.count += c.count == 0; /* config_serve says what is missing */
    c.cells = check_calloc(c.count, sizeof *c.cells);
    c.words = check_calloc((size_t)c.count * (size_t)argc + 1, sizeof *c.words);
    for (uint32_t i = 0; i < c.count; i++) {
        char **words = c.words + (size_t)i * (size_t)argc;
        int count = words_of_cell(argc, argv, i, words);
        enum err e = c.count > 1 ? config_serve_shared(count, words, &c.cells[i], why)
                     : needs_dir ? config_serve(count, words, &c.cells[i], why)
                                 : config_serve_anywhere(count, words, &c.cells[i], why);
        if (e != ERR_OK) {
            config_cells_release(&c);
            return e;
        }
    }
    *ret = c;
    return ERR_OK;
}

struct serve_config *config_cell_copy(const struct serve_config *config)
{
    struct serve_config *copy = memcpy(check_malloc(sizeof *copy), config, sizeof *copy);
    copy->argv = check_calloc((size_t)config->argc + 1, sizeof *copy->argv);
    for (int i = 0; i < config->argc; i++)
        copy->argv[i] = check_strdup(config->argv[i]);
    return copy;
}

struct serve_config *config_cell_read(const struct serve_config *first, const char *dir, char *why)
{
    char option[sizeof "--dir=" + SETTING_TEXT_BYTES_MAX];
    char **words = check_calloc((size_t)first->argc + 1, sizeof *words);
    int count = words_of_cell(first->argc, first->argv, CONFIG_CELLS_MAX, words);
    struct serve_config config, *copy = NULL;
    (void)snprintf(option, sizeof option, "--dir=%s", dir);
    words[count++] = option;
    if (config_serve_shared(count, words, &config, why) == ERR_OK)
        copy = config_cell_copy(&config);
    free(words);
    return copy;
}

void config_cell_free(struct serve_config *config)
{
    if (config == NULL)
        return;
    for (int i = 0; i < config->argc; i++)
        free(config->argv[i]);
    free(config->argv);
    free(config);
}

void config_cells_release(struct config_cells *c)
{
    free(c->cells);
    free(c->words);
}
