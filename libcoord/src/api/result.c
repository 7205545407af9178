/* result.c - the ownership of a call's result. Its pointers are const only for the application. */
#include <stdlib.h>

#include "libcoord/src/api/call.h"

/* Tests for NULL first, because most fields are unused, and the test is cheaper than a call into
 * libc. */
#define FREE(function, field) (r->field != NULL ? function(unconst(r->field)) : (void)0)

void result_release(const coord_result *r)
{
    FREE(free, content);
    FREE(free, path);
    FREE(free, sequencer);
    FREE(coord_listing_free, listing);
    FREE(coord_children_free, children);
    FREE(coord_history_page_free, history);
    FREE(coord_change_page_free, changes);
    FREE(coord_past_page_free, past);
    FREE(free, history_limits);
    FREE(coord_znode_free, znode);
    FREE(coord_lock_listing_free, locks);
    FREE(coord_session_listing_free, sessions);
    FREE(coord_status_free, status);
    FREE(coord_cell_listing_free, cells);
    FREE(coord_activity_free, activity);
    FREE(coord_evidence_free, evidence);
    FREE(coord_member_list_free, members);
    FREE(coord_acl_listing_free, acls);
    FREE(coord_quota_listing_free, quotas);
    FREE(coord_txn_result_free, txn);
}

void result_clear(coord_result *r)
{
    result_release(r);
    *r = (coord_result){.size = sizeof *r};
}

void result_fail(coord_result *r)
{
    const coord_result kept = {
        .size = r->size, .error = r->error, .revision = r->revision, .txn = r->txn};
    r->txn = NULL;
    result_clear(r);
    *r = kept;
}

#define COPY(field) (ret->field != NULL ? (void)(*ret->field = r->field) : (void)0)
#define MOVE(field) \
    (ret->field != NULL ? (void)(*ret->field = unconst(r->field), r->field = NULL) : (void)0)

void result_return(coord_result *r, const struct call_returns *ret)
{
    if (r->txn != NULL) /* even after an error, because it names the failed part */
        MOVE(txn);
    if (r->error != COORD_OK)
        return;
    COPY(length);
    COPY(stat);
    COPY(end);
    COPY(revision);
    COPY(tick_ms);
    MOVE(content);
    MOVE(path);
    MOVE(sequencer);
    MOVE(listing);
    MOVE(children);
    MOVE(history);
    MOVE(changes);
    MOVE(past);
    if (ret->history_limits != NULL)
        *ret->history_limits = *r->history_limits;
    MOVE(znode);
    MOVE(locks);
    MOVE(sessions);
    MOVE(status);
    MOVE(cells);
    MOVE(activity);
    MOVE(evidence);
    MOVE(members);
    MOVE(acls);
    MOVE(quotas);
    COPY(session);
    COPY(node);
    COPY(lock);
    COPY(election);
    COPY(watch);
    COPY(observer);
}
