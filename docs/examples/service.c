/* A whole service. Run one copy on each machine:
 *
 *     cc service.c -o service $(pkg-config --cflags --libs coord)
 *     COORD_ENDPOINTS=... ./service NAME ADDRESS
 *
 * Each copy follows a setting and the list of members, registers its address, and knows who leads.
 * The leader counts a checkpoint up. No copy ends because of an outage, and each may start before
 * the cell. TERM and INT end it cleanly. */
#define _GNU_SOURCE 1
#include <coord/coord.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CONFIG     "/service/config"
#define MEMBERS    "/service/members"
#define LEADER     "/service/leader"
#define CHECKPOINT "/service/checkpoint"

enum { STEP_MS = 500, DEADLINE_MS = 5000 };

static coord_keeper *keeper;

/* The three callbacks run in a thread of the library, and their data is valid only meanwhile.
 * A service that needs the data elsewhere copies it here, under a mutex. */

static void on_config(void *context, const coord_view *config)
{
    (void)context;
    printf("config %s\n", (const char *)config->value); /* "" if the node is missing */
}

static void on_members(void *context, const coord_view *members)
{
    (void)context;
    flockfile(stdout);
    printf("members");
    for (size_t i = 0; i < members->children_count; i++)
        printf(" %s=%s", members->children[i].name, (const char *)members->children[i].content);
    printf("\n");
    funlockfile(stdout);
}

static void on_leader(void *context, const coord_leadership *leader)
{
    (void)context;
    if (!leader->superseded) /* the report of its successor follows */
        printf("leader %s\n", leader->value != NULL ? (const char *)leader->value : "none");
}

static coord_error read_checkpoint(coord_session *session, uint64_t *ret_count)
{
    void *value = NULL;
    size_t length;
    coord_error e = coord_get(session, CHECKPOINT, DEADLINE_MS, &value, &length, NULL);
    *ret_count = e == COORD_OK ? strtoull((const char *)value, NULL, 10) : 0;
    coord_free(value);
    return e == COORD_ERR_NO_NODE ? COORD_OK : e;
}

/* The fence: the cell refuses this write if the leadership has passed on. */
static coord_error write_checkpoint(coord_lock *lock, uint64_t count)
{
    char text[32];
    snprintf(text, sizeof text, "%" PRIu64, count);
    coord_write_options fenced = COORD_WRITE_OPTIONS_INIT;
    fenced.flags = COORD_CREATE;
    fenced.if_sequencer = coord_lock_sequencer(lock);
    return coord_set(coord_lock_session(lock), CHECKPOINT, text, strlen(text), &fenced, DEADLINE_MS,
                     NULL);
}

/* The leader's work. It returns each error, because coord_lead campaigns again after those of an
 * outage. */
static coord_error count_up(void *context, coord_lock *lock)
{
    (void)context;
    while (coord_lock_sleep(lock, STEP_MS) == COORD_OK) {
        uint64_t count;
        coord_error e = read_checkpoint(coord_lock_session(lock), &count);
        if (e == COORD_OK)
            e = write_checkpoint(lock, count + 1);
        if (e != COORD_OK)
            return e;
        printf("checkpoint %" PRIu64 " token %" PRIu64 "\n", count + 1, coord_lock_token(lock));
    }
    return COORD_OK;
}

/* Returns COORD_ERR_CANCELLED after a stop. The first four calls return at once. */
static coord_error serve(const char *own_path, const char *address)
{
    coord_error e = coord_keeper_follow(keeper, CONFIG, on_config, NULL, NULL);
    if (e == COORD_OK)
        e = coord_keeper_follow(keeper, MEMBERS, on_members, NULL, NULL);
    if (e == COORD_OK)
        e = coord_keeper_observe(keeper, LEADER, on_leader, NULL, NULL);
    if (e == COORD_OK)
        e = coord_keeper_register(keeper, own_path, address, strlen(address), NULL);
    if (e == COORD_OK)
        e = coord_lead(keeper, LEADER, address, strlen(address), NULL, count_up, NULL);
    return e;
}

static void on_signal(int number)
{
    (void)number;
    coord_keeper_stop(keeper); /* NOLINT(bugprone-signal-handler): it is made for handlers */
}

int main(int argc, char **argv)
{
    coord_guardian_main(argc, argv); /* lets this program be its own witness */
    char own_path[300];
    if (argc != 3 || strchr(argv[1], '/') != NULL ||
        snprintf(own_path, sizeof own_path, MEMBERS "/%s", argv[1]) >= (int)sizeof own_path) {
        fprintf(stderr, "usage: service NAME ADDRESS, with a short NAME that has no slash\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);

    /* With the witness, the leadership passes on as soon as this process dies. */
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.flags = COORD_WITNESS;
    if (coord_keeper_connect(NULL, NULL, &options, &keeper) != COORD_OK) {
        fprintf(stderr, "service: %s\n", coord_error_detail());
        return 1;
    }
    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);

    bool has_failed = serve(own_path, argv[2]) != COORD_ERR_CANCELLED;
    if (has_failed)
        fprintf(stderr, "service: %s\n", coord_error_detail());

    signal(SIGTERM, SIG_IGN); /* the handler must not see a closed keeper */
    signal(SIGINT, SIG_IGN);
    coord_keeper_close(keeper, DEADLINE_MS); /* also deletes the registration */
    return has_failed ? 1 : 0;
}
