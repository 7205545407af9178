/* crash_points.c - kills a test server at an exact point of a change of members.
 *
 * The linker routes the driver's calls of replica_step through this file. A point is armed by a
 * file of its name in the folder $COORD_CRASH_POINTS. The first server that reaches it deletes
 * the file and dies, before the effects of that step are carried out.
 *
 *   proposed   a leader has proposed a change of voters, and has neither stored nor sent it
 *   stored     the proposal is on the leader's disk, and was sent to nobody
 *   chosen     the leader has counted a majority for it, and has told nobody
 *   promised   the first promise in the new configuration is on a disk
 *   transfer   part of a snapshot has arrived */
#define _GNU_SOURCE
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/paxos/paxos.h"
#include "coordd/replica/replica.h"

void real_step(struct replica *r, const struct replica_event *event,
               struct effects *out) __asm__("__real_replica_step");
void wrap_step(struct replica *r, const struct replica_event *event,
               struct effects *out) __asm__("__wrap_replica_step");

static bool take(const char *folder, const char *point)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", folder, point);
    return unlink(path) == 0;
}

static bool changes_voters(const struct effect *e, uint32_t configuration)
{
    struct cell_config list;
    return e->kind == EFFECT_PERSIST_ENTRY && e->entry.kind == ENTRY_MEMBERS &&
           cell_decode(blob_slice(e->entry.value), &list) && list.configuration > configuration;
}

static void drop_messages(struct effects *out)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < out->count; i++) {
        if (out->list[i].kind == EFFECT_SEND_PEER)
            blob_unref(out->list[i].bytes);
        else
            out->list[kept++] = out->list[i];
    }
    out->count = kept;
}

void wrap_step(struct replica *r, const struct replica_event *event, struct effects *out)
{
    static uint64_t fatal_sequence; /* the server dies when this is durable; 0: none */
    const char *folder = getenv("COORD_CRASH_POINTS");
    if (folder == NULL) {
        real_step(r, event, out);
        return;
    }
    if (fatal_sequence != 0 && event->kind == REPLICA_EVENT_PERSISTED &&
        event->sequence >= fatal_sequence)
        raise(SIGKILL);
    struct replica_view before;
    replica_view(r, event->now_ns, &before);
    uint32_t configuration = replica_members(r)->configuration;
    bool leads = strcmp(before.role, "leader") == 0;
    real_step(r, event, out);

    if ((before.transfer_bytes > 0 && take(folder, "transfer")) ||
        (leads && replica_members(r)->configuration > configuration && take(folder, "chosen")))
        raise(SIGKILL);
    for (uint32_t i = 0; i < out->count; i++) {
        const struct effect *e = &out->list[i];
        bool proposes = leads && changes_voters(e, configuration);
        bool promises = e->kind == EFFECT_PERSIST_PROMISE &&
                        ballot_configuration(e->ballot) > ballot_configuration(before.promised) &&
                        before.promised != 0;
        if (proposes && take(folder, "proposed"))
            raise(SIGKILL);
        if ((proposes && take(folder, "stored")) || (promises && take(folder, "promised")))
            fatal_sequence = e->sequence;
    }
    if (fatal_sequence != 0)
        drop_messages(out);
}
