/* health.h - compares the seats with the voters, and the seats' settings with each other. */
#ifndef COORD_SEATS_HEALTH_H
#define COORD_SEATS_HEALTH_H

#include "coordd/seats/pass.h"

/* Returns a mask of the seats whose settings differ from this server's. The pass must be
 * complete. */
uint32_t seats_differing(const struct pass *p);
/* Writes a warning about the seats with its remedy, or "" if there is none. */
void seats_warn(const struct seats_config *seats, const struct cell_config *list,
                uint32_t differing, char ret[TRANSPORT_WARNING_BYTES]);

#endif
