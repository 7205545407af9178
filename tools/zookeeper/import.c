/* import.c - `coord-zookeeper import`: lists the source, copies it, and verifies that it has not
 * changed. The tree serves nobody until then, and a failure leaves it so. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/os/say.h"
#include "libcoord/base/arena.h"
#include "libcoord/src/ops/ops.h"
#include "tools/zookeeper/cell.h"
#include "tools/zookeeper/jute.h"
#include "tools/zookeeper/survey.h"

enum {
    BATCH_NODES_MAX = 500,
    BATCH_BYTES = 256 * 1024, /* a fuller batch is sent; one more node keeps it below 2 MiB */
    DATA_BYTES_MAX = 1024 * 1024 - 1, /* more can exist only with a raised jute.maxbuffer */
    ACL_BYTES_MAX = 512 * 1024,
    ACL_ENTRY_BYTES_MIN = 12,
};

struct import {
    const struct options *o;
    coord_client *client;
    struct source_server source;
    struct survey survey;
    int status; /* of a failure at the cell, which was printed */
    uint64_t data_bytes;

    struct arena arena; /* holds the batch */
    Coord__V1__ZooKeeperNode *batch[BATCH_NODES_MAX];
    size_t batch_count, batch_bytes;
};

static coord_error write_batch(struct import *im, bool done)
{
    Coord__V1__ZooKeeperImport m = COORD__V1__ZOO_KEEPER_IMPORT__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    m.root = unconst(im->o->root);
    m.above_zxid = (uint64_t)im->source.zxid;
    m.nodes = im->batch;
    m.n_nodes = im->batch_count;
    m.done = done;
    write.op_case = COORD__V1__WRITE__OP_ZOOKEEPER_IMPORT;
    write.zookeeper_import = &m;
    coord_error e = cell_write(im->client, im->o, &write, true);
    im->batch_count = im->batch_bytes = 0;
    arena_reset(&im->arena);
    return e;
}

static bool succeeds(struct import *im, coord_error e)
{
    if (e != COORD_OK) {
        progress_end(&im->survey.progress);
        im->status = cell_complain(im->o->root, e);
    }
    return e == COORD_OK;
}

/* ---- one node ---- */

/* With a NUL behind it. */
static char *keep(struct import *im, struct slice bytes)
{
    char *copy = arena_take(&im->arena, bytes.length + 1);
    if (bytes.length > 0)
        memcpy(copy, bytes.data, bytes.length);
    copy[bytes.length] = '\0';
    im->batch_bytes += bytes.length;
    return copy;
}

/* Without the right ADMIN, ZooKeeper shows a digest as USER:x. */
static bool is_masked(const Coord__V1__ZooKeeperAcl *entry)
{
    const char *colon = strchr(entry->id, ':');
    return strcmp(entry->scheme, "digest") == 0 && colon != NULL && strcmp(colon, ":x") == 0;
}

/* Returns ZooKeeper's error, or 0. */
static int32_t read_acl(struct import *im, struct reader *body, Coord__V1__ZooKeeperNode *node)
{
    uint32_t count = (uint32_t)jute_int(body);
    body->failed |= count > body->left / ACL_ENTRY_BYTES_MIN;
    node->acl = arena_take(&im->arena, (body->failed ? 1 : count + 1) * sizeof(void *));
    for (; node->n_acl < count && !body->failed; node->n_acl++) {
        Coord__V1__ZooKeeperAcl *entry = arena_take(&im->arena, sizeof *entry);
        coord__v1__zoo_keeper_acl__init(entry);
        entry->perms = (uint32_t)jute_int(body);
        entry->scheme = keep(im, jute_bytes(body));
        entry->id = keep(im, jute_bytes(body));
        node->acl[node->n_acl] = entry;
        im->batch_bytes += ACL_ENTRY_BYTES_MIN;
        if (is_masked(entry))
            return SOURCE_NO_AUTH;
    }
    return 0;
}

static Coord__V1__ZooKeeperNode *node_of(struct import *im, const struct znode *z)
{
    Coord__V1__ZooKeeperNode *node = arena_take(&im->arena, sizeof *node);
    coord__v1__zoo_keeper_node__init(node);
    node->path = keep(im, slice_of_string(z->path));
    node->ctime_ms = (uint64_t)z->stat.ctime_ms;
    node->mtime_ms = (uint64_t)z->stat.mtime_ms;
    node->version = z->stat.version;
    node->aversion = z->stat.aversion;
    /* cversion counts creations and deletions, and may have wrapped. */
    node->creations = ((uint32_t)z->stat.cversion + (uint32_t)z->stat.children_count) / 2;
    return node;
}

