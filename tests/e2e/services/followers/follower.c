/* The follower in C of test_followers.py, whose support module has its protocol.
 *
 *     follower NODE FOLDER FLOOD_FILE */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

enum { PAUSE_US = 100000, DEADLINE_MS = 5000 };

static coord_keeper *keeper;

static void on_node(void *context, const coord_view *node)
{
    (void)context;
    printf("node %s\n", node->exists ? (const char *)node->value : "missing");
}

static void on_folder(void *context, const coord_view *folder)
{
    (void)context;
    flockfile(stdout);
    printf("folder");
    for (size_t i = 0; i < folder->children_count; i++)
        printf(" %s=%s", folder->children[i].name, (const char *)folder->children[i].content);
    printf("\n");
    funlockfile(stdout);
}

static void *flood(void *file)
{
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.flags = COORD_CREATE;
    for (coord_session *session;; usleep(PAUSE_US)) {
        if (access(file, F_OK) != 0 ||
            coord_keeper_borrow(keeper, DEADLINE_MS, &session) != COORD_OK)
            continue;
        if (coord_set(session, "/flood", "", 0, &options, DEADLINE_MS, NULL) != COORD_OK)
            fprintf(stderr, "%s\n", coord_error_detail());
        coord_keeper_return(session);
    }
    return NULL;
}

int main(int argc, char **argv)
{
    coord_task *node, *folder;
    pthread_t thread;
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc != 4 || coord_keeper_connect(NULL, NULL, NULL, &keeper) != COORD_OK ||
        coord_keeper_follow(keeper, argv[1], on_node, NULL, &node) != COORD_OK ||
        coord_keeper_follow(keeper, argv[2], on_folder, NULL, &folder) != COORD_OK ||
        pthread_create(&thread, NULL, flood, argv[3]) != 0)
        return 1;
    for (;; usleep(PAUSE_US)) {
        printf("current-node %d\n", coord_task_error(node) == COORD_OK);
        printf("current-folder %d\n", coord_task_error(folder) == COORD_OK);
    }
}
