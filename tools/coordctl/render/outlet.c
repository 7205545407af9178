/* outlet.c - see outlet.h. */
#define _GNU_SOURCE
#include "tools/coordctl/render/outlet.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/stream.h"
#include "tools/coordctl/cli/signals.h"

bool outlet_prepare(struct outlet *o, const struct render_options *options, struct problem *why)
{
    *o = (struct outlet){.options = options,
                         .is_standard_output = stream_is_standard_output(options->target)};
    if (!stream_is_inherited(options->target))
        return true;
    int fd = stream_open_output(options->target);
    disk_close(fd);
    return fd >= 0 || problem_errno(why, "write to", "the stream");
}

void outlet_release(struct outlet *o)
{
    free(o->last);
}

bool outlet_has(const struct outlet *o, const char *data, size_t length)
{
    return o->last != NULL && o->length == length && memcmp(o->last, data, length) == 0;
}

bool outlet_write(struct outlet *o, const char *data, size_t length, struct problem *why)
{
    sigset_t ends, before;
    sigemptyset(&ends);
    if (o->options->once) { /* the signal's default action tells the caller that it failed */
        sigaddset(&ends, SIGINT);
        sigaddset(&ends, SIGTERM);
        sigaddset(&ends, SIGHUP);
    } else {
        signals_end_with(0);
    }
    pthread_sigmask(SIG_UNBLOCK, &ends, &before);
    int fd = stream_open_output(o->options->target);
    bool ok =
        (fd >= 0 && stream_write(fd, data, length)) || problem_errno(why, "write to", "the stream");
    disk_close(fd);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    signals_end_no_more();
    o->is_broken = !ok && stream_is_inherited(o->options->target);
    if (ok) {
        free(o->last);
        o->last = memory_copy(data, length);
        o->length = length;
    }
    return ok;
}
