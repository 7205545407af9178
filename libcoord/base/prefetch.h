/* prefetch.h - loads an object's cache lines side by side, where its use would miss one by one. */
#ifndef COORD_BASE_PREFETCH_H
#define COORD_BASE_PREFETCH_H

#include <stddef.h>

static inline void prefetch_bytes(const void *start, size_t bytes)
{
    enum { CACHE_LINE_BYTES = 64 };
    for (size_t at = 0; at < bytes; at += CACHE_LINE_BYTES)
        __builtin_prefetch((const char *)start + at, 1);
    __atomic_signal_fence(__ATOMIC_SEQ_CST); /* else gcc drops the call as without effect */
}

#endif
