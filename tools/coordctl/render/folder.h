/* folder.h - makes a directory equal to a subtree.
 *
 * A manifest in the directory lists the names that were written, and only those are ever deleted.
 * A name enters the manifest before it is created and leaves it after it is deleted, so a crash
 * leaves no unlisted file. */
#ifndef COORDCTL_RENDER_FOLDER_H
#define COORDCTL_RENDER_FOLDER_H

#include <stdint.h>

#include "tools/coordctl/render/problem.h"
#include "tools/coordctl/render/tree.h"

/* Nodes whose names start with this are not written. */
#define FOLDER_RESERVED ".coordctl"

struct folder {
    int directory;            /* borrowed */
    const char *source;       /* borrowed: the subtree's path */
    struct tree listed;       /* the manifest */
    uint64_t listed_revision; /* 0 if the manifest is missing or is of another subtree */
    struct tree wanted;       /* a file has a value, and a directory has none */
    size_t skipped_count;     /* nodes with reserved names */
};

/* Reads the manifest. folder_release follows in any case. */
bool folder_open(struct folder *f, int directory, const char *source, struct problem *why);
void folder_release(struct folder *f);
/* Adds the nodes whose files are listed and present. */
void folder_recall(const struct folder *f, struct tree *nodes);
/* Sets the wanted state, and returns whether the directory differs from it. */
bool folder_plan(struct folder *f, const struct tree *subtree);
/* Writes the files that differ, or all files, into the empty directory `stage`. */
bool folder_stage(const struct folder *f, int stage, bool all, struct problem *why);
/* Deletes and renames. `stage` may be -1 if nothing differs. */
bool folder_commit(struct folder *f, int stage, uint64_t revision, struct problem *why);

#endif
