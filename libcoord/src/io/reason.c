/* reason.c - see reason.h. */
#include "libcoord/src/io/reason.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

unsigned cause_of_errno(int error)
{
    if (error == ECONNRESET || error == EPIPE)
        return CAUSE_HUNG_UP;
    return error == ETIMEDOUT ? CAUSE_NO_ANSWER : 0;
}

const char *reason_of_errno(int error)
{
    switch (error) {
    case ECONNREFUSED:
        return "connection refused";
    case EHOSTUNREACH:
    case ENETUNREACH:
        return "no route to host";
    case ETIMEDOUT:
        return NO_ANSWER;
    case ECONNRESET:
    case EPIPE:
        return "connection closed by the server";
    case ENOENT:
        return "no such socket";
    default:
        return strerror(error);
    }
}

void percent_decode(struct slice encoded, char ret[DETAIL_BYTES])
{
    size_t length = 0;
    for (size_t i = 0; i < encoded.length && length < DETAIL_BYTES - 1; i++) {
        uint8_t byte = encoded.data[i], decoded;
        if (byte == '%' && i + 2 < encoded.length) {
            const char digits[] = {(char)encoded.data[i + 1], (char)encoded.data[i + 2], '\0'};
            if (hex_decode(digits, &decoded, 1)) {
                byte = decoded;
                i += 2;
            }
        }
        ret[length++] = (char)(byte < ' ' || byte == 0x7f ? ' ' : byte);
    }
    ret[length] = '\0';
}

void reason_add(char all[DETAIL_BYTES], const char *address, const char *why)
{
    char one[DETAIL_BYTES];
    size_t length = strlen(all);
    int more = snprintf(one, sizeof one, "%s%.80s: %.160s", length > 0 ? "; " : "", address, why);
    if (more > 0 && length + (size_t)more < DETAIL_BYTES)
        (void)memcpy(all + length, one, (size_t)more + 1);
}
