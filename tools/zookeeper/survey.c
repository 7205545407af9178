/* survey.c - see survey.h. */
#define _GNU_SOURCE
#include "tools/zookeeper/survey.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/zookeeper/zookeeper.h"
#include "libcoord/base/check.h"
#include "libcoord/base/utf8.h"
#include "tools/zookeeper/jute.h"

_Static_assert(STATE_PATH_BYTES_HARD == 16000 && ZK_PATH_LEVELS_MAX == 256,
               "named in the messages");

struct znode_stat znode_stat_read(struct reader *r)
{
    struct znode_stat s;
    s.czxid = jute_long(r);
    s.mzxid = jute_long(r);
    s.ctime_ms = jute_long(r);
    s.mtime_ms = jute_long(r);
    s.version = jute_int(r);
    s.cversion = jute_int(r);
    s.aversion = jute_int(r);
    s.owner = jute_long(r);
    s.data_bytes = jute_int(r);
    s.children_count = jute_int(r);
    s.pzxid = jute_long(r);
    return s;
}

bool znode_stat_equal(const struct znode_stat *a, const struct znode_stat *b)
{
    return a->czxid == b->czxid && a->mzxid == b->mzxid && a->pzxid == b->pzxid &&
           a->version == b->version && a->cversion == b->cversion && a->aversion == b->aversion &&
           a->children_count == b->children_count;
}

const char survey_unreadable[] =
    "no right to read it and its whole ACL; see --digest-file, --sasl-file and --kerberos";

void survey_refuse(struct tree_survey *v, const char *path, const char *why)
{
    v->problems_count++;
    progress_end(&v->progress);
    (void)complain(0, "%s: %s", path, why);
}

void survey_note_problem(struct tree_survey *v, const char *path, int32_t error)
{
    char other[64];
    (void)snprintf(other, sizeof other, "ZooKeeper answers with error %d", (int)error);
    survey_refuse(v, path,
                  error == SOURCE_NO_AUTH                 ? survey_unreadable
                  : error == 0 || error == SOURCE_NO_NODE ? "it has changed; stop all writers first"
                                                          : other);
}

/* Takes the path. */
static void add(struct tree_survey *v, char *path)
{
    if (v->count == v->capacity) {
        v->capacity = 2 * v->capacity + 64;
        v->nodes = check_realloc(v->nodes, v->capacity * sizeof *v->nodes);
    }
    v->nodes[v->count++] = (struct znode){.path = path};
}

static size_t levels_of(const char *path)
{
    size_t count = 0;
    for (; *path != '\0'; path++)
        count += *path == '/';
    return count;
}

const char *survey_path_in_tree(const struct tree_survey *v, const char *path)
{
    return path[v->chroot_bytes] != '\0' ? path + v->chroot_bytes : "/";
}

static void add_child(struct tree_survey *v, const char *parent, struct slice name,
                      const char *root)
{
    char *path;
    const char *problem = NULL;
    CHECK(asprintf(&path, "%s/%.*s", parent[1] != '\0' ? parent : "", (int)name.length,
                   name.length > 0 ? (const char *)name.data : "") > 0);
    const char *in_tree = survey_path_in_tree(v, path);
    if (name.length == 0 || !utf8_is_text(name.data, name.length) ||
        memchr(name.data, '/', name.length) != NULL)
        problem = "its name is invalid";
    else if (strlen(root) + strlen(in_tree) > STATE_PATH_BYTES_HARD)
        problem = "with the tree's root, its path is longer than 16,000 bytes";
    else if (levels_of(root) + levels_of(in_tree) > ZK_PATH_LEVELS_MAX)
        problem = "with the tree's root, its path has more than 256 levels";
    else if (v->chroot_bytes > 0 && strcmp(in_tree, "/zookeeper") == 0)
        problem = "every tree has a /zookeeper of its own; import without the chroot";
    if (problem != NULL)
        survey_refuse(v, path, problem);
    if (problem == NULL && strcmp(path, "/zookeeper") != 0)
        add(v, path);
    else
        free(path);
}

