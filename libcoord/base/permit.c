/* permit.c - see permit.h. */
#include "libcoord/base/permit.h"

#include <string.h>

/* Takes `word` and a number without leading zeros off *rest. 0: they are not there. */
static uint32_t take_number(struct slice *rest, const char *word)
{
    size_t at = strlen(word);
    uint32_t number = 0;
    if (rest->length <= at || memcmp(rest->data, word, at) != 0 || rest->data[at] == '0')
        return 0;
    while (at < rest->length && rest->data[at] >= '0' && rest->data[at] <= '9' &&
           number <= PERMITS_MAX)
        number = 10 * number + (uint32_t)(rest->data[at++] - '0');
    *rest = slice_of(rest->data + at, rest->length - at);
    return number;
}

struct permit permit_of_name(struct slice name)
{
    uint32_t number = take_number(&name, PERMIT_PREFIX);
    uint32_t limit = take_number(&name, "-of-");
    if (name.length > 0 || number == 0 || number > limit || limit > PERMITS_MAX)
        return (struct permit){0, 0};
    return (struct permit){number, limit};
}
