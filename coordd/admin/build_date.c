/* build_date.c - see build_date.h. */
#include "coordd/admin/build_date.h"

uint64_t build_date_ms(void)
{
    return BUILD_DAY > 0 ? (uint64_t)(BUILD_DAY - 1) * 24 * 3600 * 1000 : 0;
}
