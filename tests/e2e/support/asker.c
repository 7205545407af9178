/* asker.c - one long-lived client of $COORD_ENDPOINTS. Each input line is a command (open, get,
 * stale, members, step-down, backup or status), and is answered with "ok", the epoch or the error's
 * detail. */
#include <coord/coord.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DEADLINE_MS = 700, TTL_MS = 60000 };

static bool discard(void *context, const coord_backup_piece *piece)
{
    (void)context;
    (void)piece;
    return true;
}

static void run(coord_client *client, coord_session **session, const char *line)
{
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_status *status = NULL;
    coord_member_list *list = NULL;
    void *content = NULL;
    size_t length;
    coord_error e;
    options.deadline_ms = DEADLINE_MS;
    options.ttl_ms = TTL_MS;
    if (strcmp(line, "open\n") == 0)
        e = coord_session_open(client, &options, session);
    else if (strcmp(line, "get\n") == 0)
        e = coord_get(*session, "/", DEADLINE_MS, &content, &length, NULL);
    else if (strcmp(line, "stale\n") == 0)
        e = coord_get_stale(client, "/", DEADLINE_MS, &content, &length, NULL, NULL);
    else if (strcmp(line, "members\n") == 0)
        e = coord_members_get(client, DEADLINE_MS, &list);
    else if (strcmp(line, "step-down\n") == 0)
        e = coord_step_down(client, 1, DEADLINE_MS);
    else if (strcmp(line, "backup\n") == 0)
        e = coord_backup(client, false, discard, NULL, DEADLINE_MS);
    else
        e = coord_status_get(client, DEADLINE_MS, &status);
    if (status != NULL)
        printf("epoch %llu\n", (unsigned long long)status->list->epoch);
    else
        puts(e == COORD_OK ? "ok" : coord_error_detail());
    coord_status_free(status);
    coord_member_list_free(list);
    coord_free(content);
}

int main(void)
{
    coord_client *client;
    coord_session *session = NULL;
    char line[32];
    if (coord_client_open(getenv("COORD_ENDPOINTS"), NULL, &client) != COORD_OK)
        return 1;
    while (fgets(line, sizeof line, stdin) != NULL) {
        run(client, &session, line);
        fflush(stdout);
    }
    coord_client_close(client);
    return 0;
}
