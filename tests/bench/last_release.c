/* last_release.c - what coord-bench calls and the last release's library lacks, in the fastest
 * way that this release had. */
#include <coord/recipes.h>

coord_error coord_lock_path(coord_session *session, const char *path,
                            const coord_lock_options *options, int64_t timeout_ms,
                            coord_lock **ret_lock)
{
    return coord_lock_acquire_all(session, &path, 1, options, timeout_ms, ret_lock);
}
