/* outlet.h - writes versions to a stream (tools/common/stream.h), one after the other.
 *
 * The stream is opened for each version, so the reader of a named pipe sees where a version ends.
 */
#ifndef COORDCTL_RENDER_OUTLET_H
#define COORDCTL_RENDER_OUTLET_H

#include <stddef.h>

#include "tools/common/problem.h"
#include "tools/coordctl/render/options.h"

struct outlet {
    const struct render_options *options; /* borrowed */
    bool is_standard_output;
    bool is_broken; /* no later write can give its reader whole versions */
    char *last;     /* owned; NULL before the first version */
    size_t length;
};

/* Checks an inherited descriptor. */
bool outlet_prepare(struct outlet *o, const struct render_options *options, struct problem *why);
/* Accepts a zeroed struct. */
void outlet_release(struct outlet *o);
/* Whether this was the last version. */
bool outlet_has(const struct outlet *o, const char *data, size_t length);
/* Waits for the reader. Meanwhile, INT, TERM or HUP ends the program. */
bool outlet_write(struct outlet *o, const char *data, size_t length, struct problem *why);

#endif
