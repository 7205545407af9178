/* lease_note.c - records on disk that this server has declared no current lease expired.
 *
 * If the server finds that note after a restart, it may renew every session. Otherwise it may have
 * forgotten such a declaration, so each session must attach again.
 *
 * Invariant: the server deletes the note durably before it attests to the end of a lease. It writes
 * the note again once blocks of its own log have ended or renewed each of those sessions. */
#include "coordd/byzantine/replica/inner.h"

enum { LOOK_EVERY_MS = 250 };

static void store(struct bft_replica *r, bool none_is_over)
{
    struct blob *note;

    if (r->no_lease_is_over == none_is_over)
        return;
    r->no_lease_is_over = none_is_over;
    note = none_is_over ? blob_copy(slice_of_string("1")) : NULL;
    storing_item(r, ITEM_NO_LEASE_OVER, note);
    blob_unref(note);
}

bool lease_note_withdraw(struct bft_replica *r)
{
    store(r, false);
    return !storing_is_pending(r, ITEM_NO_LEASE_OVER);
}

/* The note is deleted as soon as a lease has run out, so that the write overlaps LEASE_SLACK_MS. It
 * is written only above LEVEL_BOUNDS, because programs of that level would not delete it. */
void lease_note_tick(struct bft_replica *r)
{
    if (link_lease_has_run_out(&r->service)) {
        store(r, false);
    } else if (!r->no_lease_is_over && r->host.stored_level > LEVEL_BOUNDS &&
               r->now_ns >= r->lease_note_at_ns && !storing_is_pending(r, ITEM_NO_LEASE_OVER)) {
        r->lease_note_at_ns = r->now_ns + ms_to_ns(LOOK_EVERY_MS);
        store(r, !link_refuses_a_lease(&r->service));
    }
}
