/* observe.c - a lasting client. For each empty line of its input it writes and reads, and then
 * prints "outvoted:" with the members that it has seen outvoted so far. */
#include <coord/admin.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CALL_MS = 120000, LEASE_MS = 60000 };

static coord_error observe(coord_client *client, coord_session *session)
{
    coord_session_listing *listing = NULL;
    coord_status *status = NULL;
    coord_error e = coord_set(session, "/ready", "1", 1, NULL, CALL_MS, NULL);
    if (e == COORD_OK)
        e = coord_sessions(session, 0, 0, CALL_MS, &listing);
    coord_session_listing_free(listing);
    if (e != COORD_OK || (e = coord_status_get(client, CALL_MS, &status)) != COORD_OK)
        return e;
    printf("outvoted:");
    for (size_t i = 0; i < status->warnings_count; i++)
        if (strcmp(status->warning_kinds[i], "outvoted") == 0)
            printf(" %u", status->warning_members[i]);
    printf("\n");
    (void)fflush(stdout);
    coord_status_free(status);
    return COORD_OK;
}

int main(void)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_client *client = NULL;
    coord_session *session = NULL;
    options.ttl_ms = LEASE_MS;
    options.deadline_ms = CALL_MS;
    coord_error e = coord_client_open(getenv("COORD_ENDPOINTS"), NULL, &client);
    if (e == COORD_OK)
        e = coord_session_open(client, &options, &session);
    while (e == COORD_OK && getchar() == '\n')
        e = observe(client, session);
    if (e == COORD_OK)
        e = coord_session_close(session, CALL_MS);
    if (e != COORD_OK)
        printf("%s (%s)\n", coord_error_text(e), coord_error_detail());
    coord_client_close(client);
    return e != COORD_OK;
}
