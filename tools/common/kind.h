/* kind.h - what the tools expect and advise for each kind of cell: on disk, in memory, Byzantine.
 */
#ifndef COMMON_KIND_H
#define COMMON_KIND_H

#include <coord/coord.h>

struct kind {
    size_t working_min; /* with fewer members, a leader may be named that can decide nothing */
    /* Remedies: the cell does not serve; one more failure stops it; the same with two voters. */
    const char *stopped, *fragile, *pair;
    const char *replace_silent, *replace_running; /* options of `coordctl member replace` */
};

const struct kind *kind_of(const coord_member_list *list);

#endif
