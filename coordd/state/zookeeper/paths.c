/* paths.c - between the paths of ZooKeeper's clients and the cell's. See zookeeper.h. */
#include <string.h>

#include "coordd/state/zookeeper/inner.h"
#include "libcoord/base/utf8.h"

const char zk_path_limits[] = "the limit is 255 bytes for a name, and 1024 bytes and 64 levels for "
                              "a path with the tree's root";

enum err zk_path_join(struct slice root, struct slice path, char room[ZK_PATH_BYTES],
                      struct slice *ret)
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
    enum err e = path_check(slice_of(room, length), &limits_hard, &why);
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

/* Quotas and access lists are looked up at each level. */
uint64_t zk_path_weight(struct slice root, struct slice path)
{
    enum { NODE = 64, LEVEL = 16 };
    return NODE + LEVEL * (levels_of(root) + levels_of(path)) + root.length + path.length;
}

/* Besides control characters: the private use area, and all from U+FFF0 on. */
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
