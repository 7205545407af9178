/* base64.h - RFC 4648, with padding. */
#ifndef COORD_BASE_BASE64_H
#define COORD_BASE_BASE64_H

#include <stdbool.h>
#include <stddef.h>

#define BASE64_PLAIN "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
#define BASE64_URL   "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

/* A string, to be freed. */
char *base64_encode(const char *alphabet, const void *data, size_t length);
/* In place. False if the text is not base64. */
bool base64_decode(const char *alphabet, char *text, size_t *ret_length);

#endif
