/* problem.c - see problem.h. */
#include "tools/common/problem.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

bool problem_set(struct problem *p, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(p->text, sizeof(p->text), format, list);
    va_end(list);
    return false;
}

bool problem_errno(struct problem *p, const char *action, const char *name)
{
    return problem_set(p, "cannot %s %s: %s", action, name, strerror(errno));
}
