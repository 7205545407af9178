/* folder.h - makes a directory equal to a subtree.
 *
 * A manifest in the directory lists the names that were written, and only those are ever deleted.
 * A name enters the manifest before it is created and leaves it after it is deleted, so a crash
 * leaves no unlisted file.
 *
 * A new version is staged in the directory FOLDER_STAGE of each directory that changes. There a
 * file inherits the group and the default access control list of its final place, and is on the
 * same mount.
 *
 * A file is read only if its stamp or its node has changed since it was last known to be right. */
#ifndef COORDCTL_RENDER_FOLDER_H
#define COORDCTL_RENDER_FOLDER_H

#include <stdint.h>

#include "tools/common/problem.h"
#include "tools/common/rights.h"
#include "tools/common/tree.h"

/* Nodes whose names start with this are not written. */
#define FOLDER_RESERVED  ".coordctl"
#define FOLDER_STAGE     FOLDER_RESERVED "-new"
#define FOLDER_OWN_VALUE FOLDER_RESERVED "-value" /* the content of a directory's own node */

struct folder {
    int directory;               /* borrowed */
    const char *source;          /* borrowed: the subtree's path */
    const struct rights *rights; /* borrowed */
    struct tree listed;          /* the manifest */
    uint64_t listed_revision;    /* 0 if the manifest is missing or is of another subtree */
    /* A file has a value, and a directory has none. Marked ones need no change, nor does anything
     * below them. */
    struct tree wanted;
    /* Borrowed, and kept between versions: a struct disk_stamp and the content of each file that
     * was right. */
    struct tree *known;
    size_t skipped_count; /* nodes with reserved names */
};

/* Reads the manifest. folder_release follows in any case. */
bool folder_open(struct folder *f, int directory, const char *source, const struct rights *rights,
                 struct tree *known, struct problem *why);
void folder_release(struct folder *f);
/* Adds the nodes whose files are listed and present. */
void folder_recall(const struct folder *f, struct tree *nodes);
/* Sets the wanted state, and returns whether the directory differs from it. Call it again after
 * anything that may have changed the files. */
bool folder_plan(struct folder *f, const struct tree *subtree);
/* Writes all files into the stage of the top directory. They are not synced. */
bool folder_draft(const struct folder *f, struct problem *why);
/* Stages the files that differ. Refuses a version that folder_commit could only install in part. */
bool folder_stage(const struct folder *f, struct problem *why);
/* Deletes and renames if the folder `differs`, and updates the manifest. */
bool folder_commit(struct folder *f, bool differs, uint64_t revision, struct problem *why);
/* Removes the stages of the directories that change, or of `all`, also those that a killed process
 * left. */
void folder_sweep(const struct folder *f, bool all);

#endif
