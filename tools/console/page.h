/* page.h - the files of page/, which the build puts into the program as they are. */
#ifndef CONSOLE_PAGE_H
#define CONSOLE_PAGE_H

#include <stddef.h>

struct page_file {
    const char *name;
    const unsigned char *bytes;
    size_t length;
};

extern const struct page_file page_files[]; /* the last has no name */

#endif
