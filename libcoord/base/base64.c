/* base64.c - see base64.h. */
#include "libcoord/base/base64.h"

#include <stdint.h>
#include <string.h>

#include "libcoord/base/check.h"

bool base64_decode(const char *alphabet, char *text, size_t *ret_length)
{
    size_t digits = strspn(text, alphabet), padding = strspn(text + digits, "="), length = 0;
    if (text[digits + padding] != '\0' || padding > 2 || (digits + padding) % 4 != 0)
        return false;
    uint32_t bits = 0;
    for (size_t i = 0; i < digits; i++) {
        bits = (bits & 0xff) << 6 | (uint32_t)(strchr(alphabet, text[i]) - alphabet);
        if (i % 4 != 0)
            text[length++] = (char)(bits >> (6 - 2 * (i % 4)) & 0xff);
    }
    *ret_length = length;
    return true;
}

char *base64_encode(const char *alphabet, const void *data, size_t length)
{
    const uint8_t *in = data;
    char *text = check_malloc((length + 2) / 3 * 4 + 1);
    char *out = text;
    for (size_t i = 0; i < length; i += 3) {
        size_t left = length - i;
        uint32_t group = (uint32_t)in[i] << 16;
        group |= left > 1 ? (uint32_t)in[i + 1] << 8 : 0;
        group |= left > 2 ? in[i + 2] : 0;
        *out++ = alphabet[group >> 18 & 63];
        *out++ = alphabet[group >> 12 & 63];
        *out++ = left > 1 ? alphabet[group >> 6 & 63] : '=';
        *out++ = left > 2 ? alphabet[group & 63] : '=';
    }
    *out = '\0';
    return text;
}
