/* liars.h - warns of the members of a Byzantine cell whose answers the others have outvoted. */
#ifndef COMMON_LIARS_H
#define COMMON_LIARS_H

/* From now on, each such member gets one line on standard error. Call this once, before the first
 * client is opened. */
void liars_warn_from_now_on(void);

#endif
