/* config_memory.h - the settings of a server with a seat, in memory or on disk. */
#ifndef COORD_SETTINGS_CONFIG_MEMORY_H
#define COORD_SETTINGS_CONFIG_MEMORY_H

#include "coordd/contract/member.h"
#include "coordd/daemon/settings.h"
#include "coordd/memory/rule/seat.h"

enum { MEMORY_SEATS_MAX = 7, MEMORY_SETTINGS_COUNT = 6 };

struct memory_config {
    uint32_t seats_count;                          /* 0: it has none */
    struct replica_member seats[MEMORY_SEATS_MAX]; /* by rising seat, which is in `id` */
    uint32_t own;                                  /* index of this server's seat */
    char name[REPLICA_CELL_NAME_BYTES_MAX + 1];
    uint32_t wait_ms; /* of a new epoch; 0: none */
    enum seat_founding founding;
    bool in_memory;
};

/* The values as they were given. */
struct memory_settings {
    bool memory, no_wait;
    char members[SETTING_TEXT_BYTES_MAX], name[SETTING_TEXT_BYTES_MAX];
    char founding[SETTING_TEXT_BYTES_MAX];
    uint64_t wait_ms;
};

struct serve_config;

/* Empties `given`, and writes the rows that fill it. */
void config_memory_rows(struct memory_settings *given, struct setting rows[MEMORY_SETTINGS_COUNT]);
/* After all other settings. Sets c->memory, the seat, and the defaults that differ in memory. */
MUST_USE enum err config_memory_take(const struct memory_settings *given, bool shared,
                                     struct serve_config *c, char *why);

#endif
