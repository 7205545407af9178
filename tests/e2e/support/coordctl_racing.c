/* coordctl, which runs the shell command $BEFORE_GET before it reads a node, and $BEFORE_LIST
 * before it lists $LISTED_PATH, and $BEFORE_CHANGES before it lists changes. With $WATCH_TIMES_OUT,
 * the answer to a watch is lost after its events. */
#include <coord/coord.h>
#include <stdlib.h>
#include <string.h>

coord_error __wrap_coord_get(coord_session *session, const char *path, int64_t deadline_ms,
                             void **ret_content, size_t *ret_length, coord_stat *ret_stat);
coord_error __real_coord_get(coord_session *session, const char *path, int64_t deadline_ms,
                             void **ret_content, size_t *ret_length, coord_stat *ret_stat);

coord_error __wrap_coord_get(coord_session *session, const char *path, int64_t deadline_ms,
                             void **ret_content, size_t *ret_length, coord_stat *ret_stat)
{
    const char *command = getenv("BEFORE_GET");
    if (command == NULL || system(command) != 0)
        abort();
    return __real_coord_get(session, path, deadline_ms, ret_content, ret_length, ret_stat);
}

__typeof__(coord_list_with_async) __wrap_coord_list_with_async, __real_coord_list_with_async;

coord_error __wrap_coord_list_with_async(coord_session *session, const char *path,
                                         const char *after, uint32_t limit,
                                         const coord_read_options *options, int64_t deadline_ms,
                                         coord_done_callback *done, void *context)
{
    const char *command = getenv("BEFORE_LIST"), *only = getenv("LISTED_PATH");
    if (command != NULL && only != NULL && strcmp(path, only) == 0 && system(command) != 0)
        abort();
    return __real_coord_list_with_async(session, path, after, limit, options, deadline_ms, done,
                                        context);
}

__typeof__(coord_changes_with) __wrap_coord_changes_with, __real_coord_changes_with;

coord_error __wrap_coord_changes_with(coord_session *session, const char *path, bool subtree,
                                      const coord_changes_options *options,
                                      const coord_change_page *after, int64_t deadline_ms,
                                      coord_change_page **ret_page)
{
    const char *command = getenv("BEFORE_CHANGES");
    if (command != NULL && system(command) != 0)
        abort();
    return __real_coord_changes_with(session, path, subtree, options, after, deadline_ms, ret_page);
}

coord_error __wrap_call_watch(const void *c, const void *watch, void (*take)(void), void *context);
coord_error __real_call_watch(const void *c, const void *watch, void (*take)(void), void *context);

coord_error __wrap_call_watch(const void *c, const void *watch, void (*take)(void), void *context)
{
    coord_error e = __real_call_watch(c, watch, take, context);
    return getenv("WATCH_TIMES_OUT") != NULL ? COORD_ERR_TIMEOUT : e;
}
