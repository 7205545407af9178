/* cell_name.h - what servers and clients agree on about the names of cells. */
#ifndef COORD_BASE_CELL_NAME_H
#define COORD_BASE_CELL_NAME_H

#include <stdbool.h>
#include <string.h>

static inline bool cell_name_is_valid(const char *name, size_t length_max)
{
    size_t plain =
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");
    return name[plain] == '\0' && plain <= length_max && name[0] != '.';
}

#endif
