/* options.c - see options.h. */
#include "libcoord/src/api/options.h"

#include <string.h>

const void *options_complete(void *defaults, const void *given)
{
    size_t *size = defaults;
    if (given == NULL)
        return defaults;
    size_t theirs = *(const size_t *)given;
    if (theirs < sizeof theirs || theirs % _Alignof(size_t) != 0 || theirs > *size)
        *size = theirs;
    else
        memcpy(size + 1, (const size_t *)given + 1, theirs - sizeof theirs);
    return defaults;
}
