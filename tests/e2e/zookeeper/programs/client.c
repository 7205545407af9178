/* client.c - a short program for ZooKeeper's C library. test_foreign_clients.py has its output. */
#define _GNU_SOURCE
#define THREADED
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <zookeeper/zookeeper.h>

static sem_t told;
static int event_type;

static void must(int error)
{
    if (error != ZOK) {
        (void)fprintf(stderr, "%s\n", zerror(error));
        exit(EXIT_FAILURE);
    }
}

static void on_event(zhandle_t *handle, int type, int state, const char *path, void *context)
{
    (void)handle, (void)path, (void)context;
    event_type = type;
    if (state == ZOO_CONNECTED_STATE)
        (void)sem_post(&told);
}

int main(int argc, char **argv)
{
    char text[64];
    int length = sizeof text;
    struct Stat stat;
    if (argc != 2 || sem_init(&told, 0, 0) != 0)
        return EXIT_FAILURE;
    zhandle_t *zk = zookeeper_init(argv[1], on_event, 30000, NULL, NULL, 0);
    must(zk == NULL || sem_wait(&told) != 0 ? ZSYSTEMERROR : ZOK);

    must(zoo_create(zk, "/app", "one", 3, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT, NULL, 0));
    must(zoo_create(zk, "/app/n-", NULL, -1, &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL_SEQUENTIAL, text,
                    sizeof text));
    printf("made %s\n", text);
    must(zoo_get(zk, "/app", 1, text, &length, &stat));
    printf("read %.*s, version %d, children %d\n", length, text, stat.version, stat.numChildren);
    must(zoo_set(zk, "/app", "two", 3, 0));
    must(sem_wait(&told));
    printf("event %d\n", event_type);
    printf("stale write refused: %d\n", zoo_set(zk, "/app", "bad", 3, 0) == ZBADVERSION);

    zoo_op_t parts[2];
    zoo_op_result_t results[2];
    zoo_check_op_init(&parts[0], "/app", 1);
    zoo_set_op_init(&parts[1], "/app", "three", 5, -1, &stat);
    must(zoo_multi(zk, 2, parts, results));
    printf("transaction made version %d\n", stat.version);

    must(zoo_add_auth(zk, "digest", "alice:secret", 12, NULL, NULL));
    must(zoo_create(zk, "/app/private", "", 0, &ZOO_CREATOR_ALL_ACL, ZOO_PERSISTENT, NULL, 0));
    must(zookeeper_close(zk));
    return EXIT_SUCCESS;
}
