/* future.h - waits for the result of an asynchronous call. */
#ifndef COORD_TESTS_LIBCOORD_FUTURE_H
#define COORD_TESTS_LIBCOORD_FUTURE_H

#include <coord/coord.h>
#include <stdatomic.h>

struct future {
    atomic_bool done;
    coord_result result; /* of its pointers, only the handles are valid */
    char text[128];      /* the content or the path */
    size_t count;        /* of the entries of any list */
};

/* The context is a struct future. Aborts if it has a result that nobody has waited for. */
coord_done_callback future_done;
/* Returns `started` if the call did not start, else its result. Aborts if none comes. The future
 * can then be used again. */
coord_error future_wait(struct future *f, coord_error started);
#define AWAIT(f, function, ...) future_wait(f, function(__VA_ARGS__, future_done, f))
#define OK(call)                CU_ASSERT_EQUAL_FATAL(call, COORD_OK)

/* Blocks the callbacks of the session's client, until callbacks_resume. */
void callbacks_pause(coord_session *session);
void callbacks_resume(void);

#endif
