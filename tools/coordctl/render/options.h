/* options.h - the options of watch --render. */
#ifndef COORDCTL_RENDER_OPTIONS_H
#define COORDCTL_RENDER_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

enum { RENDER_SETTLE_MS_DEFAULT = 200, RENDER_TIMEOUT_MS_DEFAULT = 60000 };

struct render_options {
    const char *target, *template_file, *quote, *check, *signal, *pidfile; /* NULL: not given */
    const char *mode, *owner, *exec;                                       /* the same */
    int64_t settle_ms, timeout_ms;
    bool once, recursive;
};

#endif
