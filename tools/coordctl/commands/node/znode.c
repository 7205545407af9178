/* znode.c - see znode.h. */
#include "tools/coordctl/commands/node/znode.h"

#include <inttypes.h>
#include <stdio.h>

#include "tools/common/text.h"

enum { PERMS_BYTES = 6 };

/* The letters of ZooKeeper's shell, in its order. */
static const char *perms_text(uint32_t perms, char out[PERMS_BYTES])
{
    static const struct {
        char letter;
        uint32_t bit;
    } all[PERMS_BYTES - 1] = {{'c', 4}, {'d', 8}, {'r', 1}, {'w', 2}, {'a', 16}};
    size_t length = 0;
    for (size_t i = 0; i < PERMS_BYTES - 1; i++)
        if ((perms & all[i].bit) != 0)
            out[length++] = all[i].letter;
    out[length] = '\0';
    return out;
}

void znode_print(const coord_znode *znode)
{
    char perms[PERMS_BYTES];
    printf("zookeeper version    %" PRId32 " (cversion %" PRId32 ", aversion %" PRId32 ")\n",
           znode->version, znode->cversion, znode->aversion);
    if (znode->container)
        printf("zookeeper kind       container\n");
    if (znode->ttl_ms != 0)
        printf("zookeeper kind       TTL of %" PRIu64 " ms\n", znode->ttl_ms);
    for (size_t i = 0; i < znode->acl_count; i++)
        text_line("zookeeper acl        %s:%s:%s", znode->acl[i].scheme, znode->acl[i].id,
                  perms_text(znode->acl[i].perms, perms));
}

void znode_add_json(cJSON *object, const coord_znode *znode)
{
    char perms[PERMS_BYTES];
    cJSON *own = cJSON_AddObjectToObject(object, "zookeeper");
    cJSON_AddNumberToObject(own, "version", znode->version);
    cJSON_AddNumberToObject(own, "cversion", znode->cversion);
    cJSON_AddNumberToObject(own, "aversion", znode->aversion);
    json_add_bool(own, "container", znode->container);
    json_add_u64(own, "ttl_ms", znode->ttl_ms);
    cJSON *acl = cJSON_AddArrayToObject(own, "acl");
    for (size_t i = 0; i < znode->acl_count; i++) {
        cJSON *entry = cJSON_CreateObject();
        json_add_text(entry, "scheme", znode->acl[i].scheme);
        json_add_text(entry, "id", znode->acl[i].id);
        json_add_text(entry, "perms", perms_text(znode->acl[i].perms, perms));
        cJSON_AddItemToArray(acl, entry);
    }
}
