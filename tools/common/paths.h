/* paths.h - the paths of nodes as people write them. Pure. */
#ifndef COMMON_PATHS_H
#define COMMON_PATHS_H

enum { PATHS_CELL_NAME_BYTES = 80 }; /* a longer name is cut, and stays too long for a cell */
/* Copies the NAME of /ls/NAME/... and returns it. NULL if the path names no cell, or `local`. */
const char *paths_cell(const char *path, char ret[PATHS_CELL_NAME_BYTES]);
/* A path as the cell names it: without the cell's own name, "/ls/...". */
const char *paths_inside(const char *path);

/* The absolute form of a path, without ".", ".." and empty components. The caller frees it. */
char *paths_resolve(const char *directory, const char *path);

#endif
