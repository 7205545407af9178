/* changes.h - the recorded changes and grants of a path, and the words for them. */
#ifndef COORDCTL_COMMANDS_PAST_CHANGES_H
#define COORDCTL_COMMANDS_PAST_CHANGES_H

#include "tools/common/json.h"
#include "tools/coordctl/cli/command.h"

/* A table shows so much of a value. */
enum { CHANGES_VALUE_BYTES = 40 };

/* Begins zeroed. */
struct changes {
    const coord_change **list; /* owned; oldest first; the pages own the changes */
    size_t count;
    coord_change_page **pages; /* owned, and each of them */
    size_t pages_count;
    uint64_t hidden_count; /* the changes that are left out for lack of rights */
};

/* Appends all pages. Needs a reader or a session. The caller releases `c` in any case. */
coord_error changes_read(struct changes *c, struct cell *cell, const char *path, bool subtree,
                         const coord_changes_options *options);
void changes_release(struct changes *c);

/* Each returns a text to be freed. */
char *changes_describe_author(const coord_author *author); /* "ci (build-3, pid 311)" */
char *changes_describe_value(const coord_value *value);    /* short, or why it is not shown */

void changes_add_author(cJSON *object, const coord_author *author);
/* Adds NAME or NAME_base64 for a known value, and else NAME_missing with the reason. */
void changes_add_value(cJSON *object, const char *name, const coord_value *value);

#endif
