/* coordctl for the tests of schedules. Its wall clock shows the Unix milliseconds in the file
 * $CLOCK_FILE. It stops itself at step number $STOP_AT, where a step is the moment before or after
 * a read, a write or the start of the command. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"

int64_t __wrap_kernel_unix_ms(void);
__typeof__(coord_get) __wrap_coord_get, __real_coord_get;
__typeof__(coord_set) __wrap_coord_set, __real_coord_set;
__typeof__(coord_command_start) __wrap_coord_command_start, __real_coord_command_start;

int64_t __wrap_kernel_unix_ms(void)
{
    char text[32];
    const char *name = getenv("CLOCK_FILE");
    FILE *file = name != NULL ? fopen(name, "re") : NULL;
    CHECK(file != NULL && fgets(text, sizeof text, file) != NULL);
    fclose(file);
    return strtoll(text, NULL, 10);
}

static coord_error step(coord_error result)
{
    static long count;
    const char *wanted = getenv("STOP_AT");
    if (wanted != NULL && strtol(wanted, NULL, 10) == count++)
        raise(SIGSTOP);
    return result;
}

coord_error __wrap_coord_get(coord_session *session, const char *path, int64_t deadline_ms,
                             void **ret_content, size_t *ret_length, coord_stat *ret_stat)
{
    step(COORD_OK);
    return step(__real_coord_get(session, path, deadline_ms, ret_content, ret_length, ret_stat));
}

coord_error __wrap_coord_set(coord_session *session, const char *path, const void *content,
                             size_t length, const coord_write_options *options, int64_t deadline_ms,
                             coord_stat *ret_stat)
{
    return step(__real_coord_set(session, path, content, length, options, deadline_ms, ret_stat));
}

coord_error __wrap_coord_command_start(const coord_lock *lock, char *const *argv,
                                       const coord_command_options *options,
                                       coord_command **ret_command)
{
    return step(__real_coord_command_start(lock, argv, options, ret_command));
}
