/* symbols.h - loads a shared library on first use, so that programs that never need it do not pay
 * for it at their start. A list macro names the functions:
 *
 *     #define FUNCTIONS(X) X(first) X(second)
 *     struct { FUNCTIONS(SYMBOL_POINTER) } table;
 *     symbols_load("libx.so.1", FUNCTIONS(SYMBOL_NAME), &table); */
#ifndef LIBCOORD_SYMBOLS_H
#define LIBCOORD_SYMBOLS_H

#include <dlfcn.h>
#include <stdbool.h>
#include <string.h>

#define SYMBOL_POINTER(name) __typeof__(name) *(name);
#define SYMBOL_NAME(name)    #name "\0"

/* Loads the library for good, and fills `table` with the addresses of `names`. Returns false on
 * failure; dlerror then has the reason. */
static inline bool symbols_load(const char *soname, const char *names, void *table)
{
    void *library = dlopen(soname, RTLD_NOW | RTLD_LOCAL);
    for (char *at = table; library != NULL && *names != '\0'; names += strlen(names) + 1) {
        void *symbol = dlsym(library, names);
        if (symbol == NULL)
            return false;
        memcpy(at, &symbol, sizeof symbol);
        at += sizeof symbol;
    }
    return library != NULL;
}

#endif
