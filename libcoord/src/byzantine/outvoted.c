/* outvoted.c - see outvoted.h. */
#include "libcoord/src/byzantine/outvoted.h"

#include <stdio.h>
#include <string.h>

#include "libcoord/src/byzantine/outvoted_listener.h"
#include "libcoord/src/ops/survey.h"

#define CAVEAT "(this client's observation, not a proof)"

static void (*own_listener)(uint32_t member);
static _Atomic uint64_t told_keys[JURY_MEMBERS]; /* the key last reported to the listener, or 0 */

void outvoted_listen(void (*listener)(uint32_t member))
{
    own_listener = listener;
}

void outvoted_collect(struct coord_client *c, struct jury *jury)
{
    for (struct jury_speaker who; jury_outvoted(jury, &who);) {
        atomic_store(&c->outvoted_keys[who.member - 1], who.key);
        if (own_listener != NULL && atomic_exchange(&told_keys[who.member - 1], who.key) != who.key)
            own_listener(who.member);
    }
}

void outvoted_meet(struct coord_client *c, struct jury_speaker server)
{
    if (server.member == 0)
        return;
    uint64_t known = atomic_load(&c->outvoted_keys[server.member - 1]);
    if (known != server.key)
        (void)atomic_compare_exchange_strong(&c->outvoted_keys[server.member - 1], &known, 0);
}

void outvoted_explain(const struct coord_client *c, char detail[DETAIL_BYTES])
{
    char names[JURY_MEMBERS * sizeof " and member N"] = "", text[DETAIL_BYTES];
    uint32_t count = 0;
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++)
        if (atomic_load(&c->outvoted_keys[id - 1]) != 0)
            (void)snprintf(names + strlen(names), sizeof names - strlen(names), "%smember %u",
                           count++ > 0 ? " and " : "", id);
    if (count == 0)
        return;
    (void)snprintf(text, sizeof text, "; %s %s outvoted " CAVEAT, names,
                   count > 1 ? "were" : "was");
    const size_t bytes = strlen(text) + 1, room = DETAIL_BYTES - bytes, used = strlen(detail);
    memcpy(detail + (used < room ? used : room), text, bytes);
}

void outvoted_warn(const struct coord_client *c, coord_status *status)
{
    for (uint32_t id = 1; id <= JURY_MEMBERS; id++)
        if (atomic_load(&c->outvoted_keys[id - 1]) != 0)
            survey_warn(status, "outvoted", id,
                        "keep the other four members running, and replace this one with `coordctl "
                        "member replace` if other parties see the same",
                        "member %u was outvoted: its answer differed from the others' " CAVEAT, id);
}
