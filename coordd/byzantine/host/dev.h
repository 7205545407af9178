/* dev.h - `coordd dev --byzantine`. */
#ifndef COORD_BYZANTINE_DEV_H
#define COORD_BYZANTINE_DEV_H

#include "coordd/admin/dev.h"

extern const struct dev_kind byzantine_dev;

#endif
