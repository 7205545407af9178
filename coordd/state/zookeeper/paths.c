/* paths.c - converts between the paths of ZooKeeper's clients and those of the cell. See
 * zookeeper.h. */
#include <string.h>

#include "coordd/state/zookeeper/inner.h"
#include "libcoord/base/utf8.h"

const struct limits limits_of_trees = {.content_bytes = ZK_DATA_BYTES_MAX,
                                       .path_bytes = STATE_PATH_BYTES_HARD,
                                       .component_bytes = STATE_PATH_BYTES_HARD,
                                       .path_levels = ZK_PATH_LEVELS_MAX};

const char zk_path_limits[] = "a path has up to 16000 bytes and 256 levels; below feature level 5, "
                              "1024 and 64, and a name 255";

const struct limits *zk_limits_of(const Coord__V1__Command *c)
{
    return c->level >= ZK_LARGE_LEVEL ? &limits_of_trees : &limits_hard;
}

bool zk_path_is_long(const struct state *s, struct slice path)
{
    const char *why;
    return zk_any(s) && path_check(path, &limits_hard, &why) == ERR_TOO_LARGE &&
           path_check(path, &limits_of_trees, &why) == ERR_OK && zk_covers(s, path);
}

enum err zk_path_join(struct slice root, struct slice path, char room[ZK_PATH_BYTES],
                      struct slice *ret)
{
    return zk_path_join_within(&limits_of_trees, root, path, room, ret);
}

enum err zk_path_join_within(const struct limits *limits, struct slice root, struct slice path,
                             char room[ZK_PATH_BYTES], struct slice *ret)
{
    const char *why;
    if (path.length == 0 || path.data[0] != '/')
        return ERR_INVALID;
    size_t length = root.length + (path_is_root(path) ? 0 : path.length);
    if (length > STATE_PATH_BYTES_HARD)
        return ERR_TOO_LARGE;
    memcpy(room, root.data, root.length);
    memcpy(room + root.length, path.data, length - root.length);
    room[length] = '\0';
    enum err e = path_check(slice_of(room, length), limits, &why);
    if (e == ERR_OK)
        *ret = slice_of(room, length);
    return e;
}

struct slice zk_path_of_client(struct slice root, struct slice path)
{
    return path.length == root.length
               ? slice_of_string("/")
               : slice_of(path.data + root.length, path.length - root.length);
}

static uint64_t levels_of(struct slice path)
{
    uint64_t levels = 0;
    for (size_t i = 0; i < path.length; i++)
        levels += path.data[i] == '/';
    return levels;
}

/* Each level of the path adds weight, because quotas and access lists are looked up at each. */
uint64_t zk_path_weight(struct slice root, struct slice path)
{
    enum { NODE = 64, LEVEL = 16 };
    return NODE + LEVEL * (levels_of(root) + levels_of(path)) + root.length + path.length;
}

/* The cell already forbids control characters. ZooKeeper also forbids the private use area, and all
 * code points from U+FFF0 on. */
bool zk_path_has_legal_characters(struct slice path)
{
    for (size_t i = 0, length; i < path.length; i += length) {
        uint32_t code = path.data[i];
        length = code < 0x80 ? 1 : utf8_decode(path.data + i, path.length - i, &code);
        if (length == 0 || (code >= 0xe000 && code <= 0xf8ff) || code >= 0xfff0)
            return false;
    }
    return true;
}
