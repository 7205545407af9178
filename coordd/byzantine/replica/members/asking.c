/* asking.c - attests to a REPLACE while an operator repeats it, and voids the receipts afterwards.
 *
 * Receipts cannot expire by time: a liar can keep them, and a lying leader can give its blocks old
 * times. So from LEVEL_TRANSIENT on, the input names a view, and is valid only in that view. When
 * the request expires, each signer suspects that view's leader. At least two signers are honest,
 * and two suspicions end a view.
 *
 * Invariant: the view is durable before a receipt names it, so a restarted server ends it too. */
#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

/* ---- life ---- */

bool asking_load(struct bft_replica *r, struct slice item)
{
    struct asking *s = &r->reconfiguration.asking;
    struct reader in = reader_of(item);

    s->stored_view = s->void_view = reader_u64(&in);
    s->void_at_ns = INT64_MIN;
    return reader_done(&in);
}

void asking_release(struct bft_replica *r)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        blob_unref(r->reconfiguration.asking.requests[m].input);
}

void asking_forget(struct bft_replica *r)
{
    asking_release(r);
    r->reconfiguration.asking = (struct asking){0};
    storing_item(r, ITEM_ASKED_VIEW, NULL);
}

/* ---- attesting ---- */

/* Returns the view that a REPLACE names, or 0 while an older program may have to read the input. */
static uint64_t view_to_name(const struct bft_replica *r)
{
    return state_level(r->state) >= LEVEL_TRANSIENT ? bft_status(r->bft).view : 0;
}

/* Stores the view, and returns true once it is durable. */
static bool store_view(struct bft_replica *r, uint64_t view)
{
    struct asking *s = &r->reconfiguration.asking;

    if (view > s->stored_view) {
        buffer_clear(&r->scratch);
        buffer_put_u64(&r->scratch, view);
        struct blob *item = blob_copy(buffer_slice(&r->scratch));

        storing_item(r, ITEM_ASKED_VIEW, item);
        blob_unref(item);
        s->stored_view = view;
        s->write = r->storing.written_count + (r->storing.writing.count > 0) + 1;
    }
    return r->storing.written_count >= s->write;
}

static void attest(struct bft_replica *r, struct asked *a)
{
    struct input in;

    if (!is_serving(r) || !store_view(r, view_to_name(r)))
        return;
    CHECK(input_decode(blob_slice(a->input), &in));
    in.view = a->view = view_to_name(r);
    buffer_clear(&r->scratch);
    input_encode(&in, &r->scratch);
    input_hash(&r->signing, buffer_slice(&r->scratch), &a->attested);
    (void)inputs_receive(r->inputs, buffer_slice(&r->scratch), r->now_ns);
}

static void give_up(struct asking *s, struct asked *a)
{
    if (a->view != 0) {
        s->void_at_ns = s->void_view != 0 ? ns_min(s->void_at_ns, a->until_ns) : a->until_ns;
        s->void_view = a->view > s->void_view ? a->view : s->void_view;
    }
    blob_unref(a->input);
    *a = (struct asked){0};
}

bool asking_take(struct bft_replica *r, const struct input *in)
{
    struct asked *a = &r->reconfiguration.asking.requests[in->member];

    buffer_clear(&r->scratch);
    input_encode(in, &r->scratch);
    bool is_new = a->input == NULL || !slice_equal(blob_slice(a->input), buffer_slice(&r->scratch));

    if (is_new) {
        give_up(&r->reconfiguration.asking, a);
        a->input = blob_copy(buffer_slice(&r->scratch));
    }
    a->until_ns = r->now_ns + ms_to_ns(INPUTS_OWN_MS);
    attest(r, a);
    r->reconfiguration.withholding = inputs_lacking(r->inputs, &a->attested);
    return is_new;
}

bool asking_wants(const struct bft_replica *r, const struct input *in, struct slice bytes)
{
    const struct asked *a = &r->reconfiguration.asking.requests[in->member];
    struct bft_hash hash;

    input_hash(&r->signing, bytes, &hash);
    return bft_same_hash(&hash, &a->attested) && r->now_ns < a->until_ns &&
           in->view == view_to_name(r);
}

void asking_step(struct bft_replica *r)
{
    struct asking *s = &r->reconfiguration.asking;

    for (struct asked *a = s->requests; a < s->requests + BFT_MEMBERS; a++) {
        if (a->input != NULL && r->now_ns >= a->until_ns)
            give_up(s, a);
        else if (a->input != NULL && a->view != view_to_name(r))
            attest(r, a);
    }
    if (s->void_view == 0)
        return;
    if (bft_status(r->bft).view > s->void_view)
        s->void_view = 0;
    else if (r->now_ns >= s->void_at_ns && bft_status(r->bft).suspicion == BFT_TRUSTS)
        agreement_step(r, (struct bft_event){.kind = BFT_EVENT_STEP_DOWN});
}
