/* known_seats.h - the seats whose certificates a process accepts as those of operators. */
#ifndef COORD_MAIN_KNOWN_SEATS_H
#define COORD_MAIN_KNOWN_SEATS_H

#include <stdbool.h>
#include <stdint.h>

/* Returns whether the settings or the member list of any of the process's cells have the seat. A
 * server has one certificate for all its cells, so one cell suffices. It is for the network
 * thread. */
bool known_seats_has(void *process, uint32_t seat);

#endif
