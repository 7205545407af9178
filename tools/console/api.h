/* api.h - answers the page's requests with JSON, as an ordinary client. It knows no HTTP.
 *
 * Reading opens no watch, and in a Paxos cell no session. Each answer is one bounded page. So the
 * console costs the cell nothing while no page asks, and little however large or busy the cell is.
 */
#ifndef CONSOLE_API_H
#define CONSOLE_API_H

#include <pthread.h>

#include "tools/common/status_sample.h"

struct api {
    coord_client *client; /* borrowed */
    /* Borrowed; from coord_sessionless_open. NULL in a Byzantine cell: each request opens a
     * session. */
    coord_session *reader;
    const char *root; /* borrowed; the subtree that the page shows */
    int64_t deadline_ms;
    bool writable;

    pthread_mutex_t mutex; /* guards the rest, which all open pages share */
    struct status_sample sample;
    int64_t sample_ms; /* when it was taken, in Unix time */
};

/* A missing parameter is "". */
struct api_request {
    const char *path, *after, *generation;
    const char *body;
    size_t body_length;
    coord_session *reader; /* set by api_answer */
};

struct api_route {
    const char *name;
    bool writes;
    /* Fills `out`. For any thread. */
    coord_error (*answer)(struct api *api, const struct api_request *q, cJSON *out);
};

/* NULL if there is none. */
const struct api_route *api_find(const char *name);
/* Sets `time_ms` to the Unix time of the answer. Sets `error` to the name of the error, and `text`
 * to its cause, unless it returns COORD_OK. */
coord_error api_answer(struct api *api, const struct api_route *route, const struct api_request *q,
                       cJSON *out);

#endif
