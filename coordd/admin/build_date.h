/* build_date.h - the program's build date. A clock that shows an earlier time has not been set. */
#ifndef COORD_ADMIN_BUILD_DATE_H
#define COORD_ADMIN_BUILD_DATE_H

#include <stdint.h>

/* Returns the build date as Unix time. It is a day early, in case the builder's clock showed local
 * time. */
uint64_t build_date_ms(void);

#endif