/* A change since the listing is left for the verification to find. */
static bool copy_node(struct import *im, const struct znode *z)
{
    Coord__V1__ZooKeeperNode *node = node_of(im, z);
    struct reader body;
    int32_t error, acl_error;
    if (!source_answer(&im->source, &error, &body))
        return false;
    if (error == 0) {
        struct slice data = jute_bytes(&body);
        if (body.failed || data.length > DATA_BYTES_MAX)
            return source_fail(&im->source, EXIT_REFUSED, "%s: %s", z->path,
                               body.failed ? "the reply is cut off"
                                           : "it has 1 MiB of data or more");
        node->null_data = data.data == NULL;
        node->data = (ProtobufCBinaryData){data.length, (uint8_t *)keep(im, data)};
        im->data_bytes += data.length;
    }
    if (!source_answer(&im->source, &acl_error, &body))
        return false;
    body.failed |= body.left > ACL_BYTES_MAX;
    if (error == 0)
        error = acl_error != 0 ? acl_error : read_acl(im, &body, node);
    if (error != 0)
        survey_note_flaw(&im->survey, z->path, error);
    else if (body.failed)
        return source_fail(&im->source, EXIT_REFUSED, "%s: its ACL is cut off or too long",
                           z->path);
    if (im->survey.flaws_count == 0)
        im->batch[im->batch_count++] = node;
    else /* only the other flaws are still of interest */
        arena_reset(&im->arena);
    return true;
}

/* ---- all nodes ---- */

static bool copy_all(struct import *im)
{
    struct survey *v = &im->survey;
    bool good = true;
    progress_begin(&v->progress, "import", PROGRESS_RECORDS);
    for (size_t done = 0, asked = 0; good && done < v->count; done++) {
        for (; asked < v->count && asked < done + SOURCE_AHEAD_MAX / 2; asked++) {
            source_ask(&im->source, SOURCE_GET_DATA, v->nodes[asked].path);
            source_ask(&im->source, SOURCE_GET_ACL, v->nodes[asked].path);
        }
        good = copy_node(im, &v->nodes[done]);
        bool is_full = im->batch_count == BATCH_NODES_MAX || im->batch_bytes >= BATCH_BYTES;
        if (good && v->flaws_count == 0 && (is_full || done + 1 == v->count))
            good = succeeds(im, write_batch(im, false));
        progress_update(&v->progress, done + 1, v->count);
    }
    progress_end(&v->progress);
    return good && v->flaws_count == 0;
}

static int explain(const struct import *im)
{
    if (im->source.status != 0)
        return complain(im->source.status, "%s: %s", im->o->source, im->source.why);
    if (im->status != 0)
        return im->status;
    return complain(EXIT_REFUSED, "%" PRIu64 " of the nodes cannot be imported",
                    im->survey.flaws_count);
}

static int import(struct import *im)
{
    const struct options *o = im->o;
    if (!source_open(&im->source, o) || !survey_take(&im->survey, &im->source, o->root))
        return explain(im);
    coord_error e = cell_make_tree(im->client, o, true);
    if (e == COORD_ERR_NODE_EXISTS)
        return complain(EXIT_REFUSED,
                        "%s exists; import into a new path, or delete it with `coordctl rm -r`",
                        o->root);
    if (!succeeds(im, e))
        return im->status;
    if (!copy_all(im) || !survey_verify(&im->survey, &im->source) ||
        !succeeds(im, write_batch(im, true)))
        return complain(
            explain(im),
            "%s is incomplete and serves nobody; delete it with `coordctl rm -r` before "
            "the next attempt",
            o->root);
    say("imported %zu nodes with %" PRIu64 " bytes of data into %s; left out %" PRIu64
        " ephemeral nodes",
        im->survey.count, im->data_bytes, o->root, im->survey.ephemerals_count);
    return 0;
}

int import_run(const struct options *o)
{
    struct import im = {.o = o};
    if (!succeeds(&im, cell_open(o, false, &im.client)))
        return im.status;
    arena_init(&im.arena, SIZE_MAX);
    int status = import(&im);
    source_close(&im.source);
    survey_release(&im.survey);
    arena_release(&im.arena);
    coord_client_close(im.client);
    return status;
}
