/* principal.c - see principal.h. */
#include "libcoord/base/principal.h"

#include <string.h>

enum { RANK_ANYONE = 1, RANK_KNOWN = 2, RANK_PREFIX = 3 /* plus the prefix's length */ };

static bool is_word(struct slice text, const char *word)
{
    return slice_equal(text, slice_of_string(word));
}

static bool starts_with(struct slice text, struct slice prefix)
{
    return text.length >= prefix.length && slice_equal(slice_of(text.data, prefix.length), prefix);
}

uint32_t who_rank(struct slice pattern, struct slice principal)
{
    if (slice_equal(pattern, principal))
        return UINT32_MAX;
    if (is_word(pattern, "anyone"))
        return RANK_ANYONE;
    /* A prefix such as a* must not match a client that has no name. */
    if (!who_is_known(principal))
        return 0;
    if (is_word(pattern, "known"))
        return RANK_KNOWN;
    struct slice prefix = slice_of(pattern.data, pattern.length - 1);
    bool matches = pattern.data[prefix.length] == '*' && starts_with(principal, prefix);
    return matches ? RANK_PREFIX + (uint32_t)prefix.length : 0;
}

/* True if the principal is `kind` followed by digits. */
static bool is_numbered(struct slice principal, const char *kind)
{
    struct slice prefix = slice_of_string(kind);
    size_t at = prefix.length;
    if (!starts_with(principal, prefix))
        return false;
    while (at < principal.length && principal.data[at] >= '0' && principal.data[at] <= '9')
        at++;
    return at > prefix.length && at == principal.length;
}

bool who_is_member(struct slice principal)
{
    return is_numbered(principal, "member:");
}

uint32_t who_seat(const char *member)
{
    uint32_t seat = 0;
    for (const char *digit = member + strlen("member:"); *digit != '\0'; digit++)
        seat = 10 * seat + (uint32_t)(*digit - '0');
    return seat;
}

/* operator://x is no operator, because a user's certificate may have that URI. */
bool who_is_operator(struct slice principal)
{
    return who_is_member(principal) || (starts_with(principal, slice_of_string("operator:")) &&
                                        !starts_with(principal, slice_of_string("operator://")));
}

bool who_is_known(struct slice principal)
{
    return principal.length > 0 && !is_word(principal, "anonymous") &&
           !is_word(principal, "anyone");
}

bool who_is_certified_user(struct slice principal)
{
    return who_is_known(principal) && !who_is_member(principal) && !is_numbered(principal, "uid:");
}
