/* reader.c - see reader.h. */
#include "tools/common/reader.h"

coord_error reader_open(coord_client *client, int64_t deadline_ms, coord_session **ret)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_error error = coord_sessionless_open(client, ret);
    options.deadline_ms = deadline_ms;
    return error == COORD_ERR_UNSUPPORTED ? coord_session_open(client, &options, ret) : error;
}
