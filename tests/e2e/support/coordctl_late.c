/* coordctl, which runs the shell command $BEFORE_FORCE between looking who holds a lock and
 * taking it. */
#include <coord/coord.h>
#include <stdlib.h>

coord_error __wrap_coord_unlock_force(coord_session *session, const char *path,
                                      int64_t deadline_ms);
coord_error __real_coord_unlock_force(coord_session *session, const char *path,
                                      int64_t deadline_ms);
coord_error __wrap_coord_unlock_force_only(coord_session *session, const char *sequencer,
                                           int64_t deadline_ms);
coord_error __real_coord_unlock_force_only(coord_session *session, const char *sequencer,
                                           int64_t deadline_ms);

static void run_before(void)
{
    const char *command = getenv("BEFORE_FORCE");
    if (command == NULL || system(command) != 0)
        abort();
}

coord_error __wrap_coord_unlock_force(coord_session *session, const char *path, int64_t deadline_ms)
{
    run_before();
    return __real_coord_unlock_force(session, path, deadline_ms);
}

coord_error __wrap_coord_unlock_force_only(coord_session *session, const char *sequencer,
                                           int64_t deadline_ms)
{
    run_before();
    return __real_coord_unlock_force_only(session, sequencer, deadline_ms);
}
