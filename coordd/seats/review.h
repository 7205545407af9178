/* review.h - rereads the settings of a seat on disk while its server runs. Blocks on the disk. */
#ifndef COORD_SEATS_REVIEW_H
#define COORD_SEATS_REVIEW_H

#include "coordd/settings/config.h"

/* The state of the reviews. It begins zeroed. */
struct review {
    struct seats_config read;     /* the last valid settings that were read */
    char why[SETTINGS_WHY_BYTES]; /* the error of the last read, or "" */
};

/* Rereads the settings, and returns true if r->read is to replace `current`. A file may be half
 * written, so that takes two calls with the same result. Invalid settings are logged and
 * ignored. */
bool review_settings(struct review *r, const struct serve_config *config,
                     const struct seats_config *current);

#endif
