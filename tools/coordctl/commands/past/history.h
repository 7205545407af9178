/* history.h - the parts of `coordctl history`. */
#ifndef COORDCTL_COMMANDS_PAST_HISTORY_H
#define COORDCTL_COMMANDS_PAST_HISTORY_H

#include "tools/coordctl/commands/past/changes.h"

/* What is shown. The changes are borrowed, oldest first. */
struct shown {
    const coord_change **list; /* owned */
    size_t count;
};

struct view {
    struct cell *cell;
    bool has_paths;
    size_t limit; /* of rows; 0: none */
};

void shown_add(struct shown *s, const coord_change *change);
/* Returns the index of the first of `count` rows that the limit lets through. */
size_t view_first(const struct view *v, size_t count);

/* events.c: the listing of --events, which every feature level has. Returns an exit code. */
int events_show(struct cell *cell, const struct arguments *a, const struct view *v);

/* writes.c: changes of nodes and access lists. */
void writes_print_table(const struct shown *s, const struct view *v);
void writes_print_diffs(const struct shown *s, const struct view *v);
void writes_add_json(cJSON *array, const struct shown *s, const struct view *v);

/* holders.c: grants. One that has not ended has the end 0. */
struct holders {
    coord_change *list; /* owned, with their texts */
    size_t count;
};

/* Reads the present holders. The caller releases them in any case. */
coord_error holders_read(struct holders *h, struct cell *cell, const char *path, bool subtree);
void holders_release(struct holders *h);
void holders_print_table(const struct shown *s, const struct view *v);
void holders_add_json(cJSON *array, const struct shown *s, const struct view *v);

#endif
