/* target.h - installs a version in the file or folder, and reloads the service.
 *
 * The order is: write a draft, check it, create the reload marker, rename, reload, delete the
 * marker. A crash therefore leaves whole files, and at worst repeats a reload. Draft and marker
 * have fixed names, so the next run finds them. A lock protects the draft.
 * A stream has neither: its check reads the version from memory, and a flag is its marker. */
#ifndef COORDCTL_RENDER_TARGET_H
#define COORDCTL_RENDER_TARGET_H

#include "tools/common/problem.h"
#include "tools/common/rights.h"
#include "tools/common/tree.h"
#include "tools/coordctl/cli/event_run.h"
#include "tools/coordctl/render/options.h"
#include "tools/coordctl/render/outlet.h"

struct target {
    const struct render_options *options; /* borrowed */
    const char *source;                   /* borrowed */
    int signal_number;                    /* 0: none */
    uint64_t revision;                    /* of the installed version; 0: unknown */
    bool may_be_mixed;                    /* a folder can have files of two versions */
    bool told;                            /* INT, TERM or HUP arrived */
    size_t skipped_count;                 /* as last reported */
    struct rights rights;                 /* of all files, and of new directories */
    struct event_strays stray_checks, stray_reloads;
    bool is_stream, owes_reload; /* the second only of a stream */
    struct outlet outlet;        /* the caller releases it and the next */
    struct tree known_files;     /* see folder.h */
};

/* Checks the place, creates a missing folder and removes a leftover draft. Adds the nodes that a
 * folder shows to `nodes`, and sets `revision` to one at which they existed. */
bool target_prepare(struct target *t, struct tree *nodes, struct problem *why);
/* Installs the node's value in a file or stream, or its subtree in a folder. */
bool target_install(struct target *t, const struct tree *node, uint64_t revision, bool *changed,
                    struct problem *why);
/* Reloads if the marker exists. */
bool target_reload(struct target *t, struct problem *why);

#endif
