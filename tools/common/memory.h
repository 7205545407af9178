/* memory.h - allocation that ends the program when there is no memory: a
 * one-shot command has nothing better to do. */
#ifndef COMMON_MEMORY_H
#define COMMON_MEMORY_H

#include <stddef.h>

void *memory_resize(void *old, size_t count, size_t size_bytes); /* old may be NULL */
/* Makes room for one more element in an array of `count` that only this function has grown. */
void *memory_grow(void *old, size_t count, size_t size_bytes);
/* The bytes and a NUL, to be freed. */
char *memory_copy(const void *data, size_t length);
/* The texts one behind the other, to be freed. */
char *memory_join(const char *a, const char *b, const char *c);

#endif
