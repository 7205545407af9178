/* scope.c - see scope.h. */
#include "coordd/os/scope.h"

static _Thread_local struct scope *current;

struct scope *scope_enter(struct scope *scope)
{
    struct scope *previous = current;
    current = scope;
    return previous;
}

struct scope *scope_current(void)
{
    return current;
}