/* `root` is NULL if the node is known. */
static bool take_listing(struct tree_survey *v, struct source_server *s, size_t i, const char *root)
{
    struct reader body;
    int32_t error;
    if (!source_answer(s, &error, &body)) {
        if (s->status == EXIT_REFUSED)
            survey_refuse(v, v->nodes[i].path, "it cannot be listed");
        return false;
    }
    if (error == SOURCE_NO_NODE && i == 0)
        return source_fail(s, EXIT_REFUSED, "it has no node %s", v->nodes[0].path);
    if (error != 0) {
        survey_note_problem(v, v->nodes[i].path, error);
        return true;
    }
    for (int32_t left = jute_int(&body); left > 0 && !body.failed; left--) {
        struct slice name = jute_bytes(&body);
        if (root != NULL && !body.failed)
            add_child(v, v->nodes[i].path, name, root);
        if (v->count > SURVEY_NODES_MAX)
            return source_fail(s, EXIT_REFUSED, "more than %d nodes", SURVEY_NODES_MAX);
    }
    struct znode_stat stat = znode_stat_read(&body);
    if (body.failed)
        return source_fail(s, EXIT_REFUSED, "the listing of %s is cut off", v->nodes[i].path);
    if (root != NULL)
        v->nodes[i].stat = stat;
    else if (!znode_stat_equal(&stat, &v->nodes[i].stat))
        survey_note_problem(v, v->nodes[i].path, 0);
    return true;
}

/* The server may be a follower, so it first catches up with its leader. */
static bool walk(struct tree_survey *v, struct source_server *s, const char *root)
{
    struct reader body;
    int32_t error;
    source_ask(s, SOURCE_SYNC, "/");
    bool good =
        source_answer(s, &error, &body) &&
        (error == 0 || source_fail(s, EXIT_REFUSED, "sync fails with error %d", (int)error));
    progress_begin(&v->progress, root != NULL ? "list" : "verify", PROGRESS_RECORDS);
    for (size_t done = 0, asked = 0; good && done < v->count; done++) {
        while (asked < v->count && asked < done + SOURCE_AHEAD_MAX)
            source_ask(s, SOURCE_LIST, v->nodes[asked++].path);
        good = take_listing(v, s, done, root);
        progress_update(&v->progress, done + 1, root != NULL ? 0 : v->count);
    }
    progress_end(&v->progress);
    return good && v->problems_count == 0;
}

/* The nodes of one `multi` have the same czxid. A parent's path sorts before its children's. */
static int by_creation(const void *left, const void *right)
{
    const struct znode *a = left, *b = right;
    if (a->stat.czxid != b->stat.czxid)
        return a->stat.czxid < b->stat.czxid ? -1 : 1;
    return strcmp(a->path, b->path);
}

bool survey_take(struct tree_survey *v, struct source_server *s, const char *chroot,
                 const char *root)
{
    size_t kept = 0;
    v->chroot_bytes = strlen(chroot);
    add(v, check_strdup(v->chroot_bytes > 0 ? chroot : "/"));
    if (!walk(v, s, root))
        return false;
    for (size_t i = 0; i < v->count; i++) {
        if (v->nodes[i].stat.owner == 0)
            v->nodes[kept++] = v->nodes[i];
        else
            free(v->nodes[i].path);
    }
    v->ephemerals_count = v->count - kept;
    v->count = kept;
    qsort(v->nodes, v->count, sizeof *v->nodes, by_creation);
    return true;
}

bool survey_verify(struct tree_survey *v, struct source_server *s)
{
    return walk(v, s, NULL);
}

void survey_release(struct tree_survey *v)
{
    for (size_t i = 0; i < v->count; i++)
        free(v->nodes[i].path);
    free(v->nodes);
}
