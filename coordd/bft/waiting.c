/* waiting.c - the inputs that the leader owes a decision (rule 6 of README.md).
 *
 * An input is forwarded before its leader is suspected, so a client that withholds it from an
 * honest leader cannot end that leader's view. */
#include "coordd/bft/core.h"

bool bft_await(struct bft *b, uint64_t key, struct blob *input, int64_t now_ns)
{
    int64_t forward_at_ns = now_ns + ms_to_ns(BFT_FORWARD_MS);

    if (b->inputs_count == BFT_WAITING_MAX || input->length > BFT_BODY_BYTES_MAX)
        return false;
    b->inputs[b->inputs_count++] =
        (struct bft_input){key, now_ns, blob_ref(input), forward_at_ns, BFT_RESEND_MS};
    b->forward_at_ns = ns_min(b->forward_at_ns, forward_at_ns);
    return true;
}

void bft_settle(struct bft *b, uint64_t key)
{
    for (uint32_t i = 0; i < b->inputs_count; i++) {
        if (b->inputs[i].key == key) {
            blob_unref(b->inputs[i].bytes);
            memmove(&b->inputs[i], &b->inputs[i + 1], (--b->inputs_count - i) * sizeof *b->inputs);
            return;
        }
    }
}

int64_t bft_forward_wake_at(const struct bft *b)
{
    return b->inputs_count == 0 || bft_leader(b) == b->self ? NEVER_NS : b->forward_at_ns;
}

void bft_forward_anew(struct bft *b)
{
    b->forward_at_ns = b->now_ns;
    for (uint32_t i = 0; i < b->inputs_count; i++) {
        b->inputs[i].forward_at_ns = b->now_ns + ms_to_ns(BFT_FORWARD_MS);
        b->inputs[i].pause_ms = BFT_RESEND_MS;
    }
}

/* One round forwards the oldest inputs that are due, up to the size of a body. The pauses grow, so
 * that a backlog does not bury a leader that is merely slow. */
void bft_forward_step(struct bft *b)
{
    size_t bytes = 0;
    struct bft_message m;

    if (b->now_ns < bft_forward_wake_at(b))
        return;
    b->forward_at_ns = NEVER_NS;
    m.kind = BFT_MESSAGE_FORWARD;
    for (struct bft_input *in = b->inputs; in < b->inputs + b->inputs_count; in++) {
        if (b->now_ns >= in->forward_at_ns && (bytes += in->bytes->length) <= BFT_BODY_BYTES_MAX) {
            m.forward = in->bytes;
            bft_send(b, 1u << bft_leader(b), &m);
            in->forward_at_ns =
                b->now_ns + ms_to_ns(ns_max(in->pause_ms, bft_bulk_ms(in->bytes->length)));
            in->pause_ms = ns_min(2 * in->pause_ms, BFT_REPEAT_MS_MAX);
        }
        b->forward_at_ns = ns_min(b->forward_at_ns, in->forward_at_ns);
    }
    if (bytes > BFT_BODY_BYTES_MAX)
        b->forward_at_ns = b->now_ns + ms_to_ns(BFT_FORWARD_MS);
}
