/* say.h - how the programs of earlier releases print a result. */
#ifndef COORD_TESTS_E2E_RELEASE_SAY_H
#define COORD_TESTS_E2E_RELEASE_SAY_H

#include <coord/coord.h>
#include <stdio.h>
#include <stdlib.h>

enum { MS = 20000 };

static inline void say(const char *what, coord_error error)
{
    printf("%s: %s\n", what, coord_error_name(error));
}

static inline void must(const char *what, coord_error error)
{
    say(what, error);
    if (error != COORD_OK)
        exit(1);
}

#endif
