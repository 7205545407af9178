/* utf8.h - UTF-8 as RFC 3629 defines it: no overlong form, no surrogate, nothing above U+10FFFF.
 *
 * The state machine judges paths with these functions, so what they accept must never change. */
#ifndef COORD_BASE_UTF8_H
#define COORD_BASE_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The length of the first character, or 0 if it is invalid. `length` is at least 1. */
size_t utf8_decode(const void *data, size_t length, uint32_t *ret_code);
/* Whether the bytes are UTF-8 without a NUL. */
bool utf8_is_text(const void *data, size_t length);
/* For text that was cut at any byte: returns its length without an incomplete last character.
 * Returns `length` if the bytes are no such text. */
size_t utf8_whole_length(const void *data, size_t length);

#endif
