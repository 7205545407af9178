/* options.c - see options.h. */
#include "libcoord/src/api/options.h"

#include <string.h>

#include "libcoord/src/inner.h"

coord_error options_take(void *options, const void *given, const char *type)
{
    if (given == NULL)
        return COORD_OK;
    size_t ours = *(const size_t *)options, theirs = *(const size_t *)given;
    if (theirs == 0 || theirs % _Alignof(size_t) != 0 || theirs > ours)
        return fail(COORD_ERR_INVALID, "options: size does not match %s", type);
    memcpy(options, given, theirs);
    *(size_t *)options = ours;
    return COORD_OK;
}
