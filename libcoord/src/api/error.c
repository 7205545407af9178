/* error.c - what a call says, in words. The detail belongs to the thread, as
 * errno does; it is all that this library keeps outside of its objects. */
#include <stdarg.h>
#include <stdio.h>

#include "libcoord/src/inner.h"

static _Thread_local char detail[DETAIL_BYTES];
static _Thread_local unsigned cause;

const char *coord_error_text(coord_error error)
{
    return err_text((enum err)error);
}

const char *coord_error_name(coord_error error)
{
    return err_name((enum err)error);
}

const char *coord_error_detail(void)
{
    return detail;
}

unsigned detail_cause(void)
{
    return cause;
}

void detail_set_cause(unsigned value)
{
    cause = value;
}

void detail_clear(void)
{
    cause = 0;
    detail[0] = '\0';
}

void detail_default(coord_error error)
{
    if (detail[0] == '\0')
        detail_set("%s", coord_error_text(error));
}

void detail_set(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof detail, format, arguments);
    va_end(arguments);
    cause = 0;
}
