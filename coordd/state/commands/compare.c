/* compare.c - what the members say of their states, put into the log.
 *
 * It changes nothing: the state cannot know what it was at an earlier slot, and a
 * version that does not know this command refuses it and has the same state behind
 * it. It is passed on to the replica, which remembers. */
#include <string.h>

#include "coordd/state/commands/family.h"

static enum err command_compare_states(struct step *step, const Coord__V1__CompareStates *c)
{
    struct state_comparison *ret = &step->out->comparison;
    memset(ret, 0, sizeof *ret);
    ret->asked = true;
    ret->slot = c->slot;
    ret->encoding = c->encoding;
    for (; ret->count < c->n_hashes; ret->count++) {
        const Coord__V1__MemberHash *hash = c->hashes[ret->count];
        ret->said[ret->count].member = hash->member;
        state_hash_take(hash->hash.data, ret->said[ret->count].hash);
    }
    return ERR_OK;
}

/* ---- checks ---- */

static enum err check_compare(const Coord__V1__CompareStates *c, const struct checking *k)
{
    if (c->n_hashes > STATE_COMPARED_MAX)
        return no(k, ERR_TOO_LARGE, "hashes: too many");
    if (c->slot == 0 && c->n_hashes > 0)
        return no(k, ERR_INVALID, "slot: 0, and hashes of it");
    for (size_t i = 0; i < c->n_hashes; i++) {
        if (c->hashes[i]->hash.len != STATE_HASH_BYTES)
            return no(k, ERR_INVALID, "hash: not 16 bytes");
        if (i > 0 && c->hashes[i - 1]->member >= c->hashes[i]->member)
            return no(k, ERR_INVALID, "hashes: not in the order of the members");
    }
    return ERR_OK;
}

COMMAND(compare_states, CompareStates, check_compare, may_always, touch_nothing, weigh_nothing,
        command_compare_states, 1, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);
