/* utf8.c - see utf8.h. */
#include "libcoord/base/utf8.h"

#include <string.h>

static bool is_continuation(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* Length of the sequence that `lead` opens, and the least code point that needs
 * so many bytes; 0 if nothing begins with it. */
static size_t sequence_length(uint8_t lead, uint32_t *bits, uint32_t *least)
{
    if ((lead & 0xe0) == 0xc0) {
        *bits = lead & 0x1fu;
        *least = 0x80;
        return 2;
    }
    if ((lead & 0xf0) == 0xe0) {
        *bits = lead & 0x0fu;
        *least = 0x800;
        return 3;
    }
    if ((lead & 0xf8) == 0xf0) {
        *bits = lead & 0x07u;
        *least = 0x10000;
        return 4;
    }
    return 0;
}

size_t utf8_decode(const void *data, size_t length, uint32_t *ret_code)
{
    const uint8_t *at = data;
    if (at[0] < 0x80) {
        *ret_code = at[0];
        return 1;
    }
    uint32_t code, least;
    size_t count = sequence_length(at[0], &code, &least);
    if (count == 0 || count > length)
        return 0;
    for (size_t i = 1; i < count; i++) {
        if (!is_continuation(at[i]))
            return 0;
        code = code << 6 | (at[i] & 0x3fu);
    }
    if (code < least || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
        return 0;
    *ret_code = code;
    return count;
}

/* Eight bytes of ASCII without a NUL. Subtracting one from a NUL sets its high bit. */
static bool is_plain_word(const uint8_t *bytes)
{
    const uint64_t ones = 0x0101010101010101;
    uint64_t word;
    memcpy(&word, bytes, sizeof word);
    return ((word | (word - ones)) & ones << 7) == 0;
}

bool utf8_is_text(const void *data, size_t length)
{
    const uint8_t *bytes = data;
    size_t i = 0;
    while (length - i >= sizeof(uint64_t) && is_plain_word(bytes + i))
        i += sizeof(uint64_t);
    while (i < length) {
        uint32_t code = bytes[i];
        size_t count = code < 0x80 ? 1 : utf8_decode(bytes + i, length - i, &code);
        if (count == 0 || code == 0)
            return false;
        i += count;
    }
    return true;
}

size_t utf8_whole_length(const void *data, size_t length)
{
    enum { CHARACTER_BYTES_MAX = 4 };
    for (size_t less = 0; less < CHARACTER_BYTES_MAX && less <= length; less++)
        if (utf8_is_text(data, length - less))
            return length - less;
    return length;
}
