/* catalog.h - the names, labels and descriptions of coordd's metrics. daemon/usage.c has those of
 * the process's CPU time, memory and descriptors.
 *
 * A label's value is a cell's name, a member's id or a constant. It is never a principal or a path,
 * because the port asks for no credentials. A new metric also needs a row in
 * docs/operate/metrics.md, and a use in tools/monitoring. */
#ifndef COORD_METRICS_CATALOG_H
#define COORD_METRICS_CATALOG_H

#include <stdio.h>

#include "coordd/metrics/sample.h"

void catalog_print(const struct sample *s, FILE *out);

#endif
