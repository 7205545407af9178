/* build_date.h - a clock that shows a time before the program was built has not been set. */
#ifndef COORD_SEATS_BUILD_DATE_H
#define COORD_SEATS_BUILD_DATE_H

#include <stdint.h>

/* Unix time. It is a day early, in case the builder's clock showed local time. */
uint64_t build_date_ms(void);

#endif
