/* import.c - `coord-zookeeper import`: lists the source, copies it, and verifies that it has not
 * changed. The tree serves nobody until then, and a failure leaves it so. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/os/say.h"
#include "coordd/state/zookeeper/zookeeper.h"
#include "libcoord/base/arena.h"
#include "libcoord/src/ops/ops.h"
#include "tools/zookeeper/cell.h"
#include "tools/zookeeper/jute.h"
#include "tools/zookeeper/survey.h"

enum {
    BATCH_NODES_MAX = 500,
    BATCH_BYTES = 256 * 1024, /* a fuller batch is sent; one more node keeps it below 4 MiB */
    ACL_ENTRY_BYTES_MIN = 12,
};

struct import {
    const struct options *o;
    coord_client *client;
    struct source_server source;
    struct tree_survey survey;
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
    uint64_t revision, zxid = (uint64_t)im->source.zxid;
    coord_error e = cell_revision(im->client, im->o, &revision);
    m.root = unconst(im->o->root);
    /* The zxids of a relay are too high for a leap of the revision, but may need none. */
    m.above_zxid = zxid > revision ? zxid : 0;
    m.nodes = im->batch;
    m.n_nodes = im->batch_count;
    m.done = done;
    write.op_case = COORD__V1__WRITE__OP_ZOOKEEPER_IMPORT;
    write.zookeeper_import = &m;
    if (e == COORD_OK)
        e = cell_write(im->client, im->o, &write, true);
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

static bool is_served(const char *scheme)
{
    return strcmp(scheme, "world") == 0 || strcmp(scheme, "digest") == 0 ||
           strcmp(scheme, "ip") == 0 || strcmp(scheme, "x509") == 0 || strcmp(scheme, "sasl") == 0;
}

/* These two return why the node cannot be imported, or NULL. */
static const char *read_acl(struct import *im, struct reader *body, Coord__V1__ZooKeeperNode *node)
{
    _Static_assert(ZK_ACL_ENTRIES_MAX == 256 && ZK_ACL_BYTES_MAX == 64 << 10,
                   "named in the message");
    static const char too_long[] = "its ACL has more than 256 entries or 64 KiB";
    uint32_t count = (uint32_t)jute_int(body);
    size_t text_bytes = 0;
    if (count > ZK_ACL_ENTRIES_MAX)
        return too_long;
    node->acl = arena_take(&im->arena, (count + 1) * sizeof(void *));
    for (; node->n_acl < count; node->n_acl++) {
        Coord__V1__ZooKeeperAcl *entry = arena_take(&im->arena, sizeof *entry);
        coord__v1__zoo_keeper_acl__init(entry);
        entry->perms = (uint32_t)jute_int(body);
        struct slice scheme = jute_bytes(body), id = jute_bytes(body);
        if ((text_bytes += scheme.length + id.length) > ZK_ACL_BYTES_MAX)
            return too_long;
        entry->scheme = keep(im, scheme);
        entry->id = keep(im, id);
        node->acl[node->n_acl] = entry;
        im->batch_bytes += ACL_ENTRY_BYTES_MIN;
        if (!is_served(entry->scheme))
            return "its ACL has a scheme that is not served; change it with setAcl";
        if (is_masked(entry))
            return survey_unreadable;
    }
    return NULL;
}

static const char *read_data(struct import *im, struct reader *body, Coord__V1__ZooKeeperNode *node)
{
    struct slice data = jute_bytes(body);
    if (data.length > ZK_DATA_BYTES_MAX)
        return "it has more than 3 MiB of data";
    node->null_data = data.data == NULL;
    node->data = (ProtobufCBinaryData){data.length, (uint8_t *)keep(im, data)};
    im->data_bytes += data.length;
    return NULL;
}

static Coord__V1__ZooKeeperNode *node_of(struct import *im, const struct znode *z)
{
    Coord__V1__ZooKeeperNode *node = arena_take(&im->arena, sizeof *node);
    coord__v1__zoo_keeper_node__init(node);
    node->path = keep(im, slice_of_string(survey_path_in_tree(&im->survey, z->path)));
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
    uint64_t problems_before = im->survey.problems_count;
    for (int part = 0; part < 2; part++) { /* as copy_all has asked */
        struct reader body;
        int32_t error;
        if (!source_answer(&im->source, &error, &body))
            return false;
        if (im->survey.problems_count > problems_before)
            break;
        const char *problem =
            error != 0 ? NULL : (part == 0 ? read_data : read_acl)(im, &body, node);
        if (body.failed)
            return source_fail(&im->source, EXIT_REFUSED, "%s: the reply is cut off", z->path);
        if (error != 0)
            survey_note_problem(&im->survey, z->path, error);
        else if (problem != NULL)
            survey_refuse(&im->survey, z->path, problem);
    }
    if (im->survey.problems_count == 0)
        im->batch[im->batch_count++] = node;
    else /* only the other problems are still of interest */
        arena_reset(&im->arena);
    return true;
}

/* ---- all nodes ---- */

static bool copy_all(struct import *im)
{
    struct tree_survey *v = &im->survey;
    bool good = true;
    progress_begin(&v->progress, "import", PROGRESS_RECORDS);
    for (size_t done = 0, asked = 0; good && done < v->count; done++) {
        for (; asked < v->count && asked < done + SOURCE_AHEAD_MAX / 2; asked++) {
            source_ask(&im->source, SOURCE_GET_DATA, v->nodes[asked].path);
            source_ask(&im->source, SOURCE_GET_ACL, v->nodes[asked].path);
        }
        good = copy_node(im, &v->nodes[done]);
        bool is_full = im->batch_count == BATCH_NODES_MAX || im->batch_bytes >= BATCH_BYTES;
        if (good && v->problems_count == 0 && (is_full || done + 1 == v->count))
            good = succeeds(im, write_batch(im, false));
        progress_update(&v->progress, done + 1, v->count);
    }
    progress_end(&v->progress);
    return good && v->problems_count == 0;
}

static int explain(const struct import *im)
{
    if (im->source.status != 0)
        return complain(im->source.status, "%s: %s", im->o->source, im->source.why);
    if (im->status != 0)
        return im->status;
    return complain(EXIT_REFUSED, "%" PRIu64 " of the nodes cannot be imported",
                    im->survey.problems_count);
}

/* Before the source is listed, which may take long. */
static int check_root(struct import *im)
{
    const char *root = im->o->root;
    enum tree found;
    if (!succeeds(im, cell_find_tree(im->client, im->o, &found)))
        return im->status;
    if (found == TREE_SERVING)
        return complain(EXIT_REFUSED, "%s exists, and clients may use it; import into a new path",
                        root);
    return found == TREE_IMPORTING ? cell_complain_of_import(root) : 0;
}

static int import(struct import *im)
{
    const struct options *o = im->o;
    if (!source_open(&im->source, o) || (im->status = check_root(im)) != 0 ||
        !survey_take(&im->survey, &im->source, o->chroot, o->root) ||
        !succeeds(im, cell_make_tree(im->client, o, true)))
        return explain(im);
    if (!copy_all(im) || !survey_verify(&im->survey, &im->source) ||
        !succeeds(im, write_batch(im, true)))
        return complain(explain(im),
                        "%s is incomplete and serves nobody; delete it with `coordctl rm -r %s` "
                        "before the next attempt",
                        o->root, o->root);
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
