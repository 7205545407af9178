/* config_seats.h - the settings of a server with a seat, in memory or on disk. */
#ifndef COORD_SETTINGS_CONFIG_SEATS_H
#define COORD_SETTINGS_CONFIG_SEATS_H

#include "coordd/contract/member.h"
#include "coordd/daemon/settings.h"
#include "coordd/seats/rule/seat.h"

enum { SEATS_SETTINGS_COUNT = 6 };

struct seats_config {
    uint32_t seats_count;                   /* 0: this server runs without seats */
    struct replica_member seats[SEATS_MAX]; /* sorted by `id`, which is the seat's number */
    uint32_t own;                           /* index of this server's seat */
    char name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    uint32_t wait_ms; /* the wait of a new epoch; 0: none */
    enum seat_founding founding;
    bool in_memory;
};

/* The values as they were given. */
struct seats_settings {
    bool memory, no_wait;
    char members[SETTING_TEXT_BYTES_MAX], name[SETTING_TEXT_BYTES_MAX];
    char founding[SETTING_TEXT_BYTES_MAX];
    uint64_t wait_ms;
};

struct serve_config;

/* Empties `given`, and writes the rows of the settings table that fill it. */
void config_seats_rows(struct seats_settings *given, struct setting rows[SEATS_SETTINGS_COUNT]);
/* Sets c->seating, the seat, and the defaults that differ for a memory cell. Call it after all
 * other settings are taken. */
MUST_USE enum err config_seats_take(const struct seats_settings *given, bool shared,
                                    struct serve_config *c, char *why);

/* Turns the options --wait, which is 0 if it is missing, and --no-wait into a wait. */
MUST_USE enum err config_choose_wait(uint64_t wait_ms, bool no_wait, uint32_t *ret, char *why);
bool config_seats_has(const struct seats_config *c, uint32_t seat);

#endif
