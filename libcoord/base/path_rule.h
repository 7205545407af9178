/* path_rule.h - what the path of a node may look like (N1), for the library and the tools. Pure. */
#ifndef COORD_BASE_PATH_RULE_H
#define COORD_BASE_PATH_RULE_H

/* Returns NULL, or why no cell creates a node at the path, such as "has an empty component". The
 * path has no /ls/<cell> prefix. */
const char *path_flaw(const char *path);

#endif
