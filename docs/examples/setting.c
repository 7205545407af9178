/* Looks at a setting for each line of its standard input. The first few times that asks the
 * cell; afterwards it costs less than a microsecond, for as long as lines come, and still a
 * change that was acknowledged is seen by the next one. */
#include <coord/coord.h>
#include <stdio.h>

/* Waits through an outage, and asks again in the next session after an expiry. */
static coord_error look_up(coord_keeper *keeper, const char *path, void **ret_value)
{
    coord_read_options options = COORD_READ_OPTIONS_INIT;
    options.freshness = COORD_CACHED;
    coord_error error;
    do {
        coord_session *session = NULL;
        size_t length;
        error = coord_keeper_borrow(keeper, COORD_FOREVER, &session);
        if (error == COORD_OK)
            error = coord_get_with(session, path, &options, COORD_FOREVER, ret_value, &length, NULL,
                                   NULL);
        coord_keeper_return(session);
    } while (error == COORD_ERR_EXPIRED);
    return error;
}

int main(int argc, char **argv)
{
    coord_keeper *keeper;
    char line[256];
    if (argc != 3) {
        fprintf(stderr, "usage: setting ENDPOINTS PATH < LINES\n");
        return 2;
    }
    coord_error error = coord_keeper_connect(argv[1], NULL, NULL, &keeper);
    while (error == COORD_OK && fgets(line, sizeof(line), stdin) != NULL) {
        void *value;
        error = look_up(keeper, argv[2], &value);
        if (error == COORD_ERR_NO_NODE) {
            printf("not set: %s", line);
            error = COORD_OK;
        } else if (error == COORD_OK) {
            printf("%s: %s", (char *)value, line);
            coord_free(value);
        }
        fflush(stdout);
    }
    if (error != COORD_OK) {
        fprintf(stderr, "no setting: %s (%s)\n", coord_error_text(error), coord_error_detail());
        return 1;
    }
    coord_keeper_close(keeper, 5000);
    return 0;
}
